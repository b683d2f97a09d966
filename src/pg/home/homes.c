/*
 * homes.c
 *	  Which tables have a home, and where.
 *
 * RpNode.homes says whether there may be any, so that other databases pay nothing. The first statement after a start
 * of the server looks into pg_seclabel. The label provider sets the field before the transaction that sets a home
 * commits, and nobody resets it.
 *
 * Each process keeps what it has looked up until the relation changes. A new home invalidates all relations, and
 * with them the plans of all sessions: a plan that was made before carries no text (mark.c).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/indexing.h"
#include "catalog/pg_seclabel.h"
#include "commands/seclabel.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "home/homes.h"
#include "home/placement.h"
#include "rows/excluded.h"
#include "rows/replicated.h"
#include "schema/publish.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/hash_table.h"

static HTAB *known = NULL;		/* RpHome by the oid of its relation */
static bool stale = false;		/* forget all of them before the next use */
static uint64 changes = 0;		/* of relations, that this process has heard of */

/* Return the home in a label, or NULL if it is malformed. */
static const char *
label_home(const char *label)
{
	size_t		start = strlen(RP_HOME_LABEL);

	if (strncmp(label, RP_HOME_LABEL, start) != 0 || label[start] == '\0' || strlen(label + start) >= NAMEDATALEN)
		return NULL;
	return label + start;
}

/* Return what a label says about the homes of this database. */
static RpHomes
homes_of(const RpNode *node, const char *label)
{
	/* a joining node does not know its name here yet */
	const char *home = label != NULL ? label_home(label) : NULL;
	bool		is_here = node == NULL || node->nmembers == 0 || (label != NULL && home == NULL) ||
		(home != NULL && strcmp(home, node->members[RP_SELF].name) == 0);

	return is_here ? RP_HOMES_HERE : RP_HOMES_ELSEWHERE;
}

/* Called by SECURITY LABEL, also when it comes from another node. */
static void
label_check(const ObjectAddress *object, const char *label)
{
	RpNode	   *node = rp_node_current();
	RpHomes		found;
	RpPlacement placement;

	if (object->classId != RelationRelationId || object->objectSubId != 0 ||
		(label != NULL && label_home(label) == NULL && !rp_placement_read(label, &placement)))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid security label for provider \"%s\"", RP_LABEL_PROVIDER),
				 errhint("Call replp2p.set_home() or replp2p.set_placement().")));
	found = homes_of(node, label);
	if (node != NULL && found > pg_atomic_read_u32(&node->homes))
		pg_atomic_write_u32(&node->homes, found);
	CacheInvalidateRelcacheAll();
}

void
rp_homes_install(void)
{
	register_label_provider(RP_LABEL_PROVIDER, label_check);
}

/* Look at all labels, and delete those that begin with `forget`, unless that is NULL. Add their relations to *labelled, likewise. */
static RpHomes
labels_visit(const RpNode *node, const char *forget, List **labelled)
{
	LOCKMODE	lock = forget != NULL ? RowExclusiveLock : AccessShareLock;
	Relation	labels = table_open(SecLabelRelationId, lock);
	RpHomes		found = RP_HOMES_NONE;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&key, Anum_pg_seclabel_provider, BTEqualStrategyNumber, F_TEXTEQ,
				CStringGetTextDatum(RP_LABEL_PROVIDER));
	scan = systable_beginscan(labels, InvalidOid, false, NULL, 1, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		bool		isnull;
		char	   *label = TextDatumGetCString(rp_tuple_column(row, Anum_pg_seclabel_label, RelationGetDescr(labels),
																&isnull));

		found = Max(found, homes_of(node, label));
		if (labelled != NULL)
			*labelled = lappend_oid(*labelled, DatumGetObjectId(rp_tuple_column(row, Anum_pg_seclabel_objoid,
																				RelationGetDescr(labels), &isnull)));
		if (forget != NULL && strncmp(label, forget, strlen(forget)) == 0)
			CatalogTupleDelete(labels, &row->t_self);
	}
	systable_endscan(scan);
	table_close(labels, lock);
	if (rp_catalog_has_row("aside_tables"))	/* perhaps this node has no rows of a table that has no label any more */
		found = RP_HOMES_HERE;
	return found;
}

/*
 * Return what is known while the server starts, and this database may still turn out to be a node. Nobody can set a home
 * before that, so each process looks once.
 */
static RpHomes
homes_at_start(void)
{
	static RpHomes found = RP_HOMES_UNKNOWN;

	if (rp_shared == NULL || ((volatile RpShared *) rp_shared)->nodes_known)
		return RP_HOMES_NONE;
	if (found == RP_HOMES_UNKNOWN && IsTransactionState() && !RecoveryInProgress())
		found = labels_visit(NULL, NULL, NULL);
	return found;
}

bool
rp_homes_exist(void)
{
	RpNode	   *node = rp_node_current();
	uint32		state = node != NULL ? pg_atomic_read_u32(&node->homes) : homes_at_start();

	if (node != NULL && state == RP_HOMES_UNKNOWN && IsTransactionState() && !RecoveryInProgress())
	{
		uint32		found = labels_visit(node, NULL, NULL);

		/* if a home was set meanwhile, that counts */
		if (pg_atomic_compare_exchange_u32(&node->homes, &state, found))
			state = found;
	}
	return state >= RP_HOMES_ELSEWHERE;
}

