/*
 * replica_identity.c
 *	  Lets the server write the whole old row of an update or delete to the WAL.
 *
 * The server does that for a table with REPLICA IDENTITY FULL. The extension does not set that,
 * because the schema belongs to the user. Instead, the entry of the table in this session's
 * relation cache says FULL while rows are changed. The server reads only that entry.
 *
 * The server rebuilds the entry if another session changes something about the table, for example
 * by ANALYZE. That can happen even inside heap_update(). It then calls our relcache callback, which
 * changes the entry again. But the abort of a subtransaction can leave the entry invalid. The
 * server then rebuilds it later, without a callback. Such an override is lost.
 *
 * Relies on: ExtractReplicaIdentity() and log_heap_update() in PostgreSQL's heapam.c read
 * relreplident from the entry for each row. A rebuild in PostgreSQL's relcache.c keeps the address
 * of an open entry. With FULL, the server ignores indisreplident, and pg_dump still writes it.
 *
 * If a server differs: other nodes cannot find the updated or deleted rows of a table without a
 * key.
 *
 * Test: "replica_identity" in t/server/private_state.pl, and t/feeds/handlers.pl.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "storage/ipc.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "server/callbacks.h"
#include "server/replica_identity.h"

static RpIdentityOverride *overrides = NULL; /* the last one first */

/* Relation cache callback. Nobody can alter the replica identity of a table that is in use. */
static void
overrides_renew(Oid relid)
{
	/* a FATAL error frees the overrides without removing them */
	if (proc_exit_inprogress)
		return;
	for (RpIdentityOverride *override = overrides; override != NULL; override = override->next)
	{
		override->is_lost |= !IsTransactionState() && !override->rel->rd_isvalid;
		override->rebuilt |= override->rel->rd_rel->relreplident != REPLICA_IDENTITY_FULL;
		override->rel->rd_rel->relreplident = REPLICA_IDENTITY_FULL;
	}
}

void
rp_identity_overrides_install(void)
{
	rp_relations_watch(overrides_renew);
}

/* An ERROR during a rebuild leaves the entry invalid, and no callback follows. */
void
rp_identity_overrides_subxact_event(SubXactEvent event)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		overrides_renew(InvalidOid);
}

void
rp_identity_override(RpIdentityOverride *override, Relation rel)
{
	*override = (RpIdentityOverride) {rel, rel->rd_rel->relreplident, .next = overrides};
	overrides = override;
	rel->rd_rel->relreplident = REPLICA_IDENTITY_FULL;
}

void
rp_identity_validate(Relation rel)
{
	if (!rel->rd_isvalid)
		RelationClose(RelationIdGetRelation(RelationGetRelid(rel)));
}

char
rp_identity_replace(Relation rel, char identity)
{
	char former = rel->rd_rel->relreplident;

	rel->rd_rel->relreplident = identity;
	return former;
}

const RpIdentityOverride *
rp_identity_overrides(void)
{
	return overrides;
}

void
rp_identity_overrides_remove(const RpIdentityOverride *last)
{
	for (; overrides != last; overrides = overrides->next)
	{
		overrides->rel->rd_rel->relreplident = overrides->identity;
		/* the server chooses the index of the replica identity when it lists the indexes */
		if (overrides->rebuilt)
			overrides->rel->rd_indexvalid = false;
	}
	overrides_renew(InvalidOid);
}

void
rp_identity_store_full(Oid relid)
{
	Relation catalog = table_open(RelationRelationId, RowExclusiveLock);
	HeapTuple row = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relid));

	Assert(((Form_pg_class) GETSTRUCT(row))->relreplident == REPLICA_IDENTITY_INDEX);
	((Form_pg_class) GETSTRUCT(row))->relreplident = REPLICA_IDENTITY_FULL;
	CatalogTupleUpdate(catalog, &row->t_self, row);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}
