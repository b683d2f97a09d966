/*
 * log_pass.c
 *	  Reads the change log of one member item by item.
 *
 * A pass opens one batch after another, keeps the table descriptions of the current body, numbers
 * the items of each transaction (step.h), and calls a visitor for each item. Visitors build indexes
 * and need little of most items. So a pass looks up tables and decodes values only when the visitor
 * asks for them, and then only the columns that it needs. The log also describes tables as they
 * were earlier. A column or table that has been dropped since is skipped, without an error.
 *
 * A log may be trimmed from its beginning while it is read. What is trimmed is stable, and no index
 * needs it, so the pass continues with the oldest transaction that is left.
 *
 * A pass leaves out void transactions, as apply does.
 *
 * A log keeps the changes that could not be applied here, and that an operator has skipped. The
 * values of such a change may not fit the table, or be forged. A value that was deleted before its
 * column got another type may not fit either. In these cases the change has no keys (rp_pass_keys).
 * An ERROR would stop each pass over this log, and so everything that apply does. The same holds
 * if code of a user fails, such as a conversion to the column's new type. If that code may succeed
 * another time, the table may differ between the nodes (rp_pass_unread).
 *
 * Memory: the pass has its own context below the caller's, one for the current body, and one for
 * the current item, in which the visitor runs.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "log/changelog.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/row_decode.h"
#include "rows/row_hash.h"
#include "support/attempt.h"
#include "tables/replicated.h"
#include "versions/kept_batches.h"
#include "versions/log_pass.h"
#include "wal/barrier.h"

struct RpPassTable
{
	P2pRelation described;
	const RpTranslation *translation; /* NULL: the schema has not changed since */
	Oid relid;
	bool relid_known;
	RpRelationMap *map; /* this field and the next two are NULL until they are needed */
	TupleTableSlot *old;
	TupleTableSlot *new;
};

struct RpLogPass
{
	RpNode *node;
	int slot;
	RpPassVisit visit;
	void *arg;
	bool positioned;   /* the log reader has a position */
	bool enough;       /* the visitor has ended the pass */
	uint64 seq;        /* read completely up to this */
	uint64 until_seq;  /* visit nothing after this, even in the same batch */
	uint64 stop_seq;   /* read no batch after the one that has this */
	uint64 only_seq;   /* visit this transaction only; 0 = all */
	bool whole;        /* end where transactions are missing */
	bool wants_void;   /* visit only the void transactions */
	bool ignores_fate; /* no change counts as void */
	bool as_sent;      /* its tables are not translated */
	bool wants_values; /* it also visits VALUES */
	bool wants_stamp;  /* it ends where only_seq begins */
	bool is_void;      /* the present batch */
	RpPassItem item;   /* version and number continue from item to item */
	RpLogReader *log;
	uint64 opened; /* as of the last check: see RpLogExtent */
	uint64 durable_seq;
	P2pBatch batch;
	P2pBodyReader reader;
	void *reader_memory;
	P2pItem raw;
	RpPassTable **tables; /* by relno of the current body */
	MemoryContext body_context;
	MemoryContext item_context;
};

/* The argument of keys_read(). */
typedef struct KeysToRead
{
	RpPassTable *table;
	const P2pValue *old; /* NULL: none */
	const P2pValue *new;
	RpPassKeys *keys; /* the result */
} KeysToRead;

#define LANDMARKS 128

/* Where a transaction was found in a log. */
typedef struct Landmark
{
	P2pOrigin origin;
	uint64 opened; /* RpLogExtent.opened at that time */
	uint64 seq;
	RpLogPlace place;
} Landmark;

RpPassTranslate rp_pass_translate = NULL;
List *rp_pass_unread = NIL;

static RpLogPass *pass_create(RpNode *node, int slot, uint64 after_seq, RpPassVisit visit,
							  void *arg);
