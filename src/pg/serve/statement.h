/*
 * statement.h
 *	  Answers STATEMENT: runs what a client of another member writes to tables that have their home here.
 */
#ifndef RP_SERVE_STATEMENT_H
#define RP_SERVE_STATEMENT_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_statement.h"

#include "node/shmem.h"

/* Do one step for the member in a slot, and append the reply. ERROR only if the transaction of the client cannot continue. */
void		rp_serve_statement(RpNode *node, int slot, const P2pStatement *statement, StringInfo reply);
/*
 * Return whether the backend is in the transaction block of such a client, and waits for the next step. False
 * while a step runs, so that code of users cannot send one.
 */
bool		rp_statement_is_next(void);
/* Return whether a statement of another member's client is running. */
bool		rp_statement_is_running(void);
/*
 * The transaction of such a client is refused unless its first statement is about a table that has its home here.
 * The executor's hook says so (home/route.c).
 */
void		rp_statement_accept(void);
bool		rp_statement_is_accepted(void);
void		rp_statement_accepted_required(void);

/*
 * Note that a query with this text begins while such a statement runs. Returns whether it is the statement itself. Queries of
 * functions can come earlier: the planner calls some, and so do the conditions of domains.
 */
bool		rp_statement_query_begin(const char *text);

#endif							/* RP_SERVE_STATEMENT_H */
