/*
 * write_refusal.h
 *	  Why clients cannot write to the replicated tables of this node.
 */
#ifndef RP_MEMBERSHIP_WRITE_REFUSAL_H
#define RP_MEMBERSHIP_WRITE_REFUSAL_H

#include "node/shmem.h"

/* SQLSTATE of writes that replp2p.minority_writes rejects. */
#define RP_ERRCODE_MINORITY MAKE_SQLSTATE('R', 'P', '0', '0', '1')

typedef struct RpWriteRefusal
{
	int sqlstate;
	const char *message;
	const char *detail;
	const char *hint;
	/*
	 * True if functions that change the group would have no effect either; false if they still
	 * work.
	 */
	bool is_cut_off;
} RpWriteRefusal;

/*
 * Return why clients cannot write now, or NULL if they can. Takes no lock while they can. Must be
 * called in a transaction.
 */
const RpWriteRefusal *rp_write_refusal(RpNode *node);
/* Return why a node with these faults (node/faults.h) cannot write, or NULL if there are none. */
const RpWriteRefusal *rp_fault_refusal(uint32 faults);
/* Raise the ERROR. */
pg_noreturn void rp_write_refuse(const RpWriteRefusal *refusal);

#endif /* RP_MEMBERSHIP_WRITE_REFUSAL_H */
