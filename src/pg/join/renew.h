/*
 * renew.h
 *	  Brings tables with pieces from earlier snapshots to the current snapshot.
 */
#ifndef RP_JOIN_RENEW_H
#define RP_JOIN_RENEW_H

#include "postgres.h"

#include "transfer/donor_session.h"

/* Bring all such tables to the current snapshot. */
void rp_join_renew(RpJoin *join);

#endif /* RP_JOIN_RENEW_H */
