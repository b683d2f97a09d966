/*
 * sequences.h
 *	  Lets the sequences of a table continue after the rows that it has received.
 */
#ifndef RP_FEEDS_SEQUENCES_H
#define RP_FEEDS_SEQUENCES_H

#include "postgres.h"

#include "feeds/table.h"

/*
 * Call this before a partner's feed of a table ends or is replaced, with the schema lock. It does
 * nothing unless the table is received from that partner.
 */
void rp_feed_sequences_continue(Oid table, const char *partner);
/* WARNING if a sequence can give the receiver's own rows the keys of received ones. */
void rp_feed_sequences_warn(const RpFeedTable *table);

#endif /* RP_FEEDS_SEQUENCES_H */
