/*
 * votes_file.h
 *	  The requests and votes of this node, which must survive a restart.
 */
#ifndef RP_SCHEMA_TURN_VOTES_FILE_H
#define RP_SCHEMA_TURN_VOTES_FILE_H

#include "postgres.h"

#include "p2p_turn.h"

/* Replace the file of this database, durably. */
void rp_votes_write(const P2pTurnRecord *record);

/*
 * Read it. Without a file, *record is empty. If it is damaged, log a WARNING and return false.
 * A file of a newer release raises an ERROR.
 */
bool rp_votes_read(P2pTurnRecord *record);

#endif /* RP_SCHEMA_TURN_VOTES_FILE_H */
