/*
 * apply_mode.h
 *	  The ways in which a transaction of another node is applied, and what each of them may do.
 */
#ifndef RP_ROWS_APPLY_MODE_H
#define RP_ROWS_APPLY_MODE_H

#include "postgres.h"

/*
 * Only ALONE and CAREFUL can apply every transaction. In the other modes, a change that needs more
 * than the mode allows raises an ERROR, and the transaction is retried alone.
 */
typedef enum RpApplyMode
{
	RP_APPLY_ALONE = 0, /* the apply worker has a local transaction for it */
	RP_APPLY_CAREFUL,   /* likewise after a failure, so that an error names its change */
	RP_APPLY_EARLY,     /* alone, but some of its parts have not arrived (apply/choose/early.c) */
	RP_APPLY_EARLY_CAREFUL,   /* both */
	RP_APPLY_GROUPED,         /* in a commit group of the apply worker (apply/group/commit.c) */
	RP_APPLY_GROUPED_CAREFUL, /* likewise, before a transaction that has failed */
	RP_APPLY_PARALLEL,        /* in a commit group of a parallel worker (apply/group/parallel.c) */
	RP_APPLY_LARGE,           /* alone in a parallel worker (apply/group/large_worker.c) */
	RP_APPLY_LARGE_EARLY,     /* likewise, but some of its parts have not arrived */
	RP_APPLY_RETURNING,       /* no transaction: apply brings displaced rows back */
	RP_APPLY_MODES
} RpApplyMode;

/* What a mode may do. */
typedef struct RpApplyRules
{
	/* Anything: also wait for a client, and change memory that an abort would not restore. */
	bool does_anything;
	/* Look up rows without a lock, store many inserts together, and read ahead. */
	bool takes_shortcuts;
	/* Use what only the apply worker has: tombstones, key sets, and the replication origins. */
	bool has_worker_state;
	/* Wait for a client that holds the row of the key. */
	bool waits_for_rows;
	/* Skip a row whose neighbour in a unique index is being changed, and come back later. */
	bool skips_busy_rows;
	/* Resolve a conflict without the worker's state, if the change meets a row. */
	bool resolves_by_row;
	/* Wait for parts of the transaction. It then cannot read ahead in them, or use key sets. */
	bool awaits_parts;
	RpApplyMode when_complete; /* the mode after its last part has arrived */
} RpApplyRules;

/* By RpApplyMode. */
extern const RpApplyRules rp_apply_rules[RP_APPLY_MODES];

#endif /* RP_ROWS_APPLY_MODE_H */
