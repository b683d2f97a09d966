/*
 * key_hash.c
 *	  The hash that stands for the key of a row on this node.
 *
 * Tombstones, key sets and displaced rows are found by this hash alone. So a collision would lose a
 * change. The hash functions of the types do not suffice: that of bigint folds a value to 32 bits,
 * and that of numeric ignores the sign.
 *
 * So a key is brought into a canonical form, which equal keys share, and no others. The result is
 * the 128-bit SipHash of that form. All integers have the same form, and so do all strings.
 *
 * Only the hash function knows which values are equal for a type like hstore, or under a
 * nondeterministic collation. The form of such a value is its hash with several seeds. If there is
 * no hash function either, the form is its text. Equal values can differ in that, so
 * schema/send/key_types.c refuses most such keys.
 */
#include "postgres.h"

#include <math.h>

#include "access/nbtree.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/float.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/timestamp.h"
#include "utils/typcache.h"
#include "utils/uuid.h"

#include "p2p_crypto.h"
#include "p2p_mix.h"

#include "rows/key_hash.h"
#include "server/compat_values.h"
#include "values/datum_text.h"

/* The server's hash is not cryptographic. A collision for two seeds can be found in seconds. */
#define SEEDS 8

/* A hash in progress. The hash of each full block is the key for the next one. */
typedef struct Digest
{
	uint8 key[P2P_SHORT_HASH_SIZE];
	size_t used; /* of the block, which is never left full */
	char block[256];
} Digest;

static void value_add(Digest *digest, Oid type, Oid collation, Datum value);

static void
block_end(Digest *digest)
{
	uint8 hash[P2P_SHORT_HASH_SIZE];

	p2p_short_hash(digest->key, digest->block, digest->used, hash);
	memcpy(digest->key, hash, sizeof(hash));
	digest->used = 0;
}

static inline void
bytes_add(Digest *digest, const void *bytes, size_t length)
{
	const char *next = bytes;
	size_t room;

	while (unlikely(length >= (room = sizeof(digest->block) - digest->used)))
	{
		memcpy(digest->block + digest->used, next, room);
		digest->used += room;
		block_end(digest);
		next += room;
		length -= room;
	}
	memcpy(digest->block + digest->used, next, length);
	digest->used += length;
}

static inline void
integer_add(Digest *digest, int64 number)
{
	bytes_add(digest, &number, sizeof(number));
}

static void
string_add(Digest *digest, const char *bytes, size_t length)
{
	integer_add(digest, (int64) length);
	bytes_add(digest, bytes, length);
}

/*
 * Scalars
 */

static void
varlena_add(Digest *digest, Datum value, bool is_padded)
{
	struct varlena *plain = PG_DETOAST_DATUM_PACKED(value);
	int length = VARSIZE_ANY_EXHDR(plain);

	string_add(digest, VARDATA_ANY(plain),
			   is_padded ? bpchartruelen(VARDATA_ANY(plain), length) : length);
	if ((Pointer) plain != DatumGetPointer(value))
		pfree(plain);
}

static void
float_add(Digest *digest, float8 number)
{
	number = isnan(number) ? get_float8_nan() : number == 0 ? 0 : number;
	bytes_add(digest, &number, sizeof(number));
}

/* The binary format has the number of digits, the weight, the sign, the scale, and the digits. */
static void
decimal_add(Digest *digest, Datum value)
{
	bytea *sent = DatumGetByteaP(DirectFunctionCall1(numeric_send, value));

	memset(VARDATA(sent) + 3 * sizeof(int16), 0, sizeof(int16));
	bytes_add(digest, VARDATA(sent), VARSIZE(sent) - VARHDRSZ);
	pfree(sent);
}

/* The server compares intervals as if each month had 30 days of 24 hours. */
static void
interval_add(Digest *digest, const Interval *span)
{
	int64 days = (int64) span->month * DAYS_PER_MONTH + span->day + span->time / USECS_PER_DAY;
	int64 rest_us = span->time % USECS_PER_DAY;

	integer_add(digest, rest_us < 0 ? days - 1 : days);
	integer_add(digest, rest_us < 0 ? rest_us + USECS_PER_DAY : rest_us);
}

/* Return whether the operator class of a type says that equal values have equal bytes. */
static bool
has_equal_images(const TypeCacheEntry *type, Oid collation)
{
	Oid input = type->btree_opintype;
	Oid function = get_opfamily_proc(type->btree_opf, input, input, BTEQUALIMAGE_PROC);

	return OidIsValid(function) &&
		   DatumGetBool(OidFunctionCall1Coll(function, collation, ObjectIdGetDatum(input)));
}