List *
rp_homes_list(void)
{
	List	   *labelled = NIL;

	(void) labels_visit(NULL, NULL, &labelled);
	return labelled;
}

void
rp_homes_forget(void)
{
	(void) labels_visit(NULL, "", NULL);
}

void
rp_placements_forget(void)
{
	(void) labels_visit(NULL, RP_PLACEMENT_LABEL, NULL);
	(void) rp_catalog_execute("DELETE FROM replp2p.aside_tables", SPI_OK_DELETE, NULL, 0);
}

/* Relcache callback. */
static void
relation_changed(Datum arg, Oid relation)
{
	(void) arg;
	changes++;
	stale |= !OidIsValid(relation) || (known != NULL && hash_search(known, &relation, HASH_FIND, NULL) != NULL);
}

/* Return who has the rows of a relation. */
static RpReach
reach_of(Oid relation)
{
	switch (get_rel_relkind(relation))
	{
		case RELKIND_RELATION:
		case RELKIND_PARTITIONED_TABLE:
			break;
		case RELKIND_MATVIEW:
		case RELKIND_FOREIGN_TABLE:
			return RP_REACH_NODE;
		default:
			return RP_REACH_NOTHING;
	}
	if (get_rel_persistence(relation) != RELPERSISTENCE_PERMANENT)
		return RP_REACH_NODE;
	if (rp_table_refusal(relation, rp_system_relation) != NULL)
		return rp_table_refusal(relation, rp_never_replicated) == NULL ? RP_REACH_SETTINGS : RP_REACH_NOTHING;
	return rp_table_is_excluded(relation) ? RP_REACH_NODE : RP_REACH_GROUP;
}

/*
 * Find the label of a relation, or the home of the nearest partitioned table above it. Each partition has its own list of
 * copies.
 */
static void
home_look_up(RpHome *home)
{
	List	   *relations = list_make1_oid(home->relation);
	ListCell   *cell;

	if (get_rel_relispartition(home->relation))
		relations = list_concat(relations, get_partition_ancestors(home->relation));
	foreach(cell, relations)
	{
		ObjectAddress object = {RelationRelationId, lfirst_oid(cell), 0};
		char	   *label = GetSecurityLabel(&object, RP_LABEL_PROVIDER);

		if (label != NULL && label_home(label) != NULL)
		{
			strlcpy(home->node, label_home(label), NAMEDATALEN);
			return;
		}
		if (label != NULL && lfirst_oid(cell) == home->relation && get_rel_relkind(home->relation) == RELKIND_RELATION)
		{
			home->placed = true;
			home->placement = label;
			home->here = rp_table_aside(home->relation) == RP_NOT_ASIDE;
			return;
		}
	}
	/* a node that has joined while the table came to be on all nodes again */
	if (rp_table_is_elsewhere(home->relation))
	{
		home->placed = true;
		home->here = false;
	}
}

/* The home of a partitioned table is that of all its partitions, if they have the same. */
static void
partitions_look_up(RpHome *home)
{
	ListCell   *cell;
	bool		first = true;

	foreach(cell, find_all_inheritors(home->relation, NoLock, NULL))
	{
		RpHome		partition = {.relation = lfirst_oid(cell)};

		if (get_rel_relkind(partition.relation) == RELKIND_PARTITIONED_TABLE)
			continue;
		home_look_up(&partition);
		home->differs |= partition.placed || (!first && strcmp(partition.node, home->node) != 0);
		strlcpy(home->node, partition.node, NAMEDATALEN);
		first = false;
	}
	if (first)
		home_look_up(home);
}

const RpHome *
rp_home_find(Oid relation)
{
	static RpHome found;
	uint64		before = changes;
	RpHome	   *entry;

	if (known == NULL)
	{
		known = rp_hash_make("replp2p homes", TopMemoryContext, 64, sizeof(Oid), sizeof(RpHome));
		CacheRegisterRelcacheCallback(relation_changed, (Datum) 0);
	}
	if (stale)
	{
		HASH_SEQ_STATUS scan;

		stale = false;
		hash_seq_init(&scan, known);
		while ((entry = hash_seq_search(&scan)) != NULL)
		{
			if (entry->placement != NULL)
				pfree(entry->placement);
			(void) hash_search(known, &entry->relation, HASH_REMOVE, NULL);
		}
	}
	entry = hash_search(known, &relation, HASH_FIND, NULL);
	if (entry != NULL)
		return entry;
	found = (RpHome) {.relation = relation, .here = true};
	found.reach = reach_of(relation);
	if (found.reach == RP_REACH_GROUP && get_rel_relkind(relation) == RELKIND_PARTITIONED_TABLE)
		partitions_look_up(&found);
	else if (found.reach == RP_REACH_GROUP)
		home_look_up(&found);
	if (changes != before)
		return &found;
	if (found.placement != NULL)	/* see rp_home_now() */
		found.placement = MemoryContextStrdup(TopMemoryContext, found.placement);
	entry = hash_search(known, &relation, HASH_ENTER, NULL);
	*entry = found;
	return entry;
}

void
rp_home_set(Oid relation, const char *label)
{
	char	   *table = rp_relation_name(relation);

	rp_publish_command(psprintf("SECURITY LABEL FOR " RP_LABEL_PROVIDER " ON TABLE %s IS %s", table,
								label == NULL ? "NULL" : quote_literal_cstr(label)));
}
