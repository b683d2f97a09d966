/*
 * closed_tables.c
 *	  The messages that change the list of closed tables.
 *
 * The node of a migration or of a lock, the closing node, closes a table to all other writers, and
 * waits for their rows. There are four messages:
 *
 *	  close		from the closing node: a closure, with its tables and its serial (closures.c)
 *	  confirm	from each member: it writes none of the tables of this closure any more
 *	  open		from the closing node: the closure has ended
 *	  waits		from any member: what has been waiting there for some time (waits.c)
 *
 * A message is an insert into replp2p.sent_closures, which keeps no rows. So it travels in the
 * change log of its author, and a node that has applied a confirmation has all earlier rows of that
 * member. Each node keeps the result in replp2p.closed_tables.
 *
 * For example, a closes orders. The column "holder" names the closing node and the closure:
 *
 *								   holder  serial  relation  confirmed_by  is_enforced
 *	  a sends close		   on a	   a	   740	   orders	 {}			   false
 *	  b applies it		   on b	   a	   740	   orders	 {}			   false
 *	  b sends confirm	   on b	   a	   740	   orders	 {b}		   true
 *	  a applies it		   on a	   a	   740	   orders	 {b}		   false
 *
 * Now a runs its command and sends open, and both nodes delete the row. "Enforced" means that this
 * node refuses to commit a client's write to the table (confirm.c).
 *
 * A node c can join through b during the closure, and its rows must not arrive after the command:
 *
 *	  - If b admits c before it confirms, the admission precedes the confirmation in the log of b.
 *		So a knows c in time, and waits for c, too.
 *	  - If b admits c later, a may run the command without knowing c. But c copies the list from b,
 *		and enforces all of it at once, before it has confirmed anything (join/tables/own_tables.c).
 *
 * A strict closure never expires, because its closing node may have committed the command. Only a
 * final eviction ends it without a message. A precaution can lapse (confirm.c).
 *
 * Before protocol version 3, all closures of a node have the same holder, and increasing serials.
 * A confirmation then counts for all of them up to its serial, and "open" ends them all. The
 * message that closes tables as a precaution has an empty holder.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "port/pg_bswap.h"
#include "utils/array.h"

#include "node/subjects/schema_state.h"
#include "query/catalog.h"
#include "query/published.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/waits.h"
#include "support/own_lock.h"
#include "support/texts.h"
#include "tables/replicated.h"
#include "tables/tables.h"

/* The kinds of messages. ONLY APPEND. */
#define MESSAGE_CLOSE 'c'
#define MESSAGE_CONFIRM 'y'
#define MESSAGE_OPEN 'o'
#define MESSAGE_WAITS 'w' /* from protocol version 3 on */

/* Columns of replp2p.sent_closures. */
enum
{
	SENT_KIND = 1,
	SENT_HOLDER,
	SENT_SERIAL,
	SENT_TABLES
};

/*
 * SQL: how the list names the member m. The epoch tells apart the memberships of a node that has
 * joined more than once.
 */
#define MEMBER "(m.node_id || int4send(m.epoch))"
#define CLOSING_NODE "substr(holder, 1, 20)"
StaticAssertDecl(RP_HOLDER_MEMBER_SIZE == 20, "CLOSING_NODE has the size of a member");
/*
 * SQL: changes of the member m can still arrive. $1 is final_members(). A negative slot marks a
 * former member that was released, and has given up its slot.
 */
#define CAN_SEND "m.slot >= 0 AND m.status <> 'left' AND " MEMBER " <> ALL ($1)"

/* In apply, by slot: the last closure that was opened before this node had confirmed it. */
static RpClosureLabel missed[RP_MAX_MEMBERS];

static void message_send(char kind, const bytea *holder, int64 serial, Datum texts);
static void tables_insert(const RpClosure *closure);
static void confirmation_note(RpNode *node, int slot, const RpClosure *closure);
static void closure_open(int sender, const RpClosure *closure);
static RpArg final_members(RpNode *node);

static RpArg
holder_arg(const bytea *holder)
{
	return holder != NULL ? (RpArg) {BYTEAOID, PointerGetDatum(holder)} : rp_arg_bytes("", 0);
}

