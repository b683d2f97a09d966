/*
 * kept_settings.c
 *	  Rolls back a subtransaction, but keeps what it has set.
 *
 * Relies on: a subtransaction has one nesting level of settings, which AbortSubTransaction() in
 * PostgreSQL's xact.c knows only by its number. So that level can be committed, and replaced by an
 * empty one.
 *
 * If a server differs: a reader on a node that refuses writes lacks the settings or the role that a
 * login trigger has chosen (guard/login.c).
 *
 * Test: t/guard/login_triggers.pl.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/guc.h"

#include "server/kept_settings.h"

void
rp_rollback_keeping_settings(void)
{
	int own_level = NewGUCNestLevel() - 1;

	Assert(IsSubTransaction());
	AtEOXact_GUC(true, own_level);
	(void) NewGUCNestLevel();
	RollbackAndReleaseCurrentSubTransaction();
}
