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

#include "utils/relcache.h"

#include "transfer/donor_session.h"

/*
 * Send a request for keys of rel, and create the temporary table with the answer. key: the names of
 * the key columns, quoted and separated by commas. Returns the number of keys.
 */
int64 rp_key_table_fill(RpJoin *join, const P2pCopy *copy, Relation rel, const char *key);
/*
 * Return whether the table of keys has a row of NULLs, which means that the donor could not
 * determine all keys.
 */
bool rp_key_table_is_unclear(void);
/*
 * Delete the rows of rel that have one of these keys. If listed is false, delete all other rows
 * instead. Returns their number.
 */
uint64 rp_key_table_delete(Relation rel, bool listed);
void rp_key_table_drop(void);
/*
 * Delete the rows of rel that meet a condition: "WHERE ...", or "" for all. Needs no table of keys.
 */
void rp_join_rows_clear(Relation rel, const char *condition);
/* Remove all rows of a table, also if it has no key. The caller must not have the table open. */
void rp_join_table_clear(Oid relid);

/*
 * Replace the rows whose keys have changed after a vector with the donor's rows. Returns false if
 * the changes cannot be described by keys. key: as for rp_key_table_fill(). Adds the number of
 * replaced keys to *rows.
 */
bool rp_join_rows_replace(RpJoin *join, const P2pVector *after, const char *key, Relation rel,
						  uint64 *rows);

#endif /* RP_TRANSFER_KEY_TABLE_H */
