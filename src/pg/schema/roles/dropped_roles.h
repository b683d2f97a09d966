/*
 * dropped_roles.h
 *	  Roles that the group has dropped, and that other databases of this server still need.
 */
#ifndef RP_SCHEMA_ROLES_DROPPED_ROLES_H
#define RP_SCHEMA_ROLES_DROPPED_ROLES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Drop or disable those roles of a DROP ROLE of another node that only other databases need. Return
 * the command for the other roles. Call this as the author of the command.
 */
DropRoleStmt *rp_dropped_roles_disable(DropRoleStmt *drop);

/* Drop the disabled roles that a DROP ROLE names, unless a database still needs them. */
void rp_dropped_roles_retry(const DropRoleStmt *drop);

/* If a disabled role has this name, drop or rename it. name may be NULL. */
void rp_dropped_role_free_name(const char *name);

/* Run a command about roles on this server only, as a superuser. No hook sees it. */
void rp_role_command_run(const char *text);

#endif /* RP_SCHEMA_ROLES_DROPPED_ROLES_H */
