/*
 * divide.c
 *	  Changes the definitions of sequences.
 *
 * All permanent sequences are changed, whether or not a table uses them, also those of extensions.
 * The definition itself shows whether this extension has changed it (p2p_sequence.c). Only the
 * first ids and unusual definitions need a table (first_table.c).
 *
 * A pool is a sequence with an increment above 1. Each node gets its own range of a pool's values.
 * An application may use a pool without a column default, so this file searches other columns for
 * used values, too.
 *
 * AlterSequence() is called directly, because event triggers of users must not see our changes. It
 * makes sessions forget the values that they have cached. Its lock waits for all transactions that
 * have used the sequence, so none of them can still commit a value that is no longer the node's
 * own.
 */
#include "postgres.h"

#include "utils/acl.h"
#include "catalog/pg_attrdef.h"
#include "catalog/namespace.h"
#include "access/generic_xlog.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_type.h"
#include "commands/sequence.h"
#include "common/int.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/parsenodes.h"
#include "parser/parse_node.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "p2p_numbers.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/first_table.h"
#include "support/depend.h"
#include "query/pinned_name.h"
#include "query/spare_locks.h"
#include "sequences/column_last.h"
#include "sequences/divide.h"
#include "sequences/led_table.h"
#include "support/attempt.h"

/* What keys_last() has found. Valid while all sequences are defined. */
static struct
{
	Oid owner; /* of the sequences */
	int64 low;
	int64 high;
	int64 last;
} keys;

/* How long rp_sequences_restore() waits for one sequence. */
#define RESTORE_TIMEOUT "1s"

/* Number of pools of a sequence that the applications of a former member may still be using. */
#define POOLS_IN_USE 100
/*
 * Number of values that other nodes may generate before they receive the command that turns a
 * sequence into a pool.
 */
#define VALUES_ON_THE_WAY 10000

bool
rp_sequence_read(Oid relation, P2pSequence *sequence)
{
	HeapTuple tuple = SearchSysCache1(SEQRELID, ObjectIdGetDatum(relation));
	Form_pg_sequence form;

	if (!HeapTupleIsValid(tuple))
		return false;
	form = (Form_pg_sequence) GETSTRUCT(tuple);
	sequence->start = form->seqstart;
	sequence->increment = form->seqincrement;
	sequence->min = form->seqmin;
	sequence->max = form->seqmax;
	sequence->cycle = form->seqcycle;
	sequence->type_min = form->seqtypid == INT2OID   ? PG_INT16_MIN
						 : form->seqtypid == INT4OID ? PG_INT32_MIN
													 : PG_INT64_MIN;
	sequence->type_max = form->seqtypid == INT2OID   ? PG_INT16_MAX
						 : form->seqtypid == INT4OID ? PG_INT32_MAX
													 : PG_INT64_MAX;
	ReleaseSysCache(tuple);
	/* the commits of a leader read whole sequences, which usually need no lookup */
	sequence->first = (P2pFirstIds) {0};
	if (sequence->increment > 1 || sequence->increment < -1 ||
		(sequence->increment == 1 && sequence->max != sequence->type_max) ||
		(sequence->increment == -1 && sequence->min != sequence->type_min))
		sequence->first = rp_first_table_read(relation);
	return true;
}

bool
rp_sequence_is_divided(Oid relation)
{
	P2pSequence sequence;

	return rp_sequence_read(relation, &sequence) && p2p_sequence_is_divided(&sequence) &&
		   !rp_led_is_whole(relation);
}

bool
rp_sequence_is_of_node(Oid relation)
{
	P2pSequence now;
	P2pSequence user;

	if (!rp_sequence_read(relation, &now) || !p2p_sequence_is_divided(&now))
		return false;
	user = p2p_sequence_divide(&now, 0, 1);
	return p2p_sequence_is_recorded(&now) || (now.start >= user.min && now.start <= user.max);
}

