/*
 * serve.c
 *	  Answers COMPARE: what another member needs to compare a table with the one here.
 *
 * Only a member gets an answer (exchange/exchange.c), and only about replicated tables, whose rows
 * it has anyway. Of a materialized view it gets only hashes. Each answer comes from a snapshot of
 * its own. It is sent when the snapshot and the lock on the table are released, so a member that
 * does not read the answer blocks nothing here. verify.c says how the answers are used.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/tableam.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/hsearch.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "compare/serve.h"
#include "link/answer.h"
#include "link/session.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/row_body.h"
#include "rows/row_image.h"
#include "support/hash_table.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "transfer/altered.h"
#include "transfer/lists.h"
#include "transfer/serve.h"
#include "versions/xid_versions.h"

/* No further row is added to an answer to FETCH when it has this size. */
#define FETCHED_BYTES (8 * 1024 * 1024)

/* Callback of a scan: tell the other node that this node is still working. */
static void
pace(void *answer)
{
	rp_answer_continue(answer);
}

static void
sums_send(RpCopyAnswer *answer, RpLook *look, uint32 limit)
{
	uint64 *sums = palloc_array(uint64, P2P_COMPARE_RANGES);
	bytea *last = rp_look_sums(look, limit, sums);
	uint32 length = last == NULL ? 0 : VARSIZE(last) - VARHDRSZ;

	rp_answer_put_vector(answer, &look->vector);
	for (int i = 0; i < P2P_COMPARE_RANGES; i++)
		rp_answer_put_u64(answer, sums[i]);
	rp_answer_put_u32(answer, length);
	if (length > 0)
		rp_answer_put(answer, VARDATA(last), length);
}

/* Callback of rp_look_rows(). */
static void
hash_send(const uint8 *key, uint64 hash, TupleTableSlot *row, void *arg)
{
	rp_answer_put(arg, key, P2P_COMPARE_KEY_SIZE);
	rp_answer_put_u64(arg, hash);
	rp_answer_put_u64(arg, rp_look_place(row));
}

/* Displaced rows are live, too. A row of the table with the same key follows, and replaces one. */
static void
displaced_send(RpCopyAnswer *answer, RpLook *look, const uint8 *ranges)
{
	HTAB *displaced = rp_look_displaced(look);
	HASH_SEQ_STATUS scan;
	const RpDisplacedKey *row;

	if (displaced == NULL)
		return;
	hash_seq_init(&scan, displaced);
	while ((row = hash_seq_search(&scan)) != NULL)
	{
		if (!p2p_ranges_have(ranges, row->key))
			continue;
		rp_answer_put(answer, row->key, P2P_COMPARE_KEY_SIZE);
		rp_answer_put_u64(answer, row->hash);
		rp_answer_put_u64(answer, row->place);
	}
}

static void
hashes_send(RpCopyAnswer *answer, RpLook *look, const P2pCompare *compare)
{
	uint32 n = 0;
	uint8 *changes = compare->has_since ? rp_look_changes(look, &compare->since, &n) : NULL;
	uint8 known = changes != NULL;
	uint8 judged = look->is_judged;

	rp_answer_put_vector(answer, &look->vector);
	rp_answer_put(answer, &known, 1);
	rp_answer_put(answer, &judged, 1);
	rp_answer_put_u32(answer, n);
	rp_answer_put(answer, changes, (size_t) n * P2P_COMPARE_KEY_SIZE);
	if (!rp_copy_is_open())
		displaced_send(answer, look, compare->ranges);
	rp_look_rows(look, compare->ranges, hash_send, answer);
}

/* Add a piece of a body: call put() with a writer that has room for it. */
#define BODY_PUT(body, put) \
	do \
	{ \
		P2pWriter w; \
		p2p_writer_init(&w, NULL, 0); \
		put; \
		enlargeStringInfo(body, (int) w.length); \
		p2p_writer_init(&w, (body)->data + (body)->len, w.length); \
		put; \
		Assert(!w.overflow); \
		(body)->len += (int) w.length; \
	} while (0)

static void
row_put(P2pWriter *w, const P2pValue *values, uint32 n)
{
	p2p_body_put_insert(w, 0);
	for (uint32 i = 0; i < n; i++)
		p2p_body_put_value(w, &values[i]);
}

