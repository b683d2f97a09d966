/* sql/replp2p--0.2.0--0.3.0.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION replp2p UPDATE TO '0.3.0'" to load this file. \quit

-- These rows can have values that were erased before a role got its privilege on the table. All roles may read
-- the view conflicts, so a grant of their own can mean more.
CREATE FUNCTION replp2p.may_see_conflicts(relation oid, writers_may boolean DEFAULT false)
RETURNS boolean
LANGUAGE sql STABLE
RETURN coalesce(
	(SELECT has_table_privilege(c.oid, 'SELECT')
			AND has_schema_privilege(c.relnamespace, 'USAGE')
			AND NOT row_security_active(c.oid)
			AND (pg_has_role(c.relowner, 'USAGE')
				 OR writers_may AND has_any_column_privilege(c.oid, 'UPDATE')
				 OR EXISTS (SELECT FROM pg_catalog.pg_class v, aclexplode(v.relacl) a
							WHERE v.relname = 'conflicts' AND v.relnamespace = 'replp2p'::regnamespace
							  AND a.privilege_type = 'SELECT' AND a.grantee <> 0 AND pg_has_role(a.grantee, 'USAGE')))
	 FROM pg_catalog.pg_class c WHERE c.oid = relation),
	-- the table is gone, and may have had policies
	pg_has_role('pg_read_all_data', 'USAGE') AND NOT row_security_active('replp2p.conflict_history'::regclass));
COMMENT ON FUNCTION replp2p.may_see_conflicts(oid, boolean) IS
'whether the views conflicts, displaced, failed_changes and, with writers_may, siblings show the rows of a table to the current user';
REVOKE ALL ON FUNCTION replp2p.may_see_conflicts(oid, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION replp2p.may_see_conflicts(oid, boolean) TO PUBLIC;

CREATE OR REPLACE VIEW replp2p.siblings WITH (security_barrier) AS
	SELECT s.relation,
		   s.key,
		   s.row_data AS row,
		   m.node_name AS origin,
		   s.seq,
		   timestamptz '2000-01-01 00:00:00+00' + s.stamp * interval '1 microsecond' AS stamp,
		   s.is_winner,
		   s.kind
	FROM replp2p.sibling_rows s
		 JOIN pg_catalog.pg_class c ON c.oid = s.relation
		 LEFT JOIN replp2p.member_names m ON m.node_id = s.node_id AND m.epoch = s.epoch
	WHERE replp2p.may_see_conflicts(c.oid, writers_may => true)
	OFFSET 0;
COMMENT ON VIEW replp2p.siblings IS
'the concurrent versions of rows in tables with handler vector_clock, including the version that is in the table, until a later write replaces them; shows only tables that the user can read and update, or whose conflicts the user can see';

CREATE OR REPLACE VIEW replp2p.displaced WITH (security_barrier) AS
	SELECT d.relation,
		   d.key,
		   d.row_data AS row,
		   o.node_name AS origin,
		   nullif(d.seq, 0) AS seq,
		   timestamptz '2000-01-01 00:00:00+00' + nullif(d.stamp, 0) * interval '1 microsecond' AS stamp,
		   coalesce(d.by_key -> 1, d.by_key) AS displaced_by,
		   b.node_name AS displaced_by_origin,
		   nullif(d.by_seq, 0) AS displaced_by_seq,
		   timestamptz '2000-01-01 00:00:00+00' + nullif(d.by_stamp, 0) * interval '1 microsecond' AS displaced_by_stamp,
		   d.displaced_at,
		   (d.by_key ->> 0)::name AS foreign_key,
		   d.by_key -> 2 = 'true' IS TRUE AS has_stand_in
	FROM replp2p.displaced_rows d
		 JOIN pg_catalog.pg_class c ON c.oid = d.relation
		 LEFT JOIN replp2p.member_names o ON o.node_id = d.node_id AND o.epoch = d.epoch
		 LEFT JOIN replp2p.member_names b ON b.node_id = d.by_node_id AND b.epoch = d.by_epoch
	WHERE replp2p.may_see_conflicts(c.oid)
	OFFSET 0;
COMMENT ON VIEW replp2p.displaced IS
'rows that are kept outside of their table on all nodes, because a later row has the same value in another unique key, or because the row that they reference is missing; a row returns when that has changed, and is discarded when its primary key is written again; shows only tables whose conflicts the user can see';

CREATE OR REPLACE VIEW replp2p.failed_changes WITH (security_barrier) AS
	SELECT f.id,
		   m.node_name AS origin,
		   f.seq,
		   timestamptz '2000-01-01 00:00:00+00' + f.stamp * interval '1 microsecond' AS stamp,
		   CASE WHEN f.table_name IS NOT NULL
				THEN array_to_string(format('%I.%I', f.schema_name, f.table_name) || f.more_tables, ', ')
		   END AS relation,
		   f.operation,
		   CASE WHEN r.may_read THEN f.key END AS key,
		   CASE WHEN r.may_read THEN f.remote_row END AS remote_row,
		   CASE WHEN r.may_read OR NOT f.error_quotes_rows THEN f.error_message
				ELSE '<insufficient privilege>'
		   END AS error_message,
		   CASE WHEN r.may_read THEN f.error_detail END AS error_detail,
		   CASE WHEN r.may_read OR NOT f.error_quotes_rows THEN f.error_hint END AS error_hint,
		   f.sqlstate,
		   f.attempts,
		   f.first_attempt,
		   f.last_attempt
	FROM replp2p.failed_transactions f
		 LEFT JOIN replp2p.member_names m ON m.slot = f.slot
		 CROSS JOIN replp2p.may_see_conflicts(f.relation) r (may_read)
	WHERE r.may_read OR pg_has_role(current_user, 'pg_monitor', 'USAGE')
	OFFSET 0;

COMMENT ON COLUMN replp2p.failed_changes.key IS 'The key and the row, for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.remote_row IS 'The key and the row, for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.error_message IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.error_detail IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.error_hint IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.sqlstate IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';

COMMENT ON COLUMN replp2p.conflicts.message IS 'Error of a custom function, of a merged row, or of a skipped change; or the table of a replaced insert, or of a row that was lost to a DROP or TRUNCATE.';
COMMENT ON FUNCTION replp2p.acknowledge_conflicts() IS
'say that you have looked at the writes that rejoin() could not publish, that another row has replaced, or that were lost to a DROP or TRUNCATE; they then expire like other conflicts; returns their number';
COMMENT ON COLUMN replp2p.stat_capture.skipped_changes IS 'Number of changes that version 0.2 could not replicate, and has left out.';
COMMENT ON COLUMN replp2p.schema_turn.voters IS 'A node needs the votes of more than half of these. They are the members that are no spokes.';

CREATE FUNCTION replp2p.get_sequence_limit(sequence oid, stored bigint)
RETURNS bigint
LANGUAGE C STABLE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_get_sequence_limit';
COMMENT ON FUNCTION replp2p.get_sequence_limit(oid, bigint) IS
'the limit of a sequence as its user has defined it; the server calls it for queries of pg_sequence';

REVOKE ALL ON FUNCTION replp2p.get_sequence_limit(oid, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION replp2p.get_sequence_limit(oid, bigint) TO PUBLIC;

CREATE OR REPLACE VIEW replp2p.tables AS
	-- the greatest change of each handler and merge; a change that is not captured yet is the greatest
	WITH handlers AS MATERIALIZED (
		SELECT DISTINCT ON (relation, column_name) relation, column_name, setting, function_name
		FROM replp2p.get_table_handlers()
		ORDER BY relation, column_name, stamp DESC NULLS FIRST, author_id DESC, author_epoch DESC,
				 seq DESC, serial DESC
	)
	SELECT c.oid::regclass AS relation,
		   c.relpersistence = 'p' AND NOT x.excluded AS replicated,
		   coalesce(k.identity, 'none') AS identity,
		   CASE WHEN x.excluded THEN NULL
				WHEN c.relpersistence <> 'p'
				THEN 'not replicated: the changes of an unlogged table are not in the WAL'
				WHEN m.counters AND c.relreplident <> 'f'
				THEN 'counters count only what is set: set REPLICA IDENTITY FULL'
				WHEN m.merges IS NOT NULL AND EXISTS (
					WITH RECURSIVE types AS (
						SELECT a.atttypid AS oid FROM pg_catalog.pg_attribute a
						WHERE a.attrelid = c.oid AND m.merges ? a.attname
						UNION SELECT t.typbasetype FROM types JOIN pg_catalog.pg_type t USING (oid)
					)
					SELECT FROM types JOIN pg_catalog.pg_type t USING (oid)
					WHERE t.typtype <> 'd' AND t.oid <> ALL ('{int2,int4,int8,numeric}'::regtype[]))
				THEN 'a column has a merge, but another type by now, so nodes may differ: set the merge to none, and call verify()'
				WHEN h.setting IS NOT DISTINCT FROM 'custom' AND NOT EXISTS (
					SELECT FROM pg_catalog.pg_proc p
					WHERE p.proname = (parse_ident(h.function_name, false))[2]::name
					  AND p.proargtypes[0] IN (SELECT k.reltype FROM pg_catalog.pg_class k WHERE k.oid = ANY (
							c.oid || ARRAY(SELECT relid::oid FROM pg_catalog.pg_partition_ancestors(c.oid))))
					  AND format('%s.%I', p.pronamespace::regnamespace, p.proname) = h.function_name)
				THEN format('a conflict would stop replication: create function %s, or set another handler', h.function_name)
		   END AS warning,
		   coalesce(h.setting, 'by_statement') AS handler,
		   h.function_name AS handler_function,
		   m.merges
	FROM pg_catalog.pg_class c
		 CROSS JOIN LATERAL (
			SELECT EXISTS (SELECT FROM replp2p.excluded_tables e WHERE e.relation = c.oid) AS excluded
		 ) x
		 LEFT JOIN LATERAL (
			-- FULL: a second key or the primary key identifies, the rest of the old row comes with it;
			-- generated columns are not sent, so a key with one is none
			SELECT CASE WHEN i.indisprimary THEN 'primary key' ELSE n.relname::text END AS identity
			FROM pg_catalog.pg_index i
				 JOIN pg_catalog.pg_class n ON n.oid = i.indexrelid
			WHERE i.indrelid = c.oid
			  AND i.indisvalid AND i.indisunique AND i.indimmediate AND i.indpred IS NULL
			  AND NOT i.indisexclusion
			  AND CASE c.relreplident WHEN 'i' THEN i.indisreplident
									  WHEN 'n' THEN false
									  ELSE i.indisreplident OR (i.indisprimary AND NOT EXISTS (
										SELECT FROM pg_catalog.pg_index o WHERE o.indrelid = c.oid AND o.indisreplident))
				  END
			  AND NOT EXISTS (
				SELECT FROM pg_catalog.pg_attribute a
				WHERE a.attrelid = c.oid AND a.attgenerated <> ''
				  AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1])
			  )
		 ) k ON true
		 LEFT JOIN handlers h ON h.relation = c.oid AND h.column_name IS NULL
		 CROSS JOIN LATERAL (
			SELECT jsonb_object_agg(g.column_name, g.setting) AS merges,
				   coalesce(bool_or(g.setting = 'counter'), false) AS counters
			FROM handlers g
			WHERE g.relation = c.oid AND g.column_name IS NOT NULL AND g.setting <> 'none'
		 ) m
	WHERE c.relkind IN ('r', 'p')
	  AND c.relpersistence <> 't'
	  AND c.oid >= 16384
	  AND c.relnamespace IN (SELECT n.oid FROM pg_catalog.pg_namespace n
							 WHERE n.nspname !~ '^pg_' AND n.nspname NOT IN ('information_schema', 'replp2p', 'pglogical'))
	  AND (pg_has_role(current_user, 'pg_monitor', 'USAGE')
		   OR has_table_privilege(c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER'));

CREATE OR REPLACE FUNCTION replp2p._restoring_call(s replp2p.restored_settings)
RETURNS text
LANGUAGE sql STABLE AS $$
	SELECT CASE s.kind
		WHEN 'merge' THEN
			format('SELECT replp2p.set_column_merge(%L, %L, %L)', s.relation, s.column_name, s.setting)
		WHEN 'handler' THEN
			format('SELECT replp2p.set_conflict_handler(%L, %L, %L)', s.relation, s.setting,
				   -- the function takes the rows of the table, or of one of which it is a partition
				   (SELECT f FROM unnest(s.relation::regclass || ARRAY(SELECT pg_partition_ancestors(s.relation)))
								  WITH ORDINALITY t (name, level),
						  textcat(nullif(s.function_name, ''), format('(%1$s, %1$s, replp2p.conflict)', t.name)) f
					ORDER BY to_regprocedure(f) IS NULL, level LIMIT 1))
		ELSE
			format('SELECT replp2p.set_placement(%L, %L, %L)', s.relation,
				   nullif(substring(s.setting, '[0-9]+'), '0'),
				   (SELECT array_agg(m[1]) FROM regexp_matches(s.setting, ', @([^,]+)', 'g') m))
		END
$$;

CREATE FUNCTION replp2p.advisory_call(key bigint, replaced oid, is_for_row boolean)
RETURNS void
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_advisory_call';
COMMENT ON FUNCTION replp2p.advisory_call(bigint, oid, boolean) IS
'take an advisory lock for the group; the server calls it in place of pg_advisory_lock() and its siblings';

CREATE FUNCTION replp2p.advisory_call(key1 integer, key2 integer, replaced oid, is_for_row boolean)
RETURNS void
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_advisory_call';
COMMENT ON FUNCTION replp2p.advisory_call(integer, integer, oid, boolean) IS
'take an advisory lock for the group; the server calls it in place of pg_advisory_lock() and its siblings';

CREATE FUNCTION replp2p.try_advisory_call(key bigint, replaced oid, is_for_row boolean)
RETURNS boolean
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_advisory_call';
COMMENT ON FUNCTION replp2p.try_advisory_call(bigint, oid, boolean) IS
'try or release an advisory lock for the group; the server calls it in place of pg_try_advisory_lock() and its siblings';

CREATE FUNCTION replp2p.try_advisory_call(key1 integer, key2 integer, replaced oid, is_for_row boolean)
RETURNS boolean
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_advisory_call';
COMMENT ON FUNCTION replp2p.try_advisory_call(integer, integer, oid, boolean) IS
'try or release an advisory lock for the group; the server calls it in place of pg_try_advisory_lock() and its siblings';

REVOKE ALL ON FUNCTION
	replp2p.advisory_call(bigint, oid, boolean),
	replp2p.advisory_call(integer, integer, oid, boolean),
	replp2p.try_advisory_call(bigint, oid, boolean),
	replp2p.try_advisory_call(integer, integer, oid, boolean)
FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
	replp2p.advisory_call(bigint, oid, boolean),
	replp2p.advisory_call(integer, integer, oid, boolean),
	replp2p.try_advisory_call(bigint, oid, boolean),
	replp2p.try_advisory_call(integer, integer, oid, boolean)
TO PUBLIC;

CREATE OR REPLACE FUNCTION replp2p.get_dumped_settings() RETURNS SETOF replp2p.restored_settings
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	SELECT format('%s.%I', c.relnamespace::regnamespace, c.relname) AS table_name, s.kind,
		   coalesce(a.attname, '') AS column_name, s.setting, s.function_name, NULL::text AS error_message,
		   EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisreplident) AS has_identity_index,
		   NULL::oid AS relation
	FROM ((SELECT DISTINCT ON (relation, column_number, kind)
				  relation, column_number, CASE column_name WHEN '' THEN 'handler' ELSE 'merge' END AS kind,
				  setting, function_name
		   FROM replp2p.table_handlers
		   ORDER BY relation, column_number, kind, stamp DESC NULLS FIRST, author_id DESC, author_epoch DESC,
					seq DESC, serial DESC)
		  UNION ALL
		  SELECT objoid, 0, 'placement', label, '' FROM pg_catalog.pg_seclabel WHERE provider = 'replp2p') s
		 JOIN pg_catalog.pg_class c ON c.oid = s.relation
		 LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = s.column_number AND NOT a.attisdropped
	WHERE s.setting NOT IN ('by_statement', 'none') AND (s.kind <> 'merge' OR a.attname IS NOT NULL)
$$;

CREATE OR REPLACE FUNCTION replp2p._handler_commands()
RETURNS TABLE (command text)
LANGUAGE sql STABLE AS $$
	WITH commands (step, replicated, command) AS (
		SELECT 1, replicated,
			   format('SELECT replp2p.set_conflict_handler(%L, %L%s);', relation, handler,
					  CASE handler
						  WHEN 'custom' THEN format(', %L', format('%s(%s, %s, replp2p.conflict)',
																   handler_function, relation, relation))
						  ELSE '' END)
		FROM replp2p.tables
		WHERE handler <> 'by_statement'
		UNION ALL
		SELECT 2, replicated, format('SELECT replp2p.set_column_merge(%L, %L, %L);', relation, m.key, m.value)
		FROM replp2p.tables, jsonb_each_text(merges) m
	)
	SELECT CASE WHEN replicated THEN '' ELSE '-- after include_table(): ' END || command FROM commands
	ORDER BY step, commands.command COLLATE "C"
$$;

CREATE OR REPLACE FUNCTION replp2p._placement_refusals(placed oid)
RETURNS TABLE (why text)
LANGUAGE sql STABLE AS $$
	SELECT why
	FROM replp2p.tables t, LATERAL (VALUES
		(identity = 'none',
		 'It has no primary key that identifies its rows on all nodes.'),
		(handler NOT IN ('by_statement', 'last_writer_wins') OR merges IS NOT NULL,
		 'It has a conflict handler or a column merge.'),
		((SELECT count(*) > 1 FROM pg_index WHERE indrelid = placed AND (indisunique OR indisexclusion)),
		 'It has a second unique key, or an exclusion constraint. Some of its rows can be in the view displaced.'),
		(EXISTS (SELECT FROM pg_constraint WHERE contype = 'f' AND placed IN (conrelid, confrelid)),
		 'A foreign key connects it with another table. A node could check that only if it had the rows of both.'),
		((SELECT relam <> (SELECT oid FROM pg_am WHERE amname = 'heap') FROM pg_class WHERE oid = placed),
		 'Its access method is not heap.'),
		(EXISTS (SELECT FROM pg_trigger WHERE tgrelid = placed AND tgtype & 32 > 0 AND tgenabled IN ('A', 'R')),
		 'It has a trigger for TRUNCATE that also fires for changes of other nodes.'),
		(EXISTS (SELECT FROM pg_seclabel WHERE provider = 'replp2p_feeds'
				 AND (objoid = placed OR objoid IN (SELECT pg_partition_ancestors(placed)))),
		 'It is sent to a partner, or received from one.')
	) refusal (holds, why)
	WHERE t.relation = placed AND holds
$$;

COMMENT ON FUNCTION replp2p.set_conflict_handler(regclass, text, regprocedure) IS
'set on all nodes how conflicts of a table are resolved: by_statement, last_writer_wins, by_column, vector_clock, or custom with an IMMUTABLE function f(older, newer, replp2p.conflict)';

-- Tables whose rows have changed on a member without a log entry, so that their feeds must compare them
-- (src/pg/tables/silent_changes.c). This node's own.
CREATE TABLE replp2p.silent_changes (
	relation oid NOT NULL,					-- 0: all
	is_announced boolean NOT NULL			-- a change log has the note
);
ALTER TABLE replp2p.silent_changes REPLICA IDENTITY FULL;	-- a publication needs one
COMMENT ON TABLE replp2p.silent_changes IS 'tables that feeds must compare; internal';
ALTER TABLE replp2p.silent_changes ENABLE ROW LEVEL SECURITY;

-- Transactions by which a sender can judge a position that its logs do not reach (src/pg/transfer/landmarks.c).
-- A join copies those with a lineage.
CREATE TABLE replp2p.landmarks (
	node_id bytea NOT NULL,
	epoch integer NOT NULL,
	seq bigint NOT NULL,
	stamp bigint,
	ended_lineage bytea						-- in which it is the last one; NULL: it is the first after a start
);
ALTER TABLE replp2p.landmarks REPLICA IDENTITY FULL;	-- a publication needs one
COMMENT ON TABLE replp2p.landmarks IS 'transactions that show whether a feed has lost rows; internal';
ALTER TABLE replp2p.landmarks ENABLE ROW LEVEL SECURITY;

-- For tables without a key: the halves of recent changes that are void (src/pg/conflict/void_steps.c).
-- A join copies it.
CREATE TABLE replp2p.void_steps (
	relation regclass NOT NULL,
	node_id bytea NOT NULL,
	epoch integer NOT NULL,
	seq bigint NOT NULL,
	step bigint NOT NULL,					-- src/pg/versions/step.h
	PRIMARY KEY (node_id, epoch, seq, step)
);
COMMENT ON TABLE replp2p.void_steps IS 'the recent changes of tables without a key that have lost a conflict; internal';
ALTER TABLE replp2p.void_steps ENABLE ROW LEVEL SECURITY;

-- The foreign keys that are not enforced for now (src/pg/schema/exemptions.c). A join copies it.
CREATE TABLE replp2p.exemptions (
	id bigint PRIMARY KEY,
	state "char" NOT NULL,
	relation regclass NOT NULL,				-- all keys from this table
	referenced regclass NOT NULL,			-- to this one
	node_id bytea NOT NULL					-- the member that has made the exemption
);
CREATE INDEX exemptions_tables ON replp2p.exemptions (relation, referenced);

-- Takes the messages about them to the other nodes, and is always empty.
CREATE TABLE replp2p.sent_exemptions (
	kind "char" NOT NULL,
	id bigint NOT NULL,
	tables text[] NOT NULL,					-- {schema, table} of the parent, and of the child
	PRIMARY KEY (kind, id)
);
COMMENT ON TABLE replp2p.exemptions IS 'the foreign keys whose orphans are not displaced for now; internal';
COMMENT ON INDEX replp2p.exemptions_tables IS 'finds the exemptions of a foreign key';
COMMENT ON TABLE replp2p.sent_exemptions IS 'changes of exemptions on their way to the change log; internal';
ALTER TABLE replp2p.exemptions ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_exemptions ENABLE ROW LEVEL SECURITY;

CREATE FUNCTION replp2p._null_has_effects(foreign_key oid)
RETURNS boolean
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE part AS (
		SELECT oid, conrelid, coalesce(confdelsetcols, conkey) AS columns FROM pg_constraint WHERE oid = foreign_key
		UNION
		SELECT k.oid, k.conrelid, coalesce(k.confdelsetcols, k.conkey)
		FROM pg_constraint k JOIN part ON k.conparentid = part.oid
	)
	SELECT EXISTS (
		SELECT FROM part
					JOIN pg_attribute a ON a.attrelid = conrelid AND a.attnum = ANY (columns)
					JOIN pg_type t ON t.oid = a.atttypid
		WHERE a.attnotnull OR t.typtype = 'd'
		   -- in a partition key
		   OR EXISTS (SELECT FROM pg_depend
					  WHERE classid = 'pg_class'::regclass AND objid = a.attrelid AND objsubid = a.attnum
						AND deptype = 'i')
		   OR EXISTS (SELECT FROM pg_depend d
					  WHERE refclassid = 'pg_class'::regclass AND refobjid = a.attrelid AND refobjsubid = a.attnum
						AND CASE classid
								WHEN 'pg_constraint'::regclass THEN objid NOT IN (SELECT oid FROM part)
								WHEN 'pg_class'::regclass THEN
									EXISTS (SELECT FROM pg_index
											WHERE indexrelid = objid AND (indisunique OR indisexclusion))
								WHEN 'pg_attrdef'::regclass THEN
									EXISTS (SELECT FROM pg_attrdef WHERE oid = objid AND adnum <> a.attnum)
							END))
$$;
COMMENT ON FUNCTION replp2p._null_has_effects IS
'whether the columns that a foreign key sets to NULL matter to another constraint, an index or a column; internal';

DO $$
BEGIN
	EXECUTE format('REVOKE ALL ON replp2p.void_steps, replp2p.exemptions, replp2p.sent_exemptions FROM %1$s;'
				   ' REVOKE ALL ON replp2p.silent_changes, replp2p.landmarks FROM %1$s;'
				   ' REVOKE ALL ON FUNCTION replp2p._null_has_effects FROM %1$s',
				   (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))
					FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee
					WHERE rolname <> current_user));
END
$$;

CREATE OR REPLACE FUNCTION replp2p._shared_tables()
RETURNS TABLE (relation oid, is_excluded boolean, schema_name name, table_name name, shape text,
			   filenode oid, blocks bigint, bytes bigint)
LANGUAGE sql STABLE AS $$
	SELECT c.oid, false, n.nspname, c.relname,
		   s.shape || ' key ' || k.columns || ' owner ' || pg_get_userbyid(c.relowner),
		   pg_relation_filenode(c.oid),
		   pg_relation_size(c.oid) / current_setting('block_size')::int,
		   pg_table_size(c.oid)
	FROM pg_class c
		 JOIN pg_namespace n ON n.oid = c.relnamespace
		 JOIN pg_index i ON i.indrelid = c.oid AND (i.indisunique OR i.indisexclusion),
		 LATERAL (SELECT string_agg(a.attname, ',' ORDER BY u.place) AS columns,
						 bool_and(a.atttypid < 16384 AND a.attgenerated = '') AS plain
				  FROM unnest(i.indkey) WITH ORDINALITY u (attnum, place)
					   JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = u.attnum
				  WHERE u.place <= i.indnkeyatts) k,
		 LATERAL (SELECT string_agg(format('%I %s %s %s', a.attname, format_type(a.atttypid, a.atttypmod),
										   a.attnotnull, a.attgenerated), ',' ORDER BY a.attname) AS shape
				  FROM pg_attribute a
				  WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped) s
	WHERE replp2p._is_user_table(c, n)
	  AND NOT EXISTS (SELECT FROM pg_depend d
					  WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e')
	  AND NOT EXISTS (SELECT FROM replp2p.excluded_tables e WHERE e.relation = c.oid)
	  AND pg_table_size(c.oid) >= 1024 * 1024
	  AND i.indisvalid AND i.indimmediate AND NOT i.indisexclusion AND k.plain
	  AND i.indisprimary AND (c.relreplident = 'd' OR i.indisreplident)
	  AND NOT EXISTS (SELECT FROM pg_index o
					  WHERE o.indrelid = c.oid AND o.indexrelid <> i.indexrelid
						AND (o.indisunique OR o.indisexclusion))
	  AND NOT EXISTS (SELECT FROM replp2p.displaced_rows d WHERE d.relation = c.oid)
	  AND NOT EXISTS (SELECT FROM pg_trigger g WHERE g.tgrelid = c.oid AND g.tgisinternal AND g.tgconstrrelid <> 0)
	  AND NOT EXISTS (SELECT FROM replp2p.get_table_handlers() h
					  WHERE h.schema_name = n.nspname AND h.table_name = c.relname)
$$;

COMMENT ON COLUMN replp2p.displaced.displaced_by IS 'Key of the row that has the value now; or the referenced value that is missing.';
COMMENT ON COLUMN replp2p.displaced.foreign_key IS 'The constraint by which it references a missing row, if that is why it is displaced.';
COMMENT ON COLUMN replp2p.displaced.has_stand_in IS 'Whether the table has the row with NULL in place of that reference.';

CREATE OR REPLACE FUNCTION replp2p._special_tables(only_schema text, only_table text)
RETURNS TABLE (schema_name name, table_name name, relation oid, condition text)
LANGUAGE sql STABLE AS $$
	WITH special (relation, condition) AS (
		VALUES ('replp2p.doubted_tables'::regclass, 'WHERE relation IN (SELECT k.oid FROM replp2p.doubted_tables d
					JOIN pg_catalog.pg_class k ON k.oid = d.relation LEFT JOIN replp2p.verified_tables v ON k.oid = v.relation
					WHERE (verified_at > d.doubted_at AND differences = 0) IS NOT TRUE)'),
			   ('replp2p.forgotten_seqs', ''),
			   ('replp2p.handler_changes', ''),
			   ('replp2p.membership', ''),
			   ('replp2p.schema_log', ''),
			   ('replp2p.schema_states', 'WHERE state <> ''ignored'' AND EXISTS (SELECT FROM pg_catalog.pg_class k
											WHERE k.oid = to_build AND k.relkind = ''m'')'),
			   ('replp2p.skipped_commands', ''),
			   ('replp2p.table_changes', 'WHERE change <> ''w'''),
			   ('replp2p.turns', '')
		UNION ALL
		SELECT unnest('{replp2p.chosen_keys, replp2p.closed_tables, replp2p.relaxed_constraints,
						replp2p.displaced_rows, replp2p.displacing_rows, replp2p.led_sequences,
						replp2p.sequence_marks, replp2p.sibling_rows, replp2p.truncated_tables}'::regclass[]),
			   'WHERE EXISTS (SELECT FROM pg_catalog.pg_class k WHERE k.oid = relation)'
		UNION ALL
		-- A node of release 0.2.0 lacks these three tables. They stay empty while such a node can join.
		SELECT 'replp2p.void_steps', 'WHERE EXISTS (SELECT FROM pg_catalog.pg_class k WHERE k.oid = relation)'
		WHERE only_schema IS NOT NULL OR EXISTS (TABLE replp2p.void_steps)
		UNION ALL
		SELECT 'replp2p.landmarks', 'WHERE ended_lineage IS NOT NULL'
		WHERE only_schema IS NOT NULL OR EXISTS (SELECT FROM replp2p.landmarks WHERE ended_lineage IS NOT NULL)
		UNION ALL
		SELECT 'replp2p.exemptions', 'WHERE state = ''o'' OR (EXISTS (SELECT FROM pg_catalog.pg_class k WHERE k.oid = relation)
										AND EXISTS (SELECT FROM pg_catalog.pg_class k WHERE k.oid = referenced))'
		WHERE only_schema IS NOT NULL OR EXISTS (TABLE replp2p.exemptions)
	)
	SELECT n.nspname, c.relname, c.oid, condition
	FROM special JOIN pg_class c ON c.oid = relation JOIN pg_namespace n ON n.oid = c.relnamespace
	WHERE only_schema IS NULL OR (n.nspname = only_schema AND c.relname = only_table)
	ORDER BY n.nspname, c.relname
$$;

-- Readers lock the views tables and conflicts before the history. Any other order would deadlock with health().
ALTER VIEW replp2p.conflicts RESET (security_barrier);
ALTER TABLE replp2p.conflict_history ADD packed_rows bytea, ADD is_serial boolean;
ALTER TABLE replp2p.conflict_history ALTER packed_rows SET STORAGE EXTERNAL;

CREATE FUNCTION replp2p.unpack_row(packed_rows bytea, number integer)
RETURNS jsonb
LANGUAGE C IMMUTABLE STRICT PARALLEL UNSAFE COST 1000 AS 'MODULE_PATHNAME', 'rp_unpack_row';
COMMENT ON FUNCTION replp2p.unpack_row(bytea, integer) IS 'a row of the view conflicts; internal';

-- No condition of a user passes the LIMIT, so EXPLAIN shows nothing of hidden rows. As the planner does not know
-- its value, it reads the index, and a query of the latest conflicts can end early.
CREATE VIEW replp2p.visible_conflicts WITH (security_barrier) AS
	SELECT * FROM replp2p.conflict_history h
	WHERE replp2p.may_see_conflicts(h.relation)
	ORDER BY h.id DESC
	LIMIT (SELECT NULL::bigint);
COMMENT ON VIEW replp2p.visible_conflicts IS 'the rows of conflict_history that the current user may see; internal';

REVOKE ALL ON replp2p.visible_conflicts FROM PUBLIC;
REVOKE ALL ON FUNCTION replp2p.unpack_row(bytea, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION replp2p.unpack_row(bytea, integer) TO PUBLIC;

CREATE OR REPLACE VIEW replp2p.conflicts AS
	SELECT h.id,
		   h.detected_at,
		   h.relation::regclass AS relation,
		   h.conflict_type,
		   h.resolution,
		   coalesce(h.key, replp2p.unpack_row(h.packed_rows, 0)) AS key,
		   r.local_row,
		   r.remote_row,
		   r.applied_row,
		   r.local_origin,
		   r.remote_origin,
		   h.local_seq,
		   h.remote_seq,
		   timestamptz '2000-01-01 00:00:00+00' + nullif(h.local_stamp, 0) * interval '1 microsecond' AS local_stamp,
		   timestamptz '2000-01-01 00:00:00+00' + h.remote_stamp * interval '1 microsecond' AS remote_stamp,
		   h.relationship,
		   h.message,
		   CASE WHEN h.loser IS NULL OR h.resolution = 'partly_lost' THEN r.applied_row
				WHEN h.loser = 'l' THEN r.remote_row
				ELSE r.local_row
		   END AS kept_row,
		   CASE h.loser WHEN 'l' THEN r.local_row WHEN 'r' THEN r.remote_row END AS lost_row,
		   CASE h.loser WHEN 'l' THEN r.local_origin WHEN 'r' THEN r.remote_origin END AS lost_origin,
		   h.loser IS NOT NULL AND h.is_serial IS NOT TRUE AS is_loss
	FROM replp2p.visible_conflicts h,
		 LATERAL (SELECT coalesce(h.local_row, replp2p.unpack_row(h.packed_rows, 1)) AS local_row,
						 coalesce(h.remote_row, replp2p.unpack_row(h.packed_rows, 2)) AS remote_row,
						 coalesce(h.applied_row, replp2p.unpack_row(h.packed_rows, 3)) AS applied_row,
						 (SELECT node_name FROM replp2p.member_names WHERE slot = h.local_slot) AS local_origin,
						 (SELECT node_name FROM replp2p.member_names WHERE slot = h.remote_slot) AS remote_origin) r;
COMMENT ON COLUMN replp2p.conflicts.is_loss IS 'Whether a write has lost. If not, the row has both, or one has overwritten the other as on one server.';
COMMENT ON COLUMN replp2p.conflicts.resolution IS 'apply_remote or keep_local (that version won), merged, partly_lost (merged, but a statement has lost), displaced, or error_winner_stands (a custom function failed or a merged row was invalid, and the latest version won).';
COMMENT ON COLUMN replp2p.feeds.state IS 'current, starting, comparing, not sent (by the partner), not received (by the partner), late, failing, broken (by a schema change or a long lock), stopped, or elsewhere (this node cannot tell, for example while a member runs release 0.2.0).';
COMMENT ON COLUMN replp2p.feeds.lag IS 'Time since the last complete round on any member. If none is known, time since the rounds are missed.';

COMMENT ON VIEW replp2p.conflicts IS
'the conflicts that this node has resolved, with both rows and the result, the failed changes that it has skipped, and the rows that it had before it joined again; relationship is concurrent, after (the incoming change had seen the other row) or NULL (no conflict); shows only tables that the user owns, unless this view was granted to the user; limited by replp2p.conflict_history_days and replp2p.conflict_history_rows';

--
-- Lost work. These functions run as their caller, and so know only the rows that it may see.
--

-- The entries of the history that explain displaced rows, or wait for acknowledge_conflicts().
CREATE VIEW replp2p.lost_work_history WITH (security_barrier) AS
	WITH entries AS NOT MATERIALIZED (
		SELECT * FROM replp2p.conflict_history
		WHERE conflict_type IN ('parent_missing', 'parent_removed') OR unsent IS NOT NULL
	)
	SELECT id, detected_at, relation, conflict_type, message, unsent IS NOT NULL AS awaits,
		   CASE conflict_type WHEN 'parent_removed' THEN coalesce(local_row, replp2p.unpack_row(packed_rows, 1)) END AS parent_row,
		   (SELECT node_name FROM replp2p.member_names WHERE slot = remote_slot) AS remote_origin,
		   (SELECT node_name FROM replp2p.member_names WHERE slot = 0) AS node_name,
		   -- of an orphan that was not there before its conflict
		   timestamptz '2000-01-01 00:00:00+00' + interval '1 microsecond' *
		   CASE WHEN loser = 'r' THEN remote_stamp WHEN relationship = 'concurrent' THEN local_stamp END AS new_stamp
	FROM entries
	WHERE relation IN (SELECT relation FROM (SELECT DISTINCT relation FROM entries OFFSET 0) t
					   WHERE replp2p.may_see_conflicts(relation))
	OFFSET 0;
COMMENT ON VIEW replp2p.lost_work_history IS 'the conflicts that concern lost work; internal, see the view lost_work';

-- Each displaced row, with the conflict that has caused it: a unique value that another row has won, or a parent
-- that is neither in its table nor displaced. All descendants of a displaced row have its cause.
--
-- "columns" says which columns of the row have their values from which columns of the cause. The planner cannot
-- estimate these joins, and a nested loop would take quadratic time.
CREATE FUNCTION replp2p.get_displaced_causes(
	OUT id bigint,
	OUT cause text,
	OUT cause_relation regclass,
	OUT cause_key jsonb,
	OUT winner jsonb,
	OUT relation regclass,
	OUT key jsonb,
	OUT origin name,
	OUT displaced_at timestamptz,
	OUT depth integer,
	OUT columns jsonb,
	OUT has_stand_in boolean,
	OUT is_lost boolean,
	OUT is_older boolean)
RETURNS SETOF record
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp SET jit = off SET enable_nestloop = off AS $$
	WITH RECURSIVE shown AS MATERIALIZED (
		SELECT row_number() OVER () AS n, * FROM replp2p.displaced
	), keys AS MATERIALIZED (
		SELECT s.relation, s.foreign_key, k.confrelid, k.confdeltype = 'c' AS cascades,
			   (SELECT jsonb_object_agg((SELECT attname FROM pg_attribute WHERE attrelid = conrelid AND attnum = child),
										(SELECT attname FROM pg_attribute WHERE attrelid = confrelid AND attnum = parent))
				FROM unnest(conkey, confkey) u (child, parent)) AS columns
		FROM (SELECT DISTINCT relation, foreign_key FROM shown) s
			 JOIN pg_constraint k ON k.conname = s.foreign_key AND k.contype = 'f' AND k.conparentid = 0
		WHERE k.conrelid IN (SELECT s.relation UNION SELECT pg_partition_ancestors(s.relation))
	), referenced AS MATERIALIZED (
		SELECT DISTINCT confrelid, columns,
			   unnest(confrelid::regclass || ARRAY(SELECT relid FROM pg_partition_tree(confrelid))) AS relation
		FROM keys
	), parents AS MATERIALIZED (
		SELECT confrelid, (SELECT jsonb_object_agg(value, s.row -> value) FROM jsonb_each_text(columns)) AS missing,
			   min(n) AS parent
		FROM shown s JOIN referenced USING (relation)
		WHERE NOT has_stand_in
		GROUP BY 1, 2
	), linked AS MATERIALIZED (
		SELECT *
		FROM (SELECT n, relation, key, origin, stamp, displaced_at, displaced_by, has_stand_in, confrelid, cascades, columns,
					 (SELECT jsonb_object_agg(c.value, s.row -> c.key) FROM jsonb_each_text(columns) c) AS missing
			  FROM shown s LEFT JOIN keys USING (relation, foreign_key)) s
			 LEFT JOIN parents USING (confrelid, missing)
	), children AS MATERIALIZED (
		-- one object for lookups: a join would read all rows again for each level, and a chain can have thousands
		SELECT jsonb_object_agg(parent, list) AS by_parent
		FROM (SELECT parent, jsonb_agg(jsonb_build_object('n', n, 'columns', columns, 'cascades', cascades)) AS list
			  FROM linked WHERE parent IS NOT NULL GROUP BY parent) l
	), tree AS (
		SELECT n, n AS top, (missing IS NOT NULL)::int AS depth, columns, cascades IS TRUE AS is_deleted
		FROM linked WHERE parent IS NULL
		UNION ALL
		SELECT l.n, top, depth + 1,
			   CASE WHEN depth = 0 THEN l.columns
					ELSE (SELECT jsonb_object_agg(c.key, t.columns -> c.value) FROM jsonb_each_text(l.columns) c
						  WHERE t.columns ? c.value) END,
			   is_deleted AND cascades
		FROM (SELECT *, jsonb_array_elements((TABLE children) -> n::text) AS child FROM tree) t,
			 LATERAL (SELECT (child -> 'n')::bigint, child -> 'columns', (child -> 'cascades')::boolean) l (n, columns, cascades)
	), traced AS (
		-- rows that only lack each other have no top, so each is its own
		SELECT l.relation, l.key, l.origin, l.displaced_at, l.has_stand_in, coalesce(depth, 1) AS depth,
			   CASE WHEN t.n IS NULL THEN l.columns ELSE t.columns END AS columns,
			   coalesce(top.confrelid, top.relation) AS cause_relation, coalesce(top.missing, top.key) AS cause_key,
			   CASE WHEN top.missing IS NULL THEN top.displaced_by END AS winner,
			   NOT l.has_stand_in AND is_deleted IS NOT TRUE AS is_hidden,
			   l.stamp IS NULL OR l.stamp < top.stamp AND l.stamp NOT IN (
				   SELECT new_stamp FROM replp2p.lost_work_history
				   WHERE conflict_type = 'parent_missing' AND new_stamp IS NOT NULL) AS was_there
		FROM linked l LEFT JOIN tree t USING (n) JOIN linked top ON top.n = coalesce(t.top, l.n)
	), handlers AS (
		SELECT DISTINCT ON (relation) relation, setting FROM replp2p.get_table_handlers() WHERE column_name IS NULL
		ORDER BY relation, stamp DESC NULLS FIRST, author_id DESC, author_epoch DESC, seq DESC, serial DESC
	)
	-- the id is the same on all nodes, and small enough for JavaScript
	SELECT jsonb_hash_extended(jsonb_build_array(cause_relation::regclass, cause_key, winner IS NULL), 0) & (1::bigint << 48) - 1,
		   CASE WHEN winner IS NULL THEN 'parent_missing' ELSE 'unique_value' END,
		   cause_relation, cause_key, winner, relation, key, origin, displaced_at, depth, columns, has_stand_in,
		   is_hidden AND (coalesce(setting, 'by_statement') = 'by_statement' OR depth > 0 AND was_there IS TRUE),
		   is_hidden AND depth > 0 AND was_there IS TRUE
	FROM traced LEFT JOIN handlers USING (relation)
$$;
COMMENT ON FUNCTION replp2p.get_displaced_causes() IS 'each displaced row with its cause; internal, see the view lost_work';

CREATE FUNCTION replp2p.get_lost_work(
	OUT id bigint,
	OUT cause text,
	OUT relation regclass,
	OUT key jsonb,
	OUT description text,
	OUT rows bigint,
	OUT older_rows bigint,
	OUT tables jsonb,
	OUT since timestamptz,
	OUT restore_on name,
	OUT hint text,
	OUT conflict_id bigint,
	OUT unique_column name)
RETURNS SETOF record
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp SET jit = off SET enable_nestloop = off AS $$
	WITH lost AS MATERIALIZED (
		SELECT * FROM replp2p.get_displaced_causes() WHERE is_lost
	), counted AS (
		SELECT id, cause, cause_relation AS relation, cause_key AS key, min(winner::text) AS winner,
			   sum(rows)::bigint AS rows, sum(older_rows)::bigint AS older_rows, min(since) AS since, max(depth) AS depth,
			   jsonb_object_agg(relation, rows) AS tables,
			   string_agg(format('%s %s of %s', rows, CASE rows WHEN 1 THEN 'row' ELSE 'rows' END, relation), ' and '
						  ORDER BY least_depth, relation::text) AS kept
		FROM (SELECT id, cause, cause_relation, cause_key, winner, relation, count(*) AS rows,
					 count(*) FILTER (WHERE is_older) AS older_rows, min(displaced_at) AS since,
					 min(depth) AS least_depth, max(depth) AS depth
			  FROM lost GROUP BY 1, 2, 3, 4, 5, 6) t
		GROUP BY 1, 2, 3, 4
	), writers AS (
		SELECT id, string_agg(DISTINCT origin, ', ') AS origins,
			   (array_agg(origin ORDER BY depth, displaced_at) FILTER (WHERE origin IS NOT NULL AND NOT is_older))[1] AS first_origin
		FROM lost GROUP BY id
	), shapes AS MATERIALIZED (
		SELECT *, unnest(relation || ARRAY(SELECT relid FROM pg_partition_tree(relation) WHERE level > 0))::oid AS leaf
		FROM (SELECT DISTINCT relation, ARRAY(SELECT jsonb_object_keys(key)) AS columns FROM counted WHERE winner IS NULL) s
	), removed AS (
		SELECT DISTINCT ON (1, 2) s.relation, (SELECT jsonb_object_agg(c, parent_row -> c) FROM unnest(columns) c) AS key,
			   h.id AS conflict_id, remote_origin, node_name
		FROM shapes s JOIN replp2p.lost_work_history h ON h.relation = leaf AND conflict_type = 'parent_removed'
		ORDER BY 1, 2, h.id DESC
	), unique_columns AS MATERIALIZED (
		-- a guess, if the table has several such constraints
		SELECT relation, (
			SELECT attname FROM pg_index i JOIN pg_attribute ON attrelid = indrelid
			WHERE indrelid = relation AND (indisunique OR indisexclusion) AND NOT key ? attname
			  AND (attnum = ANY (indkey[0:indnkeyatts - 1]) OR EXISTS (
					SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = indexrelid
					  AND refobjid = indrelid AND refobjsubid = attnum AND indexprs IS NOT NULL))
			ORDER BY EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND contype = 'f' AND attnum = ANY (conkey)),
					 indexrelid, attnum
			LIMIT 1) AS unique_column
		FROM (SELECT DISTINCT ON (relation) relation, key FROM counted WHERE winner IS NOT NULL) t
	)
	SELECT id, cause, c.relation, c.key,
		   concat(c.relation, ' ', c.key, CASE WHEN winner IS NULL THEN concat(' was deleted', ' in ' || remote_origin)
											   ELSE ' has lost a unique value to ' || winner END,
				  '; ', kept, ' from ' || origins, CASE rows WHEN 1 THEN ' is kept' ELSE ' are kept' END),
		   rows, older_rows, tables, since,
		   CASE WHEN winner IS NULL THEN coalesce(node_name, first_origin) END,
		   concat_ws(E'\n',
			   CASE WHEN winner IS NULL
					THEN concat('SELECT replp2p.restore_lost_work(', id, ');', ' -- on node ' || coalesce(node_name, first_origin))
					ELSE format('SELECT replp2p.restore_lost_work(%s, %L);', id,
								jsonb_build_object(coalesce(unique_column, 'column'), 'new value')) END,
			   CASE WHEN depth > 0 THEN format('SELECT replp2p.move_lost_work(%s, %L);', id,
					coalesce(winner, (SELECT jsonb_object_agg(k, 'other parent'::text)::text FROM jsonb_object_keys(c.key) k))) END,
			   format('SELECT replp2p.discard_lost_work(%s);', id)),
		   conflict_id, CASE WHEN winner IS NOT NULL THEN unique_column END
	FROM counted c JOIN writers USING (id)
		 LEFT JOIN removed r ON (r.relation, r.key) = (c.relation, c.key) AND winner IS NULL
		 LEFT JOIN unique_columns u ON u.relation = c.relation
	UNION ALL
	SELECT NULL, conflict_type, nullif(relation, 0), NULL,
		   format('%s of %s: %s', CASE conflict_type WHEN 'insert_exists' THEN 'replaced inserts'
													 WHEN 'replaced' THEN 'unsent writes'
													 WHEN 'constraint_added' THEN 'displaced rows that violate a new constraint'
													 ELSE 'writes that were lost to a DROP or TRUNCATE' END, name, count(*)),
		   count(*), 0, jsonb_build_object(name, count(*)), min(detected_at), NULL,
		   format(E'SELECT id, key, lost_row FROM replp2p.conflicts WHERE conflict_type = %L ORDER BY id;\n'
				  'SELECT replp2p.acknowledge_conflicts();', conflict_type), NULL, NULL
	FROM (SELECT *, coalesce(CASE WHEN conflict_type <> 'replaced' THEN message END, relation::regclass::text) AS name
		  FROM replp2p.lost_work_history WHERE awaits) h
	GROUP BY conflict_type, relation, name
$$;
COMMENT ON FUNCTION replp2p.get_lost_work() IS 'the rows behind the view lost_work';

CREATE VIEW replp2p.lost_work AS
	SELECT id, cause, relation, key, description, rows, older_rows, tables, since, restore_on, hint
	FROM replp2p.get_lost_work()
	ORDER BY older_rows DESC, since DESC;
COMMENT ON VIEW replp2p.lost_work IS
'the confirmed writes that a conflict keeps out of their tables, one row for each cause, the worst first; shows only tables whose conflicts the user can see';
COMMENT ON COLUMN replp2p.lost_work.id IS 'Argument of the functions for lost work; the same on all nodes. NULL if the rows are in conflicts.';
COMMENT ON COLUMN replp2p.lost_work.cause IS 'parent_missing, unique_value, or the type of the entries in conflicts.';
COMMENT ON COLUMN replp2p.lost_work.relation IS 'The table and the key of the missing parent, or of the row that has lost a unique value.';
COMMENT ON COLUMN replp2p.lost_work.key IS 'The table and the key of the missing parent, or of the row that has lost a unique value.';
COMMENT ON COLUMN replp2p.lost_work.description IS 'The cause and its rows, in one sentence.';
COMMENT ON COLUMN replp2p.lost_work.rows IS 'Number of lost rows.';
COMMENT ON COLUMN replp2p.lost_work.older_rows IS 'Those of them that were there before the conflict.';
COMMENT ON COLUMN replp2p.lost_work.tables IS 'Number of lost rows of each table.';
COMMENT ON COLUMN replp2p.lost_work.since IS 'Time at which this node lost the first one.';
COMMENT ON COLUMN replp2p.lost_work.restore_on IS 'The node on which to restore a missing parent.';
COMMENT ON COLUMN replp2p.lost_work.hint IS 'The ways out, one statement on each line.';

CREATE FUNCTION replp2p.restore_lost_work(id bigint, changes jsonb DEFAULT '{}')
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_restore_lost_work';
COMMENT ON FUNCTION replp2p.restore_lost_work(bigint, jsonb) IS
'write the missing parent, or the row that has lost a unique value, again with these changes; its descendants return after the commit';

CREATE FUNCTION replp2p.move_lost_work(id bigint, parent jsonb)
RETURNS bigint
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_move_lost_work';
COMMENT ON FUNCTION replp2p.move_lost_work(bigint, jsonb) IS
'insert the displaced children again, with a reference to another parent; returns their number';

CREATE FUNCTION replp2p.discard_lost_work(id bigint)
RETURNS bigint
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_discard_lost_work';
COMMENT ON FUNCTION replp2p.discard_lost_work(bigint) IS 'delete the displaced rows of one cause on all nodes; returns their number';

CREATE FUNCTION replp2p.discard_displaced(relation regclass, key jsonb DEFAULT NULL)
RETURNS bigint
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_discard_displaced';
COMMENT ON FUNCTION replp2p.discard_displaced(regclass, jsonb) IS
'delete the displaced row with this key, or all of a table, on all nodes; returns their number';

DO $$
BEGIN
	EXECUTE format('REVOKE ALL ON replp2p.lost_work, replp2p.lost_work_history FROM %1$s;'
				   ' REVOKE ALL ON FUNCTION replp2p.get_displaced_causes, replp2p.get_lost_work, replp2p.restore_lost_work,'
				   ' replp2p.move_lost_work, replp2p.discard_lost_work, replp2p.discard_displaced FROM %1$s',
				   (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))
					FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee
					WHERE rolname <> current_user));
END
$$;
GRANT EXECUTE ON FUNCTION
	replp2p.get_displaced_causes(),
	replp2p.get_lost_work(),
	replp2p.restore_lost_work(bigint, jsonb),
	replp2p.move_lost_work(bigint, jsonb),
	replp2p.discard_lost_work(bigint),
	replp2p.discard_displaced(regclass, jsonb)
	TO PUBLIC;
GRANT SELECT ON replp2p.lost_work, replp2p.lost_work_history TO PUBLIC;

COMMENT ON COLUMN replp2p.feeds.columns IS 'Which columns are sent or written; null for all.';
COMMENT ON COLUMN replp2p.feeds.error_message IS 'Why the last round has failed, or the feed is broken.';

DROP FUNCTION replp2p.receive_table(name, regclass, jsonb);
CREATE FUNCTION replp2p.receive_table(partner name, relation regclass, filter jsonb DEFAULT NULL, columns text[] DEFAULT NULL,
	deletes boolean DEFAULT true, replace boolean DEFAULT false) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_receive_table';
COMMENT ON FUNCTION replp2p.receive_table(name, regclass, jsonb, text[], boolean, boolean) IS
'make a table, or some of its rows, a read-only copy of what a partner sends';

DO $$
BEGIN
	EXECUTE format('REVOKE ALL ON FUNCTION replp2p.receive_table FROM %s',
				   (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))
					FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee
					WHERE rolname <> current_user));
END
$$;

COMMENT ON COLUMN replp2p.waiting_rows.reason IS 'duplicate, filter, referenced, no partition, unsettled (displaced, being merged or too large at the sender), or unfit: with the cause and the remedy. It quotes no value; the server log has the whole error.';

-- No client may switch off the trigger of a received table (src/pg/feeds/guard_trigger.c).
DO $$
DECLARE
	received regclass;
BEGIN
	FOR received IN SELECT tgrelid FROM pg_catalog.pg_trigger
					WHERE tgname = 'replp2p_received' AND tgenabled <> 'A' ORDER BY tgparentid
	LOOP
		EXECUTE format('ALTER TABLE ONLY %s ENABLE ALWAYS TRIGGER replp2p_received', received);
	END LOOP;
END
$$;

-- Open sessions have plans that call the server's functions. A change of a schema discards all plans.
UPDATE pg_catalog.pg_namespace SET nspname = nspname WHERE nspname = 'replp2p';
