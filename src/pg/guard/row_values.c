/*
 * row_values.c
 *	  Refuses a value that other nodes could not read, or would read as another one.
 *
 * Functions of the server can make values that the input of their type rejects or changes: a text
 * with a zero byte, or a circle with a negative radius. Such a value would hold up replication, or
 * replace the row with a similar key. After the commit it is too late to refuse it.
 *
 * No list of these values could be complete. So a value makes a round trip: it is encoded as in
 * capture, and decoded as in apply. The common types have a cheaper test, which only accepts.
 * Containers are taken apart, because their bytes can differ although all their parts are equal.
 *
 * Called by row_hook.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/date.h"
#include "utils/float.h"
#include "utils/guc.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/timestamp.h"

#include "guard/row_values.h"
#include "server/compat_values.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "support/scratch.h"
#include "tables/replica_identity.h"
#include "values/datum_parse.h"
#include "values/datum_text.h"

/* Every server can read jsonb with so many levels. */
#define PLAIN_JSONB_DEPTH 100
/* A round trip leaves so much of the stack unused, because apply needs more than a client. */
#define STACK_RESERVE_BYTES (32 * 1024)

/* The check of one row. */
typedef struct Check
{
	RpRowTarget *target;
	Form_pg_attribute column;
	int settings_level; /* 0: the settings are still those of the client */
} Check;

static bool is_always_readable(Oid type);
static bool is_plain(Oid type, Datum value);
static void value_check(Check *check, Oid type, Datum value);
static void array_check(Check *check, ArrayType *array);
static void record_check(Check *check, Oid type, Datum value);
static void range_check(Check *check, Oid type, const RangeType *range);
static void multirange_check(Check *check, Oid type, Datum value);
static bool is_name_in_schema(Oid type);
static void round_trip_check(Check *check, Oid type, Datum value);
static void refuse(const Check *check, const char *detail);

bool
rp_row_values_need_check(TupleDesc columns)
{
	for (int a = 0; a < columns->natts; a++)
	{
		if (!is_always_readable(TupleDescAttr(columns, a)->atttypid))
			return true;
	}
	return false;
}

void
rp_row_values_check(RpRowTarget *target, const TupleTableSlot *row)
{
	Check check = {target};

	for (int a = 0; a < target->columns->natts; a++)
	{
		check.column = TupleDescAttr(target->columns, a);
		if (row->tts_isnull[a] || check.column->attgenerated || check.column->attisdropped ||
			(check.column->attlen == -1 && rp_row_target_has(target, row->tts_values[a])))
			continue;
		value_check(&check, check.column->atttypid, row->tts_values[a]);
	}
	if (check.settings_level != 0)
		AtEOXact_GUC(false, check.settings_level);
}

static bool
is_always_readable(Oid type)
{
	switch (type)
	{
		case BOOLOID:
		case INT2OID:
		case INT4OID:
		case INT8OID:
		case OIDOID:
		case FLOAT4OID:
		case FLOAT8OID:
		case NUMERICOID:
		case UUIDOID:
		case BYTEAOID:
			return true;
		default:
			return false;
	}
}

static bool
text_is_plain(Datum value)
{
	const text *string = DatumGetTextPP(value);

	return pg_verifymbstr(VARDATA_ANY(string), (int) VARSIZE_ANY_EXHDR(string), true);
}

static bool
jsonb_is_plain(Datum value)
{
	JsonbIterator *iterator = JsonbIteratorInit(&DatumGetJsonbP(value)->root);
	JsonbIteratorToken token;
	JsonbValue part;
	int depth = 0;

	while ((token = JsonbIteratorNext(&iterator, &part, false)) != WJB_DONE)
	{
		if (token == WJB_BEGIN_ARRAY || token == WJB_BEGIN_OBJECT)
			depth++;
		else if (token == WJB_END_ARRAY || token == WJB_END_OBJECT)
			depth--;
		else if (part.type == jbvString &&
				 !pg_verifymbstr(part.val.string.val, part.val.string.len, true))
			return false;
		if (depth > PLAIN_JSONB_DEPTH)
			return false;
	}
	return true;
}

