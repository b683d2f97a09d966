/*
 * column_last.c
 *	  The greatest or least value of an integer column.
 *
 * A query can use an index, but the planner runs code of the table. A client that lacks the rights
 * of the owner has not asked for that, and may not even be allowed to read the table. Then this
 * file reads the rows itself. It also does that in a SECURITY DEFINER function, whose author does
 * not expect setval() to run code.
 *
 * A worker cannot ask a replica, so it sees no rows of a shell. The values that members have
 * generated for these are known from their marks (marks.c).
 *
 * Called by divide.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "sequences/column_last.h"
#include "server/compat_tables.h"
#include "tables/excluded.h"
#include "tables/tables.h"

static bool column_query(Oid table, const char *column, bool descending, RpLimits limits,
						 int64 *last);
static bool column_scan(Oid table, const char *column, bool descending, RpLimits limits,
						int64 *last);
static bool integer_read(TupleTableSlot *row, AttrNumber column, RpLimits limits, int64 *value);

/* Return whether a table or one of its children is a shell that this process cannot read. */
static bool
has_shell(Oid table)
{
	ListCell *cell;

	foreach(cell,
			rp_owners_are_in_worker() ? find_all_inheritors(table, AccessShareLock, NULL) : NIL)
	{
		if (rp_table_is_elsewhere(lfirst_oid(cell)))
			return true;
	}
	return false;
}

/* Like rp_column_last(), for each partition separately. */
static bool
partitions_last(Oid table, const char *column, bool descending, RpLimits limits, int64 *last)
{
	bool found = false;
	int64 value;
	ListCell *cell;

	foreach(cell, find_inheritance_children(table, NoLock))
	{
		if (!rp_column_last(lfirst_oid(cell), column, descending, limits, &value))
			continue;
		*last = !found ? value : descending ? Min(*last, value) : Max(*last, value);
		found = true;
	}
	return found;
}

bool
rp_column_last(Oid table, const char *column, bool descending, RpLimits limits, int64 *value)
{
	Oid owner;
	bool is_owner;
	RpOwner before;
	bool found;

	check_stack_depth();
	LockRelationOid(table, AccessShareLock);
	owner = rp_table_owner(table);
	if (!OidIsValid(owner))
		return false;
	/* a query of a superuser would run the code of children that belong to other roles */
	if (has_shell(table) ||
		(superuser_arg(owner) && find_inheritance_children(table, NoLock) != NIL))
		return get_rel_relkind(table) == RELKIND_PARTITIONED_TABLE
				   ? partitions_last(table, column, descending, limits, value)
				   : column_scan(table, column, descending, limits, value);
	is_owner = rp_owner_or_client(owner) == owner;
	if (is_owner)
		rp_owner_begin(owner, &before);
	else
		rp_client_begin_guarded(&before);
	found = rp_table_is_readable(table) && !rp_client_is_definer() &&
					(is_owner || !rp_storing_runs_code(table))
				? column_query(table, column, descending, limits, value)
				: column_scan(table, column, descending, limits, value);
	rp_owner_end(&before);
	return found;
}

/* Like rp_column_last(), by a query of the current user. */
static bool
column_query(Oid table, const char *column, bool descending, RpLimits limits, int64 *last)
{
	const char *name = quote_identifier(column);
	char *sql = psprintf("SELECT pg_catalog.%s(%s)::bigint FROM %s", descending ? "min" : "max",
						 name, rp_pinned_name(table));
	bool isnull;

	if (limits.low > PG_INT64_MIN)
		sql = psprintf("%s WHERE %s BETWEEN " INT64_FORMAT " AND " INT64_FORMAT, sql, name,
					   limits.low, limits.high);
	rp_catalog_run(sql, SPI_OK_SELECT, NULL, 0);
	*last = DatumGetInt64(SPI_getbinval(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1, &isnull));
	return !isnull;
}

/* Like rp_column_last(), but read all rows. This needs no privilege, and runs no code of users. */
static bool
column_scan(Oid table, const char *column, bool descending, RpLimits limits, int64 *last)
{
	int limit = rp_time_limit_begin(RP_NO_TIME_LIMIT);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	bool found = false;
	ListCell *cell;

	foreach(cell, find_all_inheritors(table, AccessShareLock, NULL))
	{
		AttrNumber number = get_attnum(lfirst_oid(cell), column);
		Relation rel;
		TableScanDesc scan;
		TupleTableSlot *row;
		int64 value;

		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_RELATION || number <= 0 ||
			get_rel_persistence(lfirst_oid(cell)) == RELPERSISTENCE_TEMP)
			continue;
		rel = table_open(lfirst_oid(cell), NoLock);
		scan = rp_table_scan_begin(rel, snapshot);
		row = table_slot_create(rel, NULL);
		while (table_scan_getnextslot(scan, ForwardScanDirection, row))
		{
			CHECK_FOR_INTERRUPTS();
			if (!integer_read(row, number, limits, &value))
				continue;
			*last = !found ? value : descending ? Min(*last, value) : Max(*last, value);
			found = true;
		}
		ExecDropSingleTupleTableSlot(row);
		table_endscan(scan);
		table_close(rel, NoLock);
	}
	UnregisterSnapshot(snapshot);
	rp_time_limit_end(limit);
	return found;
}

/* Return the value of an integer column of a row, unless it is NULL or outside the limits. */
static bool
integer_read(TupleTableSlot *row, AttrNumber column, RpLimits limits, int64 *value)
{
	Oid type = TupleDescAttr(row->tts_tupleDescriptor, column - 1)->atttypid;
	bool isnull;
	Datum datum = slot_getattr(row, column, &isnull);

	if (isnull || (type != INT2OID && type != INT4OID && type != INT8OID))
		return false;
	*value = type == INT8OID   ? DatumGetInt64(datum)
			 : type == INT4OID ? DatumGetInt32(datum)
							   : DatumGetInt16(datum);
	return *value >= limits.low && *value <= limits.high;
}
