/*
 * raises.h
 *	  Lets all nodes skip the values that setval() has skipped on one.
 */
#ifndef RP_SCHEMA_SEND_RAISES_H
#define RP_SCHEMA_SEND_RAISES_H

#include "postgres.h"

/*
 * Return whether other nodes have a sequence. If so, ERROR unless this node accepts writes. Call
 * this before setval(), which no rollback undoes.
 */
bool rp_raise_prepare(Oid sequence);
/*
 * Send a command that advances a sequence past `value` on the other nodes, unless it is further
 * there already. Call this when setval() has raised the sequence on this node.
 */
void rp_raise_note(Oid sequence, int64 value);
/* Send what repeated calls of rp_raise_note() have left. Call this before a commit. */
void rp_raises_send(void);
/* Call this at the end of a transaction. */
void rp_raises_reset(void);

#endif /* RP_SCHEMA_SEND_RAISES_H */
