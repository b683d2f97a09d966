/*
 * verify_progress.h
 *	  The progress of each call of verify(), for the view stat_verify and to resume after an
 *	  interruption.
 */
#ifndef RP_COMPARE_VERIFY_PROGRESS_H
#define RP_COMPARE_VERIFY_PROGRESS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"

/* A call of verify() that runs, or was interrupted. Writer: the backend that owns the entry. */
typedef struct RpVerification
{
	pid_t pid;              /* 0 = not running */
	Oid relation;           /* the present table; InvalidOid: the entry is free */
	TimestampTz started_at; /* when the comparison of this table began */
	int64 stopped_us;       /* monotonic time when it was interrupted */
	int64 rows;             /* rows of this table that were compared */
	/* Where a later call can resume. */
	uint64 members;   /* identifies the members with which it has compared */
	int64 equal_rows; /* number of equal rows at the start of the table */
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
 * Take an entry for a call that compares with these members (RpOther). Returns NULL if all entries
 * are in use; the functions below then do nothing.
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
 * Add to the number of compared rows. Pass last_key if all rows up to that key are known to be
 * equal, otherwise NULL.
 */
void rp_verification_advance(RpNode *node, RpVerification *entry, int64 rows, const uint8 *last_key,
							 uint32 length);
/* Note that the current table is finished, so that there is nothing to resume. */
void rp_verification_complete(RpNode *node, RpVerification *entry);
/*
 * Release the entry from rp_verification_begin(). If its table is not finished, a later call can
 * resume. Also used as a cleanup callback for errors and process exit.
 */
void rp_verification_end(int code, Datum entry);

#endif /* RP_COMPARE_VERIFY_PROGRESS_H */
