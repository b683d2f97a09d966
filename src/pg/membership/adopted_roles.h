/*
 * adopted_roles.h
 *	  The roles of this server that belong to the group.
 */
#ifndef RP_MEMBERSHIP_ADOPTED_ROLES_H
#define RP_MEMBERSHIP_ADOPTED_ROLES_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * The setting that marks a role as adopted, by ALTER ROLE ... IN DATABASE ... SET. Commands from
 * other nodes may alter only adopted roles.
 */
#define RP_ADOPTED_SETTING "replp2p.adopted"

/* SQL expression for the OID of the current database. */
#define RP_THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"

/*
 * SQL condition that is true if peers can connect as the role: it may call replp2p.exchange(), and
 * lacks the rights of its owner. `role` is an SQL expression for the role's OID.
 */
#define RP_IS_PEER_ROLE(role) \
	"EXISTS (SELECT FROM pg_proc entry WHERE entry.oid = 'replp2p.exchange(bytea)'::regprocedure" \
	" AND has_function_privilege(" role ", entry.oid, 'EXECUTE')" \
	" AND NOT pg_has_role(" role ", entry.proowner, 'USAGE'))"

/*
 * SQL condition that is true if replp2p.adopted is on for the role in the database. Both arguments
 * are SQL expressions for OIDs.
 */
#define RP_IS_MARKED(role, database) \
	"EXISTS (SELECT FROM pg_db_role_setting mark, unnest(mark.setconfig) setting" \
	" WHERE mark.setrole = " role " AND mark.setdatabase = " database \
	" AND setting ~* '^replp2p[.]adopted=(on|t.*|y.*|1)$')"

/*
 * SQL condition that is true if the role is adopted in this database, so that other nodes may alter
 * it. Predefined roles and roles for peers never are. `role` is an SQL expression for an OID.
 */
#define RP_IS_ADOPTED(role) \
	"(" role \
	" >= 16384 AND " RP_IS_MARKED(role, RP_THIS_DATABASE) " AND NOT " RP_IS_PEER_ROLE(role) ")"

/*
 * SQL WITH clause that defines "needed (role)", the OIDs of the roles that this database needs. The
 * list starts with the adopted roles, and with the roles that own an object or have a privilege
 * here. The members of those roles are added. Then every role is added that is granted to a listed
 * role. Predefined roles and the roles for peers are excluded.
 */
#define RP_WITH_NEEDED_ROLES \
	"WITH RECURSIVE used (role) AS (SELECT refobjid FROM pg_shdepend" \
	"  WHERE refclassid = 'pg_authid'::regclass AND (dbid = " RP_THIS_DATABASE \
	"   OR classid = 'pg_database'::regclass AND objid = " RP_THIS_DATABASE ")" \
	"  UNION SELECT r.oid FROM pg_roles r WHERE " RP_IS_MARKED( \
		"r.oid", \
		RP_THIS_DATABASE) "  UNION SELECT member FROM used JOIN pg_auth_members ON roleid = role" \
						  " AND role >= 16384)," \
						  " granted (role) AS (SELECT role FROM used WHERE role >= 16384" \
						  " AND NOT " RP_IS_PEER_ROLE( \
							  "role") "  UNION SELECT roleid FROM granted" \
									  " JOIN pg_auth_members ON member = role)," \
									  " needed AS (SELECT role FROM granted" \
									  " WHERE role >= 16384 AND NOT " RP_IS_PEER_ROLE("role") ") "

/*
 * Return whether the role is adopted in this database, which allows commands from other nodes to
 * alter it. Call all functions of this header in a transaction.
 */
bool rp_role_is_adopted(Oid role);
/* Return whether the role is one for peers: see RP_IS_PEER_ROLE(). */
bool rp_role_is_for_peers(Oid role);
/*
 * Return whether the role is adopted in another database of this server that is a node of the same
 * group.
 */
bool rp_role_is_adopted_beside(RpNode *node, Oid role);
/*
 * Mark the role as adopted, so that commands from other nodes may alter it. The mark is set for
 * this database, and for the group's other nodes on this server. If node is NULL, it is set only
 * for this database.
 */
void rp_role_adopt(RpNode *node, Oid role);
/* Store a setting for the role in the same databases as rp_role_adopt(). value = NULL removes it.
 */
void rp_role_mark(RpNode *node, Oid role, char *name, char *value);
/* Return the OIDs of the databases of the group's other nodes on this server. node may be NULL. */
List *rp_databases_beside(const RpNode *node);
/*
 * Mark all roles that this database needs (RP_WITH_NEEDED_ROLES) as adopted, and list them in a
 * NOTICE. create_group() calls this.
 */
void rp_roles_adopt_needed(void);
/* Return the text of the ALTER ROLE command with which a superuser can adopt the role, palloc'd. */
char *rp_role_adoption_command(const char *role);
/*
 * Return whether this node must run the role commands that come from the node `author`. Roles
 * belong to the whole server. So if the group has several nodes on this server, only one of them
 * runs the commands. None does if the author is itself on this server.
 */
bool rp_roles_are_our_task(RpNode *node, const P2pOrigin *author);

#endif /* RP_MEMBERSHIP_ADOPTED_ROLES_H */
