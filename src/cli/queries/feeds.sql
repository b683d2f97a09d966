-- The feeds as one node sees them, as a JSON array. It is run only in a group with partners.
-- node_name is where the rounds run: on the feed node, unless a partner connects and asks any member.
SELECT coalesce(jsonb_agg(f), '[]') FROM (
	SELECT partner, direction, relation::text, state, extract(epoch FROM lag) AS lag_seconds, error_message,
		CASE WHEN direction = 'receive' OR p.role IS NULL THEN p.feed_node
			WHEN p.role IN (SELECT usename FROM pg_stat_activity WHERE datname = current_database())
			THEN (SELECT node_name FROM replp2p.stat_members WHERE self) END AS node_name
	FROM replp2p.feeds JOIN replp2p.partners p USING (partner)) f