static void
image_add(Digest *digest, const TypeCacheEntry *type, Datum value)
{
	if (type->typbyval) /* the unused bits of a Datum are undefined */
		integer_add(digest, (int64) ((uint64) value << (64 - BITS_PER_BYTE * type->typlen)));
	else if (type->type_id == NAMEOID || type->typlen == -2)
		string_add(digest, DatumGetCString(value), strlen(DatumGetCString(value)));
	else if (type->typlen > 0)
		bytes_add(digest, DatumGetPointer(value), type->typlen);
	else
		varlena_add(digest, value, type->type_id == BPCHAROID);
}

/* Return whether a type is citext, which compares the lower case of the default collation. */
static bool
is_citext(const TypeCacheEntry *type)
{
	const char *name = get_func_name(type->hash_extended_proc);

	return name != NULL && strcmp(name, "citext_hash_extended") == 0;
}

static void
opaque_add(Digest *digest, TypeCacheEntry *type, Oid collation, Datum value)
{
	if (!OidIsValid(type->hash_extended_proc))
	{
		const char *text = rp_datum_text(type->type_id, value);

		string_add(digest, text, strlen(text));
	}
	else if (is_citext(type))
		varlena_add(digest, DirectFunctionCall1Coll(lower, DEFAULT_COLLATION_OID, value), false);
	else
	{
		for (uint64 i = 1; i <= SEEDS; i++)
			integer_add(digest,
						DatumGetInt64(FunctionCall2Coll(&type->hash_extended_proc_finfo, collation,
														value, UInt64GetDatum(p2p_mix(i)))));
	}
}

/*
 * Containers
 */

static void
array_add(Digest *digest, ArrayType *array, Oid collation)
{
	ArrayIterator elements = array_create_iterator(array, 0, NULL);
	Datum element;
	bool isnull;

	integer_add(digest, ARR_NDIM(array));
	bytes_add(digest, ARR_DIMS(array), ARR_NDIM(array) * sizeof(int));
	bytes_add(digest, ARR_LBOUND(array), ARR_NDIM(array) * sizeof(int));
	while (array_iterate(elements, &element, &isnull))
	{
		bytes_add(digest, &isnull, sizeof(isnull));
		if (!isnull)
			value_add(digest, ARR_ELEMTYPE(array), collation, element);
	}
	array_free_iterator(elements);
}

/* A NULL adds nothing, so a new attribute of the type changes no hash. */
static void
record_add(Digest *digest, Oid type, Datum value)
{
	HeapTupleData tuple = {.t_data = rp_composite_copy(value)};
	TupleDesc desc = lookup_rowtype_tupdesc(type, -1);

	tuple.t_len = HeapTupleHeaderGetDatumLength(tuple.t_data);
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		bool isnull;
		Datum field = rp_tuple_column(&tuple, i + 1, desc, &isnull);

		if (isnull || att->attisdropped)
			continue;
		integer_add(digest, i);
		value_add(digest, att->atttypid, att->attcollation, field);
	}
	integer_add(digest, -1);
	ReleaseTupleDesc(desc);
}

static void
range_add(Digest *digest, TypeCacheEntry *type, const RangeType *range)
{
	RangeBound bounds[2];
	bool is_empty;

	range_deserialize(type, range, &bounds[0], &bounds[1], &is_empty);
	integer_add(digest, range_get_flags(range));
	for (size_t i = 0; i < lengthof(bounds) && !is_empty; i++)
	{
		if (!bounds[i].infinite)
			value_add(digest, type->rngelemtype->type_id, type->rng_collation, bounds[i].val);
	}
}

static void
multirange_add(Digest *digest, TypeCacheEntry *range_type, const MultirangeType *ranges)
{
	integer_add(digest, ranges->rangeCount);
	for (uint32 i = 0; i < ranges->rangeCount; i++)
		range_add(digest, range_type, multirange_get_range(range_type, ranges, (int) i));
}

