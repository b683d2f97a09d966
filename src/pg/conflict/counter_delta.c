/*
 * counter_delta.c
 *	  What one version adds to the counter columns of its row: its deltas.
 *
 * Apply computes the deltas of a change that it applies; a pass over a change log computes them for
 * the versions that it indexes. Both must get the same result, so both call this function.
 *
 * Deltas are computed as numeric, so that intermediate results cannot overflow. A delta is a
 * varlena that holds the new value and, for an update, the old one. Their difference can be
 * thousands of times longer, or overflow, and a pass over a log must not fail.
 *
 * An update has old values because set_column_merge() sets REPLICA IDENTITY FULL for the table.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"

#include "conflict/counter_delta.h"
#include "conflict/key_set.h"

static bool column_numeric(TupleTableSlot *slot, AttrNumber attno, Datum *value);

/* before: NULL for an insert. */
static bytea *
delta_make(Numeric after, Numeric before)
{
	size_t middle = VARHDRSZ + INTALIGN(VARSIZE(after));
	size_t size = middle + (before != NULL ? VARSIZE(before) : 0);
	bytea *delta = palloc0(size);

	SET_VARSIZE(delta, size);
	memcpy(VARDATA(delta), after, VARSIZE(after));
	if (before != NULL)
		memcpy((char *) delta + middle, before, VARSIZE(before));
	return delta;
}

Datum
rp_counter_add(Datum sum, const bytea *delta)
{
	const char *after = VARDATA(delta);
	const char *before = after + INTALIGN(VARSIZE(after));
	Datum amount = PointerGetDatum(after);

	if (before < (const char *) delta + VARSIZE(delta))
	{
		/* without a concurrent write, the value is the writer's, also in its scale */
		if (datum_image_eq(sum, PointerGetDatum(before), false, -1))
			return amount;
		amount = DirectFunctionCall2(numeric_sub, amount, PointerGetDatum(before));
	}
	return DirectFunctionCall2(numeric_add, sum, amount);
}

/* No amount leads away from NaN or infinity. An update of such a value sets the counter. */
static bool
is_finite(Numeric value)
{
	return !numeric_is_nan(value) && !numeric_is_inf(value);
}

/* Compute the deltas of a version (see key_set.h). */
void
rp_counter_deltas(const RpTableHandlers *handlers, const P2pKeyVersion *version,
				  TupleTableSlot *old, TupleTableSlot *row, RpKeyPayload *payload)
{
	payload->ndeltas = 0;
	payload->attnos = NULL;
	payload->deltas = NULL;
	if (handlers == NULL || handlers->nmerges == 0 || version->op == P2P_OP_DELETE)
		return;
	payload->attnos = palloc_array(AttrNumber, handlers->nmerges);
	payload->deltas = palloc_array(bytea *, handlers->nmerges);
	for (int i = 0; i < handlers->nmerges; i++)
	{
		const RpColumnMerge *merge = &handlers->merges[i];
		Datum value;
		Datum before = 0;

		if (merge->kind != RP_MERGE_COUNTER || !rp_merge_is_seen(merge, version) ||
			!column_numeric(row, merge->attno, &value))
			continue;
		if (version->op == P2P_OP_UPDATE &&
			(old == NULL || !column_numeric(old, merge->attno, &before) ||
			 !is_finite(DatumGetNumeric(before))))
			continue;
		payload->attnos[payload->ndeltas] = merge->attno;
		payload->deltas[payload->ndeltas++] =
			delta_make(DatumGetNumeric(value),
					   version->op == P2P_OP_UPDATE ? DatumGetNumeric(before) : NULL);
	}
}

/* Return a column as numeric; false if it is null, missing or not of a number type. */
static bool
column_numeric(TupleTableSlot *slot, AttrNumber attno, Datum *value)
{
	bool isnull;
	Datum datum;

	if (attno > slot->tts_tupleDescriptor->natts)
		return false;
	datum = slot_getattr(slot, attno, &isnull);
	if (isnull)
		return false;
	switch (getBaseType(TupleDescAttr(slot->tts_tupleDescriptor, attno - 1)->atttypid))
	{
		case INT2OID:
			*value = DirectFunctionCall1(int2_numeric, datum);
			return true;
		case INT4OID:
			*value = DirectFunctionCall1(int4_numeric, datum);
			return true;
		case INT8OID:
			*value = DirectFunctionCall1(int8_numeric, datum);
			return true;
		case NUMERICOID:
			*value = datum;
			return true;
		default:
			return false;
	}
}
