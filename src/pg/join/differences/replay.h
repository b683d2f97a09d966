/*
 * replay.h
 *	  Runs the schema changes that a database has missed while it was not a member.
 */
#ifndef RP_JOIN_DIFFERENCES_REPLAY_H
#define RP_JOIN_DIFFERENCES_REPLAY_H

#include "transfer/donor_session.h"

/*
 * Run the schema changes of the group that this database has missed. difference is a sentence that
 * says why, for errors. NULL: the schemas are equal. Returns whether the schema may have changed.
 */
bool rp_join_replay(RpJoin *join, const char *difference);

#define RP_OTHER_SCHEMA_HINT \
	"If replp2p.conflicts lists commands that the group lacks, run them on the sponsor. " \
	"Otherwise save the data that only this database has. Make the schema here like that of " \
	"the sponsor, in a session with SET replp2p.replicate_ddl = off. The join then continues."

/*
 * Do the work that the schema workers of the former member have left: build its indexes, and mark
 * its views as empty, so that they get the rows of the sponsor.
 */
void rp_join_pending_finish(RpJoin *join);

/* Move the former member's schema changes that the sponsor lacks to the conflict history. */
void rp_join_unsent_commands_save(RpJoin *join);

/* Record that a user must make the schemas equal, which can change any row. Outside of a write. */
void rp_join_replay_failed(RpJoin *join);

#endif /* RP_JOIN_DIFFERENCES_REPLAY_H */
