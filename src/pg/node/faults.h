/*
 * faults.h
 *	  Why this node cannot send its own changes any more.
 *
 * Writes made while a node has a fault reach no other node, and are lost when the node joins the
 * group again. So the node refuses writes (guard/writes.c), and serves none of its own changes
 * (gossip/serve.c).
 */
#ifndef RP_NODE_FAULTS_H
#define RP_NODE_FAULTS_H

#include "node/shmem.h"

/* Bits of RpNode.faults. */
typedef enum RpFault
{
	/*
	 * The data directory was restored from a backup. The other members have transactions of this
	 * node that it has lost. Its new transactions would reuse their seqs, so no member that has the
	 * lost transactions could accept the new ones. The fault persists until the node leaves the
	 * group.
	 */
	RP_FAULT_RESTORED = 1 << 0,
	/* This server is a clone of the node, or may be one: incarnation.h. */
	RP_FAULT_CLONE = 1 << 1,
	RP_FAULT_NO_KEY = 1 << 2,
	RP_FAULT_NO_SLOT = 1 << 3, /* its slot is missing, or the server has invalidated it */
	RP_FAULT_NO_LOG = 1 << 4,  /* its change log is missing, or does not fit the WAL */
	RP_FAULT_EVICTED = 1 << 5, /* its status is RP_NODE_EVICTED. Writer: rp_members_load */
	RP_FAULTS_KNOWN = 1 << 30  /* the files have been read */
} RpFault;

/* Return the faults, or 0. Cheap; reads files once after each start of the server. */
uint32 rp_node_faults(RpNode *node);
bool rp_node_has_fault(RpNode *node, RpFault fault);
/* Set or clear a fault. */
void rp_node_fault_set(RpNode *node, RpFault fault, bool present);

/*
 * Record durably that the data directory is a restored backup. member: the name of a member that
 * has transactions which this node has lost.
 */
void rp_node_restored_found(RpNode *node, const char *member);

/*
 * Record durably that clients write here although the node has a fault: replp2p.allow_lost_writes.
 */
void rp_lost_writes_note(RpNode *node);
bool rp_has_lost_writes(Oid dboid);

/*
 * Return whether the replication slot of a node is missing or invalidated. *setting is set to the
 * name of the setting that made the server invalidate the slot, or to NULL.
 */
bool rp_slot_is_lost(Oid dboid, const char **setting);

#endif /* RP_NODE_FAULTS_H */