static bool pass_seek_oldest(RpLogPass *pass);
static bool pass_seek_near(RpLogPass *pass, uint64 seq);
static void pass_look(RpLogPass *pass);
static P2pStatus pass_batches(RpLogPass *pass, uint64 limit_seq);
static void pass_batch(RpLogPass *pass, const P2pBlock *body);
static void pass_body(RpLogPass *pass, const P2pBlock *body);
static void pass_transaction(RpLogPass *pass, const P2pBegin *begin);
static void pass_change(RpLogPass *pass);
static TupleTableSlot *table_slot(RpPassTable *table, TupleTableSlot **slot);
static void keys_read(void *arg);
static const P2pValue *values_wanted(RpPassTable *table, const P2pValue *values,
									 const P2pValue *instead, const Bitmapset *also);
static bool key_is_given(RpPassTable *table, const P2pValue *values);

void
rp_log_forget(const P2pVector *upto)
{
	for (uint32 i = 0; i < upto->count; i++)
	{
		RpArg args[] = {rp_arg_bytes(&upto->entries[i].origin.id, P2P_ID_SIZE),
						rp_arg_int8((int64) upto->entries[i].seq)};

		(void) rp_catalog_execute("INSERT INTO replp2p.forgotten_seqs VALUES ($1, $2)"
								  " ON CONFLICT (node_id) DO UPDATE SET seq = $2",
								  SPI_OK_INSERT, args, lengthof(args));
	}
}

uint64
rp_log_first_seq(RpNode *node, int slot)
{
	RpArg member = rp_arg_bytes(&node->members[slot].origin.id, P2P_ID_SIZE);
	uint64 oldest = rp_origin_progress(node, slot).oldest_seq;
	uint64 forgotten = strtou64(
		rp_catalog_text("SELECT concat(max(seq)) FROM replp2p.forgotten_seqs WHERE node_id = $1",
						&member, 1),
		NULL, 10);

	return oldest > 0 ? Max(oldest, forgotten + 1) : 0;
}

/* Visit a range of a member's log in one pass. */
uint64
rp_log_pass(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
			void *arg)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p log pass", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	RpLogPass *pass = rp_pass_begin(node, slot, after_seq, visit, arg);
	uint64 seq;

	pass->until_seq = limit_seq;
	seq = rp_pass_run(pass, Max(limit_seq, rp_log_extent(node, slot).readable_seq));
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return seq;
}

/* Run a pass in its own context, also where the log was trimmed. */
static bool
kept_run(RpLogPass *pass, uint64 limit_seq)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(pass));
	uint64 readable = rp_log_extent(pass->node, pass->slot).readable_seq;
	bool is_reached;

	pass->until_seq = limit_seq;
	rp_log_read_kept(pass->log);
	pass->positioned = readable >= limit_seq && pass_seek_near(pass, pass->seq + 1);
	is_reached = pass->positioned && rp_pass_run(pass, readable) >= limit_seq;
	MemoryContextSwitchTo(old);
	return is_reached;
}

/* Run and free a pass. Returns whether it has visited all transactions up to limit_seq. */
static bool
whole_run(RpLogPass *pass, uint64 limit_seq)
{
	bool is_whole;

	pass->whole = true;
	is_whole = kept_run(pass, limit_seq) && !pass->enough;
	MemoryContextDelete(GetMemoryChunkContext(pass));
	return is_whole;
}

static RpLogPass *
whole_create(RpNode *node, int slot, uint64 after_seq, RpPassVisit visit, void *arg)
{
	MemoryContext old = MemoryContextSwitchTo(
		AllocSetContextCreate(CurrentMemoryContext, "replp2p log pass", ALLOCSET_DEFAULT_SIZES));
	RpLogPass *pass = pass_create(node, slot, after_seq, visit, arg);

	MemoryContextSwitchTo(old);
	return pass;
}

bool
rp_log_pass_whole(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
				  void *arg)
{
	return whole_run(whole_create(node, slot, after_seq, visit, arg), limit_seq);
}

