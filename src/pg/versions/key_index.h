/*
 * key_index.h
 *	  What apply remembers about keys besides the rows themselves: tombstones, the truncate
 *	  versions of tables, and the versions of rows that a join copied.
 */
#ifndef RP_KEYINDEX_H
#define RP_KEYINDEX_H

#include "node/shmem.h"
#include "node/slot_version.h"
#include "rows/relation.h"
#include "versions/log_pass.h"

/*
 * Note that the transaction being applied has deleted key. rp_keyindex_commit() puts the tombstone
 * into the key index after the commit.
 */
void rp_keyindex_delete(RpKeyHash key, const RpSlotVersion *version);
/* Like rp_keyindex_delete(), but for a TRUNCATE of table. */
void rp_keyindex_truncate(Oid table, const RpSlotVersion *version);
/*
 * Let lookups find the deletes that were noted so far, although they have not committed. Call this
 * in a commit group, before a transaction of another origin.
 */
void rp_keyindex_reveal(void);
/*
 * Put the deletes and truncates of the transaction that has just committed into the key index.
 * Raises no error. If memory runs out, the worker exits, and its next start builds the index from
 * the logs.
 */
void rp_keyindex_commit(void);
/* Discard the deletes and truncates that were noted for the transaction that has just aborted. */
void rp_keyindex_abort(void);

/*
 * Set *version to the version with which key was last deleted. That is the greater of the key's
 * tombstone and the last TRUNCATE of table. Return false if the key index has neither.
 */
bool rp_keyindex_tombstone(Oid table, RpKeyHash key, RpSlotVersion *version);
/* The same, without the deletes of rp_keyindex_reveal(). */
bool rp_keyindex_committed_tombstone(Oid table, RpKeyHash key, RpSlotVersion *version);
/*
 * Set *version to the greater of the key's tombstone and the version of its copied row. Return
 * false if there is neither. This is for former keys (rows/keys.h), which need no
 * distinction between the two.
 */
bool rp_keyindex_any(RpKeyHash key, RpSlotVersion *version);
/* Return whether the key index may have versions of rows that a join copied. */
bool rp_keyindex_has_rows(void);
/*
 * Set *version to the version of the row with this key that a join copied. Return false if the key
 * index has no such entry. The row then counts as older than every other version.
 */
bool rp_keyindex_copied_row(RpKeyHash key, RpSlotVersion *version);
/* Return whether a transaction has seen all versions from which any copied row was made. */
bool rp_keyindex_rows_are_seen(const RpSlotVersion *by, const P2pVector *deps);

/*
 * Note that ALTER TABLE has rewritten all rows of table under xid. Their xmin then no longer gives
 * their versions, so the versions are looked up in the key index, as for rows that a join copied.
 * The caller must add them to the key index.
 */
void rp_keyindex_rewrite_note(Oid table, TransactionId xid);
/*
 * Forget all calls of rp_keyindex_rewrite_note(). Call this before noting the rewritten tables
 * again.
 */
void rp_keyindex_rewrites_forget(void);
/* Return whether rp_keyindex_rewrite_note() has noted that table was rewritten under xid. */
bool rp_keyindex_is_rewritten(Oid table, TransactionId xid);
/*
 * rp_translate_versions(), for the folders below it; set when the library is loaded. Call it after
 * locking a table, and before reading the version of one of its rows. Otherwise each row of a table
 * that was just rewritten would seem older than everything.
 */
extern void (*rp_keyindex_rewrites_load)(void);

/*
 * Add one change from a log (versions/log_pass.h) to the key index. Deletes, truncates and updates
 * that change a key leave a tombstone. If the change's seq is at most copied_seq, a join has copied
 * its row, and the row's version is stored, too. Call in a transaction.
 */
void rp_keyindex_visit(const RpPassItem *item, uint64 copied_seq);

/*
 * Return whether transaction seq of the member in slot inserted or updated the row of key. Reads
 * the change log; false if the log no longer has the transaction. Call in a transaction.
 */
bool rp_keyindex_wrote(int slot, uint64 seq, RpKeyHash key);

/*
 * Remove the stable entries from the key index. stable_by_slot has the stable seq of each origin,
 * and has nslots elements.
 */
void rp_keyindex_sweep(const uint64 *stable_by_slot, int nslots);
/* Return the seq of an origin up to which the last sweep has removed all versions, or 0. */
uint64 rp_keyindex_swept_seq(int slot);
/*
 * Compare two versions by stamp, then by the origin's node id and epoch, then by seq. Return a
 * number less than, equal to or greater than 0.
 */
int rp_slot_version_compare(const RpSlotVersion *a, const RpSlotVersion *b);

#endif /* RP_KEYINDEX_H */
