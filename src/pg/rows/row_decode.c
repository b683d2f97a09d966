/*
 * row_decode.c
 *	  Converts the values of a change into local datums.
 *
 * A value arrives in its type's binary format if that means the same on every server, otherwise as
 * text. The type's receive or input function converts it. The conditions of domains are not
 * checked again (values/datum_parse.c). The most common types are simple enough to be converted
 * here.
 *
 * All stored text must be valid in the encoding of the database: the server relies on that. Receive
 * functions check it, input functions do not. So text is checked before an input function gets it.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "port/pg_bswap.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/uuid.h"

#include "rights/owner.h"
#include "rows/relation.h"
#include "rows/row_decode.h"
#include "values/conversion.h"
#include "values/datum_binary.h"
#include "values/datum_parse.h"

/* A buffer for values of at most this size is kept for the next value. */
#define RECEIVED_KEPT (64 * 1024)

static StringInfoData received; /* scratch space of value_receive; data NULL: none */

static bool plain_values_read(const RpRelationMap *map, const P2pValue *values,
							  TupleTableSlot *slot);
static Datum value_receive(RpRelationMap *map, uint32 i, const P2pValue *value);
static bool value_is_plain(const RpColumnMap *column, const P2pValue *value);
static bool value_read(const RpColumnMap *column, const P2pValue *value, Datum *datum);
static char *value_text(const P2pValue *value);

/* Convert the values of a change and store them in slot. */
void
rp_values_to_slot(RpRelationMap *map, const P2pValue *values, TupleTableSlot *slot, bool *given,
				  bool *unavailable)
{
	RpOwner before;

	/* changing the role costs more than decoding a plain key */
	if (given == NULL && unavailable == NULL && plain_values_read(map, values, slot))
		return;
	rp_owner_begin(map->role, &before);
	ExecClearTuple(slot);
	memset(slot->tts_isnull, true, sizeof(bool) * map->natts);
	memset(slot->tts_values, 0, sizeof(Datum) * map->natts);
	if (given)
		memset(given, false, sizeof(bool) * map->natts);
	if (unavailable)
		memset(unavailable, false, sizeof(bool) * map->natts);

	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		RpColumnMap *column = &map->columns[i];
		const P2pValue *value = &values[i];

		if (column->attno < 0 || value->kind == P2P_VALUE_ABSENT)
			continue;
		if (given)
			given[column->attno] = true;
		if (column->conversion != NULL && !p2p_value_is_unchanged(value))
		{
			slot->tts_values[column->attno] = rp_conversion_run(column->conversion, value, values,
																&slot->tts_isnull[column->attno]);
			continue;
		}
		switch (value->kind)
		{
			case P2P_VALUE_NULL:
			case P2P_VALUE_ABSENT:
				break;
			case P2P_VALUE_UNCHANGED:
			case P2P_VALUE_REFERENCE:
				if (unavailable)
					unavailable[column->attno] = true;
				break;
			case P2P_VALUE_BINARY:
				slot->tts_values[column->attno] = value_receive(map, i, value);
				slot->tts_isnull[column->attno] = false;
				break;
			case P2P_VALUE_TEXT:
				slot->tts_values[column->attno] =
					InputFunctionCall(&column->input, value_text(value), column->typioparam, -1);
				slot->tts_isnull[column->attno] = false;
				break;
		}
	}
	for (int i = 0; given != NULL && i < map->nfills; i++)
	{
		int attno = map->fill_attnos[i];

		slot->tts_values[attno] = map->fill_values[i];
		slot->tts_isnull[attno] = map->fill_nulls[i];
		if (rp_conversion_computes(map->fill_conversions[i]))
			slot->tts_values[attno] =
				rp_conversion_run(map->fill_conversions[i], NULL, values, &slot->tts_isnull[attno]);
		given[attno] = true;
	}
	ExecStoreVirtualTuple(slot);
	rp_owner_end(&before);
}

bool
rp_values_are_plain(const RpRelationMap *map, const P2pValue *values)
{
	for (uint32 i = 0; values != NULL && i < map->remote.ncolumns; i++)
	{
		const RpColumnMap *column = &map->columns[i];
		const P2pValue *value = &values[i];

		if (column->attno < 0 || value->kind == P2P_VALUE_ABSENT || p2p_value_is_unchanged(value) ||
			(value->kind == P2P_VALUE_NULL && column->conversion == NULL))
			continue;
		if (column->conversion != NULL || value->kind != P2P_VALUE_BINARY ||
			!value_is_plain(column, value))
			return false;
	}
	return true;
}

