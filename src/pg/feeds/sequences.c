/*
 * sequences.c
 *	  Lets the sequences of a table continue after the rows that it has received.
 *
 * A received row brings its id, and draws no value. So when clients take over the rows 1 to 50, the
 * sequence would still return 1. All members then skip the stored values, as after setval().
 *
 * A running feed moves no sequence. If both groups insert, the next value after the received ones
 * is just the one that the sender uses next, and a dishonest partner could use up the sequence.
 * Such a table needs the column of the filter in its key, or sequences with different ranges.
 *
 * Called by define_sql.c.
 */
#include "postgres.h"

#include "catalog/pg_inherits.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "feeds/sequences.h"
#include "leader/ids.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/closure/precaution.h"
#include "schema/send/publish.h"
#include "schema/send/raises.h"
#include "sequences/column_last.h"
#include "sequences/divide.h"
#include "sequences/first_ids.h"
#include "tables/replica_identity.h"

/* Values in the last such part of a sequence are not skipped, since none would be left. */
#define SPARED_PART 1024

/* A column that a sequence fills. */
typedef struct FilledColumn
{
	Oid sequence;
	Oid table;
	const char *name;
} FilledColumn;

/* Return the FilledColumns of a table and its partitions: identities, and defaults. */
static List *
filled_columns(Oid table)
{
	MemoryContext memory = CurrentMemoryContext;
	RpArg arg = rp_arg_oid(table);
	List *columns = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT seqrelid, attrelid, attname"
		" FROM (SELECT $1::oid UNION SELECT relid FROM pg_partition_tree($1::oid)) tree (relid)"
		" JOIN pg_attribute ON attrelid = relid JOIN pg_type t ON t.oid = atttypid, LATERAL ("
		" SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass"
		" AND refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum"
		" UNION SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = d.tableoid"
		" AND objid = d.oid AND refclassid = 'pg_class'::regclass"
		" WHERE adrelid = attrelid AND adnum = attnum) used JOIN pg_sequence ON seqrelid = objid"
		" WHERE ARRAY[t.oid, typbasetype] && '{int2,int4,int8,numeric}'::regtype[]::oid[]"
		" ORDER BY 1, 2",
		SPI_OK_SELECT, &arg, 1);
	MemoryContextSwitchTo(memory);
	for (uint64 i = 0; i < n; i++)
	{
		FilledColumn *column = palloc_object(FilledColumn);

		*column =
			(FilledColumn) {DatumGetObjectId(rp_column(i, 1)), DatumGetObjectId(rp_column(i, 2)),
							pstrdup(NameStr(*DatumGetName(rp_column(i, 3))))};
		columns = lappend(columns, column);
	}
	rp_catalog_close(&catalog);
	return columns;
}

/* Find the last value of a sequence that a column has. Returns false if it has none. */
static bool
stored_last(const FilledColumn *column, const P2pSequence *sequence, int64 *last)
{
	P2pSequence user =
		rp_sequence_is_divided(column->sequence) ? p2p_sequence_divide(sequence, 0, 1) : *sequence;
	int64 spared = user.max / SPARED_PART - user.min / SPARED_PART + 1;
	RpLimits limits = sequence->increment > 0 ? (RpLimits) {user.min, user.max - spared}
											  : (RpLimits) {user.min + spared, user.max};
	RpCatalog catalog;
	bool found;

	rp_catalog_open(&catalog);
	found = rp_column_last(column->table, column->name, sequence->increment < 0, limits, last);
	rp_catalog_close(&catalog);
	return found && *last >= limits.low && *last <= limits.high;
}

static void
sequence_continue(const FilledColumn *column)
{
	Oid relation = column->sequence;
	P2pSequence sequence;
	bool is_divided;
	int64 last;

	rp_ids_check_setval(relation);
	if (!rp_sequence_read(relation, &sequence) || !stored_last(column, &sequence, &last))
		return;
	Assert(last > PG_INT64_MIN && last < PG_INT64_MAX);
	is_divided = rp_sequence_is_divided(relation);
	/* only a command moves a descending sequence on other members */
	if (sequence.increment < 0 && is_divided)
	{
		rp_publish_command(psprintf("ALTER SEQUENCE %s RESTART WITH " INT64_FORMAT,
									rp_pinned_name(relation),
									Min(last - 1, rp_sequence_position(relation, &sequence))));
		return;
	}
	rp_first_ids_pass(relation, last + 1);
	rp_sequence_caches_drop(relation);
	rp_sequence_raise(relation, sequence.increment > 0 ? last + 1 : last - 1);
	if (is_divided && rp_raise_prepare(relation))
		rp_raise_note(relation, last);
}

void
rp_feed_sequences_continue(Oid table, const char *partner)
{
	const List *columns =
		rp_table_feed(table, partner, RP_RECEIVE) != NULL ? filled_columns(table) : NIL;
	const ListCell *cell;

	if (columns == NIL)
		return;
	/* wait for the rows of the last round, on another member and on this one */
	rp_precaution_turn_follow(rp_node_current());
	(void) rp_precaution_take(rp_node_current(), list_make1_oid(table));
	LockRelationOid(table, ShareRowExclusiveLock);
	(void) find_all_inheritors(table, ShareRowExclusiveLock, NULL);
	foreach(cell, columns)
		sequence_continue(lfirst(cell));
}

void
rp_feed_sequences_warn(const RpFeedTable *table)
{
	const Bitmapset *key = rp_relation_key(table->rel);
	Oid relid = RelationGetRelid(table->rel);
	const ListCell *cell;

	if (table->feed->direction != RP_RECEIVE)
		return;
	foreach(cell, table->filter)
	{
		if (bms_is_member(((RpCondition *) lfirst(cell))->attnum, key))
			return;
	}
	foreach(cell, table->filter != NIL ? filled_columns(relid) : NIL)
	{
		const FilledColumn *column = lfirst(cell);

		if (column->table == relid && bms_is_member(get_attnum(relid, column->name), key))
			ereport(WARNING, errcode(ERRCODE_WARNING),
					errmsg("sequence \"%s\" can generate the keys of received rows",
						   get_rel_name(column->sequence)),
					errdetail("An insert then fails, or the received row waits."),
					errhint("If both groups insert into table \"%s\", add a column of the filter "
							"to its key, or give their sequences different ranges.",
							RelationGetRelationName(table->rel)));
	}
}
