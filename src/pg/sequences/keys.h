/*
 * keys.h
 *	  Fits existing sequences to the keys and defaults that a transaction has added.
 */
#ifndef RP_SEQUENCES_KEYS_H
#define RP_SEQUENCES_KEYS_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"

/* Return the relations that belong to a column, or that its default names. Most are sequences. */
List *rp_column_sequences(Oid table, AttrNumber number);

/* Note a new index or default. Called by the object access hook. */
void rp_keys_note(Oid class_id, Oid object_id, int sub_id);
/* Call this before a commit. is_sent: a client's transaction sends schema changes. */
void rp_keys_commit(bool is_sent);
/* Call this at the end of a transaction. */
void rp_keys_reset(void);

#endif /* RP_SEQUENCES_KEYS_H */
