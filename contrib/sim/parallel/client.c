/*
 * client.c
 *	  Local clients, which write rows and lock rows and tables. They wait without a timeout.
 */
#include "check.h"
#include "client.h"
#include "history.h"
#include "session.h"

static unsigned statement_run(Session *s);

/* Run one statement of a client, or end its transaction. */
void
client_step(Session *s)
{
	if (s->phase == IDLE)
	{
		s->txn = (Txn) {.origin = LOCAL};
		s->phase = WRITING;
	}
	else if (s->waits_for == 0 && (s->txn.nchanges == MAX_CHANGES || any(2)))
	{
		if (s->txn.nchanges > 0 && w.seen[LOCAL][LOCAL] < MAX_SEQ && any(8) > 0)
			check_local(txn_append(&s->txn));
		session_release(s, IDLE);
		return;
	}
	if (s->waits_for == 0)
	{
		if (s->txn.nchanges == 0 || any(2))
			s->next_key = any(w.nkeys);
		if (any(20) == 0)
			s->exclusive |= BIT(any(TABLES));
	}
	if (!session_wait(s, s->waits_for != 0 ? s->waits_for : statement_run(s)))
		session_release(s, IDLE);
}

/* Write or lock a row. Return the sessions in the way. */
static unsigned
statement_run(Session *s)
{
	Change c = change_invent(s->next_key, row_read(s, s->next_key));
	unsigned blockers = 0;

	for (int i = 0; i < SESSIONS; i++)
		if (&w.sessions[i] != s && (w.sessions[i].tables & s->exclusive))
			blockers |= BIT(i);
	if (blockers == 0)
		blockers = table_lock(s, TABLE_OF(c.key));
	if (blockers == 0)
		blockers = row_blockers(s, c.key, c.row.unique);
	if (blockers != 0)
		return blockers;
	if (any(5) == 0 || row_neighbour(s, &c) >= 0)
		row_lock(s, c.key);
	else
	{
		row_write(s, c.key, c.row);
		s->txn.changes[s->txn.nchanges++] = c;
	}
	return 0;
}
