/*
 * exemptions.c
 *	  The foreign keys that no node enforces for now, because they may have orphans on purpose.
 *
 * One server keeps the orphans that a client writes with session_replication_role = replica, or
 * with the triggers of a table disabled. So does the origin of such a write, and then no other node
 * may displace them. The same holds for the rows of subscriptions and feeds, and for orphans that
 * are older than the group or than release 0.3.0.
 *
 * So such a transaction makes the keys of its tables exempt, by a message that travels with it. Its
 * node then looks for orphans (apply/orphan_search.c), and ends the exemption when there are none.
 * Each exemption is a row of replp2p.exemptions, for all keys from one table to another:
 *
 *	  state 'x'	 The keys are exempt. Their displaced orphans return.
 *	  state 'e'	 The exemption has ended. A conflict may have left orphans meanwhile, so this node
 *				 searches once more, displaces them, and deletes the row.
 *	  state 'o'	 The one row that says that the group enforces foreign keys at all.
 *
 * Only the node that has made an exemption ends it, as long as it can send changes. So the messages
 * about one id arrive in order, and all nodes end with the same keys exempt.
 *
 * contrib/sim/integrity is the model.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/published.h"
#include "rows/foreign_keys.h"
#include "schema/exemptions.h"
#include "server/processes.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/random.h"
#include "support/texts.h"
#include "tables/replicated.h"
#include "tables/tables.h"
#include "versions/log_pass.h"

/* The states of rows, and the kinds of the messages that lead to them. ONLY APPEND. */
#define EXEMPT 'x'
#define ENDED 'e'
#define SWITCHED_ON 'o'

/* Columns of replp2p.sent_exemptions. */
enum
{
	SENT_KIND = 1,
	SENT_ID,
	SENT_TABLES
};

/* A table is sent as its schema and its name. */
#define NAMES_OF_TABLE 2

/* A statement of this transaction has written while the server's checks were off. */
static bool has_unchecked_writes = false;

/* Tell all processes that the transaction changes replp2p.exemptions. */
static void
change_announce(void)
{
	RpNode *node = rp_node_current();

	CacheInvalidateRelcacheByRelid(rp_catalog_table(RP_EXEMPTIONS));
	CommandCounterIncrement();
	if (node == NULL)
		return;                                 /* apply reads the table when it starts */
	rp_own_lock(RP_LOCK_EXEMPTIONS, RP_SHARED); /* shows apply when the transaction has ended */
	pg_atomic_write_u32(&node->exemptions->has_news, 1);
	rp_worker_wake(node, RP_WORKER_APPLY);
}

/* Add a row for the keys between two tables. author NULL: this node. */
static void
row_insert(char state, int64 id, const Oid *tables, const P2pId *author)
{
	static RpStatement insert = {"INSERT INTO replp2p.exemptions"
								 " SELECT $1, $2, $3, $4, coalesce($5, node_id)"
								 " FROM replp2p.local_node ON CONFLICT DO NOTHING",
								 SPI_OK_INSERT};
	RpArg args[] = {rp_arg_int8(id), rp_arg_char(state), rp_arg_oid(tables[RP_CHILD]),
					rp_arg_oid(tables[RP_PARENT]), rp_arg_bytes(author, P2P_ID_SIZE)};

	(void) rp_statement_execute(&insert, args, lengthof(args));
}

static int64
id_make(void)
{
	int64 id;

	rp_random(&id, sizeof(id));
	return id | 1; /* 0 is the id of the switch */
}

static void
switch_insert(void)
{
	row_insert(SWITCHED_ON, 0, (Oid[RP_SIDES]) {0}, NULL);
}

/* `tables` can be NULL. */
static void
message_send(char kind, int64 id, const Oid *tables)
{
	static RpStatement insert = {"INSERT INTO replp2p." RP_SENT_EXEMPTIONS " VALUES ($1, $2, $3)",
								 SPI_OK_INSERT};
	static RpStatement delete = {"DELETE FROM replp2p." RP_SENT_EXEMPTIONS
								 " WHERE kind = $1 AND id = $2",
								 SPI_OK_DELETE};
	const List *named = tables != NULL ? list_make2_oid(tables[RP_PARENT], tables[RP_CHILD]) : NIL;
	RpArg args[] = {rp_arg_char(kind), rp_arg_int8(id), {TEXTARRAYOID, rp_tables_names(named)}};

	(void) rp_statement_execute(&insert, args, lengthof(args));
	(void) rp_statement_execute(&delete, args, 2);
}

