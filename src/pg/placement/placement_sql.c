/*
 * placement_sql.c
 *	  set_placement(), drain_node() and the view placements, for placed tables.
 *
 * These functions only write the list of a table's replicas, which is a security label
 * (tables/placement_label.h). A worker on each node does the rest (worker.c).
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "common/hashfn.h"
#include "fmgr.h"
#include "storage/lmgr.h"
#include "tcop/utility.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "compare/verify_sql.h"
#include "membership/member_name.h"
#include "membership/setup.h"
#include "node/workers/worker.h"
#include "placement/placement_sql.h"
#include "placement/places.h"
#include "placement/provider.h"
#include "placement/restored.h"
#include "placement/shell.h"
#include "placement/worker.h"
#include "query/catalog.h"
#include "schema/turn/lock.h"
#include "spokes/rules.h"
#include "support/row_builder.h"
#include "tables/tables.h"
#include "values/codec.h"

PG_FUNCTION_INFO_V1(rp_set_placement);
PG_FUNCTION_INFO_V1(rp_drain_node);
PG_FUNCTION_INFO_V1(rp_get_placements);

/* ERROR unless the rows of a table can be on some nodes only. */
static void
table_required(Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT why FROM replp2p._placement_refusals($1)", SPI_OK_SELECT, args,
					   lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("table \"%s\" must be on all nodes", get_rel_name(relation)),
				errdetail_internal("%s", TextDatumGetCString(rp_column(0, 1))),
				errhint("If it already has replicas on some nodes only, first call "
						"replp2p.set_placement() with replicas => NULL."));
	rp_catalog_close(&catalog);
	for (AttrNumber column = 1; get_attname(relation, column, true) != NULL; column++)
	{
		if (OidIsValid(get_atttype(relation, column)))
			rp_codec_init(&(RpCodec) {0}, get_atttype(relation, column));
	}
}

/* Return the table that a command has created or altered, or NULL. */
static const RangeVar *
command_table(Node *statement)
{
	if (IsA(statement, AlterTableStmt))
		return ((AlterTableStmt *) statement)->relation;
	if (IsA(statement, IndexStmt) && ((IndexStmt *) statement)->unique &&
		!((IndexStmt *) statement)->concurrent)
		return ((IndexStmt *) statement)->relation;
	if (IsA(statement, CreateStmt))
		return ((CreateStmt *) statement)->relation;
	return IsA(statement, CreateTrigStmt) ? ((CreateTrigStmt *) statement)->relation : NULL;
}

/* Return whether a command can have dropped a primary key. */
static bool
drops_key(const Node *statement)
{
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return false;
	foreach(cell, ((AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_DropConstraint || part->subtype == AT_DropColumn ||
			part->subtype == AT_DropNotNull)
			return true;
	}
	return false;
}

/*
 * ERROR if a schema change has given a placed table a feature that placed tables do not support. A
 * table without a primary key is being restored by pg_restore, which sets the label first, unless
 * the command can have dropped the key.
 */
static void
placements_check(Oid changed, bool drops)
{
	MemoryContext memory = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(changed), rp_arg_bool(drops)};
	RpCatalog catalog;
	List *tables;
	ListCell *cell;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run(
			"SELECT objoid FROM pg_catalog.pg_seclabel"
			" WHERE provider = '" RP_LABEL_PROVIDER "' AND label LIKE '" RP_PLACEMENT_LABEL "%'"
			" AND ($2 OR EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = objoid"
			" AND (indisprimary OR indisreplident)))"
			" AND (objoid = $1 OR objoid IN (SELECT relid FROM pg_catalog.pg_partition_tree($1))"
			"  OR objoid IN (SELECT confrelid FROM pg_catalog.pg_constraint WHERE contype = 'f'"
			" AND conrelid = $1))",
			SPI_OK_SELECT, args, lengthof(args)),
		memory);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
		table_required(lfirst_oid(cell));
}

