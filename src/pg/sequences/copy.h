/*
 * copy.h
 *	  Lets the sequences of a joining node continue after those of the sponsor.
 */
#ifndef RP_SEQUENCES_COPY_H
#define RP_SEQUENCES_COPY_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"

/* The state of a sequence at the sponsor. */
typedef struct RpSponsorSequence
{
	const char *schema;
	const char *name;
	const char *last_value; /* as text */
	bool is_called;
} RpSponsorSequence;

/*
 * Set n sequences to their state at the sponsor. keeps_rows is true for a join that copies only
 * differences. A sequence then also continues after the value that it had reached here. Only the
 * join worker calls this.
 */
void rp_sequences_copy(RpNode *node, const RpSponsorSequence *sequences, int n, bool keeps_rows);

/* Return the states of all sequences, before a rewind drops them. */
List *rp_sequences_save(void);
/* Let the new sequences of the same names continue after these states. */
void rp_sequences_resume(const List *saved);

#endif /* RP_SEQUENCES_COPY_H */
