/*
 * roles.h
 *	  Gives a joining node the roles of the group, and the properties of the sponsor's database.
 */
#ifndef RP_JOIN_SCHEMA_ROLES_H
#define RP_JOIN_SCHEMA_ROLES_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Copy the roles and the database's owner, privileges and settings from the sponsor, in a separate
 * transaction. Does nothing if replp2p.apply_ddl is off, and copies only the settings of the
 * database if replp2p.replicate_roles is. The function is idempotent.
 */
void rp_join_roles_copy(RpJoin *join);
/* Forget what a later attempt would have to take back. Call this in the last write of the copy. */
void rp_join_roles_keep(void);

/* Create the missing roles of the sponsor, except for some names: String *. In a write. */
void rp_join_roles_add(RpJoin *join, const List *except);
/* Return whether the group has given the name of a role to another role, unlike this server. */
bool rp_join_roles_are_reused(RpJoin *join);

/* ERROR if an ordinary role owns objects at the sponsor, and a superuser has its name here. */
void rp_join_owners_check(RpJoin *join);

#endif /* RP_JOIN_SCHEMA_ROLES_H */