bool
rp_sequence_awaits_division(Oid relation, P2pSequence *sequence)
{
	return rp_sequence_read(relation, sequence) &&
		   get_rel_persistence(relation) == RELPERSISTENCE_PERMANENT &&
		   !p2p_sequence_is_divided(sequence) &&
		   (p2p_sequence_can_be_divided(sequence) ||
			p2p_sequence_has_values(sequence, P2P_NUMBERS));
}

static Form_pg_sequence_data
page_state(Page page)
{
	HeapTupleData tuple;

	tuple.t_data = (HeapTupleHeader) PageGetItem(page, PageGetItemId(page, FirstOffsetNumber));
	return (Form_pg_sequence_data) GETSTRUCT(&tuple);
}

void
rp_sequence_state(Oid relation, int64 *last, bool *called)
{
	Relation rel = relation_open(relation, RP_SEQUENCE_READ_LOCK);
	Buffer buffer;

	if (rel->rd_rel->relkind != RELKIND_SEQUENCE)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is not a sequence", RelationGetRelationName(rel)));
	buffer = ReadBuffer(rel, 0);
	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	*last = page_state(BufferGetPage(buffer))->last_value;
	*called = page_state(BufferGetPage(buffer))->is_called;
	UnlockReleaseBuffer(buffer);
	relation_close(rel, RP_SEQUENCE_READ_LOCK);
}

int32
rp_sequence_used_percent(const P2pSequence *sequence, int64 last)
{
	double first = sequence->increment > 0 ? sequence->min : sequence->max;
	double end = sequence->increment > 0 ? sequence->max : sequence->min;

	return end == first ? 100 : (int32) Max(0.0, 100.0 * ((double) last - first) / (end - first));
}

List *
rp_sequences_find(const List *which)
{
	StringInfoData sql;
	RpCatalog catalog;
	MemoryContext context = CurrentMemoryContext;
	List *found;
	ListCell *cell;
	uint64 n;

	initStringInfo(&sql);
	appendStringInfoString(&sql,
						   "SELECT c.oid FROM pg_catalog.pg_class c WHERE " RP_IS_USER_SEQUENCE);
	foreach(cell, which)
		appendStringInfo(&sql, "%s%u", cell == list_head(which) ? " AND c.oid IN (" : ", ",
						 lfirst_oid(cell));
	appendStringInfo(&sql, "%s ORDER BY 1", which != NIL ? ")" : "");
	rp_catalog_open(&catalog);
	n = rp_catalog_run(sql.data, SPI_OK_SELECT, NULL, 0);
	found = rp_column_oids(n, context);
	rp_catalog_close(&catalog);
	pfree(sql.data);
	return found;
}

/* A column that may have values of a sequence. */
typedef struct Column
{
	Oid table;
	const char *name;
} Column;

/* Append a column if it is an integer column of a lasting table. */
static List *
user_add(List *columns, Oid table, AttrNumber number)
{
	char kind = get_rel_relkind(table);
	Oid type = get_atttype(table, number); /* a dropped column has none */
	Column column = {table, get_attname(table, number, true)};

	if ((kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE) || column.name == NULL ||
		(type != INT2OID && type != INT4OID && type != INT8OID) ||
		isAnyTempNamespace(get_rel_namespace(table)))
		return columns;
	return lappend(columns, memcpy(palloc_object(Column), &column, sizeof(column)));
}

/*
 * Return the columns that use a sequence: it belongs to the column, or the column's default calls
 * it. Anybody can write such a default, so the owner of the table must have the right to use the
 * sequence.
 *
 * This is no query, because the catalogs have no statistics during a join. The planner would read
 * a whole catalog for each sequence.
 */
