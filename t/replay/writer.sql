-- Writes invented rows into any tables, for t/Replp2p/Replay.pm. All objects are temporary.
--
-- The application's constraints and triggers reject some of the rows. Updates and deletes concern only
-- rows of the writer, never those of a migration. Each write is recorded as a statement with literal
-- values, also for ids and times, so that another server can repeat it.

SET lock_timeout = '200 ms';
SET statement_timeout = 0;
CREATE TEMP TABLE written (n serial PRIMARY KEY, relation oid, xact xid, is_concurrent boolean, statement text, columns_ever int);
CREATE INDEX ON written (relation);

-- Record a write. The caller still has its lock, so the table has the columns that the write has met.
CREATE FUNCTION pg_temp.record(target oid, xact xid, statement text) RETURNS void LANGUAGE sql AS $$
	INSERT INTO pg_temp.written (relation, xact, statement, columns_ever)
	SELECT oid, xact, statement, relnatts FROM pg_class WHERE oid = target AND xact IS NOT NULL
$$;

-- Return an expression that identifies the row t of a table: its primary key, or else the whole row.
CREATE FUNCTION pg_temp.key_of(target oid) RETURNS text LANGUAGE sql AS $$
	SELECT coalesce('jsonb_build_object(' || string_agg(format('%L, t.%1$I', attname), ', ') || ')', 'to_jsonb(t.*)')
	FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY (conkey) WHERE conrelid = target AND contype = 'p'
$$;

-- Return a value of a type as text, or NULL if the type is unknown.
CREATE FUNCTION pg_temp.value_of(type_id oid) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	RETURN CASE
		WHEN typtype = 'd' THEN pg_temp.value_of(typbasetype)
		WHEN typtype = 'e' THEN (SELECT enumlabel::text FROM pg_enum WHERE enumtypid = type_id ORDER BY random() LIMIT 1)
		WHEN typtype = 'r' THEN 'empty'
		WHEN typcategory = 'A' OR typname IN ('json', 'jsonb') THEN '{}'
		WHEN typcategory = 'B' THEN (random() < 0.5)::text
		WHEN typcategory = 'D' THEN clock_timestamp()::text
		WHEN typcategory = 'I' THEN '192.0.2.1'
		WHEN typname = 'uuid' THEN gen_random_uuid()::text
		WHEN typcategory = 'N' THEN (100 + random() * 400)::int::text
		WHEN typcategory IN ('S', 'T') OR typname IN ('bytea', 'ltree', 'tsvector') THEN (1000 + random() * 30000)::int::text
	END FROM pg_type WHERE oid = type_id;
END $$;

-- Return the columns of the foreign keys of a new row. Insert parents where they are missing.
CREATE FUNCTION pg_temp.references_of(target regclass, is_full boolean, children oid[]) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	fk record;
	chosen jsonb;
	result jsonb := '{}';
BEGIN
	FOR fk IN
		SELECT confrelid, bool_and(c.attnotnull) AS is_required, jsonb_object_agg(c.attname, NULL) AS nulls,
			format('SELECT jsonb_build_object(%s) FROM %s ORDER BY random() LIMIT 1',
				string_agg(format('%L, %I::text', c.attname, p.attname), ', '), confrelid::regclass) AS query
		FROM pg_constraint k, unnest(conkey, confkey) u (own, other), pg_attribute c, pg_attribute p
		WHERE conrelid = target AND contype = 'f' AND conparentid = 0
			AND (c.attrelid, c.attnum, p.attrelid, p.attnum) = (conrelid, own, confrelid, other)
		GROUP BY k.oid, confrelid
	LOOP
		chosen := NULL;
		IF fk.is_required OR is_full THEN
			EXECUTE fk.query INTO chosen;
		END IF;
		IF fk.is_required AND (chosen IS NULL OR random() < 0.1 AND cardinality(children) = 1) AND fk.confrelid <> ALL (children) THEN
			PERFORM pg_temp.row_insert(fk.confrelid, children);
			EXECUTE fk.query INTO chosen;
		END IF;
		result := fk.nulls || result || coalesce(chosen, '{}');
	END LOOP;
	RETURN result;
END $$;

-- Insert a row. If a full row is rejected, try one with only the required columns.
CREATE FUNCTION pg_temp.row_insert(target regclass, children oid[], is_full boolean DEFAULT true) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	referred jsonb := pg_temp.references_of(target, is_full, children || target::oid);
	list text;
	names text;
	literals text;
	xact xid;
