/*
 * role_setting.c
 *	  Commands of other nodes that store a value for the setting "role".
 *
 * The server validates a value before it stores it. For "role", that fails in the restricted
 * context in which commands run here (run.c). So these commands run without the restriction, and in
 * a way that calls no code of a user: without event triggers, and separately from the rest of
 * CREATE FUNCTION. The same holds for a RESET of "session_authorization", and for RESET ALL
 * of a role, which validates each stored setting.
 *
 * A stored value gives no right. The server checks the membership when it uses the value.
 *
 * Called by run.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "commands/user.h"
#include "parser/parse_node.h"
#include "utils/lsyscache.h"

#include "rights/command_role.h"
#include "schema/roles/role_setting.h"

static bool
is_role(const VariableSetStmt *setting)
{
	return setting->name != NULL && (pg_strcasecmp(setting->name, "role") == 0 ||
									 pg_strcasecmp(setting->name, "session_authorization") == 0);
}

static bool
is_setting(const DefElem *option)
{
	return strcmp(option->defname, "set") == 0;
}

/* Return whether the options of a function have SET role. */
static bool
have_role(const List *options)
{
	const ListCell *cell;

	foreach(cell, options)
	{
		if (is_setting(lfirst(cell)) &&
			is_role((VariableSetStmt *) lfirst_node(DefElem, cell)->arg))
			return true;
	}
	return false;
}

/* Return the name of a new function with its schema. Without that, it could denote another one. */
static List *
name_qualified(List *names)
{
	char *name;
	Oid schema = QualifiedNameGetCreationNamespace(names, &name);

	return list_make2(makeString(get_namespace_name(schema)), makeString(name));
}

Node *
rp_role_setting_split(Node *statement)
{
	CreateFunctionStmt *create = (CreateFunctionStmt *) statement;
	AlterFunctionStmt *alter;
	ListCell *cell;

	if (!IsA(statement, CreateFunctionStmt) || !have_role(create->options))
		return NULL;
	alter = makeNode(AlterFunctionStmt);
	alter->objtype = create->is_procedure ? OBJECT_PROCEDURE : OBJECT_FUNCTION;
	alter->func = makeNode(ObjectWithArgs);
	alter->func->objname = name_qualified(create->funcname);
	foreach(cell, create->parameters)
	{
		FunctionParameter *parameter = lfirst(cell);

		if (parameter->mode != FUNC_PARAM_OUT && parameter->mode != FUNC_PARAM_TABLE)
			alter->func->objargs = lappend(alter->func->objargs, parameter->argType);
	}
	foreach(cell, create->options)
	{
		if (!is_setting(lfirst(cell)))
			continue;
		alter->actions = lappend(alter->actions, lfirst(cell));
		create->options = foreach_delete_current(create->options, cell);
	}
	return (Node *) alter;
}

/* Callback of rp_role_unrestricted(). */
static void
setting_store(void *statement)
{
	if (IsA(statement, AlterRoleSetStmt))
		(void) AlterRoleSet(statement);
	else
		(void) AlterFunction(make_parsestate(NULL), statement);
}

bool
rp_role_setting_run(Node *statement)
{
	const AlterRoleSetStmt *alter = (AlterRoleSetStmt *) statement;
	bool has_role = IsA(alter, AlterRoleSetStmt)
						? alter->setstmt->kind == VAR_RESET_ALL || is_role(alter->setstmt)
						: IsA(statement, AlterFunctionStmt) &&
							  have_role(((AlterFunctionStmt *) statement)->actions);

	if (has_role)
		rp_role_unrestricted(setting_store, statement);
	return has_role;
}
