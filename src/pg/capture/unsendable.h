/*
 * unsendable.h
 *	  Stops capture before a transaction that has a change which cannot be sent.
 */
#ifndef RP_CAPTURE_UNSENDABLE_H
#define RP_CAPTURE_UNSENDABLE_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Note that (sub)transaction xid of transaction `top` has such a change. `what` describes it, as in
 * "a change of table ...", and `why` is the detail of the error.
 */
void rp_unsendable_note(TransactionId top, TransactionId xid, const char *what, const char *why);
/* If a committed transaction has such a change, set RP_FAULT_NO_CAPTURE, and raise an ERROR. */
void rp_unsendable_check(RpNode *node, TransactionId top);

#endif /* RP_CAPTURE_UNSENDABLE_H */
