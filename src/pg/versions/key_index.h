/*
 * key_index.h
 *	  What apply remembers about keys besides the rows themselves: tombstones, the truncate
 *	  versions of tables, and the versions of rows that a join copied.
 */
#ifndef RP_KEYINDEX_H
#define RP_KEYINDEX_H

#include "node/shmem.h"
#include "node/slot_version.h"
#include "rows/log_pass.h"
#include "rows/relation.h"

/* Create the empty index. Call once in a worker. */
void rp_keyindex_init(RpNode *node);

/*
 * Remember a delete, or with is_row the version of a copied row. For each key, the greatest version
 * is kept.
 */
void rp_keyindex_put(RpKeyHash key, const RpSlotVersion *version, bool is_row);
/* Remember a truncate of table. The greatest version is kept. */
void rp_keyindex_put_truncate(Oid table, const RpSlotVersion *version);

/*
 * Note a delete or truncate of the transaction that is being applied. rp_keyindex_commit() puts it
 * into the index after the commit; rp_keyindex_abort() forgets it.
 */
void rp_keyindex_delete(RpKeyHash key, const RpSlotVersion *version);
void rp_keyindex_truncate(Oid table, const RpSlotVersion *version);
/*
 * Raises no error. If memory runs out, the worker exits, and its next start builds the index from
 * the logs.
 */
void rp_keyindex_commit(void);
void rp_keyindex_abort(void);

/*
 * Return the greater of the key's tombstone and the last truncate of its table. False: there is
 * neither.
 */
bool rp_keyindex_tombstone(Oid table, RpKeyHash key, RpSlotVersion *version);
/*
 * Return the version of a key, whether it is a tombstone or that of a row. Other functions tell
 * them apart, but former keys (rows/keys.h) need no distinction. False: there is none.
 */
bool rp_keyindex_any(RpKeyHash key, RpSlotVersion *version);
/* Return whether the index may have versions of copied rows. */
bool rp_keyindex_has_rows(void);
/* Return the version of a copied row. False: it is older than everything. */
bool rp_keyindex_copied_row(RpKeyHash key, RpSlotVersion *version);

/*
 * Note that ALTER TABLE has rewritten all rows of a table under this xid. Like the versions of
 * copied rows, their versions are then in the key index. The caller adds them to it.
 */
void rp_keyindex_rewritten(Oid table, TransactionId xid);
/* Forget all rewritten tables, before they are noted again. */
void rp_keyindex_rewritten_forget(void);
/* Return whether the table was rewritten under this xid. */
bool rp_keyindex_is_rewritten(Oid table, TransactionId xid);

/*
 * Put one item of a log (rows/log_pass.h) into the index: deletes, truncates and changes of keys.
 * For transactions up to copied_seq, also the versions of rows. Call in a transaction.
 */
void rp_keyindex_visit(const RpPassItem *item, uint64 copied_seq);

/*
 * Return whether transaction seq of the member in slot inserted or updated the row of key. Reads
 * the change log; false if the log no longer has the transaction. Call in a transaction.
 */
bool rp_keyindex_wrote(int slot, uint64 seq, RpKeyHash key);

/* Forget what is stable. stable_by_slot is the stable vector. */
void rp_keyindex_sweep(const uint64 *stable_by_slot, int nslots);
/* Compare by (stamp, node id, epoch, seq). Return less than, equal to or greater than 0. */
int rp_slot_version_compare(const RpSlotVersion *a, const RpSlotVersion *b);

#endif /* RP_KEYINDEX_H */
