/*
 * replay.h
 *	  Runs the schema changes that a database has missed while it was not a member.
 */
#ifndef RP_JOIN_REPLAY_H
#define RP_JOIN_REPLAY_H

#include "transfer/donor_session.h"

/*
 * Run the schema changes that the sponsor has applied but this database has missed. `difference`
 * describes how the schemas differ, for error messages. If a change fails, raises an ERROR, and all
 * changes are rolled back. Calls rp_join_write_begin() and rp_join_write_commit() itself.
 */
void rp_join_replay(RpJoin *join, const char *difference);

#endif /* RP_JOIN_REPLAY_H */
