/*
 * capture.h
 *	  The state of the capture worker, which the files of this folder share.
 *
 * No other worker uses it. Other workers communicate with capture through shared memory
 * (node/progress.h) and the change log.
 *
 * A transaction passes through these fields of RpCapture, in this order:
 *
 *	  spool     large transactions only: decoded changes go to a file while the transaction runs
 *	  commit    its commit record was read; the server's decoding has yet to process it
 *	  tx        its changes are being written into the body; it has a seq and a stamp
 *	  body      whole transactions that are not sealed yet
 *	  (log)     batches that were appended, but not published
 *	  pending   version entries that are put when the batches are flushed
 *
 * Then it is published in shared memory, and other processes can see it.
 */
#ifndef RP_CAPTURE_H
#define RP_CAPTURE_H

#include "postgres.h"

#include "access/xlogreader.h"
#include "replication/logical.h"
#include "utils/hsearch.h"
#include "utils/resowner.h"

#include "log/changelog.h"
#include "node/identity.h"
#include "node/shmem.h"
#include "support/compat.h"
#include "wal/batch_note.h"
#include "wal/group_note.h"
#include "p2p_body.h"
#include "p2p_pace.h"

/* A body is sealed when it describes this many tables, so that the next TRUNCATE has room. */
#define RP_BODY_RELATIONS_SOFT (P2P_MAX_BODY_RELATIONS - P2P_MAX_TRUNCATED)
/* A batch is not compressed if it is one whole transaction of at most this many bytes. */
#define RP_PLAIN_MAX_BODY 4096
/* A large transaction is split into parts of about this many times replp2p.batch_max_size. */
#define RP_PART_BATCHES 4

/* The commit record that is being decoded. */
typedef struct RpCommitRecord
{
	bool known; /* false: the current record is not a commit in this database */
	TransactionId xid;
	uint64 full_xid;
	int nsubxacts;
	const TransactionId *subxacts; /* points into the record, which the reader owns */
	TimestampTz commit_time;
	RepOriginId origin;
	XLogRecPtr origin_lsn;        /* under an origin of ours: the seq */
	TimestampTz origin_timestamp; /* under an origin of ours: the stamp */
	bool changes_catalogs;
} RpCommitRecord;

/* A range of bytes in the body. */
typedef struct RpBodyRange
{
	size_t start;
	size_t end;
} RpBodyRange;

/* The body of the next batch, or of a chunk of a spool. */
typedef struct RpBody
{
	P2pWriter writer;
	uint64 number; /* unique; a table remembers in which body it is described */
	uint32 nrelations;
	RpBodyRange *relations; /* where each table is described; P2P_MAX_BODY_RELATIONS entries */
	uint64 first_seq;       /* first whole transaction; 0 = none */
	uint64 last_seq;
	P2pStamp last_stamp;
	int64 since_us;      /* monotonic: when its first transaction began */
	P2pVector deps;      /* of its first transaction */
	P2pVector last_deps; /* of its last whole transaction */
} RpBody;

/* A transaction that is decoded before it commits; see spool.c. */
typedef struct RpSpool RpSpool;

/* The transaction whose changes are being written into the body. */
typedef struct RpOpenTransaction
{
	bool open;
	bool partial; /* split into parts; the body contains nothing else */
	uint32 part;
	P2pBegin begin;
	P2pVector deps;
	size_t start; /* offset of its BEGIN in the body */
	size_t items; /* offset of the first item after the BEGIN */
	int64 changes;
	bool changes_schema; /* it has a schema change, or may have one */
} RpOpenTransaction;

/* A version entry that is put when its batch is flushed. */
typedef struct RpPendingVersion
{
	uint64 xid;
	uint64 seq;
	P2pStamp stamp;
} RpPendingVersion;

