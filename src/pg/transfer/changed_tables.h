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
 * two columns, schema and name. A final row contains NULL, the total number of changes, and whether
 * the schema has changed. If the final row is missing, the list is incomplete, and the receiver
 * must not use it.
 */
void rp_changed_tables_send(RpCopyAnswer *answer, const P2pVector *after, const P2pVector *upto);

/* SQL: the tables whose rows on this node do not follow from the changes of their keys. */
#define RP_UNCLEAR_TABLES \
	"SELECT oid FROM pg_class WHERE oid IN (SELECT relation FROM replp2p.displaced_rows" \
	" UNION SELECT relation FROM replp2p.doubted_tables" \
	" UNION SELECT relation FROM replp2p.included_tables" \
	" UNION SELECT relation FROM replp2p.owed_values" \
	" UNION SELECT relation FROM replp2p.aside_tables" \
	" UNION SELECT relation FROM replp2p.verified_tables WHERE differences > 0)"

/*
 * Answer with the xid and the stamp of the one transaction in `dot`. The list is empty if `upto` or
 * the logs lack the transaction.
 */
void rp_transaction_send(RpCopyAnswer *answer, const P2pVector *dot, const P2pVector *upto);
/* Answer with a row if that transaction, or a later one of its origin in `upto`, may be void. */
void rp_voids_send(RpCopyAnswer *answer, const P2pVector *dot, const P2pVector *upto);

#endif /* RP_TRANSFER_CHANGED_TABLES_H */
