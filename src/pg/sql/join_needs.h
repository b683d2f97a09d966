/*
 * join_needs.h
 *	  The checks of preflight() that compare what a join needs with what both servers have.
 */
#ifndef RP_SQL_JOIN_NEEDS_H
#define RP_SQL_JOIN_NEEDS_H

#include "postgres.h"

#include "health/findings.h"
#include "join/worker/fit.h"

/* Add findings if the lock table of this server is too small for the join. */
void rp_find_join_locks(RpFindings *out, const RpSponsorSize *size);
/* Add a finding if the disk of this database is too small for the copy. */
void rp_find_join_disk(RpFindings *out, const RpSponsorSize *size);
/* Add findings for what the sponsor's server lacks. */
void rp_find_sponsor_needs(RpFindings *out, const RpSponsorSize *size);

#endif /* RP_SQL_JOIN_NEEDS_H */
