/*
 * merge_columns.c
 *	  Columns with a merge (counter, max, min): their value is computed from several versions,
 *	  whichever version wins the row.
 *
 * max, min: the greatest or least value of the siblings that are neither deletes nor updates of a
 * deleted row, in the sort order of the column's type. Nulls are ignored. The values are always
 * read from the images in the change logs. The row in the table cannot be used, because its value
 * may come from a version that has been covered since. Versions that are less than the greatest
 * delete count, too. Otherwise nodes would differ: the delete may be stable and dropped from the
 * set while a lesser version, concurrent with it, is still there.
 *
 * counter: each version adds its delta, which is what it added on the node where it was written
 * (counter_delta.c). The row in the table has the sum so far. p2p_keyset_counter_step() decides
 * whether the version that is being applied adds its delta, restarts the count, or changes nothing.
 * Sums are computed as numeric and stored in the type of the column. If a sum does not fit there,
 * that is an error, and the changes of that origin wait.
 *
 * Displaced rows: a local client does not see the displaced row of a key, and may insert the key
 * again. rp_merge_displaced() then adds the count of the displaced row to the inserted value. On
 * nodes where the row is not displaced, or not yet, the same sum results from the versions alone.
 *
 * The merge of a column is the greatest change of it that the winner has seen, and not the latest
 * one that this node knows. In the same way, a version is a delta or an absolute value depending on
 * the changes that it has seen. So all nodes get the same result.
 *
 * Called by tracked.c, and by unique.c for displaced rows.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"
#include "utils/rel.h"
#include "utils/typcache.h"

#include "conflict/counter_delta.h"
#include "conflict/key_set.h"
#include "conflict/merge_columns.h"
#include "support/scratch.h"

/* The intermediate results of a long sum are freed after so many deltas. */
#define DELTAS_AT_ONCE 4096

static bool is_first_of_column(const RpTableHandlers *handlers, int m);
static bool is_key_column(const RpRelationMap *map, AttrNumber attno);
static bool was_counter(const RpTableHandlers *handlers, AttrNumber attno);
static void extreme_merge(RpTrackedKey *t, AttrNumber attno, RpMergeKind kind);
static void counter_merge(RpTrackedKey *t, AttrNumber attno);
static P2pKeySet view_of_column(RpTrackedKey *t, AttrNumber attno);
static Datum archive_sum(const P2pKeySet *view, const P2pKeySet *archive, AttrNumber attno,
						 Datum sum);
static Datum value_to_numeric(RpOpenRelation *open, AttrNumber attno, Datum value);
static Datum numeric_to_value(RpOpenRelation *open, AttrNumber attno, Datum number);
static Datum number_from_text(const char *text);

RpMergeKind
rp_merge_obeyed(const RpTableHandlers *handlers, AttrNumber attno, const P2pKeyVersion *version)
{
	for (int m = 0; m < handlers->nmerges; m++)
	{
		if (handlers->merges[m].attno == attno && rp_merge_is_seen(&handlers->merges[m], version))
			return handlers->merges[m].kind;
	}
	return RP_MERGE_NONE;
}

/* Return true if no merge before the m-th is of the same column. */
static bool
is_first_of_column(const RpTableHandlers *handlers, int m)
{
	for (int i = 0; i < m; i++)
	{
		if (handlers->merges[i].attno == handlers->merges[m].attno)
			return false;
	}
	return true;
}

/*
 * Return whether the column is in the key. Only a hostile node sets a merge for a key column, which
 * would change the row's key.
 */
static bool
is_key_column(const RpRelationMap *map, AttrNumber attno)
{
	for (int k = 0; k < map->nkeys; k++)
	{
		if (map->key_attnos[k] == attno - 1)
			return true;
	}
	return false;
}

/* Return true if any known change makes the column a counter. */
static bool
was_counter(const RpTableHandlers *handlers, AttrNumber attno)
{
	for (int m = 0; m < handlers->nmerges; m++)
	{
		if (handlers->merges[m].attno == attno && handlers->merges[m].kind == RP_MERGE_COUNTER)
			return true;
	}
	return false;
}

/* Compute the columns of t->row that have a merge. */
void
rp_merge_columns(RpTrackedKey *t)
{
	const RpTableHandlers *handlers = t->handlers;

	for (int m = 0; m < handlers->nmerges; m++)
	{
		AttrNumber attno = handlers->merges[m].attno;
		RpMergeKind kind;

		if (!is_first_of_column(handlers, m) || is_key_column(t->open->map, attno))
			continue;
		kind = rp_merge_obeyed(handlers, attno, t->winner);
		if (kind == RP_MERGE_MAX || kind == RP_MERGE_MIN)
			extreme_merge(t, attno, kind);
		else if (was_counter(handlers, attno))
			counter_merge(t, attno);
	}
}

