/*
 * counter_delta.c
 *	  What one version adds to the counter columns of its row: its deltas.
 *
 * Apply computes the deltas of a change that it applies; a pass over a change log computes them for
 * the versions that it indexes. Both must get the same result, so both call this function.
 *
 * Deltas are computed as numeric, so that intermediate results cannot overflow. They are stored as
 * text, because most are short and a set may have many.
 *
 * An update has old values because set_column_merge() sets REPLICA IDENTITY FULL for the table.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/numeric.h"

#include "conflict/counter_delta.h"
#include "conflict/key_set.h"
#include "support/attempt.h"

static bool column_numeric(TupleTableSlot *slot, AttrNumber attno, Datum *value);

static void
subtract(void *arg)
{
	Datum *numbers = arg;

	numbers[0] = DirectFunctionCall2(numeric_sub, numbers[0], numbers[1]);
}

/*
 * Return a - b as text. A pass over a log must not fail. So a result that overflows becomes a text
 * that fails when a change adds it.
 */
static char *
difference_text(Datum a, Datum b)
{
	Datum numbers[] = {a, b};
	Datum zero = NumericGetDatum(int64_to_numeric(0));

	if (DirectFunctionCall2(numeric_lt, a, zero) == DirectFunctionCall2(numeric_lt, b, zero))
		subtract(numbers);
	else if (!rp_attempt(subtract, numbers))
		return pstrdup("1e1000000");
	return DatumGetCString(DirectFunctionCall1(numeric_out, numbers[0]));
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
	payload->deltas = palloc_array(char *, handlers->nmerges);
	for (int i = 0; i < handlers->nmerges; i++)
	{
		const RpColumnMerge *merge = &handlers->merges[i];
		Datum value;
		Datum before = 0;

		if (merge->kind != RP_MERGE_COUNTER || !rp_merge_is_seen(merge, version) ||
			!column_numeric(row, merge->attno, &value))
			continue;
		if (version->op == P2P_OP_UPDATE &&
			(old == NULL || !column_numeric(old, merge->attno, &before)))
			continue;
		payload->attnos[payload->ndeltas] = merge->attno;
		payload->deltas[payload->ndeltas++] =
			version->op == P2P_OP_UPDATE ? difference_text(value, before)
										 : DatumGetCString(DirectFunctionCall1(numeric_out, value));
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