static void
jsonb_add(Digest *digest, Jsonb *jsonb)
{
	JsonbIterator *items = JsonbIteratorInit(&jsonb->root);
	JsonbIteratorToken token;
	JsonbValue item;

	integer_add(digest, JB_ROOT_IS_SCALAR(jsonb));
	while ((token = JsonbIteratorNext(&items, &item, false)) != WJB_DONE)
	{
		integer_add(digest, token);
		if (token != WJB_KEY && token != WJB_VALUE && token != WJB_ELEM)
			continue;
		integer_add(digest, item.type);
		if (item.type == jbvString)
			string_add(digest, item.val.string.val, item.val.string.len);
		else if (item.type == jbvNumeric)
			decimal_add(digest, NumericGetDatum(item.val.numeric));
		else if (item.type == jbvBool)
			integer_add(digest, item.val.boolean);
	}
}

/*
 * Any value
 */

/* Add a value whose form follows from the catalogs. */
static void
described_add(Digest *digest, Oid type_id, Oid collation, Datum value)
{
	TypeCacheEntry *type =
		lookup_type_cache(type_id, TYPECACHE_BTREE_OPFAMILY | TYPECACHE_HASH_EXTENDED_PROC_FINFO |
									   TYPECACHE_DOMAIN_BASE_INFO | TYPECACHE_RANGE_INFO |
									   TYPECACHE_MULTIRANGE_INFO);

	check_stack_depth();
	if (type->typtype == TYPTYPE_DOMAIN)
		value_add(digest, type->domainBaseType, collation, value);
	else if (type->typtype == TYPTYPE_COMPOSITE)
		record_add(digest, type_id, value);
	else if (type->typtype == TYPTYPE_RANGE)
		range_add(digest, type, DatumGetRangeTypeP(value));
	else if (type->typtype == TYPTYPE_MULTIRANGE)
		multirange_add(digest, type->rngtype, DatumGetMultirangeTypeP(value));
	else if (type->btree_opintype == ANYARRAYOID)
		array_add(digest, DatumGetArrayTypeP(value), collation);
	else if (has_equal_images(type, collation))
		image_add(digest, type, value);
	else
		opaque_add(digest, type, collation, value);
}

/* Add the canonical form of a value that is not NULL. The most common keys need no catalog. */
static void
value_add(Digest *digest, Oid type, Oid collation, Datum value)
{
	if (type == INT4OID)
		integer_add(digest, DatumGetInt32(value));
	else if (type == INT8OID || type == TIMESTAMPOID || type == TIMESTAMPTZOID)
		integer_add(digest, DatumGetInt64(value));
	else if (type == INT2OID)
		integer_add(digest, DatumGetInt16(value));
	else if (type == UUIDOID)
		bytes_add(digest, DatumGetPointer(value), UUID_LEN);
	else if ((type == TEXTOID || type == VARCHAROID) && collation == DEFAULT_COLLATION_OID)
		varlena_add(digest, value, false);
	else if (type == FLOAT4OID || type == FLOAT8OID)
		float_add(digest, type == FLOAT4OID ? DatumGetFloat4(value) : DatumGetFloat8(value));
	else if (type == NUMERICOID)
		decimal_add(digest, value);
	else if (type == INTERVALOID)
		interval_add(digest, DatumGetIntervalP(value));
	else if (type == JSONBOID)
		jsonb_add(digest, DatumGetJsonbP(value));
	else
		described_add(digest, type, collation, value);
}

/* Return the place in the key of its first attribute after `attno`, or -1. */
static int
column_after(const RpRelationMap *map, int attno)
{
	int next = -1;

	for (int k = 0; k < map->nkeys; k++)
	{
		if (map->key_attnos[k] > attno && (next < 0 || map->key_attnos[k] < map->key_attnos[next]))
			next = k;
	}
	return next;
}

/*
 * A table can have had another key, with equal values in other columns. That gives another hash.
 * Another order of the same columns does not.
 */
RpKeyHash
rp_key_hash(RpRelationMap *map, TupleTableSlot *slot)
{
	Digest digest;
	RpKeyHash hash;

	memset(&digest, 0, offsetof(Digest, block));
	bytes_add(&digest, &map->relid, sizeof(map->relid));
	for (int k = column_after(map, -1); k >= 0; k = column_after(map, map->key_attnos[k]))
	{
		bool isnull;
		Datum value = slot_getattr(slot, map->key_attnos[k] + 1, &isnull);
		int16 column = (int16) (2 * map->key_attnos[k] + isnull);

		bytes_add(&digest, &column, sizeof(column));
		if (!isnull)
			value_add(&digest, map->key_types[k], map->key_collation[k], value);
	}
	block_end(&digest);
	memcpy(&hash, digest.key, sizeof(hash));
	return hash;
}
