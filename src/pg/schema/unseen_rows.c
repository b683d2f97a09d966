/*
 * unseen_rows.c
 *	  Refuses to validate a constraint while displaced rows could violate it.
 *
 * The server does not see displaced rows, and nothing checks them when they come back.
 *
 * Called by refusals.c on the origin. Another node can have displaced a row meanwhile. It relaxes
 * the constraint of a table (relax.c), but cannot do that for a domain. So run.c calls this, too.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"

#include "schema/domain_rows.h"
#include "schema/unseen_rows.h"
#include "support/catalog.h"

/* A unique constraint is checked when a row comes back, and orphans are found in another way. */
static bool
part_validates(const AlterTableCmd *part)
{
	const Constraint *added = (const Constraint *) part->def;

	if (part->subtype == AT_AddConstraint)
		return !added->skip_validation &&
			   (added->contype == CONSTR_CHECK || added->contype == CONSTR_NOTNULL);
	return part->subtype == AT_SetNotNull || part->subtype == AT_ValidateConstraint;
}

static List *
tables_validated(const Node *statement)
{
	const AlterDomainStmt *domain = (const AlterDomainStmt *) statement;
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	ListCell *cell;

	if (IsA(statement, AlterDomainStmt) && rp_domain_needs_rows(domain))
		return rp_domain_tables(rp_domain_find(makeTypeNameFromNameList(domain->typeName)));
	foreach(cell, IsA(statement, AlterTableStmt) ? alter->cmds : NIL)
	{
		Oid table = RangeVarGetRelid(alter->relation, NoLock, true);

		if (OidIsValid(table) && part_validates(lfirst(cell)))
			return alter->relation->inh ? find_all_inheritors(table, NoLock, NULL)
										: list_make1_oid(table);
	}
	return NIL;
}

void
rp_unseen_rows_refuse(const Node *statement)
{
	ListCell *cell;

	foreach(cell, tables_validated(statement))
	{
		RpArg table = rp_arg_oid(lfirst_oid(cell));

		if (rp_catalog_execute("SELECT FROM replp2p.displaced_rows WHERE relation = $1 LIMIT 1",
							   SPI_OK_SELECT, &table, 1) > 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("cannot validate a constraint while table \"%s\" has displaced rows",
						   get_rel_name(lfirst_oid(cell))),
					errhint("Resolve the rows in replp2p.displaced first."));
	}
}