bool
rp_log_pass_as_sent(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
					void *arg)
{
	RpLogPass *pass = whole_create(node, slot, after_seq, visit, arg);

	pass->as_sent = true;
	return whole_run(pass, limit_seq);
}

bool
rp_log_pass_with_values(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
						RpPassVisit visit, void *arg)
{
	RpLogPass *pass = whole_create(node, slot, after_seq, visit, arg);

	pass->wants_values = pass->as_sent = true;
	return whole_run(pass, limit_seq);
}

P2pStamp
rp_log_stamp(RpNode *node, int slot, uint64 seq)
{
	RpLogPass *pass = whole_create(node, slot, seq - 1, NULL, NULL);
	P2pStamp stamp;

	pass->only_seq = seq;
	pass->wants_stamp = pass->ignores_fate = pass->as_sent = true;
	(void) kept_run(pass, seq);
	stamp = pass->enough ? pass->item.version.stamp : 0;
	MemoryContextDelete(GetMemoryChunkContext(pass));
	return stamp;
}

bool
rp_log_pass_void(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq, RpPassVisit visit,
				 void *arg)
{
	RpLogPass *pass = whole_create(node, slot, after_seq, visit, arg);

	pass->wants_void = pass->as_sent = true;
	return whole_run(pass, limit_seq);
}

bool
rp_own_voids_visit(RpNode *node, RpPassVisit visit, void *arg)
{
	return rp_log_pass_void(node, RP_SELF, rp_chosen_seq(node), rp_capture_progress(node).led_seq,
							visit, arg);
}

/*
 * Move to a transaction, from the nearest earlier one that was looked up lately. Each conflict in a
 * table with a handler looks one up, and would otherwise walk up to 16 MB of its segment.
 */
static bool
pass_seek_near(RpLogPass *pass, uint64 seq)
{
	static Landmark landmarks[LANDMARKS];
	static uint64 made = 0;
	Landmark best = {.origin = pass->node->members[pass->slot].origin,
					 .opened = rp_log_extent(pass->node, pass->slot).opened};

	for (int i = 0; i < LANDMARKS; i++)
	{
		if (landmarks[i].seq > best.seq && landmarks[i].seq <= seq &&
			landmarks[i].opened == best.opened &&
			p2p_origin_equal(&landmarks[i].origin, &best.origin))
			best = landmarks[i];
	}
	if (!rp_log_seek_from(pass->log, seq, &best.place))
		return false;
	if (best.seq != seq)
	{
		best.seq = seq;
		landmarks[made++ % LANDMARKS] = best;
	}
	return true;
}

/* Visit the only transaction of a pass in a batch that is still in memory, if there is one. */
static bool
kept_batch_visit(RpLogPass *pass)
{
	RpKeptBatch *kept =
		rp_kept_batch_take(&pass->node->members[pass->slot].origin, pass->only_seq, pass->opened);
	RpOwner before;

	if (kept == NULL)
		return false;
	pass->batch = kept->batch;
	rp_owner_leave(&before);
	pass_batch(pass, &kept->body);
	rp_owner_end(&before);
	rp_kept_batch_put_back(kept);
	return true;
}

/* Visit one transaction of a member's log. */
static bool
transaction_visit(RpNode *node, int slot, uint64 seq, bool as_sent, RpPassVisit visit, void *arg)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p log pass", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	RpLogPass *pass = pass_create(node, slot, seq - 1, visit, arg);
	uint64 readable;
	bool there;

	/*
	 * The own log may have lost this transaction in a crash. Capture then writes it again
	 * (capture/batch.c): wait until it has.
	 */
	if (slot == RP_SELF && rp_log_extent(node, slot).readable_seq < seq)
		rp_barrier(node, 0);
	readable = rp_log_extent(node, slot).readable_seq;

	pass->until_seq = seq;
	pass->only_seq = seq;
	pass->as_sent = pass->ignores_fate = as_sent;
	there = readable >= seq && kept_batch_visit(pass);
	pass->positioned = !there && readable >= seq && pass_seek_near(pass, seq);
	if (pass->positioned)
		there = rp_pass_run(pass, readable) >= seq || pass->enough;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return there;
}

