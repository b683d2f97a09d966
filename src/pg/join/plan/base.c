/*
 * base.c
 *	  Which of the former member's transactions both this database and the group have.
 *
 * That is the own part of the base of core/p2p_unsent.c. The database can be behind the group, as a
 * backup is, or ahead of it. It can also have other transactions under the same seqs and xids, if
 * it has gone on after a restore. So each source counts only with a proof:
 *
 *	  the sent position	 if the sponsor has the same stamp for its seq (membership/sent_position.c)
 *	  the version index	 likewise
 *	  the WAL			 up to the promotion, it is that of the primary. So the xid of the group's
 *						 last transaction divides its commits. If that xid has not committed
 *						 there, the group has all of them
 *	  the commit log	 if that WAL is gone: the xid has committed, but not after the promotion
 *	  the next xid		 if the group's last transaction has an xid that this server has not
 *						 reached, the group has everything before it
 *	  the sponsor		 if it is the former member itself, it has all transactions of the copy
 *	  the leave			 a node that has left in order has no other transactions than the group
 *
 * What is not proven to be in the group may be unsent. If the WAL since the sent position still
 * exists, it also tells which keys that concerns. Then no table has to be compared.
 *
 * A node that rewinds needs no proof. The sponsor has all its transactions but the void ones, and
 * the own change log has these. Those that a crash has taken count as changes of the group.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/timeline.h"
#include "access/xact.h"
#include "replication/origin.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "p2p_vector.h"

#include "join/plan/base.h"
#include "node/lifecycle/standby.h"
#include "node/progress/leadership.h"
#include "query/catalog.h"
#include "support/hash_table.h"
#include "tables/replica_identity.h"
#include "transfer/list_columns.h"
#include "versions/log_pass.h"
#include "versions/xid_versions.h"
#include "wal/wal_writes.h"

/* With more written keys than this, the further tables are compared. */
#define MAX_KEYS 1000000

/* Stands for the transactions that the WAL does not show. */
#define UNKNOWN_WRITER 1

/* An entry of RpBase.commits, for a transaction or one of its subtransactions. */
typedef struct Commit
{
	TransactionId xid;
	bool is_later;  /* it is local, and comes after the base */
	bool is_unsent; /* the group may lack its rows */
	P2pUnit number; /* if it may */
} Commit;

/* A search of the WAL. */
typedef struct Search
{
	RpBase *base;
	MemoryContext memory;
	uint64 last_seq;     /* of the former member, in the group */
	uint64 last_xid;     /* of that transaction; 0: not known */
	XLogRecPtr promoted; /* where this server has left the timeline of the sent position, or 0 */
	XLogRecPtr sent;     /* the group has all commits up to here */
	uint64 base_xid;     /* of the transaction own_seq */
	XLogRecPtr base_end; /* the commits up to here are in the base */
	bool is_reused;      /* last_xid has committed after the promotion */
	int nkeys;
} Search;

static const RpJoinRows *
dot_ask(RpJoin *join, P2pCopyWhat what, const RpFormer *former, uint64 seq)
{
	P2pCopy *copy = palloc0_object(P2pCopy);

	copy->what = what;
	(void) p2p_vector_set(&copy->after, &former->origin, seq);
	return rp_join_list_of(join, copy);
}

/* Return a column of the sponsor's answer about a transaction, or 0 if its logs lack that. */
static int64
transaction_ask(RpJoin *join, const RpFormer *former, uint64 seq, int column)
{
	const RpJoinRows *rows = dot_ask(join, P2P_COPY_TRANSACTION, former, seq);

	return rows->nrows > 0 ? rp_join_number(rows, 0, column) : 0;
}

static bool
is_in_group(RpJoin *join, const RpFormer *former, uint64 seq, P2pStamp stamp)
{
	return seq == 0 ||
		   (stamp != 0 && transaction_ask(join, former, seq, RP_LIST_TRANSACTION_STAMP) == stamp);
}

/* Return the own entry of the version index with the greatest seq up to a limit, or zeros. */
static RpFormerVersion
version_last(const RpFormer *former, uint64 limit)
{
	RpFormerVersion last = {0};

	for (int i = 0; i < former->nversions; i++)
	{
		if (former->versions[i].seq > last.seq && former->versions[i].seq <= limit)
			last = former->versions[i];
	}
	return last;
}

