/*
 * capture.h
 *	  The state of the capture worker, which the files of this folder share.
 *
 * No other worker uses it. Other workers communicate with capture through shared memory
 * (node/progress/progress.h) and the change log.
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

#include "capture/commit_record.h"
#include "log/changelog.h"
#include "node/identity.h"
#include "node/shmem.h"
#include "wal/batch_note.h"
#include "wal/commit_group_note.h"
#include "p2p_body.h"
#include "p2p_hold.h"
#include "p2p_pace.h"

/*
 * A body counts as full when it describes this many tables. The rest of the format's limit is
 * reserved for the tables of one more TRUNCATE.
 */
#define RP_BODY_RELATIONS_SOFT (P2P_MAX_BODY_RELATIONS - P2P_MAX_TRUNCATED)
/* A batch is not compressed if it is one whole transaction of at most this many bytes. */
#define RP_PLAIN_MAX_BODY 4096
/* A large transaction is split into parts of about this many times replp2p.batch_max_size. */
#define RP_PART_BATCHES 4

/* A range of bytes in an RpBody, as offsets. `end` is exclusive. */
typedef struct RpBodyRange
{
	size_t start;
	size_t end;
} RpBodyRange;

/*
 * A buffer of encoded table descriptions and changes. Its contents become the body of the next
 * batch, or the next chunk of a spool file (spool.c).
 */
typedef struct RpBody
{
	P2pWriter writer;
	/* Identifies the contents, and changes at each reset. RpDecodeRelation.body refers to it. */
	uint64 number;
	uint32 nrelations;      /* number of tables that are described in the buffer */
	RpBodyRange *relations; /* where each table is described; P2P_MAX_BODY_RELATIONS entries */
	uint64 first_seq;       /* seq of the first complete transaction in the buffer; 0 = none */
	uint64 last_seq;        /* seq of the last complete transaction */
	P2pStamp last_stamp;    /* stamp of the last complete transaction */
	int64 since_us;         /* monotonic time at which the first transaction was begun */
	P2pVector deps;         /* deps of the first transaction */
	uint64 tenure;          /* of all its transactions */
	bool is_placeholder;    /* its one transaction is such */
	P2pVector last_deps;    /* deps of the last complete transaction */
} RpBody;

/*
 * A spool keeps the decoded changes of a large transaction in a file until the transaction commits.
 * See spool.c.
 */
typedef struct RpSpool RpSpool;

/* The local transaction whose changes are being written into RpCapture.body. */
typedef struct RpOpenTransaction
{
	bool open;      /* false: no transaction is being written */
	bool partial;   /* it is split into parts, and is alone in the body */
	uint32 part;    /* number of the part that is being written, from 0 */
	P2pBegin begin; /* its seq, stamp, commit time and xid */
	P2pVector deps;
	size_t start;        /* offset of its BEGIN in the body */
	size_t items;        /* offset of the first item after the BEGIN */
	int64 changes;       /* number of its changes so far, for statistics */
	uint32 nitems;       /* the same, but a TRUNCATE counts once, as in versions/step.h */
	bool changes_schema; /* it has a schema change, or may have one */
} RpOpenTransaction;

/*
 * An entry for the version index. rp_capture_publish() adds the entry to the index when the
 * transaction's batch is in the change log, and its commit record is flushed.
 */
typedef struct RpPendingVersion
{
	uint64 xid;
	uint64 seq;
	P2pStamp stamp;
	XLogRecPtr begin_lsn; /* of the commit record */
	XLogRecPtr end_lsn;
} RpPendingVersion;

