/*
 * row_hash.c
 *	  Hashes of rows that are the same on every node.
 *
 * Each column has its own hash key, derived from the seed and its name. The hash of a row is the
 * sum of the keyed hashes of its values; a NULL adds nothing. A value is hashed in the form in
 * which capture sends it: in binary if that means the same on every server, otherwise as text.
 *
 * That sum is hashed again, because the hashes of rows are added up, too. Otherwise two rows could
 * swap a value unnoticed.
 *
 * Hashing calls only the output and send functions of types, which only a superuser can define.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "p2p_crypto.h"
#include "p2p_mix.h"

#include "rows/row_body.h"
#include "rows/row_hash.h"
#include "server/compat_values.h"
#include "support/random.h"
#include "tables/replica_identity.h"
#include "values/datum_text.h"

typedef enum ValueForm
{
	FORM_NUMBER, /* passed by value */
	FORM_BYTES,  /* its bytes are what the type sends */
	FORM_BINARY, /* by the type's send function */
	FORM_TEXT
} ValueForm;

typedef struct HashedColumn
{
	int index; /* in the slot, from 0 */
	const char *name;
	bool is_key;
	bool is_generated;
	int16 length; /* of a number */
	ValueForm form;
	bool is_array;
	bool is_xml;
	FmgrInfo output;
	uint8 key[P2P_SHORT_HASH_SIZE];
} HashedColumn;

struct RpRowHasher
{
	TupleDesc desc;
	bool has_key;
	int ncolumns;
	HashedColumn *columns;
	MemoryContext values; /* reset after each row */
};

/* Choose the form of a column's values. */
static void
column_prepare(HashedColumn *column, Form_pg_attribute att)
{
	Oid type = getBaseType(att->atttypid);
	Oid function;
	bool varlena;

	column->is_array = OidIsValid(get_element_type(type));
	column->is_xml = type == XMLOID;
	if (!rp_type_is_portable(type))
	{
		column->form = FORM_TEXT;
		getTypeOutputInfo(att->atttypid, &function, &varlena);
	}
	else
	{
		getTypeBinaryOutputInfo(type, &function, &varlena);
		if (att->attbyval)
			column->form = FORM_NUMBER;
		else if (function == F_TEXTSEND || function == F_VARCHARSEND || function == F_BPCHARSEND ||
				 function == F_BYTEASEND)
			column->form = FORM_BYTES;
		else
			column->form = FORM_BINARY;
	}
	fmgr_info(function, &column->output);
}

/* key: attribute numbers. map: leave out the columns that its changes lack; NULL: none. */
static RpRowHasher *
hasher_make(TupleDesc desc, const Bitmapset *key, const RpRelationMap *map, const uint8 *seed)
{
	RpRowHasher *hasher = palloc0_object(RpRowHasher);

	hasher->has_key = !bms_is_empty(key);
	hasher->desc = desc;
	hasher->columns = palloc0_array(HashedColumn, desc->natts);
	hasher->values =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p hashed row", ALLOCSET_DEFAULT_SIZES);
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		HashedColumn *column = &hasher->columns[hasher->ncolumns];

		if (!rp_column_is_stored(desc, i) || (map && !rp_map_has_column(map, i)))
			continue;
		column->index = i;
		column->name = NameStr(att->attname);
		column->is_generated = att->attgenerated != '\0';
		column->is_key = !column->is_generated && (!hasher->has_key || bms_is_member(i + 1, key));
		column->length = att->attlen;
		column_prepare(column, att);
		p2p_short_hash(seed, NameStr(att->attname), strlen(NameStr(att->attname)), column->key);
		hasher->ncolumns++;
	}
	return hasher;
}

RpRowHasher *
rp_row_hasher(Relation rel, const uint8 *seed)
{
	return hasher_make(RelationGetDescr(rel), rp_relation_key(rel), NULL, seed);
}

/*
 * Hash a value as it is sent, apart from what sending changes. The binary form of an array says
 * whether it has room for nulls, which is lost if it has none. The text of xml loses a newline at
 * its beginning.
 */
static void
sent_hash(const HashedColumn *column, const void *sent, size_t length,
		  uint8 hash[P2P_SHORT_HASH_SIZE])
{
	const char *bytes = sent;
	const size_t has_nulls = 2 * sizeof(int32) - 1;

	if (column->is_array && column->form == FORM_BINARY && length > has_nulls &&
		bytes[has_nulls] != 0)
	{
		char *copy = memcpy(palloc(length), bytes, length);

		copy[has_nulls] = 0;
		bytes = copy;
	}
	for (; column->is_xml && length > 0 && *bytes == '\n'; length--)
		bytes++;
	p2p_short_hash(column->key, bytes, length, hash);
}

/* Hash a value that is not NULL. */
static void
value_hash(HashedColumn *column, Datum value, uint8 hash[P2P_SHORT_HASH_SIZE])
{
	const void *bytes = NULL;
	size_t length = 0;
	uint8 number[sizeof(uint64)];

	switch (column->form)
	{
		case FORM_NUMBER:
			/* as its type sends it: the highest byte first */
			length = (size_t) column->length;
			for (size_t i = 0; i < length; i++)
				number[i] = (uint8) ((uint64) value >> (8 * (length - 1 - i)));
			bytes = number;
			break;
		case FORM_BYTES:
		{
			struct varlena *plain = PG_DETOAST_DATUM_PACKED(value);

			bytes = VARDATA_ANY(plain);
			length = VARSIZE_ANY_EXHDR(plain);
			break;
		}
		case FORM_BINARY:
		{
			bytea *sent = rp_datum_bytes(&column->output, value);

			bytes = VARDATA(sent);
			length = VARSIZE(sent) - VARHDRSZ;
			break;
		}
		case FORM_TEXT:
			bytes = rp_output_text(&column->output, value);
			length = strlen(bytes);
			break;
	}
	sent_hash(column, bytes, length, hash);
}