static int
version_compare(const void *xid, const void *version)
{
	uint64 a = *(const uint64 *) xid;
	uint64 b = ((const RpFormerVersion *) version)->xid;

	return (a > b) - (a < b);
}

/* Return whether the version index proves that the group has a transaction. */
static bool
is_indexed(const RpBase *base, TransactionId xid)
{
	uint64 full = rp_versions_full_xid(xid);
	const RpFormerVersion *found =
		base->former.nversions == 0 ? NULL
									: bsearch(&full, base->former.versions, base->former.nversions,
											  sizeof(RpFormerVersion), version_compare);

	return found != NULL && found->seq <= base->own_seq;
}

/* First pass: find the last commit of the base, and that of the group. */
static void
last_find(const RpWalCommit *commit, void *arg)
{
	Search *search = arg;

	if (commit->xid == (TransactionId) search->base_xid)
		search->base_end = Max(search->base_end, commit->end);
	if (commit->xid != (TransactionId) search->last_xid ||
		(commit->end > search->promoted && search->base->own_seq != search->last_seq))
		return;
	search->sent = search->base_end = Max(commit->end, search->base->former.sent_position.end_lsn);
	search->base->own_seq = search->last_seq;
}

static void
reuse_find(const RpWalCommit *commit, void *arg)
{
	Search *search = arg;

	search->is_reused |= commit->xid == (TransactionId) search->last_xid;
	for (int i = 0; i < commit->nsubxacts; i++)
		search->is_reused |= commit->subxacts[i] == (TransactionId) search->last_xid;
}

/* Return whether the commit log proves that this database has the group's last transaction. */
static bool
has_last(Search *search)
{
	RpArg xid = rp_arg_int8((int64) search->last_xid);

	return !XLogRecPtrIsInvalid(search->promoted) &&
		   search->last_xid < search->base->former.next_xid &&
		   rp_catalog_execute("SELECT WHERE pg_xact_status($1::text::xid8) = 'committed'",
							  SPI_OK_SELECT, &xid, 1) > 0 &&
		   rp_wal_writes_visit(search->promoted, &(RpWalVisitor) {reuse_find, .arg = search}) &&
		   !search->is_reused;
}

/* Second pass: collect the later commits. A rewrite gives its own xid to unsent rows, too. */
static void
commit_add(const RpWalCommit *commit, void *arg)
{
	Search *search = arg;
	RpBase *base = search->base;
	bool is_local =
		commit->origin != RP_COPY_ORIGIN && !list_member_oid(base->former.origins, commit->origin);
	bool is_own = is_local && !is_indexed(base, commit->xid);
	Commit entry = {.is_later = is_own && commit->end > search->base_end,
					.is_unsent = (is_own || commit->drops_files) && commit->end > search->sent &&
								 !base->has_all};

	if (entry.is_unsent)
		entry.number = base->nunits++;
	for (int i = -1; i < commit->nsubxacts && (entry.is_later || entry.is_unsent); i++)
	{
		entry.xid = i < 0 ? commit->xid : commit->subxacts[i];
		*(Commit *) hash_search(base->commits, &entry.xid, HASH_ENTER, NULL) = entry;
	}
}

/* Return an entry of base->commits, or zeros. */
static Commit
commit_of(const RpBase *base, TransactionId xid)
{
	const Commit *commit = hash_search(base->commits, &xid, HASH_FIND, NULL);

	return commit != NULL ? *commit : (Commit) {0};
}

static bool
is_collected(TransactionId xid, void *search)
{
	return TransactionIdIsValid(commit_of(((Search *) search)->base, xid).xid);
}

