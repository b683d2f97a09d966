/*
 * transaction.h
 *	  The local transaction in which apply works, and its replication origin.
 */
#ifndef RP_ROWS_TRANSACTION_H
#define RP_ROWS_TRANSACTION_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "node/slot_version.h"
#include "rows/relation.h"
#include "wal/group_note.h"

/* The transaction that is being applied. */
typedef struct RpApplyTransaction
{
	RpNode *node;
	RpSlotVersion slot_version; /* slot, seq, stamp */
	P2pVersion version;         /* the same, with the origin in place of the slot */
	const P2pVector *deps;
	uint32 item;      /* number of the current item, from 1 */
	uint32 step;      /* of the current operation: one of its item's two (rows/step.h) */
	bool second_half; /* a key update, at the insert of the new key */
	List *opened;     /* RpOpenRelation * */
	MemoryContext change_context; /* reset after each change */
	uint64 changes;
	uint64 conflicts;
	bool membership_changed;
	bool schema_changed; /* since the last rp_stream_tables_changed() (apply/commit.c) */
	bool is_migration;   /* it has applied a schema change */
	List *revalued;      /* OIDs of the tables in which it has set values of a new column */
	bool no_wait;        /* ERROR instead of waiting for a local transaction */
	bool complete;       /* all its changes are made, so deferrable constraints count, too */
	bool careful;        /* its last attempt failed: no glances, no runs */
	bool early;          /* some of its parts are missing: it waits only for those */
	uint32 streak;       /* number of consecutive inserts into streak_of */
	const RpOpenRelation *streak_of;
	bool storing_run;         /* an error now does not belong to the last change that was read */
	const RpGroupNote *group; /* the members so far, including this transaction; NULL: no group */
} RpApplyTransaction;

/* Let the session commit under the replication origin of slot, with this seq and stamp. */
void rp_apply_origin_set(RpNode *node, int slot, uint64 seq, P2pStamp stamp);
/* Set what now() and statement_timestamp() return until the end of the transaction. */
void rp_now_set(TimestampTz transaction, TimestampTz statement);
/* Commit the transaction. If an origin was set, its seq becomes the origin's progress. */
void rp_apply_origin_commit(void);
/* Unset the origin. Call this before an abort. */
void rp_apply_origin_forget(void);
/*
 * ERROR if the transaction is a member of a group, or was begun early. It is then applied alone,
 * once all of it is here. Call this before anything that waits for a client, or that is remembered
 * outside of the transaction and would survive the abort of a subtransaction.
 */
void rp_apply_alone(const RpApplyTransaction *txn);

#endif /* RP_ROWS_TRANSACTION_H */
