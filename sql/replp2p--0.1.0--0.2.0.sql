/* sql/replp2p--0.1.0--0.2.0.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION replp2p UPDATE TO '0.2.0'" to load this file. \quit

-- health() gets a last column. No command can add one, and DROP FUNCTION would lose the privileges
-- that users have granted, and fail if one of their views calls the function.
UPDATE pg_catalog.pg_proc
SET proallargtypes = proallargtypes || 'pg_catalog.int4'::pg_catalog.regtype::pg_catalog.oid,
	proargmodes = proargmodes || 'o'::pg_catalog."char",
	proargnames = proargnames || 'hint_code'::pg_catalog.text
WHERE oid = 'replp2p.health()'::pg_catalog.regprocedure;

-- So does stat_lag.
UPDATE pg_catalog.pg_proc
SET proallargtypes = proallargtypes || 'pg_catalog.int8'::pg_catalog.regtype::pg_catalog.oid,
	proargmodes = proargmodes || 'o'::pg_catalog."char",
	proargnames = proargnames || 'arrived_bytes'::pg_catalog.text
WHERE oid = 'replp2p.get_stat_lag()'::pg_catalog.regprocedure;
CREATE OR REPLACE VIEW replp2p.stat_lag AS
	SELECT * FROM replp2p.get_stat_lag();
COMMENT ON COLUMN replp2p.stat_lag.state IS 'idle, receiving (a large transaction), applying, waiting (for a transaction of another origin), held (its clock is ahead), paused, blocked (by a client''s lock), disconnected or error.';
COMMENT ON COLUMN replp2p.stat_lag.arrived_bytes IS 'How much of a large transaction has arrived, as long as it is incomplete.';

-- So does stat_members.
UPDATE pg_catalog.pg_proc
SET proallargtypes = proallargtypes || 'pg_catalog.int8'::pg_catalog.regtype::pg_catalog.oid,
	proargmodes = proargmodes || 'o'::pg_catalog."char",
	proargnames = proargnames || 'lag_transactions'::pg_catalog.text
WHERE oid = 'replp2p.get_stat_members()'::pg_catalog.regprocedure;
CREATE OR REPLACE VIEW replp2p.stat_members AS
	SELECT g.node_name, g.node_id, g.state, g.self, g.epoch, g.dsn, g.phase,
		   g.last_seen, g.rtt, g.clock_offset,
		   (SELECT min(m.made_at)
			FROM replp2p.membership m
			WHERE m.subject_id = decode(g.node_id, 'hex')
			  AND m.subject_epoch = g.epoch
			  AND m.change IN ('c', 'a')) AS admitted_at,
		   g.left_seq,
		   g.protocol,
		   g.role,
		   g.location,
		   coalesce(g.state_since,
					(SELECT max(m.made_at)
					 FROM replp2p.membership m
					 WHERE m.subject_id = decode(g.node_id, 'hex')
					   AND m.subject_epoch = g.epoch
					   AND m.change IN ('l', 'e'))) AS state_since,
		   g.unreachable_from, g.leader, g.voter, g.term, g.leader_priority, g.lag_transactions
	FROM replp2p.get_stat_members() g;
COMMENT ON COLUMN replp2p.stat_members.lag_transactions IS 'Transactions of other members that it has not acknowledged.';

-- The handler by_column needs no objects.
COMMENT ON FUNCTION replp2p.set_conflict_handler(regclass, text, regprocedure) IS
'set on all nodes how conflicts of a table are resolved: last_writer_wins, by_column, vector_clock, or custom with an IMMUTABLE function f(older, newer, replp2p.conflict)';
COMMENT ON COLUMN replp2p.conflicts.resolution IS 'apply_remote or keep_local (that version won), merged, displaced, or error_winner_stands (a custom function failed or a merged row was invalid, and the latest version won).';
COMMENT ON COLUMN replp2p.conflicts.message IS 'Error of a custom function, of a merged row, or of a skipped change.';

ALTER TABLE replp2p.table_changes DROP CONSTRAINT table_changes_change_check,
	ADD CHECK (change IN ('m', 'x', 'a', 'd', 'r', 'n', 'o', 't', 'w', 'u', 'k', 'f', 'p', 'q', 'l', 'c'));

-- A comparison or a copy looks for the changes of each table, and one command can alter thousands.
CREATE INDEX ON replp2p.table_changes (relation);
CREATE INDEX ON replp2p.table_changes (table_name);
CREATE INDEX ON replp2p.join_pieces (relation);

-- Has a row from when this database has left a group that goes on, until it is a node again.
CREATE TABLE replp2p.removed_node (
	since timestamptz PRIMARY KEY
);

-- The progress of a commit that applies transactions of several nodes (src/pg/membership/applied_vector.c).
CREATE TABLE replp2p.applied_vector (
	singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
	vector bytea NOT NULL
);
ALTER TABLE replp2p.applied_vector ALTER vector SET STORAGE PLAIN;

-- Has a row while the group has a leader (src/pg/rejoin/restore.c).
CREATE TABLE replp2p.leader_mode (
	since timestamptz PRIMARY KEY
);

COMMENT ON TABLE replp2p.removed_node IS 'has a row while this database is read-only, because it has left its group; internal';
COMMENT ON TABLE replp2p.applied_vector IS 'up to where the transactions of other nodes are applied, where their replication origins say less; internal, see the view stat_lag';
COMMENT ON TABLE replp2p.leader_mode IS 'has a row while the group has a leader, for restore_group(); internal';

-- Other roles have no rights on these, whatever ALTER DEFAULT PRIVILEGES has given them.
DO $$
BEGIN
	EXECUTE format('REVOKE ALL ON replp2p.removed_node, replp2p.applied_vector, replp2p.leader_mode FROM %s',
				   (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))
					FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee
					WHERE rolname <> current_user));
END
$$;
ALTER TABLE replp2p.removed_node ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.applied_vector ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.leader_mode ENABLE ROW LEVEL SECURITY;
