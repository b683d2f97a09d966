/*
 * unseen_rows.c
 *	  Refuses to validate a constraint while displaced rows could violate it.
 *
 * The server does not see displaced rows, and nothing checks them when they come back.
 *
 * Called by refusals.c on the origin. Another node can have displaced a row meanwhile, so receive.c
 * calls this, too. There the error lets relax.c relax the constraint, where that is possible.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "node/worker.h"
#include "schema/domain_rows.h"
#include "schema/unseen_rows.h"
#include "support/attempt.h"
#include "support/catalog.h"

/* A unique constraint is checked when a row comes back, and orphans are found in another way. */
static bool
is_validated_check(const Constraint *added)
{
	return added->contype == CONSTR_CHECK && !added->skip_validation;
}

static bool
is_foreign_key(Oid table, const char *name)
{
	return (char) GetSysCacheOid1(CONSTROID, Anum_pg_constraint_contype,
								  ObjectIdGetDatum(
									  get_relation_constraint_oid(table, name, true))) ==
		   CONSTRAINT_FOREIGN;
}

static bool
part_validates(const AlterTableCmd *part, Oid table)
{
	const Constraint *added = (const Constraint *) part->def;
	ListCell *cell;

	switch (part->subtype)
	{
		case AT_AddConstraint:
			return is_validated_check(added) || added->contype == CONSTR_NOTNULL;
		case AT_AddColumn:
			foreach(cell, castNode(ColumnDef, part->def)->constraints)
			{
				if (is_validated_check(lfirst(cell)))
					return true;
			}
			return false;
		case AT_ValidateConstraint:
			return !is_foreign_key(table, part->name);
		case AT_AttachPartition: /* in apply it may displace rows itself, and cannot be relaxed */
			return !rp_in_worker;
		default:
			return part->subtype == AT_SetNotNull;
	}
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
		const AlterTableCmd *part = lfirst(cell);
		const RangeVar *name = part->subtype == AT_AttachPartition
								   ? castNode(PartitionCmd, part->def)->name
								   : alter->relation;
		Oid table = RangeVarGetRelid(name, NoLock, true);

		if (OidIsValid(table) && part_validates(part, table))
			return name->inh ? find_all_inheritors(table, NoLock, NULL) : list_make1_oid(table);
	}
	return NIL;
}

Oid
rp_unseen_rows_table(const Node *statement)
{
	ListCell *cell;

	foreach(cell, tables_validated(statement))
	{
		RpArg table = rp_arg_oid(lfirst_oid(cell));

		if (rp_catalog_execute("SELECT FROM replp2p.displaced_rows WHERE relation = $1 LIMIT 1",
							   SPI_OK_SELECT, &table, 1) > 0)
			return lfirst_oid(cell);
	}
	return InvalidOid;
}

void
rp_unseen_rows_refuse(Oid table)
{
	if (OidIsValid(table))
		ereport(ERROR, errcode(RP_ROWS_ARE_INCOMPLETE),
				errmsg("cannot validate a constraint while table \"%s\" has displaced rows",
					   get_rel_name(table)),
				errhint("Resolve the rows in replp2p.displaced first."));
}