void
rp_placement_guard_utility(RpUtilityCall *call)
{
	const RangeVar *name = command_table(call->planned->utilityStmt);
	Oid relation;

	rp_utility_continue(call);
	if (name == NULL || call->context == PROCESS_UTILITY_SUBCOMMAND || rp_in_worker ||
		rp_node_current() == NULL)
		return;
	relation = RangeVarGetRelid(name, NoLock, true);
	if (OidIsValid(relation) && get_rel_persistence(relation) != RELPERSISTENCE_TEMP &&
		rp_placements_exist())
		placements_check(relation, drops_key(call->planned->utilityStmt));
}

/*
 * Return the key on which the choice of the nodes depends. Partitions with the same bounds have the
 * same key, so matching partitions of two tables are on the same nodes.
 */
static uint32
key_make(Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation)};
	RpCatalog catalog;
	uint32 key;
	char *bounds;

	rp_catalog_open(&catalog);
	rp_catalog_run("SELECT coalesce(pg_catalog.pg_get_expr(relpartbound, oid), oid::regclass::text)"
				   " FROM pg_catalog.pg_class WHERE oid = $1",
				   SPI_OK_SELECT, args, lengthof(args));
	bounds = TextDatumGetCString(rp_column(0, 1));
	key = hash_bytes((const unsigned char *) bounds, (int) strlen(bounds));
	rp_catalog_close(&catalog);
	return key;
}

/* Mark the drained nodes in the first list of a table, so that they keep no replica of it. */
static void
drained_add(const RpNodeView *view, RpPlacement *placement)
{
	ListCell *table;
	ListCell *cell;

	foreach(table, rp_placed_tables(view, false))
	{
		foreach(cell, ((RpPlacedTable *) lfirst(table))->placement.nodes)
		{
			const RpPlace *place = lfirst(cell);

			if (place->drained && rp_places_is_member(view, place->node))
			{
				RpPlace *drained = rp_placement_entry(placement, place->node);

				drained->drained = true;
				drained->replica_state = P2P_PLACE_HOLDS; /* until now, all nodes have the rows */
			}
		}
	}
}

/*
 * Set the number of replicas of a table, and the names of the nodes that may have one. 0, NIL: on
 * all nodes.
 */
static void
placement_set(const RpNodeView *view, Oid relation, uint32 replicas, List *allowed)
{
	RpPlacement placement;
	bool is_placed = rp_placement_of(relation, &placement);
	uint32 usable;

	rp_restored_forget(relation, "placement", "");
	if (!is_placed && replicas == 0)
		return;
	if (!is_placed)
	{
		table_required(relation);
		placement.key = key_make(relation);
		drained_add(view, &placement);
	}
	if (!is_placed && allowed != NIL) /* until now, the other nodes have the rows, too */
		(void) rp_places_plan(view, &placement, true);
	placement.allowed = allowed;
	usable = rp_places_usable(view, &placement);
	/*
	 * a node can have completed its join a moment before this node learns of it; it keeps its
	 * replica then
	 */
	for (int slot = 0; slot < view->nmembers; slot++)
		usable += rp_view_member_state(view, slot) <= RP_STATE_SYNCING &&
				  view->members[slot].m.role == RP_ROLE_PEER && !view->members[slot].m.is_spoke &&
				  rp_placement_allows(&placement, view->members[slot].given_name) &&
				  rp_replica_state(&placement, view->members[slot].given_name) == P2P_PLACE_NONE;
	if (replicas > usable)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("the group has only %u nodes that can have replicas, and %u are wanted",
					   usable, replicas),
				errhint(
					"Such a node is active, not drained, no spoke, and has the role \"peer\": see "
					"replp2p.stat_members."));
	placement.wanted = replicas;
	if (!is_placed) /* otherwise, the first node on the list plans */
		(void) rp_places_plan(view, &placement, true);
	rp_placement_publish(relation, &placement);
}

