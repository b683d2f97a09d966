/*
 * log_pass.h
 *	  Reads the change log of one member item by item, to index its contents. Used by
 *	  versions/key_index.c, versions/own_log.c, conflict/indexes.c and others.
 */
#ifndef RP_LOGPASS_H
#define RP_LOGPASS_H

#include "node/shmem.h"
#include "node/slot_version.h"
#include "rows/relation.h"

typedef struct RpLogPass RpLogPass;

/* A table as the current body describes it. */
typedef struct RpPassTable RpPassTable;

/* One change. Valid until the visit returns. */
typedef struct RpPassItem
{
	P2pTag tag;                 /* INSERT, UPDATE, DELETE or TRUNCATE */
	uint32 number;              /* within its transaction, from 1: see step.h */
	RpSlotVersion version;      /* of its transaction */
	const P2pVector *deps;      /* of its transaction */
	RpPassTable *table;         /* INSERT, UPDATE, DELETE */
	const P2pValue *old_values; /* NULL if there are none */
	const P2pValue *new_values;
	int ntables; /* TRUNCATE */
	RpPassTable **tables;
} RpPassItem;

/*
 * Called for each item, in a memory context that is reset afterwards. Returns false to end the
 * pass.
 */
typedef bool (*RpPassVisit)(const RpPassItem *item, void *arg);

/*
 * Visit the items of a member's log after after_seq and up to limit_seq. Returns the last seq that
 * was read completely. Trimmed transactions are left out, since they are stable. Must be called in
 * a transaction.
 */
uint64 rp_log_pass(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
				   void *arg);
/*
 * Like rp_log_pass(), but also reads segments that were trimmed and kept. Returns false if
 * transactions are missing nevertheless, or the visitor has ended the pass.
 */
bool rp_log_pass_whole(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
					   RpPassVisit visit, void *arg);
/*
 * Visit the items of one transaction. Returns false if the log does not contain it, or not any
 * more.
 */
bool rp_log_pass_one(RpNode *node, int slot, uint64 seq, RpPassVisit visit, void *arg);

/*
 * Begin a pass that stays open, and continue it up to limit_seq. The pass and its file belong to
 * the CurrentMemoryContext of rp_pass_begin. After an ERROR in rp_pass_run the pass is unusable.
 */
RpLogPass *rp_pass_begin(RpNode *node, int slot, uint64 after_seq, RpPassVisit visit, void *arg);
uint64 rp_pass_run(RpLogPass *pass, uint64 limit_seq);
/* Like rp_pass_run(), but limit_seq need not be the last seq of its batch. */
uint64 rp_pass_run_to(RpLogPass *pass, uint64 limit_seq);

/*
 * Called for each table description in a log, with a transaction that uses it. Returns how the
 * table corresponds to the present one, in CurrentMemoryContext: NULL if its schema has not changed
 * since, an empty name if it was dropped.
 */
typedef const RpTranslation *(*RpPassTranslate)(const P2pRelation *described,
												const RpSlotVersion *version,
												const P2pVector *deps);
/* Set by the apply worker (schema/translate.c). NULL: descriptions are taken as they are. */
extern RpPassTranslate rp_pass_translate;

/*
 * Return the OID of the local table, without a lock; InvalidOid if it does not exist any more.
 */
Oid rp_pass_relid(RpPassTable *table);
/* Return the table's map for reading (rp_relation_map_for_reading). */
RpRelationMap *rp_pass_map(RpPassTable *table);

/* The keys of an item. */
typedef struct RpPassKeys
{
	TupleTableSlot *old; /* NULL: no old values */
	TupleTableSlot *new; /* NULL: a delete */
	RpKeyHash old_key;   /* if old */
	RpKeyHash new_key;   /* if new */
	bool moved;          /* an update that changed the key */
} RpPassKeys;

/*
 * Read the key columns of an item, and the columns in `also` (attribute numbers, 0-based; NULL:
 * none). Other columns of the slots are null. Returns false if the table does not exist here any
 * more or has no key, or if another node has sent values that do not fit it.
 */
bool rp_pass_keys(const RpPassItem *item, const Bitmapset *also, RpPassKeys *keys);
/*
 * Read the old or new values of an item as a whole row, until the next call. NULL: they do not fit.
 */
TupleTableSlot *rp_pass_row(const RpPassItem *item, const P2pValue *values);
/* Hash the old or new values of an item: rp_row_values_hash(). Returns false if they do not fit. */
bool rp_pass_values_hash(const RpPassItem *item, const P2pValue *values, RpKeyHash *hash);

#endif /* RP_LOGPASS_H */
