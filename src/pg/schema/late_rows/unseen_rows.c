/*
 * unseen_rows.c
 *	  Refuses to validate a constraint while displaced rows could violate it.
 *
 * The server does not see displaced rows, and nothing checks them when they come back.
 *
 * Called by refusals.c on the origin. Another node can have displaced a row meanwhile, so receive.c
 * calls this, too. There the error lets relax.c relax the constraint, where that is possible.
 * A partition bound cannot be relaxed, and NOT NULL not always. So apply checks the rows for these.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "conflict/displaced.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "schema/late_rows/domain_rows.h"
#include "schema/late_rows/unseen_rows.h"
#include "support/attempt.h"
#include "support/scratch.h"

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
part_validates_check(const AlterTableCmd *part, Oid table)
{
	ListCell *cell;

	if (part->subtype == AT_AddConstraint)
		return is_validated_check(castNode(Constraint, part->def));
	foreach(cell, part->subtype == AT_AddColumn ? castNode(ColumnDef, part->def)->constraints : NIL)
	{
		if (is_validated_check(lfirst(cell)))
			return true;
	}
	return part->subtype == AT_ValidateConstraint && !is_foreign_key(table, part->name);
}

static bool
part_sets_not_null(const AlterTableCmd *part)
{
	return part->subtype == AT_SetNotNull ||
		   (part->subtype == AT_AddConstraint &&
			castNode(Constraint, part->def)->contype == CONSTR_NOTNULL);
}

/* Return the tables that have displaced rows. */
static List *
displaced_among(const List *tables)
{
	List *found = NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		RpArg table = rp_arg_oid(lfirst_oid(cell));

		if (rp_catalog_execute("SELECT FROM replp2p.displaced_rows WHERE relation = $1 LIMIT 1",
							   SPI_OK_SELECT, &table, 1) > 0)
			found = lappend_oid(found, lfirst_oid(cell));
	}
	return found;
}

static List *
tables_below(Oid table, bool with_children)
{
	if (!OidIsValid(table))
		return NIL;
	return with_children ? find_all_inheritors(table, NoLock, NULL) : list_make1_oid(table);
}

RpUnseenRows
rp_unseen_rows_find(const Node *statement, const List *narrowed)
{
	const AlterDomainStmt *domain = (const AlterDomainStmt *) statement;
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	RpUnseenRows unseen = {0};
	ListCell *cell;

	if (IsA(statement, AlterDomainStmt) && rp_domain_needs_rows(domain))
		unseen.by_check =
			rp_domain_tables(rp_domain_find(makeTypeNameFromNameList(domain->typeName)));
	foreach(cell, IsA(statement, AlterTableStmt) ? alter->cmds : NIL)
	{
		const AlterTableCmd *part = lfirst(cell);
		Oid table = RangeVarGetRelid(alter->relation, NoLock, true);

		if (part_sets_not_null(part))
			unseen.by_value = tables_below(table, alter->relation->inh);
		else if (OidIsValid(table) && part_validates_check(part, table))
			unseen.by_check = tables_below(table, alter->relation->inh);
	}
	unseen.by_check = displaced_among(unseen.by_check);
	unseen.by_value = displaced_among(list_concat(unseen.by_value, narrowed));
	return unseen;
}

void
rp_unseen_rows_refuse(const List *tables)
{
	if (tables != NIL)
		ereport(ERROR, errcode(RP_ROWS_ARE_INCOMPLETE),
				errmsg("cannot validate a constraint while table \"%s\" has displaced rows",
					   get_rel_name(linitial_oid(tables))),
				errhint("Resolve the rows in replp2p.displaced first."));
}

/* Return whether a displaced row satisfies NOT NULL and the partition bound of its table. */
static bool
row_fits(RpOpenRelation *open, const RpDisplacedRow *row)
{
	RpOwner before;
	bool fits;

	rp_owner_begin(open->map->role, &before);
	rp_displaced_read(open, row, open->image);
	fits = !open->rel->rd_rel->relispartition ||
		   ExecPartitionCheck(open->result, open->image, open->estate, false);
	for (int i = 0; i < open->map->nrequired; i++)
		fits &= !slot_attisnull(open->image, open->map->required_attnos[i] + 1);
	ResetPerTupleExprContext(open->estate);
	rp_owner_end(&before);
	return fits;
}

static bool
rows_fit(Oid table)
{
	RpOpenRelation *open = rp_displaced_open_any(table);
	ListCell *cell;
	bool fit = true;

	if (open == NULL)
		return false;
	foreach(cell, rp_displaced_list(table, NULL, INT_MAX))
	{
		RpScratch scratch = rp_scratch_begin();

		fit = fit && row_fits(open, lfirst(cell));
		rp_scratch_end(scratch);
	}
	rp_relation_close(open);
	return fit;
}

void
rp_unseen_rows_check(const List *tables)
{
	const ListCell *cell;

	foreach(cell, tables)
	{
		if (!rows_fit(lfirst_oid(cell)))
			rp_unseen_rows_refuse(list_make1_oid(lfirst_oid(cell)));
	}
}
