/*
 * receive_table.h
 *	  Inserts the rows that a donor sends into a table.
 */
#ifndef RP_TRANSFER_RECEIVE_TABLE_H
#define RP_TRANSFER_RECEIVE_TABLE_H

#include "postgres.h"

#include "utils/relcache.h"

#include "transfer/donor_session.h"

/*
 * Initialize *copy as a request of the kind `what` for the donor's table with the same name as rel.
 */
void rp_join_request(P2pCopy *copy, P2pCopyWhat what, Relation rel);
/*
 * Send the request `copy` to the donor, and insert the rows of the answer into rel. Returns the
 * number of rows.
 */
int64 rp_join_copy_rows(RpJoin *join, const P2pCopy *copy, Relation rel);

#endif /* RP_TRANSFER_RECEIVE_TABLE_H */
