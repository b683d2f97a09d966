/*
 * writable_label.h
 *	  The label of tables that each node can write although the group has a leader.
 */
#ifndef RP_TABLES_WRITABLE_LABEL_H
#define RP_TABLES_WRITABLE_LABEL_H

#include "postgres.h"

#define RP_WRITABLE_PROVIDER "replp2p_writable"

/* Return whether a table is writable anywhere. */
bool rp_is_writable_anywhere(Oid table);
/*
 * Call this before a table gets a label that makes it writable anywhere. On a leader, it waits for
 * the table's writers: they may have omitted large values (guard/unchanged_values.c).
 */
void rp_writable_label_prepare(Oid table);

#endif /* RP_TABLES_WRITABLE_LABEL_H */
