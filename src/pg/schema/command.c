/*
 * command.c
 *	  Which statements are replicated, and what their text says.
 *
 * Databases, tablespaces, publications and subscriptions belong to one server, and VACUUM and
 * REINDEX change no schema. These are never sent automatically. For roles, and the properties of
 * the own database, see roles/roles.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "nodes/nodeFuncs.h"
#include "parser/parser.h"

#include "schema/command.h"
#include "server/compat_constraints.h"
#include "tables/placement_label.h"

static RpCommandKind kind_of_object(ObjectType type);
static RpCommandKind kind_of_label(const SecLabelStmt *label);
static List *relation_if_named(RangeVar *relation);
static List *relation_of_part(ObjectType type, Node *name);
static List *relations_of_grant(GrantStmt *statement);
static List *relations_of_drop(DropStmt *statement);

/* Return the kind of a statement as the parser returns it. */
RpCommandKind
rp_command_kind(Node *statement)
{
	if (rp_command_is_about_roles(statement))
		return RP_COMMAND_ORDERED;
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
		case T_CreateSchemaStmt:
		case T_CreateSeqStmt:
		case T_AlterSeqStmt:
		case T_DefineStmt:
		case T_CompositeTypeStmt:
		case T_CreateEnumStmt:
		case T_AlterEnumStmt:
		case T_CreateRangeStmt:
		case T_AlterTypeStmt:
		case T_CreateDomainStmt:
		case T_AlterDomainStmt:
		case T_CreateExtensionStmt:
		case T_AlterExtensionStmt:
		case T_AlterExtensionContentsStmt:
		case T_CreateCastStmt:
		case T_CreateConversionStmt:
		case T_CreateTransformStmt:
		case T_CreateOpClassStmt:
		case T_CreateOpFamilyStmt:
		case T_AlterOpFamilyStmt:
		case T_CreatePLangStmt:
		case T_CreateAmStmt:
		case T_DropOwnedStmt:
		case T_ReassignOwnedStmt:
		case T_AlterTableStmt:
		case T_IndexStmt:
		case T_CreateTableAsStmt:
		case T_ViewStmt:
		case T_RuleStmt:
		case T_CreateFunctionStmt:
		case T_AlterFunctionStmt:
		case T_CreateTrigStmt:
		case T_CreateEventTrigStmt:
		case T_AlterEventTrigStmt:
		case T_CreatePolicyStmt:
		case T_AlterPolicyStmt:
		case T_CreateStatsStmt:
		case T_AlterStatsStmt:
		case T_AlterObjectDependsStmt:
		case T_AlterOperatorStmt:
		case T_AlterCollationStmt:
		case T_AlterTSDictionaryStmt:
		case T_AlterTSConfigurationStmt:
		case T_AlterDefaultPrivilegesStmt:
		case T_CreateFdwStmt:
		case T_AlterFdwStmt:
		case T_CreateForeignServerStmt:
		case T_AlterForeignServerStmt:
		case T_CreateUserMappingStmt:
		case T_AlterUserMappingStmt:
		case T_DropUserMappingStmt:
		case T_CreateForeignTableStmt:
		case T_ImportForeignSchemaStmt:
			return RP_COMMAND_ORDERED;
		case T_RefreshMatViewStmt:
			return RP_COMMAND_REFRESH;
		case T_RenameStmt:
			return kind_of_object(((RenameStmt *) statement)->renameType);
		case T_AlterObjectSchemaStmt:
			return kind_of_object(((AlterObjectSchemaStmt *) statement)->objectType);
		case T_AlterOwnerStmt:
			return kind_of_object(((AlterOwnerStmt *) statement)->objectType);
		case T_DropStmt:
			return kind_of_object(((DropStmt *) statement)->removeType);
		case T_CommentStmt:
			return kind_of_object(((CommentStmt *) statement)->objtype);
		case T_SecLabelStmt:
			return kind_of_label((SecLabelStmt *) statement);
		case T_GrantStmt:
			return kind_of_object(((GrantStmt *) statement)->objtype);
		default:
			return RP_COMMAND_OTHER;
	}
}

