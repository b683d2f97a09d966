/*
 * transaction.h
 *	  The local transaction in which apply works, and its replication origin.
 */
#ifndef RP_ROWS_TRANSACTION_H
#define RP_ROWS_TRANSACTION_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "node/slot_version.h"
#include "rows/apply_mode.h"
#include "rows/relation.h"
#include "wal/commit_group_note.h"

/* The origin's transaction that is being applied, with apply's state for it. */
typedef struct RpApplyTransaction
{
	RpNode *node;
	RpApplyMode mode;
	RpSlotVersion slot_version; /* the transaction's version: the origin's slot, seq and stamp */
	P2pVersion version;         /* slot_version with the origin in place of its slot */
	const P2pVector *deps;
	uint32 item;      /* number of the current change in the transaction, from 1 */
	uint32 step;      /* position of the current operation in the transaction (versions/step.h) */
	bool second_half; /* an update has changed the key, and apply is now inserting the new key */
	P2pInsertKind insert_kind;    /* of the current change: see p2p_body.h */
	List *opened;                 /* the tables that are open (RpOpenRelation *) */
	MemoryContext change_context; /* reset after each change */
	uint64 changes;
	uint64 conflicts;
	bool membership_changed;
	/* a schema change was applied since the last rp_stream_tables_changed() (apply/group/commit.c)
	 */
	bool schema_changed;
	bool is_migration; /* the transaction has applied a schema change */
	List *revalued; /* OIDs of the tables in which the transaction has set values of a new column */
	bool complete;  /* all changes are applied, so deferrable constraints are checked, too */
	/*
	 * A row is written without a lookup, and the indexes or versions/new_keys.h report a conflict.
	 * The attempt then fails with met_conflict, so that no subscriber gets that row.
	 */
	bool writes_first;
	bool stores_runs; /* the same for many inserts at once (apply/write/run.h) */
	bool met_conflict;
	uint32 streak; /* number of consecutive inserts into the table streak_of */
	const RpOpenRelation *streak_of;
	/*
	 * Buffered inserts are being stored (apply/write/run.h), so an error is not caused by the last
	 * change that was read.
	 */
	bool storing_run;
	/*
	 * The transactions that share this local commit so far, including this one. NULL if the commit
	 * is not a commit group.
	 */
	const RpCommitGroupNote *commit_group;
	/* in a parallel worker: the key of the last change; zero in a table without a key */
	RpKeyHash key_hash;
	/* the change also stands for skipped updates, or could miss some (apply/group/commit_group.c)
	 */
	bool supersedes;
} RpApplyTransaction;

/* Return what the mode of a transaction allows. */
static inline const RpApplyRules *
rp_apply_may(const RpApplyTransaction *txn)
{
	return &rp_apply_rules[txn->mode];
}

/*
 * Switch the session to the replication origin of the member in slot. The next
 * rp_apply_origin_commit() records seq and stamp as the origin's progress. This also makes now()
 * return stamp.
 */
void rp_apply_origin_set(RpNode *node, int slot, uint64 seq, P2pStamp stamp);
/*
 * Write rows as after rp_apply_origin_set(), but leave the replication origin to other processes.
 * Call that function before the commit, or rp_apply_origin_forget() before any abort.
 */
void rp_apply_origin_set_for_rows(RpNode *node, int slot, P2pStamp stamp);
/* Detach this session from its replication origin, so that the origin can be dropped. */
void rp_apply_origin_release(void);
/*
 * Commit the current transaction. If rp_apply_origin_set() was called, the commit records its seq
 * and stamp as the progress of the replication origin.
 */
void rp_apply_origin_commit(void);
/*
 * Unset the session's replication origin. Call this before an abort, which could otherwise record
 * the seq as the origin's progress.
 */
void rp_apply_origin_forget(void);
/*
 * Raise an ERROR unless the mode of txn may do anything. txn is then retried alone, once it is
 * complete. Call this before waiting for a client. Also call it before changing state in memory
 * that the abort of a subtransaction would not restore.
 */
void rp_apply_require_alone(const RpApplyTransaction *txn);
/* Raise an ERROR, because a row was written that must not be there. The retry looks first. */
[[noreturn]] void rp_apply_undo_write(RpApplyTransaction *txn);

#endif /* RP_ROWS_TRANSACTION_H */
