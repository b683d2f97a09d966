/*
 * command.c
 *	  Which statements are schema changes, and what may go wrong with them on other nodes.
 *
 * Databases, tablespaces, publications and subscriptions belong to one server, and VACUUM and
 * REINDEX change no schema. These are never sent automatically. For roles, see roles.c.
 *
 * If a command fails on another node, its kind decides what happens there. Rows that arrive later
 * may need a table, a type or a unique index. So if a command for one of these fails, all later
 * changes of its origin wait until it succeeds. No row needs a view or a comment, so a failed
 * command for one of these is set aside (pending.c).
 *
 * Called by publish.c for commands of this node, and by receive.c for commands of other nodes.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "nodes/nodeFuncs.h"
#include "parser/parser.h"

#include "schema/command.h"
#include "server/compat_statements.h"

static RpCommandKind kind_of_object(ObjectType type);
static RpCommandKind loose_if_sent(ObjectType type);
static RpCommandKind kind_of_alter_table(const AlterTableStmt *statement);
static bool alter_is_setting(const AlterTableStmt *statement);
static List *relation_if_named(RangeVar *relation);
static List *relation_of_part(ObjectType type, Node *name);
static List *relations_of_grant(GrantStmt *statement);
static List *relations_of_drop(DropStmt *statement);

/* Return the kind of a statement as the parser returns it. */
RpCommandKind
rp_command_kind(Node *statement)
{
	if (rp_command_is_about_roles(statement))
		return RP_COMMAND_LOOSE;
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
			return RP_COMMAND_STRICT;
		case T_AlterTableStmt:
			return kind_of_alter_table((AlterTableStmt *) statement);
		case T_RenameStmt:
			return kind_of_object(((RenameStmt *) statement)->renameType);
		case T_AlterObjectSchemaStmt:
			return kind_of_object(((AlterObjectSchemaStmt *) statement)->objectType);
		case T_AlterOwnerStmt:
			return kind_of_object(((AlterOwnerStmt *) statement)->objectType);
		case T_DropStmt:
			return kind_of_object(((DropStmt *) statement)->removeType);
		case T_IndexStmt:
			return ((IndexStmt *) statement)->unique ? RP_COMMAND_STRICT : RP_COMMAND_LOOSE;
		case T_CreateTableAsStmt:
			return ((CreateTableAsStmt *) statement)->objtype == OBJECT_MATVIEW ? RP_COMMAND_LOOSE
																				: RP_COMMAND_STRICT;
		case T_RefreshMatViewStmt:
			return RP_COMMAND_LATER;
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
			return RP_COMMAND_LOOSE;
		case T_CommentStmt:
			return loose_if_sent(((CommentStmt *) statement)->objtype);
		case T_SecLabelStmt:
			return loose_if_sent(((SecLabelStmt *) statement)->objtype);
		case T_GrantStmt:
			return loose_if_sent(((GrantStmt *) statement)->objtype);
		default:
			return RP_COMMAND_OTHER;
	}
}

/* Return the kind of a command that renames, moves or drops an object of this type. */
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
		case OBJECT_ATTRIBUTE:
		case OBJECT_CAST:
		case OBJECT_COLLATION:
		case OBJECT_COLUMN:
		case OBJECT_DOMAIN:
		case OBJECT_DOMCONSTRAINT:
		case OBJECT_EXTENSION:
		case OBJECT_OPCLASS:
		case OBJECT_OPERATOR:
		case OBJECT_OPFAMILY:
		case OBJECT_SCHEMA:
		case OBJECT_SEQUENCE:
		case OBJECT_TABCONSTRAINT:
		case OBJECT_TABLE:
		case OBJECT_TYPE:
			return RP_COMMAND_STRICT;
		default:
			return RP_COMMAND_LOOSE;
	}
}

/* Return the kind of a comment, label or privilege of an object of this type. */
static RpCommandKind
loose_if_sent(ObjectType type)
{
	return kind_of_object(type) == RP_COMMAND_OTHER ? RP_COMMAND_OTHER : RP_COMMAND_LOOSE;
}

/* ALTER TABLE is also the form of ALTER VIEW, ALTER INDEX, ALTER TYPE and others. */
static RpCommandKind
kind_of_alter_table(const AlterTableStmt *statement)
{
	/* relax.c may have removed the only subcommand */
	const AlterTableCmd *first = statement->cmds != NIL ? linitial(statement->cmds) : NULL;

	/* the mark of an index can be set only when the index is built */
	if (list_length(statement->cmds) == 1 &&
		(first->subtype == AT_ClusterOn || first->subtype == AT_DropCluster))
		return RP_COMMAND_LOOSE;
	switch (statement->objtype)
	{
		case OBJECT_TABLE:
		case OBJECT_TYPE:
		case OBJECT_SEQUENCE:
			return RP_COMMAND_STRICT;
		default:
			return RP_COMMAND_LOOSE;
	}
}

