-- The columns of the commands status and top. $1 is the result of summary.sql.
-- A long name loses its middle, its end or its start, so that the table fits 80 columns. It takes the first of these
-- forms that no other name has.
WITH nodes AS (
	SELECT * FROM jsonb_to_recordset($1::jsonb -> 'nodes') AS (node_name text, state text, role text, location text,
		ready boolean, written_per_second numeric, applied_per_second numeric, lag_seconds numeric, lag_transactions bigint,
		conflicts bigint, log_bytes bigint, health text, leader boolean, hubs text[], error text)
), forms AS (
	SELECT width, name, form, choice, count(*) OVER (PARTITION BY width, choice, form) = 1 AS is_unique
	FROM (SELECT 14, node_name FROM nodes UNION SELECT 8, location FROM nodes) names (width, name),
		unnest(ARRAY[CASE WHEN length(name) <= width THEN name ELSE left(name, width / 2) || '~' || right(name, width / 2 - 1) END,
			left(name, width - 1) || '~', '~' || right(name, width - 1), name]) WITH ORDINALITY f (form, choice)
), short AS (
	SELECT DISTINCT ON (width, name) width, name, form FROM forms WHERE is_unique ORDER BY width, name, choice
)
SELECT (SELECT form FROM short WHERE (width, name) = (14, node_name)) AS node,
	CASE WHEN leader AND ready THEN 'leader' WHEN state <> 'active' THEN state WHEN error IS NOT NULL THEN 'no answer'
		WHEN role <> 'relay' AND NOT ready THEN 'not ready' ELSE state END AS state,
	CASE WHEN role = 'peer' AND hubs IS NOT NULL THEN 'spoke' ELSE role END AS role,
	(SELECT form FROM short WHERE (width, name) = (8, location)) AS location,
	round(written_per_second) AS "write/s", round(applied_per_second) AS "apply/s",
	CASE WHEN lag_seconds < 1 THEN round(lag_seconds * 1000) || ' ms'
		WHEN lag_seconds < 120 THEN round(lag_seconds) || ' s'
		WHEN lag_seconds < 6000 THEN round(lag_seconds / 60) || ' min'
		ELSE round(lag_seconds / 3600) || ' h' END AS lag,
	lag_transactions AS behind, conflicts, replace(pg_size_pretty(log_bytes), 'bytes', 'B') AS logs, health
FROM nodes