typedef struct RpCapture
{
	RpNode *node;
	RpIdentity identity;
	MemoryContext memory;        /* lives as long as the worker */
	MemoryContext step_memory;   /* reset each round */
	MemoryContext change_memory; /* reset after each change */
	ResourceOwner owner;
	LogicalDecodingContext *decoding;

	/* Members by slot, as of `generation`. */
	uint64 generation;
	int nmembers;
	P2pOrigin origins[RP_MAX_MEMBERS];
	uint8 *slot_of_origin; /* by RepOriginId; RP_NO_SLOT = none is known */

	/* The captured vector, by member slot and as a version vector. */
	uint64 captured[RP_MAX_MEMBERS];
	bool in_vector[RP_MAX_MEMBERS];
	P2pVector vector;
	uint64 seq;                   /* of the last finished local transaction */
	P2pStamp stamp;               /* of that transaction */
	TimestampTz last_commit_time; /* of that transaction */
	uint64 schema_seq;            /* no later local transaction has changed the schema */
	P2pStamp floor;               /* see "Stamps" in capture.c */
	uint8 protocol;               /* version in which batches are written */

	XLogRecPtr done_lsn; /* end of the last processed record */
	/* before the first local commit that is not published; Invalid = none */
	XLogRecPtr unpublished_lsn;
	uint64 commits; /* local and remote commits read since the start */
	/* monotonic: end of the last round with commits; 0 unless all of them changed catalogs */
	int64 series_us;
	bool in_series; /* consecutive rounds have read only catalog changes */
	P2pPace pace;
	RpCommitRecord commit;
	RpGroupNote group; /* the last group note that was read; its commit record may follow */
	RpOpenTransaction tx;
	RpBody body;
	uint64 bodies; /* number of the last body or chunk that was begun */

	/* The destination of decoded changes. */
	RpBody *out;    /* the body, or the chunk */
	RpBody chunk;   /* of the open spool */
	RpSpool *spool; /* the open spool; NULL: changes go to the body */
	HTAB *spools;   /* by xid */
	void *packed;   /* buffer of the compressor */
	size_t packed_size;

	RpLogWriter *writer;
	P2pCursor cursor;  /* end of the appended batches */
	bool appended;     /* there are appended batches that are not published */
	uint32 unsynced;   /* number of batches that are published, but not durable */
	int64 unsynced_us; /* monotonic: when the first of them was published */
	uint64 start_seq;  /* of the start position */
	bool started;      /* every batch that an earlier worker may have published is in the log */
	bool active;       /* status of the node when the members were last read */
	bool repeatable;   /* batches since the last fsync can be reproduced: batch.c */
	XLogRecPtr catalogs_lsn;  /* end of the last commit that changed catalogs */
	bool caches_doubtful;     /* see decode.c: catalog_changes_check */
	int64 caches_reset_us;    /* monotonic */
	uint64 oldest_seq;        /* first seq in the log; 0 = the log is empty */
	XLogRecPtr synced_lsn;    /* of the last durable position */
	int64 synced_us;          /* monotonic: when that position was written */
	int remote_commits;       /* read since that position */
	XLogRecPtr confirmed_lsn; /* of the slot */
	int64 confirmed_us;       /* monotonic: when the slot was confirmed */
	XLogRecPtr confirm_lsn;   /* next position to confirm; Invalid = none is due */
	RpBatchMark confirm_mark; /* batches that were noted in the WAL before it */
	XLogRecPtr release_lsn;   /* end of our last record of running transactions */
	uint64 catalog_commits;   /* commits that have changed catalogs since that record */

	RpPendingVersion *pending;
	size_t npending;
	size_t max_pending;

	/* When capture reaches below_lsn, every committed xid before below_xid is captured. */
	TransactionId below_xid; /* Invalid = no pair is pending */
	XLogRecPtr below_lsn;

	/* For the start: version entries of commits from refill_lsn to start_lsn may be missing. */
	bool caught_up; /* reading has reached start_lsn */
	XLogRecPtr start_lsn;
	XLogRecPtr refill_lsn;
	HTAB *refill; /* local commits between the two */

	uint64 published_seq; /* last values in shared memory */
	XLogRecPtr published_lsn;
} RpCapture;

#define RP_NO_SLOT 0xFF /* RP_MAX_MEMBERS is less */
/*
 * Loops over WAL check for interrupts and for the death of the postmaster after this many records.
 */
#define RP_RECORDS_PER_CHECK 256
/* Raise the floor to at least this stamp. */
void rp_capture_floor_raise(RpCapture *capture, P2pStamp floor);

#endif /* RP_CAPTURE_H */
