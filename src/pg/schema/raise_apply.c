/*
 * raise_apply.c
 *	  Applies the setval() of another node (raises.c).
 *
 * Its text is ALTER SEQUENCE ... RESTART. That command would need the rights of the owner and a
 * strong lock. So this file only moves the sequence forward, and the greatest value wins in any
 * order.
 *
 * Called by line.c and overlap.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "rows/sequences.h"
#include "schema/raise_apply.h"
#include "schema/schema_renames.h"
#include "support/catalog.h"

/* ERROR if the name of a raise may denote the sequence of somebody else here. */
static void
sequence_check(const RpSchemaLine *line, Oid sequence)
{
	const char *owner = GetUserNameFromId(rp_table_owner(sequence), false);
	RpTouched touched = {.subjects = list_make1(rp_relation_name(sequence))};

	if (strcmp(owner, line->owner) != 0 &&
		pg_class_aclcheck(sequence, rp_circumstances_role(&line->circumstances), ACL_UPDATE) !=
			ACLCHECK_OK)
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_SEQUENCE, get_rel_name(sequence));
	rp_schema_renames_check(line, &touched);
}

void
rp_raise_apply(const RpSchemaLine *line)
{
	const AlterSeqStmt *statement = castNode(AlterSeqStmt, line->raw->stmt);
	Oid sequence = RangeVarGetRelid(statement->sequence, RowExclusiveLock, true);

	if (get_rel_relkind(sequence) != RELKIND_SEQUENCE)
		return; /* a concurrent command has dropped it */
	sequence_check(line, sequence);
	rp_sequence_raise(sequence, defGetInt64(linitial(statement->options)));
}
