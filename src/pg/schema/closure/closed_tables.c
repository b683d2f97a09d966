/*
 * closed_tables.c
 *	  The list of closed tables, and the messages that change it.
 *
 * The node of a migration, the closing node, closes a table to all other writers, and waits for
 * their rows. There are three messages:
 *
 *	  close		from the closing node: some tables, and a serial above its earlier ones
 *	  confirm	from each member: it writes none of the tables that were closed up to this serial
 *	  open		from the closing node: all tables that it has closed
 *
 * A message is an insert into replp2p.sent_closures, which keeps no rows. So it travels in the
 * change log of its author, and a node that has applied a confirmation has all earlier rows of that
 * member. Each node keeps the result in replp2p.closed_tables.
 *
 * For example, a closes orders. The column "holder" is the closing node:
 *
 *								   holder  serial  relation  confirmed_by  is_enforced
 *	  a sends close		   on a	   a	   740	   orders	 {}			   false
 *	  b applies it		   on b	   a	   740	   orders	 {}			   false
 *	  b sends confirm	   on b	   a	   740	   orders	 {b}		   true
 *	  a applies it		   on a	   a	   740	   orders	 {b}		   false
 *
 * Now a runs its command and sends open, and both nodes delete the row. "Enforced" means that this
 * node refuses to commit a client's write to the table (confirm.c). A member does not confirm while
 * it is "owing": it has yet to send the values of a new column of a closed table
 * (apply/column_values.c).
 *
 * A node c can join through b during the closure, and its rows must not arrive after the command:
 *
 *	  - If b admits c before it confirms, the admission precedes the confirmation in the log of b.
 *		So a knows c in time, and waits for c, too.
 *	  - If b admits c later, a may run the command without knowing c. But c copies the list from b,
 *		and enforces all of it at once, before it has confirmed anything (join/tables/own_tables.c).
 *
 * A strict closure never expires, because its closing node may have committed the command. Only a
 * final eviction ends it without a message. A precaution can lapse (confirm.c). The formats of
 * 0.1.0 have no field for the kind. So the message of a precaution has an empty "holder", which
 * 0.1.0 does not read, and its rows have an empty element in confirmed_by. A node of 0.1.0 treats
 * it as a strict closure.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_type.h"
#include "port/pg_bswap.h"
#include "utils/array.h"
#include "utils/lsyscache.h"

#include "node/subjects/schema_state.h"
#include "query/catalog.h"
#include "query/published.h"
#include "schema/closure/closed_tables.h"
#include "support/texts.h"
#include "tables/replicated.h"
#include "tables/tables.h"

/* The kinds of messages. ONLY APPEND. */
#define MESSAGE_CLOSE 'c'
#define MESSAGE_CONFIRM 'y'
#define MESSAGE_OPEN 'o'

/* Columns of replp2p.sent_closures. */
enum
{
	SENT_KIND = 1,
	SENT_CLOSING_NODE,
	SENT_SERIAL,
	SENT_TABLES
};

/*
 * SQL: how the list names the member m, the member in a slot, and this node. The epoch tells apart
 * the memberships of a node that has joined more than once.
 */
#define MEMBER "(m.node_id || int4send(m.epoch))"
#define MEMBER_IN(slot) "(SELECT " MEMBER " FROM replp2p.members m WHERE slot = " slot ")"
#define SELF MEMBER_IN("0")
/* SQL: the column that names the closing node. It has nothing to do with placed tables. */
#define CLOSING_NODE "holder"
/*
 * SQL: changes of the member m can still arrive. $1 is final_members(). A negative slot marks a
 * former member that was released, and has given up its slot.
 */
#define CAN_SEND "m.slot >= 0 AND m.status <> 'left' AND " MEMBER " <> ALL ($1)"

/*
 * Partitioned tables (relkind 'p') sort before plain ones ('r'). Callers lock the tables in this
 * order, which is also the order in which a statement locks a table and its partitions.
 */
#define TABLES_WHERE(condition) \
	"SELECT relation::oid FROM replp2p.closed_tables c WHERE " condition " GROUP BY relation" \
	" ORDER BY (SELECT relkind FROM pg_class WHERE oid = relation), 1"
