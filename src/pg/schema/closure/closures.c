/*
 * closures.c
 *	  The closures that this node knows, and the order in which they get their tables.
 *
 * Transactions of several nodes can ask for the same table at once. They form a queue, as in
 * Lamport's algorithm for mutual exclusion. Each closure has a serial, and the closure with the
 * lower serial is earlier. Two closures conflict if they belong to different nodes, have a table in
 * common, and are not both for SHARE mode. Within a node, the server's locks decide.
 *
 *	1. A member confirms a closure only if it knows no earlier one that conflicts with it.
 *	2. A new closure is later than each conflicting one that its node has confirmed.
 *
 * Suppose that closures of a and b conflict, and that of a is earlier. By rule 2, a has made its
 * own before it could confirm that of b. By rule 1, it confirms only after it has opened its own.
 * So b goes on when it has applied all that the transaction on a has written.
 *
 * A new closure is usually the last of the queue. But a transaction may have written or closed the
 * table already, so that the queue waits for it. It then overtakes as far as rule 2 allows, as it
 * would on one server.
 *
 * The column "holder" of replp2p.closed_tables has this format, with numbers in network order:
 *
 *	  16 bytes, 4 bytes		id and epoch of the closing node
 *	  8, 4, 1, 1 bytes		the label: owner, id, kind, flags. From protocol version 3 on
 *
 * An element of confirmed_by has the first 20 bytes. An empty one marks a precaution.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "port/pg_bswap.h"
#include "utils/array.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "query/catalog.h"
#include "schema/closure/closures.h"
#include "server/compat_values.h"

#define LABEL_SIZE 14
/* The flags of a label. ONLY APPEND. */
#define FLAG_OVERTAKES 1
#define FLAG_TRUNCATES 2
/* The distance between serials, which leaves room for a closure that overtakes. */
#define SERIAL_STEP 2

/* Columns of replp2p.closed_tables. */
enum
{
	CLOSED_HOLDER = 1,
	CLOSED_SERIAL,
	CLOSED_RELATION,
	CLOSED_CONFIRMED_BY,
	CLOSED_IS_ENFORCED
};

static RpClosure *closure_of_row(RpNode *node, HeapTuple row, TupleDesc desc, List **closures);
static void confirmations_read(RpNode *node, RpClosure *closure, Datum confirmed_by);
static int slot_of(RpNode *node, const bytea *holder);
static int closures_compare(const RpClosure *a, const RpClosure *b);
static bool have_common_table(const RpClosure *a, const RpClosure *b);

/* The caller holds RpNode.lock. */
static void
member_encode(const RpMember *member, char *bytes)
{
	uint32 epoch = pg_hton32(member->origin.epoch);

	memcpy(bytes, &member->origin.id, P2P_ID_SIZE);
	memcpy(bytes + P2P_ID_SIZE, &epoch, sizeof(epoch));
}

bytea *
rp_holder_make(RpNode *node, int slot, const RpClosureLabel *label)
{
	bytea *holder = palloc(VARHDRSZ + RP_HOLDER_MEMBER_SIZE + LABEL_SIZE);
	char *at = VARDATA(holder) + RP_HOLDER_MEMBER_SIZE;
	uint64 owner = pg_hton64(label->owner);
	uint32 id = pg_hton32(label->id);

	SET_VARSIZE(holder, VARHDRSZ + RP_HOLDER_MEMBER_SIZE + (label->id != 0 ? LABEL_SIZE : 0));
	LWLockAcquire(&node->lock, LW_SHARED);
	member_encode(&node->members[slot], VARDATA(holder));
	LWLockRelease(&node->lock);
	memcpy(at, &owner, sizeof(owner));
	memcpy(at + sizeof(owner), &id, sizeof(id));
	at[LABEL_SIZE - 2] = (char) label->kind;
	at[LABEL_SIZE - 1] =
		(char) (label->overtakes * FLAG_OVERTAKES | label->truncates * FLAG_TRUNCATES);
	return holder;
}