/* Return whether a value is known to survive the round trip, both in binary and as text. */
static bool
is_plain(Oid type, Datum value)
{
	switch (type)
	{
		case TEXTOID:
		case VARCHAROID:
		case BPCHAROID:
			return text_is_plain(value);
		case JSONBOID:
			return jsonb_is_plain(value);
		case DATEOID:
			return IS_VALID_DATE(DatumGetDateADT(value));
		case TIMESTAMPOID:
		case TIMESTAMPTZOID:
			return IS_VALID_TIMESTAMP(DatumGetTimestamp(value));
		default:
			return is_always_readable(type);
	}
}

static void
value_check(Check *check, Oid type, Datum value)
{
	const TypeCacheEntry *entry;

	if (is_plain(type, value))
		return;
	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	entry = lookup_type_cache(type, TYPECACHE_DOMAIN_BASE_INFO);
	if (entry->typtype == TYPTYPE_DOMAIN)
		value_check(check, entry->domainBaseType, value);
	else if (entry->typtype == TYPTYPE_COMPOSITE)
		record_check(check, type, value);
	else if (entry->typtype == TYPTYPE_RANGE)
		range_check(check, type, DatumGetRangeTypeP(value));
	else if (entry->typtype == TYPTYPE_MULTIRANGE)
		multirange_check(check, type, value);
	/* int2vector and oidvector are arrays with an input of their own */
	else if (type != INT2VECTOROID && type != OIDVECTOROID && type_is_array(type))
		array_check(check, DatumGetArrayTypeP(value));
	else if (entry->typtype != TYPTYPE_ENUM && !is_name_in_schema(type) &&
			 rp_row_target_is_replicated(check->target))
		round_trip_check(check, type, value);
}

static void
array_check(Check *check, ArrayType *array)
{
	ArrayIterator elements;
	RpScratch scratch;
	Datum element;
	bool isnull;

	if (ARR_NDIM(array) > 0 && ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)) == 0 &&
		rp_row_target_is_replicated(check->target))
		refuse(check, "Other nodes would read an empty array without its dimensions.");
	if (is_always_readable(ARR_ELEMTYPE(array)))
		return;
	elements = array_create_iterator(array, 0, NULL);
	scratch = rp_scratch_begin();
	while (array_iterate(elements, &element, &isnull))
	{
		if (!isnull)
			value_check(check, ARR_ELEMTYPE(array), element);
		MemoryContextReset(scratch.memory);
	}
	rp_scratch_end(scratch);
}

static void
record_check(Check *check, Oid type, Datum value)
{
	HeapTupleData tuple = {.t_data = rp_composite_copy(value)};
	TupleDesc desc = lookup_rowtype_tupdesc(type, -1);
	Datum *values = palloc_array(Datum, desc->natts);
	bool *nulls = palloc_array(bool, desc->natts);

	tuple.t_len = HeapTupleHeaderGetDatumLength(tuple.t_data);
	heap_deform_tuple(&tuple, desc, values, nulls);
	for (int a = 0; a < desc->natts; a++)
	{
		if (!nulls[a] && !TupleDescAttr(desc, a)->attisdropped)
			value_check(check, TupleDescAttr(desc, a)->atttypid, values[a]);
	}
	ReleaseTupleDesc(desc);
}

static void
range_check(Check *check, Oid type, const RangeType *range)
{
	TypeCacheEntry *entry = lookup_type_cache(type, TYPECACHE_RANGE_INFO);
	RangeBound bounds[2];
	bool is_empty;

	range_deserialize(entry, range, &bounds[0], &bounds[1], &is_empty);
	for (size_t i = 0; !is_empty && i < lengthof(bounds); i++)
	{
		if (!bounds[i].infinite)
			value_check(check, entry->rngelemtype->type_id, bounds[i].val);
	}
}

static void
multirange_check(Check *check, Oid type, Datum value)
{
	TypeCacheEntry *range = lookup_type_cache(type, TYPECACHE_MULTIRANGE_INFO)->rngtype;
	RangeType **ranges;
	int32 n;

	multirange_deserialize(range, DatumGetMultirangeTypeP(value), &n, &ranges);
	for (int i = 0; i < n; i++)
		range_check(check, range->type_id, ranges[i]);
}