bool
rp_log_pass_one(RpNode *node, int slot, uint64 seq, RpPassVisit visit, void *arg)
{
	return transaction_visit(node, slot, seq, false, visit, arg);
}

bool
rp_log_pass_one_as_sent(RpNode *node, int slot, uint64 seq, RpPassVisit visit, void *arg)
{
	return transaction_visit(node, slot, seq, true, visit, arg);
}

/* Begin a pass after after_seq, or at the oldest transaction if that has been trimmed. */
RpLogPass *
rp_pass_begin(RpNode *node, int slot, uint64 after_seq, RpPassVisit visit, void *arg)
{
	RpLogPass *pass = pass_create(node, slot, after_seq, visit, arg);

	pass->positioned = (rp_log_extent(node, slot).readable_seq > after_seq
							? pass_seek_near(pass, after_seq + 1)
							: rp_log_seek(pass->log, after_seq, 0, false)) ||
					   pass_seek_oldest(pass);
	return pass;
}

/* Move to the oldest transaction that is left; return false if the log is empty. */
static bool
pass_seek_oldest(RpLogPass *pass)
{
	pass->item.version.seq = 0;
	return rp_log_seek(pass->log, 0, 0, true);
}

/* Create a pass that has no position in the log yet. */
static RpLogPass *
pass_create(RpNode *node, int slot, uint64 after_seq, RpPassVisit visit, void *arg)
{
	RpLogPass *pass = palloc0_object(RpLogPass);

	pass->node = node;
	pass->slot = slot;
	pass->visit = visit;
	pass->arg = arg;
	pass->seq = after_seq;
	pass->until_seq = pass->stop_seq = PG_UINT64_MAX;
	pass->tables = palloc_array(RpPassTable *, P2P_MAX_BODY_RELATIONS);
	pass->reader_memory = palloc(p2p_body_reader_memory());
	pass->body_context = AllocSetContextCreate(CurrentMemoryContext, "replp2p log pass body",
											   ALLOCSET_DEFAULT_SIZES);
	pass->item_context = AllocSetContextCreate(CurrentMemoryContext, "replp2p log pass item",
											   ALLOCSET_DEFAULT_SIZES);
	pass->opened = rp_log_extent(node, slot).opened;
	pass->log = rp_log_open_reader(node->dboid, &node->members[slot].origin);
	return pass;
}

/* Continue a pass up to limit_seq; return the last seq that was read completely. */
uint64
rp_pass_run(RpLogPass *pass, uint64 limit_seq)
{
	P2pStatus status = P2P_END;
	RpOwner before;

	pass_look(pass);
	if (!pass->positioned && pass->only_seq == 0 && !pass->whole)
		pass->positioned = pass_seek_oldest(pass);
	if (!pass->positioned)
		return pass->seq;

	/* the log has rows of other tables, too: apply may have become the owner of one */
	rp_owner_leave(&before);
	do
	{
		status = pass_batches(pass, limit_seq);
		if (status == P2P_REFUSED)
			pass->positioned = pass->only_seq == 0 && !pass->whole && pass_seek_oldest(pass);
	} while (status == P2P_REFUSED && pass->positioned);
	rp_owner_end(&before);

	if (status != P2P_END && status != P2P_REFUSED)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read change log of node \"%s\" after transaction " UINT64_FORMAT
					   ": %s",
					   pass->node->members[pass->slot].name, pass->seq, p2p_status_text(status)));
	return Min(pass->seq, pass->until_seq);
}

uint64
rp_pass_run_batch(RpLogPass *pass)
{
	pass->stop_seq = pass->seq + 1;
	return rp_pass_run(pass, rp_log_extent(pass->node, pass->slot).readable_seq);
}