static List *
users_find(Oid sequence)
{
	ObjectAddress owning = InvalidObjectAddress;
	List *columns = NIL;
	const ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, rp_dependencies(RelationRelationId, sequence))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (row->refclassid != RelationRelationId)
			continue;
		ObjectAddressSubSet(owning, RelationRelationId, row->refobjid, row->refobjsubid);
		columns = user_add(columns, row->refobjid, (AttrNumber) row->refobjsubid);
	}
	foreach(cell, rp_dependents(RelationRelationId, sequence))
	{
		const FormData_pg_depend *row = lfirst(cell);
		ObjectAddress user = row->classid == AttrDefaultRelationId
								 ? GetAttrDefaultColumnAddress(row->objid)
								 : InvalidObjectAddress;
		Oid owner = rp_table_owner(user.objectId);
		bool is_missing = false;

		if (OidIsValid(owner) &&
			(user.objectId != owning.objectId || user.objectSubId != owning.objectSubId) &&
			pg_class_aclcheck_ext(sequence, owner, ACL_USAGE | ACL_UPDATE, &is_missing) ==
				ACLCHECK_OK)
			columns = user_add(columns, user.objectId, (AttrNumber) user.objectSubId);
	}
	return columns;
}

/*
 * Where an ORM may store the values of sequence $1, which it calls without a default: in the
 * primary keys without a default that belong to the owner of the sequence.
 */
static const char keys_sql[] =
	"SELECT a.attrelid, a.attname FROM pg_catalog.pg_index i"
	" JOIN pg_catalog.pg_class c ON c.oid = i.indrelid"
	" JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[0]"
	" JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace AND n.nspname <> 'replp2p'"
	" WHERE i.indisprimary AND c.relpersistence <> 't' AND NOT c.relispartition"
	" AND NOT a.atthasdef AND a.attidentity = ''"
	" AND a.atttypid IN ('int4'::regtype, 'int8'::regtype)"
	" AND c.relowner = (SELECT s.relowner FROM pg_catalog.pg_class s WHERE s.oid = $1)";

/* Return the columns of keys_sql. Needs an open catalog. */
static List *
keys_find(Oid sequence)
{
	RpArg args[] = {rp_arg_oid(sequence)};
	uint64 n = rp_catalog_run(keys_sql, SPI_OK_SELECT, args, lengthof(args));
	Column *found = palloc_array(Column, n + 1);
	List *columns = NIL;

	for (uint64 i = 0; i < n; i++)
	{
		found[i] = (Column) {DatumGetObjectId(rp_column(i, 1)),
							 pstrdup(NameStr(*DatumGetName(rp_column(i, 2))))};
		columns = lappend(columns, &found[i]);
	}
	return columns;
}

/*
 * Find the last value between two limits in some columns. Returns the number of columns. Leaves
 * *last as it is if they have no such value. Needs an open catalog.
 */
static int
columns_last(const List *columns, bool descending, int64 low, int64 high, int64 *last)
{
	const ListCell *cell;

	foreach(cell, columns)
	{
		const Column *column = lfirst(cell);
		int64 value;

		if (rp_column_last(column->table, column->name, descending, (RpLimits) {low, high}, &value))
			*last = descending ? Min(*last, value) : Max(*last, value);
	}
	return list_length(columns);
}

/*
 * Move a value beyond those that are stored in the columns that use a sequence. For the definition
 * of the holder of the first ids, only these count. Needs an open catalog.
 */
static void
rows_skip(Oid relation, const P2pSequence *sequence, int64 *from)
{
	bool descending = sequence->increment < 0;
	int64 none = descending ? PG_INT64_MAX : PG_INT64_MIN;
	int64 last = none;
	/* any writer can store a bigint so far ahead that few values would be left after it */
	RpLimits limits = {*from / 2 + PG_INT64_MIN / 2, *from / 2 + PG_INT64_MAX / 2 + 1};

	if (p2p_first_ids_are_held(sequence))
		limits = (RpLimits) {sequence->min, sequence->max};
	(void) columns_last(users_find(relation), descending, limits.low, limits.high, &last);
	if (last == none)
		return;
	if (descending && last <= *from && last > PG_INT64_MIN)
		*from = last - 1;
	else if (!descending && last >= *from && last < PG_INT64_MAX)
		*from = last + 1;
}

/*
 * Return the last value between two limits in the columns where an ORM may store the values of a
 * sequence, or 0. That is the same for all sequences of an owner, and there may be hundreds.
 */
