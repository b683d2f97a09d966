/*
 * sent_image.c
 *	  Reads a row as its origin has sent it, without a local table.
 *
 * The table or a column of the row has been dropped, and perhaps its types as well. So there is no
 * owner as which the checks of domains could run, and types that can contain a domain are not
 * decoded. Their values travel as text, which is all that an image needs.
 *
 * Called by apply/write/lost_rows.c and apply/write/dropped_values.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/row_decode.h"
#include "rows/sent_image.h"
#include "support/attempt.h"
#include "support/hash_table.h"

/* An entry of builtin_types. */
typedef struct BuiltinType
{
	char name[P2P_TYPE_NAME_SIZE];
	Oid type;
} BuiltinType;

/* The argument of value_decode(). */
typedef struct Decoding
{
	const P2pColumn *column;
	const P2pValue *value;
	RpImageColumn *out;
} Decoding;

/* To parse the name of a type takes longer than to decode a value. */
static HTAB *builtin_types = NULL;

static void value_decode(void *arg);
static Oid type_find(const char *name);
static bool can_contain_domain(Oid type);
static void value_keep(const P2pValue *value, RpImageColumn *out);

void
rp_sent_image(const P2pRelation *described, const P2pValue *values, bool key_only,
			  RpRowImage *image)
{
	RpImageColumn *columns = palloc_array(RpImageColumn, Max(described->ncolumns, 1));
	RpOwner before;
	int n = 0;

	for (uint32 i = 0; i < described->ncolumns; i++)
	{
		const P2pColumn *column = &described->columns[i];

		if (!p2p_value_is_sent(&values[i]) || (key_only && (column->flags & P2P_COLUMN_KEY) == 0))
			continue;
		columns[n] = (RpImageColumn) {rp_text_valid(column->name), TEXTOID, .isnull = true};
		if (values[i].kind != P2P_VALUE_NULL &&
			!rp_sent_value_decode(column, &values[i], &columns[n]))
			value_keep(&values[i], &columns[n]);
		n++;
	}
	rp_owner_begin(InvalidOid, &before);
	rp_image_make_whole(columns, n, image);
	rp_owner_end(&before);
}

bool
rp_sent_value_decode(const P2pColumn *column, const P2pValue *value, RpImageColumn *out)
{
	Assert(value->kind == P2P_VALUE_BINARY || value->kind == P2P_VALUE_TEXT);
	out->isnull = true;
	return rp_attempt_catch_lasting(value_decode, &(Decoding) {column, value, out}) && !out->isnull;
}

/* Callback of rp_attempt_catch_lasting(). It leaves a NULL if the type must not be decoded. */
static void
value_decode(void *arg)
{
	const Decoding *decoding = arg;
	Oid type = type_find(decoding->column->type);
	RpOwner before;

	if (!OidIsValid(type) || can_contain_domain(type))
		return;
	rp_owner_begin(InvalidOid, &before);
	decoding->out->value = rp_value_decode(decoding->value, type);
	rp_owner_end(&before);
	decoding->out->type = type;
	decoding->out->isnull = false;
}

/* Return the type of that name, or InvalidOid. */
static Oid
type_find(const char *name)
{
	LOCAL_FCINFO(call, 1);
	BuiltinType key = {0};
	BuiltinType *known;
	Datum type;

	if (builtin_types == NULL)
		builtin_types = rp_hash_make("replp2p built-in types", TopMemoryContext, 16,
									 sizeof(key.name), sizeof(key));
	strlcpy(key.name, name, sizeof(key.name));
	if ((known = hash_search(builtin_types, key.name, HASH_FIND, NULL)) != NULL)
		return known->type;
	InitFunctionCallInfoData(*call, NULL, 1, InvalidOid, NULL, NULL);
	call->args[0] = (NullableDatum) {CStringGetTextDatum(name), false};
	type = to_regtype(call);
	if (call->isnull)
		return InvalidOid;
	if (DatumGetObjectId(type) < FirstNormalObjectId)
	{
		known = hash_search(builtin_types, key.name, HASH_ENTER, NULL);
		known->type = DatumGetObjectId(type);
	}
	return DatumGetObjectId(type);
}

static bool
can_contain_domain(Oid type)
{
	Oid scalar = type_is_array(type) ? get_element_type(type) : type;
	char kind = get_typtype(scalar);

	return scalar >= FirstNormalObjectId && kind != TYPTYPE_BASE && kind != TYPTYPE_ENUM;
}

/* Take a value as it was sent: as text, or else as bytea. */
static void
value_keep(const P2pValue *value, RpImageColumn *out)
{
	bool is_text = value->kind == P2P_VALUE_TEXT &&
				   pg_verifymbstr((const char *) value->data, (int) value->length, true);

	out->type = is_text ? TEXTOID : BYTEAOID;
	out->value = rp_arg_bytes(value->data, value->length).value;
	out->isnull = false;
}
