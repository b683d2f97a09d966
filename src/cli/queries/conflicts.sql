-- The latest conflicts for the console, with the two rows column by column.
-- Values are texts, because JavaScript would round large numbers. Long ones are truncated, after they are compared.
SELECT coalesce(jsonb_agg(jsonb_build_object('detected_at', detected_at,
	'relation', CASE conflict_type WHEN 'table_dropped' THEN message ELSE relation::text END,
	'conflict_type', conflict_type, 'resolution', resolution, 'message', left(message, 500), 'key', left(key::text, 200),
	'lost_origin', lost_origin, 'has_kept', kept_row IS NOT NULL, 'has_lost', lost_row IS NOT NULL,
	'columns', ARRAY(
		SELECT jsonb_build_object('name', key, 'differs', kept.value IS DISTINCT FROM lost.value,
			'kept', left(kept.value, 200), 'lost', left(lost.value, 200))
		FROM jsonb_each_text(kept_row) kept FULL JOIN jsonb_each_text(lost_row) lost USING (key)
		ORDER BY key)) ORDER BY id DESC), '[]')
FROM (SELECT * FROM replp2p.conflicts ORDER BY id DESC LIMIT 20) latest
