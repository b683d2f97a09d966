/*
 * due.h
 *	  Finds the displaced rows that must be judged again.
 */
#ifndef INTEGRITY_DUE_H
#define INTEGRITY_DUE_H

#include "state.h"

void due_after_write(Node *node, int key);
void due_all(Node *node);
Set due_take(Node *node, int table);
void due_set_claim(Node *node, int key, bool is_claim);
Set displaced_keys(const Node *node);
Set displaced_rivals(const Node *node, int key, Row row);

#endif /* INTEGRITY_DUE_H */