void
rp_closed_tables_add(RpNode *node, const RpClosureLabel *label, const List *tables)
{
	RpClosure closure = {rp_holder_make(node, RP_SELF, label), .slot = RP_SELF, .label = *label,
						 .tables = list_copy(tables)};
	bool has_label = rp_closure_has_label(&closure);

	list_sort(closure.tables, list_oid_cmp);
	closure.serial = has_label ? rp_closure_serial_choose(&closure, rp_closures_read(node))
							   : (int64) U64FromFullTransactionId(GetTopFullTransactionId());
	tables_insert(&closure);
	message_send(MESSAGE_CLOSE,
				 has_label || label->kind == RP_CLOSURE_STRICT ? closure.holder : NULL,
				 closure.serial, rp_tables_names(tables));
}

void
rp_closed_tables_release(const RpClosure *closure)
{
	message_send(MESSAGE_OPEN, closure->holder, 0, rp_texts_array(NIL));
}

void
rp_closed_tables_forget(const RpClosure *closure)
{
	static RpStatement delete = {"DELETE FROM replp2p.closed_tables WHERE holder = $1",
								 SPI_OK_DELETE, .is_generic = true};
	RpArg arg = holder_arg(closure->holder);

	(void) rp_statement_execute(&delete, &arg, 1);
}

void
rp_closed_tables_report(const List *waits)
{
	message_send(MESSAGE_WAITS, NULL, 0, rp_texts_array(waits));
}

void
rp_closed_tables_confirm(RpNode *node, const RpClosure *closure)
{
	message_send(MESSAGE_CONFIRM, closure->holder, closure->serial, rp_texts_array(NIL));
	confirmation_note(node, RP_SELF, closure);
}

/* The closing node may have left this member out, and learns that it answers again (lock.c). */
void
rp_closed_tables_confirm_late(RpNode *node)
{
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		if (missed[slot].id != 0)
			message_send(MESSAGE_CONFIRM, rp_holder_make(node, slot, &missed[slot]), 0,
						 rp_texts_array(NIL));
		missed[slot].id = 0;
	}
}

/* NULL stands for an empty holder. */
static void
message_send(char kind, const bytea *holder, int64 serial, Datum texts)
{
	static RpStatement insert = {"INSERT INTO replp2p." RP_SENT_CLOSURES " VALUES ($1, $2, $3, $4)",
								 SPI_OK_INSERT, .is_generic = true};
	static RpStatement delete = {"DELETE FROM replp2p." RP_SENT_CLOSURES
								 " WHERE kind = $1 AND holder = $2",
								 SPI_OK_DELETE, .is_generic = true};
	RpArg args[] = {rp_arg_char(kind),
					holder_arg(holder),
					rp_arg_int8(serial),
					{TEXTARRAYOID, texts}};

	(void) rp_statement_execute(&insert, args, lengthof(args));
	(void) rp_statement_execute(&delete, args, 2);
}

void
rp_closed_tables_receive(RpNode *node, int sender, TupleTableSlot *row)
{
	char kind = DatumGetChar(rp_published_column(row, SENT_KIND));
	const bytea *holder = DatumGetByteaPP(rp_published_column(row, SENT_HOLDER));
	RpClosure closure = {.serial = DatumGetInt64(rp_published_column(row, SENT_SERIAL))};

	if (!rp_holder_label(holder, &closure.label))
		closure.label.kind =
			VARSIZE_ANY_EXHDR(holder) > 0 ? RP_CLOSURE_STRICT : RP_CLOSURE_PRECAUTION;
	/* a member closes and opens only its own closures, and we keep only confirmations of ours */
	closure.holder =
		rp_holder_make(node, kind == MESSAGE_CONFIRM ? RP_SELF : sender, &closure.label);
	switch (kind)
	{
		case MESSAGE_CLOSE:
			closure.tables = rp_tables_named(rp_published_column(row, SENT_TABLES));
			tables_insert(&closure);
			break;
		case MESSAGE_CONFIRM:
			if (VARSIZE_ANY_EXHDR(holder) < RP_HOLDER_MEMBER_SIZE ||
				memcmp(VARDATA_ANY(holder), VARDATA(closure.holder), RP_HOLDER_MEMBER_SIZE) != 0)
				break;
			rp_own_lock(RP_LOCK_CLOSURES, RP_EXCLUSIVE); /* gossip deletes these rows */
			confirmation_note(node, sender, &closure);
			rp_waits_answer_note(node, sender, closure.label.owner);
			break;
		case MESSAGE_OPEN:
			closure_open(sender, &closure);
			break;
		case MESSAGE_WAITS:
			rp_waits_receive(node, sender, rp_texts_list(rp_published_column(row, SENT_TABLES)));
			break;
		default:
			ereport(ERROR, errcode(RP_REFUSED_CHANGE),
					errmsg("a node has sent an unknown message about closed tables"),
					errhint("Update replp2p on this node. " RP_SENDER_HINT));
	}
}

