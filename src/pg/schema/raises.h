/*
 * raises.h
 *	  Lets all nodes skip the values that setval() has skipped on one.
 */
#ifndef RP_SCHEMA_RAISES_H
#define RP_SCHEMA_RAISES_H

#include "postgres.h"

#include "schema/line.h"

/*
 * Send a command that advances a sequence past `value` on the other nodes, unless it is further
 * there already. Call this when setval() has raised the sequence on this node.
 */
void rp_raise_note(Oid sequence, int64 value);
/* Send what repeated calls of rp_raise_note() have left. Call this before a commit. */
void rp_raises_send(void);
/* Call this at the end of a transaction. */
void rp_raises_reset(void);

/*
 * Apply a raise of another node. Raises an ERROR if the sequence has another owner here, unless the
 * caller may set it, too. Needs an active snapshot.
 */
void rp_raise_apply(const RpSchemaLine *line);

#endif /* RP_SCHEMA_RAISES_H */
