/*
 * commands.c
 *	  Keeps a sequence within the values reserved for this node when a command creates or alters it.
 *
 * This concerns sequences, and serial and identity columns. The object access hook notes each new
 * or altered relation. At the end of the command its sequences are defined for this node, before
 * anybody can use them. The same happens to commands in functions and DO blocks, because each of
 * them runs as a utility command of its own. A sequence that the transaction has created waits for
 * the commit (created.c). In a group of one, an undivided sequence waits for a join
 * (first_join.c).
 *
 * ALTER SEQUENCE is prepared before it runs: the limits of this node would refuse it.
 *
 * nextval() and TRUNCATE ... RESTART IDENTITY need no help: the definition is enough for them.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "commands/extension.h"
#include "commands/tablecmds.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "tcop/utility.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "sequences/commands.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/fill.h"
#include "sequences/first_held.h"
#include "sequences/first_limits.h"
#include "sequences/first_table.h"
#include "sequences/keys.h"
#include "sequences/led_table.h"
#include "sequences/like.h"
#include "sequences/numbers.h"
#include "sequences/setval.h"
#include "sequences/unusual.h"
#include "support/own_lock.h"
#include "support/settings.h"

/* From this percentage on, the view sequences warns of the end of a sequence. */
#define ALMOST_USED 80

/* Relations that the running command has created or altered. In TopTransactionContext. */
static List *touched = NIL;
/* Sequences that were divided before an ALTER SEQUENCE. In TopTransactionContext. */
static List *opened = NIL;
/* Definitions that the running CREATE TABLE may copy (like.c). In TopTransactionContext. */
static const List *copied = NIL;
/* The sequences are being defined: what that touches does not count. */
static bool defining = false;
/*
 * One of them had ended, perhaps by a limit below values that this node has stored
 * (rp_sequence_fit).
 */
static bool resumes = false;

static void
relation_note(List **list, Oid relation)
{
	MemoryContext context = MemoryContextSwitchTo(TopTransactionContext);

	*list = list_append_unique_oid(*list, relation);
	MemoryContextSwitchTo(context);
}

void
rp_sequences_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (access == OAT_FUNCTION_EXECUTE)
		rp_setval_refuse(object_id);
	if ((access == OAT_POST_CREATE || access == OAT_POST_ALTER) && !defining &&
		class_id == RelationRelationId && sub_id == 0)
		relation_note(&touched, object_id);
	if (access == OAT_POST_CREATE)
	{
		rp_first_limits_note(class_id, object_id, sub_id);
		rp_keys_note(class_id, object_id, sub_id);
	}
}

void
rp_sequences_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
	{
		touched = NIL;
		opened = NIL;
		copied = NIL;
		resumes = false;
		rp_created_reset();
		rp_fill_reset();
		rp_first_limits_reset();
		rp_first_table_reset();
		rp_keys_reset();
	}
}

/* Return the sequences among the touched relations, except temporary ones. Forget the list. */
static List *
touched_sequences(void)
{
	List *sequences = NIL;
	ListCell *cell;

	/* make what the command has done visible */
	CommandCounterIncrement();
	foreach(cell, touched)
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_SEQUENCE &&
			get_rel_persistence(lfirst_oid(cell)) != RELPERSISTENCE_TEMP)
			sequences = lappend_oid(sequences, lfirst_oid(cell));
	}
	list_free(touched);
	touched = NIL;
	return sequences;
}

/* Return whether a sequence was divided. It must stay so: other nodes may have used its values. */
static bool
was_divided(Oid relation)
{
	return list_member_oid(opened, relation) || rp_sequence_is_divided(relation);
}

/* Return those of these sequences that must be divided now. */
static List *
sequences_due(const List *sequences)
{
	List *due = NIL;
	const ListCell *cell;
	uint32 number;

	/* a join divides at its end, when it knows which sequences belong to a leader */
	if (sequences == NIL || rp_worker_is(RP_WORKER_JOIN) || !rp_numbers_own(&number, NULL))
		return NIL;
	foreach(cell, sequences)
	{
		Oid relation = lfirst_oid(cell);

		rp_first_limits_resume(relation);
		if (rp_created_find(relation) != NULL || rp_led_is_whole(relation) ||
			rp_first_ids_are_held(relation) ||
			(!list_member_oid(opened, relation) && !rp_sequence_is_of_node(relation) &&
			 rp_created_add(relation, false)))
			continue;
		rp_own_lock(RP_LOCK_NUMBERS, RP_SHARED);
		if (was_divided(relation) || rp_numbers_are_shared())
			due = lappend_oid(due, relation);
	}
	return due;
}