BEGIN
	SELECT string_agg(CASE
		WHEN attgenerated <> '' THEN 'DEFAULT'
		WHEN referred ? attname THEN quote_nullable(referred ->> attname)
		WHEN atthasdef OR attidentity <> '' OR NOT (attnotnull OR is_full) THEN 'DEFAULT'
		ELSE format('%L::%s', pg_temp.value_of(atttypid), format_type(atttypid, atttypmod)) END, ', ' ORDER BY attnum),
		string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE attgenerated = ''),
		string_agg(format('quote_nullable(%I)', attname), ', ' ORDER BY attnum) FILTER (WHERE attgenerated = '')
	INTO list, names, literals FROM pg_attribute WHERE attrelid = target AND attnum > 0 AND NOT attisdropped;
	EXECUTE format('INSERT INTO %s VALUES (%s) RETURNING xmin, array_to_string(ARRAY[%s], '', '')', target, list, literals) INTO xact, list;
	PERFORM pg_temp.record(target, xact, format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE VALUES (%s)', target, names, list));
EXCEPTION WHEN data_exception OR integrity_constraint_violation OR raise_exception THEN
	IF NOT is_full THEN
		RAISE;
	END IF;
	PERFORM pg_temp.row_insert(target, children, false);
END $$;

-- Try to insert, update or delete a row. During a migration, its triggers must not create or drop tables.
CREATE FUNCTION pg_temp.row_write(target regclass, operation text, is_concurrent boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	tables bigint := (SELECT count(*) FROM pg_temp.tables(NULL));
	before int := (SELECT coalesce(max(n), 0) FROM pg_temp.written);
	statement text := format('DELETE FROM ONLY %s t', target);
	place tid;
	key jsonb;
	xact xid;
BEGIN
	IF operation = 'insert' THEN
		PERFORM pg_temp.row_insert(target, '{}');
	ELSE
		EXECUTE format('SELECT ctid, %s FROM ONLY %s t WHERE t.xmin IN (SELECT xact FROM pg_temp.written WHERE relation = %s)
			ORDER BY random() LIMIT 1', pg_temp.key_of(target), target, target::oid) INTO place, key;
		IF operation = 'update' THEN
			SELECT format('UPDATE ONLY %s t SET %I = %L', target, attname, pg_temp.value_of(atttypid)) INTO statement
			FROM pg_attribute WHERE attrelid = target AND attnum > 1 AND NOT attisdropped ORDER BY random() LIMIT 1;
		END IF;
		EXECUTE format('%s WHERE ctid = %L RETURNING xmin', statement, place) INTO xact;
		PERFORM pg_temp.record(target, xact, format('%s WHERE %s = %L', statement, pg_temp.key_of(target), key));
	END IF;
	SET CONSTRAINTS ALL IMMEDIATE;
	IF is_concurrent AND tables <> (SELECT count(*) FROM pg_temp.tables(NULL)) THEN
		RAISE 'the schema has changed';
	END IF;
	UPDATE pg_temp.written SET is_concurrent = row_write.is_concurrent WHERE n > before;
EXCEPTION WHEN OTHERS THEN
	NULL;
END $$;

-- Return the tables that have one of these names, or all for NULL.
CREATE FUNCTION pg_temp.tables(names text[]) RETURNS SETOF oid LANGUAGE sql AS $$
	SELECT oid FROM pg_class WHERE relkind IN ('r', 'p') AND relpersistence = 'p' AND oid >= 16384
		AND relnamespace::regnamespace::text <> 'replp2p' AND (names IS NULL OR lower(relname) = ANY (names))
$$;

-- Give rows to these tables.
CREATE PROCEDURE pg_temp.fill(names text[]) LANGUAGE plpgsql AS $$
DECLARE
	target oid;
BEGIN
	FOR target IN SELECT t FROM generate_series(1, 2), pg_temp.tables(names) t LOOP
		PERFORM pg_temp.row_write(target, 'insert', false);
		COMMIT;
	END LOOP;
END $$;

-- Write to these tables, or to any if there are none, while another session holds advisory lock 1.
-- The pauses grow, so that the tables stay small.
CREATE PROCEDURE pg_temp.write(names text[]) LANGUAGE plpgsql AS $$
DECLARE
	targets oid[] := coalesce(nullif(ARRAY(SELECT pg_temp.tables(names)), '{}'), ARRAY(SELECT pg_temp.tables(NULL)));
BEGIN
	LOOP
		PERFORM pg_temp.row_write(targets[1 + floor(random() * cardinality(targets))],
			('{insert,insert,insert,update,update,delete}'::text[])[1 + floor(random() * 6)], true);
		COMMIT;
		EXIT WHEN pg_try_advisory_xact_lock(1);
		PERFORM pg_sleep(least(0.002 + extract(epoch FROM clock_timestamp() - statement_timestamp()) / 50, 0.1));
	END LOOP;
END $$;

-- Repeat a recorded write. It can fail, for example if its column has been dropped.
CREATE PROCEDURE pg_temp.repeat(statement text) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE statement;
EXCEPTION WHEN OTHERS THEN
	NULL;
END $$;

-- Return the fields of these tables. A field is empty if it is NULL, or has a constant default.
CREATE FUNCTION pg_temp.fields(names text[]) RETURNS TABLE ("row" text, name text, is_empty boolean) LANGUAGE plpgsql AS $$
DECLARE
	query text;
BEGIN
	FOR query IN
		SELECT format('SELECT %L || %s::text, f.* FROM ONLY %s t, LATERAL (VALUES %s) f', attrelid::regclass || ' ', pg_temp.key_of(attrelid), attrelid::regclass,
			string_agg(format('(%L, coalesce(t.%1$I::text = (%s)::%s::text, t.%1$I::text IS NULL))', attname,
				coalesce(substring(pg_get_expr(adbin, adrelid) FROM '^(?:[\d.]+|true|false|''[^'']*''::[^()|]+)$'), 'NULL'), format_type(atttypid, atttypmod)), ', '))
		FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
		WHERE attrelid IN (SELECT pg_temp.tables(names)) AND attnum > 0 AND NOT attisdropped AND has_table_privilege(attrelid, 'SELECT')
		GROUP BY attrelid
	LOOP
		RETURN QUERY EXECUTE query;
	END LOOP;
END $$;
