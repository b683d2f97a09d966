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
 * The SQLSTATE for a change that is refused because no member may send it. An operator may skip the
 * change, even in a table of the extension, because every other node refuses it too.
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
 * Check a received row for a replicated table of the extension, replp2p.<log>. Returns NULL if the
 * row may be stored, or else the reason as a sentence.
 *
 * The row's `author` must equal `stream`, the origin in whose changes the row has arrived. The
 * row's `serial` must be greater than all serials of this author in the table. Otherwise a member
 * could impersonate another member, or replay its own earlier rows.
 */
const char *rp_published_refusal(const char *log, const P2pOrigin *author, int64 serial,
								 const P2pOrigin *stream);
/*
 * Return a column of a row that another member has sent. The first column is 1. Raises an ERROR
 * (RP_REFUSED_CHANGE) if the value is NULL.
 */
Datum rp_published_column(TupleTableSlot *slot, int column);
/*
 * Copy a bytea column of a received row to `out`. Raises an ERROR (RP_REFUSED_CHANGE) unless the
 * value has exactly `length` bytes.
 */
void rp_published_bytes(TupleTableSlot *slot, int column, void *out, size_t length);
/*
 * Copy a text column of a received row to `out` as a C string. Raises an ERROR (RP_REFUSED_CHANGE)
 * unless the value is shorter than `size` bytes.
 */
void rp_published_text(TupleTableSlot *slot, int column, char *out, size_t size);

#endif /* RP_PUBLISHED_H */
