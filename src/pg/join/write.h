/*
 * write.h
 *	  Transactions in which a join writes to this database.
 */
#ifndef RP_JOIN_WRITE_H
#define RP_JOIN_WRITE_H

#include "postgres.h"

#include "access/xact.h"
#include "replication/origin.h"

#include "server/compat_origins.h"
#include "transfer/donor_session.h"

/*
 * Begin a transaction in which the join writes to this database. Capture does not send its changes
 * to other nodes. Comments say "in a write" for code that runs between this call and
 * rp_join_write_commit(). Raises an ERROR if the node is no longer joining. After any ERROR in the
 * transaction, the caller must abort it and reset replorigin_session_origin.
 */
void rp_join_write_begin(RpJoin *join);

/*
 * Commit the transaction that rp_join_write_begin() has begun, and switch to the memory context
 * join->memory.
 */
void rp_join_write_commit(RpJoin *join);

/*
 * Make one transaction of all writes until its commit or abort. Meanwhile, the two functions above
 * neither begin nor commit one.
 */
void rp_join_one_write_begin(RpJoin *join);
void rp_join_one_write_commit(RpJoin *join);
void rp_join_one_write_abort(RpJoin *join);

/*
 * Mark the rows of this transaction and its subtransactions as copied, by entering their xids into
 * the version index. Flushes the index. rp_join_write_commit() calls this function itself.
 */
void rp_join_versions_enter(void);

/*
 * Return whether this process is between rp_join_write_begin() and rp_join_write_commit(). Meant
 * for assertions.
 */
static inline bool
rp_join_is_writing(void)
{
	return IsTransactionState() && replorigin_session_origin == RP_COPY_ORIGIN;
}

#endif /* RP_JOIN_WRITE_H */
