/*
 * key_hash.h
 *	  The hash that stands for the key of a row on this node.
 */
#ifndef RP_ROWS_KEY_HASH_H
#define RP_ROWS_KEY_HASH_H

#include "postgres.h"

#include "rows/relation.h"

/*
 * Return a hash of the table's OID and the key columns of the row in slot. Two keys have the same
 * hash exactly if they are equal, even if their bytes differ. key_hash.c has the exceptions. It can
 * leave garbage in CurrentMemoryContext. It runs no code of ordinary users.
 */
RpKeyHash rp_key_hash(RpRelationMap *map, TupleTableSlot *slot);

#endif /* RP_ROWS_KEY_HASH_H */
