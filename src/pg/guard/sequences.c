/*
 * sequences.c
 *	  Keeps a sequence within the values reserved for this node when a user changes it. Also
 *	  implements the view "sequences".
 *
 * Each node uses sequence values of its own (core/p2p_sequence.c). A user could move a sequence
 * outside these values in two ways:
 *
 *	  CREATE and ALTER	of a sequence, a serial or an identity column. The object access hook notes
 *						each new or altered relation. At the end of the command its sequences are
 *						defined for this node, before anybody can use them. The same happens to
 *						commands in functions and DO blocks, because each of them runs as a utility
 *						command of its own. ALTER SEQUENCE is prepared before it runs: the limits of
 *						this node would refuse it.
 *	  setval()			has an effect for all sessions at once. So the planner hook replaces it by
 *						set_sequence(), which moves to the next value of this node. A call that the
 *						planner does not see is refused.
 *
 * nextval() and TRUNCATE ... RESTART IDENTITY need no help: the definition is enough for them.
 *
 * DROP EXTENSION restores the sequence definitions that users gave, and removes the lists of
 * replicas. So does leaving the group (membership/members.c).
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "commands/extension.h"
#include "commands/tablecmds.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/planner.h"
#include "parser/parse_type.h"
#include "storage/lmgr.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "guard/sequences.h"
#include "guard/writes.h"
#include "membership/numbers.h"
#include "node/local_node.h"
#include "node/shmem.h"
#include "node/worker.h"
#include "placement/provider.h"
#include "query/catalog.h"
#include "schema/publish.h"
#include "schema/raises.h"
#include "sequences/divide.h"
#include "server/compat_rights.h"
#include "support/row_builder.h"
#include "support/settings.h"

/* From this percentage on, the view sequences warns of the end of a sequence. */
#define ALMOST_USED 80

PG_FUNCTION_INFO_V1(rp_set_sequence);
PG_FUNCTION_INFO_V1(rp_get_sequences);

/* Relations that the running command has created or altered. In TopTransactionContext. */
static List *touched = NIL;
/* The sequences are being defined: what that touches does not count. */
static bool defining = false;
/*
 * One of them had ended, perhaps by a limit below values that this node has stored
 * (rp_sequence_fit).
 */
static bool resumes = false;

/* Return the oid of set_sequence(), or InvalidOid if the extension is not in this database. */
static Oid
set_sequence_find(void)
{
	static const Oid types[] = {REGCLASSOID, INT8OID, BOOLOID};
	Oid schema = rp_schema_oid();

	if (!OidIsValid(schema))
		return InvalidOid;
	return GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid, CStringGetDatum("set_sequence"),
						   PointerGetDatum(buildoidvector(types, lengthof(types))),
						   ObjectIdGetDatum(schema));
}

static bool
is_setval(Oid function)
{
	return function == F_SETVAL_REGCLASS_INT8 || function == F_SETVAL_REGCLASS_INT8_BOOL;
}

void
rp_sequences_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (access == OAT_FUNCTION_EXECUTE && is_setval(object_id) && OidIsValid(set_sequence_find()))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot call setval() outside of a query"),
				errdetail("The sequence could then generate the values of another node."),
				errhint("Call it in a SELECT, or in a function of your own."));
	if ((access == OAT_POST_CREATE || access == OAT_POST_ALTER) && !defining &&
		class_id == RelationRelationId && sub_id == 0)
	{
		MemoryContext context = MemoryContextSwitchTo(TopTransactionContext);

		touched = list_append_unique_oid(touched, object_id);
		MemoryContextSwitchTo(context);
	}
}

void
rp_sequences_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
	{
		touched = NIL;
		resumes = false;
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

/*
 * Warn of sequences that remain as their user has defined them: rows of several nodes would get the
 * same ids.
 */
static void
undivided_warn(const List *sequences)
{
	const ListCell *cell;

	foreach(cell, sequences)
	{
		P2pSequence sequence;

		if (get_rel_persistence(lfirst_oid(cell)) == RELPERSISTENCE_PERMANENT &&
			rp_sequence_read(lfirst_oid(cell), &sequence) && !p2p_sequence_is_divided(&sequence))
			ereport(WARNING,
					errmsg("all nodes generate the same values of sequence \"%s\"",
						   get_rel_name(lfirst_oid(cell))),
					errhint("Use the default MINVALUE and MAXVALUE without CYCLE, or give each "
							"node a range of its own with replp2p.replicate_ddl set to \"off\"."));
	}
}

/* Define sequences for this node, if this database is one. */
static void
sequences_define(const List *sequences)
{
	uint32 number;
	uint32 step;

	if (sequences == NIL || !rp_numbers_own(&number, &step))
		return;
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
		undivided_warn(sequences);
}

/* Return how much of the values between its limits a sequence has used, in percent. */
static int32
used_percent(const P2pSequence *sequence, int64 last)
{
	double first = sequence->increment > 0 ? sequence->min : sequence->max;
	double end = sequence->increment > 0 ? sequence->max : sequence->min;

	return end == first ? 100 : (int32) Max(0.0, 100.0 * ((double) last - first) / (end - first));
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
		sequence.max > PG_INT32_MAX)
		return false;
	rp_sequence_state(relation, &last, &called);
	return used_percent(&sequence, last) >= ALMOST_USED;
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
		else if (strcmp(option->defname, "cycle") == 0)
			change->cycles = defGetBoolean(option);
		change->sets_min |= is_min && option->arg != NULL;
		change->sets_limits |= is_min || is_max || strcmp(option->defname, "start") == 0;
	}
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
		return !rp_in_worker || sets_type || !rp_sequence_pass(relation, value);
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
	restart = options_read(statement, &change, &type);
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
			lappend(statement->options, makeDefElem("start", (Node *) makeFloat("3000000001"), -1));
		change.restarts = true;
	}
	resumes |= !change.restarts && rp_sequence_has_ended(relation);
	rp_sequence_open(relation, &change);
	if (rp_in_worker)
		rp_sequence_fit(relation, &change);
	return result;
}