static int64
keys_last(Oid relation, int64 low, int64 high)
{
	Oid owner = rp_table_owner(relation);

	if (keys.owner != owner || keys.low != low || keys.high != high)
	{
		keys.owner = InvalidOid;
		keys.last = 0;
		(void) columns_last(keys_find(relation), false, low, high, &keys.last);
		keys.owner = owner;
		keys.low = low;
		keys.high = high;
	}
	return keys.last;
}

/*
 * Move a value of a pool beyond those that are stored, within a range or block of values, and
 * beyond pools that applications have got, but not stored yet. If keys are at the end of the range,
 * they probably have nothing to do with the sequence.
 */
static void
pool_skip(Oid relation, const P2pSequence *pool, int64 *from)
{
	int64 low = Max(pool->min - pool->increment, 1);
	int64 high = p2p_sequence_is_range(pool) ? pool->max + pool->increment - 1
				 : *from > PG_INT32_MAX      ? pool->max
											 : Min(pool->max, PG_INT32_MAX);
	int64 last = 0;
	int64 next;
	bool is_known = columns_last(users_find(relation), false, low, high, &last) > 0;

	if (!is_known)
		last = keys_last(relation, low, high);
	if (last >= *from && !pg_add_s64_overflow(last, POOLS_IN_USE * pool->increment, &next) &&
		(is_known || next < high - 2 * pool->increment))
		*from = next;
}

static bool
stored_last(Oid relation, const P2pSequence *sequence, int64 *value)
{
	RpCatalog catalog;
	int64 from = *value;
	int64 next;

	rp_catalog_open(&catalog);
	rows_skip(relation, sequence, &from);
	rp_catalog_close(&catalog);
	if (from == *value || !p2p_sequence_next(sequence, from, &next))
		return false;
	*value = from - 1;
	return true;
}

bool
rp_sequence_skip_rows(Oid relation, int64 *value)
{
	P2pSequence sequence;

	if (!rp_sequence_read(relation, &sequence))
		return false;
	if (p2p_first_ids_are_held(&sequence))
		sequence = p2p_sequence_divide(&sequence, 0, 1);
	return stored_last(relation, &sequence, value);
}

bool
rp_sequence_skip_first_rows(Oid relation, int64 *value)
{
	P2pSequence sequence;

	return rp_sequence_read(relation, &sequence) && stored_last(relation, &sequence, value);
}

/* Return whether a sequence is a pool: an application uses the values between two of its values. */
static bool
is_pool(const P2pSequence *sequence)
{
	return sequence->increment > 1 &&
		   (p2p_sequence_is_range(sequence) || !p2p_sequence_is_divided(sequence));
}

/* Return whether the columns that use a sequence contain `from`, or one of its later values. */
static bool
rows_are_ahead(Oid relation, const P2pSequence *sequence, int64 from)
{
	int64 after = from;
	RpCatalog catalog;

	keys.owner = InvalidOid;
	rp_catalog_open(&catalog);
	if (is_pool(sequence))
		pool_skip(relation, sequence, &after);
	else
		rows_skip(relation, sequence, &after);
	rp_catalog_close(&catalog);
	return after != from;
}

void
rp_sequence_spare_rows(Oid relation, int64 *value, bool *called)
{
	P2pSequence now;
	int64 position;
	int64 from = *value;

	if (!rp_sequence_read(relation, &now) || !rp_sequence_is_divided(relation) ||
		*value < now.min || *value > now.max ||
		(*called && pg_add_s64_overflow(*value, now.increment < 0 ? -1 : 1, &from)))
		return;
	position = rp_sequence_position(relation, &now);
	/* the search can take long, and other sessions draw values meanwhile */
	if ((now.increment < 0 ? from > position : from < position) &&
		rows_are_ahead(relation, &now, from))
		rp_sequence_state(relation, value, called);
}

