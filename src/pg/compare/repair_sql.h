/*
 * repair_sql.h
 *	  Starts the repair of a table after the current transaction.
 */
#ifndef RP_COMPARE_REPAIR_SQL_H
#define RP_COMPARE_REPAIR_SQL_H

#include "postgres.h"

/*
 * Start a worker that repairs a table from node from_node when this transaction has committed. Does
 * not wait for the worker. ERROR if there is no such node, or if this node is already repairing a
 * table.
 */
void rp_repair_after_commit(Oid relid, const char *from_node);
#endif /* RP_COMPARE_REPAIR_SQL_H */
