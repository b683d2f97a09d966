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

/*
 * The progress of a call of verify() that is running or was interrupted. Only the backend that owns
 * the entry writes to it.
 */
typedef struct RpVerification
{
	pid_t pid;              /* 0 = not running */
	Oid relation;           /* the table being compared; InvalidOid if the entry is free */
	TimestampTz started_at; /* when the comparison of this table began */
	int64 stopped_us;       /* monotonic time when the call was interrupted */
	int64 rows;             /* rows of this table that were compared */
	/* The remaining fields say where a later call can resume. */
	uint64 members;       /* hash of the members with which the call has compared */
	int64 equal_rows;     /* number of equal rows at the start of the table */
	uint32 length;        /* bytes used in last_key; 0 if there is no key */
	uint8 last_key[1024]; /* encoded key of the last of the equal rows */
} RpVerification;

/* The maximum number of calls of verify() whose progress a node records. */
#define RP_VERIFICATIONS 8

/* The progress of a node's calls of verify(), in shared memory. */
typedef struct RpVerifications
{
	LWLock lock;
	RpVerification entries[RP_VERIFICATIONS];
} RpVerifications;

/*
 * Reserve a progress entry for a call of verify() that compares with `members` (a list of RpOther).
 * Returns NULL if all entries are in use. The other functions of this file do nothing for a NULL
 * entry.
 */
RpVerification *rp_verification_begin(RpNode *node, List *members);
/*
 * Record in `entry` that the comparison of table relid begins. If `resume` is set, look for an
 * interrupted comparison of this table with the same members. If there is one, return the encoded
 * key after which to resume, and set *rows to the number of rows up to that key. Otherwise return
 * NULL.
 */
bytea *rp_verification_table(RpNode *node, RpVerification *entry, Oid relid, bool resume,
							 int64 *rows);
/*
 * Add `rows` to the number of compared rows in `entry`. If all rows so far are known to be equal,
 * pass the last key (`length` bytes) in last_key, so that a later call can resume there. Otherwise
 * pass NULL.
 */
void rp_verification_advance(RpNode *node, RpVerification *entry, int64 rows, const uint8 *last_key,
							 uint32 length);
/*
 * Record in `entry` that the current table is completely compared, so that no later call resumes
 * it.
 */
void rp_verification_complete(RpNode *node, RpVerification *entry);
/*
 * Release an entry from rp_verification_begin(). If its table is not finished, a later call of
 * verify() can resume the comparison. This is also a cleanup callback for errors and process exit.
 * `code` is not used.
 */
void rp_verification_end(int code, Datum entry);

#endif /* RP_COMPARE_VERIFY_PROGRESS_H */