/* Return the names in an array of nodes, each once. ERROR unless all of them can have replicas. */
static List *
nodes_read(RpNode *node, ArrayType *array)
{
	RpPlacement named = {0};
	Datum *names;
	bool *nulls;
	int n;

	deconstruct_array(array, NAMEOID, NAMEDATALEN, false, TYPALIGN_CHAR, &names, &nulls, &n);
	if (n == 0 || array_contains_nulls(array))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("the list of nodes must have at least one name, and no null value"),
				errhint("With nodes => NULL, the group chooses among all nodes."));
	for (int i = 0; i < n; i++)
	{
		int slot = rp_member_of_name(node, NameStr(*DatumGetName(names[i])));
		const RpMember *member = &node->members[slot];

		rp_spoke_refuse(node, slot, "have a replica of a placed table",
						"Name nodes that are no spokes, or leave the table on all nodes.");
		if (member->status != RP_MEMBER_ADMITTED || member->role != RP_ROLE_PEER)
			ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					errmsg("node \"%s\" cannot have replicas of tables", member->name),
					errhint("Name members that have the role \"peer\": see replp2p.stat_members."));
		if (named.allowed == NIL || !rp_placement_allows(&named, member->name))
			named.allowed = lappend(named.allowed, pstrdup(member->name));
	}
	return named.allowed;
}

/*
 * SQL: set_placement(relation regclass, copies integer, nodes name[]): keep the rows of a table on
 * `copies` of the given nodes. If `copies` is NULL, use all given nodes. If `nodes` is NULL, choose
 * from the whole group.
 */
Datum
rp_set_placement(PG_FUNCTION_ARGS)
{
	int32 replicas = PG_ARGISNULL(1) ? 0 : PG_GETARG_INT32(1);
	RpNode *node;
	Oid relation;
	List *allowed;
	ListCell *cell;

	rp_arg_required(fcinfo, 0, "relation");
	relation = PG_GETARG_OID(0);
	rp_writable_required("replp2p.set_placement()");
	node = rp_active_node_required("replp2p.set_placement()");
	rp_spoke_refuse(node, RP_SELF, "place tables",
					"Call replp2p.set_placement() on a node that is no spoke.");
	if (!PG_ARGISNULL(1) && replicas < 1)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("a table needs at least one replica"),
				errhint("With replicas => NULL, the table is on all nodes."));
	ReleaseSysCache(rp_owned_relation_required(relation));
	allowed = PG_ARGISNULL(2) ? NIL : nodes_read(node, PG_GETARG_ARRAYTYPE_P(2));
	replicas = replicas > 0 ? replicas : list_length(allowed);
	rp_schema_lock(node, RP_SCHEMA_LIST); /* nobody else writes a list now */
	LockRelationOid(relation, ShareUpdateExclusiveLock);
	/* rp_tables_to_verify() would refuse some of these tables for another reason */
	if (replicas > 0 && get_rel_relkind(relation) == RELKIND_RELATION &&
		!rp_table_is_placed(relation))
		table_required(relation);
	foreach(cell, rp_tables_to_verify(relation))
		placement_set(rp_node_view_required(), lfirst_oid(cell), (uint32) replicas, allowed);
	PG_RETURN_VOID();
}

/*
 * SQL: drain_node(node_name name, drained boolean): move the replicas of a node to other nodes, or
 * allow it to have replicas again.
 */
Datum
rp_drain_node(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	bool drained;
	Oid short_table = InvalidOid;
	RpNode *node;
	RpNodeView *view;
	ListCell *cell;

	rp_arg_required(fcinfo, 1, "drained");
	drained = PG_GETARG_BOOL(1);
	rp_writable_required("replp2p.drain_node()");
	node = rp_active_node_required("replp2p.drain_node()");
	(void) rp_member_of_name(node, name);
	rp_schema_lock(node, RP_SCHEMA_LIST);
	view = rp_node_view_required();
	foreach(cell, rp_placed_tables(view, false))
	{
		RpPlacedTable *table = lfirst(cell);
		RpPlace *place;

		if (!table->is_listed)
			continue;
		place = rp_placement_entry(&table->placement, name);
		place->drained = drained;
		if (drained && place->replica_state == P2P_PLACE_FILLS)
			place->replica_state = P2P_PLACE_NONE; /* its replica is not complete yet */
		if (drained && rp_places_usable(view, &table->placement) == 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("no other node can have a replica of table \"%s\"",
						   get_rel_name(table->relation)),
					errhint("Allow other nodes with replp2p.set_placement(), add a node, or call "
							"drain_node() with drained => false for another one."));
		if (drained && rp_places_usable(view, &table->placement) < table->placement.wanted)
			short_table = table->relation;
		/* the first node on the list plans */
		rp_placement_store(table->relation, &table->placement);
	}
	if (OidIsValid(short_table))
		ereport(WARNING,
				errmsg("table \"%s\" will have fewer replicas than are wanted",
					   get_rel_name(short_table)),
				errdetail("Too few other nodes can have one."),
				errhint("replp2p.health() names such tables. To undo this, call drain_node() with "
						"drained => false."));
	PG_RETURN_VOID();
}

