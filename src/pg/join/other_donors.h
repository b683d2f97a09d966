/*
 * other_donors.h
 *	  Copies tables from other members, too, not only from the sponsor.
 *
 * "In a write" means between rp_join_write_begin() and rp_join_write_commit() (write.h).
 */
#ifndef RP_JOIN_OTHER_DONORS_H
#define RP_JOIN_OTHER_DONORS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/*
 * Read which of the sponsor's tables can be copied from any member. Call this before the first
 * snapshot is taken.
 */
void rp_join_donors_begin(RpJoin *join);
/*
 * Open sessions with other donors, and take their snapshots. Call this before the sponsor's
 * snapshot is taken.
 */
void rp_join_donors_open(RpJoin *join);
/* Return whether the sponsor's snapshot covers those of all other donors. */
bool rp_join_donors_covered(RpJoin *join);
/*
 * Remove donors whose snapshot the sponsor's snapshot does not cover, and donors that are far
 * behind the sponsor.
 */
void rp_join_donors_drop_ahead(RpJoin *join);
/* Distribute the sponsor's tables (RpJoinTable) among all donors. In a write. */
void rp_join_donors_assign(RpJoin *join, List *tables);
/*
 * Continue the plan of an earlier attempt. Tables whose donor is not available any more are
 * assigned to the sponsor. In a write.
 */
void rp_join_donors_resume(RpJoin *join);
/* Publish the donors in shared memory, for the copiers and the view stat_join. */
void rp_join_donors_show(RpJoin *join);
/* Close the sessions with the other donors. All their pieces must be copied. */
void rp_join_donors_close(RpJoin *join);

#endif /* RP_JOIN_OTHER_DONORS_H */
