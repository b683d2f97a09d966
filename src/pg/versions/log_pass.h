/*
 * log_pass.h
 *	  Reads the change log of one member item by item, to index its contents. Used by
 *	  versions/key_index.c, versions/own_log.c, conflict/indexes.c and others.
 */
#ifndef RP_VERSIONS_LOG_PASS_H
#define RP_VERSIONS_LOG_PASS_H

#include "node/shmem.h"
#include "node/slot_version.h"
#include "rows/relation.h"

/*
 * A "pass": a reader that goes through one member's change log, and calls a function for each
 * change.
 */
typedef struct RpLogPass RpLogPass;

/*
 * A table as it is described in the batch that a pass is reading. Use rp_pass_relid() and
 * rp_pass_map() to find the local table.
 */
typedef struct RpPassTable RpPassTable;

/* One change in a log, as an RpPassVisit callback gets it. Valid until the callback returns. */
typedef struct RpPassItem
{
	P2pTag tag;                 /* INSERT, UPDATE, DELETE or TRUNCATE */
	uint32 number;              /* number of the change in its transaction, from 1; see step.h */
	RpSlotVersion version;      /* version of the change's transaction */
	uint64 xid;                 /* full xid of that transaction on its origin */
	bool is_led;                /* a leader has committed it */
	const P2pVector *deps;      /* deps of the change's transaction */
	RpPassTable *table;         /* the table of an INSERT, UPDATE or DELETE */
	const P2pValue *old_values; /* the old row; NULL if the change has none */
	const P2pValue *new_values;
	const uint8 *shape; /* of an UPDATE, as in p2p_body.h; NULL if it has none */
	P2pInsertKind insert_kind;
	uint64 read_bytes; /* of the bodies so far that have a single transaction */
	uint64 skipped;    /* changes of earlier transactions that the pass has read, too */
	int ntables;       /* for a TRUNCATE, the number of elements in tables */
	RpPassTable **tables;
} RpPassItem;

/*
 * The callback that gets each change when a log is read. It runs in a memory context that is reset
 * afterwards. It returns false to stop the reading.
 */
typedef bool (*RpPassVisit)(const RpPassItem *item, void *arg);

/*
 * Let the logs count as trimmed up to a stable vector. The schema changes that translate their
 * older transactions are forgotten, so a row could be taken for that of another role's table.
 */
void rp_log_forget(const P2pVector *upto);
/* Return the first seq in a member's log that an index may read; 0 if the log is empty. */
uint64 rp_log_first_seq(RpNode *node, int slot);

/*
 * OIDs of the tables for which apply has left out changes, because code of a user has failed with a
 * transient error, or because they have no map. In TopMemoryContext.
 */
extern List *rp_pass_unread;

/*
 * Call visit for each change in the log of the member in slot, in the transactions after after_seq
 * and up to limit_seq. Return the last seq that was read completely. Trimmed transactions are left
 * out, since they are stable. Call in a transaction.
 */
uint64 rp_log_pass(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
				   void *arg);
/*
 * Like rp_log_pass(), but also read the segments that were trimmed and are still kept on disk.
 * Return false if any transaction in the range is missing, or if visit has returned false.
 */
bool rp_log_pass_whole(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
					   RpPassVisit visit, void *arg);
/*
 * Like rp_log_pass_whole(), but do not translate the tables. This is for transactions that may be
 * stable: the schema changes that they had not seen may be forgotten.
 */
bool rp_log_pass_as_sent(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
						 RpPassVisit visit, void *arg);
/* Like rp_log_pass_as_sent(), but also visit each VALUES, as an item that has only a table. */
bool rp_log_pass_with_values(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
							 RpPassVisit visit, void *arg);
/* Return the stamp of a transaction, or 0 if it is neither in the log nor in a kept segment. */
P2pStamp rp_log_stamp(RpNode *node, int slot, uint64 seq);
/* Like rp_log_pass_as_sent(), but visit just the void changes, which all other passes leave out. */
bool rp_log_pass_void(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
					  void *arg);
/* Do that for the void changes that are still in the tables of this node. */
bool rp_own_voids_visit(RpNode *node, RpPassVisit visit, void *arg);
/*
 * Call visit for each change of transaction seq in the log of the member in slot. Return false if
 * the log does not contain the transaction, or no longer does.
 */
