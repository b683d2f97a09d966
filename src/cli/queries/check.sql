-- What in a database needs care with several writers. This reads only the catalogs, and needs no extension.
-- Counters, version columns and job queues are recognized by their names.
WITH tables AS (
	SELECT c.*, c.oid::regclass::text AS name FROM pg_class c
	WHERE c.oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence <> 't'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (c.tableoid, c.oid, 'e'))
), columns AS (
	SELECT a.*, t.name AS table_name, format('%s.%I', t.name, attname) AS name, typcategory, typname
	FROM tables t JOIN pg_attribute a ON attrelid = t.oid JOIN pg_type y ON y.oid = atttypid
	WHERE attnum > 0 AND NOT attisdropped AND NOT relispartition
), keys AS (
	SELECT DISTINCT ON (indrelid) indrelid, indexrelid FROM pg_index
	WHERE indisunique AND indisvalid AND (indimmediate OR indisprimary) AND indpred IS NULL AND indexprs IS NULL
		AND NOT EXISTS (SELECT FROM pg_attribute
			WHERE attrelid = indrelid AND attnum = ANY (indkey[0:indnkeyatts - 1]) AND NOT attnotnull)
	ORDER BY indrelid, indisreplident DESC, indisprimary DESC, indexrelid
), checks (check_name, title, detail, hint, objects) AS (VALUES
	('no_key', 'Tables without a key',
		'A row that two nodes update at the same time becomes two rows.',
		'Add a primary key. A table that only gets inserts needs none.',
		ARRAY(SELECT name FROM tables WHERE relkind = 'r' AND relpersistence = 'p' AND oid NOT IN (SELECT indrelid FROM keys))),
	('unique_keys', 'Second unique keys and exclusion constraints',
		'Two nodes can accept the same value. The later row stays, and the other one moves to replp2p.displaced.',
		'Assign such values on one node, or watch that view.',
		ARRAY(SELECT indexrelid::regclass::text FROM tables JOIN pg_index ON indrelid = oid
			WHERE (indisunique OR indisexclusion) AND NOT relispartition AND indexrelid NOT IN (SELECT indexrelid FROM keys))),
	('foreign_keys', 'Tables with foreign keys',
		'One node can delete a row while another one adds a reference to it.',
		'Mark referenced rows as deleted, or write both tables on one node. replp2p.fk_violations() finds orphans.',
		ARRAY(SELECT name FROM tables WHERE oid IN (SELECT conrelid FROM pg_constraint WHERE contype = 'f' AND conparentid = 0))),
	('large_objects', 'Large objects',
		'They are not replicated, and cannot be written on a node.',
		'Copy them into bytea columns with lo_get() before you create the group.',
		ARRAY(SELECT name FROM columns WHERE typname IN ('lo', 'oid')
			UNION ALL SELECT count(*) || ' in pg_largeobject' FROM pg_largeobject_metadata HAVING count(*) > 0)),
	('version_columns', 'Probable version columns',
		'Optimistic locking sees only its own node. Two nodes can both accept an edit, and one edit is lost.',
		'Edit each row on one node, or keep both edits with the conflict handler vector_clock.',
		ARRAY(SELECT name FROM columns WHERE typcategory = 'N' AND attname ~* '^(lock|row|obj|opt_?lock)?_?(version|revision)(_id)?$|^optlock$')),
	('counters', 'Probable counters',
		'If two nodes add to the same row at the same time, one addition is lost.',
		'Call replp2p.set_column_merge() with ''counter''. A limit, such as a stock that must not be negative, needs one writer.',
		ARRAY(SELECT name FROM columns WHERE typcategory = 'N' AND attname ~* '(^|_)(count|counter|stock|hits|views|likes)$|balance$')),
	('job_queues', 'Probable job queues',
		'Row locks and SKIP LOCKED hold on one node only, so workers on two nodes can run the same job.',
		'Connect all workers of a queue to one node.',
		ARRAY(SELECT name FROM tables WHERE NOT relispartition AND relname ~* '(^|_)(jobs?|queues?|outbox)(_|$)'
			UNION SELECT table_name FROM columns WHERE attname ~* '^(locked|claimed|leased)_?(at|by|until)$')),
	('small_ids', 'Sequences of type integer or smallint',
		'Each node generates different values, so these run out much sooner.',
		'Change the sequence and its columns to bigint.',
		ARRAY(SELECT seqrelid::regclass::text FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid
			WHERE (seqtypid <> 'bigint'::regtype OR seqrelid IN (
				SELECT refobjid FROM pg_depend JOIN pg_attrdef d ON (d.tableoid, d.oid) = (classid, objid)
					JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE atttypid IN ('int2'::regtype, 'int4'::regtype)))
				AND relpersistence = 'p' AND relnamespace::regnamespace::text <> 'replp2p')),
	('unlogged', 'Unlogged tables',
		'Their rows are not replicated.',
		'Run ALTER TABLE ... SET LOGGED before you create the group, if other nodes need the rows.',
		ARRAY(SELECT name FROM tables WHERE relpersistence = 'u')),
	('timescaledb', 'Extension TimescaleDB',
		'Hypertables are not replicated, and get no new chunks unless they are excluded.',
		'Call replp2p.exclude_table() for each hypertable. It then works on its node.',
		ARRAY(SELECT extname::text FROM pg_extension WHERE extname = 'timescaledb')),
	('pg_ivm', 'Extension pg_ivm',
		'Its views miss the changes of other nodes, and become wrong without an error.',
		'Use materialized views instead. Or call replp2p.exclude_table() for each view, and refresh_immv() before you read it.',
		ARRAY(SELECT extname::text FROM pg_extension WHERE extname = 'pg_ivm'))
)
SELECT check_name, title, ARRAY(SELECT unnest(objects) ORDER BY 1) AS objects, detail, hint, NULL AS commands FROM checks WHERE objects <> '{}'
