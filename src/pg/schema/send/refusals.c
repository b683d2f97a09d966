/*
 * refusals.c
 *	  Commands that a node refuses, because the other nodes could not follow them.
 *
 * A command that fails on another node can stop replication there, long after its client has gone.
 * So the node that runs it first checks its result, and rolls it back with an ERROR and a hint if
 * other nodes could not reproduce it. reload.c has the checks for commands that write all rows of
 * a table again.
 *
 * Called by publish.c, and by sql/preflight.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "catalog/namespace.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "commands/prepare.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_coerce.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "query/catalog.h"
#include "query/partition_bound.h"
#include "query/privilege_level.h"
#include "query/search_path.h"
#include "schema/abandoned.h"
#include "schema/command.h"
#include "schema/late_rows/proofs.h"
#include "schema/late_rows/rewrite.h"
#include "schema/late_rows/unseen_rows.h"
#include "schema/send/key_types.h"
#include "schema/send/refusals.h"
#include "schema/stored_settings.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"

#define LOCAL_DETAIL "Temporary objects and excluded tables exist on this node only."

static bool is_mixed(const Node *statement, const RpTouched *touched);
static void likeness_check(const CreateStmt *create);
static void unfinished_check(const Node *statement, const RpTouched *touched);
static bool brings_columns(const Node *statement);
static void table_check(Oid relation, bool new_columns, bool new_index);
static bool brings_expressions(const Node *statement);
static bool lacks_input(Oid type);
static Oid part_find(Oid type, bool (*matches)(Oid type));

/* A merged value can be outside of the bound of its partition. */
static void
merges_check(Oid partition)
{
	ListCell *cell;

	foreach(cell, rp_merged_columns(partition))
	{
		if (rp_bound_has_column(partition, lfirst_oid(cell)))
			ereport(
				ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg(
					"column \"%s\" of table \"%s\" has a merge, so it cannot be in a partition key",
					get_attname(partition, lfirst_oid(cell), false), get_rel_name(partition)),
				errhint("Set its merge to none with replp2p.set_column_merge() first."));
	}
}

/* Check the new constraints and bounds against rows that the server has not checked. */
static void
constraints_check(const Node *statement, const RpTouched *touched, CommandId before)
{
	List *narrowed = rp_narrowed_partitions(touched->inheriting);
	RpUnseenRows unseen = rp_unseen_rows_find(statement, narrowed);
	ListCell *cell;

	rp_unseen_rows_resolve(statement, &unseen);
	rp_proofs_check_bounds(narrowed);
	if (IsA(statement, AlterTableStmt))
		rp_proofs_check_not_null(touched->relations, before);
	foreach(cell, narrowed)
		merges_check(lfirst_oid(cell));
}

/* ERROR if a new object is a table whose rows would be in other partitions on other nodes. */
static void
hash_check(const ObjectAddress *created)
{
	if (created->classId == RelationRelationId && created->objectSubId == 0 &&
		rp_table_hashes_oids(created->objectId))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate the hash partitions of table \"%s\"",
					   get_rel_name(created->objectId)),
				errdetail("The hash of an enum value or an object depends on its OID, which "
						  "differs between nodes."),
				errhint("Partition the table by LIST, or by another column."));
}

void
rp_refuse_command(const Node *statement, const RpTouched *touched, CommandId before)
{
	ListCell *cell;

	rp_stored_settings_check(unconstify(Node *, statement));
	if (IsA(statement, AlterExtensionContentsStmt) && !superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("only a superuser can change the members of an extension in a group"),
				errdetail("A node that joins gets the members from the extension's script."),
				errhint("Leave the object as it is, or let a superuser run the command."));
	if (!touched->permanent)
		return;
	if (is_mixed(statement, touched))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a command for both replicated and local objects"),
				errdetail(LOCAL_DETAIL), errhint("Use a command of its own for each kind."));
	if (touched->uses_temporary)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a definition that depends on a temporary object"),
				errdetail(LOCAL_DETAIL), errhint("Make both objects temporary, or neither."));
	if (IsA(statement, RuleStmt) && ((const RuleStmt *) statement)->event == CMD_SELECT)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a rule ON SELECT"),
				errdetail("It can turn a table into a view while other nodes write to the table."),
				errhint("Use CREATE OR REPLACE VIEW."));
	if (IsA(statement, CreateStmt))
		likeness_check((const CreateStmt *) statement);
	unfinished_check(statement, touched);
	constraints_check(statement, touched, before);
	if (IsA(statement, AlterTableStmt) || brings_columns(statement))
		rp_key_types_refuse(touched->relations, before);
	foreach(cell, touched->created)
		hash_check(lfirst(cell));
	foreach(cell, touched->relations)
	{
		Oid relation = lfirst_oid(cell);

		if (get_rel_relkind(relation) != RELKIND_RELATION ||
			rp_table_refusal(relation, rp_never_replicated_reason) != NULL ||
			rp_table_is_excluded(relation))
			continue;
		table_check(relation, brings_columns(statement), brings_expressions(statement));
	}
}

