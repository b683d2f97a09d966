/*
 * walk.h
 *	  Brings displaced rows back.
 */
#ifndef INTEGRITY_WALK_H
#define INTEGRITY_WALK_H

#include "state.h"

bool walk_is_due(const Node *node);
void walk_write(Session *s);
void walk_forget(Node *node);

#endif /* INTEGRITY_WALK_H */
