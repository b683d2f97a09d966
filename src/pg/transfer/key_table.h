/*
 * key_table.h
 *	  Deletes rows of a copied table by their keys, with a temporary table of keys.
 *
 * Call these functions between rp_join_write_begin() and rp_join_write_commit() (join/write.h).
 * There can be one such table at a time.
 */
#ifndef RP_TRANSFER_KEY_TABLE_H
#define RP_TRANSFER_KEY_TABLE_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

#include "transfer/donor_session.h"

/*
 * Create the temporary table of keys, and fill it with the donor's answer to `copy`, a request for
 * keys of rel. `key` has the names of the key columns, quoted and separated by commas. Returns the
 * number of keys.
 */
int64 rp_key_table_fill(RpJoin *join, const P2pCopy *copy, Relation rel, const char *key);
/*
 * The same, for keys from the donor's change logs. Returns -1, and leaves no table, if the donor
 * does not know them all, or if one cannot be stored. Nobody can correct a key whose row is
 * deleted.
 */
int64 rp_key_table_fill_logged(RpJoin *join, const P2pCopy *copy, Relation rel, const char *key);
/*
 * Delete the rows of rel whose keys are in the temporary table from rp_key_table_fill(). If
 * `listed` is false, delete all other rows instead. Returns the number of deleted rows.
 * Values are compared as in a primary key.
 */
uint64 rp_key_table_delete(Relation rel, bool listed);
/* Call `visit` for each key in the temporary table, stored in `row`, a virtual slot of rel. */
void rp_key_table_visit(TupleTableSlot *row, void (*visit)(TupleTableSlot *key, void *arg),
						void *arg);

/* Drop the temporary table that rp_key_table_fill() has created. */
void rp_key_table_drop(void);
/*
 * Delete the rows of rel that meet `condition`, which is a clause "WHERE ...", or "" for all rows.
 * This does not use the temporary table of keys.
 */
void rp_join_rows_clear(Relation rel, const char *condition);
/* Return false if a table has subscribers that could not apply a delete. */
bool rp_join_can_delete(Relation rel);
/* Remove all rows of a table, even if it has no key. The caller must not have the table open. */
void rp_join_table_clear(Oid relid);
/* The same, and then copy all rows of the donor. */
void rp_join_table_replace(RpJoin *join, Oid relid);

/*
 * Bring rel up to date with the donor's snapshot: replace the rows whose keys have changed after
 * the vector `after` with the donor's rows. `key` has the names of the key columns, quoted and
 * separated by commas. Adds the number of replaced keys to *rows. Returns false if the donor cannot
 * determine the changed keys.
 */
bool rp_join_rows_replace(RpJoin *join, const P2pVector *after, const char *key, Relation rel,
						  uint64 *rows);

#endif /* RP_TRANSFER_KEY_TABLE_H */
