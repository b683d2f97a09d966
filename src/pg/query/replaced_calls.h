/*
 * replaced_calls.h
 *	  Lets the planner call functions of the extension in place of some of the server.
 */
#ifndef RP_QUERY_REPLACED_CALLS_H
#define RP_QUERY_REPLACED_CALLS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Return the function that replaces this one in this database, or InvalidOid. */
Oid rp_call_replacement(Oid function);

/* Replace these calls in a query or expression. The tree is modified in place. */
void rp_calls_replace(Node *expression);

/*
 * Return whether this is an SQL function that may contain such a call. The planner must not inline
 * it, because rp_calls_replace() would not see that call. Called from needs_fmgr_hook.
 */
bool rp_calls_forbid_inlining(Oid function);

#endif /* RP_QUERY_REPLACED_CALLS_H */
