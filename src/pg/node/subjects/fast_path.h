/*
 * fast_path.h
 *	  Lets a transaction that only reads skip the subjects in each hook.
 */
#ifndef RP_NODE_SUBJECTS_FAST_PATH_H
#define RP_NODE_SUBJECTS_FAST_PATH_H

#include "postgres.h"

/* The current transaction has only read, and no subject keeps anything for it. */
extern bool rp_on_fast_path;

/* Let all subjects see the rest of the current transaction, and its end. */
static inline void
rp_fast_path_leave(void)
{
	rp_on_fast_path = false;
}

/* Each of these leaves the fast path unless its condition holds, and returns rp_on_fast_path. */

/* The node is active, and all snapshots of the transaction show complete tables. */
bool rp_fast_path_reads(void);
/* The function is built in, and not volatile. */
bool rp_fast_path_calls(Oid function);
/* The transaction has no ID, and its commit empties no temporary table. */
bool rp_fast_path_commits(void);

/* Choose the path of the next transaction, after all subjects have seen the end of this one. */
void rp_fast_path_reset(void);

#endif /* RP_NODE_SUBJECTS_FAST_PATH_H */
