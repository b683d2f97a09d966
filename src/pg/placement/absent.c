/*
 * absent.c
 *	  Commands for tables of which this node has no replica.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "commands/copy.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "schema/late_rows/domain_rows.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "node/shmem.h"
#include "node/workers/worker.h"
#include "placement/absent.h"
#include "placement/definition.h"
#include "placement/request.h"
#include "placement/rows_check.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/owner.h"
#include "schema/send/if_exists.h"
#include "server/compat_constraints.h"
#include "server/compat_version.h"

/*
 * Return whether a new column has conditions that existing rows could violate, or is computed from
 * them.
 */
static bool
column_is_checked(const ColumnDef *column)
{
	bool has_default = column->raw_default != NULL;
	bool is_not_null = column->is_not_null;
	ListCell *cell;

	foreach(cell, column->constraints)
	{
		const Constraint *constraint = lfirst(cell);

		if (constraint->contype == CONSTR_DEFAULT || constraint->contype == CONSTR_IDENTITY)
			has_default = true;
		else if (constraint->contype == CONSTR_NOTNULL)
			is_not_null = true;
		else if (constraint->contype != CONSTR_NULL)
			return true;
	}
	return (is_not_null && !has_default) ||
		   (column->typeName != NULL && OidIsValid(rp_domain_find(column->typeName)));
}

/* Return whether a part of ALTER TABLE can fail because of existing rows. */
static bool
part_needs_rows(const AlterTableCmd *part)
{
	switch (rp_part_demand(part))
	{
		case RP_DEMANDS_NOTHING:
			return false;
		case RP_DEMANDS_CONSTRAINT:
			return !castNode(Constraint, part->def)->skip_validation;
		case RP_DEMANDS_COLUMN:
			return column_is_checked(castNode(ColumnDef, part->def));
		case RP_DEMANDS_NOT_NULL:
		case RP_DEMANDS_VALID:
		case RP_DEMANDS_ENFORCED:
		case RP_DEMANDS_INHERITED:
		case RP_DEMANDS_TYPE:
		case RP_DEMANDS_EXPRESSION:
		case RP_DEMANDS_BOUND:
		case RP_DEMANDS_LOCAL_ROWS:
			break;
	}
	return true;
}

/* Return whether a command is a schema change that can fail because of existing rows. */
static bool
command_needs_rows(Node *statement)
{
	ListCell *cell;

	if (IsA(statement, IndexStmt))
		return ((IndexStmt *) statement)->unique ||
			   ((IndexStmt *) statement)->excludeOpNames != NIL;
	if (IsA(statement, CreateStmt))
		return ((CreateStmt *) statement)->partbound != NULL &&
			   !((CreateStmt *) statement)->partbound->is_default;
	if (IsA(statement, AlterDomainStmt))
		return rp_domain_needs_rows((AlterDomainStmt *) statement);
	if (!IsA(statement, AlterTableStmt) || ((AlterTableStmt *) statement)->objtype != OBJECT_TABLE)
		return false;
	foreach(cell, ((AlterTableStmt *) statement)->cmds)
	{
		if (part_needs_rows(lfirst(cell)))
			return true;
	}
	return false;
}

/* Return a relation, and all relations that inherit from it. */
static List *
with_children(Oid relation)
{
	return OidIsValid(relation) ? find_all_inheritors(relation, NoLock, NULL) : NIL;
}

/*
 * Return whether the caller may change an object of this owner. If not, the command itself fails.
 */
static bool
may_change(Oid owner)
{
	return has_privs_of_role(GetUserId(), owner);
}

/* Return the tables whose rows ALTER DOMAIN checks. */
static List *
domain_checked(const AlterDomainStmt *alter)
{
	Oid domain = rp_domain_find(makeTypeNameFromNameList(alter->typeName));
	HeapTuple tuple =
		OidIsValid(domain) ? SearchSysCache1(TYPEOID, ObjectIdGetDatum(domain)) : NULL;
	bool checked =
		HeapTupleIsValid(tuple) && may_change(((Form_pg_type) GETSTRUCT(tuple))->typowner);

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return checked ? rp_domain_tables(domain) : NIL;
}

/*
 * Return the tables whose rows a command checks. For a new partition, that includes the default
 * partition, which must have no row within the new bounds.
 */