void
rp_sequences_alter_utility(RpUtilityCall *call)
{
	if (IsA(call->planned->utilityStmt, AlterSeqStmt) && !creating_extension &&
		rp_node_current() != NULL)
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

/* Note the sequences that SET LOGGED has changed. The server does not report them. */
static void
logged_note(Oid relation)
{
	ListCell *cell;

	foreach(cell, OidIsValid(relation) ? lcons_oid(relation, getOwnedSequences(relation)) : NIL)
		rp_sequences_access(OAT_POST_ALTER, RelationRelationId, lfirst_oid(cell), 0, NULL);
}

void
rp_sequences_utility(RpUtilityCall *call)
{
	static bool adding = false; /* the last command that is no part of another one adds a column */
	Node *statement = call->planned->utilityStmt;
	bool is_complete = call->context != PROCESS_UTILITY_SUBCOMMAND;
	bool may_drop =
		(IsA(statement, DropStmt) || IsA(statement, DropOwnedStmt)) && rp_extension_exists();

	/* the server fills a column from its new sequence before the command ends */
	if (is_complete)
		adding = has_part(statement, AT_AddColumn);
	rp_utility_continue(call);
	if (has_part(statement, AT_SetLogged))
		logged_note(RangeVarGetRelid(((AlterTableStmt *) statement)->relation, NoLock, true));
	/* rows that the script of an extension inserts have the same ids on all nodes */
	if (touched != NIL && (is_complete || (adding && IsA(statement, CreateSeqStmt))) && !defining &&
		!creating_extension)
		sequences_define(touched_sequences());
	if (may_drop && !rp_extension_exists())
	{
		rp_sequences_restore();
		rp_placements_forget();
	}
}

/* Replace setval() by set_sequence() in a query or expression. */
static bool
setval_replace(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, setval_replace, context, 0);
	if (IsA(node, FuncExpr))
	{
		FuncExpr *call = (FuncExpr *) node;

		if (is_setval(call->funcid))
		{
			Oid function = set_sequence_find();

			if (OidIsValid(function) && call->funcid == F_SETVAL_REGCLASS_INT8)
				call->args = lappend(call->args, makeBoolConst(true, false));
			if (OidIsValid(function))
				call->funcid = function;
		}
	}
	return expression_tree_walker(node, setval_replace, context);
}

void
rp_sequences_replace_setval(Node *expression)
{
	(void) setval_replace(expression, NULL);
}

static bool
has_word(const char *text, const char *word)
{
	for (const char *at = text; (at = strcasestr(at, word)) != NULL; at++)
	{
		if ((at == text || !isalpha((unsigned char) at[-1])) &&
			!isalpha((unsigned char) at[strlen(word)]))
			return true;
	}
	return false;
}

bool
rp_sequences_forbid_inlining(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	bool may_call = false;

	if (!HeapTupleIsValid(tuple))
		return false;
	if (((Form_pg_proc) GETSTRUCT(tuple))->prolang == SQLlanguageId)
	{
		bool is_null;
		Datum body = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosqlbody, &is_null);
		char *source = TextDatumGetCString(
			is_null ? SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &is_null) : body);

		/* the body is either a text, or a parse tree */
		may_call = has_word(source, "setval") ||
				   strstr(source, ":funcid " CppAsString2(F_SETVAL_REGCLASS_INT8) " ") != NULL ||
				   strstr(source, ":funcid " CppAsString2(F_SETVAL_REGCLASS_INT8_BOOL) " ") != NULL;
		pfree(source);
	}
	ReleaseSysCache(tuple);
	return may_call && OidIsValid(set_sequence_find());
}

/*
 * If a value does not belong to this node, find the next one that does. The result is the same
 * whether or not the value counts as used.
 */
static bool
value_round(Oid relation, int64 value, int64 *next)
{
	P2pSequence sequence;
	int64 found;

	if (!rp_sequence_read(relation, &sequence) || !p2p_sequence_is_divided(&sequence) ||
		value < sequence.min || value > sequence.max ||
		(p2p_sequence_next(&sequence, value, &found) && found == value))
		return false;
	return p2p_sequence_next(&sequence, value, next);
}

