/*
 * local_objects.c
 *	  Records the objects that a user has created on this node only.
 *
 * A full resync of a node must keep these (join/rewind/full_resync.c). The catalogs
 * cannot tell them from objects that a void command has created, or that the group has dropped.
 *
 * Rows with class 0 are those of send/undeclared.c.
 *
 * Called by hooks.c and join/worker/join_group.c.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "node/local_node.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/local_objects.h"
#include "support/settings.h"

static List *created = NIL; /* the OIDs of catalog and object, in turn; in TopTransactionContext */

void
rp_local_objects_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	MemoryContext old;

	if (rp_replicate_ddl || access != OAT_POST_CREATE || sub_id != 0 || rp_in_worker)
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	created = lappend_oid(lappend_oid(created, class_id), object_id);
	MemoryContextSwitchTo(old);
}

void
rp_local_objects_xact_event(XactEvent event)
{
	const List *objects = created;

	created = NIL;
	if (objects == NIL || (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) ||
		!rp_local_node_exists())
		return;
	for (int i = 0; i < list_length(objects); i += 2)
	{
		RpArg args[] = {rp_arg_oid(list_nth_oid(objects, i)),
						rp_arg_oid(list_nth_oid(objects, i + 1))};

		/* it can be temporary, or gone by now */
		(void) rp_catalog_execute(
			"INSERT INTO replp2p.local_objects SELECT $1, $2 FROM pg_identify_object($1, $2, 0)"
			" WHERE identity !~ '(^| )pg_(temp|toast)' AND type <> 'large object' ON CONFLICT DO "
			"NOTHING",
			SPI_OK_INSERT, args, lengthof(args));
	}
}

void
rp_local_objects_add_all(void)
{
	(void) rp_catalog_execute(
		"INSERT INTO replp2p.local_objects SELECT classid, objid"
		" FROM replp2p._user_objects() WHERE objid >= 16384 ON CONFLICT DO NOTHING",
		SPI_OK_INSERT, NULL, 0);
}
