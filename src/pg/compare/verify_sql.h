/*
 * verify_sql.h
 *	  Which tables verify() and repair() compare.
 */
#ifndef RP_COMPARE_VERIFY_SQL_H
#define RP_COMPARE_VERIFY_SQL_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return the OIDs of the tables to compare for relid: the table itself, or its leaf partitions if
 * it is partitioned. ERROR if the table is not replicated, or if the user may not read it.
 */
List *rp_tables_to_verify(Oid relid);

#endif /* RP_COMPARE_VERIFY_SQL_H */