/* Return a row with only the key of another one. NULL if there is no key, or it is long. */
static HeapTuple
key_extract(Oid table, HeapTuple row)
{
	Relation rel = relation_open(table, AccessShareLock);
	TupleDesc desc = RelationGetDescr(rel);
	Bitmapset *key = rp_relation_key(rel);
	Datum values[MaxHeapAttributeNumber];
	bool nulls[MaxHeapAttributeNumber];
	bool fits = key != NULL;

	heap_deform_tuple(row, desc, values, nulls);
	for (int a = 0; a < desc->natts; a++)
	{
		if (!bms_is_member(a + 1, key))
			nulls[a] = true;
		else if (nulls[a] || (TupleDescAttr(desc, a)->attlen == -1 &&
							  (VARATT_IS_EXTERNAL(DatumGetPointer(values[a])) ||
							   VARATT_IS_COMPRESSED(DatumGetPointer(values[a])))))
			fits = false;
	}
	/* the WAL has the key of a deleted row with its TOAST values */
	fits = fits && heap_compute_data_size(desc, values, nulls) <= BLCKSZ;
	row = fits ? heap_form_tuple(desc, values, nulls) : NULL;
	bms_free(key);
	relation_close(rel, NoLock);
	return row;
}

static void
key_add(Search *search, RpWritten *written, HeapTuple row, P2pUnit writer)
{
	RpWrittenKey *key;

	if (written->writers == NIL || llast_int(written->writers) != writer)
		written->writers = lappend_int(written->writers, writer);
	written->knows_keys = written->knows_keys && row != NULL && search->nkeys++ < MAX_KEYS &&
						  (row = key_extract(written->table, row)) != NULL;
	if (!written->knows_keys)
		return;
	key = palloc_object(RpWrittenKey);
	*key = (RpWrittenKey) {row, writer};
	written->keys = lappend(written->keys, key);
}

/* Third pass: collect what these transactions have written. */
static void
write_add(const RpWalWrite *write, void *arg)
{
	Search *search = arg;
	MemoryContext old = MemoryContextSwitchTo(search->memory);
	Commit commit = commit_of(search->base, write->xid);
	bool found;
	RpWritten *written = hash_search(search->base->written, &write->relation, HASH_ENTER, &found);

	if (!found)
		*written = (RpWritten) {write->relation,
								get_rel_relkind(write->relation) == RELKIND_RELATION, NIL, true};
	if (!TransactionIdIsValid(write->xid))
		written->knows_keys = written->knows_writers = false;
	if (!write->is_insert || !commit.is_later || written->appended < 0)
		written->appended = -1;
	else
		written->appended++;
	if (commit.is_unsent)
		key_add(search, written, write->row, commit.number);
	MemoryContextSwitchTo(old);
}

static void
tables_make(const Search *search)
{
	search->base->commits = rp_hash_make("replp2p later commits", search->memory, 64,
										 sizeof(TransactionId), sizeof(Commit));
	search->base->written =
		rp_hash_make("replp2p written keys", search->memory, 64, sizeof(Oid), sizeof(RpWritten));
}

static void
wal_search(Search *search)
{
	RpBase *base = search->base;
	const RpSentPosition *sent_position = &base->former.sent_position;
	List *timelines = readTimeLineHistory(rp_timeline());

	if (!tliInHistory((TimeLineID) sent_position->timeline, timelines))
		return;
	search->promoted = tliSwitchPoint((TimeLineID) sent_position->timeline, timelines, NULL);
	search->sent = search->base_end = sent_position->end_lsn;
	if (search->last_seq > base->own_seq && search->last_xid != 0)
		search->sent = Max(search->sent, search->promoted);
	if (!rp_wal_writes_visit(sent_position->start_lsn, &(RpWalVisitor) {last_find, .arg = search}))
	{
		if (has_last(search))
			base->own_seq = search->last_seq;
		return;
	}
	tables_make(search);
	if (!rp_wal_writes_visit(sent_position->start_lsn, &(RpWalVisitor) {commit_add, .arg = search}))
		base->commits = NULL;
	if (base->commits == NULL ||
		!rp_wal_writes_visit(sent_position->start_lsn,
							 &(RpWalVisitor) {NULL, is_collected, write_add, search}))
		base->written = NULL;
}

