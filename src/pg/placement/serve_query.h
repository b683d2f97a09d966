/*
 * serve_query.h
 *	  Checks the query in a FETCH, and plans it.
 */
#ifndef RP_PLACEMENT_SERVE_QUERY_H
#define RP_PLACEMENT_SERVE_QUERY_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "p2p_fetch.h"

/*
 * Return the query of a request for a table, which the caller has locked, ready for
 * ExecutorStart(). The query may only read that table and compute built-in expressions
 * (rows/builtin.h), and its collations must sort here as they do on the sender. Otherwise this
 * raises an ERROR.
 */
QueryDesc *rp_fetch_query(const P2pFetch *fetch, Relation rel, Snapshot snapshot);

#endif /* RP_PLACEMENT_SERVE_QUERY_H */