static List *
tables_checked(Node *statement)
{
	const AlterTableStmt *alter = (AlterTableStmt *) statement;
	const RangeVar *name;
	const AlterTableCmd *part;
	Oid relation;

	if (IsA(statement, AlterDomainStmt))
		return domain_checked((AlterDomainStmt *) statement);
	name = IsA(statement, CreateStmt)  ? linitial(((CreateStmt *) statement)->inhRelations)
		   : IsA(statement, IndexStmt) ? ((IndexStmt *) statement)->relation
									   : alter->relation;
	relation = RangeVarGetRelid(name, NoLock, true);
	if (!OidIsValid(relation) || !may_change(rp_table_owner(relation)))
		return NIL;
	if (IsA(statement, CreateStmt))
		return with_children(get_default_partition_oid(relation));
	part = IsA(statement, AlterTableStmt) ? linitial(alter->cmds) : NULL;
	if (part != NULL && part->subtype == AT_AttachPartition)
		return list_concat(with_children(RangeVarGetRelid(castNode(PartitionCmd, part->def)->name,
														  NoLock, true)),
						   with_children(get_default_partition_oid(relation)));
	if (!name->inh ||
		(part != NULL && list_length(alter->cmds) == 1 && part->subtype == AT_AddConstraint &&
		 castNode(Constraint, part->def)->is_no_inherit))
		return list_make1_oid(relation);
	return with_children(relation);
}

/* Return whether a part of ALTER TABLE depends on values that another part changes. */
static bool
part_depends(Oid relation, const AlterTableStmt *statement, const AlterTableCmd *part)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *other = lfirst(cell);
		bool converts = other->subtype == AT_AlterColumnType;
		bool computes = other->subtype == AT_AddColumn ||
						(converts && castNode(ColumnDef, other->def)->raw_default != NULL);

		if (other != part && part->subtype != AT_AlterColumnType &&
			(computes || (converts && part->subtype != AT_SetNotNull)))
			return true;
		if (other != part && rp_rows_key_changes(relation, part) &&
			rp_rows_key_changes(relation, other))
			return true;
	}
	return false;
}

/*
 * Check the rows of a table on a node that has them. Returns false if that is not possible, also
 * because a part of the command depends on values that another part changes.
 */
static bool
rows_are_checked(Oid relation, const AlterTableStmt *statement)
{
	ListCell *cell;

	if (rp_definition_is_new(relation))
		return false;
	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part_needs_rows(part) &&
			(part_depends(relation, statement, part) || !rp_rows_check(relation, part)))
			return false;
	}
	return true;
}

/*
 * If a command requires its table to be on all nodes, return the action for the error message;
 * otherwise NULL. SET UNLOGGED is such a command: each node would keep only its local rows, and a
 * shell has none.
 */
static const char *
needs_all_nodes(Node *statement)
{
	ListCell *cell;

	if (IsA(statement, IndexStmt))
		return "get another unique index";
	foreach(cell, IsA(statement, AlterTableStmt) ? ((AlterTableStmt *) statement)->cmds : NIL)
	{
		const AlterTableCmd *part = lfirst_node(AlterTableCmd, cell);
		ConstrType kind = part->subtype == AT_AddConstraint
							  ? castNode(Constraint, part->def)->contype
							  : CONSTR_NULL;

		if (part->subtype == AT_SetUnLogged)
			return "become unlogged";
		if (kind == CONSTR_UNIQUE || kind == CONSTR_EXCLUSION || kind == CONSTR_FOREIGN)
			return "get this constraint";
	}
	return NULL;
}

