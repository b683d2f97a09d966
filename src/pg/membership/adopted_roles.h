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

/* What that setting says. */
typedef enum RpAdoption
{
	RP_ADOPTION_NONE,   /* no setting: the first command that needs the role adopts it */
	RP_ADOPTION_OFF,    /* an administrator keeps the role out */
	RP_ADOPTION_ON,     /* an administrator has adopted it, but other nodes may lack it */
	RP_ADOPTION_GROUP,  /* it is adopted, and all nodes have it */
	RP_ADOPTION_DROPPED /* the group has dropped it: schema/roles/dropped_roles.c */
} RpAdoption;

/* Return what that setting says for a role in this database. This runs no query. */
RpAdoption rp_role_adoption(Oid role);
/* Return whether a role is adopted, or a command that needs it may adopt it. */
bool rp_role_can_be_adopted(Oid role);

/*
 * Return whether the role is adopted in this database, which allows commands from other nodes to
 * alter it. Call all functions of this header in a transaction.
 */
bool rp_role_is_adopted(Oid role);
/* Return whether a database has marked the role as adopted. This needs no extension here. */
bool rp_role_is_marked(Oid database, Oid role);
/* Return whether the role is one for peers: see replp2p._is_peer_role(). */
bool rp_role_is_for_peers(Oid role);
/*
 * Return whether the role is adopted in another database of this server that is a node of the same
 * group.
 */
bool rp_role_is_adopted_beside(RpNode *node, Oid role);
/*
 * Mark the role as adopted, so that commands from other nodes may alter it. The setting is stored
 * for this database, and for the group's other nodes on this server. If node is NULL, it is stored
 * only for this database.
 */
void rp_role_adopt(RpNode *node, Oid role);
/* Store a setting for the role in the same databases as rp_role_adopt(). value = NULL removes it.
 */
void rp_role_setting_store(RpNode *node, Oid role, char *name, char *value);
/* Return such a setting of a role, palloc'd, or NULL. */
char *rp_role_setting_get(Oid role, const char *name);
/* Return the group's other nodes on this server, as RpNode *. node may be NULL. */
List *rp_nodes_beside(const RpNode *node);
/*
 * Mark all roles that this database needs (replp2p._needed_roles()) as adopted, and list them in a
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