/* Set a column of the row to the greatest or least value of the siblings. */
static void
extreme_merge(RpTrackedKey *t, AttrNumber attno, RpMergeKind kind)
{
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(t->open->rel), attno - 1);
	TypeCacheEntry *type = lookup_type_cache(att->atttypid, TYPECACHE_CMP_PROC_FINFO);
	const RpImage *best = NULL;
	int rows = 0;

	if (t->nsiblings < 2)
		return;                                      /* the row already has that version's value */
	Assert(OidIsValid(type->cmp_proc_finfo.fn_oid)); /* rp_type_is_mergeable() */
	for (uint32 i = 0; i < t->nsiblings; i++)
	{
		const RpImage *image;
		int order;

		if (t->siblings[i]->op == P2P_OP_DELETE ||
			(t->siblings[i]->has_shape && p2p_keyset_is_spent(t->set, t->siblings[i])))
			continue;
		rows++;
		image = rp_tracked_image(t, t->siblings[i]);
		if (image->isnull[attno - 1])
			continue;
		if (best)
		{
			order =
				DatumGetInt32(FunctionCall2Coll(&type->cmp_proc_finfo, att->attcollation,
												image->values[attno - 1], best->values[attno - 1]));
			/* of equal values take the later one: they may have different representations */
			if (kind == RP_MERGE_MAX ? order < 0 : order > 0)
				continue;
		}
		best = image;
	}
	t->merged |= rows > 1;
	t->rewrite |= rows > 1;
	t->row->isnull[attno - 1] = best == NULL;
	if (best)
		t->row->values[attno - 1] = best->values[attno - 1];
}

static Datum
counter_of(RpTrackedKey *t, AttrNumber attno, const RpImage *row)
{
	return row == NULL || row->isnull[attno - 1]
			   ? number_from_text("0")
			   : value_to_numeric(t->open, attno, row->values[attno - 1]);
}

/* Return the value of a counter as numeric, with the delta of the newcomer. */
static Datum
counter_add(RpTrackedKey *t, AttrNumber attno, const P2pKeySet *view)
{
	const P2pKeyVersion *newcomer = &view->versions[t->newcomer];
	Datum sum = counter_of(t, attno, t->here);

	for (const P2pKeyVersion *repeated = NULL;
		 (repeated = p2p_keyset_repeated(view, newcomer, repeated)) != NULL;)
		sum = DirectFunctionCall2(numeric_sub, sum,
								  rp_counter_add(number_from_text("0"),
												 rp_keyversion_delta(repeated, attno)));
	return rp_counter_add(sum, rp_keyversion_delta(newcomer, attno));
}

/* Return the value of a counter as numeric: that of its restart, and all greater deltas. */
static Datum
counter_restart(RpTrackedKey *t, AttrNumber attno, const P2pKeySet *view)
{
	const P2pKeyVersion *restart = p2p_keyset_restart(view);
	uint32 narchives;
	const P2pKeySet *archives = rp_keyset_archives(t->set, &narchives);
	Datum sum = counter_of(t, attno,
						   restart->op == P2P_OP_DELETE
							   ? NULL
							   : rp_tracked_image(t, &t->set->versions[restart - view->versions]));

	for (uint32 i = 0; i < narchives; i++)
		sum = archive_sum(view, &archives[i], attno, sum);
	for (uint32 i = 0; i < view->count; i++)
	{
		const P2pKeyVersion *version = &view->versions[i];

		if (version->is_delta && p2p_keyversion_compare(version, restart) > 0 &&
			!p2p_keyset_is_spent(view, version))
			sum = rp_counter_add(sum, rp_keyversion_delta(version, attno));
	}
	return sum;
}

/* Add the deltas of the versions in an archive that count. */
static Datum
archive_sum(const P2pKeySet *view, const P2pKeySet *archive, AttrNumber attno, Datum sum)
{
	const P2pKeyVersion *restart = p2p_keyset_restart(view);
	uint32 i = archive->count;

	while (i > 0 && p2p_keyversion_compare(&archive->versions[i - 1], restart) > 0)
		i--;
	while (i < archive->count)
	{
		RpScratch scratch = rp_scratch_begin();
		Datum part = sum;

		for (uint32 end = Min(i + DELTAS_AT_ONCE, archive->count); i < end; i++)
		{
			const P2pKeyVersion *version = &archive->versions[i];
			const bytea *delta = rp_keyversion_delta(version, attno);

			if (delta && p2p_keyset_find(view, version) == NULL &&
				!p2p_keyset_is_spent(view, version))
				part = rp_counter_add(part, delta);
		}
		sum = rp_scratch_end_with(scratch, part);
	}
	return sum;
}

/*
 * Set a counter column of the row: take the value that is here now, and apply the newcomer to it,
 * which is the version that is being applied (t->newcomer).
 */