void
rp_refuse_predefined(Oid role)
{
	if (rp_role_is_predefined(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot replicate a command of predefined role \"%s\"",
					   GetUserNameFromId(role, false)),
				errhint("Run the command as a member of that role, without SET ROLE."));
}

/*
 * Return whether the text of the command would mean more on other nodes than its replicated part.
 * It may drop temporary objects on the way, such as a view of a table.
 */
static bool
is_mixed(const Node *statement, const RpTouched *touched)
{
	if (IsA(statement, DropStmt))
		return touched->lasting_local || (touched->local && touched->names_local);
	/* an operator can create its negator, and a range type creates its multirange */
	return (IsA(statement, GrantStmt) || IsA(statement, DefineStmt) ||
			IsA(statement, CreateRangeStmt)) &&
		   touched->local;
}

/* ERROR if a replicated table is defined like a relation that other nodes do not have. */
static void
likeness_check(const CreateStmt *create)
{
	ListCell *cell;

	foreach(cell, rp_command_models((const Node *) create))
	{
		const char *name = get_rel_name(lfirst_oid(cell));

		if (rp_touched_is_here_only(lfirst_oid(cell)))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot replicate a table that is defined like \"%s\"", name),
					errdetail(LOCAL_DETAIL),
					errhint("Use CREATE TABLE ... AS TABLE %s WITH NO DATA, and add constraints "
							"and defaults.",
							quote_identifier(name)));
	}
}

/* Return whether the command can add columns of new types to a replicated table. */
static bool
brings_columns(const Node *statement)
{
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return IsA(statement, CreateStmt) || IsA(statement, CreateSchemaStmt);
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		AlterTableType part = lfirst_node(AlterTableCmd, cell)->subtype;

		if (part == AT_AddColumn || part == AT_AlterColumnType || part == AT_SetLogged)
			return true;
	}
	return false;
}

/* Return whether the command creates an index that computes something. */
static bool
brings_expressions(const Node *statement)
{
	const IndexStmt *index = (const IndexStmt *) statement;
	ListCell *cell;

	if (!IsA(statement, IndexStmt))
		return false;
	foreach(cell, index->indexParams)
	{
		if (lfirst_node(IndexElem, cell)->expr != NULL)
			return true;
	}
	return index->whereClause != NULL;
}

/* Check a replicated table that has got new columns, or an index that computes something. */
static void
table_check(Oid relation, bool new_columns, bool new_index)
{
	Relation rel;
	char *cure;
	bool generates;

	if (!new_columns && !new_index)
		return;
	rel = relation_open(relation, AccessShareLock);
	generates = rel->rd_att->constr != NULL && rel->rd_att->constr->has_generated_stored;
	if (new_columns)
		rp_refuse_columns(RelationGetRelationName(rel), RelationGetDescr(rel));
	relation_close(rel, NoLock);
	cure = new_index || generates ? rp_search_path_try(relation) : NULL;
	if (cure != NULL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate an expression of table \"%s\" that needs the search_path "
					   "of a client",
					   get_rel_name(relation)),
				errdetail("Other nodes could not apply its rows. After CONCURRENTLY, an invalid "
						  "index remains here."),
				errhint("%s", cure));
}

void
rp_refuse_columns(const char *table, TupleDesc columns)
{
	for (int i = 0; i < columns->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(columns, i);
		Oid type = att->attisdropped || att->attgenerated ? InvalidOid
														  : part_find(att->atttypid, lacks_input);

		if (OidIsValid(type))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot replicate column \"%s\" of table \"%s\"", NameStr(att->attname),
						   table),
					errdetail("Other nodes could not read values of type %s.",
							  format_type_be(type)),
					errhint("Use type text for this column, or make the table temporary or "
							"unlogged."));
	}
}

/*
 * Return whether a base type has no input function. Such types are for the server's internal use,
 * or only for what an index stores. No function is called: not all of them handle invalid text
 * safely.
 */
