/*
 * first_table.h
 *	  Stores what all nodes know about the first ids of each sequence.
 */
#ifndef RP_SEQUENCES_FIRST_TABLE_H
#define RP_SEQUENCES_FIRST_TABLE_H

#include "postgres.h"

#include "p2p_sequence.h"

/* Return the stored facts, or zeros. */
P2pFirstIds rp_first_table_read(Oid relation);
/* Replace them. The caller has locked the sequence as ALTER SEQUENCE does. */
void rp_first_table_store(Oid relation, const P2pFirstIds *first);
/* Forget its first ids and its record. Swap and block stay: nodes return to their ranges. */
void rp_first_table_clear(Oid relation);

/* Keep the facts readable in this transaction, even after DROP EXTENSION. */
void rp_first_table_keep(Oid relation);
/* Call this at the end of a transaction. */
void rp_first_table_reset(void);

#endif /* RP_SEQUENCES_FIRST_TABLE_H */
