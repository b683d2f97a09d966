-- The columns of the commands status and top. $1 is the result of summary.sql.
-- Long names lose their middle, so that the table fits 80 columns.
SELECT regexp_replace(node_name, '^(.{7}).{2,}(.{6})$', E'\\1~\\2') AS node,
	CASE WHEN leader AND ready THEN 'leader' WHEN state <> 'active' THEN state WHEN error IS NOT NULL THEN 'no answer'
		WHEN role <> 'relay' AND NOT ready THEN 'not ready' ELSE state END AS state,
	CASE WHEN role = 'peer' AND hubs IS NOT NULL THEN 'spoke' ELSE role END AS role,
	regexp_replace(location, '^(.{4}).{2,}(.{3})$', E'\\1~\\2') AS location,
	round(written_per_second) AS "write/s", round(applied_per_second) AS "apply/s",
	CASE WHEN lag_seconds < 1 THEN round(lag_seconds * 1000) || ' ms'
		WHEN lag_seconds < 120 THEN round(lag_seconds) || ' s'
		WHEN lag_seconds < 6000 THEN round(lag_seconds / 60) || ' min'
		ELSE round(lag_seconds / 3600) || ' h' END AS lag,
	lag_transactions AS behind, conflicts, replace(pg_size_pretty(log_bytes), 'bytes', 'B') AS logs, health
FROM jsonb_to_recordset($1::jsonb -> 'nodes') AS (node_name text, state text, role text, location text, ready boolean,
	written_per_second numeric, applied_per_second numeric, lag_seconds numeric, lag_transactions bigint,
	conflicts bigint, log_bytes bigint, health text, leader boolean, hubs text[], error text)
