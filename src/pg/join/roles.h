/*
 * roles.h
 *	  Gives a joining node the roles of the group, and the properties of the sponsor's database.
 */
#ifndef RP_JOIN_ROLES_H
#define RP_JOIN_ROLES_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Copy the roles and the properties of the database in a separate transaction, unless the settings
 * of this node forbid it. Idempotent.
 */
void rp_join_roles(RpJoin *join);

#endif /* RP_JOIN_ROLES_H */
