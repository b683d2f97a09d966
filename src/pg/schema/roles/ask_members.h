/*
 * ask_members.h
 *	  Finds out which members have a role of some name.
 */
#ifndef RP_SCHEMA_ROLES_ASK_MEMBERS_H
#define RP_SCHEMA_ROLES_ASK_MEMBERS_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_compare.h"

#include "node/shmem.h"
#include "query/privilege_level.h"

/* What a member says about the name of a role. These bits are sent: ONLY APPEND. */
#define RP_ROLE_APPLIES 0x01    /* the member runs the schema changes of others */
#define RP_ROLE_REPLICATES 0x02 /* also those about roles */
#define RP_ROLE_EXISTS 0x04     /* its server has such a role, which the group has not dropped */
#define RP_ROLE_ADOPTED 0x08
#define RP_ROLE_SUPERUSER 0x10
#define RP_ROLE_LEADS_ON 0x20 /* OWN_ROLE: it has a link to a member that is not asked yet */
#define RP_ROLE_SHARED 0x40   /* a second group on its server has the role: all_nodes.c */

/* The answer of one member. */
typedef struct RpRoleAnswer
{
	P2pId member;
	char *member_name;
	char *database;
	uint32 flags;
	RpPrivilegeLevel privilege_level;
} RpRoleAnswer;

/* The connections for the questions of one command. */
typedef struct RpRoleLinks RpRoleLinks;

/* Prepare for questions. Connections are opened when needed, in CurrentMemoryContext. */
RpRoleLinks *rp_role_links_make(RpNode *node);
void rp_role_links_close(RpRoleLinks *links);

/*
 * Ask the members on other servers about the name of a role. Returns a list of RpRoleAnswer *,
 * which lacks the members that nobody reaches.
 */
List *rp_members_ask_role(RpRoleLinks *links, const char *name);

/* Answer another member's request P2P_COMPARE_ROLE or P2P_COMPARE_OWN_ROLE. */
void rp_serve_role(RpNode *node, const P2pCompare *request, StringInfo reply);

#endif /* RP_SCHEMA_ROLES_ASK_MEMBERS_H */
