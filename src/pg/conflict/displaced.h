/*
 * displaced.h
 *	  Displaced rows: live rows that are kept out of their table because a greater row has the same
 *	  value in a second unique index (unique.c), or because their parent is missing (orphans.c).
 *	  Shared by displaced.c (the tables), displaced_filters.c (what is in memory), displaced_notes.c
 *	  (local writes), displaced_due.c (which rows a write concerns) and displaced_follow.c (bringing
 *	  rows back).
 *
 * Only apply calls these functions, in a transaction unless the comment says otherwise.
 *
 * To "judge" a row means to compare it with the rows in the table that conflict with it, and to
 * decide whether it belongs in the table or is displaced.
 */
#ifndef RP_DISPLACED_H
#define RP_DISPLACED_H

#include "conflict/displaced_filters.h"
#include "node/progress/progress.h"
#include "node/slot_version.h"
#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * Read from replp2p.displaced_rows which tables and keys have displaced rows, and keep that in
 * memory. Call once, before apply reads this node's own log.
 */
void rp_displaced_load(RpNode *node);
/*
 * Return whether writes in the log of the member in slot can supersede displaced rows, so that
 * apply must look for them. That is true for this node, and for the sponsor from which a join
 * copied displaced rows.
 */
bool rp_displaced_follows(int slot);
/*
 * Prevent versions from being dropped as stable until displaced_follow.c has checked which
 * displaced rows can return to their tables.
 */
void rp_displaced_hold(RpNode *node);

/* Why a row is displaced, as the view replp2p.displaced shows it. */
typedef struct RpDisplacer
{
	Datum key;               /* jsonb: of the greater row, or the value of the missing parent */
	RpKeyHash hash;          /* changes if the rest does */
	RpSlotVersion version;   /* of the greater row */
	const char *foreign_key; /* the name of the constraint whose parent is missing, or NULL */
	bool has_stand_in;
} RpDisplacer;

/* Describe the greater row that has a unique value. Call as the table's owner. */
RpDisplacer rp_displacer_of(RpOpenRelation *open, TupleTableSlot *row,
							const RpSlotVersion *version);
/*
 * Store row and its version in replp2p.displaced_rows, replacing any displaced row with the same
 * key. If row is in its table, the caller must delete it there. Call as the table's owner.
 */
void rp_displaced_put(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
					  const RpSlotVersion *version, const RpDisplacer *by);
/*
 * Store the version of row, which is in its table and displaces other rows, in
 * replp2p.displacing_rows. With this "pin", the row stays comparable after its version has been
 * dropped as stable everywhere else.
 */
void rp_displaced_pin(RpOpenRelation *open, TupleTableSlot *row, const RpSlotVersion *version);
/*
 * Replace the version in the pin of row (rp_displaced_pin) by version. Does nothing if the row has
 * no pin.
 */
void rp_displaced_pin_renew(RpOpenRelation *open, TupleTableSlot *row,
							const RpSlotVersion *version);
/*
 * Set *version to the version that rp_displaced_pin() has stored for the key of row. Return false
 * if the key has no pin.
 */
bool rp_displaced_pin_find(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version);
/*
 * Compute the key hashes of a table's displaced rows and pins again. Call after the table has got
 * another key, or a key column has got another type.
 */
void rp_displaced_rekey(Oid relid);
/*
 * Apply a TRUNCATE of txn to the displaced rows of the table: delete those whose version is not
 * greater than that of txn.
 */
void rp_displaced_truncate(RpApplyTransaction *txn, Oid relid);

/* A row of replp2p.displaced_rows, without its values. */
typedef struct RpDisplacedRow
{
	RpKeyHash hash;
	RpSlotVersion version;
	/* key and version of the displacing row that the view replp2p.displaced shows */
	RpKeyHash by_hash;
	RpSlotVersion by_version;
	bool has_stand_in;
	int known_slot; /* the node that displaced the row: this node, or the sponsor of its join */
	/* the node in known_slot knew its own writes up to this seq when it displaced the row */
	uint64 known_seq;
} RpDisplacedRow;

/*
 * Return up to limit displaced rows of a table (RpDisplacedRow *), in descending order of version.
 * To get the next rows, pass the last returned row as `after`. If `after` is NULL, the list begins
 * with the greatest version. The result is allocated in CurrentMemoryContext.
 */
List *rp_displaced_list(Oid relid, const RpDisplacedRow *after, int limit);
/* The same for the row whose key has this hash. NIL: there is none. */
List *rp_displaced_get(Oid relid, RpKeyHash hash);
/* Decode the values of a listed row into `out`, in CurrentMemoryContext. ERROR if it is gone. */
void rp_displaced_read(RpOpenRelation *open, const RpDisplacedRow *row, TupleTableSlot *out);
/* Delete the displaced row whose key has this hash from replp2p.displaced_rows. */
void rp_displaced_forget(Oid relid, RpKeyHash hash);
/*
 * Delete the displaced row whose key has this hash, if a client's write with the given version
 * supersedes the row. If hash is NULL, check all displaced rows of the table. A write supersedes a
 * row if the write has the greater version, and was not yet known when the row was displaced
 * (rp_displaced_is_news).
 */
void rp_displaced_forget_older(Oid relid, const RpKeyHash *hash, const RpSlotVersion *version);
/*
 * Return whether a client's write with the given version was still unknown to apply when row was
 * displaced.
 */
bool rp_displaced_is_news(const RpDisplacedRow *row, const RpSlotVersion *version);
/* Record why a row is displaced now, if the view replp2p.displaced shows another reason. */
void rp_displaced_set_by(RpOpenRelation *open, const RpDisplacedRow *row, const RpDisplacer *by);
/*
 * Call load(relid) in a subtransaction, and turn an error into a warning. `what` names the loaded
 * data in the warning. Apply uses this when it starts, so that no table and no code of its owner
 * can keep it from starting.
 */
void rp_displaced_try(Oid relid, void (*load)(Oid relid), const char *what);
/*
 * Open a table for writing, by its OID instead of an origin's description. Return NULL if the table
 * was dropped, or has no key any more. The lock is kept until the transaction ends.
 */
RpOpenRelation *rp_displaced_open(Oid relid);
/* Like rp_displaced_open(), but also opens a table without a key. */
RpOpenRelation *rp_displaced_open_any(Oid relid);
/*
 * Return a map for reading (rp_relation_map_for_reading) that describes the key of a local table.
 * Return NULL if the table was dropped or has no key. Takes no lock, because apply calls this when
 * it starts.
 */
RpRelationMap *rp_displaced_map(Oid relid);
/* Delete the pins (rp_displaced_pin) of a table, except for the keys (RpKeyHash) in `used`. */
void rp_displaced_unpin(Oid relid, HTAB *used);

/*
 * Look up the displaced row with the given key. If there is one, set *version, decode the row into
 * the virtual slot out, and return true.
 */
bool rp_displaced_find(RpOpenRelation *open, TupleTableSlot *key, RpSlotVersion *version,
					   TupleTableSlot *out);
/*
 * Delete the displaced row with the given key, if there is one. Call when a greater version of the
 * key was applied.
 */
void rp_displaced_drop(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key);

#endif /* RP_DISPLACED_H */
