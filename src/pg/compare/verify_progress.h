/*
 * verify_progress.h
 *	  How far each verify() is, for the view stat_verify, and so that an interrupted one can go on.
 */
#ifndef RP_COMPARE_VERIFY_PROGRESS_H
#define RP_COMPARE_VERIFY_PROGRESS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"

/* A call of verify() that runs, or was interrupted. Writer: the backend that has the entry. */
typedef struct RpVerification
{
	pid_t pid;              /* 0 = it does not run */
	Oid relation;           /* the present table; InvalidOid: the entry is free */
	TimestampTz started_at; /* with this table */
	int64 stopped_us;       /* monotonic time when it was interrupted */
	int64 rows;             /* of this table that were compared */
	/* Where a later call can go on. */
	uint64 members;   /* identifies the members with which it has compared */
	int64 equal_rows; /* the first rows of the table, all equal */
	uint32 length;    /* of the last key of these rows; 0 = none */
	uint8 last_key[1024];
} RpVerification;

#define RP_VERIFICATIONS 8

typedef struct RpVerifications
{
	LWLock lock;
	RpVerification entries[RP_VERIFICATIONS];
} RpVerifications;

/*
 * Take an entry for a call that compares with these members (RpOther). NULL: all are in use, and
 * nothing is shown.
 */
RpVerification *rp_verification_begin(RpNode *node, List *members);
/*
 * Begin with a table. With `resume`, look for an interrupted comparison of it with the same
 * members. Return the last key that it had compared, and the number of rows up to there; NULL:
 * begin with the first row.
 */
bytea *rp_verification_table(RpNode *node, RpVerification *entry, Oid relid, bool resume,
							 int64 *rows);
/*
 * Some more rows were compared. last_key: all rows up to there are equal; NULL: that is not so, or
 * not known.
 */
void rp_verification_advance(RpNode *node, RpVerification *entry, int64 rows, const uint8 *last_key,
							 uint32 length);
/* The table is compared: nothing of it is left for another call. */
void rp_verification_complete(RpNode *node, RpVerification *entry);
/*
 * The call ends. If it has not completed its table, a later one can go on. For
 * rp_verification_begin() and at exit.
 */
void rp_verification_end(int code, Datum entry);

#endif /* RP_COMPARE_VERIFY_PROGRESS_H */
