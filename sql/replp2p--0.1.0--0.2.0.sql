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

--
-- Feeds (src/pg/feeds)
--

CREATE OR REPLACE FUNCTION replp2p._placement_refusals(placed oid)
RETURNS TABLE (why text)
LANGUAGE sql STABLE AS $$
	SELECT why
	FROM replp2p.tables t, LATERAL (VALUES
		(identity = 'none',
		 'It has no primary key that identifies its rows on all nodes.'),
		(handler <> 'last_writer_wins' OR merges IS NOT NULL,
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

CREATE FUNCTION replp2p.add_partner(partner name, role name DEFAULT NULL, dsn text DEFAULT NULL) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_add_partner';
COMMENT ON FUNCTION replp2p.add_partner(name, name, text) IS
'add another group as a partner: with the role as which it connects, or with the dsn by which this group connects';

CREATE FUNCTION replp2p.drop_partner(partner name) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_drop_partner';
COMMENT ON FUNCTION replp2p.drop_partner(name) IS
'stop all feeds of a partner, and forget it; received rows stay';

CREATE FUNCTION replp2p.send_table(partner name, relation regclass, filter jsonb DEFAULT NULL, columns text[] DEFAULT NULL) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_send_table';
COMMENT ON FUNCTION replp2p.send_table(name, regclass, jsonb, text[]) IS
'let a partner receive a table, or some of its rows and columns';

CREATE FUNCTION replp2p.receive_table(partner name, relation regclass, filter jsonb DEFAULT NULL) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_receive_table';
COMMENT ON FUNCTION replp2p.receive_table(name, regclass, jsonb) IS
'make a table, or some of its rows, a read-only copy of what a partner sends';

CREATE FUNCTION replp2p.stop_table(partner name, relation regclass) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_stop_table';
COMMENT ON FUNCTION replp2p.stop_table(name, regclass) IS
'stop sending a table to a partner and receiving it from there; received rows stay, and become writable';

CREATE FUNCTION replp2p.refresh_feed(partner name) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_refresh_feed';
COMMENT ON FUNCTION replp2p.refresh_feed(name) IS
'compare all tables with a partner; in the receiving group, also continue a feed that has stopped';

CREATE FUNCTION replp2p.set_feed_node(node_name name) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_set_feed_node';
COMMENT ON FUNCTION replp2p.set_feed_node(name) IS
'choose the member that runs the feeds while the group has no leader';

CREATE PROCEDURE replp2p.feed(INOUT message bytea)
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_feed';
COMMENT ON PROCEDURE replp2p.feed(bytea) IS
'answer one message of a partner; only the roles of partners can call it';

CREATE FUNCTION replp2p.guard_received_rows() RETURNS trigger
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_guard_received_rows';
COMMENT ON FUNCTION replp2p.guard_received_rows() IS
'keeps clients from writing the rows that a partner sends; internal';

CREATE FUNCTION replp2p.get_partners(OUT partner name, OUT role name, OUT dsn text, OUT feed_node name)
RETURNS SETOF record LANGUAGE C AS 'MODULE_PATHNAME', 'rp_get_partners';
COMMENT ON FUNCTION replp2p.get_partners() IS 'internal, see the view partners';
CREATE VIEW replp2p.partners AS
	SELECT * FROM replp2p.get_partners();
COMMENT ON VIEW replp2p.partners IS 'the other groups with which this group has feeds';
COMMENT ON COLUMN replp2p.partners.partner IS 'Name of the partner.';
COMMENT ON COLUMN replp2p.partners.role IS 'Role as which it connects to this group.';
COMMENT ON COLUMN replp2p.partners.dsn IS 'Connection string by which this group connects to it.';
COMMENT ON COLUMN replp2p.partners.feed_node IS 'Member of this group that runs the feeds.';

CREATE FUNCTION replp2p.get_feeds(OUT partner name, OUT direction text, OUT relation regclass, OUT filter jsonb,
	OUT columns text[], OUT state text, OUT lag interval, OUT missing_columns text[], OUT error_message text,
	OUT failing_since timestamptz)
RETURNS SETOF record LANGUAGE C AS 'MODULE_PATHNAME', 'rp_get_feeds';
COMMENT ON FUNCTION replp2p.get_feeds() IS 'internal, see the view feeds';
CREATE VIEW replp2p.feeds AS
	SELECT * FROM replp2p.get_feeds();
COMMENT ON VIEW replp2p.feeds IS 'the tables that this group sends to its partners, or receives from them';
COMMENT ON COLUMN replp2p.feeds.partner IS 'Name of the partner.';
COMMENT ON COLUMN replp2p.feeds.direction IS 'send or receive.';
COMMENT ON COLUMN replp2p.feeds.relation IS 'The table.';
COMMENT ON COLUMN replp2p.feeds.filter IS 'Which rows; null for all.';
COMMENT ON COLUMN replp2p.feeds.columns IS 'Which columns are sent; null for all.';
COMMENT ON COLUMN replp2p.feeds.state IS 'current, starting, comparing, not sent (by the partner), not received (by the partner), late, failing, stopped, or elsewhere (another member runs it).';
COMMENT ON COLUMN replp2p.feeds.lag IS 'Time since the last round on this node.';
COMMENT ON COLUMN replp2p.feeds.missing_columns IS 'Columns that the partner sends, and the table lacks.';
COMMENT ON COLUMN replp2p.feeds.error_message IS 'Why the last round has failed.';
COMMENT ON COLUMN replp2p.feeds.failing_since IS 'Since when the rounds fail.';

CREATE FUNCTION replp2p.get_waiting_rows(OUT partner name, OUT relation regclass, OUT key jsonb, OUT reason text,
	OUT since timestamptz)
RETURNS SETOF record LANGUAGE C AS 'MODULE_PATHNAME', 'rp_get_waiting_rows';
COMMENT ON FUNCTION replp2p.get_waiting_rows() IS 'internal, see the view waiting_rows';
CREATE VIEW replp2p.waiting_rows AS
	SELECT * FROM replp2p.get_waiting_rows();
COMMENT ON VIEW replp2p.waiting_rows IS 'the keys whose rows may differ from those of a partner, and are asked for again';
COMMENT ON COLUMN replp2p.waiting_rows.partner IS 'Name of the partner.';
COMMENT ON COLUMN replp2p.waiting_rows.relation IS 'The table.';
COMMENT ON COLUMN replp2p.waiting_rows.key IS 'The key; null for a role that cannot read the table.';
COMMENT ON COLUMN replp2p.waiting_rows.reason IS 'duplicate, filter, referenced, no partition, or unsettled (displaced or being merged at the sender).';
COMMENT ON COLUMN replp2p.waiting_rows.since IS 'Since when it waits.';

CREATE FUNCTION replp2p._is_judged(token text)
RETURNS boolean
LANGUAGE C STRICT VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_is_judged';
COMMENT ON FUNCTION replp2p._is_judged(text) IS
'whether the displaced rows that the changes of the token allow to return are back on this node; internal';

-- Other roles have no rights on these, whatever ALTER DEFAULT PRIVILEGES has given them.
DO $$
BEGIN
	EXECUTE format('REVOKE ALL ON replp2p.removed_node, replp2p.applied_vector, replp2p.leader_mode,'
				   ' replp2p.partners, replp2p.feeds, replp2p.waiting_rows FROM %1$s;'
				   ' REVOKE ALL ON ROUTINE replp2p._is_judged, replp2p.add_partner, replp2p.drop_partner, replp2p.send_table,'
				   ' replp2p.receive_table, replp2p.stop_table, replp2p.refresh_feed, replp2p.set_feed_node, replp2p.feed,'
				   ' replp2p.guard_received_rows, replp2p.get_partners, replp2p.get_feeds, replp2p.get_waiting_rows FROM %1$s',
				   (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))
					FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee
					WHERE rolname <> current_user));
END
$$;
ALTER TABLE replp2p.removed_node ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.applied_vector ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.leader_mode ENABLE ROW LEVEL SECURITY;
GRANT EXECUTE ON ROUTINE replp2p.feed(bytea), replp2p.guard_received_rows() TO PUBLIC;	-- they check their caller
GRANT EXECUTE ON FUNCTION replp2p.get_partners(), replp2p.get_feeds(), replp2p.get_waiting_rows() TO pg_monitor;
GRANT SELECT ON replp2p.partners, replp2p.feeds, replp2p.waiting_rows TO pg_monitor;
