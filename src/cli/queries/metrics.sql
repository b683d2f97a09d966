-- The metrics of one node, in the text format of Prometheus. Columns with texts are labels.
-- A member can have the name of a former one, and no two series may have the same labels, hence GROUP BY.
-- $1 is the result of feeds.sql.
WITH samples (subject, sample) AS (
	SELECT 'health', to_jsonb(r) FROM (
		SELECT node_name, check_name, status, count(*) AS findings,
			coalesce(extract(epoch FROM now() - min(since)), 0) AS age_seconds
		FROM replp2p.health() WHERE status <> 'OK' GROUP BY 1, 2, 3) r
	UNION ALL
	SELECT 'member', to_jsonb(r) FROM (
		SELECT node_name, state, count(*) AS nodes FROM replp2p.stat_members
		WHERE state NOT IN ('left', 'evicted') GROUP BY 1, 2) r
	UNION ALL
	SELECT 'leader', to_jsonb(r) FROM (
		SELECT (count(term) > 0)::int AS enabled, count(*) FILTER (WHERE leader) AS known,
			replp2p.is_leader()::int AS self, coalesce(max(term), 0) AS term, count(*) FILTER (WHERE voter) AS voters
		FROM replp2p.stat_members HAVING count(*) > 0) r
	UNION ALL
	SELECT 'lag', to_jsonb(r) FROM (
		SELECT origin, sum(lag_transactions) AS transactions, extract(epoch FROM max(lag)) AS seconds,
			sum(transactions_applied) AS transactions_applied, sum(changes_applied) AS changes_applied,
			sum(conflicts) AS conflicts
		FROM replp2p.stat_lag GROUP BY 1) r
	UNION ALL
	SELECT 'capture', to_jsonb(r) FROM (
		SELECT extract(epoch FROM lag) AS lag_seconds, captured_transactions AS transactions,
			captured_changes AS changes, skipped_changes
		FROM replp2p.stat_capture) r
	UNION ALL
	SELECT 'log', to_jsonb(r) FROM (
		SELECT origin, sum(log_bytes) AS bytes, sum(held_transactions) AS held_transactions,
			coalesce(extract(epoch FROM max(held_for)), 0) AS held_seconds
		FROM replp2p.stat_log GROUP BY 1) r
	UNION ALL
	SELECT 'link', to_jsonb(r) FROM (
		SELECT node_name, min(connected::int) AS connected, extract(epoch FROM max(rtt)) AS rtt_seconds,
			sum(bytes_received) AS bytes_received, sum(errors) AS errors
		FROM replp2p.stat_links GROUP BY 1) r
	UNION ALL
	SELECT 'flow', to_jsonb(r) FROM (
		SELECT node_name, delayed_transactions, extract(epoch FROM total_delay) AS delay_seconds FROM replp2p.stat_flow) r
	UNION ALL
	SELECT 'feed', to_jsonb(r) FROM (
		SELECT partner, direction, state, count(*) AS tables, max(lag_seconds) AS lag_seconds
		FROM jsonb_to_recordset($1) f (partner text, direction text, state text, lag_seconds numeric) GROUP BY 1, 2, 3) r
	UNION ALL
	SELECT 'server', to_jsonb(r) FROM (
		SELECT requests_served, bytes_sent, refused_strangers, refused_messages, refused_batches FROM replp2p.stat_server) r
), metrics (subject, field, type, help) AS (VALUES
	('health', 'findings', 'gauge', 'Number of findings of the check'),
	('health', 'age_seconds', 'gauge', 'Age of the oldest of them'),
	('member', 'nodes', 'gauge', 'Number of members of this name in this state'),
	('leader', 'enabled', 'gauge', '1 if the group is to have a leader'),
	('leader', 'known', 'gauge', '1 if this node knows a leader now'),
	('leader', 'self', 'gauge', '1 if this node leads'),
	('leader', 'term', 'gauge', 'Number of the latest term, which rises with each election'),
	('leader', 'voters', 'gauge', 'Number of voters'),
	('lag', 'transactions', 'gauge', 'Transactions that are not applied on this node yet'),
	('lag', 'seconds', 'gauge', 'Age of the oldest of them'),
	('lag', 'transactions_applied', 'counter', 'Transactions applied'),
	('lag', 'changes_applied', 'counter', 'Changed rows applied'),
	('lag', 'conflicts', 'counter', 'Conflicts found'),
	('capture', 'lag_seconds', 'gauge', 'Age of the oldest commit of this node that is not captured yet'),
	('capture', 'transactions', 'counter', 'Transactions of this node that were captured'),
	('capture', 'changes', 'counter', 'Changed rows of this node that were captured'),
	('capture', 'skipped_changes', 'counter', 'Changes that are not replicated: the WAL lacks their old row, or it is too large'),
	('log', 'bytes', 'gauge', 'Size of its change log on this node'),
	('log', 'held_transactions', 'gauge', 'Transactions that are kept because a member has not acknowledged them'),
	('log', 'held_seconds', 'gauge', 'Age of the oldest of them: how far the slowest member is behind'),
	('link', 'connected', 'gauge', '1 if the link from this node to the peer is up'),
	('link', 'rtt_seconds', 'gauge', 'Average time between a request and its reply'),
	('link', 'bytes_received', 'counter', 'Bytes received from the peer'),
	('link', 'errors', 'counter', 'Errors of the link'),
	('flow', 'delayed_transactions', 'counter', 'Transactions that flow control has delayed for the peer'),
	('flow', 'delay_seconds', 'counter', 'Sum of their waits'),
	('feed', 'tables', 'gauge', 'Number of tables whose feed is in this state'),
	('feed', 'lag_seconds', 'gauge', 'Time since their last round'),
	('server', 'requests_served', 'counter', 'Requests of peers that this node has answered'),
	('server', 'bytes_sent', 'counter', 'Size of the replies'),
	('server', 'refused_strangers', 'counter', 'Requests of strangers'),
	('server', 'refused_messages', 'counter', 'Messages that were malformed, forged or repeated'),
	('server', 'refused_batches', 'counter', 'Batches from peers that this node has rejected')
), families AS (
	SELECT format(E'# HELP %1$s %2$s\n# TYPE %1$s %3$s\n', name, help, type)
		|| string_agg(format(E'%s%s %s\n', name, labels, coalesce(sample ->> field, 'NaN')), '') AS family
	FROM metrics JOIN samples USING (subject),
	format('replp2p_%s_%s%s', subject, field, CASE type WHEN 'counter' THEN '_total' END) name, LATERAL (
		SELECT '{' || string_agg(format('%s="%s"', key,
			replace(regexp_replace(value #>> '{}', E'["\\\\]', E'\\\\\\&', 'g'), E'\n', E'\\n')), ',' ORDER BY key) || '}'
		FROM jsonb_each(sample) WHERE jsonb_typeof(value) = 'string') l (labels)
	GROUP BY name, help, type
)
SELECT string_agg(family, '' ORDER BY family) FROM families