/* Return the kind of a command for an object of this type. */
static RpCommandKind
kind_of_object(ObjectType type)
{
	switch (type)
	{
		case OBJECT_DATABASE:
		case OBJECT_LARGEOBJECT:
		case OBJECT_PARAMETER_ACL:
		case OBJECT_PUBLICATION:
		case OBJECT_PUBLICATION_NAMESPACE:
		case OBJECT_PUBLICATION_REL:
		case OBJECT_ROLE:
		case OBJECT_SUBSCRIPTION:
		case OBJECT_TABLESPACE:
			return RP_COMMAND_OTHER;
		default:
			return RP_COMMAND_ORDERED;
	}
}

static RpCommandKind
kind_of_label(const SecLabelStmt *label)
{
	return label->provider != NULL && strcmp(label->provider, RP_LABEL_PROVIDER) == 0
			   ? RP_COMMAND_LIST
			   : kind_of_object(label->objtype);
}

const VariableSetStmt *
rp_command_database_setting(const Node *statement)
{
	const AlterRoleSetStmt *all = (const AlterRoleSetStmt *) statement;

	if (IsA(statement, AlterDatabaseSetStmt))
		return ((const AlterDatabaseSetStmt *) statement)->setstmt;
	return IsA(all, AlterRoleSetStmt) && all->role == NULL && all->database != NULL ? all->setstmt
																					: NULL;
}

bool
rp_command_is_about_database(const Node *statement)
{
	return rp_command_database_setting(statement) != NULL ||
		   (IsA(statement, GrantStmt) &&
			((const GrantStmt *) statement)->objtype == OBJECT_DATABASE) ||
		   (IsA(statement, AlterOwnerStmt) &&
			((const AlterOwnerStmt *) statement)->objectType == OBJECT_DATABASE);
}

bool
rp_command_is_about_roles(const Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateRoleStmt:
		case T_AlterRoleStmt:
		case T_AlterRoleSetStmt:
		case T_DropRoleStmt:
		case T_GrantRoleStmt:
			return true;
		case T_RenameStmt:
			return ((const RenameStmt *) statement)->renameType == OBJECT_ROLE;
		default:
			return rp_command_is_about_database(statement);
	}
}

bool
rp_command_may_be_requested(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreatePublicationStmt:
		case T_AlterPublicationStmt:
		case T_RenameStmt:
		case T_AlterOwnerStmt:
		case T_DropStmt:
		case T_CommentStmt:
		case T_SecLabelStmt:
		case T_GrantStmt:
			return true;
		default:
			return rp_command_kind(statement) != RP_COMMAND_OTHER;
	}
}

bool
rp_command_sets_metadata(const Node *statement)
{
	return IsA(statement, CommentStmt) || IsA(statement, SecLabelStmt) || IsA(statement, GrantStmt);
}

/* Return whether an expression calls a function. */
static bool
calls_function(Node *node, void *context)
{
	return node != NULL &&
		   (IsA(node, FuncCall) || raw_expression_tree_walker(node, calls_function, context));
}

