/*
 * group.h
 *	  Asks all members of a group for their state.
 */
#ifndef CLI_GROUP_H
#define CLI_GROUP_H

#include "connection.h"

typedef struct Group Group;

/*
 * Begin to watch the group of the option -d. Exits if that server refuses this client, or is no
 * node. If it is down, the members that an earlier run has found are asked.
 */
Group *group_open(void);
/* Return the connection string of the option -d, with its password. */
char *group_dsn(const Group *group);
/*
 * Ask all members at once, and return the row of queries/summary.sql; see group_failure().
 * Rates refer to the previous call. The result is valid until the next one.
 */
const PGresult *group_look(Group *group);
/* Return NULL if a look has its row, and otherwise the reason. */
const char *group_failure(const PGresult *look);
/* Run a query on a member that has answered the last look, with its summary as $1. */
PGresult *group_query(Group *group, const char *sql);
/*
 * Return the malloc'd JSON of a summary with the program's hints. If the member has failed since
 * the last look, the server's hints stay.
 */
char *group_hints_translate(Group *group, const char *summary);

#endif /* CLI_GROUP_H */
