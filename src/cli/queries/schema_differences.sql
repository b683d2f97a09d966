-- One line for each difference between two results of schema.sql: $1 of the new node, $2 of the group.
-- A dump and restore moves parentheses and casts to text in some expressions, so these do not count.
WITH objects AS (
	SELECT is_here, object, whole, position, btrim(concat_ws(' ', definition, properties)) AS shown,
		regexp_replace(definition, '[()]|::(text|character varying)(\[\])?', '', 'g') || properties AS compared
	FROM (VALUES (true, $1::json), (false, $2::json)) sides (is_here, list),
		json_to_recordset(list) AS (object text, whole text, definition text, properties text, position int)
), pairs AS (
	SELECT object, coalesce(h.whole, g.whole) AS whole, h.shown AS here, g.shown AS there,
		h.compared = g.compared AS is_equal, h.position AS position_here, g.position AS position_there
	FROM (SELECT * FROM objects WHERE is_here) h FULL JOIN (SELECT * FROM objects WHERE NOT is_here) g USING (object)
)
SELECT CASE WHEN here IS NULL THEN concat('only the group has ', object, ': ' || nullif(there, ''))
	WHEN there IS NULL THEN concat('only this database has ', object, ': ' || nullif(here, ''))
	ELSE format('%s is "%s" here, and "%s" in the group', object, here, there) END
FROM pairs p
WHERE is_equal IS NOT TRUE AND NOT EXISTS (SELECT FROM pairs WHERE object = p.whole AND is_equal IS NULL)
UNION ALL
SELECT format('the columns of %s have another order', whole) FROM pairs WHERE position_here > 0 AND position_there > 0
GROUP BY whole HAVING array_agg(object ORDER BY position_here) <> array_agg(object ORDER BY position_there)
ORDER BY 1
