/*
 * discard.h
 *	  Writes that run although the node refuses them, because they will be rolled back.
 */
#ifndef RP_MEMBERSHIP_DISCARD_H
#define RP_MEMBERSHIP_DISCARD_H

#include "postgres.h"

/* Let the current subtransaction be discarded in place of a refusal. */
void rp_discard_begin(void);
/* Return whether that holds now. */
bool rp_may_discard(void);

/*
 * Call this before a refusal. If it returns true, the caller lets the statement run, and the
 * subtransaction will be rolled back.
 */
bool rp_discard_instead(void);
/* Return whether rp_discard_instead() has returned true in this subtransaction. */
bool rp_is_discarding(void);

/* Call this before the subtransaction ends. It must be rolled back if it is discarding. */
void rp_discard_end(void);

/* Return whether this transaction has discarded a subtransaction. */
bool rp_xact_has_discarded(void);
/* Return whether it has done so, and has kept no other write. */
bool rp_xact_has_discarded_all(void);
/* Call this at the end of each transaction. */
void rp_discard_forget(void);

#endif /* RP_MEMBERSHIP_DISCARD_H */