/* Store the values in slot if that needs no function of a type. Returns false otherwise. */
static bool
plain_values_read(const RpRelationMap *map, const P2pValue *values, TupleTableSlot *slot)
{
	if (!rp_values_are_plain(map, values))
		return false;
	ExecClearTuple(slot);
	memset(slot->tts_isnull, true, sizeof(bool) * map->natts);
	memset(slot->tts_values, 0, sizeof(Datum) * map->natts);
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		const RpColumnMap *column = &map->columns[i];

		if (column->attno < 0 || values[i].kind != P2P_VALUE_BINARY)
			continue;
		if (!value_read(column, &values[i], &slot->tts_values[column->attno]))
			return false;
		slot->tts_isnull[column->attno] = false;
	}
	ExecStoreVirtualTuple(slot);
	return true;
}

/* Return whether a binary value is certainly valid for its column. */
static bool
value_is_plain(const RpColumnMap *column, const P2pValue *value)
{
	switch (column->receive.fn_oid)
	{
		case F_INT2RECV:
			return value->length == sizeof(int16);
		case F_INT4RECV:
			return value->length == sizeof(int32);
		case F_INT8RECV:
			return value->length == sizeof(int64);
		case F_UUID_RECV:
			return value->length == UUID_LEN;
		case F_TEXTRECV:
			return pg_verify_mbstr(GetDatabaseEncoding(), (const char *) value->data,
								   (int) value->length, true);
		default:
			return false;
	}
}

/*
 * Return a value that was sent as text as a palloc'd C string, for an input function. Raises an
 * ERROR if the text is invalid in the encoding of the database.
 */
static char *
value_text(const P2pValue *value)
{
	(void) pg_verify_mbstr(GetDatabaseEncoding(), (const char *) value->data, (int) value->length,
						   false);
	return pnstrdup((const char *) value->data, value->length);
}

Datum
rp_value_decode(const P2pValue *value, Oid type)
{
	return value->kind == P2P_VALUE_TEXT ? rp_datum_parse(type, value_text(value))
										 : rp_value_receive(value, type);
}

char *
rp_text_valid(const char *text)
{
	char *copy = pstrdup(text);

	if (pg_verify_mbstr(GetDatabaseEncoding(), text, (int) strlen(text), true))
		return copy;
	for (char *at = copy; *at != '\0'; at++)
	{
		if (IS_HIGHBIT_SET(*at))
			*at = '?';
	}
	return copy;
}

/* Return the hint of errors about column i, for ereport. */
static int
hint_same_type(const RpRelationMap *map, uint32 i)
{
	return errhint("Give the column the same type (%s) on every node.",
				   map->remote.columns[i].type);
}

/* Convert a binary value of column i, in CurrentMemoryContext. */
static Datum
value_receive(RpRelationMap *map, uint32 i, const P2pValue *value)
{
	RpColumnMap *column = &map->columns[i];
	Datum datum;

	if (value_read(column, value, &datum))
		return datum;
	if (!column->has_receive)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_FUNCTION),
				errmsg("type of column \"%s\" of table \"%s.%s\" has no binary input function here",
					   map->remote.columns[i].name, map->remote.schema, map->remote.name),
				hint_same_type(map, i));
	if (received.data == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		initStringInfo(&received);
		MemoryContextSwitchTo(old);
	}
	resetStringInfo(&received);
	appendBinaryStringInfo(&received, (const char *) value->data, value->length);
	datum = rp_datum_receive(&column->receive, &received, column->receive_ioparam);
	if (received.cursor != received.len)
		ereport(ERROR, errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
				errmsg("value of column \"%s\" of table \"%s.%s\" does not fit its type here",
					   map->remote.columns[i].name, map->remote.schema, map->remote.name),
				hint_same_type(map, i));
	if (received.maxlen > RECEIVED_KEPT)
	{
		pfree(received.data);
		received.data = NULL;
	}
	return datum;
}

/*
 * Convert a value of a common type without calling its receive function. Returns false if that
 * function must be called.
 */
static bool
value_read(const RpColumnMap *column, const P2pValue *value, Datum *datum)
{
	uint16 n16;
	uint32 n32;
	uint64 n64;

	switch (column->receive.fn_oid)
	{
		case F_INT2RECV:
			if (value->length != sizeof(n16))
				return false;
			memcpy(&n16, value->data, sizeof(n16));
			*datum = Int16GetDatum((int16) pg_ntoh16(n16));
			return true;
		case F_INT4RECV:
			if (value->length != sizeof(n32))
				return false;
			memcpy(&n32, value->data, sizeof(n32));
			*datum = Int32GetDatum((int32) pg_ntoh32(n32));
			return true;
		case F_INT8RECV:
			if (value->length != sizeof(n64))
				return false;
			memcpy(&n64, value->data, sizeof(n64));
			*datum = Int64GetDatum((int64) pg_ntoh64(n64));
			return true;
		case F_TEXTRECV:
			(void) pg_verify_mbstr(GetDatabaseEncoding(), (const char *) value->data,
								   (int) value->length, false);
			*datum = PointerGetDatum(
				cstring_to_text_with_len((const char *) value->data, (int) value->length));
			return true;
		default:
			return false;
	}
}