uint64
rp_pass_run_to(RpLogPass *pass, uint64 limit_seq)
{
	uint64 seq;

	pass->until_seq = limit_seq;
	seq = rp_pass_run(pass, rp_log_extent(pass->node, pass->slot).readable_seq);
	if (pass->item.version.seq > seq)
	{
		/* the rest of the batch is for the next call */
		pass->seq = seq;
		pass->item.version.seq = 0;
		pass->positioned = rp_log_seek(pass->log, seq, 0, false);
	}
	return seq;
}

/*
 * Note how far the log is durable. If the log was reopened, it may have been truncated: seek again.
 */
static void
pass_look(RpLogPass *pass)
{
	RpLogExtent extent = rp_log_extent(pass->node, pass->slot);

	if (pass->positioned && pass->opened != extent.opened)
		pass->positioned = rp_log_seek(pass->log, pass->seq, 0, false);
	pass->opened = extent.opened;
	pass->durable_seq = extent.durable_seq;
}

/* Return the seq before this node's reserve, or PG_UINT64_MAX if it has none. */
static uint64
kept_seq(RpNode *node)
{
	RpCaptureProgress capture = rp_capture_progress(node);

	return capture.reserve.last_seq != 0 && capture.reserve.last_seq == capture.led_seq
			   ? p2p_reserve_kept_seq(&capture.reserve)
			   : PG_UINT64_MAX;
}

/* Find out whether the present batch is void. One whose fate is forgotten counts as trimmed. */
static void
batch_judge(RpLogPass *pass)
{
	const P2pBatch *batch = &pass->batch;
	P2pFate fate = rp_fate(pass->node, &batch->origin, batch->span.last_seq, batch->tenure);

	pass->item.is_led = batch->tenure != 0;
	/* the tables lack a regained transaction, and get it only by a rewind */
	pass->is_void = fate == P2P_FATE_VOID || (fate == P2P_FATE_OPEN && pass->slot == RP_SELF &&
											  batch->span.last_seq > kept_seq(pass->node));
	if (pass->item.is_led && !pass->is_void && rp_tenure_is_forgotten(pass->node, batch->tenure))
	{
		pass->is_void = true;
		pass->enough = pass->whole;
	}
}

/*
 * Visit one batch after another. A reader reads only whole batches, so limit_seq is the end of the
 * log; the visits end at until_seq. Returns P2P_END at either place, or when the visitor ends the
 * pass.
 */
static P2pStatus
pass_batches(RpLogPass *pass, uint64 limit_seq)
{
	while (!pass->enough && pass->seq < Min(pass->until_seq, pass->stop_seq))
	{
		RpLogLimit limit = {limit_seq, 0, pass->seq >= pass->durable_seq};
		P2pBlock bytes;
		P2pBlock body;
		P2pStatus status;

		CHECK_FOR_INTERRUPTS();
		status = rp_log_read_to(pass->log, &limit, &bytes, &pass->batch);
		if (status == P2P_OK)
			status = rp_log_unpack(pass->log, &pass->batch, &body);
		if (status != P2P_OK)
			return status;
		if (pass->only_seq != 0)
			rp_kept_batch_add(&pass->batch, &body, pass->opened);
		pass_batch(pass, &body);
	}
	return P2P_END;
}

/* Visit pass->batch, which has this body. */
static void
pass_batch(RpLogPass *pass, const P2pBlock *body)
{
	MemoryContext old = CurrentMemoryContext;

	if (pass->batch.span.first_seq == pass->batch.span.last_seq)
		pass->item.read_bytes += body->length;
	if (!pass->ignores_fate)
		batch_judge(pass);
	MemoryContextSwitchTo(pass->body_context);
	pass_body(pass, body);
	MemoryContextSwitchTo(old);
	MemoryContextReset(pass->body_context);
	if (pass->batch.span.final)
		pass->seq = pass->batch.span.last_seq;
}