int64
rp_sequence_position(Oid relation, const P2pSequence *sequence)
{
	int64 last;
	int64 next;
	bool called;

	rp_sequence_state(relation, &last, &called);
	if (!called)
		return last;
	/* at the end of the type, the sequence has no next value, and stays where it is */
	return pg_add_s64_overflow(last,
							   is_pool(sequence)         ? sequence->increment
							   : sequence->increment < 0 ? -1
														 : 1,
							   &next)
			   ? last
			   : next;
}

static DefElem *
option_make(char *name, int64 value)
{
	return makeDefElem(name, (Node *) makeFloat(psprintf(INT64_FORMAT, value)), -1);
}

/* Change a definition. restart: the next value; NULL = the sequence has come to its end. */
static void
sequence_alter(Oid relation, const P2pSequence *to, const int64 *restart)
{
	AlterSeqStmt *statement = makeNode(AlterSeqStmt);

	(void) rp_name_pin(relation);
	statement->sequence =
		makeRangeVar(get_namespace_name(get_rel_namespace(relation)), get_rel_name(relation), -1);
	statement->options =
		list_make4(option_make("increment", to->increment), option_make("minvalue", to->min),
				   option_make("maxvalue", to->max), option_make("start", to->start));
	if (restart != NULL)
		statement->options = lappend(statement->options, option_make("restart", *restart));
	(void) AlterSequence(make_parsestate(NULL), statement);
	if (to->first.exist)
		rp_first_table_store(relation, &to->first);
	CommandCounterIncrement();
}

/* Let a value count as used. Needs an open catalog. */
static void
value_use(Oid relation, int64 value)
{
	(void) DirectFunctionCall2(setval_oid, ObjectIdGetDatum(relation), Int64GetDatum(value));
}

void
rp_sequence_continue(Oid relation, const P2pSequence *to, int64 next)
{
	int64 value = Max(to->min, Min(next, to->max));
	RpCatalog catalog;

	sequence_alter(relation, to, &value);
	if (to->increment > 0 ? next <= value : next >= value)
		return;
	rp_catalog_open(&catalog);
	value_use(relation, value);
	rp_catalog_close(&catalog);
}

/* Return whether a sequence needs any work. If so, also return its definition. */
static bool
concerns(Oid relation, uint32 step, P2pSequence *now)
{
	if (!rp_sequence_read(relation, now))
		return false;
	now->first = rp_first_table_read(relation);
	return (p2p_sequence_is_divided(now) || (step > 1 && p2p_sequence_can_be_divided(now))) &&
		   (!rp_led_is_whole(relation) || (step == 1 && rp_sequence_is_of_node(relation)));
}

/*
 * Find the next value of a pool in the range of this node. Returns false if the range is used up.
 *
 * The node begins with its range if the sequence comes from another node or its dump, or starts
 * elsewhere. A former member can have used the range. A user's own sequence continues at its
 * current value, unless after_rows says that a join has copied it from the sponsor.
 */
static bool
range_enter(Oid relation, const P2pSequence *now, const P2pSequence *range, int64 from,
			bool after_rows, int64 *next)
{
	int64 last;
	bool called;

	rp_sequence_state(relation, &last, &called);
	if (p2p_sequence_is_range(now)
			? now->min != range->min
			: after_rows || (from > range->max && (!called || now->start > range->max)))
	{
		bool is_inside = called && from > range->min && from <= range->max;
		int64 reached = from;

		from = range->start;
		pool_skip(relation, range, &from);
		if (is_inside)
			from = Max(from, reached); /* a node that joins again with its rows */
	}
	return p2p_sequence_next(range, from, next);
}

