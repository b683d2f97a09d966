/*
 * former.c
 *	  What a database remembers of the member that it was, until it has joined again.
 *
 * A node that leaves loses its replication origins and its files. These say which transactions the
 * tables contain. So rejoin() first copies that to replp2p.former_node, and join/plan/base.c uses
 * it.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/twophase.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "utils/builtins.h"
#include "utils/json.h"

#include "p2p_vector.h"

#include "link/linkage.h"
#include "node/local_node.h"
#include "membership/applied_vector.h"
#include "node/names.h"
#include "node/status/faults.h"
#include "query/catalog.h"
#include "server/compat_origins.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "transfer/changed_tables.h"
#include "transfer/former.h"
#include "transfer/lists.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

/* How long to wait until capture has read all commits. */
#define CAPTURE_TIMEOUT_US (2 * USECS_PER_SEC)
/* Further entries are left out. Their rows then count as unsent if they differ. */
#define MAX_VERSIONS_SIZE (128 * 1024 * 1024)

/* Return the encoded vector of the other origins in the tables; empty if changes are missing. */
static RpArg
applied_encode(void)
{
	P2pVector *applied = palloc0_object(P2pVector);
	P2pVector *stored = palloc_object(P2pVector);
	P2pWriter w;
	uint64 n;

	/* in a rewind, apply is ahead of the tables */
	if (rp_catalog_run(rp_copy_missing_changes, SPI_OK_SELECT, NULL, 0) > 0 ||
		rp_catalog_has_row("void_rows"))
		return rp_arg_bytes("", 0);
	rp_applied_vector_read(stored);
	n = rp_catalog_run("SELECT node_id, epoch, applied_seq, has_origin FROM replp2p.members"
					   " WHERE slot > 0 AND released_stamp IS NULL",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		P2pOrigin origin = {.epoch = (uint32) DatumGetInt32(rp_column(i, 2))};
		char name[RP_ORIGIN_NAME_SIZE];
		uint64 seq = (uint64) DatumGetInt64(rp_column(i, 3));

		rp_column_bytes(i, 1, &origin.id, P2P_ID_SIZE);
		rp_origin_name(MyDatabaseId, &origin, name, sizeof(name));
		if (DatumGetBool(rp_column(i, 4)))
		{
			RepOriginId id = replorigin_by_name(name, true);

			if (id == InvalidRepOriginId)
				return rp_arg_bytes("", 0);
			seq = Max(seq, replorigin_get_progress(id, false));
		}
		if (!p2p_vector_set(applied, &origin, Max(seq, p2p_vector_get(stored, &origin))))
			return rp_arg_bytes("", 0);
	}
	p2p_writer_init(&w, palloc(P2P_VECTOR_MAX_SIZE), P2P_VECTOR_MAX_SIZE);
	p2p_put_vector(&w, applied);
	return rp_arg_bytes(w.data, w.length);
}

/* Callback of rp_versions_scan(). A rewritten or returned row can hide an unsent write. */
static void
version_add(uint64 xid, const RpVersionEntry *entry, void *arg)
{
	RpFormerVersion version = {xid, entry->slot == RP_SELF ? entry->seq : 0, entry->stamp};
	StringInfo versions = arg;

	if (entry->slot != RP_SLOT_COPIED && !entry->returned && versions->len < MAX_VERSIONS_SIZE)
		appendBinaryStringInfo(versions, (const char *) &version, sizeof(version));
}

/* Return whether capture has seen all that clients have written since this server was started. */
static bool
is_all_captured(RpNode *node)
{
	if (max_prepared_xacts > 0)
		return false; /* COMMIT PREPARED is never refused */
	if (pg_atomic_read_u32(&node->checked_by) == 0)
		return !rp_has_lost_writes(node->dboid);
	return !rp_node_has_fault(node, RP_FAULT_NO_SLOT) &&
		   rp_captured_await(node, rp_barrier_insert(), rp_monotonic_us() + CAPTURE_TIMEOUT_US);
}

/*
 * Save the displaced rows that may be unsent, because the join takes those of the sponsor. They are
 * not decoded, since code of users could then stop a failover.
 */
