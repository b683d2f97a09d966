/*
 * donor_session.h
 *	  The state of an attempt to join, and the session with a donor.
 */
#ifndef RP_TRANSFER_DONOR_SESSION_H
#define RP_TRANSFER_DONOR_SESSION_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "p2p_copy.h"

#include "link/peer_call.h"
#include "node/join_progress.h"
#include "node/shmem.h"

/*
 * An attempt to join, with the session to one donor. The join worker has one for the sponsor, and
 * one for each other donor. Each copier has its own.
 */
typedef struct RpJoin
{
	RpNode *node;
	MemoryContext memory; /* of the whole attempt in this process */
	RpIdentity me;
	/* from replp2p.local_node */
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	bool differences; /* the tables exist here: copy only what is different */
	uint64 known_xid; /* writes before this xid have reached other nodes; 0 = not known */
	P2pVector *state; /* what the tables here contain when the join begins; NULL = not known */
	int64 nreplaced;  /* rows that were different here, and may exist on no other node */
	char sponsor_dsn[P2P_DSN_SIZE];
	P2pId sponsor;
	/* the donor: the sponsor, or another member */
	P2pId donor_id;
	const char *donor_dsn;
	const char *donor_name; /* NULL: the sponsor */
	List *facts;            /* RpJoinFacts: its tables that can be copied from any member */
	/* the session with the donor, and the snapshot of its transaction */
	RpPeerSession *donor;
	char snapshot[RP_SNAPSHOT_NAME_SIZE]; /* exported under this name */
	const char *seen;                     /* as text of type pg_snapshot */
	uint64 seen_xmin;                     /* all older xids had ended */
	P2pVector vector;
	const char *vector_text;        /* vector and stamp as hex digits */
	P2pStamp stamp;                 /* no row in the snapshot has a greater stamp */
	pid_t leader;                   /* the join worker */
	int settings_level;             /* between rp_join_write_begin and rp_join_write_commit */
	char sponsor_name[NAMEDATALEN]; /* known after the admission */
	List *others;                   /* RpJoin: the other donors; only in the join worker */
	bool copied;                    /* the attempt has begun to copy pieces */
	bool is_member; /* this node is active, and copies one table (placement/fill.c) */
	bool answered;  /* the last reply to the current request has arrived */
} RpJoin;

/* A list that a donor has sent. */
typedef struct RpJoinRows
{
	int nrows;
	int ncolumns;
	char **values; /* row by row; NULL for NULL */
} RpJoinRows;

/* Begin an attempt: read what join_group() has recorded. It lives in CurrentMemoryContext. */
RpJoin *rp_join_begin(RpNode *node);
/* Read join->known_xid and join->state from the catalog. Call in a transaction. */
void rp_join_known_load(RpJoin *join);
/* Create the state for a member from which this node copies a table while it is active. */
RpJoin *rp_join_for_member(RpNode *node, int slot);
/* Exit or raise an ERROR if this process must not continue. */
void rp_join_check(const RpJoin *join);
/* Create the state for another donor, in the same memory context. Strings are not copied. */
RpJoin *rp_join_for_donor(const RpJoin *join, const P2pId *id, const char *name, const char *dsn);
/* Open the session with the donor; ERROR if it fails. */
void rp_join_donor_open(RpJoin *join);
/*
 * Begin a transaction at the donor, with a new snapshot or with the one that has the name
 * join->snapshot. The donor waits at most lock_wait_ms for each lock.
 */
void rp_join_snapshot_take(RpJoin *join, uint32 lock_wait_ms);
void rp_join_snapshot_import(RpJoin *join, uint32 lock_wait_ms);
/* End the transaction at the donor. */
void rp_join_snapshot_end(RpJoin *join);

/*
 * Send a request, and then call rp_join_answer_next() for each part of the answer, until it returns
 * false. A part is valid until the next call. ERROR if the donor fails.
 */
void rp_join_ask(RpJoin *join, const P2pCopy *copy);
bool rp_join_answer_next(RpJoin *join, const char **bytes, size_t *length);
/* Request a section of the schema. Returns SQL in CurrentMemoryContext. */
char *rp_join_schema(RpJoin *join, P2pCopyWhat section);
/* Request a list. Returns the rows in CurrentMemoryContext. */
RpJoinRows *rp_join_list(RpJoin *join, P2pCopyWhat what);
RpJoinRows *rp_join_list_of(RpJoin *join, const P2pCopy *copy);
/*
 * Return a value of a list. For a NULL value, rp_join_value() returns NULL, and rp_join_text()
 * raises an ERROR. Both raise an ERROR if the donor has sent too few columns.
 */
const char *rp_join_value(const RpJoinRows *rows, int row, int column);
const char *rp_join_text(const RpJoinRows *rows, int row, int column);

/* Return a value that is an integer, or a boolean. ERROR if the value is of another type. */
int64 rp_join_number(const RpJoinRows *rows, int row, int column);
bool rp_join_bool(const RpJoinRows *rows, int row, int column);

/* Raise the ERROR that the donor has failed. */
pg_noreturn void rp_join_donor_error(const RpJoin *join, const char *error);
/* Read a node id from a list. ERROR if it is malformed. */
void rp_join_id(const char *text, P2pId *id);

#endif /* RP_TRANSFER_DONOR_SESSION_H */
