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
#include "versions/log_pass.h"

#include "p2p_vector.h"

/*
 * The callback of rp_changed_keys_visit(). `key` is a row of the table in which only the key
 * columns are set, and all others are NULL. rp_changed_rows_visit() passes complete rows instead.
 */
typedef void (*RpChangedKeyVisit)(TupleTableSlot *key, void *arg);

/*
 * Call `visit` for the key of each row of table relid that was inserted, updated or deleted between
 * the vectors `after` (exclusive) and `upto` (inclusive). If an update has changed the key, visit
 * gets both keys. It can get a key several times. Returns false if the changed keys cannot be
 * determined, because the table was truncated or has no key, or because a change log does not reach
 * back far enough. Unless `answer` is NULL, keepalives are sent on it to the waiting peer.
 */
bool rp_changed_keys_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
						   RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg);
/* Like rp_changed_keys_visit(), but only for the keys that an insert or an update has created. */
bool rp_inserted_keys_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
							RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg);

/*
 * Like rp_changed_keys_visit(), but for a relation without a key. `visit` gets each old and each
 * new row with all its values. Returns false if rows may also have changed without being logged as
 * rows, for example by a schema change such as REFRESH.
 */
bool rp_changed_rows_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
						   RpChangedKeyVisit visit, void *arg);
/* Like rp_changed_rows_visit(), but return false at an update or a delete. */
bool rp_appended_rows_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
							RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg);
/*
 * Read the transactions between the vectors `after` (exclusive) and `upto` (inclusive) from the
 * change logs of all origins, and pass their contents to `visit`. Returns false if some of the
 * transactions have been trimmed, or if visit has stopped the scan. Unless `answer` is NULL,
 * keepalives are sent on it to the waiting peer.
 */
bool rp_changes_visit(RpNode *node, const P2pVector *after, const P2pVector *upto,
					  RpCopyAnswer *answer, RpPassVisit visit, void *arg);
/*
 * Return whether a change of replp2p.schema_log is a command that can change neither a table nor
 * its rows, such as a change of a password.
 */
bool rp_logged_command_spares_rows(const RpPassItem *item);

#endif /* RP_TRANSFER_CHANGED_KEYS_H */
