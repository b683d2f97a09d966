-- What in a database needs care with several writers, the worst first. This reads only the catalogs and the
-- statistics, and needs no extension. Counters, version columns, numbers and job queues are recognized by their names,
-- and by the statements that have used them.
--
-- inspect.c puts two queries in front: statements (query), and merged (relation, column_name) for the columns that
-- have a merge. A third one, shown, has the number of findings to show. A finding is one check for one table.
, tables AS (
	SELECT c.*, c.oid::regclass::text AS name,
		pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid) AS writes
	FROM pg_class c
	WHERE c.oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence <> 't'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (c.tableoid, c.oid, 'e'))
), columns AS (
	SELECT a.*, relname, format('%s.%I', t.name, attname) AS name, typcategory, typname
	FROM tables t JOIN pg_attribute a ON attrelid = t.oid JOIN pg_type y ON y.oid = atttypid
	WHERE attnum > 0 AND NOT attisdropped AND NOT relispartition
), keys AS (
	SELECT DISTINCT ON (indrelid) indrelid, indexrelid FROM pg_index
	WHERE indisunique AND indisvalid AND (indimmediate OR indisprimary) AND indpred IS NULL AND indexprs IS NULL
		AND NOT EXISTS (SELECT FROM pg_attribute
			WHERE attrelid = indrelid AND attnum = ANY (indkey[0:indnkeyatts - 1]) AND NOT attnotnull)
	ORDER BY indrelid, indisreplident DESC, indisprimary DESC, indexrelid
), leaves AS (
	SELECT t.oid AS root, coalesce(relid, t.oid) AS leaf FROM tables t LEFT JOIN pg_partition_tree(t.oid) p ON true
	WHERE isleaf IS NOT FALSE AND t.oid IN (SELECT unnest(ARRAY[conrelid, confrelid]) FROM pg_constraint WHERE contype = 'f')
), foreign_keys AS (
	SELECT conname, conrelid, confrelid, conindid,
		ARRAY(SELECT attname FROM unnest(conkey) WITH ORDINALITY u (attnum, place) JOIN pg_attribute USING (attnum)
			WHERE attrelid = conrelid ORDER BY place) AS columns,
		convalidated AND to_jsonb(k) -> 'conperiod' = 'true' IS NOT TRUE AND NOT EXISTS (
			SELECT FROM leaves WHERE root IN (conrelid, confrelid) AND leaf NOT IN (SELECT indrelid FROM keys)) AS is_enforced,
		convalidated
	FROM pg_constraint k WHERE contype = 'f' AND conparentid = 0 AND conrelid IN (SELECT oid FROM tables)
), uses AS (
	-- what the statements do with a column; the table is known only by its name
	SELECT relname, m[1] AS attname, CASE
			WHEN query ~* ('\mwhere\M.*\m' || m[1] || '"?\s*=\s*\$') THEN 'version_columns'
			WHEN query ~* ('\mreturning\s+([\w"]+\.)*"?' || m[1] || '"?\s*$') THEN 'numbers'
			ELSE 'counters' END AS check_name
	FROM statements, substring(query FROM '(?i)\m(?:update|insert\s+into)\s+(?:only\s+)?(?:[\w"]+\.)?"?(\w+)') relname,
		regexp_matches(query, '\m(\w+)"?\s*=\s*\(?\s*(?:coalesce\s*\(\s*)?(?:[\w"]+\.)*"?(\w+)"?(?:\s*,[^)]*\))?\s*[-+]', 'gi') m
	WHERE m[1] = m[2]
	UNION
	SELECT m[2], m[1], 'numbers' FROM statements,
		regexp_matches(query, '\mmax\s*\(\s*(?:[\w"]+\.)*"?(\w+)"?\s*\)(?:\s*,[^)]*\))?\s*\+[^;]*\mfrom\s+(?:[\w"]+\.)?"?(\w+)', 'gi') m
	UNION
	SELECT substring(query FROM '(?i)\mfrom\s+(?:only\s+)?(?:[\w"]+\.)?"?(\w+)'), NULL, 'job_queues'
	FROM statements WHERE query ~* '\mskip\s+locked\M'
), numeric_columns AS (
	SELECT c.*, u.check_name IS NOT NULL AS is_seen, coalesce(u.check_name, CASE
			WHEN attnum = ANY (indkey) THEN NULL
			WHEN c.attname ~* '^(lock|row|obj|opt_?lock)?_?(version|revision)(_id)?$|^optlock$' THEN 'version_columns'
			WHEN c.attname ~* '^(max|next|last|current)_?(index|number|num|no|val|value|seq|hi)$|^(max|next)_?id$' THEN 'numbers'
			WHEN c.attname ~* '(^|_)(count|cnt|counter|stock|hits|views|likes)$|balance$|^num_' THEN 'counters' END) AS check_name,
		-- set_column_merge() accepts it, once it is NOT NULL
		indkey IS NOT NULL AND attnum <> ALL (indkey) AND attgenerated = '' AND typname IN ('int2', 'int4', 'int8', 'numeric')
			AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND contype = 'c' AND attnum = ANY (conkey))
			AS can_merge
	FROM columns c
		LEFT JOIN (SELECT lower(relname) AS relname, lower(attname) AS attname, max(check_name) AS check_name FROM uses GROUP BY 1, 2) u
			ON (u.relname, u.attname) = (lower(c.relname), lower(c.attname))
		LEFT JOIN (SELECT k.indrelid, indkey FROM keys k JOIN pg_index USING (indexrelid)) k ON k.indrelid = attrelid
	WHERE typcategory = 'N' AND (attrelid, c.attname::text) NOT IN (TABLE merged)
), checks (check_name, harm, title, detail, hint) AS (VALUES
	('timescaledb', 100, 'Extension TimescaleDB',
		'Hypertables are not replicated, and get no new chunks unless they are excluded.',
		'Call replp2p.exclude_table() for each hypertable. It then works on its node.'),
	('pg_ivm', 99, 'Extension pg_ivm',
		'Its views miss the changes of other nodes, and become wrong without an error.',
		'Use materialized views instead. Or call replp2p.exclude_table() for each view, and refresh_immv() before you read it.'),
	('large_objects', 95, 'Large objects',
		'They are not replicated, and cannot be written on a node.',
		'Copy them into bytea columns with lo_get() before you create the group.'),
	('numbers', 90, 'Columns that hand out numbers',
		'Two nodes can take the same number, as with max() + 1. One of their rows then replaces or displaces the other.',
		'Take the numbers from a sequence, or let one node assign them.'),
	('job_queues', 80, 'Probable job queues',
		'Row locks and SKIP LOCKED hold on one node only, so workers on two nodes can run the same job.',
		'Connect all workers of a queue to one node.'),
	('counters', 70, 'Probable counters',
		'If two nodes add to the same row at the same time, one addition is lost.',
		'Once the group exists, run the commands below on one node. A counter must be NOT NULL. A column without a command'
		' cannot be one, for example because of a CHECK: write it on one node.'),
	('version_columns', 65, 'Probable version columns',
		'Optimistic locking sees only its own node. Two nodes can both accept an edit, and one edit is lost.',
		'Edit each row on one node, or keep both edits with the conflict handler vector_clock.'),
	('unlogged', 60, 'Unlogged tables',
		'Their rows are not replicated.',
		'Run ALTER TABLE ... SET LOGGED before you create the group, if other nodes need the rows.'),
	('no_key', 55, 'Tables without a key',
		'An update can bring back a row that another node has deleted. With a unique index, the nodes can also differ.',
		'Add a primary key.'),
	('foreign_keys', 50, 'Tables with foreign keys that hold on one node only',
		'One node can delete a row while another one adds a reference to it. That orphan stays in its table, because'
		' one of the two tables has no key, or the constraint is not valid or has a PERIOD.',
		'Add a primary key, and validate the constraint. Otherwise write both tables on one node.'),
	('unindexed_keys', 48, 'Foreign keys without an index',
		'After each transaction that removes a referenced row, every other node reads the whole referencing table.',
		'Run the commands below. In a large table that is in use and has no partitions, add CONCURRENTLY.'),
	('unique_keys', 45, 'Second unique keys and exclusion constraints',
		'Two nodes can accept the same value. The later row stays, and the other one moves to replp2p.displaced.',
		'Assign such values on one node, or watch that view.'),
	('small_ids', 40, 'Sequences of type integer or smallint',
		'Each node generates different values, so these run out much sooner.',
		'Change the sequence and its columns to bigint.')
), objects (check_name, relation, name, is_seen, remedy) AS (
	SELECT check_name, attrelid, name, is_seen, CASE WHEN check_name = 'counters' AND can_merge THEN concat(
			CASE WHEN NOT attnotnull THEN format(E'UPDATE %1$s SET %2$I = 0 WHERE %2$I IS NULL;\nALTER TABLE %1$s ALTER %2$I SET NOT NULL%3$s;\n',
				attrelid::regclass, attname, CASE WHEN NOT atthasdef THEN format(', ALTER %I SET DEFAULT 0', attname) END) END,
			format('SELECT replp2p.set_column_merge(%L, %L, ''counter'');', attrelid::regclass, attname)) END
	FROM numeric_columns WHERE check_name IS NOT NULL
	UNION ALL
	SELECT 'job_queues', oid, name, is_seen, NULL
	FROM (SELECT *, lower(relname) IN (SELECT lower(relname) FROM uses WHERE check_name = 'job_queues') IS TRUE AS is_seen FROM tables) t
	WHERE NOT relispartition AND (is_seen OR relname ~* '(^|_)(jobs?|queues?|outbox)(_|$)'
		OR oid IN (SELECT attrelid FROM columns WHERE attname ~* '^(locked|claimed|leased)_?(at|by|until)$'))
	UNION ALL
	-- a table that only gets inserts needs none
	SELECT 'no_key', oid, name, false, NULL FROM tables
	WHERE relkind = 'r' AND relpersistence = 'p' AND oid NOT IN (SELECT indrelid FROM keys)
		AND (writes = 0 OR pg_stat_get_tuples_updated(oid) > 0 OR oid IN (SELECT indrelid FROM pg_index WHERE indisunique OR indisexclusion))
	UNION ALL
	SELECT 'unique_keys', oid, indexrelid::regclass::text, false, NULL FROM tables JOIN pg_index ON indrelid = oid
	WHERE (indisunique OR indisexclusion) AND NOT relispartition AND indexrelid NOT IN (SELECT indexrelid FROM keys)
	UNION ALL
	SELECT 'foreign_keys', oid, name, false, NULL FROM tables
	WHERE oid IN (SELECT conrelid FROM foreign_keys WHERE NOT is_enforced)
	UNION ALL
	-- a parent that only gets inserts, and updates of other columns than its key, causes no search
	SELECT 'unindexed_keys', conrelid, format('%s.%I', conrelid::regclass, conname), false,
		format('CREATE INDEX ON %s (%s);', conrelid::regclass, (SELECT string_agg(quote_ident(c), ', ') FROM unnest(columns) c))
	FROM foreign_keys f
	WHERE convalidated AND (
			SELECT sum(writes) = 0 OR sum(pg_stat_get_tuples_deleted(leaf)) > 0
				OR sum(pg_stat_get_tuples_updated(leaf)) > 0 AND conindid NOT IN (SELECT indexrelid FROM keys)
			FROM leaves JOIN tables t ON t.oid = leaf WHERE root = confrelid)
		-- apply can use an index that begins with one of the columns, and leaves out at most their NULLs
		AND EXISTS (SELECT FROM leaves WHERE root = conrelid AND NOT EXISTS (
			SELECT FROM pg_index JOIN pg_attribute ON (attrelid, attnum) = (indrelid, indkey[0])
			WHERE indrelid = leaf AND indisvalid AND attname = ANY (columns) AND pg_index_has_property(indexrelid, 'index_scan')
				AND (indpred IS NULL OR string_to_array(translate(pg_get_expr(indpred, indrelid), '()', ''), ' AND ')
					<@ ARRAY(SELECT quote_ident(c) || ' IS NOT NULL' FROM unnest(columns) c))))
	UNION ALL
	SELECT 'large_objects', attrelid, name, false, NULL FROM columns WHERE typname IN ('lo', 'oid')
	UNION ALL
	SELECT 'large_objects', 0, count(*) || ' in pg_largeobject', true, NULL FROM pg_largeobject_metadata HAVING count(*) > 0
	UNION ALL
	SELECT 'small_ids', seqrelid, seqrelid::regclass::text, false, NULL FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid
	WHERE (seqtypid <> 'bigint'::regtype OR seqrelid IN (
			SELECT refobjid FROM pg_depend JOIN pg_attrdef d ON (d.tableoid, d.oid) = (classid, objid)
				JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE atttypid IN ('int2'::regtype, 'int4'::regtype)))
		AND relpersistence = 'p' AND relnamespace::regnamespace::text <> 'replp2p'
	UNION ALL
	SELECT 'unlogged', oid, name, false, NULL FROM tables WHERE relpersistence = 'u'
	UNION ALL
	SELECT extname, 0, extname, true, NULL FROM pg_extension WHERE extname IN ('timescaledb', 'pg_ivm')
), findings AS (
	-- each further table of a check counts less, so that one check does not hide all others
	SELECT check_name, relation, harm + 25 * bool_or(is_seen)::int
		- 8 * row_number() OVER (PARTITION BY check_name ORDER BY bool_or(is_seen) DESC, coalesce(writes, 0) DESC, count(*) DESC, min(o.name))
		AS score
	FROM objects o JOIN checks USING (check_name) LEFT JOIN tables t ON t.oid = relation
	GROUP BY check_name, relation, harm, writes
), ranked AS (
	SELECT *, row_number() OVER (ORDER BY score DESC, check_name) AS rank FROM findings
)
SELECT check_name, title, array_agg(name ORDER BY rank, name) AS objects, detail, hint, NULL AS commands, min(rank) AS rank,
	array_agg(name ORDER BY rank, name) FILTER (WHERE rank <= (TABLE shown)) AS shown,
	string_agg(remedy, E'\n' ORDER BY rank, name) FILTER (WHERE rank <= (TABLE shown)) AS remedies
FROM objects JOIN ranked USING (check_name, relation) JOIN checks USING (check_name)
GROUP BY check_name, title, detail, hint