#define UNCONFIRMED CLOSING_NODE " <> " SELF " AND " SELF " <> ALL (confirmed_by)"
#define IS_PRECAUTION "''::bytea = ANY (confirmed_by)"
#define WRITERS \
	"SELECT slot::oid FROM replp2p.members m WHERE slot > 0 AND role <> 'relay' AND " CAN_SEND

static List *oids_find(RpStatement *query, const RpArg *args, int nargs);
static void message_send(char kind, const char *fields, RpArg arg);
static void tables_insert(int slot, int64 serial, const List *tables, RpClosureKind kind);
static void tables_delete(int slot);
static RpArg final_members(RpNode *node);

List *
rp_closed_tables(RpClosed which)
{
	static RpStatement queries[] = {
		[RP_CLOSED_HERE] = {TABLES_WHERE(CLOSING_NODE " = " SELF), SPI_OK_SELECT},
		[RP_CLOSED_HERE_STRICTLY] = {TABLES_WHERE(CLOSING_NODE " = " SELF
															   " AND NOT " IS_PRECAUTION),
									 SPI_OK_SELECT},
		[RP_CLOSED_ELSEWHERE] = {TABLES_WHERE(CLOSING_NODE " <> " SELF), SPI_OK_SELECT},
		[RP_CLOSED_CAUTIOUSLY] = {TABLES_WHERE(CLOSING_NODE " <> " SELF " AND " IS_PRECAUTION),
								  SPI_OK_SELECT},
		[RP_CLOSED_UNCONFIRMED] = {TABLES_WHERE(UNCONFIRMED), SPI_OK_SELECT},
		[RP_CLOSED_OWING] = {TABLES_WHERE("relation IN (SELECT relation FROM replp2p.owed_values)"),
							 SPI_OK_SELECT},
		[RP_CLOSED_ENFORCED] = {TABLES_WHERE("is_enforced"), SPI_OK_SELECT},
	};

	return rp_catalog_has_row("closed_tables") ? oids_find(&queries[which], NULL, 0) : NIL;
}

char *
rp_closed_table_closing_node(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	return rp_catalog_text("SELECT concat(min(node_name::text)) FROM replp2p.closed_tables"
						   " JOIN replp2p.members m ON " CLOSING_NODE " = " MEMBER
						   " WHERE relation = $1 AND slot <> 0",
						   &arg, 1);
}

static List *
oids_find(RpStatement *query, const RpArg *args, int nargs)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	List *oids;

	rp_catalog_open(&catalog);
	oids = rp_column_oids(rp_statement_run(query, args, nargs), caller);
	rp_catalog_close(&catalog);
	return oids;
}

static RpArg
oids_arg(const List *oids)
{
	ArrayBuildState *array = initArrayResult(OIDOID, CurrentMemoryContext, false);
	const ListCell *cell;

	foreach(cell, oids)
		(void) accumArrayResult(array, ObjectIdGetDatum(lfirst_oid(cell)), false, OIDOID,
								CurrentMemoryContext);
	return (RpArg) {OIDARRAYOID, makeArrayResult(array, CurrentMemoryContext)};
}

void
rp_closed_tables_add(Oid root, RpClosureKind kind)
{
	static RpStatement all = {"SELECT oid FROM pg_class WHERE relkind IN ('r', 'p')",
							  SPI_OK_SELECT};
	List *tables = NIL;
	ListCell *cell;

	/*
	 * No root means all tables: a transaction asks for that after it has blocked apply twice
	 * (drain.c). A root is not locked, and may be invisible here: gossip runs this function for a
	 * transaction that may have locked the table, or even created it.
	 */
	if (!OidIsValid(root))
		tables = oids_find(&all, NULL, 0);
	else if (get_rel_name(root) != NULL)
		tables = find_all_inheritors(root, NoLock, NULL);
	foreach(cell, tables)
	{
		if (!rp_table_is_replicated(lfirst_oid(cell)))
			tables = foreach_delete_current(tables, cell);
	}
	if (tables == NIL)
		return;
	tables_insert(RP_SELF, (int64) U64FromFullTransactionId(GetTopFullTransactionId()), tables,
				  kind);
	message_send(MESSAGE_CLOSE,
				 psprintf("%s, pg_current_xact_id()::text::bigint, $2",
						  kind == RP_CLOSURE_STRICT ? SELF : "''::bytea"),
				 (RpArg) {TEXTARRAYOID, rp_tables_names(tables)});
}