/* Define one sequence for a node. Needs an open catalog. */
static void
sequence_divide(Oid relation, uint32 number, uint32 step, bool after_rows)
{
	P2pSequence now;
	P2pSequence to;
	int64 from;
	int64 next;
	int64 last;
	bool has_next;
	bool called;

	if (!concerns(relation, step, &now))
		return;
	LockRelationOid(relation, ShareRowExclusiveLock);
	if (!concerns(relation, step, &now))
		return;
	from = rp_sequence_position(relation, &now);
	/* a pool whose values have already left the integers */
	if (is_pool(&now) && !p2p_sequence_is_range(&now) && from > PG_INT32_MAX)
		now.start = Max(now.start, from);
	to = p2p_sequence_divide(&now, number, step);
	if (to.min >= to.max || to.start < to.min || to.start > to.max)
		return; /* a user's sequence that only looks divided */
	if (p2p_sequence_is_range(&to))
	{
		has_next = range_enter(relation, &now, &to, from, after_rows, &next);
		rp_sequence_state(relation, &last, &called);
		/* an undivided pool of version 0.2 can be past the range, and must still work */
		if (!has_next && (p2p_sequence_is_range(&now) ? now.min == to.min && now.max == to.max
													  : called && last > to.max))
			return;
		if (!has_next && p2p_sequence_is_range(&now))
			ereport(ERROR, errcode(ERRCODE_SEQUENCE_GENERATOR_LIMIT_EXCEEDED),
					errmsg("no values of sequence \"%s\" are left for this node",
						   get_rel_name(relation)),
					errhint("Run ALTER SEQUENCE ... AS bigint START WITH %s RESTART on a member.",
							RP_BIGINT_POOL_START));
	}
	else
	{
		/* a node that has not used its values leaves no gap after the first ids */
		int64 after =
			now.first.exist && from == now.start ? p2p_sequence_divide(&now, 0, 1).start : from;

		if (after_rows && is_pool(&now))
			pool_skip(relation, &to, &after);
		else if (after_rows)
			rows_skip(relation, &to, &after);
		/* a row at the very end must not leave this node with the values of its sponsor */
		has_next = p2p_sequence_next(&to, after, &next) || p2p_sequence_next(&to, from, &next);
	}
	/* the few values that are left belong to other nodes */
	if (!has_next)
		next = p2p_sequence_end(&to);
	if (now.start != to.start || now.increment != to.increment || now.min != to.min ||
		now.max != to.max || (has_next && next != from))
		sequence_alter(relation, &to, &next);
	if (!has_next)
		value_use(relation, next);
}

void
rp_sequences_divide(const List *which, uint32 number, uint32 step, bool after_rows)
{
	List *sequences = rp_sequences_find(which);
	int calls = RP_SPARE_LOCKS_CALLS;
	RpCatalog catalog;
	ListCell *cell;

	if (sequences == NIL)
		return;
	keys.owner = InvalidOid;
	rp_catalog_open(&catalog);
	foreach(cell, sequences)
	{
		CHECK_FOR_INTERRUPTS();
		sequence_divide(lfirst_oid(cell), number, step, after_rows);
		if (which == NIL && rp_in_worker && !IsSubTransaction())
			rp_spare_locks_release(&calls);
	}
	rp_catalog_close(&catalog);
	list_free(sequences);
}

void
rp_sequence_divide(Oid relation, uint32 number, uint32 step)
{
	RpCatalog catalog;

	keys.owner = InvalidOid;
	rp_catalog_open(&catalog);
	sequence_divide(relation, number, step, false);
	rp_catalog_close(&catalog);
}

bool
rp_sequence_has_ended(Oid relation)
{
	P2pSequence now;

	return rp_sequence_read(relation, &now) && !is_pool(&now) &&
		   (now.increment > 0 ? rp_sequence_position(relation, &now) > now.max
							  : rp_sequence_position(relation, &now) < now.min);
}

/* Return whether a command may give values that one node has used to another one. */
static bool
changes_owners(const P2pSequence *now, const P2pSequence *user, const RpSequenceChange *change)
{
	P2pSequence then = *user;

	then.increment = change->increment != 0 ? change->increment : user->increment;
	then.start = change->sets_start ? change->start : user->start;
	then.min = Max(user->min, change->min);
	then.max = Min(user->max, change->max);
	if (is_pool(now))
		return !p2p_pool_keeps_ranges(now, &then);
	/* with other limits, it can become a pool with ranges */
	return then.increment > 1
			   ? then.increment != user->increment || change->sets_limits || change->sets_type
			   : then.increment != user->increment &&
					 (then.increment < -1 || p2p_sequence_is_recorded(now));
}

