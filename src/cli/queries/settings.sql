-- The settings that a server needs before a restart lets it have a node; no rows if it can have one.
-- The same restart brings what a later leader needs.
-- Values that the configuration files have for the next start are kept. $1: the group is to have a leader.
WITH settings AS (
	SELECT name, setting AS running, coalesce((SELECT f.setting FROM pg_file_settings f
		WHERE lower(f.name) = s.name ORDER BY seqno DESC LIMIT 1), setting) AS planned
	FROM pg_settings s
), limits (name, needed, ample) AS (
	VALUES ('max_worker_processes', CASE WHEN $1 THEN 9 ELSE 8 END, 24), ('max_wal_senders', 0, 10),
		('max_replication_slots', 4, 64), ('max_active_replication_origins', 4, 64)
), wanted (name, value, is_needed) AS (
	SELECT name, 'logical', true FROM settings WHERE name = 'wal_level' AND running <> 'logical'
	UNION ALL
	SELECT name, concat_ws(', ', (
		SELECT string_agg(quote_literal(btrim(library, ' "')), ', ') FROM string_to_table(planned, ',') library
		WHERE library !~ '^\s*$|\mreplp2p\M'), '''replp2p'''), true
	FROM settings WHERE name = 'shared_preload_libraries' AND running !~ '\mreplp2p\M'
	UNION ALL
	SELECT name, greatest(planned::int, ample)::text, running::int < needed
	FROM settings JOIN limits USING (name) WHERE running::int < ample
)
SELECT name, value FROM wanted
WHERE (SELECT bool_or(is_needed) FROM wanted)
