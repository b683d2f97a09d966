/*
 * codec.c
 *	  Values and types in the messages of FETCH. codec.h has the rules.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "rows/codec.h"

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
	Oid			writer;
	Oid			reader;
	bool		is_varlena;

	codec->type = getBaseType(type);
	codec->form = form_of(codec->type);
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
	uint8		start[16];
	P2pWriter	w;

	p2p_writer_init(&w, start, sizeof(start));
	p2p_put_u8(&w, bytes == NULL);
	p2p_put_varint(&w, length);
	appendBinaryStringInfo(out, (char *) start, (int) w.length);
	if (length > 0)
		appendBinaryStringInfo(out, bytes, (int) length);
}

void
rp_codec_put_text(StringInfo out, const char *text)
{
	bytes_put(out, text, text != NULL ? strlen(text) : 0);
}

void
rp_codec_put(RpCodec *codec, StringInfo out, Datum value, bool isnull)
{
	const bytea *bytes;

	if (isnull || codec->form == RP_CODEC_TEXT)
	{
		rp_codec_put_text(out, isnull ? NULL : OutputFunctionCall(&codec->writer, value));
		return;
	}
	bytes = codec->form == RP_CODEC_STRING ? DatumGetByteaPP(value) :
		SendFunctionCall(&codec->writer, value);
	bytes_put(out, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
}

void
rp_codec_refuse(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_PROTOCOL_VIOLATION),
			 errmsg("another node has sent a malformed value"),
			 errhint("That node does not follow the protocol: see its server log.")));
}

/* Read the bytes of a value; NULL: an SQL NULL. */
static const char *
bytes_get(P2pReader *r, bool is_text, size_t *length)
{
	bool		isnull = p2p_get_u8(r) != 0;
	const char *bytes = (const char *) p2p_get_block(r, MaxAllocSize - VARHDRSZ, length);

	if (r->bad || (is_text && !pg_verify_mbstr(GetDatabaseEncoding(), bytes, (int) *length, true)))
		rp_codec_refuse();
	return isnull ? NULL : bytes;
}

Datum
rp_codec_get(RpCodec *codec, P2pReader *r, bool *isnull)
{
	size_t		length;
	const char *bytes = bytes_get(r, codec->form != RP_CODEC_BINARY, &length);
	StringInfoData binary = {unconstify(char *, bytes), (int) length};
	Datum		value;

	*isnull = bytes == NULL;
	if (*isnull)
		return (Datum) 0;
	if (codec->form == RP_CODEC_STRING)
		return PointerGetDatum(cstring_to_text_with_len(bytes, (int) length));
	if (codec->form == RP_CODEC_TEXT)
		return InputFunctionCall(&codec->reader, pnstrdup(bytes, length), codec->ioparam, -1);
	value = ReceiveFunctionCall(&codec->reader, &binary, codec->ioparam, -1);
	if (binary.cursor != binary.len)
		rp_codec_refuse();
	return value;
}

char *
rp_codec_get_name(P2pReader *r)
{
	size_t		length;
	const char *bytes = bytes_get(r, true, &length);

	if (bytes == NULL)
		rp_codec_refuse();
	return pnstrdup(bytes, length);
}

void
rp_codec_put_type(const RpCodec *codec, StringInfo out)
{
	HeapTuple	tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(codec->type));

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for type %u", codec->type);
	rp_codec_put_text(out, get_namespace_name(((Form_pg_type) GETSTRUCT(tuple))->typnamespace));
	rp_codec_put_text(out, NameStr(((Form_pg_type) GETSTRUCT(tuple))->typname));
	ReleaseSysCache(tuple);
}

Oid
rp_codec_get_type(P2pReader *r)
{
	Oid			schema = get_namespace_oid(rp_codec_get_name(r), true);

	return GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, CStringGetDatum(rp_codec_get_name(r)),
						   ObjectIdGetDatum(schema));
}
