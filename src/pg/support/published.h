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
 * Hint for errors about data that a member sends only if the member is damaged, modified by hand,
 * or hostile. This node cannot distinguish these cases.
 */
#define RP_SENDER_HINT \
	"If nothing else explains it, the node that sent this does not follow the protocol: see its " \
	"server log. To continue without the change, call replp2p.skip_failed()."

/*
 * Check a row that has arrived in the changes of the origin `stream`. Returns NULL if the row may
 * be stored, or else the reason as a sentence. The row's author must be that origin. Its serial
 * must be greater than all serials of this author in `log`, a table of schema replp2p. Otherwise a
 * member could impersonate another member, or replay its own earlier rows.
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