/*
 * Send "open", but keep the rows of this node's list. The transaction of the command calls this, so
 * that the other nodes get the message with the command, even if this node fails right after the
 * commit. Gossip deletes the rows a moment later, by rp_closed_tables_open().
 */
void
rp_closed_tables_release(void)
{
	message_send(MESSAGE_OPEN, SELF ", 0, $2", (RpArg) {TEXTARRAYOID, rp_texts_array(NIL)});
}

void
rp_closed_tables_open(void)
{
	if (rp_closed_tables(RP_CLOSED_HERE) == NIL)
		return;
	tables_delete(RP_SELF);
	rp_closed_tables_release();
}

void
rp_closed_tables_confirm(void)
{
	message_send(MESSAGE_CONFIRM,
				 CLOSING_NODE ", max(serial), $2 FROM replp2p.closed_tables WHERE " UNCONFIRMED
							  " GROUP BY " CLOSING_NODE,
				 (RpArg) {TEXTARRAYOID, rp_texts_array(NIL)});
	(void) rp_catalog_execute("UPDATE replp2p.closed_tables SET is_enforced = true,"
							  " confirmed_by = confirmed_by || " SELF " WHERE " UNCONFIRMED,
							  SPI_OK_UPDATE, NULL, 0);
}

/* Send messages. fields continues a SELECT with the columns after the kind; its $2 is arg. */
static void
message_send(char kind, const char *fields, RpArg arg)
{
	RpArg args[] = {rp_arg_char(kind), arg};

	(void) rp_catalog_execute(psprintf("INSERT INTO replp2p.%s SELECT $1, %s", RP_SENT_CLOSURES,
									   fields),
							  SPI_OK_INSERT, args, lengthof(args));
	(void) rp_catalog_execute("DELETE FROM replp2p." RP_SENT_CLOSURES, SPI_OK_DELETE, NULL, 0);
}

void
rp_closed_tables_receive(int sender, TupleTableSlot *row)
{
	static const char confirmed_sql[] =
		"UPDATE replp2p.closed_tables SET confirmed_by = confirmed_by || " MEMBER
		" FROM replp2p.members m WHERE slot = $1 AND " CLOSING_NODE " = $2 AND serial <= $3"
		" AND " CLOSING_NODE " = " SELF;
	char kind = DatumGetChar(rp_published_column(row, SENT_KIND));
	int64 serial = DatumGetInt64(rp_published_column(row, SENT_SERIAL));
	RpArg args[] = {rp_arg_int4(sender),
					{BYTEAOID, rp_published_column(row, SENT_CLOSING_NODE)},
					rp_arg_int8(serial)};

	if (kind == MESSAGE_CLOSE)
		tables_insert(sender, serial, rp_tables_named(rp_published_column(row, SENT_TABLES)),
					  VARSIZE_ANY_EXHDR(DatumGetByteaPP(args[1].value)) > 0
						  ? RP_CLOSURE_STRICT
						  : RP_CLOSURE_PRECAUTION);
	else if (kind == MESSAGE_CONFIRM)
		(void) rp_catalog_execute(confirmed_sql, SPI_OK_UPDATE, args, lengthof(args));
	else if (kind == MESSAGE_OPEN)
		tables_delete(sender);
	else
		ereport(ERROR, errcode(RP_REFUSED_CHANGE),
				errmsg("a node has sent an unknown message about closed tables"),
				errhint("Update replp2p on this node. " RP_SENDER_HINT));
}

