-- The worst lost work for the console.
SELECT coalesce(jsonb_agg(jsonb_build_object('since', since, 'description', left(description, 1000), 'hint', hint,
	'status', CASE WHEN older_rows > 0 THEN 'CRITICAL' ELSE 'WARNING' END) ORDER BY older_rows DESC, since DESC), '[]')
FROM (SELECT * FROM replp2p.lost_work ORDER BY older_rows DESC, since DESC LIMIT 20) worst
