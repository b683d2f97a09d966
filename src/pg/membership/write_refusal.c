/*
 * write_refusal.c
 *	  Why clients cannot write to the replicated tables of this node.
 *
 *	  faults	The node cannot send its changes (node/faults.h). What clients write would be lost
 *				when the node joins the group again. replp2p.allow_lost_writes allows it.
 *	  role		The node is read-only, or a relay (replp2p.set_node_role).
 *	  leaving	The node announces that it leaves, or has done so (membership/leave.c). Other
 *				members ignore its later writes.
 *	  minority	The node has no contact with a majority of the members, and replp2p.minority_writes
 *				is reject.
 *
 * Writes of other nodes are applied in any case. Clients can read, and write to tables that are not
 * replicated.
 */
#include "postgres.h"

#include "membership/evict.h"
#include "membership/majority.h"
#include "membership/write_refusal.h"
#include "node/faults.h"
#include "node/names.h"
#include "support/catalog.h"
#include "support/settings.h"

#define FAULT_HINT "Use another node. replp2p.health() says how this one comes back."

/*
 * The refusal for each fault. If the node has several faults, the first in this list is reported.
 */
static const struct
{
	RpFault fault;
	RpWriteRefusal refusal;
} of_faults[] = {
	{RP_FAULT_EVICTED,
	 {ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	  "this node does not accept writes, because it was evicted from its group",
	  "Other nodes would not get what is written here.", RP_EVICTED_HINT, true}},
	{RP_FAULT_RESTORED,
	 {ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	  "this node does not accept writes, because it was restored from an older backup",
	  "Other nodes have transactions of this node that it has lost. "
	  "They could not accept its new ones.",
	  FAULT_HINT, true}},
	{RP_FAULT_NO_KEY,
	 {ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	  "this node does not accept writes, because its key file is missing",
	  "It cannot send changes to the other nodes without the key.", FAULT_HINT, true}},
	{RP_FAULT_CLONE,
	 {ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	  "this node does not accept writes, because it may be a clone",
	  "Its files were copied or moved, its dsn leads to another server, or a second server runs as "
	  "this node. Other nodes would not get what is written here.",
	  FAULT_HINT, true}},
	{RP_FAULT_NO_SLOT,
	 {ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	  "this node does not accept writes, because it has lost its replication slot",
	  "New changes would not reach the other nodes.", FAULT_HINT, true}},
	{RP_FAULT_NO_LOG,
	 {ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	  "this node does not accept writes, because it has lost its change log, or the end of it",
	  "New changes would not reach the other nodes.", FAULT_HINT, true}},
};

/*
 * The SQLSTATE is the one of a standby. Drivers and poolers that look for a writable server know
 * it.
 */
static const RpWriteRefusal of_read_only = {
	ERRCODE_READ_ONLY_SQL_TRANSACTION, "this node does not accept writes, because it is read-only",
	"Its tables follow those of the other nodes.",
	"Use another node. SELECT replp2p.set_node_role(...) changes the role of a node.", false};

static const RpWriteRefusal of_relay = {
	ERRCODE_READ_ONLY_SQL_TRANSACTION, "this node does not accept writes, because it is a relay",
	"It passes on the changes of other nodes, and has no replicated tables of its own.",
	"Use another node.", false};

static const RpWriteRefusal of_leaving = {
	ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	"this node does not accept writes, because it is leaving its group",
	"Other nodes would not get what is written here.",
	"Use another node. This database accepts writes of its own when replp2p.stat_members is empty "
	"here.",
	false};

static const RpWriteRefusal of_minority = {
	RP_ERRCODE_MINORITY,
	"this node does not accept writes, because it has no contact with a majority of the members",
	"The other members may accept writes at the same time (replp2p.minority_writes).",
	"Use another node, or try again when the connections work. See replp2p.health().", false};

/*
 * Return the role of this node. Reads the catalog while no worker has loaded it after a start.
 * *evicted then becomes true if the node was evicted, which is no fault of RpNode yet.
 */
static RpRole
role_here(RpNode *node, bool *evicted)
{
	uint32 loaded = pg_atomic_read_u32(&node->own_role);
	RpRole role = RP_ROLE_PEER;
	char name[RP_ROLE_NAME_SIZE];
	RpCatalog catalog;

	if (loaded != 0)
		return (RpRole) (loaded - 1);
	if (!OidIsValid(rp_catalog_table("members")))
		return role;
	rp_catalog_open(&catalog);
	if (rp_catalog_run(
			"SELECT m.role, n.status = 'evicted' FROM replp2p.members m, replp2p.local_node n"
			" WHERE slot = 0",
			SPI_OK_SELECT, NULL, 0) > 0)
	{
		*evicted = DatumGetBool(rp_column(0, 2));
		rp_column_text(0, 1, name, sizeof(name));
		(void) rp_role_of_name(name, &role);
	}
	rp_catalog_close(&catalog);
	return role;
}

/* Return whether this node exchanges messages with others, if there are any. */
static bool
is_in_contact(RpNode *node)
{
	RpNodeStatus status = rp_node_status(node);

	return status != RP_NODE_CREATING && status != RP_NODE_JOINING && status != RP_NODE_GONE &&
		   status != RP_NODE_EVICTED;
}

const RpWriteRefusal *
rp_fault_refusal(uint32 faults)
{
	for (size_t i = 0; i < lengthof(of_faults) && faults != 0; i++)
	{
		if ((faults & of_faults[i].fault) != 0)
			return &of_faults[i].refusal;
	}
	return NULL;
}

const RpWriteRefusal *
rp_write_refusal(RpNode *node)
{
	const RpWriteRefusal *of_fault;
	bool evicted = false;
	RpRole role = role_here(node, &evicted);
	uint32 faults =
		rp_allow_lost_writes ? 0 : rp_node_faults(node) | (evicted ? RP_FAULT_EVICTED : 0);

	if (rp_node_status(node) == RP_NODE_GONE)
		return NULL; /* it has left, and its files are being removed */
	if (rp_allow_lost_writes && rp_node_faults(node) != 0)
		rp_lost_writes_note(node);
	of_fault = rp_fault_refusal(faults);
	if (of_fault != NULL)
		return of_fault;
	if (pg_atomic_read_u32(&node->leaves) != 0 && !rp_allow_lost_writes)
		return &of_leaving;
	switch (role)
	{
		case RP_ROLE_PEER:
			break;
		case RP_ROLE_READ_ONLY:
			return &of_read_only;
		case RP_ROLE_RELAY:
			return &of_relay;
	}
	if (rp_minority_writes == RP_MINORITY_WRITES_REJECT && !rp_majority_is_near(node) &&
		is_in_contact(node))
		return &of_minority;
	return NULL;
}

void
rp_write_refuse(const RpWriteRefusal *refusal)
{
	ereport(ERROR, errcode(refusal->sqlstate), errmsg_internal("%s", refusal->message),
			errdetail_internal("%s", refusal->detail), errhint("%s", refusal->hint));
}
