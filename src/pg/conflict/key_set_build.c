/*
 * key_set_build.c
 *	  Key sets from the change logs: building them, following this node's own log, and reading row
 *	  images back.
 *
 * Every unstable version is in a change log of this node. A build reads other origins' logs up to
 * what is applied, because apply adds later versions itself. It reads this node's own log up to
 * what capture has processed. Reading something twice is harmless: the same (dot, step) is one
 * version. indexes.c runs the passes that keep the sets up to date.
 *
 * When a table becomes tracked or its column merges change, rp_keyset_of() and
 * rp_keysets_follow_own() build its sets before the next use. tracked_follow.c calls
 * rp_keysets_follow_own() between transactions. So keys that the build finds contested are examined
 * soon, even if the table does not change again. A pass over a log takes no locks on tables, so it
 * may learn of such a change too late. The build adds what it missed.
 */
#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/bitmapset.h"
#include "utils/memutils.h"

#include "conflict/changed_columns.h"
#include "conflict/counter_delta.h"
#include "conflict/key_set.h"
#include "conflict/key_set_build.h"
#include "node/progress/progress.h"
#include "versions/log_pass.h"
#include "versions/logged_row.h"
#include "versions/own_log.h"
#include "versions/step.h"

static void changed_tables_build(void);
static void table_build(Oid relid);
static bool build_visit(const RpPassItem *whole, void *arg);
static void item_versions_add(const RpPassItem *item, Oid only);
static void row_versions_add(const RpPassItem *item, const RpTableHandlers *handlers);
static void version_add(const RpPassItem *item, const RpTableHandlers *handlers,
						const RpPassKeys *keys, P2pOp op);
static P2pKeyVersion version_of_item(const RpPassItem *item, P2pOp op);
static const RpTableHandlers *handlers_if_tracked(Oid relid);
static bool is_stable(RpNode *node, const RpSlotVersion *version);
static Bitmapset *counters_of(const RpTableHandlers *handlers);

/* Return the set of a key, after building the sets that are due. */
P2pKeySet *
rp_keyset_of(Oid relid, RpKeyHash key)
{
	uint32 wanted;

	if (rp_keysets_build_is_due(relid, &wanted))
	{
		table_build(relid);
		rp_keysets_build_done(relid, wanted);
	}
	changed_tables_build();
	return rp_keyset_get(relid, key);
}

/* Build the sets of tables that have become tracked. */
static void
changed_tables_build(void)
{
	Oid relid;

	while (OidIsValid(relid = rp_tracking_next_changed()))
	{
		PG_TRY();
		{
			table_build(relid);
		}
		PG_CATCH();
		{
			rp_tracking_put_back(relid);
			PG_RE_THROW();
		}
		PG_END_TRY();
	}
}

/* Add the versions of an item, if its table is tracked. */
void
rp_keysets_visit(const RpPassItem *item)
{
	item_versions_add(item, InvalidOid);
}

/*
 * Add the versions of one table from all logs: other origins' logs up to what is applied, this
 * node's own log up to what is captured. Versions that a set already has are renewed. Touches
 * contested keys.
 */
static void
table_build(Oid relid)
{
	RpNode *node = rp_node_current();

	if (handlers_if_tracked(relid) == NULL)
		return; /* the next sweep drops the sets that it may have */
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		uint64 oldest = rp_log_first_seq(node, slot);
		uint64 limit;

		LWLockAcquire(&node->progress->lock, LW_SHARED);
		limit = node->progress->origins[slot].applied_seq;
		if (slot == RP_SELF)
			limit = Min(limit, node->progress->origins[slot].captured_seq);
		LWLockRelease(&node->progress->lock);
		if (oldest > 0 && limit >= oldest)
			(void) rp_log_pass(node, slot, oldest - 1, limit, build_visit, &relid);
	}
	rp_keysets_touch_contested(relid);
}

/*
 * Log pass callback: add the versions of an item. arg points to the oid of the table being built.
 */
static bool
build_visit(const RpPassItem *whole, void *arg)
{
	RpPassItem left;
	const RpPassItem *item = rp_item_filter(whole, &left);

	if (item != NULL)
		item_versions_add(item, *(Oid *) arg);
	return true;
}

/* Index this node's own log up to what capture has processed, and build the sets that are due. */
void
rp_keysets_follow_own(void)
{
	rp_own_log_follow_captured();
	changed_tables_build();
}

/*
 * Add the versions of an item. Skips tables that are not tracked, or are not the one in only
 * (InvalidOid: any).
 */