/* Define sequences for this node, if this database is one. */
static void
sequences_define(const List *sequences)
{
	uint32 number;
	uint32 step;
	const ListCell *cell;

	if (sequences == NIL || !rp_numbers_own(&number, &step))
		return;
	foreach(cell, sequences)
	{
		/* otherwise a superuser may be giving each node its own limits */
		if (rp_in_worker || rp_replicate_ddl || list_member_oid(opened, lfirst_oid(cell)))
			rp_unusual_record(lfirst_oid(cell));
	}
	defining = true;
	PG_TRY();
	{
		rp_sequences_divide(sequences, number, step, resumes);
	}
	PG_FINALLY();
	{
		defining = false;
		resumes = false;
	}
	PG_END_TRY();
	if (!rp_in_worker && rp_replicate_ddl)
		rp_unusual_check(sequences);
}

/*
 * Return whether a node has almost used up its range of the values of a pool that integer columns
 * can have.
 */
static bool
is_almost_used(Oid relation)
{
	P2pSequence sequence;
	int64 last;
	bool called;

	if (!rp_sequence_read(relation, &sequence) || !p2p_sequence_is_range(&sequence) ||
		sequence.max > PG_INT32_MAX ||
		p2p_sequence_divide(&sequence, 0, 1).max != sequence.type_max)
		return false;
	rp_sequence_state(relation, &last, &called);
	return rp_sequence_used_percent(&sequence, last) >= ALMOST_USED;
}

/* Read the options of ALTER SEQUENCE. Returns the option RESTART, or NULL. */
static DefElem *
options_read(const AlterSeqStmt *statement, RpSequenceChange *change, Oid *type)
{
	DefElem *restart = NULL;
	ListCell *cell;

	*change = (RpSequenceChange) {.min = PG_INT64_MIN, .max = PG_INT64_MAX};
	*type = InvalidOid;
	foreach(cell, statement->options)
	{
		DefElem *option = lfirst(cell);
		bool is_min = strcmp(option->defname, "minvalue") == 0;
		bool is_max = strcmp(option->defname, "maxvalue") == 0;
		bool is_start = strcmp(option->defname, "start") == 0;

		if (strcmp(option->defname, "restart") == 0)
			restart = option;
		else if (strcmp(option->defname, "increment") == 0)
			change->increment = defGetInt64(option);
		else if (strcmp(option->defname, "as") == 0)
			*type = typenameTypeId(NULL, defGetTypeName(option));
		else if (is_min && option->arg != NULL)
			change->min = defGetInt64(option);
		else if (is_max && option->arg != NULL)
			change->max = defGetInt64(option);
		else if (is_start)
			change->start = defGetInt64(option);
		else if (strcmp(option->defname, "cycle") == 0)
			change->cycles = defGetBoolean(option);
		change->sets_min |= is_min && option->arg != NULL;
		change->sets_start |= is_start;
		change->sets_limits |= is_min || is_max || is_start;
	}
	change->sets_type = OidIsValid(*type);
	if (*type == INT2OID || *type == INT4OID)
	{
		change->min = Max(change->min, *type == INT2OID ? PG_INT16_MIN : PG_INT32_MIN);
		change->max = Min(change->max, *type == INT2OID ? PG_INT16_MAX : PG_INT32_MAX);
	}
	return restart;
}

/* Replace the value of RESTART WITH by one that suits this node. Returns false if none is left. */
static bool
restart_prepare(Oid relation, DefElem *restart, bool sets_type)
{
	int64 value = defGetInt64(restart);
	bool is_used_up = false;

	if (!rp_pool_set(relation, rp_in_worker, &value, &is_used_up))
		return !rp_in_worker || sets_type || !rp_sequence_exhaust_if_passed(relation, value);
	restart->arg = (Node *) makeFloat(psprintf(INT64_FORMAT, value));
	return !is_used_up;
}

/*
 * Prepare ALTER SEQUENCE: the sequence gets the definition of its user, and RESTART WITH a value in
 * the range of this node. AS bigint leads to greater values if few are left. Returns the statement
 * to run.
 */
