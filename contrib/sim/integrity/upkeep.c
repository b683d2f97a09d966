/*
 * upkeep.c
 *	  What the apply worker does between commit groups: it walks, scans the children of keys that
 *	  are ending, and forgets versions.
 *
 * A walk or scan writes, checks and commits in three steps, like a commit group. If it meets a
 * lock, it aborts, and its work remains due.
 */
#include "upkeep.h"

#include "apply.h"
#include "check.h"
#include "orphans.h"
#include "session.h"
#include "trace.h"
#include "walk.h"

static void upkeep_write(Session *s);

bool
upkeep_is_due(const Node *node)
{
	return walk_is_due(node) || node->catalog.ending != 0 || node->sessions[UPKEEP].phase != IDLE;
}

void
upkeep_step(Node *node)
{
	Session *s = &node->sessions[UPKEEP];

	if (!upkeep_is_due(node) || !apply_allows_upkeep(node))
		return;
	if (s->phase == IDLE)
		upkeep_write(s);
	else if (s->phase == WRITTEN)
		orphans_check(s);
	else
		session_commit(s);

	if (s->must_wait)
		session_abort(s);
	else if (s->written != 0 || s->scanned != 0)
	{
		trace_step(s, s->phase == IDLE ? "writes" : "checks");
		s->phase = s->phase == IDLE ? WRITTEN : CHECKED;
	}
	else
		s->judged = 0;
	if (!upkeep_is_due(node))
		check_rest(node);
}

static void
upkeep_write(Session *s)
{
	Set ending = s->node->catalog.ending;

	if (ending == 0 || (walk_is_due(s->node) && chance(70)))
		walk_write(s);
	else
	{
		s->scanned = bit(any_of(ending));
		orphans_note_all(s, set_first(s->scanned));
	}
}

void
upkeep_forget(Node *node)
{
	if (!upkeep_is_due(node) && node->memory.nqueued == 0)
		walk_forget(node);
}