static void
tables_insert(int slot, int64 serial, const List *tables, RpClosureKind kind)
{
	static RpStatement insert = {"INSERT INTO replp2p.closed_tables SELECT " MEMBER ", $2,"
								 " unnest($3::oid[]), array_fill(''::bytea, ARRAY[$4::int])"
								 " FROM replp2p.members m WHERE slot = $1 ON CONFLICT DO NOTHING",
								 SPI_OK_INSERT};
	RpArg args[] = {rp_arg_int4(slot), rp_arg_int8(serial), oids_arg(tables),
					rp_arg_bool(kind == RP_CLOSURE_PRECAUTION)};

	(void) rp_statement_execute(&insert, args, lengthof(args));
}

static void
tables_delete(int slot)
{
	RpArg arg = rp_arg_int4(slot);

	(void) rp_catalog_execute("DELETE FROM replp2p.closed_tables WHERE " CLOSING_NODE
							  " = " MEMBER_IN("$1"),
							  SPI_OK_DELETE, &arg, 1);
}

/*
 * This must be one query. With two snapshots, the closing node could see the confirmation of a
 * sponsor, but miss a member that the sponsor had admitted before.
 */
List *
rp_closed_tables_writers(RpNode *node, const List *tables)
{
	static RpStatement query = {WRITERS " AND EXISTS (SELECT FROM replp2p.closed_tables"
										" WHERE " CLOSING_NODE " = " SELF " AND " MEMBER
										" <> ALL (confirmed_by) AND relation::oid = ANY ($2))"
										" ORDER BY node_name",
								SPI_OK_SELECT, .is_generic = true};
	RpArg args[] = {final_members(node), oids_arg(tables)};

	return oids_find(&query, args, lengthof(args));
}

List *
rp_other_writers(RpNode *node)
{
	static RpStatement query = {WRITERS " ORDER BY node_name", SPI_OK_SELECT, .is_generic = true};
	RpArg members = final_members(node);

	return oids_find(&query, &members, 1);
}

bool
rp_closed_tables_abandon(RpNode *node)
{
	RpArg members = final_members(node);

	return rp_catalog_execute("DELETE FROM replp2p.closed_tables WHERE " CLOSING_NODE " NOT IN"
							  " (SELECT " MEMBER " FROM replp2p.members m WHERE " CAN_SEND ")",
							  SPI_OK_DELETE, &members, 1) > 0;
}

List *
rp_closed_tables_cautious(void)
{
	static RpStatement query = {"SELECT DISTINCT slot::oid FROM replp2p.closed_tables"
								" JOIN replp2p.members m ON " CLOSING_NODE " = " MEMBER
								" WHERE slot > 0 AND " IS_PRECAUTION,
								SPI_OK_SELECT};

	return rp_catalog_has_row("closed_tables") ? oids_find(&query, NULL, 0) : NIL;
}

void
rp_closed_tables_lapse(int slot)
{
	RpArg arg = rp_arg_int4(slot);

	(void) rp_catalog_execute("DELETE FROM replp2p.closed_tables WHERE " IS_PRECAUTION
							  " AND " CLOSING_NODE " = " MEMBER_IN("$1"),
							  SPI_OK_DELETE, &arg, 1);
}

/* Return the former members whose last transaction is applied here, as bytea[]. */
static RpArg
final_members(RpNode *node)
{
	ArrayBuildState *array = initArrayResult(BYTEAOID, CurrentMemoryContext, false);
	const P2pTurnFacts *facts = &node->schema->facts;

	LWLockAcquire(&node->schema->lock, LW_SHARED);
	for (uint32 i = 0; i < facts->nmembers && facts->evictions_are_final; i++)
	{
		uint32 epoch = pg_hton32(facts->members[i].origin.epoch);
		uint8 bytes[P2P_ID_SIZE + sizeof(epoch)];

		memcpy(bytes, &facts->members[i].origin.id, P2P_ID_SIZE);
		memcpy(bytes + P2P_ID_SIZE, &epoch, sizeof(epoch));
		if (facts->members[i].is_gone)
			(void) accumArrayResult(array, rp_arg_bytes(bytes, sizeof(bytes)).value, false,
									BYTEAOID, CurrentMemoryContext);
	}
	LWLockRelease(&node->schema->lock);
	return (RpArg) {BYTEAARRAYOID, makeArrayResult(array, CurrentMemoryContext)};
}