static PlannedStmt *
alter_prepare(PlannedStmt *pstmt)
{
	PlannedStmt *result = copyObject(pstmt);
	AlterSeqStmt *statement = castNode(AlterSeqStmt, result->utilityStmt);
	Oid relation = RangeVarGetRelidExtended(statement->sequence, ShareRowExclusiveLock,
											statement->missing_ok ? RVR_MISSING_OK : 0,
											RangeVarCallbackOwnsRelation, NULL);
	RpSequenceChange change;
	DefElem *restart;
	Oid type;

	if (!OidIsValid(relation))
		return pstmt; /* IF EXISTS */
	if (rp_sequence_is_divided(relation))
		relation_note(&opened, relation);
	rp_created_move_note(relation, false);
	restart = options_read(statement, &change, &type);
	rp_first_limits_alter(relation, &change);
	if (restart != NULL &&
		rp_first_limits_ignore(relation, &change,
							   restart->arg != NULL ? &(int64) {defGetInt64(restart)} : NULL))
	{
		statement->options = list_delete_ptr(statement->options, restart);
		restart = NULL;
	}
	change.restarts = restart != NULL;
	if (restart != NULL && restart->arg != NULL && !change.sets_limits &&
		!restart_prepare(relation, restart, OidIsValid(type)))
	{
		statement->options = list_delete_ptr(statement->options, restart);
		change.restarts = false;
	}
	if (type == INT8OID && restart == NULL && !change.sets_limits && is_almost_used(relation))
	{
		statement->options = lappend(statement->options, makeDefElem("restart", NULL, -1));
		statement->options =
			lappend(statement->options,
					makeDefElem("start", (Node *) makeFloat(RP_BIGINT_POOL_START), -1));
		change.restarts = true;
	}
	resumes |= !change.restarts && rp_sequence_has_ended(relation);
	rp_sequence_undivide_for_alter(relation, &change);
	rp_unusual_forget(relation);
	if (rp_in_worker)
		rp_sequence_fit(relation, &change);
	return result;
}

void
rp_sequences_alter_utility(RpUtilityCall *call)
{
	if (!creating_extension && rp_node_current() != NULL)
		call->planned = alter_prepare(call->planned);
	rp_utility_continue(call);
}

/* Return whether a command is ALTER TABLE, and has a part of this kind. */
static bool
has_part(const Node *statement, AlterTableType kind)
{
	ListCell *cell;

	foreach(cell, IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == kind)
			return true;
	}
	return false;
}

/*
 * Note the sequences that SET LOGGED has changed. The server does not report them. With a leader,
 * they count as new.
 */
static void
logged_note(Oid relation)
{
	RpNode *node = rp_node_current();
	bool has_leader = node != NULL && rp_election(node).state != P2P_ELECTION_FREE;
	P2pSequence sequence;
	ListCell *cell;
	RpLed led;

	CommandCounterIncrement();
	foreach(cell, OidIsValid(relation) ? lcons_oid(relation, getOwnedSequences(relation)) : NIL)
	{
		Oid changed = lfirst_oid(cell);

		rp_sequences_access(OAT_POST_ALTER, RelationRelationId, changed, 0, NULL);
		if (has_leader && rp_sequence_awaits_division(changed, &sequence) &&
			!rp_led_read(changed, &led) && rp_created_find(changed) == NULL)
			(void) rp_created_add(changed, true);
	}
}

void
rp_sequences_logged_utility(RpUtilityCall *call)
{
	const AlterTableStmt *alter = castNode(AlterTableStmt, call->planned->utilityStmt);

	rp_utility_continue(call);
	if (has_part((const Node *) alter, AT_SetLogged))
		logged_note(RangeVarGetRelid(alter->relation, NoLock, true));
}

void
rp_sequences_utility(RpUtilityCall *call)
{
	static bool adding = false; /* the last command that is no part of another one adds a column */
	Node *statement = call->planned->utilityStmt;
	bool is_complete = call->context != PROCESS_UTILITY_SUBCOMMAND;
	bool adds = is_complete && has_part(statement, AT_AddColumn);
	/* the server fills a column from its new sequence before the command ends */
	bool precedes_fill = !is_complete && adding && IsA(statement, CreateSeqStmt);

	if (is_complete || IsA(statement, CreateStmt))
		copied = rp_like_sources(statement);
	if (is_complete)
		adding = adds;
	if (adds)
		rp_fill_prepare();
	rp_utility_continue(call);
	if (adds)
		rp_fill_end();
	if (copied != NIL && IsA(statement, CreateSeqStmt))
		rp_like_undivide(copied, list_copy(touched));
	/* rows that the script of an extension inserts have the same ids on all nodes */
	if (touched != NIL && (is_complete || precedes_fill) && !defining && !creating_extension)
		sequences_define(sequences_due(touched_sequences()));
	if (precedes_fill)
		rp_fill_prepare();
}
