/*
 * codec.c
 *	  Values and types in the messages of FETCH. codec.h has the rules.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "server/compat_values.h"
#include "p2p_answer.h"

#include "values/codec.h"
#include "values/datum_binary.h"
#include "values/datum_parse.h"
#include "values/datum_text.h"

/* The binary form is for types whose functions depend on no setting and no version. */
static RpCodecForm
form_of(Oid type)
{
	switch (type)
	{
		case TEXTOID:
		case VARCHAROID:
		case BPCHAROID:
			return RP_CODEC_STRING;
		case BOOLOID:
		case INT2OID:
		case INT4OID:
		case INT8OID:
		case FLOAT4OID:
		case FLOAT8OID:
		case NUMERICOID:
		case BYTEAOID:
		case UUIDOID:
		case DATEOID:
		case TIMEOID:
		case TIMESTAMPOID:
		case TIMESTAMPTZOID:
			return RP_CODEC_BINARY;
		default:
			return RP_CODEC_TEXT;
	}
}

void
rp_codec_init(RpCodec *codec, Oid type)
{
	Oid writer;
	Oid reader;
	bool is_varlena;

	check_stack_depth();
	codec->type = getBaseType(type);
	codec->form = form_of(codec->type);
	codec->has_parts = rp_input_may_check(codec->type);
	if (codec->has_parts && (type_is_range(codec->type) || type_is_multirange(codec->type)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("values of type %s cannot be fetched from another node",
					   format_type_be(type)),
				errhint("Keep tables with a range of a domain or of a composite type on all "
						"nodes."));
	if (codec->form == RP_CODEC_BINARY)
	{
		getTypeBinaryOutputInfo(codec->type, &writer, &is_varlena);
		getTypeBinaryInputInfo(codec->type, &reader, &codec->ioparam);
	}
	else
	{
		getTypeOutputInfo(codec->type, &writer, &is_varlena);
		getTypeInputInfo(codec->type, &reader, &codec->ioparam);
	}
	fmgr_info(writer, &codec->writer);
	fmgr_info(reader, &codec->reader);
}

/* Append a value with these bytes; NULL: an SQL NULL. */
static void
bytes_put(StringInfo out, const char *bytes, size_t length)
{
	uint8 start[P2P_VALUE_START_MAX_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, start, sizeof(start));
	p2p_put_value_start(&w, (P2pBytes) {(const uint8 *) bytes, length});
	appendBinaryStringInfo(out, (char *) start, (int) w.length);
	if (length > 0)
		appendBinaryStringInfo(out, bytes, (int) length);
}

void
rp_codec_put_text(StringInfo out, const char *text)
{
	bytes_put(out, text, text != NULL ? strlen(text) : 0);
}

/*
 * Append the number of dimensions of an array, the length and lower bound of each, and the
 * elements.
 */
static void
array_put(StringInfo out, ArrayType *array)
{
	ArrayIterator elements = array_create_iterator(array, 0, NULL);
	RpCodec codec;
	Datum value;
	bool isnull;

	rp_codec_put_text(out, psprintf("%d", ARR_NDIM(array)));
	for (int i = 0; i < 2 * ARR_NDIM(array); i++)
		rp_codec_put_text(out, psprintf("%d", ARR_DIMS(array)[i]));
	rp_codec_init(&codec, ARR_ELEMTYPE(array));
	while (array_iterate(elements, &value, &isnull))
		rp_codec_put(&codec, out, value, isnull);
}

/* Append the fields of a composite value. */
static void
fields_put(StringInfo out, Oid type, HeapTupleHeader fields)
{
	TupleDesc desc = lookup_rowtype_tupdesc_copy(type, -1);

	for (int i = 0; i < desc->natts; i++)
	{
		bool isnull;
		Datum value = GetAttributeByNum(fields, (AttrNumber) (i + 1), &isnull);
		RpCodec codec;

		if (TupleDescAttr(desc, i)->attisdropped)
			continue;
		rp_codec_init(&codec, TupleDescAttr(desc, i)->atttypid);
		rp_codec_put(&codec, out, value, isnull);
	}
}

void
rp_codec_put(RpCodec *codec, StringInfo out, Datum value, bool isnull)
{
	const bytea *bytes;
	StringInfoData parts;

	if (codec->has_parts && !isnull)
	{
		initStringInfo(&parts);
		if (type_is_array(codec->type))
			array_put(&parts, DatumGetArrayTypeP(value));
		else
			fields_put(&parts, codec->type, rp_composite_copy(value));
		bytes_put(out, parts.data, (size_t) parts.len);
		return;
	}
	if (isnull || codec->form == RP_CODEC_TEXT)
	{
		rp_codec_put_text(out, isnull ? NULL : rp_output_text(&codec->writer, value));
		return;
	}
	bytes = codec->form == RP_CODEC_STRING ? DatumGetByteaPP(value)
										   : rp_datum_bytes(&codec->writer, value);
	bytes_put(out, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
}

void
rp_codec_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
			errmsg("another node has sent a malformed value"),
			errhint("That node does not follow the protocol: see its server log."));
}

