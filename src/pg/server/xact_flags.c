/*
 * xact_flags.c
 *	  Reads and changes the flags of the current transaction.
 *
 * A commit empties the tables with ON COMMIT DELETE ROWS after our callback, and their indexes can
 * call functions of users. So hooks.c empties them before its checks, and keeps the server from
 * doing it again.
 *
 * Relies on: PreCommit_on_commit_actions() in PostgreSQL's tablecmds.c can run twice, and empties
 * no table if the flag for temporary objects is clear. The rest of a commit does not read that
 * flag. LogAccessExclusiveLock() in PostgreSQL's standby.c sets the flag for locks.
 *
 * If a server differs: code of a user runs after the last check of a commit, and can write without
 * a majority.
 *
 * Test: "xact_flags" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/tablecmds.h"

#include "server/xact_flags.h"

bool
rp_xact_used_temporary(void)
{
	return (MyXactFlags & XACT_FLAGS_ACCESSEDTEMPNAMESPACE) != 0;
}

bool
rp_xact_locked_exclusively(void)
{
	return (MyXactFlags & XACT_FLAGS_ACQUIREDACCESSEXCLUSIVELOCK) != 0;
}

void
rp_on_commit_run(void)
{
	PreCommit_on_commit_actions();
}

void
rp_on_commit_skip(void)
{
	MyXactFlags &= ~XACT_FLAGS_ACCESSEDTEMPNAMESPACE;
}