static bool
lacks_input(Oid type)
{
	RpArg args[] = {rp_arg_oid(type)};

	return rp_catalog_execute(
			   "SELECT FROM pg_type t WHERE t.oid = $1 AND t.typtype = 'b'"
			   " AND (t.typcategory = 'Z' OR t.oid IN (SELECT opckeytype FROM pg_opclass)"
			   "  AND t.oid NOT IN (SELECT opcintype FROM pg_opclass))",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Return whether the values of a type are OIDs, which differ between nodes. */
static bool
is_local_number(Oid type)
{
	return type_is_enum(type) || (type != OIDOID && IsBinaryCoercible(type, OIDOID));
}

/* Return the types in a row of pg_partitioned_table. The relcache would run its functions. */
static List *
key_types(HeapTuple row)
{
	Form_pg_partitioned_table key = (Form_pg_partitioned_table) GETSTRUCT(row);
	bool isnull;
	Datum expressions =
		SysCacheGetAttr(PARTRELID, row, Anum_pg_partitioned_table_partexprs, &isnull);
	List *types = NIL;
	ListCell *cell;

	foreach(cell, isnull ? NIL : (List *) stringToNode(TextDatumGetCString(expressions)))
		types = lappend_oid(types, exprType(lfirst(cell)));
	for (int i = 0; i < key->partnatts; i++)
	{
		if (key->partattrs.values[i] != 0)
			types = lappend_oid(types, get_atttype(key->partrelid, key->partattrs.values[i]));
	}
	return types;
}

bool
rp_table_hashes_oids(Oid table)
{
	HeapTuple row = SearchSysCacheCopy1(PARTRELID, ObjectIdGetDatum(table));
	ListCell *cell;

	if (row == NULL ||
		((Form_pg_partitioned_table) GETSTRUCT(row))->partstrat != PARTITION_STRATEGY_HASH)
		return false;
	foreach(cell, key_types(row))
	{
		/* a table that is being dropped can lack its columns */
		if (OidIsValid(lfirst_oid(cell)) &&
			OidIsValid(part_find(lfirst_oid(cell), is_local_number)))
			return true;
	}
	return false;
}

/* Return part_find() of the attributes of a composite type. */
static Oid
attribute_find(Oid type, bool (*matches)(Oid type))
{
	TupleDesc desc = lookup_rowtype_tupdesc_copy(type, -1);
	Oid found = InvalidOid;

	for (int i = 0; i < desc->natts && !OidIsValid(found); i++)
	{
		if (!TupleDescAttr(desc, i)->attisdropped)
			found = part_find(TupleDescAttr(desc, i)->atttypid, matches);
	}
	FreeTupleDesc(desc);
	return found;
}

/*
 * Return the type itself, or one that its values contain, if it matches; else InvalidOid. Types
 * whose binary form is the same on all nodes are not asked.
 */
static Oid
part_find(Oid type, bool (*matches)(Oid type))
{
	Oid inner;

	check_stack_depth();
	type = getBaseType(type);
	if (rp_type_is_portable(type))
		return InvalidOid;
	if (OidIsValid(inner = get_element_type(type)) ||
		OidIsValid(inner = get_multirange_range(type)) ||
		OidIsValid(inner = get_range_subtype(type)))
		return part_find(inner, matches);
	if (get_typtype(type) == TYPTYPE_COMPOSITE)
		return attribute_find(type, matches);
	return matches(type) ? type : InvalidOid;
}

/*
 * CREATE INDEX CONCURRENTLY is sent when it has succeeded. If it fails, an invalid index remains on
 * its node only. The invalid indexes that a process builds for another node do not count.
 *
 * $1: the index, table or schema that is named; NULL: the whole database
 */
static const char unfinished_sql[] =
	"SELECT i.indexrelid::regclass::text FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid"
	" JOIN replp2p.tables t ON t.relation = i.indrelid"
	" WHERE NOT i.indisvalid AND c.relkind = 'i' AND t.replicated"
	" AND NOT EXISTS (SELECT FROM replp2p.schema_states s"
	"  WHERE s.to_build = c.oid)"
	" AND ($1 IS NULL OR $1 IN (c.oid, i.indrelid, c.relnamespace)"
	"  OR $1 IN (SELECT pg_partition_ancestors(i.indrelid)::oid)) ORDER BY 1";

/* ERROR if unfinished_sql finds an index. action: what the command would do with it. */
static void
unfinished_refuse(RpArg named, const char *action)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run(unfinished_sql, SPI_OK_SELECT, &named, 1) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot %s invalid index %s", action, TextDatumGetCString(rp_column(0, 1))),
				errdetail("A command with CONCURRENTLY has not completed it, so other nodes may "
						  "not have it."),
				errhint("If that command has ended, drop the index, and create it again."));
	rp_catalog_close(&catalog);
}