/* Return the constraints that an ALTER TABLE adds, also those of its new columns: Constraint *. */
static List *
constraints_added(Node *statement)
{
	List *added = NIL;
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return NIL;
	foreach(cell, ((AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_AddColumn)
			added = list_concat(added, castNode(ColumnDef, part->def)->constraints);
		else if (part->subtype == AT_AddConstraint)
			added = lappend(added, part->def);
	}
	return added;
}

List *
rp_command_constraints(Node *statement)
{
	List *added = constraints_added(statement);
	ListCell *cell;

	foreach(cell, IsA(statement, CreateStmt) ? ((CreateStmt *) statement)->tableElts : NIL)
	{
		if (IsA(lfirst(cell), ColumnDef))
			added = list_concat(added, lfirst_node(ColumnDef, cell)->constraints);
		else if (IsA(lfirst(cell), Constraint))
			added = lappend(added, lfirst(cell));
	}
	return added;
}

bool
rp_command_computes(Node *statement)
{
	ListCell *cell;

	foreach(cell, constraints_added(statement))
	{
		if (calls_function(lfirst_node(Constraint, cell)->raw_expr, NULL))
			return true;
	}
	return false;
}

bool
rp_command_adds_primary_key(Node *statement)
{
	ListCell *cell;

	foreach(cell, constraints_added(statement))
	{
		if (lfirst_node(Constraint, cell)->contype == CONSTR_PRIMARY)
			return true;
	}
	return false;
}

bool
rp_command_converts(const Node *statement, const char *column)
{
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return false;
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_AlterColumnType &&
			castNode(ColumnDef, part->def)->raw_default != NULL &&
			(column == NULL || strcmp(part->name, column) == 0))
			return true;
	}
	return false;
}

/* Return whether the command drops a column, and adds one of the same name. */
static bool
renews_column(Node *statement)
{
	ListCell *drop;
	ListCell *add;

	if (!IsA(statement, AlterTableStmt))
		return false;
	foreach(drop, ((AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *dropped = lfirst(drop);

		if (dropped->subtype != AT_DropColumn)
			continue;
		foreach(add, ((AlterTableStmt *) statement)->cmds)
		{
			const AlterTableCmd *added = lfirst(add);

			if (added->subtype == AT_AddColumn &&
				strcmp(castNode(ColumnDef, added->def)->colname, dropped->name) == 0)
				return true;
		}
	}
	return false;
}

bool
rp_command_has_hidden_result(Node *statement)
{
	return IsA(statement, RefreshMatViewStmt) || IsA(statement, DropOwnedStmt) ||
		   renews_column(statement) || rp_command_converts(statement, NULL);
}

List *
rp_command_relations(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_AlterTableStmt:
			return list_make1(((AlterTableStmt *) statement)->relation);
		case T_RenameStmt:
			return relation_if_named(((RenameStmt *) statement)->relation);
		case T_AlterObjectSchemaStmt:
			return relation_if_named(((AlterObjectSchemaStmt *) statement)->relation);
		case T_AlterSeqStmt:
			return list_make1(((AlterSeqStmt *) statement)->sequence);
		case T_IndexStmt:
			return list_make1(((IndexStmt *) statement)->relation);
		case T_CreateTrigStmt:
			return list_make1(((CreateTrigStmt *) statement)->relation);
		case T_RuleStmt:
			return list_make1(((RuleStmt *) statement)->relation);
		case T_CreatePolicyStmt:
			return list_make1(((CreatePolicyStmt *) statement)->table);
		case T_AlterPolicyStmt:
			return list_make1(((AlterPolicyStmt *) statement)->table);
		case T_RefreshMatViewStmt:
			return list_make1(((RefreshMatViewStmt *) statement)->relation);
		case T_CommentStmt:
			return relation_of_part(((CommentStmt *) statement)->objtype,
									((CommentStmt *) statement)->object);
		case T_SecLabelStmt:
			return relation_of_part(((SecLabelStmt *) statement)->objtype,
									((SecLabelStmt *) statement)->object);
		case T_GrantStmt:
			return relations_of_grant((GrantStmt *) statement);
		case T_DropStmt:
			return relations_of_drop((DropStmt *) statement);
		default:
			return NIL;
	}
}

static List *
relation_if_named(RangeVar *relation)
{
	return relation != NULL ? list_make1(relation) : NIL;
}

bool
rp_command_names_relation(ObjectType type)
{
	return type == OBJECT_TABLE || type == OBJECT_VIEW || type == OBJECT_MATVIEW ||
		   type == OBJECT_INDEX || type == OBJECT_SEQUENCE || type == OBJECT_FOREIGN_TABLE;
}

/* Return the relation that a name stands for, or the one to which the named thing belongs. */
static List *
relation_of_part(ObjectType type, Node *name)
{
	List *names;

	if (rp_command_names_relation(type))
		return list_make1(makeRangeVarFromNameList(castNode(List, name)));
	switch (type)
	{
		case OBJECT_COLUMN:
		case OBJECT_TABCONSTRAINT:
		case OBJECT_TRIGGER:
		case OBJECT_RULE:
		case OBJECT_POLICY:
			names = castNode(List, name);
			if (list_length(names) < 2)
				return NIL;
			return list_make1(
				makeRangeVarFromNameList(list_truncate(list_copy(names), list_length(names) - 1)));
		default:
			return NIL;
	}
}

static List *
relations_of_grant(GrantStmt *statement)
{
	if (statement->targtype == ACL_TARGET_OBJECT &&
		(statement->objtype == OBJECT_TABLE || statement->objtype == OBJECT_SEQUENCE))
		return statement->objects;
	return NIL;
}

/* Return the relations that are dropped, or that lose a trigger, rule or policy. */
static List *
relations_of_drop(DropStmt *statement)
{
	List *relations = NIL;
	ListCell *cell;

	foreach(cell, statement->objects)
		relations = list_concat(relations, relation_of_part(statement->removeType, lfirst(cell)));
	return relations;
}

Node *
rp_command_explained(Node *statement)
{
	const ExplainStmt *explain = castNode(ExplainStmt, statement);
	ListCell *cell;
	bool runs = false;

	foreach(cell, explain->options)
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "analyze") == 0)
			runs = defGetBoolean(option);
	}
	return runs ? castNode(Query, explain->query)->utilityStmt : NULL;
}