/* The state of the capture worker. It is in the worker's local memory. */
typedef struct RpCapture
{
	RpNode *node;
	RpIdentity identity;
	MemoryContext memory;        /* lives as long as the worker */
	MemoryContext step_memory;   /* reset after each round of the main loop */
	MemoryContext change_memory; /* reset after each change */
	ResourceOwner owner;
	LogicalDecodingContext *decoding;

	/*
	 * The members as last read from shared memory, when RpNode.loaded_generation was `generation`.
	 */
	uint64 generation;
	int nmembers;
	P2pOrigin origins[RP_MAX_MEMBERS]; /* origin of each member, by member slot */
	uint8 *slot_of_origin;             /* member slot for each RepOriginId, or RP_NO_SLOT */

	/*
	 * The captured vector has, for each member, the last seq whose commit capture has read.
	 * `captured` is indexed by member slot, and `vector` has the same seqs by origin.
	 */
	uint64 captured[RP_MAX_MEMBERS];
	bool in_vector[RP_MAX_MEMBERS]; /* `vector` has an entry for this member slot */
	P2pVector vector;
	uint64 seq;                   /* seq of the last finished local transaction */
	P2pStamp stamp;               /* stamp of the last finished local transaction */
	TimestampTz last_commit_time; /* commit time of the last finished local transaction */
	/* no local transaction after this seq has changed the schema */
	uint64 schema_seq;
	uint64 led_seq; /* last local transaction that names a tenure, or 0 */
	uint64 led_tenure;
	P2pStamp floor; /* new stamps must be greater; see "Stamps" in capture.c */
	uint8 protocol; /* protocol version in which batches are written */
	P2pHold hold;
	uint64 early_tenure; /* its transactions may be sent before the flush (early.c); or 0 */
	uint64 reserve_seq;  /* the end of the last reserve, or 0 */

	XLogRecPtr done_lsn;       /* end of the last processed WAL record */
	XLogRecPtr commit_end_lsn; /* end of the last commit record among them */
	uint64 commits;            /* number of local and remote commits read by this worker */
	uint64 round_transactions; /* local ones, in the last round that had any */
	uint64 applied_commits;    /* the remote ones among them, which need no batch */
	/*
	 * Monotonic time at which the main loop last finished a round that read commits. It is 0 unless
	 * all commits of that round changed system catalogs.
	 */
	int64 series_us;
	/* Consecutive rounds of the main loop have read only commits that changed system catalogs. */
	bool in_series;
	P2pPace pace; /* recent rate of local commits, which decides how long capture rests */
	RpCommitRecord commit;
	/* the last commit group note that was read; its commit record may follow */
	RpCommitGroupNote commit_group;
	RpOpenTransaction tx;
	RpBody body;
	uint64 bodies; /* the last RpBody.number that was assigned */

	/* The destination of decoded changes. */
	RpBody *out;    /* points to `body`, or to `chunk` while a spool is open */
	RpBody chunk;   /* buffer for the next chunk of the open spool */
	RpSpool *spool; /* the open spool; NULL: changes go to the body */
	HTAB *spools;   /* all spools (RpSpool), by top-level xid */
	void *packed;   /* buffer of the compressor */
	size_t packed_size;

	RpLogWriter *writer;   /* writer of this node's own change log */
	P2pCursor cursor;      /* where the change log ends, with all appended batches */
	bool appended;         /* there are appended batches that are not published */
	bool awaits_flush;     /* one of these, or the body, must not be sent early */
	uint64 appended_bytes; /* of all batches of this worker */
	uint32 unsynced;       /* number of repeatable batches that are not durable */
	int64 unsynced_us;     /* monotonic time at which the oldest of them was appended */
	uint64 start_seq;      /* last seq in the change log when this worker started */
	bool started;          /* every batch that an earlier worker may have published is in the log */
	bool has_read_start;   /* so is all that the WAL had when this worker started */
	bool active;           /* the node was active when the members were last read */
	/*
	 * Decoding the WAL again would give the same bytes for every batch since the last flush of the
	 * log. Only then may a batch be published before it is durable. See batch.c.
	 */
	bool repeatable;
	XLogRecPtr catalogs_lsn; /* end of the last commit that changed catalogs */
	/*
	 * The system caches may not match the historic snapshot. See catalog_changes_check() in
	 * decode.c.
	 */
	bool caches_may_be_stale;
	int64 caches_reset_us;    /* monotonic time of the last reset of the system caches */
	uint64 oldest_seq;        /* first seq in the log; 0 = the log is empty */
	XLogRecPtr started_lsn;   /* the end of the WAL when this worker started */
	XLogRecPtr synced_lsn;    /* LSN in the last durable position record of the log */
	int64 synced_us;          /* monotonic time at which a position record was last flushed */
	int64 sync_us;            /* how long a flush of the log takes: a moving average */
	int remote_commits;       /* number of remote commits read since the last position record */
	XLogRecPtr confirmed_lsn; /* confirmed position of the replication slot */
	int64 confirmed_us;       /* monotonic time at which the slot was last confirmed */
	/* LSN up to which the slot is confirmed next; invalid if no confirmation is due. */
	XLogRecPtr confirm_lsn;
	/* Batches that must be durable in their logs before confirm_lsn is confirmed. */
	RpNotedSeqs confirm_noted;
	/*
	 * End of the last running-transactions record that capture itself has written. Confirming the
	 * slot beyond the record lets VACUUM remove dead catalog rows.
	 */
	XLogRecPtr release_lsn;
	/* number of commits that changed catalogs since release_lsn was set */
	uint64 catalog_commits;

	RpPendingVersion *pending; /* entries that wait to be added to the version index */
	size_t npending;
	size_t max_pending;

	/*
	 * below_xid is the next value for RpCaptureProgress.captured_below. When capture has read the
	 * WAL up to below_lsn, every committed transaction before below_xid is captured.
	 */
	TransactionId below_xid; /* invalid if no value is waiting */
	XLogRecPtr below_lsn;

	/*
	 * When the worker starts, the version index may lack the entries of the commits between
	 * refill_lsn and start_lsn. Capture adds these entries again (position.c).
	 */
	bool caught_up;        /* reading has reached start_lsn */
	XLogRecPtr start_lsn;  /* commits after this LSN are new to the change log */
	XLogRecPtr refill_lsn; /* confirmed position of the slot when the worker started */
	HTAB *refill;          /* local commits between refill_lsn and start_lsn, by xid */
	uint64 refill_starts;  /* starts of the server between them; each can have a reserve */

	uint64 served_seq;        /* `seq` as last offered to peers */
	uint64 published_seq;     /* `seq` as last published in shared memory */
	XLogRecPtr published_lsn; /* done_lsn as last published in shared memory */
} RpCapture;

/*
 * In RpCapture.slot_of_origin: no member is known to have this replication origin. The value is
 * greater than RP_MAX_MEMBERS.
 */
#define RP_NO_SLOT 0xFF
/*
 * Loops over WAL check for interrupts and for the death of the postmaster after this many records.
 */
#define RP_RECORDS_PER_CHECK 256

#endif /* RP_CAPTURE_H */
