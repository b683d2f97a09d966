/*
 * donor_session.h
 *	  The state of an attempt to join, and the session with a donor.
 */
#ifndef RP_TRANSFER_DONOR_SESSION_H
#define RP_TRANSFER_DONOR_SESSION_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "port/pg_crc32c.h"

#include "p2p_copy.h"

#include "link/peer_call.h"
#include "node/shmem.h"
#include "node/subjects/join_progress.h"
#include "query/catalog.h"
#include "server/compat_version.h"

/* The requests in the session with a donor, and how much of the current answer has arrived. */
typedef struct RpJoinRequests
{
	List *open;        /* StringInfo for each request that is not answered; the current one first */
	int nsent;         /* so many of them were sent on the present connection */
	bool is_reading;   /* the caller has asked, and has not got the end of the answer */
	bool answered;     /* the last reply to the current request has arrived */
	uint64 received;   /* bytes of the current answer */
	pg_crc32c crc;     /* of these, not finished */
	bool is_continued; /* the next byte tells whether the answer still begins with these */
	bool has_changed;  /* it does not */
	bool can_ask_ahead; /* the donor answers SEVERAL */
	bool is_resumable;  /* a new connection can replace a broken one */
	bool holds_locks;   /* and must then lock the donor's tables again */
	uint32 lock_wait_ms;
	int64 cut_us; /* monotonic: when a connection broke, if nothing has arrived since; else 0 */
} RpJoinRequests;

/*
 * The state of an attempt to join, including the session with one donor. The join worker has one
 * RpJoin for the sponsor, and one for each other donor. Each additional process that copies tables
 * has its own.
 */
typedef struct RpJoin
{
	RpNode *node;
	MemoryContext memory; /* lasts for the whole attempt in this process */
	RpIdentity me;
	/* from replp2p.local_node */
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	bool differences; /* the tables exist here: copy only what is different */
	bool rewinds;     /* the node is a member with void commits (join/rewind/rewind.c) */
	/* the transactions of other origins that the local tables contain; NULL if not known */
	P2pVector *state;
	char sponsor_dsn[P2P_DSN_SIZE];
	P2pId sponsor;
	/* the donor: the sponsor, or another member */
	P2pId donor_id;
	const char *donor_dsn;
	const char *donor_name; /* NULL if the donor is the sponsor */
	List *facts; /* RpJoinFacts for the donor's tables that can be copied from any member */
	/* the session with the donor, and the snapshot of its transaction */
	RpPeerSession *donor; /* replaced if the connection breaks, so do not keep the pointer */
	int timeout_ms;       /* timeout for each reply of the donor; 0 = the default */
	char snapshot[RP_SNAPSHOT_NAME_SIZE]; /* the name under which the snapshot is exported */
	const char *seen;                     /* the snapshot, as text of type pg_snapshot */
	uint64 seen_xmin;                     /* the snapshot's xmin: all older xids had ended */
	P2pVector vector;                     /* the transactions that the snapshot sees */
	const char *vector_text;              /* vector and stamp as hex digits */
	P2pStamp stamp;                       /* no row in the snapshot has a greater stamp */
	bool may_copy_all;                    /* the donor answers all requests in this snapshot */
	pid_t leader;                         /* PID of the join worker */
	/* GUC nesting level from rp_join_write_begin() until rp_join_write_commit() */
	int settings_level;
	bool is_one_write;              /* see rp_join_one_write_begin() */
	char sponsor_name[NAMEDATALEN]; /* known after the admission */
	List *others;   /* an RpJoin for each other donor; set only in the join worker */
	bool copied;    /* the attempt has begun to copy tables (join/tables/pieces.c) */
	bool is_member; /* this is no join: an active node copies one table (placement/fill.c) */
	RpJoinRequests requests;
} RpJoin;

/* Return whether this database has had the tables, and so the roles and sequences, of the group. */
static inline bool
rp_join_had_tables(const RpJoin *join)
{
	return join->differences || join->rewinds;
}

/* A list that a donor has sent: the result of a query, as text. See list_columns.h. */
typedef struct RpJoinRows
{
	int nrows;
	int ncolumns;
	char **values; /* nrows * ncolumns values, row by row; NULL for an SQL NULL */
} RpJoinRows;

/*
 * Create the state for an attempt to join, from what join_group() has recorded in
 * replp2p.local_node. The donor is the sponsor. The result is allocated in CurrentMemoryContext.
 */
RpJoin *rp_join_begin(RpNode *node);
/* Read join->state from the catalog. Call in a transaction. */
void rp_join_known_load(RpJoin *join);
/*
 * Create the state with which an active node copies a table from the member in `slot`, for example
 * to fill a replica. Does not connect yet.
 */