/* Look up the row of a key, and add it to the body. */
static P2pFetched
row_fetch(RpLook *look, HTAB *displaced, const uint8 *key, uint64 place,
		  const P2pRelation *relation, TupleTableSlot *row, StringInfo body)
{
	const RpDisplacedKey *other =
		displaced != NULL ? hash_search(displaced, key, HASH_FIND, NULL) : NULL;
	const P2pValue *values;

	if (rp_place_is_displaced(place))
		return other != NULL && other->is_current ? P2P_FETCHED_DISPLACED : P2P_FETCHED_MOVED;
	if (place == 0)
		return other == NULL ? P2P_FETCHED_NOTHING : P2P_FETCHED_MOVED;
	if (body->len >= FETCHED_BYTES)
		return P2P_FETCHED_LATER;
	if (!rp_look_at(look, key, place, row))
		return P2P_FETCHED_MOVED;
	values = rp_rowbody_values(look->rel, NULL, row);
	BODY_PUT(body, row_put(&w, values, relation->ncolumns));
	return P2P_FETCHED_ROW;
}

/* Add the rows of a table of replp2p as json. query has one column. */
static void
jsons_send(RpCopyAnswer *answer, RpLook *look, const char *query, const RpArg *args, int nargs)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run_in(look->snapshot, query, SPI_OK_SELECT, args, nargs);
	for (uint64 i = 0; i < n; i++)
		rp_answer_put_value(answer, TextDatumGetCString(rp_column(i, 1)));
	rp_catalog_close(&catalog);
}

/*
 * Add the displaced rows that were fetched, and then the versions of those that displace rows of
 * this table.
 */
static void
displaced_fetch(RpCopyAnswer *answer, RpLook *look, HTAB *displaced, const P2pCompare *compare,
				const uint8 *fetched)
{
	bool any = false;
	RpArg args[2] = {rp_arg_oid(RelationGetRelid(look->rel))};

	for (uint32 i = 0; i < compare->nkeys; i++)
	{
		const RpDisplacedKey *row;

		if (fetched[i] != P2P_FETCHED_DISPLACED)
			continue;
		row = hash_search(displaced, compare->keys + (size_t) i * P2P_COMPARE_KEY_SIZE, HASH_FIND,
						  NULL);
		args[1] = rp_arg_bytes(&row->stored, sizeof(row->stored));
		jsons_send(answer, look,
				   "SELECT pg_catalog.to_json(d)::text FROM replp2p.displaced_rows d"
				   " WHERE relation = $1 AND key_hash = $2",
				   args, lengthof(args));
		any = true;
	}
	rp_answer_put_value(answer, NULL);
	if (any)
		jsons_send(
			answer, look,
			"SELECT pg_catalog.to_json(d)::text FROM replp2p.displacing_rows d WHERE relation = $1",
			args, 1);
	rp_answer_put_value(answer, NULL);
}

/* Only output functions of types run here, which a superuser has defined. */
static void
rows_send(RpCopyAnswer *answer, RpLook *look, const P2pCompare *compare)
{
	static const P2pVector none = {0};
	P2pBegin begin = {.seq = 1};
	P2pRelation relation = {0};
	StringInfoData body;
	uint8 *fetched = palloc(compare->nkeys + 1);
	/* a join copies those separately */
	HTAB *displaced = rp_copy_is_open() ? NULL : rp_look_displaced(look);
	TupleTableSlot *row = table_slot_create(look->rel, NULL);
	MemoryContext each =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p fetched row", ALLOCSET_DEFAULT_SIZES);
	P2pReader places;

	initStringInfo(&body);
	rp_rowbody_describe(look->rel, rp_relation_key(look->rel), &relation);
	strlcpy(relation.owner, GetUserNameFromId(look->rel->rd_rel->relowner, false), P2P_NAME_SIZE);
	BODY_PUT(&body, p2p_body_put_relation(&w, &relation));
	BODY_PUT(&body, p2p_body_put_begin(&w, &begin, &none, &none));
	p2p_reader_init(&places, compare->places, (size_t) compare->nkeys * P2P_COMPARE_PLACE_SIZE);
	for (uint32 i = 0; i < compare->nkeys; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(each);

		fetched[i] =
			(uint8) row_fetch(look, displaced, compare->keys + (size_t) i * P2P_COMPARE_KEY_SIZE,
							  p2p_get_u64(&places), &relation, row, &body);
		MemoryContextSwitchTo(old);
		MemoryContextReset(each);
		rp_answer_continue(answer);
	}
	BODY_PUT(&body, p2p_body_put_commit(&w));
	ExecDropSingleTupleTableSlot(row);
	rp_answer_put(answer, fetched, compare->nkeys);
	displaced_fetch(answer, look, displaced, compare, fetched);
	rp_answer_put(answer, body.data, (size_t) body.len);
}

