/*
 * session.h
 *	  What PostgreSQL does for a session: locks, uncommitted rows, commits, deadlocks and crashes.
 */
#ifndef PARALLEL_SESSION_H
#define PARALLEL_SESSION_H

#include "state.h"

unsigned table_lock(Session *s, int table);
unsigned row_blockers(const Session *s, int key, int unique);
const Row *row_read(const Session *s, int key);
int row_neighbour(const Session *s, const Change *c);
void row_lock(Session *s, int key);
void row_write(Session *s, int key, Row row);
bool session_wait(Session *s, unsigned blockers);
void session_log(Session *s);
void session_show(Session *s);
void session_release(Session *s, Phase phase);
void session_kill(Session *s);
void sessions_crash(void);

#endif /* PARALLEL_SESSION_H */
