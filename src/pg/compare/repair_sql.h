/*
 * repair_sql.h
 *	  Starts the repair of a table after the current transaction.
 */
#ifndef RP_COMPARE_REPAIR_SQL_H
#define RP_COMPARE_REPAIR_SQL_H

#include "postgres.h"

/*
 * Arrange for a worker to repair a table from the node named from_node. The worker starts when the
 * current transaction commits, and the caller does not wait for it. ERROR if there is no such node,
 * or if this node is already repairing a table.
 */
void rp_repair_after_commit(Oid relid, const char *from_node);
#endif /* RP_COMPARE_REPAIR_SQL_H */
