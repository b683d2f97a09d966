/*
 * send_rows.h
 *	  Sends rows of one table to a joining node, as the current snapshot sees them.
 */
#ifndef RP_TRANSFER_SEND_ROWS_H
#define RP_TRANSFER_SEND_ROWS_H

#include "postgres.h"

#include "p2p_copy.h"

#include "link/answer.h"

/*
 * Write the rows or keys of one table into `answer`, as the request `copy` specifies. `upto` is the
 * vector of the current snapshot. ERROR if a joining node may not copy the table.
 */
void rp_copy_rows(RpCopyAnswer *answer, const P2pCopy *copy, const P2pVector *upto);

#endif /* RP_TRANSFER_SEND_ROWS_H */
