/*
 * other_donors.h
 *	  Copies tables from other members, too, not only from the sponsor.
 */
#ifndef RP_JOIN_TABLES_OTHER_DONORS_H
#define RP_JOIN_TABLES_OTHER_DONORS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/*
 * Ask the sponsor which of its tables can be copied from any member, and store the answer in
 * join->facts. Call this before the first snapshot is taken.
 */
void rp_join_donors_begin(RpJoin *join);

/*
 * Open sessions with donors other than the sponsor, take their snapshots, and list them in
 * join->others. Call this before the sponsor's snapshot is taken.
 */
void rp_join_donors_open(RpJoin *join);

/*
 * Return whether the sponsor's snapshot contains every transaction that the snapshots of the other
 * donors contain.
 */
bool rp_join_donors_covered(RpJoin *join);

/*
 * Stop using each donor whose snapshot is ahead of the sponsor's snapshot, or far behind it. Closes
 * the donor's session, and removes it from join->others.
 */
void rp_join_donors_drop_ahead(RpJoin *join);

/*
 * Choose the donor from which each table is copied. tables is the result of rp_join_tables(). Call
 * this between rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_donors_assign(RpJoin *join, List *tables);

/*
 * Check the donors that an earlier attempt to join has chosen. Tables whose donor is no longer
 * available are assigned to the sponsor. Call this between rp_join_write_begin() and
 * rp_join_write_commit().
 */
void rp_join_donors_resume(RpJoin *join);

/* Publish the donors in shared memory, for the copiers and the view stat_join. */
void rp_join_donors_show(RpJoin *join);

/*
 * Close the sessions with all donors except the sponsor. Call this only after all pieces from these
 * donors are copied.
 */
void rp_join_donors_close(RpJoin *join);

#endif /* RP_JOIN_TABLES_OTHER_DONORS_H */
