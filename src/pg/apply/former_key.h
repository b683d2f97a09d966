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
 * Apply a change, as the table's owner. Its new row is in open->incoming, and its old one, if it
 * has sent any, in open->old.
 */
void rp_former_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag, bool has_old);

#endif /* RP_APPLY_FORMER_KEY_H */
