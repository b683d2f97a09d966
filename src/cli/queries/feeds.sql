-- The feeds as one node sees them, as a JSON array. It is run only in a group with partners.
SELECT coalesce(jsonb_agg(f), '[]') FROM (
	SELECT partner, direction, relation::text, state, extract(epoch FROM lag) AS lag_seconds, error_message,
		CASE WHEN state <> 'elsewhere' THEN (SELECT node_name FROM replp2p.stat_members WHERE self) END AS node_name
	FROM replp2p.feeds) f
