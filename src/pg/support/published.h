/*
 * published.h
 *	  Reads columns of rows that other members have published in our tables, from the tuple slot
 *	  that apply has. The values are checked, because another node is not trusted.
 */
#ifndef RP_PUBLISHED_H
#define RP_PUBLISHED_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "p2p_types.h"

/*
 * The SQLSTATE of every change that is refused because no member may send it. An operator may skip
 * it, even if it concerns a table of the extension, because every other node refuses it, too.
 */
#define RP_REFUSED_CHANGE ERRCODE_INSUFFICIENT_PRIVILEGE

/*
 * Hint for what a member sends only if it is damaged, changed by hand or hostile. This node cannot
 * tell which.
 */
#define RP_SENDER_HINT \
	"If nothing else explains it, the node that sent this does not follow the protocol: see its " \
	"server log. To continue without the change, call replp2p.skip_failed()."

/*
 * Return why a row that has arrived in a node's stream may not be stored, as a sentence; NULL if it
 * may. Its author must be that node, and its serial greater than all that are stored in this log, a
 * table of schema replp2p. Otherwise a member could speak for another, or repeat what it said.
 */
const char *rp_published_refusal(const char *log, const P2pOrigin *author, int64 serial,
								 const P2pOrigin *stream);
/* Return the value of a column; the first column is 1. ERROR if it is NULL. */
Datum rp_published_column(TupleTableSlot *slot, int column);
/*
 * Copy a bytea of exactly length bytes, or a text of less than size bytes; ERROR if it has another
 * length.
 */
void rp_published_bytes(TupleTableSlot *slot, int column, void *out, size_t length);
void rp_published_text(TupleTableSlot *slot, int column, char *out, size_t size);

#endif /* RP_PUBLISHED_H */
