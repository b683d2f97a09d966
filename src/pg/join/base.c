/*
 * base.c
 *	  Which of the former member's transactions both this database and the group have.
 *
 * That is the own part of the base of core/p2p_unsent.c. The database can be behind the group, as a
 * backup is, or ahead of it. It can also have other transactions under the same seqs and xids, if
 * it has gone on after a restore. So each source counts only with a proof:
 *
 *	  the mark			 if the sponsor has the same stamp for its seq (membership/sent_mark.c)
 *	  the version index	 likewise
 *	  the WAL			 up to the promotion, it is that of the primary. So the xid of the group's
 *						 last transaction divides its commits. If that xid has not committed
 *						 there, the group has all of them
 *	  the commit log	 if that WAL is gone: the xid has committed, but not after the promotion
 *	  the next xid		 if the group's last transaction has an xid that this server has not
 *						 reached, the group has everything before it
 *
 * What is not proven to be in the group may be unsent. If the WAL since the mark still exists, it
 * also tells which keys that concerns. Then no table has to be compared.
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

#include "join/base.h"
#include "node/standby.h"
#include "rows/replica_identity.h"
#include "support/catalog.h"
#include "support/hash_table.h"
#include "transfer/list_columns.h"
#include "versions/xid_versions.h"
#include "wal/wal_writes.h"

/* With more written keys than this, the further tables are compared. */
#define MAX_KEYS 1000000

/* An entry of RpBase.written. */
typedef struct Written
{
	Oid table;
	bool is_unknown;
	List *keys;
} Written;

/* A search of the WAL. */
typedef struct Search
{
	RpBase *base;
	MemoryContext memory;
	uint64 last_seq;     /* of the former member, in the group */
	uint64 last_xid;     /* of that transaction; 0: not known */
	XLogRecPtr promoted; /* where this server has left the timeline of the mark, or 0 */
	XLogRecPtr sent;     /* the group has all commits up to here */
	bool is_reused;      /* last_xid has committed after the promotion */
	int nkeys;
} Search;

