/*
 * write.h
 *	  Transactions in which a join writes to this database.
 */
#ifndef RP_JOIN_WRITE_H
#define RP_JOIN_WRITE_H

#include "postgres.h"

#include "access/xact.h"
#include "replication/origin.h"

#include "transfer/donor_session.h"

/*
 * Begin and commit a transaction of the join. Comments say "in a write" of functions that must be
 * called between these two. ERROR if the node is no longer joining. After any ERROR, the caller
 * must abort the transaction and reset replorigin_session_origin.
 */
void rp_join_write_begin(RpJoin *join);
void rp_join_write_commit(RpJoin *join);
/* Put the xids of this transaction into the version index, and flush the index. */
void rp_join_versions_enter(void);

/* For assertions: return whether this process is in a write. */
static inline bool
rp_join_is_writing(void)
{
	return IsTransactionState() && replorigin_session_origin == RP_COPY_ORIGIN;
}

#endif /* RP_JOIN_WRITE_H */
