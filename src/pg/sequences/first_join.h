/*
 * first_join.h
 *	  Divides the sequences of a group of one before it gets a second member.
 */
#ifndef RP_SEQUENCES_FIRST_JOIN_H
#define RP_SEQUENCES_FIRST_JOIN_H

#include "postgres.h"

/*
 * If this node is the only member, divide its sequences. This commits, so it needs a nonatomic SPI
 * connection. ERROR if a transaction keeps a sequence in use.
 */
void rp_first_join_prepare(void);
/* Divide those that were created since. Call this in the transaction of the admission. */
void rp_first_join_complete(void);

#endif /* RP_SEQUENCES_FIRST_JOIN_H */