/* Return a value after those that any node has used, as far as the columns tell. */
static int64
all_nodes_skip(Oid relation, const P2pSequence *now, const RpSequenceChange *change, int64 next)
{
	P2pSequence user = p2p_sequence_divide(now, 0, 1);
	RpCatalog catalog;

	user.max = Min(user.max, change->max);
	keys.owner = InvalidOid;
	rp_catalog_open(&catalog);
	if (is_pool(now) && next > user.max)
		next = user.start; /* the range of this node is beyond the new limit */
	if (is_pool(now))
		pool_skip(relation, &user, &next);
	else
		rows_skip(relation, now, &next);
	rp_catalog_close(&catalog);
	if (change->increment >= 0 && now->increment > 0 && next <= user.max - 2 * VALUES_ON_THE_WAY)
		next += VALUES_ON_THE_WAY;
	return next;
}

void
rp_sequence_undivide_for_alter(Oid relation, const RpSequenceChange *change)
{
	P2pSequence now;
	P2pSequence user;
	int64 next;

	LockRelationOid(relation, ShareRowExclusiveLock);
	if (!rp_sequence_read(relation, &now) || !rp_sequence_is_divided(relation))
		return;
	user = p2p_sequence_divide(&now, 0, 1);
	next = rp_sequence_position(relation, &now);
	if (!is_pool(&now) && next == now.start)
		next = user.start; /* this node has not used it */
	if (changes_owners(&now, &user, change))
		rp_sequence_continue(relation, &user, all_nodes_skip(relation, &now, change, next));
	else if (is_pool(&now) && next > now.max)
	{
		/* used up: must not continue after the range */
		rp_sequence_continue(relation, &user, now.max);
		rp_sequence_state_set(relation, now.max, true);
	}
	else if (is_pool(&now) || p2p_sequence_is_recorded(&now) || change->sets_limits ||
			 change->cycles || user.cycle)
		rp_sequence_continue(relation, &user, next);
}

void
rp_sequence_fit(Oid relation, const RpSequenceChange *change)
{
	P2pSequence to;
	int64 last;
	bool called;

	if (!rp_sequence_read(relation, &to))
		return;
	rp_sequence_state(relation, &last, &called);
	to.min = Max(to.min, change->min);
	to.max = Min(to.max, change->max);
	if (to.min >= to.max || (Min(last, to.start) >= to.min && Max(last, to.start) <= to.max))
		return;
	to.start = Max(to.min, Min(to.start, to.max));
	rp_sequence_continue(relation, &to, rp_sequence_position(relation, &to));
}

bool
rp_sequence_exhaust_if_passed(Oid relation, int64 value)
{
	P2pSequence now;

	if (!rp_sequence_read(relation, &now) || now.increment < 0 || value <= now.max)
		return false;
	/* in a pool, the value belongs to the range of another node */
	if (!p2p_sequence_is_range(&now))
		rp_sequence_continue(relation, &now, value);
	return true;
}

/* Return whether a pool can continue at a value without a search. If so, round it into *next. */
static bool
range_accepts(Oid relation, const P2pSequence *range, bool forwards, int64 value, int64 *next)
{
	return value >= range->min && (!forwards || value >= rp_sequence_position(relation, range)) &&
		   p2p_sequence_next(range, value, next);
}

bool
rp_pool_set(Oid relation, bool forwards, int64 *value, bool *called)
{
	P2pSequence range;
	RpCatalog catalog;
	int64 from;
	int64 next;

	if (!rp_sequence_read(relation, &range) || !p2p_sequence_is_range(&range) || *value < 1 ||
		*value > range.type_max)
		return false;
	from = rp_sequence_position(relation, &range);
	if (range_accepts(relation, &range, forwards, *value, &next))
	{
		*value = next;
		return true;
	}
	keys.owner = InvalidOid;
	rp_catalog_open(&catalog);
	pool_skip(relation, &range, &from);
	rp_catalog_close(&catalog);
	if (!p2p_sequence_next(&range, from, value))
		rp_sequence_state(relation, value, called);
	else
		*called = false;
	return true;
}

