/*
 * placement_label.c
 *	  Which nodes have a replica of a placed table, which is a table that is not on all nodes.
 *
 * core/p2p_label.h has the format of the label of such a table.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_seclabel.h"
#include "commands/seclabel.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "node/shmem.h"
#include "tables/excluded.h"
#include "tables/placement_label.h"

/* The server counts its time from the year 2000. */
#define EPOCH_SECONDS ((int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY)

bool
rp_placement_read(const char *text, RpPlacement *placement)
{
	P2pLabel label;
	P2pLabelEntry entry;

	if (p2p_label_from_text(text, &label) != P2P_OK)
	{
		*placement = (RpPlacement) {0};
		return false;
	}
	*placement = (RpPlacement) {.wanted = label.wanted, .key = label.key};
	while (p2p_label_next(&label, &entry))
	{
		RpPlace *place;

		if (entry.is_named)
		{
			placement->allowed = lappend(placement->allowed, pstrdup(entry.node));
			continue;
		}
		place = rp_placement_entry(placement, entry.node);
		place->replica_state = entry.replica_state;
		place->drained = entry.drained;
		place->since = (entry.since_s - EPOCH_SECONDS) * USECS_PER_SEC;
	}
	return true;
}

bool
rp_placement_of(Oid relation, RpPlacement *placement)
{
	char *label =
		GetSecurityLabel(&(ObjectAddress) {RelationRelationId, relation, 0}, RP_LABEL_PROVIDER);

	if (label != NULL && rp_placement_read(label, placement))
		return true;
	*placement = (RpPlacement) {0};
	return false;
}

List *
rp_tables_listed(void)
{
	return rp_labeled_objects(RP_LABEL_PROVIDER);
}

List *
rp_labeled_objects(const char *provider)
{
	Relation labels = table_open(SecLabelRelationId, AccessShareLock);
	List *tables = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, Anum_pg_seclabel_provider, BTEqualStrategyNumber, F_TEXTEQ,
				CStringGetTextDatum(provider));
	scan = systable_beginscan(labels, InvalidOid, false, NULL, 1, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		tables = lappend_oid(tables, ((FormData_pg_seclabel *) GETSTRUCT(row))->objoid);
	systable_endscan(scan);
	table_close(labels, AccessShareLock);
	return tables;
}

bool
rp_table_is_placed(Oid relation)
{
	RpPlacement placement;

	return rp_placement_of(relation, &placement) || rp_table_is_elsewhere(relation);
}

bool
rp_placement_allows(const RpPlacement *placement, const char *node_name)
{
	ListCell *cell;

	foreach(cell, placement->allowed)
	{
		if (strcmp(lfirst(cell), node_name) == 0)
			return true;
	}
	return placement->allowed == NIL;
}

static void
label_put(P2pWriter *w, const RpPlacement *placement)
{
	ListCell *cell;

	p2p_put_label_start(w, placement->wanted, placement->key);
	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		P2pLabelEntry entry = {.replica_state = place->replica_state, .drained = place->drained};

		strlcpy(entry.node, place->node, sizeof(entry.node));
		entry.since_s = place->since / USECS_PER_SEC + EPOCH_SECONDS;
		p2p_put_label_entry(w, &entry);
	}
	foreach(cell, placement->allowed)
	{
		P2pLabelEntry entry = {.is_named = true};

		strlcpy(entry.node, lfirst(cell), sizeof(entry.node));
		p2p_put_label_entry(w, &entry);
	}
}

char *
rp_placement_label(const RpPlacement *placement)
{
	P2pWriter w;

	p2p_writer_init(&w, NULL, 0);
	label_put(&w, placement);
	p2p_writer_init(&w, palloc0(w.length + 1), w.length);
	label_put(&w, placement);
	return (char *) w.data;
}

RpPlace *
rp_placement_find(const RpPlacement *placement, const char *node_name)
{
	ListCell *cell;

	foreach(cell, placement->nodes)
	{
		RpPlace *place = lfirst(cell);

		if (strcmp(place->node, node_name) == 0)
			return place;
	}
	return NULL;
}

RpPlace *
rp_placement_entry(RpPlacement *placement, const char *node_name)
{
	RpPlace *place = rp_placement_find(placement, node_name);

	if (place == NULL)
	{
		place = palloc0_object(RpPlace);
		strlcpy(place->node, node_name, sizeof(place->node));
		placement->nodes = lappend(placement->nodes, place);
	}
	return place;
}

P2pReplicaState
rp_replica_state(const RpPlacement *placement, const char *node_name)
{
	const RpPlace *place = rp_placement_find(placement, node_name);

	return place != NULL ? place->replica_state : P2P_PLACE_NONE;
}
