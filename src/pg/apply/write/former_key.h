/*
 * former_key.h
 *	  Applies changes that were made while their table had another key.
 */
#ifndef RP_APPLY_FORMER_KEY_H
#define RP_APPLY_FORMER_KEY_H

#include "postgres.h"

#include "p2p_body.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * Apply a change that was made before its table got another key. The new row is in open->incoming.
 * If has_old is true, the old row is in open->old. The caller must have switched to the table's
 * owner.
 */
void rp_former_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag, bool has_old);

#endif /* RP_APPLY_FORMER_KEY_H */
