/*
 * displaced_filters.h
 *	  Which tables and keys have displaced rows, according to the filters in apply's memory.
 *	  Included by displaced.h.
 */
#ifndef RP_DISPLACED_FILTERS_H
#define RP_DISPLACED_FILTERS_H

#include "node/progress.h"
#include "rows/relation.h"

/* Create the filters, when apply starts. */
void rp_displaced_filters_make(void);
/* Add a key and its table, and have the table's displaced rows judged again. */
void rp_displaced_filters_add(Oid relid, RpKeyHash hash);
/* Return whether the table may have displaced rows. Reads memory only. */
bool rp_displaced_in(Oid relid);
/* Return whether the row of this key may be displaced. Reads memory only. */
bool rp_displaced_key(RpKeyHash hash);
/* Return whether it is certain that no table has displaced rows. */
bool rp_displaced_is_empty(void);
/* Return whether the displaced rows of any table must be judged again. */
bool rp_displaced_any_dirty(void);
/* Note that a table has changed: if it has displaced rows, they must be judged again. */
void rp_displaced_touch(Oid relid);
/* Return the oids of the tables that may have displaced rows, in CurrentMemoryContext. */
List *rp_displaced_tables(void);
/* Return or set whether the table's displaced rows must be judged again. */
bool rp_displaced_is_dirty(Oid relid);
void rp_displaced_set_dirty(Oid relid, bool dirty);
/*
 * Take a table out of the filters. Call it after the commit of a transaction that found no
 * displaced row left.
 */
void rp_displaced_table_done(Oid relid);

#endif /* RP_DISPLACED_FILTERS_H */
