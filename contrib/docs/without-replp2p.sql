-- What the dump of a node needs on a server without replp2p. Run it before the restore: see tools.md.
CREATE SCHEMA replp2p;
GRANT USAGE ON SCHEMA replp2p TO PUBLIC;

-- For defaults of columns. The ids begin a day ahead of the clock, after all that the group has generated.
CREATE SEQUENCE replp2p.ids;
GRANT USAGE ON SEQUENCE replp2p.ids TO PUBLIC;
SELECT setval('replp2p.ids', (extract(epoch FROM now() + '1 day' - '2000-01-01 UTC'::timestamptz) * 1000)::bigint << 22);
CREATE FUNCTION replp2p.next_id() RETURNS bigint LANGUAGE sql AS $$SELECT pg_catalog.nextval('replp2p.ids')$$;

-- For the functions of conflict handlers, which nothing calls here.
CREATE TYPE replp2p.conflict AS (relation text, key jsonb, older_node text, older_stamp timestamptz, older_kind text,
	newer_node text, newer_stamp timestamptz, newer_kind text);

CREATE TABLE replp2p.restored_settings (table_name text, kind text, column_name name, setting text, function_name text,
	error_message text, has_identity_index boolean, relation oid);
