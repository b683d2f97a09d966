/*
 * write_refusal.h
 *	  Why clients cannot write to the replicated tables of this node.
 */
#ifndef RP_MEMBERSHIP_WRITE_REFUSAL_H
#define RP_MEMBERSHIP_WRITE_REFUSAL_H

#include "node/shmem.h"
#include "server/compat_version.h"

/* A reason why clients cannot write on this node, with the fields of the ERROR that reports it. */
typedef struct RpWriteRefusal
{
	const char *message;
	const char *detail;
	const char *hint;
	/*
	 * True if the node is cut off from its group, so that functions that change the group would
	 * have no effect either.
	 */
	bool is_cut_off;
	bool is_follower; /* the refusal does not concern the tables that are writable anywhere */
} RpWriteRefusal;

/*
 * Return why clients cannot write to the replicated tables of this database now, or NULL if they
 * can. Takes no lock on an active node. Call in a transaction, and only if the library is
 * preloaded.
 */
const RpWriteRefusal *rp_write_refusal_now(void);

/* Like rp_write_refusal_now(), but wait some seconds for a node that is just starting. */
const RpWriteRefusal *rp_write_refusal_once_started(void);
/* The same for a writer, which also waits for the confirmation of a member: start_check.c. */
const RpWriteRefusal *rp_write_refusal(void);
/* Return whether this process would wait for that confirmation now. */
bool rp_writer_must_wait(void);
/* ERROR if rp_write_refusal() has a reason. */
void rp_write_require(void);
/* ERROR if the node refuses writes because it joins, or has not started. */
void rp_write_refuse_if_unready(void);
/* ERROR if the database is out of its group because of pg_upgrade, or was removed. */
void rp_write_refuse_if_outside(void);

/*
 * Return the reason to refuse writes for `faults`, a mask of RpFault bits (node/status/faults.h).
 * Return NULL if no bit is set.
 */
const RpWriteRefusal *rp_fault_refusal(uint32 faults);
/* Raise the ERROR that `refusal` describes. */
pg_noreturn void rp_write_refuse(const RpWriteRefusal *refusal);

#endif /* RP_MEMBERSHIP_WRITE_REFUSAL_H */