/* Read 8 bytes of a hash as a number. */
static uint64
half(const uint8 *hash)
{
	uint64 number = 0;

	for (int i = 0; i < 8; i++)
		number |= (uint64) hash[i] << (8 * i);
	return number;
}

/*
 * Add up the hashes of the key's values, and of all values unless all is NULL. `generated` says
 * whether these include the generated columns.
 */
static void
values_sum(RpRowHasher *hasher, TupleTableSlot *row, uint64 key[2], uint64 *all, bool generated)
{
	MemoryContext old = MemoryContextSwitchTo(hasher->values);

	slot_getallattrs(row);
	for (int i = 0; i < hasher->ncolumns; i++)
	{
		HashedColumn *column = &hasher->columns[i];
		uint8 hash[P2P_SHORT_HASH_SIZE];

		if ((all == NULL && !column->is_key) || (column->is_generated && !generated) ||
			row->tts_isnull[column->index])
			continue;
		value_hash(column, row->tts_values[column->index], hash);
		if (all != NULL)
			*all += half(hash);
		if (column->is_key)
		{
			key[0] += half(hash);
			key[1] += half(hash + 8);
		}
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(hasher->values);
}

static void
key_put(const uint64 sum[2], uint8 key[P2P_COMPARE_KEY_SIZE])
{
	for (int i = 0; i < P2P_COMPARE_KEY_SIZE; i++)
		key[i] = (uint8) (sum[i / 8] >> (8 * (i % 8)));
}

void
rp_row_hash_key(RpRowHasher *hasher, TupleTableSlot *row, uint8 key[P2P_COMPARE_KEY_SIZE])
{
	uint64 sum[2] = {0, 0};

	values_sum(hasher, row, sum, NULL, false);
	key_put(sum, key);
}

RpKeyHash
rp_row_values_hash(RpRelationMap *map, TupleTableSlot *row)
{
	static uint8 seed[P2P_COMPARE_SEED_SIZE];
	static bool seeded = false;
	uint64 sum[2] = {0, 0};

	if (!seeded)
		rp_random(seed, sizeof(seed));
	seeded = true;
	if (map->hasher == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(map->memory);

		map->hasher = hasher_make(map->desc, NULL, map, seed);
		MemoryContextSwitchTo(old);
	}
	values_sum(map->hasher, row, sum, NULL, false);
	return (RpKeyHash) {sum[0], sum[1]};
}

/*
 * Hash the value of a column in a row body. Returns false if it is NULL. A body that is older than
 * the column lacks it.
 */
static bool
body_value_hash(RpRowHasher *hasher, HashedColumn *column, const P2pRelation *relation,
				const P2pValue *values, uint8 hash[P2P_SHORT_HASH_SIZE])
{
	bool isnull;
	Datum missing;

	for (uint32 i = 0; i < relation->ncolumns; i++)
	{
		if (strcmp(column->name, relation->columns[i].name) != 0)
			continue;
		if (values[i].kind != P2P_VALUE_BINARY && values[i].kind != P2P_VALUE_TEXT)
			return false;
		sent_hash(column, values[i].data, values[i].length, hash);
		return true;
	}
	missing = getmissingattr(hasher->desc, column->index + 1, &isnull);
	if (!isnull)
		value_hash(column, missing, hash);
	return !isnull;
}

uint64
rp_row_hash_body(RpRowHasher *hasher, bytea *body, uint8 key[P2P_COMPARE_KEY_SIZE])
{
	MemoryContext old = MemoryContextSwitchTo(hasher->values);
	P2pRelation relation;
	const P2pValue *values = rp_rowbody_read(body, &relation);
	uint64 sum[2] = {0, 0};
	uint64 all = 0;

	for (int i = 0; i < hasher->ncolumns; i++)
	{
		HashedColumn *column = &hasher->columns[i];
		uint8 hash[P2P_SHORT_HASH_SIZE];

		if (column->is_generated || !body_value_hash(hasher, column, &relation, values, hash))
			continue;
		all += half(hash);
		if (column->is_key)
		{
			sum[0] += half(hash);
			sum[1] += half(hash + 8);
		}
	}
	key_put(sum, key);
	MemoryContextSwitchTo(old);
	MemoryContextReset(hasher->values);
	return p2p_mix(all);
}

static uint64
row_hash(RpRowHasher *hasher, TupleTableSlot *row, uint8 key[P2P_COMPARE_KEY_SIZE], bool generated)
{
	uint64 sum[2] = {0, 0};
	uint64 all = 0;

	values_sum(hasher, row, sum, &all, generated);
	key_put(sum, key);
	/* the hashes of equal rows are added up: no multiple of a hash may be 0 */
	return hasher->has_key ? p2p_mix(all) : p2p_mix(all) | 1;
}

uint64
rp_row_hash(RpRowHasher *hasher, TupleTableSlot *row, uint8 key[P2P_COMPARE_KEY_SIZE])
{
	return row_hash(hasher, row, key, false);
}

uint64
rp_row_hash_stored(RpRowHasher *hasher, TupleTableSlot *row, uint8 key[P2P_COMPARE_KEY_SIZE])
{
	return row_hash(hasher, row, key, true);
}