/*
 * Return whether setval() to this value skips values that the nodes have not used. The other nodes
 * must skip them, too: pg_dump writes rows with such values, and then this call.
 */
static bool
is_raised(Oid relation, int64 value)
{
	LOCAL_FCINFO(call, 1);
	P2pSequence sequence;
	RpCatalog catalog;
	Datum last;

	if (!rp_sequence_read(relation, &sequence) || !p2p_sequence_is_divided(&sequence) ||
		sequence.increment < 0)
		return false;
	InitFunctionCallInfoData(*call, NULL, 1, InvalidOid, NULL, NULL);
	call->args[0].value = ObjectIdGetDatum(relation);
	call->args[0].isnull = false;
	/* a role that may set a sequence is not always allowed to read it */
	rp_catalog_open(&catalog);
	last = pg_sequence_last_value(call);
	rp_catalog_close(&catalog);
	/* an equal value can be left from a call that was rolled back, and so was not sent */
	return value > sequence.min && (call->isnull || value >= DatumGetInt64(last));
}

/*
 * SQL: set_sequence(sequence regclass, value bigint, is_called boolean): setval(), but the next
 * value belongs to this node. setval() checks the caller's privileges.
 */
Datum
rp_set_sequence(PG_FUNCTION_ARGS)
{
	Oid relation = PG_GETARG_OID(0);
	int64 value = PG_GETARG_INT64(1);
	bool is_called = PG_GETARG_BOOL(2);
	int64 used = value;
	int64 next;
	bool may_set;
	bool raises;

	if (!rp_function_is_executable(F_SETVAL_REGCLASS_INT8_BOOL, GetUserId()) &&
		!(is_called && rp_function_is_executable(F_SETVAL_REGCLASS_INT8, GetUserId())))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, "setval");
	rp_own_table_check(relation);
	/* the definition does not change until the end of the transaction */
	if (get_rel_relkind(relation) == RELKIND_SEQUENCE)
		LockRelationOid(relation, RowExclusiveLock);
	/* setval() refuses other callers, who must not make us read the table before */
	may_set = pg_class_aclcheck(relation, GetUserId(), ACL_UPDATE) == ACLCHECK_OK;
	next = value;
	if (may_set && rp_pool_set(relation, false, &next, &is_called))
		raises = true; /* the other nodes search for values of their own ranges */
	else
	{
		raises = may_set && is_raised(relation, value);
		/*
		 * the dump of a member has the last value of that member, and rows with greater ones of the
		 * others
		 */
		if (raises && rp_sequence_skip_rows(relation, &used))
			is_called = true;
		next = used;
		if (value_round(relation, used, &next))
			is_called = false;
	}
	raises = raises && rp_publish_is_on() && rp_raise_prepare(relation);
	(void) OidFunctionCall3(F_SETVAL_REGCLASS_INT8_BOOL, ObjectIdGetDatum(relation),
							Int64GetDatum(next), BoolGetDatum(is_called));
	if (raises)
		rp_raise_note(relation, used);
	PG_RETURN_INT64(value);
}

/* May a user know the last value of a sequence? */
static bool
may_see(Oid relation, Oid user)
{
	return pg_class_aclcheck(relation, user, ACL_SELECT | ACL_USAGE | ACL_UPDATE) == ACLCHECK_OK ||
		   has_privs_of_role(user, ROLE_PG_MONITOR);
}

/* SQL: get_sequences(): the rows behind the view sequences. */
Datum
rp_get_sequences(PG_FUNCTION_ARGS)
{
	Oid caller = GetUserId();
	RpCatalog catalog;
	RpRow row;
	uint64 n;

	rp_row_begin(&row, fcinfo);
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT c.oid FROM pg_catalog.pg_class c"
					   " WHERE c.relkind = 'S' AND c.relpersistence = 'p' AND c.oid >= 16384"
					   " AND c.relnamespace <> 'replp2p'::pg_catalog.regnamespace ORDER BY c.oid",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		Oid relation = DatumGetObjectId(rp_column(i, 1));
		P2pSequence sequence;
		P2pSequence user;
		int64 last;
		bool called;

		if (!rp_sequence_read(relation, &sequence) || !may_see(relation, caller))
			continue;
		/* unlike pg_sequence_last_value(), this keeps no lock for which an admission would wait */
		rp_sequence_state(relation, &last, &called);
		user = p2p_sequence_is_range(&sequence) ? sequence : p2p_sequence_divide(&sequence, 0, 1);
		rp_row_oid(&row, relation);
		rp_row_bool(&row, p2p_sequence_is_divided(&sequence));
		rp_row_int64(&row, sequence.increment);
		rp_row_bool(&row, sequence.cycle);
		rp_row_datum(&row, Int64GetDatum(last), !called);
		rp_row_int32(&row, called ? used_percent(&user, last) : 0);
		rp_row_end(&row);
	}
	rp_catalog_close(&catalog);
	return (Datum) 0;
}
