/*
 * shmem.c
 *	  Creation of the shared memory, and access to it.
 *
 * create_group, join_group and the launcher reserve entries (RpNode). The launcher frees them.
 *
 * Entries never move. Their locks and condition variables are initialized once, and are reused by
 * the next node in the same entry. This is necessary because a process may still read an entry
 * after its node is gone. Everything else is zeroed as a whole, so that a new field cannot be
 * forgotten. That includes atomic variables, for which zero bytes are a valid state on all
 * platforms that we support.
 *
 * shmem.h has the lock order and the writer of each field. Some fields are read without a lock:
 *
 * - in_use and dboid, in rp_node_current(), which runs in every commit. dboid is written first. A
 *   stale answer is harmless there.
 * - latches. They are in the PGPROC array, so setting the latch of a process that has exited at
 *   worst causes a spurious wakeup.
 * - stop and status, in the loops of workers (worker.c), which poll them.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/shmem.h"

#include "node/shmem.h"
#include "server/compat_locks.h"
#include "server/compat_origins.h"
#include "support/settings.h"

RpShared *rp_shared = NULL;

static void (*subjects_reset)(RpNode *node);

Size
rp_shmem_size(void)
{
	return add_size(offsetof(RpShared, nodes), mul_size(rp_max_databases, sizeof(RpNode)));
}

/* Zero all state of an entry that belongs to one node. The caller holds RpShared.lock. */
static void
node_reset(RpNode *node)
{
	Assert(LWLockHeldByMeInMode(&rp_shared->lock, LW_EXCLUSIVE));
	Assert(!node->in_use);
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	memset(&node->status, 0, sizeof(*node) - offsetof(RpNode, status));
	pg_atomic_write_u64(&node->wanted_generation, 1);
	subjects_reset(node);
	LWLockRelease(&node->lock);
}

void
rp_shmem_attach(RpShared *shared, bool is_new, void (*reset)(RpNode *node))
{
	rp_shared = shared;
	subjects_reset = reset;
	if (is_new)
	{
		int tranche = rp_lock_tranche_new("replp2p_node");

		memset(shared, 0, rp_shmem_size());
		LWLockInitialize(&shared->lock, rp_lock_tranche_new("replp2p_shared"));
		ConditionVariableInit(&shared->entries_cv);
		pg_atomic_init_u32(&shared->reloads, 0);
		shared->max_nodes = rp_max_databases;
		for (int i = 0; i < shared->max_nodes; i++)
		{
			LWLockInitialize(&shared->nodes[i].lock, tranche);
			ConditionVariableInit(&shared->nodes[i].status_cv);
		}
	}
	rp_lock_tranche_name(shared->lock.tranche, "replp2p_shared");
	rp_lock_tranche_name(shared->nodes[0].lock.tranche, "replp2p_node");
}

/* Return the entry of a database, or NULL; the caller holds RpShared.lock. */
static RpNode *
node_lookup(Oid dboid)
{
	Assert(LWLockHeldByMe(&rp_shared->lock));
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = &rp_shared->nodes[i];

		if (node->in_use && node->dboid == dboid)
			return node;
	}
	return NULL;
}

RpNode *
rp_node_at(int n)
{
	RpNode *node = &rp_shared->nodes[n];
	bool in_use;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	in_use = node->in_use;
	LWLockRelease(&rp_shared->lock);
	return in_use ? node : NULL;
}

/* Return the node of a database, or NULL. */
RpNode *
rp_node_find(Oid dboid)
{
	RpNode *node;

	if (rp_shared == NULL)
		return NULL;
	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	node = node_lookup(dboid);
	LWLockRelease(&rp_shared->lock);
	return node;
}

/*
 * Return the node of this process's database, or NULL. Reads without a lock: see the head of this
 * file.
 */
RpNode *
rp_node_current(void)
{
	static RpNode *last = NULL;

	if (rp_shared == NULL || !OidIsValid(MyDatabaseId))
		return NULL;
	if (last != NULL && last->in_use && last->dboid == MyDatabaseId)
		return last;
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = &rp_shared->nodes[i];

		if (node->in_use && node->dboid == MyDatabaseId)
			return last = node;
	}
	return NULL;
}

/* Return the entry of a database, or reserve a free one; NULL if there is none. Raises no error. */
RpNode *
rp_node_reserve(Oid dboid)
{
	RpNode *node;

	if (rp_shared == NULL)
		return NULL;
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	node = node_lookup(dboid);
	for (int i = 0; node == NULL && i < rp_shared->max_nodes; i++)
	{
		if (rp_shared->nodes[i].in_use)
			continue;
		node = &rp_shared->nodes[i];
		node_reset(node);
		node->dboid = dboid;
		rp_shared->reservations++;
		pg_write_barrier();
		node->in_use = true;
	}
	LWLockRelease(&rp_shared->lock);
	ConditionVariableBroadcast(&rp_shared->entries_cv);
	return node;
}

