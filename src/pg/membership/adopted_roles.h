/*
 * adopted_roles.h
 *	  The roles of this server that belong to the group.
 */
#ifndef RP_MEMBERSHIP_ADOPTED_ROLES_H
#define RP_MEMBERSHIP_ADOPTED_ROLES_H

#include "postgres.h"

#include "node/shmem.h"

#define RP_ADOPTED_SETTING "replp2p.adopted"

/* The following are parts of queries. */
#define RP_THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"

/* The role with this OID may call exchange(), and is no superuser. */
#define RP_IS_PEER_ROLE(role) \
	"EXISTS (SELECT FROM pg_roles peer WHERE peer.oid = " role " AND NOT peer.rolsuper" \
	" AND has_function_privilege(peer.oid, 'replp2p.exchange(bytea)', 'EXECUTE'))"

/* The role has the mark for a database. */
#define RP_IS_MARKED(role, database) \
	"EXISTS (SELECT FROM pg_db_role_setting mark, unnest(mark.setconfig) setting" \
	" WHERE mark.setrole = " role " AND mark.setdatabase = " database \
	" AND setting ~* '^replp2p[.]adopted=(on|t.*|y.*|1)$')"

#define RP_IS_ADOPTED(role) \
	"(" role \
	" >= 16384 AND " RP_IS_MARKED(role, RP_THIS_DATABASE) " AND NOT " RP_IS_PEER_ROLE(role) ")"

/*
 * Defines "needed (role)": the roles that this database needs. These are the adopted roles, the
 * roles that own something or have a privilege here, the members of both kinds, and every role of
 * which any of them is a member. Predefined roles and the roles for peers are excluded.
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

/* Return whether the group may alter a role. Call all functions here in a transaction. */
bool rp_role_is_adopted(Oid role);
/* Return whether peers connect as this role. */
bool rp_role_is_for_peers(Oid role);
/* Return whether another node of this node's group, on this server, has adopted a role. */
bool rp_role_is_adopted_beside(RpNode *node, Oid role);
/*
 * Adopt a role, for this database and for the group's other nodes on this server. node can be NULL.
 */
void rp_role_adopt(RpNode *node, Oid role);
/* For a new group: adopt the roles that this database needs. */
void rp_roles_adopt_needed(void);
/* Return the command by which a superuser adopts a role. */
char *rp_role_adoption_command(const char *role);
/*
 * Return whether this node has to run the role commands of an author. If the group has several
 * nodes on this server, only one runs them. None does if the author is one of these nodes.
 */
bool rp_roles_are_our_task(RpNode *node, const P2pOrigin *author);

#endif /* RP_MEMBERSHIP_ADOPTED_ROLES_H */