/* Callback of rp_shown_rows(). */
static void
shown_send(const RpShownRow *row, void *answer)
{
	rp_answer_put_value(answer, row->key_hash);
	rp_answer_put_value(answer, row->row_hash);
	rp_answer_put_value(answer, row->key);
	rp_answer_put_value(answer, row->row);
	rp_answer_put_value(answer, row->node_id);
	rp_answer_put_value(answer, row->seq);
	rp_answer_put_value(answer, row->displaced ? "" : NULL);
}

/*
 * Like shown_send(), for a materialized view. Omit its values, which may come from tables that are
 * not replicated.
 */
static void
count_send(const RpShownRow *row, void *answer)
{
	RpShownRow count = *row;

	count.key = NULL;
	shown_send(&count, answer);
}

/* Read the table, and add to the answer what was requested. */
static void
answer_make(RpCopyAnswer *answer, RpLook *look, const P2pCompare *compare)
{
	switch (compare->what)
	{
		case P2P_COMPARE_SUMS:
			sums_send(answer, look, compare->piece.limit);
			break;
		case P2P_COMPARE_HASHES:
			hashes_send(answer, look, compare);
			break;
		case P2P_COMPARE_ROWS:
			rp_answer_put_vector(answer, &look->vector);
			rp_shown_rows(look, compare->keys, compare->nkeys,
						  look->rel->rd_rel->relkind == RELKIND_MATVIEW ? count_send : shown_send,
						  answer);
			break;
		case P2P_COMPARE_FETCH:
			if (compare->nkeys > 0)
				rp_look_table_required(look);
			rp_answer_put_vector(answer, &look->vector);
			rows_send(answer, look, compare);
			break;
		case P2P_COMPARE_SCHEMA:
		case P2P_COMPARE_ENVIRONMENT:
		case P2P_COMPARE_ROLE:
		case P2P_COMPARE_PROFILE:
		case P2P_COMPARE_OWN_ROLE:
		case P2P_COMPARE_DIGESTS:
			elog(ERROR, "this request is not about a table");
	}
}

Oid
rp_compared_table_lock(const P2pCompare *compare, const char **refusal)
{
	bool excluded;
	Oid relid = rp_copy_replicated_table(compare->schema, compare->table, &excluded);

	if (!OidIsValid(relid) && !excluded)
		relid = rp_copy_materialized_view(compare->schema, compare->table);
	if (!OidIsValid(relid))
	{
		*refusal = excluded ? RP_EXCLUDED_THERE
							: psprintf("there is no replicated table \"%s.%s\"", compare->schema,
									   compare->table);
		return InvalidOid;
	}
	rp_exchange_snapshot_release();
	/* first, because the rows may be dropped while we wait */
	LockRelationOid(relid, AccessShareLock);
	*refusal = "the table is not complete there, or only other nodes have its rows";
	return rp_table_aside(relid) == RP_NOT_ASIDE ? relid : InvalidOid;
}

void
rp_serve_compare(RpNode *node, const P2pCompare *compare, StringInfo reply)
{
	/* the peer reads everything in the snapshot of this transaction */
	bool joins = rp_copy_is_open();
	const char *refusal;
	Oid relid = rp_compared_table_lock(compare, &refusal);
	RpCopyAnswer answer;
	RpLook look;

	if (!OidIsValid(relid))
	{
		rp_serve_error(reply, P2P_ERROR_BAD_REQUEST, refusal);
		return;
	}
	rp_look_begin(&look, node, relid, compare->seed, joins ? NULL : &compare->covers);
	rp_table_unaltered_required(relid, look.snapshot);
	rp_answer_begin(&answer, node, reply);
	rp_answer_keep(&answer, P2P_COMPARE_MAX_ANSWER);
	look.pace = pace;
	look.arg = &answer;
	if (rp_look_limit(&look, &compare->piece))
		answer_make(&answer, &look, compare);
	rp_table_unaltered_required(relid, look.snapshot);
	rp_look_end(&look);
	rp_exchange_renew_transaction(); /* gives up the snapshot of the catalogs, too */
	rp_answer_send_kept(&answer);
	rp_answer_end(&answer);
}

