-- The whole group as JSON, and one point for the charts of the console.
--   $1  an array of the results of report.sql; the first one says who the members are
--   $2  for each address that has not answered: its dsn, and the error
--   $3  the previous summary, or NULL
WITH reports AS (
	SELECT DISTINCT ON (1) own -> 'node_id' AS id, own FROM jsonb_path_query($1, '$[*].node') own
), previous AS (
	SELECT old -> 'node_id' AS id, old FROM jsonb_path_query($3, '$.nodes[*]') old
), nodes AS (
	SELECT member ->> 'node_name' AS name, member - 'dsn' || coalesce(own, '{}') || rates || jsonb_build_object(
		'error', CASE WHEN own IS NULL THEN split_part(
			coalesce(jsonb_object($2) ->> (member ->> 'dsn'), 'its address leads to another database'), E'\n', 1) END,
		'health', coalesce(
			jsonb_path_query_first($1, '$[0].findings[*] ? (@.node_name == $node_name)', member) ->> 'status',
			CASE WHEN own IS NULL OR member ->> 'state' = 'unreachable' THEN 'UNKNOWN' ELSE 'OK' END)) AS node
	FROM jsonb_path_query($1, '$[0].members[*]') member
	LEFT JOIN reports ON reports.id = member -> 'node_id'
	LEFT JOIN previous USING (id),
	LATERAL (
		-- a restart sets counters back
		SELECT jsonb_object_agg(counter || '_per_second', CASE WHEN own -> counter >= old -> counter AND own -> 'time' > old -> 'time'
			THEN round(((own ->> counter)::numeric - (old ->> counter)::numeric)
				/ ((own ->> 'time')::numeric - (old ->> 'time')::numeric), 1) END)
		FROM unnest('{written,applied}'::text[]) counter) r (rates)
)
SELECT jsonb_build_object('time', now(), 'nodes', jsonb_agg(node ORDER BY name),
		'findings', $1 -> 0 -> 'findings', 'placements', $1 -> 0 -> 'placements'),
	jsonb_build_object('time', now(), 'nodes', jsonb_agg(jsonb_build_object('node_name', name,
		'lag_seconds', node -> 'lag_seconds', 'written_per_second', node -> 'written_per_second')))
FROM nodes
