/*
 * check.h
 *	  Checks what runs here for clients of other nodes.
 */
#ifndef RP_HOME_CHECK_H
#define RP_HOME_CHECK_H

#include "postgres.h"

#include "executor/execdesc.h"

/*
 * Check a query or command that runs while rp_statement_is_running(). ERROR if a table in it has its home elsewhere, or if none is
 * at home here.
 */
void		rp_home_check_query(const QueryDesc *query);
void		rp_home_check_utility(const Node *statement, const char *text);

#endif							/* RP_HOME_CHECK_H */
