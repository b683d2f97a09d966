/*
 * replicated.h
 *	  Which tables can be replicated at all. Capture sends no others, and apply accepts no others.
 */
#ifndef RP_ROWS_REPLICATED_H
#define RP_ROWS_REPLICATED_H

#include "postgres.h"

#include "catalog/pg_class.h"

#include "support/compat.h"

/* The tables of the extension whose rows are replicated. Members only ever insert into them. */
#define RP_MEMBERSHIP_LOG "membership"
#define RP_HANDLER_LOG "handler_changes"
#define RP_SCHEMA_LOG "schema_log"

/*
 * Return why a relation can never be replicated, as a sentence in static memory; NULL if it can be.
 * Whether replp2p.exclude_table() was called is not considered.
 */
const char *rp_never_replicated(Oid relation, Form_pg_class class);
/*
 * Like rp_never_replicated(), but check only whether the relation belongs to the server or to the
 * extension. The published tables of the extension count as belonging to it.
 */
const char *rp_system_relation(Oid relation, Form_pg_class class);
/*
 * Both rules as an SQL condition on pg_class c and pg_namespace n, for queries that must see the
 * catalog in their own snapshot. It is true for the tables of users that store rows. The view
 * replp2p.tables has the same condition.
 */
#define RP_IS_USER_TABLE \
	"c.relkind = 'r' AND c.relpersistence = 'p' AND c.oid >= 16384" \
	" AND n.nspname !~ '^pg_' AND n.nspname NOT IN ('information_schema', 'replp2p')"

/*
 * Apply one of the two functions above to the current pg_class row of a relation. Return NULL if
 * the relation does not exist.
 */
const char *rp_table_refusal(Oid relation, const char *(*rule)(Oid relation, Form_pg_class class));
/*
 * Return whether a table belongs to the role named `there`, or replp2p.allow_different_owners
 * waives that.
 */
bool rp_owner_fits(Oid relation, const char *there);
/*
 * Raise the ERROR that a table belongs to another role here than on the node that has sent a change
 * of it. Not called if replp2p.allow_different_owners permits that.
 */
pg_noreturn void rp_owner_refuse(const char *schema, const char *table, Oid here,
								 const char *there);

#endif /* RP_ROWS_REPLICATED_H */
