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
 * Send a list of the changed tables with two columns, schema and name. The last row has NULL and
 * the number of all changes.
 *
 * If that row is missing, the list is incomplete and must not be used.
 */
void rp_changed_tables_send(RpCopyAnswer *answer, const P2pVector *after, const P2pVector *upto);

#endif /* RP_TRANSFER_CHANGED_TABLES_H */