/* Return a column of the sponsor's answer about a transaction, or 0 if its logs lack that. */
static int64
transaction_ask(RpJoin *join, const RpFormer *former, uint64 seq, int column)
{
	P2pCopy *copy = palloc0_object(P2pCopy);
	const RpJoinRows *rows;

	copy->what = P2P_COPY_TRANSACTION;
	(void) p2p_vector_set(&copy->after, &former->origin, seq);
	rows = rp_join_list_of(join, copy);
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

/* First pass: find the commit of the group's last transaction. */
static void
last_find(const RpWalCommit *commit, void *arg)
{
	Search *search = arg;

	if (commit->xid != (TransactionId) search->last_xid ||
		(commit->end > search->promoted && search->base->own_seq != search->last_seq))
		return;
	search->sent = Max(commit->end, search->base->former.mark.end_lsn);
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
unsent_add(const RpWalCommit *commit, void *arg)
{
	Search *search = arg;
	RpBase *base = search->base;
	bool is_local =
		commit->origin != RP_COPY_ORIGIN && !list_member_oid(base->former.origins, commit->origin);

	if (commit->end <= search->sent ||
		!(commit->drops_files || (is_local && !is_indexed(base, commit->xid))))
		return;
	(void) hash_search(base->unsent_xids, &commit->xid, HASH_ENTER, NULL);
	for (int i = 0; i < commit->nsubxacts; i++)
		(void) hash_search(base->unsent_xids, &commit->subxacts[i], HASH_ENTER, NULL);
}

static bool
is_unsent(TransactionId xid, void *arg)
{
	return hash_search(((Search *) arg)->base->unsent_xids, &xid, HASH_FIND, NULL) != NULL;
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

/* Third pass: collect the keys. */
static void
key_add(Oid table, HeapTuple row, void *arg)
{
	Search *search = arg;
	MemoryContext old = MemoryContextSwitchTo(search->memory);
	bool found;
	Written *written = hash_search(search->base->written, &table, HASH_ENTER, &found);

	if (!found)
		*written = (Written) {table, get_rel_relkind(table) != RELKIND_RELATION};
	if (written->is_unknown || row == NULL || search->nkeys++ >= MAX_KEYS ||
		(row = key_extract(table, row)) == NULL)
		written->is_unknown = true;
	else
		written->keys = lappend(written->keys, row);
	MemoryContextSwitchTo(old);
}

static void
wal_search(Search *search)
{
	RpBase *base = search->base;
	const RpSentMark *mark = &base->former.mark;
	List *timelines = readTimeLineHistory(rp_timeline());

	if (!tliInHistory((TimeLineID) mark->timeline, timelines))
		return;
	search->promoted = tliSwitchPoint((TimeLineID) mark->timeline, timelines, NULL);
	search->sent = mark->end_lsn;
	if (search->last_seq > base->own_seq && search->last_xid != 0)
		search->sent = Max(search->sent, search->promoted);
	if (!rp_wal_writes_visit(mark->start_lsn, &(RpWalVisitor) {last_find, .arg = search}))
	{
		if (has_last(search))
			base->own_seq = search->last_seq;
		return;
	}
	base->unsent_xids = rp_hash_make("replp2p unsent xids", search->memory, 64,
									 sizeof(TransactionId), sizeof(TransactionId));
	base->written =
		rp_hash_make("replp2p written keys", search->memory, 64, sizeof(Oid), sizeof(Written));
	if (!rp_wal_writes_visit(mark->start_lsn, &(RpWalVisitor) {unsent_add, .arg = search}))
		base->unsent_xids = NULL;
	if (base->unsent_xids == NULL ||
		!rp_wal_writes_visit(mark->start_lsn, &(RpWalVisitor) {NULL, is_unsent, key_add, search}))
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

RpBase *
rp_base_find(RpJoin *join)
{
	RpBase *base = palloc0_object(RpBase);
	RpFormer *former = &base->former;
	Search search = {base, CurrentMemoryContext};
	RpFormerVersion version;

	*former = rp_former_read();
	rp_join_known_load(join);
	if (former->origin.epoch == 0 || (join->state != NULL && !rp_sponsor_has_applied(join)) ||
		!is_in_group(join, former, former->mark.seq, former->mark.stamp))
	{
		*former = (RpFormer) {.discards = former->discards};
		join->state = NULL;
		return base;
	}
	search.last_seq = p2p_vector_get(&join->vector, &former->origin);
	search.last_xid =
		(uint64) transaction_ask(join, former, search.last_seq, RP_LIST_TRANSACTION_XID);
	base->own_seq = former->mark.seq;
	version = version_last(former, search.last_seq);
	if (version.seq > base->own_seq && is_in_group(join, former, version.seq, version.stamp))
		base->own_seq = version.seq;
	base->has_all = former->next_xid != 0 && search.last_xid >= former->next_xid &&
					version_last(former, PG_UINT64_MAX).seq <= base->own_seq;
	if (!base->has_all)
		wal_search(&search);
	base->is_exact = base->own_seq == search.last_seq;
	if (join->state != NULL && !p2p_vector_set(join->state, &former->origin, base->own_seq))
		join->state = NULL;
	return base;
}

bool
rp_base_may_lack(const RpBase *base, TupleTableSlot *row)
{
	bool isnull;
	TransactionId xmin =
		DatumGetTransactionId(slot_getsysattr(row, MinTransactionIdAttributeNumber, &isnull));

	if (base->has_all)
		return false;
	if (base->unsent_xids != NULL)
		return hash_search(base->unsent_xids, &xmin, HASH_FIND, NULL) != NULL ||
			   TransactionIdIsCurrentTransactionId(xmin);
	return !TransactionIdPrecedes(xmin, (TransactionId) base->former.mark.xid) &&
		   !is_indexed(base, xmin);
}

bool
rp_base_keys(const RpBase *base, Oid table, List **keys)
{
	const Written *written =
		base->written != NULL ? hash_search(base->written, &table, HASH_FIND, NULL) : NULL;
	bool is_known =
		base->has_all || (base->written != NULL && (written == NULL || !written->is_unknown));

	*keys = is_known && written != NULL ? written->keys : NIL;
	return is_known;
}