/* Read the bytes of a value; NULL: an SQL NULL. */
static const char *
bytes_get(P2pReader *r, bool is_text, size_t *length)
{
	P2pBytes value = p2p_get_value(r);
	const char *bytes = (const char *) value.bytes;

	*length = value.length;
	if (r->bad || (is_text && !pg_verify_mbstr(GetDatabaseEncoding(), bytes, (int) *length, true)))
		rp_codec_refuse();
	return bytes;
}

static Datum
array_get(P2pReader *r, Oid element)
{
	const TypeCacheEntry *type = lookup_type_cache(element, 0);
	int ndim = pg_strtoint32(rp_codec_get_name(r));
	int bounds[2 * MAXDIM];
	RpCodec codec;
	Datum *values;
	bool *nulls;
	int n;

	if (ndim < 0 || ndim > MAXDIM)
		rp_codec_refuse();
	for (int i = 0; i < 2 * ndim; i++)
		bounds[i] = pg_strtoint32(rp_codec_get_name(r));
	if ((size_t) (n = ArrayGetNItems(ndim, bounds)) > p2p_reader_left(r))
		rp_codec_refuse();
	values = palloc_array(Datum, n);
	nulls = palloc_array(bool, n);
	rp_codec_init(&codec, element);
	for (int i = 0; i < n; i++)
		values[i] = rp_codec_get(&codec, r, &nulls[i]);
	return PointerGetDatum(construct_md_array(values, nulls, ndim, bounds, bounds + ndim, element,
											  type->typlen, type->typbyval, type->typalign));
}

static Datum
fields_get(P2pReader *r, Oid type)
{
	TupleDesc desc = lookup_rowtype_tupdesc_copy(type, -1);
	Datum *values = palloc0_array(Datum, desc->natts);
	bool *nulls = palloc_array(bool, desc->natts);

	for (int i = 0; i < desc->natts; i++)
	{
		RpCodec codec;

		if ((nulls[i] = TupleDescAttr(desc, i)->attisdropped))
			continue;
		rp_codec_init(&codec, TupleDescAttr(desc, i)->atttypid);
		values[i] = rp_codec_get(&codec, r, &nulls[i]);
	}
	return HeapTupleGetDatum(heap_form_tuple(desc, values, nulls));
}

/* Parse a value. An error does not quote it, because a policy may hide its row from the client. */
static Datum
text_parse(RpCodec *codec, char *text)
{
	MemoryContext memory = CurrentMemoryContext;
	volatile Datum value;

	PG_TRY();
	{
		/* no code of users: the type has no domain in it */
		value = InputFunctionCall(&codec->reader, text, codec->ioparam, -1);
	}
	PG_CATCH();
	{
		ErrorData *error;

		if (geterrcode() == ERRCODE_QUERY_CANCELED)
			PG_RE_THROW();
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
		ereport(ERROR, errcode(error->sqlerrcode),
				errmsg("could not read a value from another node"),
				errdetail_log("%s", error->message), errhint("The server log has the reason."));
	}
	PG_END_TRY();
	return value;
}

Datum
rp_codec_get(RpCodec *codec, P2pReader *r, bool *isnull)
{
	size_t length;
	const char *bytes = bytes_get(r, codec->form != RP_CODEC_BINARY && !codec->has_parts, &length);
	StringInfoData binary = {unconstify(char *, bytes), (int) length};
	P2pReader parts;
	Datum value;

	*isnull = bytes == NULL;
	if (*isnull)
		return (Datum) 0;
	if (codec->has_parts)
	{
		p2p_reader_init(&parts, bytes, length);
		value = type_is_array(codec->type) ? array_get(&parts, get_element_type(codec->type))
										   : fields_get(&parts, codec->type);
		if (p2p_reader_left(&parts) > 0)
			rp_codec_refuse();
		return value;
	}
	if (codec->form == RP_CODEC_STRING)
		return PointerGetDatum(cstring_to_text_with_len(bytes, (int) length));
	if (codec->form == RP_CODEC_TEXT)
		return text_parse(codec, pnstrdup(bytes, length));
	/* no code of users: the type is built in */
	value = rp_datum_receive(&codec->reader, &binary, codec->ioparam);
	if (binary.cursor != binary.len)
		rp_codec_refuse();
	return value;
}

char *
rp_codec_get_name(P2pReader *r)
{
	size_t length;
	const char *bytes = bytes_get(r, true, &length);

	if (bytes == NULL)
		rp_codec_refuse();
	return pnstrdup(bytes, length);
}

void
rp_codec_put_type(const RpCodec *codec, StringInfo out)
{
	HeapTuple tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(codec->type));

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for type %u", codec->type);
	rp_codec_put_text(out, get_namespace_name(((Form_pg_type) GETSTRUCT(tuple))->typnamespace));
	rp_codec_put_text(out, NameStr(((Form_pg_type) GETSTRUCT(tuple))->typname));
	ReleaseSysCache(tuple);
}

Oid
rp_codec_get_type(P2pReader *r)
{
	Oid schema = get_namespace_oid(rp_codec_get_name(r), true);

	return GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, CStringGetDatum(rp_codec_get_name(r)),
						   ObjectIdGetDatum(schema));
}