bool rp_log_pass_one(RpNode *node, int slot, uint64 seq, RpPassVisit visit, void *arg);
/* The same, but do not translate the tables, and visit void changes, too. */
bool rp_log_pass_one_as_sent(RpNode *node, int slot, uint64 seq, RpPassVisit visit, void *arg);

/*
 * Open a reader for the log of the member in slot, positioned after after_seq. Unlike with
 * rp_log_pass(), the reader stays open, and each rp_pass_run() continues where the last one
 * stopped. The reader and its file belong to CurrentMemoryContext.
 */
RpLogPass *rp_pass_begin(RpNode *node, int slot, uint64 after_seq, RpPassVisit visit, void *arg);
/*
 * Continue reading up to limit_seq, which must be the last seq of a batch, and call the callback of
 * pass for each change. Return the last seq that was read completely. After an ERROR, pass is
 * unusable.
 */
uint64 rp_pass_run(RpLogPass *pass, uint64 limit_seq);
/* Like rp_pass_run(), but read one batch, or all parts of one transaction. */
uint64 rp_pass_run_batch(RpLogPass *pass);
/* Like rp_pass_run(), but limit_seq need not be the last seq of its batch. */
uint64 rp_pass_run_to(RpLogPass *pass, uint64 limit_seq);

/*
 * A callback that finds out how a table in a log corresponds to the present local table. described
 * is the table's description in the log. version and deps belong to a transaction that uses the
 * description. The result is allocated in CurrentMemoryContext. It is NULL if the table's schema
 * has not changed since, and has an empty name if the table was dropped.
 */
typedef const RpTranslation *(*RpPassTranslate)(const P2pRelation *described,
												const RpSlotVersion *version,
												const P2pVector *deps);
/*
 * The callback that translates each table description when a log is read. It is set when the
 * library is loaded (schema/late_rows/translate.c).
 */
extern RpPassTranslate rp_pass_translate;

/* Return the table that a transaction means by a description, in CurrentMemoryContext. */
RpPassTable *rp_pass_table(const P2pRelation *relation, const RpSlotVersion *version,
						   const P2pVector *deps);
/* The same without a translation. */
RpPassTable *rp_pass_table_as_sent(const P2pRelation *relation);
/* Return that description again. */
const P2pRelation *rp_pass_described(const RpPassTable *table);
/*
 * Return the OID of the local table that corresponds to a table in a log, or InvalidOid if it no
 * longer exists. Takes no lock.
 */
Oid rp_pass_relid(RpPassTable *table);
/*
 * Return the map from a table in a log to the local table, made by rp_relation_map_for_reading().
 */
RpRelationMap *rp_pass_map(RpPassTable *table);

/* The old and the new key of a change, as rp_pass_keys() returns them. */
typedef struct RpPassKeys
{
	TupleTableSlot *old; /* key columns of the old row; NULL if the change has no old row */
	TupleTableSlot *new; /* key columns of the new row; NULL for a delete */
	RpKeyHash old_key;   /* hash of the key in old, if old is not NULL */
	RpKeyHash new_key;   /* hash of the key in new, if new is not NULL */
	bool moved;          /* the change is an update that changed the key */
} RpPassKeys;

/*
 * Decode the key columns of item's old and new row into *keys, and hash them. The columns in `also`
 * (0-based attribute numbers, or NULL) are decoded, too. All other columns of the slots are null.
 * Return false if the table no longer exists here or has no key, or if another node has sent values
 * that do not fit the table.
 */
bool rp_pass_keys(const RpPassItem *item, const Bitmapset *also, RpPassKeys *keys);
/*
 * Decode values, which is item->old_values or item->new_values, as a whole row of the local table.
 * The returned slot is valid until the next call. Return NULL if the values do not fit the table.
 */
TupleTableSlot *rp_pass_row(const RpPassItem *item, const P2pValue *values);
/*
 * Decode values as rp_pass_row() does, and set *hash to rp_row_values_hash() of the row. Return
 * false if the values do not fit the table.
 */
bool rp_pass_values_hash(const RpPassItem *item, const P2pValue *values, RpKeyHash *hash);

#endif /* RP_VERSIONS_LOG_PASS_H */
