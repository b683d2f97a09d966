/*
 * subscriptions.h
 *	  The query for the subscriptions of a database. The program replp2p uses it, too.
 *
 * Its columns are
 *
 *	  name, is_enabled, is_builtin
 *	  conninfo	or, if it names a foreign server, RP_SERVER_OF_OWNER. SQL cannot build that string
 *	  slot		on the publisher, or ''
 *	  origin	its replication origin. That of a table's first copy has "_" and more appended
 *	  forwards	whether it also gets the rows that the publisher has from other servers
 *	  tables	their OIDs; NULL if they are not known
 */
#ifndef RP_QUERY_SUBSCRIPTIONS_H
#define RP_QUERY_SUBSCRIPTIONS_H

/* The OIDs of a foreign server and of a role, for link/publisher.c. No connection string is like
 * it. */
#define RP_SERVER_OF_OWNER(oid) "server " oid " of " oid

/* clang-format off */
#define RP_SUBSCRIPTIONS_SQL \
	"SELECT subname::text AS name, coalesce(subconninfo," \
	"  format('" RP_SERVER_OF_OWNER("%s") "', to_jsonb(s) ->> 'subserver', subowner)) AS conninfo," \
	" subenabled AS is_enabled," \
	" true AS is_builtin, concat(subslotname) AS slot, 'pg_' || s.oid AS origin," \
	" to_jsonb(s) ->> 'suborigin' IS DISTINCT FROM 'none' AS forwards," \
	" ARRAY(SELECT srrelid FROM pg_subscription_rel WHERE srsubid = s.oid) AS tables" \
	" FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid" \
	" WHERE datname = current_database()"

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