static void
counter_merge(RpTrackedKey *t, AttrNumber attno)
{
	int a = attno - 1;
	P2pKeySet view = view_of_column(t, attno);
	const P2pKeyVersion *newcomer = t->newcomer < 0 ? NULL : &view.versions[t->newcomer];
	P2pCounterStep step = newcomer ? p2p_keyset_counter_step(&view, newcomer) : P2P_COUNTER_KEEP;
	Datum own = t->row->values[a];
	bool own_null = t->row->isnull[a];

	if (step == P2P_COUNTER_KEEP)
	{
		if (t->here == NULL)
			return; /* keep the winner's value */
		t->row->values[a] = t->here->values[a];
		t->row->isnull[a] = t->here->isnull[a];
	}
	else
	{
		Datum sum = step == P2P_COUNTER_ADD ? counter_add(t, attno, &view)
											: counter_restart(t, attno, &view);

		/* the winner's own value stays as it is, even if it exceeds the type modifier */
		if (own_null || TupleDescAttr(t->open->map->desc, a)->attlen != -1 ||
			!datum_image_eq(own, sum, false, -1))
			t->row->values[a] = numeric_to_value(t->open, attno, sum);
		t->row->isnull[a] = false;
	}
	t->merged |=
		own_null != t->row->isnull[a] ||
		(!own_null && !datum_image_eq(own, t->row->values[a],
									  TupleDescAttr(RelationGetDescr(t->open->rel), a)->attbyval,
									  TupleDescAttr(RelationGetDescr(t->open->rel), a)->attlen));
}

/* Add the counters of the displaced row to those of the row that a client has inserted. */
void
rp_merge_displaced(RpTrackedKey *t, const RpImage *displaced, const P2pVersion *version)
{
	const RpTableHandlers *handlers = t->handlers;

	for (int m = 0; m < handlers->nmerges; m++)
	{
		AttrNumber attno = handlers->merges[m].attno;
		int a = attno - 1;
		P2pKeySet view;
		const P2pKeyVersion *deleted;
		const P2pKeyVersion *base;

		if (!is_first_of_column(handlers, m) || !was_counter(handlers, attno) ||
			displaced->isnull[a] || t->here->isnull[a] || is_key_column(t->open->map, attno))
			continue;
		view = view_of_column(t, attno);
		deleted = p2p_keyset_last_delete(&view);
		base = p2p_keyset_base(&view);
		/* if the client has deleted the key since, counting has restarted there */
		if ((deleted && p2p_version_compare(&deleted->version, version) > 0) ||
			(base && p2p_version_compare(&base->version, version) > 0))
			continue;
		t->here->values[a] = numeric_to_value(
			t->open, attno,
			DirectFunctionCall2(numeric_add, value_to_numeric(t->open, attno, t->here->values[a]),
								value_to_numeric(t->open, attno, displaced->values[a])));
	}
}

/*
 * Return the set with is_delta as it is for this column. If the table has never had another
 * counter, is_delta is right already, and nothing is copied.
 */
static P2pKeySet
view_of_column(RpTrackedKey *t, AttrNumber attno)
{
	P2pKeySet view = *t->set;
	bool others = false;

	for (int m = 0; m < t->handlers->nmerges; m++)
		others |= t->handlers->merges[m].kind == RP_MERGE_COUNTER &&
				  t->handlers->merges[m].attno != attno;
	if (!others)
		return view;
	view.versions = palloc_array(P2pKeyVersion, Max(view.count, 1));
	memcpy(view.versions, t->set->versions, sizeof(P2pKeyVersion) * view.count);
	for (uint32 i = 0; i < view.count; i++)
		view.versions[i].is_delta = rp_keyversion_delta(&view.versions[i], attno) != NULL;
	p2p_keyset_recount(&view);
	return view;
}

/* Convert a value of the column to numeric. */
static Datum
value_to_numeric(RpOpenRelation *open, AttrNumber attno, Datum value)
{
	Oid type = TupleDescAttr(RelationGetDescr(open->rel), attno - 1)->atttypid;
	Oid out;
	bool varlena;

	if (type == NUMERICOID)
		return value;
	getTypeOutputInfo(type, &out, &varlena);
	return number_from_text(OidOutputFunctionCall(out, value));
}

/* Convert a sum to the type of the column; ERROR if it is too large. */
static Datum
numeric_to_value(RpOpenRelation *open, AttrNumber attno, Datum number)
{
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(open->rel), attno - 1);
	Oid in;
	Oid param;
	Datum value;

	getTypeInputInfo(att->atttypid, &in, &param);
	value = OidInputFunctionCall(in, DatumGetCString(DirectFunctionCall1(numeric_out, number)),
								 param, att->atttypmod);
	/* rounding would make the sum depend on the order of its amounts */
	if (att->attlen == -1 && getBaseType(att->atttypid) == NUMERICOID &&
		DatumGetBool(DirectFunctionCall2(numeric_ne, value, number)))
		return number;
	return value;
}

static Datum
number_from_text(const char *text)
{
	return DirectFunctionCall3(numeric_in, CStringGetDatum(text), ObjectIdGetDatum(InvalidOid),
							   Int32GetDatum(-1));
}