/* The sponsor's vector lacks released members. */
bool
rp_sponsor_has_applied(RpJoin *join)
{
	const RpJoinRows *left = rp_join_list(join, P2P_COPY_LEFT_MEMBERS);

	for (uint32 i = 0; i < join->state->count; i++)
	{
		const P2pVectorEntry *entry = &join->state->entries[i];
		uint64 there = p2p_vector_get(&join->vector, &entry->origin);
		char id[P2P_ID_TEXT_SIZE];

		p2p_id_to_text(&entry->origin.id, id);
		for (int row = 0; row < left->nrows; row++)
		{
			if (rp_join_bool(left, row, RP_LIST_LEFT_IS_DONE) &&
				strcmp(rp_join_text(left, row, RP_LIST_LEFT_ID), id) == 0)
				there = (uint64) rp_join_number(left, row, RP_LIST_LEFT_SEQ);
		}
		if (there < entry->seq)
			return false;
	}
	return true;
}

/* The sponsor's vector includes void transactions, which this database can have in its tables. */
static bool
may_have_voids(RpJoin *join, const RpFormer *former)
{
	return dot_ask(join, P2P_COPY_VOIDS, former, former->sent_position.seq + 1)->nrows > 0;
}

/* Return whether the sponsor has the transactions on which the rows here build. */
static bool
base_is_shared(RpJoin *join, const RpFormer *former)
{
	if (former->origin.epoch == 0 || (join->state != NULL && !rp_sponsor_has_applied(join)))
		return false;
	return former->is_all_sent
			   ? p2p_vector_get(&join->vector, &former->origin) > 0
			   : is_in_group(join, former, former->sent_position.seq, former->sent_position.stamp);
}

/* Find the base of a database that may be behind the group, or ahead of it. */
static void
proofs_collect(RpJoin *join, Search *search)
{
	RpBase *base = search->base;
	const RpFormer *former = &base->former;
	RpFormerVersion version = version_last(former, search->last_seq);
	bool is_sponsor = p2p_id_compare(&join->sponsor, &former->origin.id) == 0;

	search->last_xid =
		(uint64) transaction_ask(join, former, search->last_seq, RP_LIST_TRANSACTION_XID);
	base->own_seq = former->sent_position.seq;
	if (version.seq > base->own_seq && is_in_group(join, former, version.seq, version.stamp))
		base->own_seq = version.seq;
	base->has_all = former->next_xid != 0 && (is_sponsor || search->last_xid >= former->next_xid) &&
					version_last(former, PG_UINT64_MAX).seq <= base->own_seq;
	search->base_xid =
		(uint64) transaction_ask(join, former, base->own_seq, RP_LIST_TRANSACTION_XID);
	wal_search(search);
	if (join->state != NULL && may_have_voids(join, former))
		join->state = NULL;
}

static void
base_prove(RpJoin *join, RpBase *base)
{
	RpFormer *former = &base->former;
	Search search = {base, CurrentMemoryContext};

	*former = rp_former_read();
	rp_join_known_load(join);
	if (!base_is_shared(join, former))
	{
		*former = (RpFormer) {.discards = former->discards};
		join->state = NULL;
		return;
	}
	search.last_seq = p2p_vector_get(&join->vector, &former->origin);
	if (former->is_all_sent)
	{
		base->own_seq = search.last_seq;
		base->has_all = true;
		tables_make(&search);
	}
	else
		proofs_collect(join, &search);
	base->is_exact = base->own_seq == search.last_seq;
	if (join->state != NULL && !p2p_vector_set(join->state, &former->origin, base->own_seq))
		join->state = NULL;
}

/* Callback of rp_versions_scan(): collect the void transactions, with their subtransactions. */
static void
void_commit_add(uint64 xid, const RpVersionEntry *entry, void *arg)
{
	RpBase *base = arg;
	Commit commit = {(TransactionId) xid, true, true, UNKNOWN_WRITER};

	if (entry->slot == RP_SELF && entry->seq > base->own_seq)
		*(Commit *) hash_search(base->commits, &commit.xid, HASH_ENTER, NULL) = commit;
}

static void
void_key_add(Search *search, RpWalWrite write, TupleTableSlot *key)
{
	if (key == NULL)
		return;
	write.row = ExecCopySlotHeapTuple(key);
	write_add(&write, search);
}

