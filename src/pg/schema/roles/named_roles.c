/*
 * named_roles.c
 *	  The roles that the text of a command names.
 *
 * The server has no walker for the parse trees of utility statements. So this file lists the fields
 * of type RoleSpec in the statements that are replicated.
 */
#include "postgres.h"

#include "utils/acl.h"

#include "schema/command.h"
#include "schema/roles/named_roles.h"

static List *role_fields(Node *statement);
static List *roles_of_options(const List *options);
static RoleSpec *role_named(char *name);

List *
rp_command_roles(Node *statement)
{
	List *roles;
	ListCell *cell;

	switch (rp_command_is_about_roles(statement) ? nodeTag(statement) : T_Invalid)
	{
		case T_CreateRoleStmt:
			return roles_of_options(((CreateRoleStmt *) statement)->options);
		case T_AlterRoleStmt:
			return lcons(((AlterRoleStmt *) statement)->role,
						 roles_of_options(((AlterRoleStmt *) statement)->options));
		case T_AlterRoleSetStmt:
			return ((AlterRoleSetStmt *) statement)->role == NULL
					   ? NIL
					   : list_make1(((AlterRoleSetStmt *) statement)->role);
		case T_DropRoleStmt:
			return ((DropRoleStmt *) statement)->roles;
		case T_RenameStmt:
			return list_make1(role_named(((RenameStmt *) statement)->subname));
		case T_GrantRoleStmt:
			roles = list_copy(((GrantRoleStmt *) statement)->grantee_roles);
			foreach(cell, ((GrantRoleStmt *) statement)->granted_roles)
			{
				if (lfirst_node(AccessPriv, cell)->priv_name != NULL)
					roles = lappend(roles, role_named(lfirst_node(AccessPriv, cell)->priv_name));
			}
			return roles;
		default:
			return NIL;
	}
}

List *
rp_command_changed_roles(Node *statement)
{
	List **losing = rp_command_losing_roles(statement);
	List *roles = IsA(statement, GrantRoleStmt) ? ((GrantRoleStmt *) statement)->grantee_roles
				  : losing != NULL              ? *losing
												: rp_command_roles(statement);
	List *changed = NIL;
	ListCell *cell;

	foreach(cell, IsA(statement, CreateRoleStmt) ? ((CreateRoleStmt *) statement)->options : NIL)
	{
		const DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "addroleto") == 0)
			roles = list_difference_ptr(roles, (List *) option->arg);
	}
	foreach(cell, roles)
	{
		const RoleSpec *spec = lfirst(cell);
		Oid role = spec->roletype == ROLESPEC_PUBLIC ? InvalidOid : get_rolespec_oid(spec, true);

		if (OidIsValid(role))
			changed = lappend_oid(changed, role);
	}
	return changed;
}

char *
rp_command_new_role_name(Node *statement)
{
	if (IsA(statement, CreateRoleStmt))
		return ((CreateRoleStmt *) statement)->role;
	return IsA(statement, RenameStmt) && rp_command_is_about_roles(statement)
			   ? ((RenameStmt *) statement)->newname
			   : NULL;
}

List *
rp_command_named_roles(Node *statement)
{
	List *roles = NIL;
	ListCell *cell;

	foreach(cell, list_concat_copy(rp_command_roles(statement), role_fields(statement)))
	{
		if (lfirst(cell) != NULL)
			roles = lappend(roles, lfirst_node(RoleSpec, cell));
	}
	return roles;
}

List *
rp_command_session_users(Node *statement)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, rp_command_named_roles(statement))
	{
		if (lfirst_node(RoleSpec, cell)->roletype == ROLESPEC_SESSION_USER)
			found = lappend(found, lfirst(cell));
	}
	return found;
}

