/*
 * join_progress.h
 *	  The progress of a join, for the view stat_join and for the copier processes.
 */
#ifndef RP_NODE_SUBJECTS_JOIN_PROGRESS_H
#define RP_NODE_SUBJECTS_JOIN_PROGRESS_H

#include "postgres.h"

#include "node/shmem.h"

#define RP_SNAPSHOT_NAME_SIZE 64

/* A member, other than the sponsor, from which a join copies tables. */
typedef struct RpJoinDonor
{
	P2pId id;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	char snapshot[RP_SNAPSHOT_NAME_SIZE];
} RpJoinDonor;

/*
 * The progress of this node's join, in shared memory. The join worker and its copier processes
 * write it.
 */
typedef struct RpJoinProgress
{
	LWLock lock;
	char phase[32];
	int64 tables_total;
	int64 tables_processed;
	int64 indexes_total;
	int64 indexes_processed;
	int64 bytes_total; /* size of the tables at the sponsor */
	int64 bytes_processed;
	int64 rows_processed;
	char snapshot[RP_SNAPSHOT_NAME_SIZE];         /* name of the sponsor's exported snapshot */
	P2pStamp stamp;                               /* no row in that snapshot has a greater stamp */
	RpJoinDonor others[RP_JOIN_DONORS_LIMIT - 1]; /* donors other than the sponsor */
	int nothers;                                  /* number of entries in `others` */
	uint32 ncopiers;                              /* number of copiers started so far */
	char donors[RP_ERROR_TEXT_SIZE];              /* names of all donors, the sponsor first */
	TimestampTz started_at;
	char waits_for[128];
	RpError last_error; /* last error of the join, or of an automatic rejoin */
	/*
	 * Number of join attempts that failed with the same error as the attempt before. Only errors
	 * that persist until an operator acts are counted (rp_join_error_lasts).
	 */
	uint32 nblocked;
	int nfailures;                /* attempts that have failed in a row */
	P2pVector passes_to;          /* while the node rewinds, apply stops here */
	bool retry_wanted;            /* wait_for_ready was called: start the next attempt now */
	pg_atomic_uint64 canceled_us; /* when the launcher last canceled a client: blockers.c */
} RpJoinProgress;

/* After so many failures in a row, a rewind probably needs a person. */
#define RP_REWIND_STUCK_FAILURES 5

#endif /* RP_NODE_SUBJECTS_JOIN_PROGRESS_H */
