/*
 * scan.h
 *	  A plan that runs a statement at the home of a table.
 */
#ifndef RP_HOME_SCAN_H
#define RP_HOME_SCAN_H

#include "postgres.h"

#include "nodes/plannodes.h"

#include "home/remote.h"

/*
 * Return a plan with the same result as this one. It runs text as role at another node: at the one to which
 * rp_remote_connect() has connected, or, if read_at is not NULL, at that node, in a transaction that only reads.
 */
PlannedStmt *rp_home_plan(const PlannedStmt *plan, const RpText *text, Oid role, const char *read_at);
/*
 * Return a plan node that fetches columns of a table of which this node has no copy. scan has the targets and conditions
 * that are computed here. columns: the numbers of those that it needs; conditions: for rp_text_of_scan().
 */
CustomScan *rp_fetch_plan(CustomScan *scan, Oid relation, List *columns, List *conditions);
/*
 * Run a SELECT on a node that has a copy of a table, as the owner of the table, and with the settings of rp_owner_begin(): those
 * of the client could lend him the owner's rights. Read the values with the same settings. ERROR if this node has a copy, or none
 * can be reached.
 */
void		rp_rows_fetch(Oid relation, const char *text, RpRemoteRows *remote);
/* The same with the settings of a client, who must have the rights of the owner. */
void		rp_rows_fetch_with(Oid relation, const char *text, const RpRemoteSettings *settings, RpRemoteRows *remote);

#endif							/* RP_HOME_SCAN_H */
