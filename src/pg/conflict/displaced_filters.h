/*
 * displaced_filters.h
 *	  Which tables and keys have displaced rows, according to the filters in apply's memory.
 *	  Included by displaced.h.
 */
#ifndef RP_DISPLACED_FILTERS_H
#define RP_DISPLACED_FILTERS_H

#include "node/progress/progress.h"
#include "rows/relation.h"

/*
 * Note in memory that the key with this hash has a displaced row in table relid. Also mark the
 * table as rp_displaced_touch() does.
 */
void rp_displaced_filters_add(Oid relid, RpKeyHash hash);
/* Return whether the table may have displaced rows. Reads memory only. */
bool rp_displaced_may_be_in_table(Oid relid);
/* Return whether the key with this hash may have a displaced row. Reads memory only. */
bool rp_displaced_may_have_key(RpKeyHash hash);
/* Return whether it is certain that no table has displaced rows. */
bool rp_displaced_is_empty(void);
/* Return whether rp_displaced_is_dirty() is true for any table. */
bool rp_displaced_any_dirty(void);
/*
 * Mark a table as changed ("dirty"), so that apply checks whether its displaced rows can return.
 * Does nothing if the table has no displaced rows.
 */
void rp_displaced_touch(Oid relid);
/* Return the oids of the tables that may have displaced rows, in CurrentMemoryContext. */
List *rp_displaced_tables(void);
/*
 * Return whether a table has changed since apply last checked whether its displaced rows can
 * return.
 */
bool rp_displaced_is_dirty(Oid relid);
/* Set or clear the flag of rp_displaced_is_dirty(), if the table may have displaced rows. */
void rp_displaced_set_dirty(Oid relid, bool dirty);
/*
 * Note in memory that a table has no displaced rows any more. Call after the commit of the
 * transaction that found none left.
 */
void rp_displaced_table_done(Oid relid);

#endif /* RP_DISPLACED_FILTERS_H */