/* ERROR if a partition is being detached. Commands pass it over here, but not on other nodes. */
static void
detaching_refuse(Oid table)
{
	RpArg args[] = {rp_arg_oid(table)};

	if (rp_catalog_execute("SELECT FROM pg_inherits WHERE inhdetachpending"
						   " AND $1 IN (SELECT pg_partition_ancestors(inhparent)::oid)",
						   SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot alter table %s while a partition is being detached",
					   rp_relation_name(table)),
				errdetail("The partition is still attached on the other nodes."),
				errhint("Wait for the end of DETACH PARTITION, or complete it with FINALIZE."));
}

/* ERROR if a command names a relation with which a command with CONCURRENTLY is not finished. */
static void
unfinished_check(const Node *statement, const RpTouched *touched)
{
	bool reaches_partitions = IsA(statement, AlterTableStmt) || IsA(statement, IndexStmt) ||
							  IsA(statement, CreateTrigStmt) || IsA(statement, RenameStmt);
	Oid attached = reaches_partitions ? rp_abandoned_attached() : InvalidOid;
	const ListCell *cell;

	if (OidIsValid(attached))
		unfinished_refuse(rp_arg_oid(attached), "attach");
	foreach(cell, touched->targets)
	{
		const ObjectAddress *object = lfirst(cell);
		char kind = object->classId == RelationRelationId ? get_rel_relkind(object->objectId) : 0;

		if (kind == RELKIND_INDEX && !get_index_isvalid(object->objectId))
			unfinished_refuse(rp_arg_oid(object->objectId), "alter");
		if (kind == RELKIND_PARTITIONED_TABLE && reaches_partitions)
			detaching_refuse(object->objectId);
	}
}

void
rp_refuse_reindex(const ReindexStmt *statement)
{
	RpArg named = {OIDOID, (Datum) 0, statement->kind == REINDEX_OBJECT_DATABASE};
	ListCell *cell;

	/* with CONCURRENTLY, the server leaves out invalid indexes that the command does not name */
	foreach(cell, statement->params)
	{
		if (strcmp(lfirst_node(DefElem, cell)->defname, "concurrently") == 0 &&
			defGetBoolean(lfirst(cell)) && statement->kind != REINDEX_OBJECT_INDEX)
			return;
	}
	if (statement->relation != NULL)
		named.value = ObjectIdGetDatum(RangeVarGetRelid(statement->relation, NoLock, true));
	else if (statement->kind == REINDEX_OBJECT_SCHEMA)
		named.value = ObjectIdGetDatum(get_namespace_oid(statement->name, true));
	unfinished_refuse(named, "rebuild");
}

/* Return whether a prepared statement is a command, which EXPLAIN would run without our hook. */
static bool
executes_command(const ExecuteStmt *execute)
{
	const PreparedStatement *prepared = FetchPreparedStatement(execute->name, true);
	RawStmt *raw = prepared->plansource->raw_parse_tree;
	const SelectStmt *select;

	if (raw == NULL || IsA(raw->stmt, InsertStmt) || IsA(raw->stmt, UpdateStmt) ||
		IsA(raw->stmt, DeleteStmt) || IsA(raw->stmt, MergeStmt))
		return false;
	if (!IsA(raw->stmt, SelectStmt))
		return true;
	for (select = (SelectStmt *) raw->stmt; select->larg != NULL;)
		select = select->larg;
	return select->intoClause != NULL;
}

void
rp_refuse_explained(const Node *statement)
{
	const Node *inner =
		IsA(statement, CreateTableAsStmt)
			? castNode(Query, ((const CreateTableAsStmt *) statement)->query)->utilityStmt
			: statement;

	if (inner != NULL && IsA(inner, ExecuteStmt) && executes_command((const ExecuteStmt *) inner))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a prepared command inside EXPLAIN ANALYZE"),
				errhint("Explain the statement without preparing it."));
	if (IsA(statement, CreateTableAsStmt) &&
		((const CreateTableAsStmt *) statement)->objtype == OBJECT_MATVIEW)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate CREATE MATERIALIZED VIEW inside EXPLAIN ANALYZE"),
				errhint("Explain only its query."));
}
