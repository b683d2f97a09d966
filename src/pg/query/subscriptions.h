/*
 * subscriptions.h
 *	  The query for the subscriptions of a database. The program replp2p uses it, too.
 *
 * Its columns are
 *
 *	  name, conninfo, is_enabled, is_builtin
 *	  slot		on the publisher, or ''
 *	  origin	its replication origin. That of a table's first copy has "_" and more appended
 *	  forwards	whether it also gets the rows that the publisher has from other servers
 *	  tables	their OIDs; NULL if they are not known
 */
#ifndef RP_QUERY_SUBSCRIPTIONS_H
#define RP_QUERY_SUBSCRIPTIONS_H

/* clang-format off */
#define RP_SUBSCRIPTIONS_SQL \
	"SELECT subname::text AS name, subconninfo AS conninfo, subenabled AS is_enabled," \
	" true AS is_builtin, concat(subslotname) AS slot, 'pg_' || s.oid AS origin," \
	" to_jsonb(s) ->> 'suborigin' IS DISTINCT FROM 'none' AS forwards," \
	" ARRAY(SELECT srrelid FROM pg_subscription_rel WHERE srsubid = s.oid) AS tables" \
	" FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid" \
	" WHERE datname = current_database() AND subconninfo IS NOT NULL"

/* Append this if the database has the extension pglogical. */
#define RP_PGLOGICAL_SUBSCRIPTIONS_SQL \
	" UNION ALL SELECT sub_name::text, if_dsn, sub_enabled, false, sub_slot_name::text," \
	" sub_slot_name::text, coalesce(sub_forward_origins <> '{}', false)," \
	" (SELECT array_agg(c.oid) FROM pglogical.local_sync_status, pg_namespace n, pg_class c" \
	"  WHERE (sync_subid, sync_nspname, sync_relname, n.oid)" \
	"   = (sub_id, nspname, relname, relnamespace))" \
	" FROM pglogical.subscription JOIN pglogical.node_interface ON if_id = sub_origin_if"
/* clang-format on */

#endif /* RP_QUERY_SUBSCRIPTIONS_H */
