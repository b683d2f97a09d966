/*
 * changed_keys.h
 *	  Finds the rows of a table that the transactions between two version vectors have changed.
 */
#ifndef RP_TRANSFER_CHANGED_KEYS_H
#define RP_TRANSFER_CHANGED_KEYS_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "link/answer.h"
#include "node/shmem.h"
#include "rows/log_pass.h"

#include "p2p_vector.h"

/* Called with a row of the table in which only the key columns are set. The others are NULL. */
typedef void (*RpChangedKeyVisit)(TupleTableSlot *key, void *arg);

/*
 * Call visit for the keys of all rows that the transactions after `after` and up to `upto` have
 * inserted, updated or deleted. If an update has changed the key, visit gets both keys. It can get
 * a key several times. Returns false if the changes cannot be described by keys: the table was
 * truncated or has no key, or a change log does not reach back far enough. answer: used to send
 * keepalives to a waiting peer; may be NULL.
 */
bool rp_changed_keys_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
						   RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg);
/*
 * Like rp_changed_keys_visit(), for a relation without a key: visit gets each old and new row with
 * all its values. Returns false if the rows may have changed in another way, for example by a
 * schema change such as REFRESH.
 */
bool rp_changed_rows_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
						   RpChangedKeyVisit visit, void *arg);
/*
 * Visit the transactions between the two vectors in all change logs. Returns false if some have
 * been trimmed, or if visit has stopped the scan. answer: as for rp_changed_keys_visit().
 */
bool rp_changes_visit(RpNode *node, const P2pVector *after, const P2pVector *upto,
					  RpCopyAnswer *answer, RpPassVisit visit, void *arg);

#endif /* RP_TRANSFER_CHANGED_KEYS_H */