/*
 * Visit the items of one body that belong to transactions after pass->seq. Runs in the body's
 * context.
 */
static void
pass_body(RpLogPass *pass, const P2pBlock *body)
{
	MemoryContext old = CurrentMemoryContext;
	P2pStatus status;

	p2p_body_reader_init(&pass->reader, pass->reader_memory, body->bytes, body->length,
						 &pass->batch.deps);
	while (!pass->enough && (status = p2p_body_next(&pass->reader, &pass->raw)) != P2P_END)
	{
		if (status != P2P_OK)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("malformed batch of node \"%s\": %s",
						   pass->node->members[pass->slot].name, p2p_status_text(status)));
		if (pass->raw.tag == P2P_TAG_RELATION)
			pass->tables[pass->raw.relation.relno] =
				pass->as_sent
					? rp_pass_table_as_sent(&pass->raw.relation)
					: rp_pass_table(&pass->raw.relation, &pass->item.version, &pass->reader.deps);
		else if (pass->raw.tag == P2P_TAG_BEGIN)
			pass_transaction(pass, &pass->raw.begin);
		else if (pass->raw.tag != P2P_TAG_COMMIT)
		{
			MemoryContextSwitchTo(pass->item_context);
			pass_change(pass);
			MemoryContextSwitchTo(old);
			MemoryContextReset(pass->item_context);
		}
	}
}

/* Keep a copy of a table description, since the reader's columns live only until the next item. */
RpPassTable *
rp_pass_table_as_sent(const P2pRelation *relation)
{
	RpPassTable *table = palloc0_object(RpPassTable);

	table->described = *relation;
	table->described.columns = palloc_array(P2pColumn, Max(relation->ncolumns, 1));
	memcpy(table->described.columns, relation->columns, sizeof(P2pColumn) * relation->ncolumns);
	return table;
}

RpPassTable *
rp_pass_table(const P2pRelation *relation, const RpSlotVersion *version, const P2pVector *deps)
{
	RpPassTable *table = rp_pass_table_as_sent(relation);

	table->translation = rp_pass_translate(&table->described, version, deps);
	return table;
}

const P2pRelation *
rp_pass_described(const RpPassTable *table)
{
	return &table->described;
}

/* Begin a transaction. At a further part of the same transaction the numbers of items continue. */
static void
pass_transaction(RpLogPass *pass, const P2pBegin *begin)
{
	if (begin->seq == pass->item.version.seq)
		return;
	pass->item.version = (RpSlotVersion) {(uint16) pass->slot, begin->seq, begin->stamp};
	pass->item.xid = begin->xid;
	pass->item.number = 0;
	pass->enough |= pass->wants_stamp && begin->seq == pass->only_seq;
}

static bool
change_is_void(const RpLogPass *pass)
{
	const P2pRelation *table;

	if (!pass->is_void || pass->raw.tag == P2P_TAG_TRUNCATE)
		return pass->is_void;
	table = &pass->tables[pass->raw.relno]->described;
	return !rp_table_is_never_void(table->schema, table->name);
}