/*
 * Return whether values of a type are sent as the name of an object in a schema. A round trip says
 * nothing about them: other nodes look the name up in their own catalogs, and as another role.
 */
static bool
is_name_in_schema(Oid type)
{
	return type == REGCLASSOID || type == REGTYPEOID || type == REGPROCOID ||
		   type == REGPROCEDUREOID || type == REGOPEROID || type == REGOPERATOROID ||
		   type == REGCONFIGOID || type == REGDICTIONARYOID || type == REGCOLLATIONOID;
}

static Datum
binary_round_trip(Oid type, Datum value)
{
	StringInfoData sent;
	FmgrInfo send;
	const bytea *bytes;
	Oid function;
	Oid ioparam;
	bool is_varlena;

	getTypeBinaryOutputInfo(type, &function, &is_varlena);
	fmgr_info(function, &send);
	bytes = rp_datum_bytes(&send, value);
	initStringInfo(&sent);
	appendBinaryStringInfo(&sent, VARDATA(bytes), (int) (VARSIZE(bytes) - VARHDRSZ));
	getTypeBinaryInputInfo(type, &function, &ioparam);
	return OidReceiveFunctionCall(function, &sent, ioparam, -1);
}

static Datum
text_round_trip(Oid type, Datum value)
{
	char *sent = rp_datum_text(type, value);

	(void) pg_verifymbstr(sent, (int) strlen(sent), false);
	return rp_datum_parse(type, sent);
}

/* Return whether two values are the same key. A type without an equality can be no key. */
static bool
are_equal(Oid type, Datum a, Datum b)
{
	TypeCacheEntry *entry = lookup_type_cache(type, TYPECACHE_EQ_OPR_FINFO);

	return !OidIsValid(entry->eq_opr) || datum_image_eq(a, b, entry->typbyval, entry->typlen) ||
		   DatumGetBool(FunctionCall2Coll(&entry->eq_opr_finfo, entry->typcollation, a, b));
}

/* Return whether a value arrives unchanged. ERROR if it cannot be encoded or decoded. */
static pg_noinline bool
survives(Oid type, Datum value, bool is_binary)
{
	volatile bool reserve[STACK_RESERVE_BYTES];

	reserve[0] =
		are_equal(type, value,
				  is_binary ? binary_round_trip(type, value) : text_round_trip(type, value));
	return reserve[0];
}

/*
 * Return whether a round trip needs the settings of a worker. Setting them takes much longer than
 * the trip itself. The text of an extension's type is exact if its numbers and times are.
 */
static bool
needs_settings(Oid type, bool is_binary)
{
	if (is_binary)
		return pg_get_client_encoding() != GetDatabaseEncoding();
	return type < FirstNormalObjectId || extra_float_digits <= 0 || DateStyle != USE_ISO_DATES;
}

static void
round_trip_check(Check *check, Oid type, Datum value)
{
	MemoryContext memory = CurrentMemoryContext;
	bool is_binary = rp_type_is_portable(getBaseType(check->column->atttypid));
	volatile bool is_same = false;

	if (check->settings_level == 0 && needs_settings(type, is_binary))
	{
		check->settings_level = rp_settings_pin_level();
		rp_setting_override("client_min_messages", "error");
	}
	PG_TRY();
	{
		is_same = survives(type, value, is_binary);
	}
	PG_CATCH();
	{
		const ErrorData *error;

		if (!rp_error_is_lasting(geterrcode()))
			PG_RE_THROW();
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
		/* the message can quote a value that the client may not read */
		ereport(LOG_SERVER_ONLY, errmsg_internal("%s", error->message), errhidestmt(true));
		refuse(check, "Other nodes could not read it. The server log has the reason.");
	}
	PG_END_TRY();
	if (!is_same)
		refuse(check, "Other nodes would read another value.");
}

static void
refuse(const Check *check, const char *detail)
{
	ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
			errmsg("cannot replicate the value in column \"%s\" of table \"%s\"",
				   NameStr(check->column->attname), rp_row_target_name(check->target)),
			errdetail_internal("%s", detail),
			errhint("Correct the value. If it only has more digits than its text shows, cast it to "
					"text and back."));
}