/* Free an entry whose workers have exited and whose files, slot and origins are removed. */
void
rp_node_release(RpNode *node)
{
	Assert(MyProcPid == rp_shared->launcher_pid);
	Assert(node->in_use && node->swept);
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	node->in_use = false;
	pg_write_barrier();
	node->dboid = InvalidOid;
	node_reset(node);
	LWLockRelease(&rp_shared->lock);
	ConditionVariableBroadcast(&node->status_cv);
	ConditionVariableBroadcast(&rp_shared->entries_cv);
}

/* Return the node of this process's database; ERROR with a hint if there is none. */
RpNode *
rp_node_required(void)
{
	RpNode *node;

	if (rp_shared == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replp2p is not loaded by the server"),
				errhint("Add replp2p to shared_preload_libraries and restart."));
	node = rp_node_current();
	if (node == NULL || rp_node_status(node) == RP_NODE_GONE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is not a node of a group"),
				errhint("Call replp2p.create_group() or replp2p.join_group() first. "
						"replp2p.preflight() shows what would prevent that."));
	return node;
}

RpNodeStatus
rp_node_status(RpNode *node)
{
	RpNodeStatus status;

	LWLockAcquire(&node->lock, LW_SHARED);
	status = node->status;
	LWLockRelease(&node->lock);
	return status;
}

/* Return the slot of an origin, or -1. */
int
rp_member_by_origin(RpNode *node, const P2pOrigin *origin)
{
	int found = -1;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; found < 0 && i < node->nmembers; i++)
	{
		if (node->members[i].status != RP_MEMBER_FREE &&
			p2p_origin_equal(&node->members[i].origin, origin))
			found = i;
	}
	LWLockRelease(&node->lock);
	return found;
}

/* Return the slot of a local replication origin id, or -1. */
int
rp_member_by_roident(RpNode *node, RepOriginId roident)
{
	int found = -1;

	if (roident == InvalidRepOriginId)
		return -1;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; found < 0 && i < node->nmembers; i++)
	{
		if (node->members[i].status != RP_MEMBER_FREE && node->members[i].roident == roident)
			found = i;
	}
	LWLockRelease(&node->lock);
	return found;
}

/* Return the slot of a name, or -1. A present member is preferred to a former one. */
int
rp_member_by_name(RpNode *node, const char *name)
{
	int found = -1;
	int present = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; i < node->nmembers; i++)
	{
		RpMember *member = &node->members[i];

		if (member->status == RP_MEMBER_FREE || strcmp(member->name, name) != 0)
			continue;
		present += member->status == RP_MEMBER_ADMITTED;
		if (found < 0 || member->status == RP_MEMBER_ADMITTED)
			found = i;
	}
	LWLockRelease(&node->lock);
	return present > 1 ? -1 : found;
}

bool
rp_member_is_meant(const RpMember *member, const char *text)
{
	P2pId id;

	return strcmp(member->name, text) == 0 ||
		   (p2p_id_from_text(text, &id) && p2p_id_compare(&id, &member->origin.id) == 0);
}

void
rp_member_label(const RpNode *node, int slot, char label[NAMEDATALEN])
{
	const RpMember *member = &node->members[slot];

	Assert(LWLockHeldByMe(unconstify(LWLock *, &node->lock)));
	strlcpy(label, member->name, NAMEDATALEN);
	for (int i = 0; i < node->nmembers && member->status == RP_MEMBER_ADMITTED; i++)
	{
		if (i != slot && node->members[i].status == RP_MEMBER_ADMITTED &&
			strcmp(node->members[i].name, member->name) == 0)
			p2p_id_to_text(&member->origin.id, label);
	}
}

char *
rp_member_name(RpNode *node, int slot)
{
	char *name = palloc(NAMEDATALEN);

	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(name, node->members[slot].name, NAMEDATALEN);
	LWLockRelease(&node->lock);
	return name;
}

/* Wake a worker. Takes no lock: see the head of this file. */
void
rp_worker_wake(RpNode *node, RpWorkerKind kind)
{
	Latch *latch = ((volatile RpWorkerEntry *) &node->workers[kind])->latch;

	if (latch != NULL)
		SetLatch(latch);
}

/* Wake the launcher. Takes no lock. */
void
rp_launcher_wake(void)
{
	Latch *latch;

	if (rp_shared == NULL)
		return;
	latch = ((volatile RpShared *) rp_shared)->launcher_latch;
	if (latch != NULL)
		SetLatch(latch);
}

void
rp_worker_error_record(RpNode *node, RpWorkerKind kind, const char *text, bool quotes_rows)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	rp_error_set(&node->workers[kind].last_error, text, NULL, quotes_rows);
	LWLockRelease(&node->lock);
}

/*
 * Return whether a change of conflict handlers was recorded since apply last found all of them
 * settled.
 */
bool
rp_handlers_unsettled(RpNode *node)
{
	return pg_atomic_read_u64(&node->handlers_settled) !=
		   pg_atomic_read_u64(&node->handler_changes) + 1;
}
