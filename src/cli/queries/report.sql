-- What one node knows. A row for each member, with its dsn. The first one is the node itself, and has its report.
WITH members AS (
	SELECT node_id, state, self, dsn, role, nullif(location, '') AS location, leader, voter, term, last_seen,
		CASE WHEN count(*) OVER (PARTITION BY node_name) = 1 THEN node_name::text ELSE node_id END AS node_name,
		node_name AS given_name, lag_transactions
	FROM replp2p.stat_members m WHERE self OR state NOT IN ('left', 'evicted')
), origins AS (
	SELECT origin, source, state, lag_transactions, extract(epoch FROM lag) AS lag_seconds FROM replp2p.stat_lag
), health AS MATERIALIZED (
	SELECT * FROM replp2p.health()
)
SELECT dsn, CASE WHEN self THEN jsonb_build_object(
	'members', (SELECT jsonb_agg(to_jsonb(m) - 'self' - 'given_name') FROM members m),
	'known_seqs', (SELECT jsonb_object_agg(origin, known_seq) FROM replp2p.stat_lag),
	'findings', ARRAY(SELECT h FROM health h WHERE status <> 'OK'
		ORDER BY array_position('{CRITICAL,WARNING}', status), node_name, check_name),
	'redundancy', (SELECT detail FROM health WHERE check_name = 'redundancy' AND status = 'OK'),
	'placements', ARRAY(SELECT p FROM (SELECT relation::text, node_name, state FROM replp2p.placements) p ORDER BY p),
	'node', jsonb_build_object(
		'node_id', node_id,
		'time', extract(epoch FROM now()),
		'ready', replp2p.is_ready(),
		'writable', replp2p.is_ready(true),
		'leader', CASE WHEN term IS NOT NULL THEN replp2p.is_leader() END,
		'term', term,
		'lag_seconds', (SELECT coalesce(max(lag_seconds), 0) FROM origins),
		'lag_transactions', (SELECT coalesce(sum(lag_transactions), 0) FROM origins),
		'written', (SELECT seq FROM replp2p.stat_capture),
		'applied', (SELECT transactions_applied FROM replp2p.stat_apply),
		'conflicts', (SELECT coalesce(sum(count), 0) FROM replp2p.stat_conflicts),
		'log_bytes', (SELECT sum(log_bytes) FROM replp2p.stat_log),
		'disk', (SELECT detail FROM health WHERE check_name = 'kept' AND status = 'OK'),
		'version', (SELECT extversion FROM pg_extension WHERE extname = 'replp2p'),
		'server_version', split_part(current_setting('server_version'), ' ', 1),
		'connections', (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'),
		'max_connections', current_setting('max_connections')::int,
		'links', ARRAY(SELECT l FROM (SELECT node_name, connected, extract(epoch FROM rtt) AS rtt_seconds FROM replp2p.stat_links) l),
		'origins', ARRAY(SELECT o FROM origins o),
		'cut_links', ARRAY(SELECT node_name FROM replp2p.stat_links WHERE cut OR (NOT connected AND errors > 0)),
		'table_conflicts', ARRAY(SELECT c FROM (SELECT relation::text, sum(count) AS count, max(last_detected_at) AS last
			FROM replp2p.stat_conflicts GROUP BY 1) c),
		'join', (SELECT j FROM replp2p.stat_join j WHERE phase <> 'ready'),
		'repair', (SELECT to_jsonb(r) - 'error' FROM replp2p.stat_repair r WHERE state = 'running'))) END,
	state = 'active',
	2 * count(*) FILTER (WHERE state = 'unreachable') OVER () < count(*) OVER (),
	given_name,
	EXISTS (SELECT FROM pg_seclabel WHERE provider = 'replp2p_partners')
FROM members ORDER BY self DESC