/* Return the state of a node on a list. next: its replica state on the list that is to follow. */
static const char *
place_state(const RpPlace *place, P2pReplicaState next)
{
	switch (place->replica_state)
	{
		case P2P_PLACE_HOLDS:
			return place->drained || next == P2P_PLACE_NONE ? "draining" : "active";
		case P2P_PLACE_FILLS:
			return "copying";
		case P2P_PLACE_NONE:
			break;
	}
	return place->drained ? "drained" : "dropping";
}

/* Add a row of the view placements. */
static void
place_put(RpRow *out, const RpNodeView *view, Oid relation, const RpPlace *place, const char *state)
{
	bool is_self = strcmp(place->node, view->members[RP_SELF].given_name) == 0;

	rp_row_oid(out, relation);
	rp_row_name(out, place->node);
	rp_row_text(out, state);
	rp_row_time(out, place->since);
	if (is_self)
		rp_row_int64(out, DatumGetInt64(DirectFunctionCall1(pg_total_relation_size,
															ObjectIdGetDatum(relation))));
	else
		rp_row_null(out);
	rp_row_end(out);
}

/*
 * Add the rows of a table. They also show what the first node is about to change. Otherwise a user
 * who waits for the end of a move could not tell it from a move that has not begun.
 */
static void
places_put(RpRow *out, const RpNodeView *view, RpPlacedTable *table)
{
	RpPlacement next = {0};
	ListCell *cell;

	if (rp_places_holders(view, &table->placement, NULL) > 0 &&
		rp_placement_read(rp_placement_label(&table->placement), &next))
		(void) rp_places_plan(view, &next, false);
	/* the list does not say that a node is about to drop its replica */
	if (table->step == P2P_PLACE_DROP)
		rp_placement_entry(&table->placement, view->members[RP_SELF].given_name)->drained = false;
	/* nor that it has only old rows, as after a rewind: a user might stop the other holder */
	if (table->step == P2P_PLACE_SAY_FILLS)
		rp_placement_entry(&table->placement, view->members[RP_SELF].given_name)->replica_state =
			P2P_PLACE_FILLS;
	if (table->is_retained &&
		rp_placement_find(&table->placement, view->members[RP_SELF].given_name) == NULL)
	{
		RpPlace own = {0};

		strlcpy(own.node, view->members[RP_SELF].given_name, sizeof(own.node));
		place_put(out, view, table->relation, &own,
				  table->step == P2P_PLACE_FILL ? "copying" : "retained");
	}
	foreach(cell, table->placement.nodes)
	{
		const RpPlace *place = lfirst(cell);

		if (rp_places_is_member(view, place->node))
			place_put(out, view, table->relation, place,
					  place_state(place, rp_replica_state(&next, place->node)));
		else if (place->replica_state == P2P_PLACE_HOLDS)
			place_put(out, view, table->relation, place, "lost");
	}
	foreach(cell, next.nodes)
	{
		const RpPlace *place = lfirst(cell);

		if (rp_placement_find(&table->placement, place->node) == NULL)
			place_put(out, view, table->relation, place, "planned");
	}
}

/* SQL: the view placements. */
Datum
rp_get_placements(PG_FUNCTION_ARGS)
{
	RpNodeView *view = rp_node_view();
	RpRow out;
	ListCell *cell;

	rp_row_begin(&out, fcinfo);
	foreach(cell, view != NULL ? rp_placed_tables(view, false) : NIL)
		places_put(&out, view, lfirst(cell));
	return (Datum) 0;
}
