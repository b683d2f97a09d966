/*
 * unseen_rows.c
 *	  Validates a new constraint for the displaced rows of its table.
 *
 * The server does not see displaced rows, and nothing checks them when they come back. So they are
 * checked here (misfits.c). If one violates the constraint, the origin discards it, provided that
 * the command changes no column: other nodes apply the delete before the command. Otherwise the
 * command is refused. So is one whose rows cannot be checked, because it also changes a type, or
 * changes a domain.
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

#include "conflict/displaced.h"
#include "query/catalog.h"
#include "query/constraint.h"
#include "rights/owner.h"
#include "schema/late_rows/domain_rows.h"
#include "schema/late_rows/misfits.h"
#include "schema/late_rows/unseen_rows.h"
#include "server/compat_constraints.h"
#include "server/compat_version.h"
#include "support/attempt.h"
#include "support/scratch.h"

/* How a subcommand constrains displaced rows: the list of RpUnseenRows that gets its tables. */
typedef enum RowLimit
{
	LIMIT_NONE,
	LIMIT_BY_CHECK,
	LIMIT_BY_VALUE
} RowLimit;

/* A unique constraint is checked when a row comes back, and orphans are found in another way. */
static bool
is_validated(const Constraint *added, ConstrType type)
{
	return added->contype == type && !added->skip_validation;
}

static RowLimit
part_limit(const AlterTableCmd *part, Oid table)
{
	const FormData_pg_constraint *named;
	ListCell *cell;

	switch (rp_part_demand(part))
	{
		case RP_DEMANDS_CONSTRAINT:
			if (is_validated(castNode(Constraint, part->def), CONSTR_NOTNULL))
				return LIMIT_BY_VALUE;
			return is_validated(castNode(Constraint, part->def), CONSTR_CHECK) ? LIMIT_BY_CHECK
																			   : LIMIT_NONE;
		case RP_DEMANDS_COLUMN:
			foreach(cell, castNode(ColumnDef, part->def)->constraints)
			{
				if (is_validated(lfirst(cell), CONSTR_CHECK))
					return LIMIT_BY_CHECK;
			}
			break;
		case RP_DEMANDS_VALID:
		case RP_DEMANDS_ENFORCED:
			named = rp_constraint_find(table, rp_part_constraint_name(part));
			return named != NULL && named->contype == CONSTRAINT_FOREIGN ? LIMIT_NONE
																		 : LIMIT_BY_CHECK;
		case RP_DEMANDS_NOT_NULL:
		case RP_DEMANDS_INHERITED:
			return LIMIT_BY_VALUE;
		case RP_DEMANDS_TYPE: /* rewrite.c */
		case RP_DEMANDS_EXPRESSION:
		case RP_DEMANDS_BOUND: /* the caller lists the narrowed partitions */
		case RP_DEMANDS_LOCAL_ROWS:
		case RP_DEMANDS_NOTHING:
			break;
	}
	return LIMIT_NONE;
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
		Oid table = RangeVarGetRelid(alter->relation, NoLock, true);
		RowLimit limit = OidIsValid(table) ? part_limit(lfirst(cell), table) : LIMIT_NONE;

		if (limit == LIMIT_BY_VALUE)
			unseen.by_value = tables_below(table, alter->relation->inh);
		else if (limit == LIMIT_BY_CHECK)
			unseen.by_check = tables_below(table, alter->relation->inh);
	}
	unseen.by_check = displaced_among(unseen.by_check);
	unseen.by_value = displaced_among(list_concat(unseen.by_value, narrowed));
	return unseen;
}

pg_noreturn static void
displaced_refuse(Oid table)
{
	ereport(ERROR, errcode(RP_ROWS_ARE_INCOMPLETE),
			errmsg("cannot validate a constraint while table \"%s\" has displaced rows",
				   get_rel_name(table)),
			errhint("Resolve the rows in replp2p.displaced first: see replp2p.lost_work, or call "
					"replp2p.discard_displaced()."));
}

/* Return whether the displaced rows still have the types that their table has after a command. */
static bool
keeps_types(const Node *statement)
{
	const ListCell *cell;

	foreach(cell, IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL)
	{
		if (rp_part_demand(lfirst(cell)) == RP_DEMANDS_TYPE)
			return false;
	}
	return !IsA(statement, AlterDomainStmt);
}

/* Return whether a command leaves the columns, the key and the partitions as they are. */
static bool
only_constrains(const Node *statement)
{
	const ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return false;
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);
		RpDemand demand = rp_part_demand(part);

		if (demand == RP_DEMANDS_CONSTRAINT
				? castNode(Constraint, part->def)->contype == CONSTR_PRIMARY
				: demand != RP_DEMANDS_NOT_NULL && demand != RP_DEMANDS_VALID &&
					  demand != RP_DEMANDS_ENFORCED && part->subtype != AT_ColumnDefault)
			return false;
	}
	return true;
}

static void
tables_resolve(const Node *statement, const List *tables, RpMisfitRule rule)
{
	const ListCell *cell;

	foreach(cell, tables)
	{
		if (!keeps_types(statement) || !rp_misfits_resolve(lfirst_oid(cell), rule))
			displaced_refuse(lfirst_oid(cell));
	}
}

void
rp_unseen_rows_resolve(const Node *statement, const RpUnseenRows *unseen)
{
	tables_resolve(statement, list_union_oid(unseen->by_check, unseen->by_value),
				   only_constrains(statement) ? RP_MISFITS_DISCARD : RP_MISFITS_OF_ALL);
}

void
rp_unseen_rows_check_converted(const Node *statement, const List *tables)
{
	const ListCell *cell;

	if (!IsA(statement, AlterTableStmt) || keeps_types(statement))
		return;
	foreach(cell, displaced_among(tables))
	{
		if (!rp_misfits_resolve(lfirst_oid(cell), RP_MISFITS_OF_ALL))
			displaced_refuse(lfirst_oid(cell));
	}
}

void
rp_unseen_rows_check_conditions(const Node *statement, const List *tables)
{
	tables_resolve(statement, tables, RP_MISFITS_OF_CHECKS);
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
			displaced_refuse(lfirst_oid(cell));
	}
}