/* Callback of rp_own_voids_visit(): collect what they have written. */
static bool
void_write_add(const RpPassItem *item, void *arg)
{
	Search *search = arg;
	RpWalWrite write = {.xid = (TransactionId) item->xid, .is_insert = item->tag == P2P_TAG_INSERT};
	RpPassKeys keys = {0};

	search->base_xid = Min(search->base_xid, item->xid);
	void_commit_add(item->xid, &(RpVersionEntry) {RP_SELF, item->version.seq}, search->base);
	for (int i = 0; i < item->ntables; i++)
		write_add(&(RpWalWrite) {rp_pass_relid(item->tables[i])}, search);
	if (item->table == NULL ||
		get_rel_relkind(write.relation = rp_pass_relid(item->table)) != RELKIND_RELATION)
		return true;
	if (!rp_pass_keys(item, NULL, &keys))
		write_add(&write, search);
	else
	{
		void_key_add(search, write, keys.new);
		void_key_add(search, write, keys.moved || keys.new == NULL ? keys.old : NULL);
	}
	return true;
}

static void
voids_read(RpJoin *join, RpBase *base)
{
	uint64 next_xid = U64FromFullTransactionId(ReadNextFullTransactionId());
	Search search = {base, CurrentMemoryContext, .base_xid = next_xid};

	base->former = rp_former_read();
	base->own_seq = rp_kept_seq(join->node);
	rp_join_known_load(join);
	tables_make(&search);
	if (!rp_own_voids_visit(join->node, void_write_add, &search) ||
		(join->state != NULL && !p2p_vector_set(join->state, &join->me.self, base->own_seq)))
		join->state = NULL;
	rp_versions_scan(search.base_xid, next_xid, void_commit_add, base);
}

RpBase *
rp_base_find(RpJoin *join)
{
	RpBase *base = palloc0_object(RpBase);

	base->nunits = UNKNOWN_WRITER + 1;
	if (join->rewinds)
		voids_read(join, base);
	else
		base_prove(join, base);
	base->units = palloc_array(P2pUnit, base->nunits);
	p2p_units_init(base->units, base->nunits);
	return base;
}

static TransactionId
xmin_of(TupleTableSlot *row)
{
	bool isnull;

	return DatumGetTransactionId(slot_getsysattr(row, MinTransactionIdAttributeNumber, &isnull));
}

bool
rp_base_may_lack(const RpBase *base, TupleTableSlot *row)
{
	TransactionId xmin = xmin_of(row);

	if (list_member_oid(base->former.included, row->tts_tableOid))
		return true;
	if (base->has_all)
		return false;
	if (base->commits != NULL)
		return commit_of(base, xmin).is_unsent || TransactionIdIsCurrentTransactionId(xmin);
	return !TransactionIdPrecedes(xmin, (TransactionId) base->former.sent_position.xid) &&
		   !is_indexed(base, xmin);
}

bool
rp_base_precedes(const RpBase *base, TupleTableSlot *row)
{
	return commit_of(base, xmin_of(row)).is_later;
}

P2pUnit
rp_base_writer(const RpBase *base, TupleTableSlot *row)
{
	return commit_of(base, xmin_of(row)).number;
}

RpWritten
rp_base_written(const RpBase *base, Oid table)
{
	RpWritten written = {table, .appended = -1};

	if (base->written != NULL)
	{
		const RpWritten *found = hash_search(base->written, &table, HASH_FIND, NULL);

		written = found != NULL ? *found : (RpWritten) {table, true, NIL, true};
	}
	written.knows_keys =
		(written.knows_keys || base->has_all) && !list_member_oid(base->former.included, table);
	if (!written.knows_keys)
		written.keys = NIL;
	return written;
}

P2pUnit
rp_base_unite(const RpBase *base, const RpWritten *written)
{
	P2pUnit unit = written->writers != NIL ? linitial_int(written->writers) : UNKNOWN_WRITER;
	const ListCell *cell;

	foreach(cell, written->writers)
		p2p_units_unite(base->units, unit, lfirst_int(cell));
	for (P2pUnit other = UNKNOWN_WRITER; other < base->nunits && !written->knows_writers; other++)
		p2p_units_unite(base->units, unit, other);
	return unit;
}
