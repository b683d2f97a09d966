/*
 * privilege_level.h
 *	  Classifies a role by whether it is, or can become, a superuser. Used for statements that
 *	  another node sends to be run as that role.
 */
#ifndef RP_QUERY_PRIVILEGE_LEVEL_H
#define RP_QUERY_PRIVILEGE_LEVEL_H

#include "postgres.h"

/* How much control a role has over the server. ONLY APPEND: the numbers are sent to other nodes. */
typedef enum RpPrivilegeLevel
{
	RP_PRIVILEGE_ORDINARY = 0,
	RP_PRIVILEGE_CAN_GROW = 1, /* it can become a superuser, by creating roles for example */
	RP_PRIVILEGE_SUPERUSER = 2
} RpPrivilegeLevel;

/*
 * Return whether a role of this server is a superuser, can become one, or is ordinary. A member of
 * a superuser role counts as a superuser. The result for the last role is cached.
 */
RpPrivilegeLevel rp_privilege_level(Oid role);

/* SQL: the same for an expression with the OID of a role. */
#define RP_PRIVILEGE_LEVEL_OF(role) \
	"(SELECT coalesce(max(CASE WHEN mighty.rolsuper THEN 2 ELSE 1 END), 0) FROM pg_authid mighty" \
	" WHERE (mighty.rolsuper OR mighty.rolcreaterole OR mighty.rolname IN" \
	"  ('pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files'))" \
	" AND pg_has_role(" role ", mighty.oid, 'MEMBER'))"

/* Return whether the server defines a role, such as pg_monitor. The first superuser is none. */
bool rp_role_is_predefined(Oid role);

#endif /* RP_QUERY_PRIVILEGE_LEVEL_H */