/*
 * Like setval(), but move only in the direction of `sign`, unless that is 0. The comparison needs
 * the lock of the page, because other sessions can call nextval() meanwhile.
 */
static void
state_move(Oid relation, int64 sign, int64 last, bool called)
{
	Relation rel = relation_open(relation, RowExclusiveLock);
	GenericXLogState *record = GenericXLogStart(rel);
	Buffer buffer = ReadBuffer(rel, 0);
	Form_pg_sequence_data state;

	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	/* recovery has other bytes in this page, because nextval() logs values in advance */
	state = page_state(GenericXLogRegisterBuffer(record, buffer, GENERIC_XLOG_FULL_IMAGE));
	if (sign == 0 ||
		(last == state->last_value ? called : (last < state->last_value) == (sign < 0)))
	{
		state->last_value = last;
		state->is_called = called;
		state->log_cnt = 0;
		(void) GenericXLogFinish(record);
	}
	else
		GenericXLogAbort(record);
	UnlockReleaseBuffer(buffer);
	relation_close(rel, NoLock);
}

void
rp_sequence_state_set(Oid relation, int64 last, bool called)
{
	P2pSequence now;

	if (rp_sequence_read(relation, &now) && last >= now.min && last <= now.max)
		state_move(relation, 0, last, called);
}

void
rp_sequence_start_set(Oid relation, int64 start)
{
	P2pSequence to;

	if (!rp_sequence_read(relation, &to) || start == to.start || start < to.min || start > to.max)
		return;
	to.start = start;
	sequence_alter(relation, &to, NULL);
}

void
rp_sequence_caches_drop(Oid relation)
{
	HeapTuple tuple = SearchSysCacheCopy1(SEQRELID, ObjectIdGetDatum(relation));
	P2pSequence now;

	if (tuple != NULL && ((Form_pg_sequence) GETSTRUCT(tuple))->seqcache > 1 &&
		rp_sequence_read(relation, &now))
		sequence_alter(relation, &now, NULL);
}

void
rp_sequence_raise(Oid relation, int64 value)
{
	P2pSequence now;
	bool called = false;

	if (!rp_sequence_read(relation, &now))
		return;
	if (p2p_sequence_is_range(&now))
	{
		if (rp_pool_set(relation, true, &value, &called))
			state_move(relation, now.increment, value, called);
	}
	else if (p2p_sequence_next(&now, value, &value))
		state_move(relation, now.increment, value, false);
	else
		state_move(relation, now.increment, now.increment < 0 ? now.min : now.max, true);
}

/* Callback of rp_attempt_if(). */
static void
restore_run(void *relation)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	(void) set_config_option("lock_timeout", RESTORE_TIMEOUT, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	if (rp_sequence_is_of_node(*(Oid *) relation))
		sequence_divide(*(Oid *) relation, 0, 1, true);
	rp_catalog_close(&catalog);
}

/* No sequence may keep the node from leaving. */
void
rp_sequences_restore(void)
{
	List *sequences = rp_sequences_find(NIL);
	ListCell *cell;

	keys.owner = InvalidOid;
	foreach(cell, sequences)
	{
		const ErrorData *error =
			rp_attempt_if(restore_run, &lfirst_oid(cell), rp_is_no_cancellation);

		CHECK_FOR_INTERRUPTS();
		if (error != NULL)
			ereport(WARNING, errcode(error->sqlerrcode),
					errmsg("sequence \"%s\" keeps its definition: %s",
						   get_rel_name(lfirst_oid(cell)), error->message),
					errhint("It works, with gaps. To remove the gaps, run ALTER SEQUENCE ... "
							"INCREMENT BY 1 MINVALUE 1. If its increment was above 1 before, it "
							"works up to MAXVALUE."));
	}
	list_free(sequences);
}