bool
rp_holder_label(const bytea *holder, RpClosureLabel *label)
{
	const char *at;

	if (VARSIZE_ANY_EXHDR(holder) != RP_HOLDER_MEMBER_SIZE + LABEL_SIZE)
		return false;
	at = VARDATA_ANY(holder) + RP_HOLDER_MEMBER_SIZE;
	memcpy(&label->owner, at, sizeof(label->owner));
	memcpy(&label->id, at + sizeof(label->owner), sizeof(label->id));
	label->owner = pg_ntoh64(label->owner);
	label->id = pg_ntoh32(label->id);
	label->kind = (RpClosureKind) Min((uint8) at[LABEL_SIZE - 2], RP_CLOSURE_STRICT);
	label->overtakes = (at[LABEL_SIZE - 1] & FLAG_OVERTAKES) != 0;
	label->truncates = (at[LABEL_SIZE - 1] & FLAG_TRUNCATES) != 0;
	return true;
}

static int
cells_compare(const ListCell *a, const ListCell *b)
{
	return closures_compare(lfirst(a), lfirst(b));
}

/* A query would take the snapshot of REPEATABLE READ, before LOCK TABLE has its rows. */
List *
rp_closures_read(RpNode *node)
{
	Oid list = rp_catalog_table("closed_tables");
	List *closures = NIL;
	const ListCell *cell;
	Relation rel;
	SysScanDesc scan;
	HeapTuple row;

	if (!OidIsValid(list))
		return NIL;
	rel = table_open(list, AccessShareLock);
	scan = systable_beginscan(rel, InvalidOid, false, NULL, 0, NULL);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
	{
		RpClosure *closure = closure_of_row(node, row, RelationGetDescr(rel), &closures);
		bool is_null;
		Datum table = rp_tuple_column(row, CLOSED_RELATION, RelationGetDescr(rel), &is_null);

		closure->tables = lappend_oid(closure->tables, DatumGetObjectId(table));
	}
	systable_endscan(scan);
	table_close(rel, AccessShareLock);
	foreach(cell, closures)
		list_sort(((RpClosure *) lfirst(cell))->tables, list_oid_cmp);
	list_sort(closures, cells_compare);
	return closures;
}

/* Return the closure to which a row belongs, and add it to the list if it is not there. */
static RpClosure *
closure_of_row(RpNode *node, HeapTuple row, TupleDesc desc, List **closures)
{
	bool is_null;
	Datum stored = rp_tuple_column(row, CLOSED_HOLDER, desc, &is_null);
	const bytea *holder = DatumGetByteaPP(stored);
	int64 serial = DatumGetInt64(rp_tuple_column(row, CLOSED_SERIAL, desc, &is_null));
	uint64 key = hash_bytes_extended((const unsigned char *) VARDATA_ANY(holder),
									 (int) VARSIZE_ANY_EXHDR(holder), (uint64) serial);
	RpClosure *closure;

	for (int i = list_length(*closures) - 1; i >= 0; i--)
	{
		if ((closure = list_nth(*closures, i))->key == key)
			return closure;
	}
	closure = palloc_object(RpClosure);
	*closure = (RpClosure) {DatumGetByteaPCopy(stored), serial, key, slot_of(node, holder)};
	if (!rp_holder_label(holder, &closure->label))
		closure->label =
			(RpClosureLabel) {rp_unlabeled_owner(closure->slot), 0, RP_CLOSURE_STRICT, true};
	confirmations_read(node, closure, rp_tuple_column(row, CLOSED_CONFIRMED_BY, desc, &is_null));
	closure->is_enforced = DatumGetBool(rp_tuple_column(row, CLOSED_IS_ENFORCED, desc, &is_null));
	*closures = lappend(*closures, closure);
	return closure;
}

static void
confirmations_read(RpNode *node, RpClosure *closure, Datum confirmed_by)
{
	Datum *members;
	int n;

	deconstruct_array(DatumGetArrayTypeP(confirmed_by), BYTEAOID, -1, false, TYPALIGN_INT, &members,
					  NULL, &n);
	for (int i = 0; i < n; i++)
	{
		const bytea *member = DatumGetByteaPP(members[i]);
		int slot = slot_of(node, member);

		if (slot >= 0)
			rp_slots_add(&closure->confirmed, slot);
		else if (VARSIZE_ANY_EXHDR(member) == 0)
			closure->label.kind = Min(closure->label.kind, RP_CLOSURE_PRECAUTION);
	}
}