CreateTableAsStmt *
rp_command_table_as(Node *statement)
{
	CreateTableAsStmt *create;

	if (IsA(statement, ExplainStmt))
		statement = rp_command_explained(statement);
	if (statement == NULL || !IsA(statement, CreateTableAsStmt))
		return NULL;
	create = (CreateTableAsStmt *) statement;
	return create->objtype == OBJECT_TABLE ? create : NULL;
}

RawStmt *
rp_command_parse(const char *text)
{
	List *statements = raw_parser(text, RAW_PARSE_DEFAULT);

	if (list_length(statements) != 1)
		ereport(ERROR, errcode(ERRCODE_SYNTAX_ERROR),
				errmsg("a schema change must be a single command"),
				errhint("Send each command separately."));
	return linitial_node(RawStmt, statements);
}

bool
rp_command_changes_schema(Node *statement)
{
	if (IsA(statement, ExplainStmt))
		statement = rp_command_explained(statement);
	return statement != NULL && rp_command_kind(statement) != RP_COMMAND_OTHER;
}

List *
rp_command_models(const Node *statement)
{
	List *models = NIL;
	ListCell *cell;

	foreach(cell, IsA(statement, CreateStmt) ? ((const CreateStmt *) statement)->tableElts : NIL)
	{
		const TableLikeClause *like = lfirst(cell);
		Oid model = IsA(like, TableLikeClause) ? RangeVarGetRelid(like->relation, NoLock, true)
											   : InvalidOid;

		if (OidIsValid(model))
			models = lappend_oid(models, model);
	}
	return models;
}

List *
rp_command_redefined_columns(const Node *statement)
{
	List *names = NIL;
	ListCell *cell;

	foreach(cell, IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (rp_part_demand(part) == RP_DEMANDS_TYPE ||
			rp_part_demand(part) == RP_DEMANDS_EXPRESSION)
			names = lappend(names, makeString(part->name));
	}
	return names;
}

bool
rp_command_runs_script(const Node *statement)
{
	return IsA(statement, CreateExtensionStmt) || IsA(statement, AlterExtensionStmt);
}