/* Exempt a key on all nodes, unless this node has done so already. Return whether it has done it
 * now. */
static bool
key_exempt(const RpForeignKey *key, bool sends)
{
	static RpStatement own = {
		"SELECT FROM replp2p.exemptions JOIN replp2p.local_node USING (node_id)"
		" WHERE relation = $1 AND referenced = $2 AND state = 'x' LIMIT 1",
		SPI_OK_SELECT};
	RpArg args[] = {rp_arg_oid(key->tables[RP_CHILD]), rp_arg_oid(key->tables[RP_PARENT])};
	int64 id;

	if (!key->is_covered || !key->is_valid || rp_statement_execute(&own, args, lengthof(args)) > 0)
		return false;
	row_insert(EXEMPT, id = id_make(), key->tables, NULL);
	if (sends)
		message_send(EXEMPT, id, key->tables);
	return true;
}

void
rp_exemptions_begin(void)
{
	const ListCell *cell;
	const ListCell *leaf;

	if (!OidIsValid(rp_catalog_table(RP_EXEMPTIONS)))
		return; /* the extension is not updated yet */
	switch_insert();
	foreach(cell, rp_foreign_keys(InvalidOid))
	{
		const RpForeignKey *key = lfirst(cell);
		bool has_rows = false;

		foreach(leaf, key->is_covered ? key->leaves[RP_CHILD] : NIL)
			has_rows = has_rows || rp_table_has_pages(lfirst_oid(leaf));
		if (has_rows)
			(void) key_exempt(key, false);
	}
	change_announce();
}

void
rp_exemptions_switch_on(void)
{
	const ListCell *cell;

	foreach(cell, rp_foreign_keys(InvalidOid))
		(void) key_exempt(lfirst(cell), true);
	switch_insert();
	message_send(SWITCHED_ON, 0, NULL);
	change_announce();
}

/* Exempt the keys of some tables (OIDs), because the transaction may have left orphans in them. */
static void
tables_exempt(RpNode *node, const List *tables)
{
	bool has_changed = false;
	const ListCell *table;
	const ListCell *cell;

	foreach(table, rp_foreign_keys_are_on() ? tables : NIL)
	{
		foreach(cell, rp_foreign_keys(lfirst_oid(table)))
		{
			const RpForeignKey *key = lfirst(cell);
			Oid child = key->tables[RP_CHILD];

			/* apply ends no exemption while it is relied on, or if it has missed a write */
			rp_own_lock_one(RP_LOCK_EXEMPTIONS, child, RP_SHARED);
			pg_atomic_write_u64(&node->exemptions->written_us[rp_delete_bucket(child)],
								(uint64) rp_monotonic_us());
			has_changed |= key_exempt(key, true);
		}
	}
	if (has_changed)
		change_announce();
}

void
rp_exemptions_statement(void)
{
	has_unchecked_writes |= SessionReplicationRole == SESSION_REPLICATION_ROLE_REPLICA;
}

/* Return the tables that the transaction has written, and that may have foreign keys. */
static List *
written_tables(void)
{
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, rp_own_written_relations())
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION &&
			get_rel_namespace(lfirst_oid(cell)) != rp_schema_oid())
			tables = lappend_oid(tables, lfirst_oid(cell));
	}
	return tables;
}

void
rp_exemptions_xact_event(XactEvent event)
{
	/* a subscription writes without statements */
	bool is_unchecked =
		has_unchecked_writes || SessionReplicationRole == SESSION_REPLICATION_ROLE_REPLICA;
	RpNode *node;
	List *tables;

	has_unchecked_writes = false;
	if (is_unchecked && (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE) &&
		(!rp_in_worker || rp_worker_is(RP_WORKER_FEED)) &&
		TransactionIdIsValid(GetTopTransactionIdIfAny()) && rp_shared != NULL &&
		(node = rp_node_current()) != NULL && (tables = written_tables()) != NIL)
		tables_exempt(node, tables);
}

