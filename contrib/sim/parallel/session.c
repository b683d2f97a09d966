/*
 * session.c
 *	  What PostgreSQL does for a session: locks, uncommitted rows, commits, deadlocks and crashes.
 *
 * As with a dirty snapshot, a row version is in the way of other sessions until its transaction
 * ends, even if that transaction has deleted it again.
 */
#include <string.h>

#include "check.h"
#include "group.h"
#include "history.h"
#include "progress.h"
#include "session.h"

/* Lock a table for writing rows. Return the sessions in the way; a queued request counts. */
unsigned
table_lock(Session *s, int table)
{
	unsigned blockers = 0;

	if (s->tables & BIT(table))
		return 0;
	for (int i = 0; i < SESSIONS; i++)
		if (&w.sessions[i] != s && (w.sessions[i].exclusive & BIT(table)))
			blockers |= BIT(i);
	if (blockers == 0)
		s->tables |= BIT(table);
	return blockers;
}

/* Return the other sessions that hold a key or a value of the second unique key. */
unsigned
row_blockers(const Session *s, int key, int unique)
{
	unsigned blockers = 0;

	for (int i = 0; i < SESSIONS; i++)
		if (&w.sessions[i] != s && ((w.sessions[i].keys & BIT(key)) ||
									(unique != 0 && (w.sessions[i].unique_values & BIT(unique)))))
			blockers |= BIT(i);
	return blockers;
}

/* Return the session's own version of a row, or else the committed one. */
const Row *
row_read(const Session *s, int key)
{
	return s->keys & BIT(key) ? &s->rows[key] : &w.rows[LOCAL][key];
}

/* Return the key of another row with the unique value of a change, or -1. */
int
row_neighbour(const Session *s, const Change *c)
{
	for (int key = 0; key < w.nkeys && c->row.unique != 0; key++)
		if (key != c->key && row_read(s, key)->unique == c->row.unique)
			return key;
	return -1;
}

/* Lock the row of a key, if there is one. */
void
row_lock(Session *s, int key)
{
	s->rows[key] = *row_read(s, key);
	if (s->rows[key].exists)
		s->keys |= BIT(key);
}

/* Insert, update or delete the row of a key. */
void
row_write(Session *s, int key, Row row)
{
	if (!row.exists && !row_read(s, key)->exists)
		return;
	s->unique_values |= BIT(row_read(s, key)->unique) | BIT(row.unique);
	s->rows[key] = row;
	s->keys |= BIT(key);
}

/* Wait for locks. Return false in a deadlock. The detector knows of no other kind of wait. */
bool
session_wait(Session *s, unsigned blockers)
{
	s->waits_for = blockers;
	for (int round = 0; round < SESSIONS; round++)
		for (int i = 0; i < SESSIONS; i++)
			if (blockers & BIT(i))
				blockers |= w.sessions[i].waits_for;
	return !(blockers & BIT(s - w.sessions));
}

/* Take the replication origin, and write the commit record of the session's commit group. */
void
session_log(Session *s)
{
	int origin = group_last(&s->group)->origin;

	for (int i = 0; i < SESSIONS; i++)
		require(w.sessions[i].origin_held != origin, "the replication origin is in use");
	progress_log(&s->group);
	s->origin_held = origin;
	s->phase = LOGGED;
}

/* Make the commit group visible, and release its locks. */
void
session_show(Session *s)
{
	for (int key = 0; key < w.nkeys; key++)
		w.rows[LOCAL][key] = *row_read(s, key);
	check_group(s);
	session_release(s, VISIBLE);
}

/* Drop the locks and uncommitted rows of a session, and enter a phase. */
void
session_release(Session *s, Phase phase)
{
	s->keys = s->unique_values = s->tables = s->exclusive = 0;
	s->waits_for = s->absent = s->overtaken = 0;
	s->next_item = 0;
	s->in_postponed = false;
	memset(s->deleted, 0, sizeof(s->deleted));
	for (int i = 0; i < SESSIONS; i++)
		w.sessions[i].waits_for &= ~BIT(s - w.sessions);
	s->phase = phase;
}

/* End a process. A transaction with a commit record is committed. */
void
session_kill(Session *s)
{
	if (s->phase == LOGGED)
		session_show(s);
	s->origin_held = LOCAL;
	session_release(s, DEAD);
}

/*
 * End all processes at once. The WAL keeps all commit records. It may lose the notes that have
 * raised the floor for transactions without one.
 */
void
sessions_crash(void)
{
	for (int i = 0; i < SESSIONS; i++)
	{
		session_kill(&w.sessions[i]);
		if (i != APPLY)
			w.sessions[i].phase = IDLE;
	}
	w.floor[LOCAL] = 0;
	for (int o = 1; o < ORIGINS; o++)
		floor_raise(LOCAL, &w.log[o][w.logged[o]]);
}
