/*
 * repair_sql.h
 *	  Copies a table from another node after the present transaction.
 */
#ifndef RP_COMPARE_REPAIR_SQL_H
#define RP_COMPARE_REPAIR_SQL_H

#include "postgres.h"

/*
 * When this transaction has committed, have a worker make a table like that of a node, and do not
 * wait for it. ERROR if there is no such node, or if this node already repairs a table.
 */
void rp_repair_after_commit(Oid relid, const char *from_node);
#endif /* RP_COMPARE_REPAIR_SQL_H */