/* Number the change that was just read, and call the visitor if the pass covers it. */
static void
pass_change(RpLogPass *pass)
{
	RpPassItem *item = &pass->item;
	P2pItem *raw = &pass->raw;

	item->number++;
	item->skipped += item->version.seq <= pass->seq;
	/* VALUES change no version */
	if ((raw->tag == P2P_TAG_VALUES && !pass->wants_values) || item->version.seq <= pass->seq ||
		item->version.seq > pass->until_seq || change_is_void(pass) != pass->wants_void ||
		(pass->only_seq != 0 && item->version.seq != pass->only_seq))
		return;
	item->tag = raw->tag;
	item->deps = &pass->reader.deps;
	item->table = NULL;
	item->old_values = NULL;
	item->new_values = NULL;
	item->ntables = 0;
	item->shape = raw->tag == P2P_TAG_UPDATE ? raw->shape : NULL;
	item->insert_kind = raw->insert_kind;
	if (raw->tag == P2P_TAG_TRUNCATE)
	{
		item->ntables = (int) raw->nrelnos;
		item->tables = palloc_array(RpPassTable *, Max(raw->nrelnos, 1));
		for (uint32 i = 0; i < raw->nrelnos; i++)
			item->tables[i] = pass->tables[pass->reader.relnos[i]];
	}
	else
	{
		item->table = pass->tables[raw->relno];
		if (item->table->translation != NULL && item->table->translation->is_reloaded)
			return; /* a TRUNCATE has followed */
		if (raw->has_old && raw->tag != P2P_TAG_VALUES)
			item->old_values = pass->reader.old_values;
		if (raw->tag != P2P_TAG_DELETE && raw->tag != P2P_TAG_VALUES)
			item->new_values = pass->reader.new_values;
	}
	if (!pass->visit(item, pass->arg))
		pass->enough = true;
}

/* Return the OID of the local table, looked up at the first call. */
Oid
rp_pass_relid(RpPassTable *table)
{
	if (!table->relid_known)
	{
		const RpTranslation *now = table->translation;

		/* the caller may be a peer's backend, which has no rights on the schema */
		table->relid = now == NULL ? rp_table_of(table->described.schema, table->described.name)
					   : now->name[0] == '\0' ? InvalidOid
											  : rp_table_of(now->schema, now->name);
		table->relid_known = true;
	}
	return table->relid;
}

/* Call a function that decodes values of a table. Returns false if they cannot be decoded. */
static bool
decoding_try(RpPassTable *table, void (*decode)(void *arg), void *arg)
{
	const ErrorData *error;
	MemoryContext old;

	if (table->map != NULL && !table->map->runs_code && !table->map->converts)
		return rp_attempt_catch_lasting(decode, arg);
	/* a conversion runs code of users, for which only workers have all rules */
	if (table->map != NULL && table->map->converts && !rp_owners_are_in_worker())
		return false;
	/* each further attempt could take replp2p.change_timeout */
	if (list_member_oid(rp_pass_unread, rp_pass_relid(table)))
		return false;
	error = rp_attempt_any(decode, arg);
	if (error == NULL || (table->map != NULL && rp_error_is_lasting(error->sqlerrcode)) ||
		!rp_worker_is(RP_WORKER_APPLY))
		return error == NULL;
	old = MemoryContextSwitchTo(TopMemoryContext);
	rp_pass_unread = lappend_oid(rp_pass_unread, rp_pass_relid(table));
	MemoryContextSwitchTo(old);
	return false;
}

static void
map_make(void *arg)
{
	RpPassTable *table = arg;

	table->map = rp_relation_map_for_reading(&table->described, table->translation,
											 GetMemoryChunkContext(table));
}

/* Return the table's map for reading, looked up at the first call. */
RpRelationMap *
rp_pass_map(RpPassTable *table)
{
	if (table->map != NULL)
		return table->map;
	if (!rp_worker_is(RP_WORKER_APPLY))
		map_make(table);
	else if (!decoding_try(table, map_make, table))
		table->map = MemoryContextAllocZero(GetMemoryChunkContext(table), sizeof(RpRelationMap));
	return table->map;
}

/* Return one of the table's two slots; create it in the body's memory when it is first needed. */
static TupleTableSlot *
table_slot(RpPassTable *table, TupleTableSlot **slot)
{
	if (*slot == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(table));

		*slot = MakeSingleTupleTableSlot(table->map->desc, &TTSOpsVirtual);
		MemoryContextSwitchTo(old);
	}
	return *slot;
}

