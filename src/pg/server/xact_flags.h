/*
 * xact_flags.h
 *	  Reads and changes the flags of the current transaction.
 */
#ifndef RP_SERVER_XACT_FLAGS_H
#define RP_SERVER_XACT_FLAGS_H

#include "postgres.h"

/* Return whether this transaction has used a temporary object. */
bool rp_xact_used_temporary(void);
/* Return whether this transaction has taken an ACCESS EXCLUSIVE lock on a relation. */
bool rp_xact_locked_exclusively(void);

/* Do now what ON COMMIT says for temporary tables. Call this in XACT_EVENT_PRE_COMMIT. */
void rp_on_commit_run(void);
/* Keep the server from emptying those tables again. Call this at the end of the same event. */
void rp_on_commit_skip(void);

#endif /* RP_SERVER_XACT_FLAGS_H */