static void
tables_insert(const RpClosure *closure)
{
	static RpStatement insert = {"INSERT INTO replp2p.closed_tables SELECT $1, $2,"
								 " unnest($3::oid[]), array_fill(''::bytea, ARRAY[$4::int])"
								 " ON CONFLICT DO NOTHING",
								 SPI_OK_INSERT, .is_generic = true};
	ArrayBuildState *tables = initArrayResult(OIDOID, CurrentMemoryContext, false);
	RpArg args[] = {holder_arg(closure->holder),
					rp_arg_int8(closure->serial),
					{OIDARRAYOID},
					rp_arg_bool(closure->label.kind != RP_CLOSURE_STRICT)};
	const ListCell *cell;

	foreach(cell, closure->tables)
		(void) accumArrayResult(tables, ObjectIdGetDatum(lfirst_oid(cell)), false, OIDOID,
								CurrentMemoryContext);
	args[2].value = makeArrayResult(tables, CurrentMemoryContext);
	(void) rp_statement_execute(&insert, args, lengthof(args));
}

/* Note that a member, which can be this node, has confirmed a closure. */
static void
confirmation_note(RpNode *node, int slot, const RpClosure *closure)
{
	static RpStatement update = {
		"UPDATE replp2p.closed_tables SET confirmed_by = confirmed_by || $3, is_enforced = $4"
		" WHERE holder = $1 AND serial <= $2 AND $3 <> ALL (confirmed_by)",
		SPI_OK_UPDATE, .is_generic = true};
	RpArg args[] = {holder_arg(closure->holder), rp_arg_int8(closure->serial),
					holder_arg(rp_holder_make(node, slot, &(RpClosureLabel) {0})),
					rp_arg_bool(slot == RP_SELF)};

	(void) rp_statement_execute(&update, args, lengthof(args));
}

static void
closure_open(int sender, const RpClosure *closure)
{
	static RpStatement unconfirmed = {
		"SELECT FROM replp2p.closed_tables WHERE holder = $1 AND NOT is_enforced LIMIT 1",
		SPI_OK_SELECT, .is_generic = true};
	RpArg arg = holder_arg(closure->holder);

	if (rp_statement_execute(&unconfirmed, &arg, 1) > 0)
		missed[sender] = closure->label;
	rp_closed_tables_forget(closure);
}

List *
rp_other_writers(RpNode *node)
{
	static RpStatement query = {"SELECT slot::oid FROM replp2p.members m WHERE slot > 0"
								" AND role <> 'relay' AND " CAN_SEND " ORDER BY node_name",
								SPI_OK_SELECT, .is_generic = true};
	MemoryContext caller = CurrentMemoryContext;
	RpArg members = final_members(node);
	RpCatalog catalog;
	List *slots;

	rp_catalog_open(&catalog);
	slots = rp_column_oids(rp_statement_run(&query, &members, 1), caller);
	rp_catalog_close(&catalog);
	return slots;
}

bool
rp_closed_tables_abandon(RpNode *node)
{
	RpArg members = final_members(node);

	return rp_catalog_execute("DELETE FROM replp2p.closed_tables WHERE " CLOSING_NODE " NOT IN"
							  " (SELECT " MEMBER " FROM replp2p.members m WHERE " CAN_SEND ")",
							  SPI_OK_DELETE, &members, 1) > 0;
}

void
rp_closed_tables_lapse(int slot)
{
	RpArg arg = rp_arg_int4(slot);

	(void) rp_catalog_execute("DELETE FROM replp2p.closed_tables USING replp2p.members m"
							  " WHERE ''::bytea = ANY (confirmed_by) AND slot = $1"
							  " AND " CLOSING_NODE " = " MEMBER,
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
