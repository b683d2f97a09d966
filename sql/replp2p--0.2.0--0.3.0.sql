/* sql/replp2p--0.2.0--0.3.0.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION replp2p UPDATE TO '0.3.0'" to load this file. \quit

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
		 LEFT JOIN pg_catalog.pg_class c ON c.oid = h.relation
	WHERE CASE WHEN c.oid IS NULL THEN pg_has_role(current_user, 'pg_read_all_data', 'USAGE')
					AND NOT row_security_active(h.tableoid)	-- the table may have had policies
			   ELSE has_table_privilege(c.oid, 'SELECT')
					AND has_schema_privilege(c.relnamespace, 'USAGE')
					AND NOT row_security_active(c.oid)
					-- the role may have got its privilege only after the column was dropped
					AND (h.conflict_type <> 'column_dropped' OR pg_has_role(c.relowner, 'USAGE'))
		  END
	OFFSET 0;
COMMENT ON COLUMN replp2p.conflicts.message IS 'Error of a custom function, of a merged row, or of a skipped change; or the table of a row that was lost to a DROP or TRUNCATE.';
COMMENT ON FUNCTION replp2p.acknowledge_conflicts() IS
'say that you have looked at the writes that rejoin() could not publish, or that were lost to a DROP or TRUNCATE; they then expire like other conflicts; returns their number';
COMMENT ON COLUMN replp2p.schema_turn.voters IS 'A node needs the votes of more than half of these. They are the members that are no spokes.';

CREATE FUNCTION replp2p.get_sequence_limit(sequence oid, stored bigint)
RETURNS bigint
LANGUAGE C STABLE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_get_sequence_limit';
COMMENT ON FUNCTION replp2p.get_sequence_limit(oid, bigint) IS
'the limit of a sequence as its user has defined it; the server calls it for queries of pg_sequence';

REVOKE ALL ON FUNCTION replp2p.get_sequence_limit(oid, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION replp2p.get_sequence_limit(oid, bigint) TO PUBLIC;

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