/* Raise the errors of rp_shell_rows_utility(). */
static void
rows_required(Node *statement)
{
	List *tables;
	ListCell *cell;

	if (!command_needs_rows(statement) || rp_in_worker || rp_node_current() == NULL ||
		(needs_all_nodes(statement) == NULL && !rp_shells_exist()) ||
		rp_if_exists_is_no_op(statement))
		return;
	tables = tables_checked(statement);
	foreach(cell, tables)
	{
		Oid relation = lfirst_oid(cell);

		if (needs_all_nodes(statement) != NULL && rp_table_is_placed(relation))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("table \"%s\" must be on all nodes to %s", get_rel_name(relation),
						   needs_all_nodes(statement)),
					errhint("Call replp2p.set_placement() with replicas => NULL first."));
		if (!rp_is_shell(relation))
			continue;
		if (may_change(rp_table_owner(relation)) &&
			((IsA(statement, AlterTableStmt) &&
			  rows_are_checked(relation, (AlterTableStmt *) statement)) ||
			 !rp_rows_exist(relation)))
			continue;
		ereport(
			ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("this node has no rows of table \"%s\", which the command must check",
				   get_rel_name(relation)),
			IsA(statement, AlterTableStmt) && list_length(((AlterTableStmt *) statement)->cmds) > 1
				? errhint("Use a command of its own for each change, or a node that has a replica: "
						  "%s.",
						  rp_holders_text(relation))
			: list_length(tables) == 1
				? errhint("Use a node that has a replica: %s.", rp_holders_text(relation))
				: errhint("Run it on a node that has all these tables: see replp2p.placements. "
						  "If there is none, have them on all nodes: call replp2p.set_placement() "
						  "with replicas => NULL, and set it again afterwards."));
	}
}

void
rp_shell_rows_utility(RpUtilityCall *call)
{
	if (call->context != PROCESS_UTILITY_SUBCOMMAND)
		rows_required(call->planned->utilityStmt);
	rp_utility_continue(call);
}

/* Return the columns that a COPY command reads, as a SELECT list. */
static char *
copy_columns(Oid relation, List *names)
{
	Relation rel = table_open(relation, NoLock);
	char *columns = "";
	ListCell *cell;

	foreach(cell, CopyGetAttnums(RelationGetDescr(rel), rel, names))
		columns =
			psprintf("%s%s%s", columns, columns[0] != '\0' ? ", " : "",
					 quote_identifier(get_attname(relation, (AttrNumber) lfirst_int(cell), false)));
	table_close(rel, NoLock);
	return columns;
}

void
rp_shell_copy_to_utility(RpUtilityCall *call)
{
	PlannedStmt *pstmt = call->planned;
	const CopyStmt *copy = castNode(CopyStmt, pstmt->utilityStmt);
	Oid relation = copy->relation != NULL ? RangeVarGetRelid(copy->relation, AccessShareLock, true)
										  : InvalidOid;
	bool is_partitioned =
		RP_COPIES_PARTITIONED && get_rel_relkind(relation) == RELKIND_PARTITIONED_TABLE;
	CopyStmt *changed;
	RpOwner before = {false};

	if (!rp_table_is_fetched(relation) && !(is_partitioned && rp_shells_exist()) &&
		!(ActiveSnapshotSet() && rp_replica_is_newer(relation, GetActiveSnapshot())))
	{
		rp_utility_continue(call);
		return;
	}
	call->planned = pstmt = copyObject(pstmt);
	changed = castNode(CopyStmt, pstmt->utilityStmt);
	changed->relation = NULL;
	changed->attlist = NIL;
	changed->query =
		linitial_node(RawStmt,
					  pg_parse_query(
						  psprintf("SELECT %s FROM %s%s", copy_columns(relation, copy->attlist),
								   is_partitioned ? "" : "ONLY ", rp_pinned_name(relation))))
			->stmt;
	/* the planner runs code of the table, which COPY does only under row security */
	if (check_enable_rls(relation, InvalidOid, true) != RLS_ENABLED)
		rp_client_begin_guarded(&before);
	rp_utility_continue(call);
	rp_owner_end(&before);
}

void
rp_shell_publication_utility(RpUtilityCall *call)
{
	RpCatalog catalog;

	rp_utility_continue(call);
	if (!rp_shells_exist())
		return;
	rp_catalog_open(&catalog);
	if (rp_catalog_run(
			"SELECT c.oid FROM replp2p.aside_tables JOIN pg_catalog.pg_class c ON c.oid = relation"
			" WHERE placed AND EXISTS (SELECT FROM replp2p._publications_of(c.oid))",
			SPI_OK_SELECT, NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot publish table \"%s\", because this node has no replica of it",
					   get_rel_name(DatumGetObjectId(rp_column(0, 1)))),
				errhint("Use a node that has a replica: %s. Or give this node one by "
						"replp2p.set_placement().",
						rp_holders_text(DatumGetObjectId(rp_column(0, 1)))));
	rp_catalog_close(&catalog);
}