static void
item_versions_add(const RpPassItem *item, Oid only)
{
	if (item->tag == P2P_TAG_TRUNCATE)
	{
		for (int i = 0; i < item->ntables; i++)
		{
			Oid relid = rp_pass_relid(item->tables[i]);
			P2pKeyVersion version;

			if ((OidIsValid(only) && relid != only) || handlers_if_tracked(relid) == NULL ||
				is_stable(rp_node_current(), &item->version))
				continue;
			version = version_of_item(item, P2P_OP_DELETE);
			rp_keysets_put_truncate(relid, &version, item->deps);
		}
	}
	else
	{
		Oid relid = rp_pass_relid(item->table);
		const RpTableHandlers *handlers = handlers_if_tracked(relid);

		if (handlers && (!OidIsValid(only) || relid == only) &&
			!is_stable(rp_node_current(), &item->version))
			row_versions_add(item, handlers);
	}
}

/*
 * Add the versions of one row change. An update that changes the key is a delete and an insert. A
 * row whose values do not fit the table is left out as a whole, because rp_keyset_image() could not
 * read it.
 */
static void
row_versions_add(const RpPassItem *item, const RpTableHandlers *handlers)
{
	int natts = rp_pass_map(item->table)->natts;
	RpPassKeys keys;

	if (!rp_pass_keys(item,
					  item->version.slot != RP_SELF && natts > 0 ? bms_add_range(NULL, 0, natts - 1)
																 : counters_of(handlers),
					  &keys))
		return;
	if (item->tag == P2P_TAG_DELETE || keys.moved)
		version_add(item, handlers, &keys, P2P_OP_DELETE);
	if (item->tag == P2P_TAG_UPDATE && !keys.moved)
		version_add(item, handlers, &keys, P2P_OP_UPDATE);
	else if (item->tag != P2P_TAG_DELETE)
		version_add(item, handlers, &keys, P2P_OP_INSERT);
}

/* Add one version: a delete to the set of the old key, others to that of the new key. */
static void
version_add(const RpPassItem *item, const RpTableHandlers *handlers, const RpPassKeys *keys,
			P2pOp op)
{
	P2pKeyVersion version = version_of_item(item, op);
	RpKeyPayload payload = {.slot = item->version.slot};

	rp_keyversion_set_rule(&version, rp_pass_map(item->table), item->insert_kind);
	rp_counter_deltas(handlers, &version, keys->old, keys->new, &payload);
	payload.changed = rp_columns_changed(handlers, rp_pass_map(item->table), op, item->old_values);
	rp_keyset_put(handlers->relid, op == P2P_OP_DELETE ? keys->old_key : keys->new_key, &version,
				  item->deps, &payload);
}

/* Return the version that an item gives to a key. Its deps point into the item. */
static P2pKeyVersion
version_of_item(const RpPassItem *item, P2pOp op)
{
	P2pKeyVersion version = {0};

	version.version.stamp = item->version.stamp;
	version.version.dot.origin = rp_node_current()->members[item->version.slot].origin;
	version.version.dot.seq = item->version.seq;
	version.step =
		op == P2P_OP_DELETE ? rp_step_removing(item->number) : rp_step_storing(item->number);
	version.op = op;
	version.deps = item->deps->entries;
	version.ndeps = item->deps->count;
	return version;
}

/* Return the handlers of a table; NULL if it is not tracked. */
static const RpTableHandlers *
handlers_if_tracked(Oid relid)
{
	const RpTableHandlers *handlers = OidIsValid(relid) ? rp_handlers_of(relid) : NULL;

	return handlers && handlers->tracked ? handlers : NULL;
}

/* Return true if a sweep would drop the version. */
static bool
is_stable(RpNode *node, const RpSlotVersion *version)
{
	uint64 stable;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	stable = rp_droppable_seq(node, version->slot);
	LWLockRelease(&node->progress->lock);
	return version->seq <= stable && !rp_handlers_unsettled(node);
}

/* Return the counter columns, as attribute numbers from 0. */
static Bitmapset *
counters_of(const RpTableHandlers *handlers)
{
	Bitmapset *counters = NULL;

	for (int i = 0; i < handlers->nmerges; i++)
	{
		if (handlers->merges[i].kind == RP_MERGE_COUNTER)
			counters = bms_add_member(counters, handlers->merges[i].attno - 1);
	}
	return counters;
}

/* Read the row image of a version back from the change log. */
void
rp_keyset_image(RpRelationMap *map, RpKeyHash key, const P2pKeyVersion *version,
				TupleTableSlot *base, TupleTableSlot *slot)
{
	uint16 member = ((RpKeyPayload *) version->payload)->slot;
	RpLoggedRow row = {{member, version->version.dot.seq, version->version.stamp},
					   version->step,
					   map->relid,
					   key,
					   base};

	Assert(version->op != P2P_OP_DELETE);
	if (!rp_logged_row_read(&row, slot))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not find the row that transaction " UINT64_FORMAT
					   " of node \"%s\" wrote to table \"%s.%s\" in the change log",
					   version->version.dot.seq, rp_node_current()->members[member].name,
					   map->remote.schema, map->remote.name),
				errhint("If the replica identity of the table has changed since then, wait until "
						"all members have applied that transaction."));
}