/*
 * A key that rp_shown_rows() looks for. The rest is about equal rows of a relation without a key.
 */
typedef struct WantedKey
{
	uint8 key[P2P_COMPARE_KEY_SIZE];
	uint64 nrows;
	uint64 hash;     /* sum of their hashes */
	char *values;    /* json, without generated columns */
	char *generated; /* json of the first row's generated columns, or NULL */
} WantedKey;

/* What rp_shown_rows() looks for. */
typedef struct Wanted
{
	RpLook *look;
	HTAB *keys;             /* WantedKey */
	bool *no_key;           /* by attribute: it does not belong to the key */
	RpImageColumn *columns; /* room for the columns of one row */
	RpShownVisit visit;
	void *arg;
} Wanted;

/*
 * Return some values of a row as json. Runs code of the table's owner with the owner's rights. The
 * code has a time limit, because the snapshot and the lock on the table are held meanwhile.
 */
static char *
columns_json(Relation rel, const RpImageColumn *columns, int n)
{
	MemoryContext caller = CurrentMemoryContext;
	RpRowImage image;
	RpOwner before;

	PG_TRY();
	{
		int outer = rp_time_limit_begin(rp_change_timeout_ms);

		rp_owner_begin(rel->rd_rel->relowner, &before);
		rp_image_make(columns, n, &image);
		rp_owner_end(&before);
		rp_time_limit_end(outer);
	}
	PG_CATCH();
	{
		if (!rp_time_limit_stop())
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		FlushErrorState();
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("code of the owner of table \"%s\" took too long and was canceled",
					   RelationGetRelationName(rel)),
				errhint("Look at the casts from its types to json."));
	}
	PG_END_TRY();
	return image.present ? DatumGetCString(DirectFunctionCall1(jsonb_out, image.json)) : NULL;
}

/* Set the origin and seq of the transaction that wrote a row, if that is still known. */
static void
writer_find(RpNode *node, TupleTableSlot *row, RpShownRow *shown)
{
	bool isnull;
	Datum xmin = slot_getsysattr(row, MinTransactionIdAttributeNumber, &isnull);
	char id[P2P_ID_TEXT_SIZE];
	RpVersionEntry entry;

	if (!TransactionIdIsNormal(DatumGetTransactionId(xmin)) ||
		!rp_versions_get(rp_versions_full_xid(DatumGetTransactionId(xmin)), &entry) ||
		entry.slot >= RP_MAX_MEMBERS)
		return;
	p2p_id_to_text(&node->members[entry.slot].origin.id, id);
	shown->node_id = pstrdup(id);
	shown->seq = psprintf(UINT64_FORMAT, entry.seq);
}

static void
hashes_show(RpShownRow *shown, const uint8 *key, uint64 hash)
{
	shown->key_hash[hex_encode((const char *) key, P2P_COMPARE_KEY_SIZE, shown->key_hash)] = '\0';
	shown->row_hash = psprintf("%llx", (unsigned long long) hash);
}

/* Callback of rp_look_rows(): show a row if it is wanted. */
static void
wanted_show(const uint8 *key, uint64 hash, TupleTableSlot *row, void *arg)
{
	Wanted *wanted = arg;
	WantedKey *found = hash_search(wanted->keys, key, HASH_FIND, NULL);
	Relation rel = wanted->look->rel;
	RpImageColumn *columns = wanted->columns;
	RpShownRow shown = {0};
	int nsent;
	int ngenerated;
	int nkey;

	if (found == NULL)
		return;
	nsent = rp_image_columns(RelationGetDescr(rel), row, NULL, columns);
	ngenerated = rp_image_generated(RelationGetDescr(rel), row, columns + nsent);
	if (!wanted->look->has_key)
	{
		found->hash += hash;
		if (found->nrows++ > 0)
			return;
		found->values = columns_json(rel, columns, nsent);
		if (ngenerated > 0)
			found->generated = columns_json(rel, columns + nsent, ngenerated);
		return;
	}
	hashes_show(&shown, key, hash);
	shown.row = columns_json(rel, columns, nsent + ngenerated);
	nkey = rp_image_columns(RelationGetDescr(rel), row, wanted->no_key, columns);
	shown.key = columns_json(rel, columns, nkey);
	writer_find(wanted->look->node, row, &shown);
	wanted->visit(&shown, wanted->arg);
}

