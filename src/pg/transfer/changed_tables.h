/*
 * changed_tables.h
 *	  Finds the tables that the transactions between two version vectors have changed.
 */
#ifndef RP_TRANSFER_CHANGED_TABLES_H
#define RP_TRANSFER_CHANGED_TABLES_H

#include "postgres.h"

#include "link/answer.h"

#include "p2p_vector.h"

/*
 * Send a list of the tables that were changed between the vectors `after` and `upto`. The list has
 * two columns, schema and name. A final row contains NULL and the total number of changes. If the
 * final row is missing, the list is incomplete, and the receiver must not use it.
 */
void rp_changed_tables_send(RpCopyAnswer *answer, const P2pVector *after, const P2pVector *upto);

#endif /* RP_TRANSFER_CHANGED_TABLES_H */
