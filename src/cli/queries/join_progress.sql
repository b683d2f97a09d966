-- One row: what a new node is doing, and which part of that is done. The time assumes a constant rate.
SELECT CASE
		WHEN phase = 'data' THEN concat_ws(', ',
			format('%s/%s tables', tables_processed, tables_total),
			format('%s of %s', pg_size_pretty(bytes_processed), pg_size_pretty(bytes_total)),
			to_char((now() - started_at) * (greatest(bytes_total - bytes_processed, 0)::float8 / nullif(bytes_processed, 0)),
				'HH24:MI:SS "left"'))
		WHEN phase = 'indexes' THEN format('%s/%s indexes', indexes_processed, indexes_total)
		ELSE coalesce('joining: ' || phase, (SELECT min(detail) FROM replp2p.health() WHERE check_name = 'ready'))
	END || concat('; waiting for ' || waits_for, '; last error: ' || last_error),
	CASE phase
		WHEN 'data' THEN bytes_processed::float8 / nullif(bytes_total, 0)
		WHEN 'indexes' THEN indexes_processed::float8 / nullif(indexes_total, 0)
	END
FROM (SELECT) one LEFT JOIN replp2p.stat_join ON true
