/*
 * patroni.c
 *	  Keeps Patroni from dropping the replication slot of a node.
 *
 * Without ignore_slots, Patroni drops each unknown slot as soon as no process uses it. That is the
 * case for ours after each start of the server. An operator must still be able to drop it, and no
 * hook sees the argument of the call. So this looks at the name of the client and at its query.
 *
 * If this misses a call, the node refuses writes until rejoin(), and loses none.
 */
#include "postgres.h"

#include "replication/slot.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "guard/patroni.h"
#include "node/names.h"
#include "node/status/faults.h"
#include "server/compat_slots.h"
#include "support/patroni_client.h"

void
rp_patroni_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	ListCell *cell;

	if (access != OAT_FUNCTION_EXECUTE || object_id != F_PG_DROP_REPLICATION_SLOT ||
		debug_query_string == NULL || !rp_client_is_patroni())
		return;
	foreach(cell, rp_slot_databases())
	{
		char name[NAMEDATALEN];
		const ReplicationSlot *slot;

		rp_slot_name(lfirst_oid(cell), name, sizeof(name));
		slot = SearchNamedReplicationSlot(name, true);
		/* Patroni leaves an active slot alone, and an error would end its work on other slots */
		if (slot != NULL && !rp_slot_is_active(slot) &&
			!XLogRecPtrIsInvalid(slot->data.restart_lsn) &&
			strstr(debug_query_string, quote_literal_cstr(name)) != NULL)
			ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("replication slot \"%s\" belongs to a node of replp2p", name),
					errhint("Add \"ignore_slots: [{plugin: replp2p}]\" to the dynamic "
							"configuration of Patroni."));
	}
}
