/*
 * new_keys.h
 *	  Compares the keys that apply has inserted with the local deletes, once for a commit.
 */
#ifndef RP_VERSIONS_NEW_KEYS_H
#define RP_VERSIONS_NEW_KEYS_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Note that apply has put a key into its table's unique index, where it had no row. This replaces
 * rp_apply_deletes_catch_up() if txn->writes_first is set. Can raise the ERROR of
 * rp_new_keys_check().
 */
void rp_new_key_note(RpApplyTransaction *txn, Oid table, RpKeyHash key);
/*
 * Wait until the key index has all local deletes from the tables of the noted keys, and forget
 * these keys. If a transaction had not seen the delete of its key, set txn->met_conflict and raise
 * an ERROR. Call this before the commit.
 */
void rp_new_keys_check(RpApplyTransaction *txn);
/* Forget the noted keys. Call after an abort. */
void rp_new_keys_abort(void);

#endif /* RP_VERSIONS_NEW_KEYS_H */
