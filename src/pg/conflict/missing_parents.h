/*
 * missing_parents.h
 *	  The parents that a displaced row lacks, and how it learns that one has come.
 */
#ifndef RP_CONFLICT_MISSING_PARENTS_H
#define RP_CONFLICT_MISSING_PARENTS_H

#include "postgres.h"

#include "conflict/displaced.h"
#include "rows/foreign_keys.h"

/* The hash that rp_all_parents_watch() uses. That of a value begins with the OID of its key. */
#define RP_ANY_PARENT ((RpKeyHash) {InvalidOid, 1})

typedef struct RpMissingParent
{
	RpForeignKey *key;
	RpKeyValue value;
} RpMissingParent;

/* Each list has RpMissingParent *. */
typedef struct RpMissingParents
{
	List *outer;       /* by keys that are in no cycle of tables */
	List *cyclic;      /* by those that are */
	List *replaceable; /* by keys that allow a stand-in */
	bool is_coming;    /* a transaction that has not ended has written one of them */
} RpMissingParents;

/* Look up the parents of a row. The values point into the row. */
RpMissingParents rp_missing_parents(const RpOpenRelation *open, TupleTableSlot *row);
/* Let the displaced row with this key hash become due when one of its missing parents is stored. */
void rp_missing_parents_watch(Oid relid, RpKeyHash row, const RpMissingParents *missing);
/* Let it become due when any parent of its table is written or removed. */
void rp_all_parents_watch(const RpOpenRelation *open, RpKeyHash row);
/* Make the rows due that wait for a row which was stored, with all its generated columns. */
void rp_parent_stored(const RpOpenRelation *open, TupleTableSlot *row);
/* Make the rows due that rp_all_parents_watch() has registered in the children of a key. */
void rp_parents_changed(const RpForeignKey *key);
/* Return the hash by which a value is watched. */
RpKeyHash rp_parent_hash(const RpForeignKey *key, const RpKeyValue *value);
/* Describe a missing parent for replp2p.displaced_rows. */
RpDisplacer rp_missing_parent_describe(const RpForeignKey *key, const RpKeyValue *value,
									   bool has_stand_in);
/* Return a list of OIDs that changes if the keys of a table may judge its rows in another way. */
List *rp_parents_signature(const RpOpenRelation *open);

#endif /* RP_CONFLICT_MISSING_PARENTS_H */