/* Return the roles that rp_command_roles() leaves out. A field that is not set gives NULL. */
static List *
role_fields(Node *statement)
{
	List *roles = NIL;
	ListCell *cell;

	if (rp_command_new_role_name(statement) != NULL)
		return list_make1(role_named(rp_command_new_role_name(statement)));
	switch (nodeTag(statement))
	{
		case T_GrantRoleStmt:
			return list_make1(((GrantRoleStmt *) statement)->grantor);
		case T_GrantStmt:
			return lappend(list_copy(((GrantStmt *) statement)->grantees),
						   ((GrantStmt *) statement)->grantor);
		case T_AlterDefaultPrivilegesStmt:
			return list_concat(
				roles_of_options(((AlterDefaultPrivilegesStmt *) statement)->options),
				role_fields((Node *) ((AlterDefaultPrivilegesStmt *) statement)->action));
		case T_CreatePolicyStmt:
			return ((CreatePolicyStmt *) statement)->roles;
		case T_AlterPolicyStmt:
			return ((AlterPolicyStmt *) statement)->roles;
		case T_AlterOwnerStmt:
			return list_make1(((AlterOwnerStmt *) statement)->newowner);
		case T_AlterTableStmt:
			foreach(cell, ((AlterTableStmt *) statement)->cmds)
				roles = lappend(roles, lfirst_node(AlterTableCmd, cell)->newowner);
			return roles;
		case T_CreateSchemaStmt:
			foreach(cell, ((CreateSchemaStmt *) statement)->schemaElts)
				roles = list_concat(roles, role_fields(lfirst(cell)));
			return lappend(roles, ((CreateSchemaStmt *) statement)->authrole);
		case T_DropOwnedStmt:
			return ((DropOwnedStmt *) statement)->roles;
		case T_ReassignOwnedStmt:
			return lappend(list_copy(((ReassignOwnedStmt *) statement)->roles),
						   ((ReassignOwnedStmt *) statement)->newrole);
		case T_CreateUserMappingStmt:
			return list_make1(((CreateUserMappingStmt *) statement)->user);
		case T_AlterUserMappingStmt:
			return list_make1(((AlterUserMappingStmt *) statement)->user);
		case T_DropUserMappingStmt:
			return list_make1(((DropUserMappingStmt *) statement)->user);
		default:
			return NIL;
	}
}

/* Return the roles in options such as IN ROLE, ADMIN and FOR ROLE. */
static List *
roles_of_options(const List *options)
{
	List *roles = NIL;
	const ListCell *cell;

	foreach(cell, options)
	{
		Node *value = lfirst_node(DefElem, cell)->arg;

		if (value != NULL && IsA(value, List) && IsA(linitial((List *) value), RoleSpec))
			roles = list_concat(roles, (List *) value);
	}
	return roles;
}

static RoleSpec *
role_named(char *name)
{
	RoleSpec *role = makeNode(RoleSpec);

	role->roletype = ROLESPEC_CSTRING;
	role->rolename = name;
	role->location = -1;
	return role;
}

/* Return whether ALTER ROLE ends a superuser, or does nothing but take something away. */
static bool
is_demotion(const AlterRoleStmt *alter)
{
	bool only_takes = true;
	const ListCell *cell;

	foreach(cell, alter->options)
	{
		const DefElem *option = lfirst(cell);
		bool takes = option->arg == NULL || (IsA(option->arg, Boolean) && !boolVal(option->arg));

		if (takes && strcmp(option->defname, "superuser") == 0)
			return true;
		only_takes &= takes;
	}
	return only_takes || alter->action < 0;
}

List *
rp_command_delegated_roles(Node *statement)
{
	List *named = rp_command_named_roles(statement);

	switch (nodeTag(statement))
	{
		case T_GrantStmt:
		case T_CreatePolicyStmt:
		case T_AlterPolicyStmt:
		case T_DropRoleStmt:
			return NIL;
		case T_AlterRoleStmt:
			return is_demotion((AlterRoleStmt *) statement) ? NIL : named;
		case T_AlterDefaultPrivilegesStmt:
			return roles_of_options(((AlterDefaultPrivilegesStmt *) statement)->options);
		case T_GrantRoleStmt:
			return ((GrantRoleStmt *) statement)->is_grant
					   ? list_difference_ptr(named, ((GrantRoleStmt *) statement)->grantee_roles)
					   : NIL;
		default:
			return named;
	}
}

List **
rp_command_losing_roles(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_DropOwnedStmt:
			return &((DropOwnedStmt *) statement)->roles;
		case T_ReassignOwnedStmt:
			return &((ReassignOwnedStmt *) statement)->roles;
		case T_GrantStmt:
			return ((GrantStmt *) statement)->is_grant ? NULL
													   : &((GrantStmt *) statement)->grantees;
		default:
			return NULL;
	}
}

List *
rp_roles_existing(const List *roles, Oid author)
{
	List *found = OidIsValid(author) ? list_make1_oid(author) : NIL;
	const ListCell *cell;

	foreach(cell, roles)
	{
		const RoleSpec *spec = lfirst(cell);
		/* CURRENT_USER and the like denote the author */
		Oid role =
			spec->roletype == ROLESPEC_CSTRING ? get_role_oid(spec->rolename, true) : InvalidOid;

		if (OidIsValid(role))
			found = list_append_unique_oid(found, role);
	}
	return found;
}
