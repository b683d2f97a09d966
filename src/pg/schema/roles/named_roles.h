/*
 * named_roles.h
 *	  The roles that the text of a command names.
 */
#ifndef RP_SCHEMA_ROLES_NAMED_ROLES_H
#define RP_SCHEMA_ROLES_NAMED_ROLES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Return the existing roles that a command about roles alters, or whose memberships it changes, as
 * a list of RoleSpec *. Returns NIL for other commands.
 */
List *rp_command_roles(Node *statement);

/*
 * Return the OIDs of the roles that a command changes, or from which it takes something.
 * GRANT staff TO ann changes the rights of ann, and not those of staff.
 */
List *rp_command_changed_roles(Node *statement);

/* Return the name that CREATE ROLE or ALTER ROLE ... RENAME gives to a role; otherwise NULL. */
char *rp_command_new_role_name(Node *statement);

/*
 * Return all roles that a command names, as a list of RoleSpec *: those of rp_command_roles(), a
 * role's new name, grantees, owners, and so on.
 */
List *rp_command_named_roles(Node *statement);

/*
 * Return the RoleSpec nodes of the statement that say SESSION_USER. The list points into the
 * statement, so the caller can modify the nodes.
 */
List *rp_command_session_users(Node *statement);

/*
 * Return those of rp_command_named_roles() whose privileges the command can make available to
 * others. Only roles that merely get or lose a right are left out.
 */
List *rp_command_delegated_roles(Node *statement);

/*
 * Return the list of the roles from which a command only takes something, or NULL. A node that
 * lacks such a role can leave it out.
 */
List **rp_command_losing_roles(Node *statement);

/*
 * Return the OIDs of the author and of the existing roles in a list of RoleSpec *, each once.
 * author may be InvalidOid.
 */
List *rp_roles_existing(const List *roles, Oid author);

#endif /* RP_SCHEMA_ROLES_NAMED_ROLES_H */