/* Show how often a relation without a key has each of the wanted rows. */
static void
counts_show(const Wanted *wanted)
{
	HASH_SEQ_STATUS scan;
	const WantedKey *found;

	hash_seq_init(&scan, wanted->keys);
	while ((found = hash_seq_search(&scan)) != NULL)
	{
		RpShownRow shown = {.key = found->values};

		if (found->nrows == 0)
			continue;
		hashes_show(&shown, found->key, found->hash);
		shown.row = found->generated == NULL
						? psprintf("{\"count\": " UINT64_FORMAT "}", found->nrows)
						: psprintf("{\"count\": " UINT64_FORMAT ", \"generated\": %s}",
								   found->nrows, found->generated);
		wanted->visit(&shown, wanted->arg);
	}
}

/* Show the wanted rows that are displaced: they are live, too (conflict/displaced.h). */
static void
displaced_show(const Wanted *wanted)
{
	RpArg args[] = {rp_arg_oid(RelationGetRelid(wanted->look->rel))};
	MemoryContext memory = CurrentMemoryContext;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run_in(
		wanted->look->snapshot,
		"SELECT key::text, row_data::text, encode(node_id, 'hex'), seq::text, image"
		" FROM replp2p.displaced_rows WHERE relation = $1",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		HeapTuple row = SPI_tuptable->vals[i];
		TupleDesc desc = SPI_tuptable->tupdesc;
		MemoryContext old;
		RpShownRow shown = {.key = SPI_getvalue(row, desc, 1),
							.row = SPI_getvalue(row, desc, 2),
							.node_id = SPI_getvalue(row, desc, 3),
							.seq = SPI_getvalue(row, desc, 4),
							.displaced = true};
		uint8 key[P2P_COMPARE_KEY_SIZE];
		uint64 hash = rp_row_hash_body(wanted->look->hasher, DatumGetByteaPP(rp_column(i, 5)), key);

		if (hash_search(wanted->keys, key, HASH_FIND, NULL) == NULL)
			continue;
		hashes_show(&shown, key, hash);
		old = MemoryContextSwitchTo(memory); /* the visitor may keep what it allocates */
		wanted->visit(&shown, wanted->arg);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
}

void
rp_shown_rows(RpLook *look, const uint8 *keys, uint32 nkeys, RpShownVisit visit, void *arg)
{
	int natts = RelationGetDescr(look->rel)->natts;
	Bitmapset *key = rp_relation_key(look->rel);
	Wanted wanted = {.look = look, .visit = visit, .arg = arg};
	uint8 ranges[P2P_COMPARE_RANGES / 8] = {0};

	wanted.keys = rp_hash_make("replp2p wanted keys", CurrentMemoryContext, Max(nkeys, 1),
							   P2P_COMPARE_KEY_SIZE, sizeof(WantedKey));
	for (uint32 i = 0; i < nkeys; i++)
	{
		const uint8 *wanted_key = keys + (size_t) i * P2P_COMPARE_KEY_SIZE;
		WantedKey *entry = hash_search(wanted.keys, wanted_key, HASH_ENTER, NULL);

		entry->nrows = 0;
		entry->hash = 0;
		entry->generated = NULL;
		p2p_ranges_add(ranges, wanted_key);
	}
	wanted.columns = palloc_array(RpImageColumn, natts);
	wanted.no_key = palloc_array(bool, natts);
	for (int i = 0; i < natts; i++)
		wanted.no_key[i] = !bms_is_member(i + 1, key);
	rp_look_rows(look, ranges, wanted_show, &wanted);
	displaced_show(&wanted);
	counts_show(&wanted);
	hash_destroy(wanted.keys);
}
