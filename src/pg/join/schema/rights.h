/*
 * rights.h
 *	  Gives the objects that pg_dump does not create the owners and privileges of the sponsor.
 */
#ifndef RP_JOIN_SCHEMA_RIGHTS_H
#define RP_JOIN_SCHEMA_RIGHTS_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Change those objects that exist by now. rights is the sponsor's answer to P2P_COPY_RIGHTS. Call
 * this in a write, when all extensions exist. ERROR if an ordinary role owns an object of an
 * extension at the sponsor, unless the same version has it here.
 */
void rp_join_rights_take(const RpJoinRows *rights);

#endif /* RP_JOIN_SCHEMA_RIGHTS_H */
