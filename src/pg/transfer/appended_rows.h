/*
 * appended_rows.h
 *	  Sends the rows that were inserted into a table without a key between two version vectors.
 */
#ifndef RP_TRANSFER_APPENDED_ROWS_H
#define RP_TRANSFER_APPENDED_ROWS_H

#include "postgres.h"

#include "utils/relcache.h"

#include "p2p_vector.h"

#include "link/answer.h"

/* Send all these rows. Send none if anything else has happened to the table, or may have. */
void rp_appended_rows_send(RpCopyAnswer *answer, Relation rel, const P2pVector *after,
						   const P2pVector *upto);

#endif /* RP_TRANSFER_APPENDED_ROWS_H */