RpJoin *rp_join_for_member(RpNode *node, int slot);
/*
 * Check for interrupts, and exit or raise an ERROR if this process must stop copying, for example
 * because the status of the node has changed.
 */
void rp_join_check(const RpJoin *join);
/*
 * Return a duplicate of `join` for a session with the donor `id`, allocated in join->memory. Does
 * not connect yet. The result keeps the pointers `name` and `dsn`, so these strings must stay
 * valid.
 */
RpJoin *rp_join_for_donor(const RpJoin *join, const P2pId *id, const char *name, const char *dsn);
/* Open the session with the donor; ERROR if it fails. */
void rp_join_donor_open(RpJoin *join);
/*
 * Begin a transaction with a new snapshot on the donor, and store the snapshot's name, vector and
 * stamp in `join`. The donor waits at most lock_wait_ms for each lock.
 */
void rp_join_snapshot_take(RpJoin *join, uint32 lock_wait_ms);
/* Like rp_join_snapshot_take(), but use the exported snapshot named in join->snapshot. */
void rp_join_snapshot_import(RpJoin *join, uint32 lock_wait_ms);
/*
 * Ask the donor to keep the snapshot of rp_join_snapshot_take() if the connection breaks. From now
 * on, the session and its answers continue on a new connection. This changes join->snapshot.
 */
void rp_join_snapshot_keep(RpJoin *join);
/*
 * Replace a broken connection between two requests, before the donor gives up the snapshot. If that
 * is impossible, the next request fails.
 */
void rp_join_donor_attend(RpJoin *join);
/* End the transaction at the donor. */
void rp_join_snapshot_end(RpJoin *join);

/*
 * Announce a request, so that it is sent together with the previous ones. The next calls of
 * rp_join_ask() must have the announced requests, in the same order. Not for lists.
 */
void rp_join_ask_ahead(RpJoin *join, const P2pCopy *copy);
/*
 * Send a COPY request to the donor. The caller must then call rp_join_answer_next() until it
 * returns false.
 */
void rp_join_ask(RpJoin *join, const P2pCopy *copy);
/*
 * Wait for the next chunk of the donor's answer, and return it in *bytes and *length. The chunk is
 * valid until the next call. Returns false at the end of the answer. ERROR if the donor fails.
 */
bool rp_join_answer_next(RpJoin *join, const char **bytes, size_t *length);
/* Skip the rest of the answer after an ERROR. In a failed session, the next request fails. */
void rp_join_answer_skip(RpJoin *join);
/*
 * Get one section of the donor's schema, P2P_COPY_PRE_DATA or P2P_COPY_POST_DATA. Returns the SQL
 * from pg_dump, in CurrentMemoryContext.
 */
char *rp_join_schema(RpJoin *join, P2pCopyWhat section);
/* Get the list `what` from the donor. Returns its rows in CurrentMemoryContext. */
RpJoinRows *rp_join_list(RpJoin *join, P2pCopyWhat what);
/* Like rp_join_list(), but send the request `copy`, which can name a table, for example. */
RpJoinRows *rp_join_list_of(RpJoin *join, const P2pCopy *copy);
/*
 * Return the value at (row, column) of a donor's list, or NULL for an SQL NULL. ERROR if the donor
 * has sent too few columns.
 */
const char *rp_join_value(const RpJoinRows *rows, int row, int column);
/* Like rp_join_value(), but raise an ERROR for an SQL NULL. */
const char *rp_join_text(const RpJoinRows *rows, int row, int column);

/* Return the value at (row, column) of a donor's list as an integer. ERROR if it is not one. */
int64 rp_join_number(const RpJoinRows *rows, int row, int column);
/* Return the value at (row, column) of a donor's list as a boolean. ERROR if it is not one. */
bool rp_join_bool(const RpJoinRows *rows, int row, int column);

/*
 * Raise the ERROR "could not copy from" the donor, with `error` as its detail. If error is NULL or
 * empty, the detail says that the connection ended.
 */
pg_noreturn void rp_join_donor_error(const RpJoin *join, const char *error);
/* Parse a node id that a donor has sent as text into *id. ERROR if it is NULL or malformed. */
void rp_join_id(const char *text, P2pId *id);

/* Return a column of a list as a text[]. Needs a transaction. ERROR if a value is NULL. */
RpArg rp_join_column(const RpJoinRows *rows, int column);

#endif /* RP_TRANSFER_DONOR_SESSION_H */
