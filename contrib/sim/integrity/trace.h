/*
 * trace.h
 *	  Prints a history.
 */
#ifndef INTEGRITY_TRACE_H
#define INTEGRITY_TRACE_H

#include "state.h"

extern bool is_traced;

void trace_schema(void);
void trace_txn(const Txn *txn);
void trace_step(const Session *s, const char *what);
void trace_node(const Node *node, const char *what);

#endif /* INTEGRITY_TRACE_H */
