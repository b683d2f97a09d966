/*
 * sql_command.h
 *	  Runs a command that can run code of users.
 */
#ifndef RP_QUERY_SQL_COMMAND_H
#define RP_QUERY_SQL_COMMAND_H

#include "postgres.h"

/*
 * Run the SQL command in `text` as the current user, with the current settings, and discard its
 * result. A worker must switch to a role first (rights/owner.h). For statements on our own tables,
 * see catalog.h.
 */
void rp_sql_command_run(const char *text);

#endif /* RP_QUERY_SQL_COMMAND_H */
