/*
 * like.h
 *	  Lets CREATE TABLE ... LIKE copy the user's definition of an identity column.
 */
#ifndef RP_SEQUENCES_LIKE_H
#define RP_SEQUENCES_LIKE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return the divided definitions that a command may copy: P2pSequence *, in TopTransactionContext.
 */
List *rp_like_sources(const Node *statement);
/* Give the user's definitions to the copies among these relations. */
void rp_like_undivide(const List *sources, const List *relations);

#endif /* RP_SEQUENCES_LIKE_H */
