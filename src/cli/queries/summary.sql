-- The whole group as JSON, and one point for the charts of the console.
--   $1  an array of the results of report.sql; the first one says who the members are. Also those of feeds.sql
--   $2  for each address that has not answered: its dsn, and the error
--   $3  the previous summary, or NULL
--   $4  for each member that was not asked: its dsn, and its hubs if it is a spoke
WITH reports AS (
	SELECT DISTINCT ON (1) own -> 'node_id' AS id, own FROM jsonb_path_query($1, '$[*].node') own
), previous AS (
	SELECT old -> 'node_id' AS id, old FROM jsonb_path_query($3, '$.nodes[*]') old
), nodes AS (
	SELECT member ->> 'node_name' AS name, member - 'dsn' || seen || rates || jsonb_build_object(
		'hubs', regexp_split_to_array(nullif(trim(hubs), ''), ' *, *'),
		'error', CASE WHEN own IS NULL AND hubs IS NULL THEN split_part(
			coalesce(jsonb_object($2) ->> (member ->> 'dsn'), 'its address leads to another database'), E'\n', 1) END,
		'health', coalesce(
			jsonb_path_query_first($1, '$[0].findings[*] ? (@.node_name == $node_name)', member) ->> 'status',
			CASE WHEN own IS NULL AND hubs IS NULL OR member ->> 'state' = 'unreachable' THEN 'UNKNOWN' ELSE 'OK' END)) AS node
	FROM jsonb_path_query($1, '$[0].members[*]') member
	LEFT JOIN reports ON reports.id = member -> 'node_id'
	LEFT JOIN previous USING (id),
	LATERAL (SELECT jsonb_object($4) ->> (member ->> 'dsn')) h (hubs),
	LATERAL (SELECT coalesce(own, CASE WHEN hubs IS NULL THEN '{}' ELSE jsonb_build_object(
		'time', $1 -> 0 -> 'node' -> 'time', 'written', $1 -> 0 -> 'known_seqs' -> (member ->> 'node_name')) END)) s (seen),
	LATERAL (
		-- a restart sets counters back
		SELECT jsonb_object_agg(counter || '_per_second', CASE WHEN seen -> counter >= old -> counter AND seen -> 'time' > old -> 'time'
			THEN round(((seen ->> counter)::numeric - (old ->> counter)::numeric)
				/ ((seen ->> 'time')::numeric - (old ->> 'time')::numeric), 1) END)
		FROM unnest('{written,applied}'::text[]) counter) r (rates)
), feeds AS (
	-- the other nodes learn of a round some seconds later, and those of release 0.2.0 never
	SELECT DISTINCT ON (1, 2, 3) feed -> 'partner', feed -> 'direction', feed -> 'relation', feed
	FROM jsonb_path_query($1, '$[*].feeds[*]') feed
	ORDER BY 1, 2, 3, (feed ->> 'lag_seconds')::numeric, feed ->> 'error_message', feed ->> 'state' = 'elsewhere'
)
SELECT jsonb_build_object('time', now(), 'nodes', jsonb_agg(node ORDER BY name),
		'redundancy', $1 -> 0 -> 'redundancy',
		'findings', $1 -> 0 -> 'findings', 'placements', $1 -> 0 -> 'placements', 'feeds', ARRAY(SELECT feed FROM feeds)),
	jsonb_build_object('time', now(), 'nodes', jsonb_agg(jsonb_build_object('node_name', name,
		'lag_seconds', node -> 'lag_seconds', 'written_per_second', node -> 'written_per_second')))
FROM nodes
