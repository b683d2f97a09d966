/*
 * spill_table.h
 *	  A hash table in a spill (spill.h). The server's tables cannot be used for that: they never
 *	  free the memory of an entry.
 */
#ifndef RP_SUPPORT_SPILL_TABLE_H
#define RP_SUPPORT_SPILL_TABLE_H

#include "support/spill.h"

/*
 * The caller sets the first three fields, and the others to zero. An entry begins with its key.
 * Keys are compared byte by byte, so their padding must be zero.
 */
typedef struct RpSpillTable
{
	RpSpill *spill;
	Size key_size;
	Size entry_size;
	uint64 count;
	uint64 nbuckets; /* 0 or a power of two */
	struct RpSpillLink **buckets;
} RpSpillTable;

/* Return the entry of a key, or NULL. */
void *rp_spill_table_find(const RpSpillTable *table, const void *key);
/* Return a new entry for a key that has none. It is zero after the key. */
void *rp_spill_table_add(RpSpillTable *table, const void *key);
/* Free an entry. */
void rp_spill_table_remove(RpSpillTable *table, void *entry);
/* Return the entry after `entry` in some order, the first one for NULL, or NULL after the last. */
void *rp_spill_table_next(const RpSpillTable *table, const void *entry);

/* Move an entry if rp_spill_should_move() says so, and return it. Nothing else moves an entry. */
void *rp_spill_table_settle(RpSpillTable *table, void *entry);
/* Free the buckets that are too many after entries were removed. */
void rp_spill_table_shrink(RpSpillTable *table);

#endif /* RP_SUPPORT_SPILL_TABLE_H */
