/*
 * session.h
 *	  Local transactions: what they see, their locks, commits and crashes.
 */
#ifndef INTEGRITY_SESSION_H
#define INTEGRITY_SESSION_H

#include "state.h"

Set session_find(const Session *s, int table, Column column, int value);
Set session_rivals(Session *s, int key, Row row);
Catalog session_catalog(const Session *s);
void session_lock(Session *s, int key);
void session_share(Session *s, int key);
bool session_try_delete_lock(Session *s, int table);
Cell *session_write(Session *s, int key, Row row);
void session_commit(Session *s);
void session_abort(Session *s);
bool node_has_locks(const Node *node);
void node_crash(Node *node);

static inline const Cell *
session_read(const Session *s, int key)
{
	return has(s->written, key) ? &s->cells[key] : &s->node->cells[key];
}

#endif /* INTEGRITY_SESSION_H */
