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
		   d.by_key AS displaced_by,
		   b.node_name AS displaced_by_origin,
		   nullif(d.by_seq, 0) AS displaced_by_seq,
		   timestamptz '2000-01-01 00:00:00+00' + nullif(d.by_stamp, 0) * interval '1 microsecond' AS displaced_by_stamp,
		   d.displaced_at
	FROM replp2p.displaced_rows d
		 JOIN pg_catalog.pg_class c ON c.oid = d.relation
		 LEFT JOIN replp2p.member_names o ON o.node_id = d.node_id AND o.epoch = d.epoch
		 LEFT JOIN replp2p.member_names b ON b.node_id = d.by_node_id AND b.epoch = d.by_epoch
	WHERE replp2p.may_see_conflicts(c.oid)
	OFFSET 0;
COMMENT ON VIEW replp2p.displaced IS
'rows that are kept outside of their table on all nodes, because a later row has the same value in another unique key; a row returns when the value is free, and is discarded when its primary key is written again; shows only tables whose conflicts the user can see';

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

CREATE OR REPLACE VIEW replp2p.conflicts WITH (security_barrier) AS
	SELECT h.id,
		   h.detected_at,
		   h.relation::regclass AS relation,
		   h.conflict_type,
		   h.resolution,
		   h.key,
		   h.local_row,
		   h.remote_row,
		   h.applied_row,
		   l.node_name AS local_origin,
		   r.node_name AS remote_origin,
		   h.local_seq,
		   h.remote_seq,
		   timestamptz '2000-01-01 00:00:00+00' + nullif(h.local_stamp, 0) * interval '1 microsecond' AS local_stamp,
		   timestamptz '2000-01-01 00:00:00+00' + h.remote_stamp * interval '1 microsecond' AS remote_stamp,
		   h.relationship,
		   h.message,
		   CASE h.loser WHEN 'l' THEN h.remote_row WHEN 'r' THEN h.local_row ELSE h.applied_row END AS kept_row,
		   CASE h.loser WHEN 'l' THEN h.local_row WHEN 'r' THEN h.remote_row END AS lost_row,
		   CASE h.loser WHEN 'l' THEN l.node_name WHEN 'r' THEN r.node_name END AS lost_origin
	FROM replp2p.conflict_history h
		 LEFT JOIN replp2p.member_names l ON l.slot = h.local_slot
		 LEFT JOIN replp2p.member_names r ON r.slot = h.remote_slot
	WHERE replp2p.may_see_conflicts(h.relation)
	OFFSET 0;
COMMENT ON VIEW replp2p.conflicts IS
'the conflicts that this node has resolved, with both rows and the result, the failed changes that it has skipped, and the rows that it had before it joined again; relationship is concurrent, after (the incoming change had seen the other row) or NULL (no conflict); shows only tables that the user owns, unless this view was granted to the user; limited by replp2p.conflict_history_days and replp2p.conflict_history_rows';
COMMENT ON COLUMN replp2p.conflicts.message IS 'Error of a custom function, of a merged row, or of a skipped change; or the table of a row that was lost to a DROP or TRUNCATE.';
COMMENT ON FUNCTION replp2p.acknowledge_conflicts() IS
'say that you have looked at the writes that rejoin() could not publish, or that were lost to a DROP or TRUNCATE; they then expire like other conflicts; returns their number';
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
		   coalesce(h.setting, 'last_writer_wins') AS handler,
		   h.function_name AS handler_function,
		   m.merges
	FROM pg_catalog.pg_class c
		 CROSS JOIN LATERAL (
			SELECT EXISTS (SELECT FROM replp2p.excluded_tables e WHERE e.relation = c.oid) AS excluded
		 ) x
		 LEFT JOIN LATERAL (
			-- FULL: the primary key identifies, the rest of the old row comes with it;
			-- generated columns are not sent, so a key with one is none
			SELECT CASE WHEN i.indisprimary THEN 'primary key' ELSE n.relname::text END AS identity
			FROM pg_catalog.pg_index i
				 JOIN pg_catalog.pg_class n ON n.oid = i.indexrelid
			WHERE i.indrelid = c.oid
			  AND i.indisvalid AND i.indisunique AND i.indimmediate AND i.indpred IS NULL
			  AND NOT i.indisexclusion
			  AND CASE c.relreplident WHEN 'i' THEN i.indisreplident
									  WHEN 'n' THEN false
									  ELSE i.indisprimary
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

-- Open sessions have plans that call the server's functions. A change of a schema discards all plans.
UPDATE pg_catalog.pg_namespace SET nspname = nspname WHERE nspname = 'replp2p';