static bool
is_primary_key(const Node *constraint)
{
	return IsA(constraint, Constraint) && ((Constraint *) constraint)->contype == CONSTR_PRIMARY;
}

/* Return whether a subcommand can make apply enforce a key whose rows the server has not checked.
 */
static bool
enforces_unchecked(const AlterTableCmd *part)
{
	const ListCell *cell;

	if (part->subtype == AT_AddColumn)
	{
		foreach(cell, castNode(ColumnDef, part->def)->constraints)
		{
			if (is_primary_key(lfirst(cell)))
				return true;
		}
	}
	return part->subtype == AT_EnableTrigAll || part->subtype == AT_ReplicaIdentity ||
		   (part->subtype == AT_AddConstraint && is_primary_key(part->def)) ||
		   ((part->subtype == AT_EnableTrig || part->subtype == AT_EnableAlwaysTrig) &&
			strncmp(part->name, "RI_", 3) == 0);
}

void
rp_exemptions_follow(const AlterTableStmt *statement, const List *tables)
{
	RpNode *node = rp_node_current();
	const ListCell *cell;

	if (node == NULL || tables == NIL)
		return;
	rp_deletes_announce(
		InvalidOid); /* rows can arrive that have not seen a key: versions/removals.c */
	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (enforces_unchecked(part))
			tables_exempt(node, tables);
		/* its lock does not exclude apply */
		else if (part->subtype == AT_ValidateConstraint)
			rp_exemptions_recheck(linitial_oid(tables));
	}
}

void
rp_exemptions_recheck(Oid table)
{
	const List *keys = rp_foreign_keys_are_on() ? rp_foreign_keys(table) : NIL;
	const ListCell *cell;

	foreach(cell, keys)
		row_insert(ENDED, id_make(), ((RpForeignKey *) lfirst(cell))->tables, NULL);
	if (keys != NIL)
		change_announce();
}

/* The id changes, so that the row is new to apply. */
static void
row_end(int64 id)
{
	RpArg args[] = {rp_arg_int8(id), rp_arg_int8(id_make())};

	(void) rp_catalog_execute("UPDATE replp2p.exemptions SET state = 'e', id = $2"
							  " WHERE id = $1 AND state = 'x'",
							  SPI_OK_UPDATE, args, lengthof(args));
	change_announce();
}

void
rp_exemption_end(int64 id)
{
	row_end(id);
	message_send(ENDED, id, NULL);
}

/* Add the exemption of a message, unless one of its tables was dropped. */
static void
exempt_receive(RpApplyTransaction *txn, int64 id, const List *names)
{
	Oid tables[RP_SIDES];

	for (RpSide side = RP_PARENT; side < RP_SIDES; side++)
	{
		P2pRelation described = {0};

		strlcpy(described.schema, list_nth(names, (int) side * NAMES_OF_TABLE), P2P_NAME_SIZE);
		strlcpy(described.name, list_nth(names, (int) side * NAMES_OF_TABLE + 1), P2P_NAME_SIZE);
		tables[side] = rp_pass_relid(rp_pass_table(&described, &txn->slot_version, txn->deps));
		if (!OidIsValid(tables[side]))
			return;
	}
	row_insert(EXEMPT, id, tables, &txn->version.dot.origin.id);
	change_announce();
}

void
rp_exemption_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	char kind = DatumGetChar(rp_published_column(row, SENT_KIND));
	int64 id = DatumGetInt64(rp_published_column(row, SENT_ID));
	const List *names = rp_texts_list(rp_published_column(row, SENT_TABLES));

	if (rp_node_is_relay(txn->node))
		return;
	if (kind == EXEMPT && list_length(names) == RP_SIDES * NAMES_OF_TABLE)
		exempt_receive(txn, id, names);
	else if (kind == ENDED)
		row_end(id);
	else if (kind != SWITCHED_ON)
		ereport(ERROR, errcode(RP_REFUSED_CHANGE),
				errmsg("a node has sent an unknown message about foreign keys"),
				errhint("Update replp2p on this node. " RP_SENDER_HINT));
	else if (!rp_foreign_keys_are_on())
	{
		switch_insert();
		change_announce();
		rp_exemptions_recheck(InvalidOid); /* the sender may not have had all keys yet */
	}
}
