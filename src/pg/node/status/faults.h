/*
 * faults.h
 *	  Why this node cannot send its own changes any more.
 *
 * Writes made while a node has a fault reach no other node, and are lost when the node joins the
 * group again. So the node refuses writes (guard/writes.c), and serves none of its own changes
 * (gossip/serve.c).
 */
#ifndef RP_NODE_STATUS_FAULTS_H
#define RP_NODE_STATUS_FAULTS_H

#include "nodes/pg_list.h"

#include "node/shmem.h"

/* The reasons why a node cannot send its own changes. They are the bits of RpNode.faults. */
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
	RP_FAULT_NO_KEY = 1 << 2,  /* the key file is missing, or that of another node */
	RP_FAULT_NO_SLOT = 1 << 3, /* the replication slot is missing or invalidated */
	RP_FAULT_NO_LOG = 1 << 4,  /* the node's change log is missing, or does not fit the WAL */
	RP_FAULT_EVICTED = 1 << 5, /* the status is RP_NODE_EVICTED; writer: rp_members_load */
	/* Capture fails in the same way after each start, for example because WAL is missing. */
	RP_FAULT_NO_CAPTURE = 1 << 6,
	/* The leader's tables were written here without the library: capture/unguarded.c. */
	RP_FAULT_UNGUARDED = 1 << 7,
	RP_FAULTS_KNOWN = 1 << 30 /* not a fault: the faults have been read from disk */
} RpFault;

/*
 * Return the node's faults as a mask of RpFault bits, or 0 if it has none. This is cheap, except
 * that the first call after a server start reads files.
 */
uint32 rp_node_faults(RpNode *node);

/* Return whether the node has this fault. */
bool rp_node_has_fault(RpNode *node, RpFault fault);
/* Set the fault in shared memory if `present` is true, and clear it otherwise. */
void rp_node_fault_set(RpNode *node, RpFault fault, bool present);

/*
 * Record durably that the data directory is a restored backup, and set RP_FAULT_RESTORED. `member`
 * names the member that has the lost transactions, for the log message.
 */
void rp_node_restored_found(RpNode *node, const char *member);

/*
 * Record durably that clients write here although the node has a fault, as
 * replp2p.allow_lost_writes permits.
 */
void rp_lost_writes_note(RpNode *node);

/* Return whether rp_lost_writes_note() has recorded writes for the node of this database. */
bool rp_has_lost_writes(Oid dboid);

/*
 * Return whether the replication slot of a node is missing or invalidated. *setting is set to the
 * name of the setting that made the server invalidate the slot, or to NULL.
 */
bool rp_slot_is_lost(Oid dboid, const char **setting);

/* Return the OIDs of the databases that have the replication slot of a node. */
List *rp_slot_databases(void);

#endif /* RP_NODE_STATUS_FAULTS_H */
