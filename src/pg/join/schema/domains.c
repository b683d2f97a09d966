/*
 * domains.c
 *	  Keeps the server from evaluating conditions of domains while a join creates the schema.
 *
 * The server checks a domain when it parses a constant such as '{1}'::d[]. The join parses as a
 * superuser, and a condition can do anything: query_to_xml() runs any query. The check is also
 * needless, because the sponsor has accepted the constant.
 *
 * The server has no switch for this check. So the join hides each condition: it puts the constant
 * true before it in pg_constraint.conbin, of which the server reads only the first expression. It
 * removes the constant before the commit, so no other transaction sees it. The constraint itself
 * stays, because the server would simplify expressions differently for a domain without one.
 *
 * Code that does not run with the rights of the join needs the conditions, because its result or
 * its safety can depend on them. So they are in force
 *
 * - inside a function of an ordinary user, which the server calls to simplify an expression,
 * - while the server builds an index, as the owner of the relation. If that is a superuser, and the
 *   index uses a domain of an ordinary role, they stay hidden.
 *
 * Called by schema.c and reprint.c, and by hooks.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/plancache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "join/schema/domains.h"
#include "rights/calls.h"
#include "rights/table_role.h"
#include "server/compat_values.h"

static RpConditions conditions = RP_CONDITIONS_ON;
static bool some_are_new = false; /* a constraint was created since conditions_hide() */
static int calls = 0;             /* functions of ordinary users that are running */

static void conditions_hide(bool hide);

void
rp_join_conditions_set(RpConditions wanted)
{
	Assert(calls == 0);
	if (wanted == RP_CONDITIONS_ON && conditions != RP_CONDITIONS_ON)
		conditions_hide(false);
	else if (wanted != RP_CONDITIONS_ON && (conditions == RP_CONDITIONS_ON || some_are_new))
		conditions_hide(true);
	conditions = wanted;
}

void
rp_join_conditions_forget(void)
{
	conditions = RP_CONDITIONS_ON;
	calls = 0;
}

/*
 * Hide the condition in a row of pg_constraint, or restore it. Returns false if it is in that state
 * already.
 */
static bool
condition_hide(Relation rel, HeapTuple tuple, const char *cover, bool hide)
{
	int column = Anum_pg_constraint_conbin;
	bool isnull;
	Datum value = rp_tuple_column(tuple, column, RelationGetDescr(rel), &isnull);
	char *condition = isnull ? NULL : TextDatumGetCString(value);

	if (condition == NULL || (strncmp(condition, cover, strlen(cover)) == 0) == hide)
		return false;
	value =
		CStringGetTextDatum(hide ? psprintf("%s%s", cover, condition) : condition + strlen(cover));
	tuple = heap_modify_tuple_by_cols(tuple, RelationGetDescr(rel), 1, &column, &value, &isnull);
	CatalogTupleUpdate(rel, &tuple->t_self, tuple);
	return true;
}

/* Hide or restore the conditions of all domains that are not built in. */
static void
conditions_hide(bool hide)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p conditions", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	/* the blank tells it from the condition CHECK (true) */
	const char *cover = psprintf("%s ", nodeToString(makeBoolConst(true, false)));
	Relation rel = table_open(ConstraintRelationId, RowExclusiveLock);
	bool changed = false;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	CommandCounterIncrement();
	ScanKeyInit(&key, Anum_pg_constraint_contypid, BTGreaterEqualStrategyNumber, F_OIDGE,
				ObjectIdGetDatum(FirstNormalObjectId));
	scan = systable_beginscan(rel, ConstraintTypidIndexId, true, NULL, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		changed |= condition_hide(rel, tuple, cover, hide);
	systable_endscan(scan);
	table_close(rel, RowExclusiveLock);
	CommandCounterIncrement();
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
	/* PL/pgSQL keeps the conditions with the plans of its expressions */
	if (changed)
		ResetPlanCache();
	some_are_new = false;
}

Constraint *
rp_join_condition_added(Node *statement)
{
	const AlterDomainStmt *alter = (AlterDomainStmt *) statement;
	Constraint *constraint;

	if (!IsA(statement, AlterDomainStmt) || alter->subtype != 'C')
		return NULL;
	constraint = castNode(Constraint, alter->def);
	return constraint->contype == CONSTR_CHECK && !constraint->skip_validation ? constraint : NULL;
}

void
rp_join_condition_validate(const AlterDomainStmt *alter)
{
	Oid domain = typenameTypeId(NULL, makeTypeNameFromNameList(alter->typeName));
	Oid condition =
		get_domain_constraint_oid(domain, castNode(Constraint, alter->def)->conname, false);
	Relation rel = table_open(ConstraintRelationId, RowExclusiveLock);
	HeapTuple tuple = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(condition));

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for constraint %u", condition);
	((Form_pg_constraint) GETSTRUCT(tuple))->convalidated = true;
	CatalogTupleUpdate(rel, &tuple->t_self, tuple);
	table_close(rel, RowExclusiveLock);
	CommandCounterIncrement();
}

bool
rp_join_conditions_need_hook(Oid function)
{
	return conditions != RP_CONDITIONS_ON && calls == 0 &&
		   OidIsValid(rp_function_ordinary_owner(function));
}

/* If a call fails, the abort of its subtransaction hides the conditions again. */
void
rp_join_conditions_event(FmgrHookEventType event, const FmgrInfo *function)
{
	if (conditions == RP_CONDITIONS_ON || !OidIsValid(rp_function_ordinary_owner(function->fn_oid)))
		return;
	calls += event == FHET_START ? 1 : -1;
	if (event == FHET_START && calls == 1)
		conditions_hide(false);
	else if (event == FHET_END && calls == 0)
		conditions_hide(true);
}

/* The server creates an index after it has parsed the statement, and has switched to the owner. */
void
rp_join_conditions_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	if (conditions == RP_CONDITIONS_ON || access != OAT_POST_CREATE || calls > 0)
		return;
	some_are_new |= class_id == ConstraintRelationId;
	if (conditions != RP_CONDITIONS_FOR_BUILD || class_id != RelationRelationId)
		return;
	CommandCounterIncrement();
	if (!rp_build_is_exposed(object))
		rp_join_conditions_set(RP_CONDITIONS_ON);
}
