/*
 * receive_table.h
 *	  Inserts the rows that a donor sends into a table.
 */
#ifndef RP_TRANSFER_RECEIVE_TABLE_H
#define RP_TRANSFER_RECEIVE_TABLE_H

#include "postgres.h"

#include "utils/relcache.h"

#include "transfer/donor_session.h"

/* Fill in a request for rows of the donor's table with the same name as rel. */
void rp_join_request(P2pCopy *copy, P2pCopyWhat what, Relation rel);
/* Send a request for rows, and insert them into rel. Returns their number. */
int64 rp_join_copy_rows(RpJoin *join, const P2pCopy *copy, Relation rel);

#endif /* RP_TRANSFER_RECEIVE_TABLE_H */
