/*
 * faults.c
 *	  Why this node cannot send its own changes any more.
 *
 * Two facts are recorded as empty files in the folder of the database: that the data directory is a
 * restored backup, and that clients write here despite a fault. These files are removed with the
 * folder. The other faults can be detected again after a restart.
 */
#include "postgres.h"

#include "replication/slot.h"
#include "storage/spin.h"

#include "node/identity.h"
#include "node/names.h"
#include "node/status/faults.h"
#include "node/status/incarnation.h"
#include "server/compat_slots.h"
#include "support/directory.h"
#include "support/settings.h"
#include "support/small_file.h"

#define RESTORED_FILE "restored"
#define LOST_WRITES_FILE "lost_writes"

/* Read from the disk which faults the node has. */
static uint32
faults_read(Oid dboid)
{
	const char *setting;
	uint32 faults = 0;
	char byte;

	if (rp_file_read(dboid, RESTORED_FILE, &byte, 1) >= 0)
		faults |= RP_FAULT_RESTORED;
	if (!rp_incarnation_exists(dboid))
		return faults; /* the node has not been active yet */
	if (rp_incarnation_may_be_clone(dboid))
		faults |= RP_FAULT_CLONE;
	if (!rp_identity_exists(dboid))
		faults |= RP_FAULT_NO_KEY;
	if (rp_slot_is_lost(dboid, &setting))
		faults |= RP_FAULT_NO_SLOT;
	if (rp_log_folder_lost(dboid) != NULL)
		faults |= RP_FAULT_NO_LOG;
	return faults;
}

uint32
rp_node_faults(RpNode *node)
{
	uint32 faults = pg_atomic_read_u32(&node->faults);
	int checker = (int) pg_atomic_read_u32(&node->checked_by);
	const char *setting;

	if ((faults & RP_FAULTS_KNOWN) == 0)
	{
		faults = RP_FAULTS_KNOWN | faults_read(node->dboid);
		faults |= pg_atomic_fetch_or_u32(&node->faults, faults);
	}
	/* while that process runs, it holds the slot */
	if (checker != 0 && checker != ((volatile RpNode *) node)->workers[RP_WORKER_CAPTURE].pid &&
		rp_slot_is_lost(node->dboid, &setting))
		faults |= RP_FAULT_NO_SLOT;
	return faults & ~(uint32) RP_FAULTS_KNOWN;
}

bool
rp_node_has_fault(RpNode *node, RpFault fault)
{
	return (rp_node_faults(node) & fault) != 0;
}

void
rp_node_fault_set(RpNode *node, RpFault fault, bool present)
{
	if (rp_node_has_fault(node, fault) == present)
		return;
	if (present)
		pg_atomic_fetch_or_u32(&node->faults, fault);
	else
		pg_atomic_fetch_and_u32(&node->faults, ~(uint32) fault);
	ConditionVariableBroadcast(&node->status_cv);
}

void
rp_node_restored_found(RpNode *node, const char *member)
{
	rp_file_write(node->dboid, RESTORED_FILE, "", 0);
	rp_node_fault_set(node, RP_FAULT_RESTORED, true);
	ereport(LOG, errmsg("this node was restored from an older backup"),
			errdetail("Node \"%s\" has transactions of this node that it has lost itself.", member),
			errhint("It refuses writes now. See replp2p.health()."));
}

void
rp_lost_writes_note(RpNode *node)
{
	if (!rp_has_lost_writes(node->dboid))
		rp_file_write(node->dboid, LOST_WRITES_FILE, "", 0);
}

bool
rp_has_lost_writes(Oid dboid)
{
	char byte;

	return rp_file_read(dboid, LOST_WRITES_FILE, &byte, 1) >= 0;
}

bool
rp_slot_is_lost(Oid dboid, const char **setting)
{
	ReplicationSlot *slot;
	char name[NAMEDATALEN];

	*setting = NULL;
	rp_slot_name(dboid, name, sizeof(name));
	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		*setting = rp_slot_invalidated_by(slot);
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return slot == NULL || *setting != NULL;
}

List *
rp_slot_databases(void)
{
	List *databases = NIL;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		char name[NAMEDATALEN];

		if (!slot->in_use || strcmp(NameStr(slot->data.plugin), RP_PLUGIN_NAME) != 0)
			continue;
		rp_slot_name(slot->data.database, name, sizeof(name));
		if (strcmp(NameStr(slot->data.name), name) == 0)
			databases = lappend_oid(databases, slot->data.database);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return databases;
}