bool
rp_command_is_about_database(const Node *statement)
{
	return (IsA(statement, GrantStmt) &&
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
		case T_AlterDatabaseSetStmt:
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
rp_command_is_setting(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_AlterTableStmt:
			return alter_is_setting((AlterTableStmt *) statement);
		case T_ViewStmt:
			return ((ViewStmt *) statement)->replace;
		case T_CreateFunctionStmt:
			return ((CreateFunctionStmt *) statement)->replace;
		case T_AlterFunctionStmt:
		case T_AlterOwnerStmt:
		case T_AlterRoleStmt:
		case T_AlterRoleSetStmt:
		case T_GrantRoleStmt:
		case T_AlterPolicyStmt:
		case T_AlterDefaultPrivilegesStmt:
		case T_CommentStmt:
		case T_SecLabelStmt:
		case T_GrantStmt:
			return true;
		default:
			return false;
	}
}

bool
rp_command_is_beside(const Node *statement)
{
	return IsA(statement, CommentStmt) || IsA(statement, SecLabelStmt) || IsA(statement, GrantStmt);
}

bool
rp_command_may_revoke(const Node *statement)
{
	return (IsA(statement, GrantStmt) && !((const GrantStmt *) statement)->is_grant) ||
		   (IsA(statement, GrantRoleStmt) && !((const GrantRoleStmt *) statement)->is_grant) ||
		   IsA(statement, AlterRoleStmt);
}

bool
rp_command_changes_owner(const Node *statement)
{
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return IsA(statement, AlterOwnerStmt) && !rp_command_is_about_database(statement);
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_ChangeOwner)
			return true;
	}
	return false;
}

bool
rp_command_drops(const Node *statement)
{
	return IsA(statement, DropStmt) || IsA(statement, DropOwnedStmt) ||
		   IsA(statement, DropRoleStmt);
}

bool
rp_command_takes_name(const Node *statement)
{
	return rp_command_drops(statement) || IsA(statement, RenameStmt) ||
		   IsA(statement, AlterObjectSchemaStmt);
}

bool
rp_command_adds_values(const Node *a, const Node *b)
{
	const AlterEnumStmt *left = (const AlterEnumStmt *) a;
	const AlterEnumStmt *right = (const AlterEnumStmt *) b;

	return IsA(a, AlterEnumStmt) && IsA(b, AlterEnumStmt) && left->oldVal == NULL &&
		   right->oldVal == NULL && strcmp(left->newVal, right->newVal) != 0;
}

bool
rp_command_order_matters(const Node *a, const Node *b)
{
	if (rp_command_adds_values(a, b))
		return false;
	return nodeTag(a) == nodeTag(b) || rp_command_takes_name(a) || rp_command_takes_name(b) ||
		   (!rp_command_is_beside(a) && !rp_command_is_beside(b));
}

/* Return whether every part of an ALTER TABLE only sets something. */
static bool
alter_is_setting(const AlterTableStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		switch (((AlterTableCmd *) lfirst(cell))->subtype)
		{
			case AT_ColumnDefault:
			case AT_DropNotNull:
			case AT_SetNotNull:
			case AT_SetStatistics:
			case AT_SetOptions:
			case AT_ResetOptions:
			case AT_SetStorage:
			case AT_SetCompression:
			case AT_ChangeOwner:
			case AT_ClusterOn:
			case AT_DropCluster:
			case AT_SetRelOptions:
			case AT_ResetRelOptions:
			case AT_EnableTrig:
			case AT_EnableAlwaysTrig:
			case AT_EnableReplicaTrig:
			case AT_DisableTrig:
			case AT_EnableRowSecurity:
			case AT_DisableRowSecurity:
			case AT_ForceRowSecurity:
			case AT_NoForceRowSecurity:
			case AT_ReplicaIdentity:
				break;
			default:
				return false;
		}
	}
	return true;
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

		if (part->subtype == AT_AlterColumnType || rp_part_sets_expression(part))
			names = lappend(names, makeString(part->name));
	}
	return names;
}

bool
rp_command_runs_script(const Node *statement)
{
	return IsA(statement, CreateExtensionStmt) || IsA(statement, AlterExtensionStmt);
}
