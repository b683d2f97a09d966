/*
 * renew.h
 *	  Brings tables with pieces from earlier snapshots to the current snapshot.
 */
#ifndef RP_JOIN_TABLES_RENEW_H
#define RP_JOIN_TABLES_RENEW_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Bring each table that has pieces from an earlier snapshot to the sponsor's current snapshot. Uses
 * one transaction for each table.
 */
void rp_join_renew(RpJoin *join);

#endif /* RP_JOIN_TABLES_RENEW_H */
