/*
 * raise_apply.c
 *	  Applies the setval() of another node (raises.c).
 *
 * Its text is ALTER SEQUENCE ... RESTART. That command would need the rights of the owner and a
 * strong lock. So this file only moves the sequence forward, and the greatest value wins in any
 * order.
 *
 * Called by receive.c and pending.c, after overlap.c or passed.c has checked the name.
 * Test: t/sequences/setval.pl.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "schema/raise_apply.h"
#include "schema/schema_renames.h"
#include "sequences/divide.h"

/* Return whether the caller may set a sequence. For a caller unknown here, compare the owners. */
static bool
is_allowed(const RpSchemaLine *line, Oid sequence)
{
	Oid caller = get_role_oid(line->circumstances.role, true);

	if (OidIsValid(caller) && rp_role_power(caller) == line->circumstances.power)
		return pg_class_aclcheck(sequence, caller, ACL_UPDATE) == ACLCHECK_OK;
	return strcmp(GetUserNameFromId(rp_table_owner(sequence), false), line->owner) == 0;
}

/* ERROR if the name of a raise may denote another sequence here. */
static void
sequence_check(const RpSchemaLine *line, Oid sequence)
{
	RpTouched touched = {.subjects = list_make1(rp_relation_name(sequence))};

	if (!is_allowed(line, sequence))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_SEQUENCE, get_rel_name(sequence));
	rp_schema_renames_check(line, &touched);
}

/* Return the first value that a raise leaves free. */
static int64
next_value(const RpSchemaLine *line)
{
	return defGetInt64(linitial(castNode(AlterSeqStmt, line->raw->stmt)->options));
}

void
rp_raise_refuse(const RpSchemaLine *line)
{
	ereport(
		ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
		errmsg("cannot apply setval(), because its sequence was renamed or is missing"),
		errhint(
			"If the sequence still exists and is below %lld here, call setval() with that value. "
			"Then call replp2p.skip_failed() for this command.",
			(long long) next_value(line)));
}

Oid
rp_raise_sequence(const RpSchemaLine *line)
{
	const AlterSeqStmt *statement = castNode(AlterSeqStmt, line->raw->stmt);
	Oid relation = RangeVarGetRelid(statement->sequence, RowExclusiveLock, true);

	return get_rel_relkind(relation) == RELKIND_SEQUENCE ? relation : InvalidOid;
}

void
rp_raise_apply(const RpSchemaLine *line)
{
	Oid sequence = rp_raise_sequence(line);

	if (!OidIsValid(sequence))
		rp_raise_refuse(line);
	sequence_check(line, sequence);
	rp_sequence_raise(sequence, next_value(line));
}
