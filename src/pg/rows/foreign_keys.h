/*
 * foreign_keys.h
 *	  The foreign keys of a table, as the workers that write rows need them.
 */
#ifndef RP_ROWS_FOREIGN_KEYS_H
#define RP_ROWS_FOREIGN_KEYS_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "fmgr.h"
#include "utils/relcache.h"

/* Each node builds this table from the rows of RP_SENT_EXEMPTIONS. */
#define RP_EXEMPTIONS "exemptions"

/* The two tables of a foreign key. A row of the child references a row of the parent. */
typedef enum RpSide
{
	RP_PARENT,
	RP_CHILD,
	RP_SIDES
} RpSide;

/* What apply does about a row whose parent is missing: an orphan. */
typedef enum RpEnforcement
{
	RP_KEY_IGNORED,  /* the key is NOT VALID, exempt or switched off, or a table is local */
	RP_KEY_REPORTED, /* a table has no key, so no row can be displaced: health() names the key */
	RP_KEY_ENFORCED  /* the orphan is displaced */
} RpEnforcement;

/* One column of one side. */
typedef struct RpKeyColumn
{
	NameData name;
	Oid type;  /* in which its values are compared */
	Oid equal; /* the operator for two of them */
	int16 length;
	bool is_by_value;
	FmgrInfo cast; /* from the type of the column; fn_oid is InvalidOid if none is needed */
	FmgrInfo hash; /* likewise if the type has none */
	FmgrInfo same; /* the function of `equal` */
} RpKeyColumn;

/* A constraint. That of a partitioned table stands for those of its partitions, too. */
typedef struct RpForeignKey
{
	Oid oid;
	NameData name;
	int n; /* columns */
	Oid tables[RP_SIDES];
	List *leaves[RP_SIDES]; /* OIDs of the tables that have the rows */
	RpKeyColumn *columns[RP_SIDES];
	FmgrInfo *references; /* for each column: a parent's value = a child's value */
	Oid *collations;
	RpEnforcement enforcement;
	bool is_covered; /* it is between replicated tables, and its values can be compared */
	bool is_valid;
	bool can_be_enforced; /* as soon as it is valid */
	/* a value can leave the parent only with the key of its row, and no partitions are involved */
	bool references_key;
	Bitmapset *set_null; /* the columns of ON DELETE SET NULL; see rp_stand_in_columns() */
	bool knows_set_null;
	int cycle; /* cache of rp_foreign_key_is_cyclic() */
} RpForeignKey;

/* A foreign key, as one table that has rows takes part in it. */
typedef struct RpKeyEnd
{
	RpForeignKey *key;
	RpSide side;
	AttrNumber attnos[INDEX_MAX_KEYS];
} RpKeyEnd;

/* The values that a row has in the columns of a foreign key. None is NULL. */
typedef struct RpKeyValue
{
	RpSide side; /* gives their types */
	Datum values[INDEX_MAX_KEYS];
} RpKeyValue;

/*
 * Return the RpKeyEnd of a table; two for a key that references its own table. Like all that this
 * file returns, they are valid until the transaction ends.
 */
List *rp_key_ends(Relation rel);
/* Return the end of a key in one of its leaves. */
RpKeyEnd rp_key_end(RpForeignKey *key, RpSide side, Oid leaf);
/* Return whether the group enforces foreign keys: all members are of release 0.3.0 or later. */
bool rp_foreign_keys_are_on(void);
/* Return a foreign key by its OID, or NULL if it was dropped. */
RpForeignKey *rp_foreign_key(Oid constraint);
/* Return the foreign keys of and to a table and its partitions, or all for InvalidOid. */
List *rp_foreign_keys(Oid table);
/*
 * Return the columns of a key, from 0, that are NULL in a stand-in (conflict/stand_ins.c). Return
 * NULL unless the key has ON DELETE SET NULL, and these columns are nullable, and in no other
 * constraint, unique index, partition key or generated column.
 */
const Bitmapset *rp_stand_in_columns(RpForeignKey *key);
/* Return whether enforced keys without stand-ins lead from the parent back to the child. */
bool rp_foreign_key_is_cyclic(RpForeignKey *key);
/* Return a number that changes whenever any of the above may have changed. Reads no catalog. */
uint64 rp_foreign_keys_generation(void);

/* Set *value from a row of the end's table. Return false if one of the columns is NULL. */
bool rp_key_value(const RpKeyEnd *end, TupleTableSlot *row, RpKeyValue *value);
bool rp_key_values_match(const RpForeignKey *key, const RpKeyValue *a, const RpKeyValue *b);
/* Values that match have the same hash. */
uint32 rp_key_value_hash(const RpForeignKey *key, const RpKeyValue *value);

#endif /* RP_ROWS_FOREIGN_KEYS_H */