/* Return the slot of the member that a value begins with, or -1. */
static int
slot_of(RpNode *node, const bytea *holder)
{
	int found = -1;

	if (VARSIZE_ANY_EXHDR(holder) < RP_HOLDER_MEMBER_SIZE)
		return -1;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers && found < 0; slot++)
	{
		char bytes[RP_HOLDER_MEMBER_SIZE];

		member_encode(&node->members[slot], bytes);
		if (node->members[slot].status != RP_MEMBER_FREE &&
			memcmp(bytes, VARDATA_ANY(holder), sizeof(bytes)) == 0)
			found = slot;
	}
	LWLockRelease(&node->lock);
	return found;
}

/* All nodes find the same order. Of equal serials, the older transaction is first. */
static int
closures_compare(const RpClosure *a, const RpClosure *b)
{
	if (a->serial != b->serial)
		return a->serial < b->serial ? -1 : 1;
	if (a->label.owner != b->label.owner)
		return a->label.owner < b->label.owner ? -1 : 1;
	return (a->key > b->key) - (a->key < b->key);
}

List *
rp_closures_tables(const List *closures)
{
	List *all = NIL;
	List *partitioned = NIL;
	List *plain = NIL;
	const ListCell *cell;

	foreach(cell, closures)
		all = list_concat(all, ((const RpClosure *) lfirst(cell))->tables);
	list_sort(all, list_oid_cmp);
	list_deduplicate_oid(all);
	foreach(cell, all)
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_PARTITIONED_TABLE)
			partitioned = lappend_oid(partitioned, lfirst_oid(cell));
		else if (OidIsValid(lfirst_oid(cell)))
			plain = lappend_oid(plain, lfirst_oid(cell));
	}
	return list_concat(partitioned, plain);
}

static int
oids_compare(const void *a, const void *b)
{
	return list_oid_cmp(a, b);
}

bool
rp_closure_has_table(const RpClosure *closure, Oid table)
{
	return OidIsValid(table) && closure->tables != NIL &&
		   bsearch(&(ListCell) {.oid_value = table}, list_head(closure->tables),
				   list_length(closure->tables), sizeof(ListCell), oids_compare) != NULL;
}

static bool
have_common_table(const RpClosure *a, const RpClosure *b)
{
	const ListCell *cell;

	foreach(cell, a->tables)
	{
		if (rp_closure_has_table(b, lfirst_oid(cell)))
			return true;
	}
	return false;
}

static bool
closures_conflict(const RpClosure *a, const RpClosure *b)
{
	return a->slot != b->slot &&
		   (a->label.kind != RP_CLOSURE_SHARED || b->label.kind != RP_CLOSURE_SHARED) &&
		   have_common_table(a, b);
}

bool
rp_closure_follows(const RpClosure *closure, const RpClosure *earlier)
{
	return closures_compare(earlier, closure) < 0 && earlier->label.owner != closure->label.owner &&
		   have_common_table(closure, earlier);
}

bool
rp_closure_awaits(const RpClosure *closure, const RpClosure *earlier)
{
	return closures_compare(earlier, closure) < 0 && closures_conflict(closure, earlier);
}

bool
rp_closure_is_due(const RpClosure *closure, const List *closures)
{
	const ListCell *cell;

	foreach(cell, closures)
	{
		if (rp_closure_awaits(closure, lfirst(cell)))
			return false;
	}
	return true;
}

bool
rp_closure_is_unconfirmed(const RpClosure *closure)
{
	return closure->slot != RP_SELF && !rp_slots_has(&closure->confirmed, RP_SELF);
}

int64
rp_closure_serial_choose(const RpClosure *closure, const List *closures)
{
	int64 last = 0;
	const ListCell *cell;

	foreach(cell, closures)
	{
		const RpClosure *other = lfirst(cell);

		if (!closure->label.overtakes || (other->is_enforced && closures_conflict(closure, other)))
			last = Max(last, other->serial);
	}
	return Min(last, PG_INT64_MAX - SERIAL_STEP) + (closure->label.overtakes ? 1 : SERIAL_STEP);
}

List *
rp_closures_missing(const List *closures, const List *slots)
{
	List *missing = NIL;
	const ListCell *slot;
	const ListCell *cell;

	foreach(slot, slots)
	{
		foreach(cell, closures)
		{
			if (!rp_slots_has(&((const RpClosure *) lfirst(cell))->confirmed,
							  (int) lfirst_oid(slot)))
				missing = list_append_unique_oid(missing, lfirst_oid(slot));
		}
	}
	return missing;
}