static void
displaced_rows_save(void)
{
	RpArg seq = rp_arg_int8((int64) rp_sent_position_read("sent_mark").seq);

	(void) rp_catalog_run(
		"INSERT INTO replp2p.conflict_history (relation, conflict_type, resolution, message, key,"
		" local_row, local_side, loser, unsent) SELECT relation, 'replaced', 'apply_remote',"
		" 'the row was displaced here, and the group may lack it', key, row_data, 'r', 'l', image"
		" FROM replp2p.displaced_rows JOIN replp2p.local_node USING (node_id, epoch)"
		" WHERE seq > $1",
		SPI_OK_INSERT, &seq, 1);
}

bool
rp_former_was_displaced(Oid relid, RpKeyHash key)
{
	RpArg args[] = {rp_arg_oid(relid), rp_arg_bytes(&key, sizeof(key))};

	return rp_catalog_execute(
			   "SELECT FROM replp2p.former_node WHERE oidsend($1) || $2 = ANY (displaced)",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* A node can join again with other hubs than it had. */
const char *
rp_possible_sponsors(void)
{
	StringInfo json = makeStringInfo();
	uint64 n = rp_catalog_run(
		"SELECT encode(node_id, 'hex'), node_name::text, dsn, coalesce("
		"(SELECT dsn FROM replp2p.rejoining), (SELECT dsn FROM replp2p.local_node), '')"
		" FROM " RP_OTHERS_WITH_TABLES,
		SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
	{
		const char *dsn = TextDatumGetCString(rp_column(i, 3));

		if (!rp_linkage_is_direct(TextDatumGetCString(rp_column(i, 4)),
								  TextDatumGetCString(rp_column(i, 2)), dsn))
			continue;
		appendStringInfo(json, "%s\"%s\":", json->len > 0 ? "," : "",
						 TextDatumGetCString(rp_column(i, 1)));
		escape_json(json, dsn);
	}
	return psprintf("{%s}", json->data);
}

static void
row_insert(RpNode *node, bool discards, bool is_known)
{
	bool is_captured = node != NULL && is_all_captured(node);
	uint64 next_xid = U64FromFullTransactionId(ReadNextFullTransactionId());
	StringInfo versions = makeStringInfo();
	RpArg args[] = {rp_arg_bool(discards),
					rp_arg_bool(is_known),
					applied_encode(),
					{0},
					{0},
					rp_arg_text(psprintf(RP_ORIGIN_PREFIX "%u_", MyDatabaseId)),
					{0}};

	/* with another key, the files are those of another member */
	if (node != NULL && rp_node_status(node) != RP_NODE_NONE &&
		!rp_node_has_fault(node, RP_FAULT_NO_KEY))
	{
		rp_versions_scan(rp_sent_position_read("sent_mark").xid, next_xid, version_add, versions);
	}
	args[3] = rp_arg_bytes(versions->data, versions->len);
	args[4] = rp_arg_int8(is_captured && versions->len < MAX_VERSIONS_SIZE ? (int64) next_xid : 0);
	args[6] = rp_arg_text(rp_possible_sponsors());
	(void) rp_catalog_run("DELETE FROM replp2p.former_node", SPI_OK_DELETE, NULL, 0);
	(void) rp_catalog_run(
		"INSERT INTO replp2p.former_node SELECT node_id, epoch, (SELECT count(*)"
		"  FROM replp2p.membership m WHERE change = 'a' AND m.node_name = n.node_name),"
		" $1, $2, $3, coalesce((SELECT mark FROM replp2p.sent_mark), ''),"
		" $4, $5, ARRAY(SELECT roident FROM pg_replication_origin WHERE roname ^@ $6),"
		" ARRAY(" RP_UNCLEAR_TABLES "), ARRAY(TABLE replp2p.included_tables),"
		" ARRAY(SELECT oidsend(relation) || key_hash FROM replp2p.displaced_rows),"
		" ARRAY(SELECT DISTINCT relation FROM replp2p.table_handlers),"
		" $7::jsonb FROM replp2p.local_node n",
		SPI_OK_INSERT, args, lengthof(args));
}

void
rp_former_record(RpNode *node, bool discards, bool is_known)
{
	RpArg args[] = {rp_arg_bool(discards), rp_arg_bool(is_known)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	/* an unfinished join has not changed the rows of the member before */
	if (rp_local_node_status() == RP_NODE_JOINING)
		(void) rp_catalog_run(
			"UPDATE replp2p.former_node SET discards = $1, is_known = is_known AND $2,"
			" successors = successors || (SELECT node_id FROM replp2p.local_node)",
			SPI_OK_UPDATE, args, lengthof(args));
	else
	{
		row_insert(node, discards, is_known);
		if (!discards)
			displaced_rows_save();
	}
	rp_catalog_close(&catalog);
}

void
rp_former_record_sent(RpNode *node)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	row_insert(node, false, true);
	(void) rp_catalog_run("UPDATE replp2p.former_node SET is_all_sent = true", SPI_OK_UPDATE, NULL,
						  0);
	rp_catalog_close(&catalog);
}

void
rp_former_hide(void)
{
	(void) rp_catalog_execute("INSERT INTO replp2p.void_rows VALUES (clock_timestamp())",
							  SPI_OK_INSERT, NULL, 0);
}

static List *
oids_read(const char *column, MemoryContext memory)
{
	return rp_column_oids(rp_catalog_run(psprintf("SELECT unnest(%s) FROM replp2p.former_node",
												  column),
										 SPI_OK_SELECT, NULL, 0),
						  memory);
}

RpFormer
rp_former_read(void)
{
	MemoryContext caller = CurrentMemoryContext;
	RpFormer former = {0};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	former.discards = rp_catalog_run("SELECT FROM replp2p.former_node WHERE discards",
									 SPI_OK_SELECT, NULL, 0) > 0;
	if (rp_catalog_run(
			"SELECT node_id, epoch, next_xid, versions, is_all_sent FROM replp2p.former_node"
			" WHERE is_known",
			SPI_OK_SELECT, NULL, 0) > 0)
	{
		const bytea *versions = DatumGetByteaPP(rp_column(0, 4));
		size_t size = VARSIZE_ANY_EXHDR(versions);

		rp_column_bytes(0, 1, &former.origin.id, P2P_ID_SIZE);
		former.origin.epoch = (uint32) DatumGetInt32(rp_column(0, 2));
		former.next_xid = (uint64) DatumGetInt64(rp_column(0, 3));
		former.is_all_sent = DatumGetBool(rp_column(0, 5));
		former.versions = memcpy(MemoryContextAlloc(caller, size), VARDATA_ANY(versions), size);
		former.nversions = (int) (size / sizeof(RpFormerVersion));
		former.sent_position = rp_sent_position_read("former_node");
		former.origins = oids_read("origins", caller);
		former.unclear = oids_read("unclear", caller);
		former.included = oids_read("included", caller);
		former.tracked = oids_read("tracked", caller);
	}
	rp_catalog_close(&catalog);
	return former;
}

List *
rp_former_sponsors(const P2pId *lost)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_bytes(lost, P2P_ID_SIZE), {0}};
	List *sponsors = NIL;
	RpCatalog catalog;
	uint64 n;

	if (!rp_apply_ddl)
		return NIL; /* a sponsor can run anything as a superuser here */
	StartTransactionCommand();
	rp_catalog_open(&catalog);
	args[1] = rp_arg_text(rp_possible_sponsors());
	n = rp_catalog_run(
		"SELECT DISTINCT decode(key, 'hex'), value"
		" FROM (SELECT $2::jsonb UNION ALL SELECT sponsors FROM replp2p.former_node) s (sponsors),"
		" jsonb_each_text(sponsors) WHERE decode(key, 'hex') <> $1",
		SPI_OK_SELECT, args, lengthof(args));
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		RpSponsor *sponsor = palloc_object(RpSponsor);

		rp_column_bytes(i, 1, &sponsor->id, P2P_ID_SIZE);
		rp_column_text(i, 2, sponsor->dsn, sizeof(sponsor->dsn));
		sponsors = lappend(sponsors, sponsor);
	}
	rp_catalog_close(&catalog);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return sponsors;
}

void
rp_sponsor_record(const RpSponsor *sponsor)
{
	RpArg args[] = {rp_arg_bytes(&sponsor->id, P2P_ID_SIZE), rp_arg_text(sponsor->dsn)};

	(void) rp_catalog_execute("UPDATE replp2p.local_node SET sponsor_id = $1, sponsor_dsn = $2",
							  SPI_OK_UPDATE, args, lengthof(args));
}