bool
rp_pass_keys(const RpPassItem *item, const Bitmapset *also, RpPassKeys *keys)
{
	RpPassTable *table = item->table;
	RpRelationMap *map = rp_pass_map(table);
	KeysToRead values = {table, NULL, NULL, keys};

	memset(keys, 0, sizeof(*keys));
	if (!OidIsValid(map->relid) || !map->has_key)
		return false;
	if (item->old_values)
		values.old = values_wanted(table, item->old_values, NULL, also);
	if (item->new_values)
		values.new = values_wanted(table, item->new_values, item->old_values, also);
	if (rp_values_are_plain(map, values.old) && rp_values_are_plain(map, values.new))
		keys_read(&values);
	else if (!decoding_try(table, keys_read, &values))
		return false;
	keys->moved = keys->old && keys->new && key_is_given(table, item->old_values) &&
				  (keys->old_key.h1 != keys->new_key.h1 || keys->old_key.h2 != keys->new_key.h2);
	return true;
}

/* Convert all new values, with those that are filled in. */
static void
row_read(void *arg)
{
	const KeysToRead *values = arg;
	RpPassTable *table = values->table;

	rp_values_to_slot(table->map, values->new, table_slot(table, &table->new),
					  palloc_array(bool, table->map->natts + 1), NULL);
}

TupleTableSlot *
rp_pass_row(const RpPassItem *item, const P2pValue *values)
{
	RpRelationMap *map = rp_pass_map(item->table);
	KeysToRead to_read = {item->table, NULL, values};

	if (!OidIsValid(map->relid))
		return NULL;
	if (!map->converts && rp_values_are_plain(map, values))
		row_read(&to_read);
	else if (!decoding_try(item->table, row_read, &to_read))
		return NULL;
	return item->table->new;
}

bool
rp_pass_values_hash(const RpPassItem *item, const P2pValue *values, RpKeyHash *hash)
{
	TupleTableSlot *row = rp_pass_row(item, values);

	if (row != NULL)
		*hash = rp_row_values_hash(rp_pass_map(item->table), row);
	return row != NULL;
}

/* Convert the values, and hash their keys. */
static void
keys_read(void *arg)
{
	const KeysToRead *values = arg;
	RpPassTable *table = values->table;
	RpPassKeys *keys = values->keys;

	if (values->old)
	{
		keys->old = table_slot(table, &table->old);
		rp_values_to_slot(table->map, values->old, keys->old, NULL, NULL);
		keys->old_key = rp_key_hash(table->map, keys->old);
	}
	if (values->new)
	{
		keys->new = table_slot(table, &table->new);
		rp_values_to_slot(table->map, values->new, keys->new, NULL, NULL);
		keys->new_key = rp_key_hash(table->map, keys->new);
	}
}

/*
 * Return the values of the key columns and of those in `also`; the others are absent. An unchanged
 * value is taken from `instead`.
 */
static const P2pValue *
values_wanted(RpPassTable *table, const P2pValue *values, const P2pValue *instead,
			  const Bitmapset *also)
{
	P2pValue *wanted = palloc0_array(P2pValue, Max(table->described.ncolumns, 1));

	for (uint32 i = 0; i < table->described.ncolumns; i++)
	{
		int attno = table->map->columns[i].attno;

		wanted[i].kind = P2P_VALUE_ABSENT;
		if ((table->described.columns[i].flags & P2P_COLUMN_KEY) == 0 &&
			(attno < 0 || !bms_is_member(attno, also)))
			continue;
		wanted[i] = values[i];
		if (p2p_value_is_unchanged(&values[i]) && instead)
			wanted[i] = instead[i];
	}
	return wanted;
}

/* Return whether the values contain the whole key. */
static bool
key_is_given(RpPassTable *table, const P2pValue *values)
{
	for (uint32 i = 0; i < table->described.ncolumns; i++)
	{
		if ((table->described.columns[i].flags & P2P_COLUMN_KEY) != 0 &&
			values[i].kind == P2P_VALUE_ABSENT)
			return false;
	}
	return true;
}
