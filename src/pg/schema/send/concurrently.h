/*
 * concurrently.h
 *	  Commands that commit in between: CREATE INDEX, DROP INDEX and DETACH PARTITION CONCURRENTLY.
 */
#ifndef RP_SCHEMA_SEND_CONCURRENTLY_H
#define RP_SCHEMA_SEND_CONCURRENTLY_H

#include "postgres.h"

#include "schema/send/outgoing.h"

/* Return whether a statement is one of these. */
bool rp_runs_concurrently(const Node *statement);

/* Call this before such a command runs, if it has the schema lock. */
void rp_concurrently_begin(RpOutgoing *command);

/* Call this before each commit in the middle of a command. */
void rp_concurrently_commits(RpOutgoing *command);

/*
 * Call this after each command that has committed, before rp_touched_finish(). If it had the schema
 * lock, it gets that again. Its text and statement may be replaced.
 */
void rp_concurrently_end(RpOutgoing *command);

/* Before an ALTER TABLE that may rebuild indexes, drop those that failed commands have left. */
void rp_concurrently_drop_abandoned(const RpOutgoing *command);

#endif /* RP_SCHEMA_SEND_CONCURRENTLY_H */
