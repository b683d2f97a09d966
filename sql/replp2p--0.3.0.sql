/* sql/replp2p--0.3.0.sql */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION replp2p" to load this file. \quit

CREATE SCHEMA replp2p;

--
-- Tables. Users read them through views; only the extension writes them.
--

-- This node, once create_group or join_group has committed. One row at most.
CREATE TABLE replp2p.local_node (
	singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
	node_id bytea NOT NULL,					-- 16 bytes
	epoch integer NOT NULL,
	node_name name NOT NULL,
	dsn text NOT NULL,
	group_id bytea NOT NULL,				-- 16 bytes
	group_name name NOT NULL,
	public_key bytea NOT NULL,
	system_identifier bigint NOT NULL,
	database_oid oid NOT NULL,
	status text NOT NULL CHECK (status IN ('creating', 'joining', 'catchup', 'active', 'rewinding', 'leaving', 'evicted')),
	force_leave boolean NOT NULL DEFAULT false,
	sponsor_dsn text,						-- while joining
	sponsor_id bytea,
	copy_differences boolean NOT NULL DEFAULT false,	-- join_group(copy => 'differences')
	last_conflict bigint NOT NULL DEFAULT 0,	-- the last row of conflict_history that an earlier node has left
	membership_serial bigint NOT NULL DEFAULT 0,
	handler_serial bigint NOT NULL DEFAULT 0
);

-- The membership log: replicated in the stream, each row signed by its author.
CREATE TABLE replp2p.membership (
	author_id bytea NOT NULL,
	author_epoch integer NOT NULL,
	serial bigint NOT NULL,
	change "char" NOT NULL CHECK (change IN ('c', 'a', 'l', 'd', 'e', 'f', 'g', 't', 'r', 'o', 'x')),
	subject_id bytea NOT NULL,
	subject_epoch integer NOT NULL,
	node_name name NOT NULL,
	dsn text NOT NULL,
	public_key bytea NOT NULL,
	made_at timestamptz NOT NULL,
	frozen_seq bigint NOT NULL DEFAULT 0,	-- change f: the author stores the subject up to this; o, x: src/pg/membership/release.c
	signature bytea NOT NULL,
	numbers bytea NOT NULL DEFAULT '',		-- changes a, g, t: sequence numbers that change owners
	role text NOT NULL DEFAULT '',			-- change r; change e: 'rejoin' if the subject has asked for it
	invite_hash bytea NOT NULL DEFAULT '',	-- of such an eviction: the invite with which it joins again
	PRIMARY KEY (author_id, author_epoch, serial)
);

-- The members by local slot, computed from the membership log.
CREATE TABLE replp2p.members (
	slot integer PRIMARY KEY,				-- -position, when a released member has given up its slot
	position integer NOT NULL,				-- in the order in which this node has registered them
	node_id bytea NOT NULL,
	epoch integer NOT NULL,
	node_name name NOT NULL,
	dsn text NOT NULL,
	dsn_serial bigint NOT NULL DEFAULT 0,	-- of the member's announcement; 0: as it was admitted
	public_key bytea NOT NULL,
	status text NOT NULL CHECK (status IN ('admitted', 'left', 'evicted')),
	left_seq bigint,
	paused boolean NOT NULL DEFAULT false,
	accepted_stamp bigint NOT NULL DEFAULT 0,
	required_seq bigint NOT NULL DEFAULT 0,	-- a joiner's snapshot covers up to this
	has_origin boolean NOT NULL DEFAULT true,	-- a replication origin (src/pg/membership/origins.c)
	applied_seq bigint NOT NULL DEFAULT 0,	-- at least; the replication origin may say more
	is_done boolean NOT NULL DEFAULT false,	-- this node no longer needs it (src/pg/membership/release.c)
	has_log boolean NOT NULL DEFAULT true,	-- false: the sponsor of this node was done with it
	released_stamp bigint,					-- NULL: not released
	role text NOT NULL DEFAULT 'peer' CHECK (role IN ('peer', 'read_only', 'relay')),
	dropped_at timestamptz,					-- when this node evicted it by log_limit_action, until stat_reset()
	UNIQUE (node_id, epoch)
);

-- Invites made here; the secret itself is in the token only.
CREATE TABLE replp2p.invites (
	secret_hash bytea PRIMARY KEY,			-- BLAKE2b-256
	created_at timestamptz NOT NULL DEFAULT now(),
	expires_at timestamptz NOT NULL,
	asked_by bytea,							-- public key of a member that joins again
	used_at timestamptz,
	used_by bytea,							-- public key of who joined by it
	copied_at timestamptz					-- the joiner has said that its copy is complete
);

-- The tables that a join copies. They cannot be used until it is complete. Empty at other times.
CREATE TABLE replp2p.join_tables (
	relation oid PRIMARY KEY,				-- 0: see src/pg/join/schema/guard.c
	donor_relation oid NOT NULL,			-- at the donor
	donor_file oid NOT NULL,				-- its relfilenode there
	key_columns text,						-- quoted; unique and never NULL
	donor_id bytea,							-- NULL = the sponsor, or brought to the sponsor's state
	donor_vector bytea,						-- of the first snapshot of another donor
	columns_here text NOT NULL				-- digest
);

-- Ranges of a table's blocks at its donor.
CREATE TABLE replp2p.join_pieces (
	piece integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	relation oid NOT NULL,
	first_block bigint NOT NULL,
	end_block bigint NOT NULL,				-- -1: to the end
	bytes bigint NOT NULL,					-- about
	copied_from text,						-- pg_current_snapshot() there; NULL = not copied
	copied_xmin bigint,						-- of that
	rows bigint
);
CREATE INDEX ON replp2p.join_pieces (relation);

-- Hashes of the schema, and of statements that made indexes.
CREATE TABLE replp2p.join_steps (
	step bytea PRIMARY KEY
);

-- Objects that a join has created, to drop them if it is abandoned.
CREATE TABLE replp2p.join_objects (
	class oid NOT NULL,
	object oid NOT NULL,
	PRIMARY KEY (class, object)
);

-- Older objects and columns that a join has altered, as they were. For acl, see _acl_text().
CREATE TABLE replp2p.join_altered (
	class oid NOT NULL,
	object oid NOT NULL,
	attnum int NOT NULL,
	owner oid NOT NULL,
	acl text NOT NULL,
	PRIMARY KEY (class, object, attnum)
);

-- Commands about roles and this database that an unfinished join has run: see join/schema/roles.c.
CREATE TABLE replp2p.join_commands (
	hash bytea PRIMARY KEY
);

-- Tables that are not replicated. Read by decoding under its historic snapshot.
CREATE TABLE replp2p.excluded_tables (
	relation oid PRIMARY KEY
) WITH (user_catalog_table = true);

-- Changes of conflict handlers and column merges: replicated in the stream, rows are only added.
CREATE TABLE replp2p.handler_changes (
	author_id bytea NOT NULL,
	author_epoch integer NOT NULL,
	serial bigint NOT NULL,
	schema_name name NOT NULL,
	table_name name NOT NULL,
	table_owner name NOT NULL,				-- the change concerns no table of another role
	column_name name NOT NULL,				-- '': the handler of the table
	setting text NOT NULL,					-- the name of a handler; none, counter, max, min
	function_name text NOT NULL,			-- of handler custom, with its schema, quoted where necessary
	made_at timestamptz NOT NULL,
	PRIMARY KEY (author_id, author_epoch, serial)
);

-- The changes that are in force here, by the local oid. Read by decoding under its historic snapshot.
CREATE TABLE replp2p.table_handlers (
	author_id bytea NOT NULL,				-- also the origin of the change's version
	author_epoch integer NOT NULL,
	serial bigint NOT NULL,
	schema_name name NOT NULL,
	table_name name NOT NULL,
	table_owner name NOT NULL,
	column_name name NOT NULL,
	setting text NOT NULL,
	function_name text NOT NULL,
	relation oid NOT NULL,					-- 0: there was no such table here
	column_number smallint NOT NULL,		-- 0: the handler of the table, or no such column here
	seq bigint,								-- with stamp the version; NULL: not captured yet, see xmin
	stamp bigint,
	settled boolean NOT NULL DEFAULT false,
	settle_at bytea,						-- vector: settled once this is stable
	PRIMARY KEY (author_id, author_epoch, serial)
) WITH (user_catalog_table = true);

-- Schema changes: replicated in the stream, rows are only added. Each command runs on every node.
CREATE TABLE replp2p.schema_log (
	author_id bytea NOT NULL,
	author_epoch integer NOT NULL,
	xid bigint NOT NULL,					-- of its transaction at the author
	number integer NOT NULL,				-- within that, from 1
	command text NOT NULL,
	role_name name NOT NULL,				-- that ran it; '': it brings a role (src/pg/schema/send/bring_roles.c)
	settings text[] NOT NULL,				-- {name, value, ...}: those that change its meaning
	began_at timestamptz NOT NULL,			-- now() of the command
	kind "char" NOT NULL,					-- o: a schema change; see RpCommandKind in src/pg/schema/command.h
	relation_schema name NOT NULL,			-- with the next: the relation of a command of another kind; else ''
	relation_name name NOT NULL,
	definitions jsonb NOT NULL,				-- of its objects afterwards (src/pg/schema/definitions.c)
	added_values text[] NOT NULL,			-- of added columns (src/pg/schema/late_rows/table_changes.c)
	index_name name NOT NULL,				-- of CREATE INDEX; else ''
	on_request boolean NOT NULL,			-- by replicate_ddl()
	role_power integer NOT NULL,			-- on the node that ran it (src/pg/schema/exec_context.h)
	owner_name name NOT NULL DEFAULT '',	-- of the function or view that it has defined, or of that relation; else ''
	verifier text NOT NULL DEFAULT '',		-- of the password that it sets (src/pg/schema/roles/password.c)
	spares_rows boolean NOT NULL DEFAULT false,	-- it changes neither a table nor its rows (src/pg/schema/send/outgoing.c)
	roles text[] NOT NULL DEFAULT '{}',		-- those that it uses (src/pg/schema/roles/identities.c)
	stored_values text[] NOT NULL DEFAULT '{}',	-- of SET ... FROM CURRENT (src/pg/schema/stored_settings.c), or computed bounds of partitions
	bindings text[] NOT NULL DEFAULT '{}',	-- the objects that its names denote (src/pg/schema/bindings.c)
	logical_time bigint NOT NULL DEFAULT 0,	-- greater than that of each command that it has seen (a Lamport clock)
	reloaded text[] NOT NULL DEFAULT '{}',	-- {schema, table, ...}: their rows follow (src/pg/schema/send/reload.c)
	PRIMARY KEY (author_id, author_epoch, xid, number)
);
CREATE INDEX ON replp2p.schema_log (logical_time);

-- Which turns for schema changes were used and ended (src/pg/schema/turn/turn_log.c): replicated in the stream.
CREATE TABLE replp2p.turns (
	author_id bytea NOT NULL,
	author_epoch integer NOT NULL,
	xid bigint NOT NULL,					-- of its transaction at the author
	rank bigint NOT NULL,					-- with the next two: the number of the turn
	forcer bytea NOT NULL,
	count bigint NOT NULL,
	members bytea NOT NULL,					-- of an end: the tie-breaker, and the voters of the next turn; else empty
	PRIMARY KEY (author_id, author_epoch, xid)
);

-- Tables that only the closing node may write now (src/pg/schema/closure/closed_tables.c).
-- A join copies the rows.
CREATE TABLE replp2p.closed_tables (
	holder bytea NOT NULL,					-- node_id and epoch of the closing node
	serial bigint NOT NULL,
	relation regclass NOT NULL,				-- 0: there is no such table here
	confirmed_by bytea[] NOT NULL DEFAULT '{}',	-- only the closing node lists other members
	is_enforced boolean NOT NULL DEFAULT false,	-- no write of a client may commit
	since timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (holder, serial, relation)
);

-- Takes the messages about them to the other nodes, and is always empty.
CREATE TABLE replp2p.sent_closures (
	kind "char" NOT NULL,
	holder bytea NOT NULL,
	serial bigint NOT NULL,
	tables text[] NOT NULL,					-- {schema, table, ...}
	PRIMARY KEY (kind, holder)
);

-- A row for each schema change that skip_failed() has skipped, until verify() finds the schema equal.
-- A join copies the rows.
CREATE TABLE replp2p.skipped_commands (
	id uuid PRIMARY KEY
);

-- Up to here, names in the change log of a member may denote other tables by now (src/pg/schema/late_rows/translate.c).
-- A join copies the rows.
CREATE TABLE replp2p.forgotten_seqs (
	node_id bytea PRIMARY KEY,
	seq bigint NOT NULL
);

-- What schema changes have done to tables, until no row can arrive any more that was written before.
-- A join copies it. Clients only insert.
CREATE TABLE replp2p.table_changes (
	position bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY,
	relation regclass NOT NULL,				-- 0: dropped
	change "char" NOT NULL CHECK (change IN ('m', 'x', 'a', 'd', 'r', 'n', 'o', 't', 'w', 'u', 'k', 'f', 'p', 'q', 'l', 'c')),	-- src/pg/schema/late_rows/table_changes.h
	schema_name name NOT NULL,				-- of the table before the change
	table_name name NOT NULL,
	column_name name NOT NULL,
	new_name name NOT NULL,
	value text,								-- of an added column in existing rows, as an array of one; a type change; a former key
	value_known boolean NOT NULL,
	node_id bytea NOT NULL,					-- the version of the change
	epoch integer NOT NULL,
	seq bigint,								-- NULL: made here, and not captured yet
	xid bigint NOT NULL,					-- that made it here; 0: copied by a join
	-- apply cannot go on without these lists, so a join must not store a malformed one
	CONSTRAINT table_changes_value_check CHECK (CASE
		WHEN change = 'x' THEN array_position(value::bigint[], NULL) IS NULL
		WHEN change IN ('t', 'k', 'f') THEN value IS NOT NULL AND array_position(value::text[], NULL) IS NULL
		END)
);
-- A comparison or a copy looks for the changes of each table, and one command can alter thousands.
CREATE INDEX ON replp2p.table_changes (relation);
CREATE INDEX ON replp2p.table_changes (table_name);

-- Constraints that a schema change has set, and that older rows may violate.
CREATE TABLE replp2p.relaxed_constraints (
	relation regclass NOT NULL,
	constraint_name name NOT NULL,
	column_name name NOT NULL,				-- '': no NOT NULL constraint
	PRIMARY KEY (relation, constraint_name)
);

-- The history behind the view conflicts; this node's own, not replicated. Images are
-- exact, {{column, value}, ...} (see rows/row_image.h); a side is r = row, d = delete.
CREATE TABLE replp2p.conflict_history (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	detected_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	relation oid NOT NULL,					-- 0: there was no such table here
	conflict_type text NOT NULL,
	resolution text NOT NULL,
	message text,
	key jsonb,
	key_image text[],
	local_row jsonb,
	local_image text[],
	local_side "char",
	remote_row jsonb,
	remote_image text[],
	remote_side "char",
	applied_row jsonb,
	loser "char" CHECK (loser IN ('l', 'r')),	-- local, remote; NULL: neither
	local_slot integer,
	local_seq bigint,
	local_stamp bigint,
	remote_slot integer,					-- NULL: the row was replaced by a join
	remote_seq bigint,
	remote_stamp bigint,
	relationship text CHECK (relationship IN ('before', 'after', 'concurrent')),	-- NULL: a skipped change, or a join
	unit integer NOT NULL DEFAULT 0,		-- of an unsent row: src/core/p2p_unsent.h
	unsent bytea,							-- until acknowledge_conflicts(): the row that a join has replaced (rows/row_body.c), or empty
	packed_rows bytea,						-- in place of the images (rows/packed_rows.c)
	is_serial boolean						-- one server gives the same row
);
ALTER TABLE replp2p.conflict_history ALTER packed_rows SET STORAGE EXTERNAL;	-- to compress costs more than the conflict
CREATE INDEX conflict_history_unsent ON replp2p.conflict_history (id) WHERE unsent IS NOT NULL;
CREATE INDEX conflict_history_detected_at ON replp2p.conflict_history (detected_at);

-- The transactions that cannot be applied: at most the next one of each origin. Only apply writes
-- it. This table and the next one are this node's own, and not replicated.
CREATE TABLE replp2p.failed_transactions (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	slot smallint NOT NULL UNIQUE,
	seq bigint NOT NULL,
	stamp bigint,
	change bigint,							-- number of the change that failed; NULL: no single one
	schema_name name,						-- by its name at the origin; NULL: as above
	table_name name,
	relation oid NOT NULL,					-- 0: there is no such table here, or only one of another owner
	more_tables text[],						-- the others of a TRUNCATE, qualified and quoted
	more_relations oid[] NOT NULL DEFAULT '{}',	-- these tables here; 0: there is none
	operation text,
	key jsonb,
	key_image text[],
	remote_row jsonb,
	remote_image text[],
	error_message text NOT NULL,
	error_quotes_rows boolean NOT NULL,		-- message and hint may contain values of rows
	error_detail text,
	error_hint text,
	sqlstate text NOT NULL,
	attempts bigint NOT NULL,
	first_attempt timestamptz NOT NULL DEFAULT clock_timestamp(),
	last_attempt timestamptz NOT NULL DEFAULT clock_timestamp()
);

-- Commands whose index or view is not filled yet, and those that this node has ignored. Not replicated.
CREATE TABLE replp2p.schema_states (
	author_id bytea NOT NULL,
	author_epoch integer NOT NULL,
	xid bigint NOT NULL,
	number integer NOT NULL,
	-- the order in which they arrived; skip_failed() finds both kinds by their number
	position bigint NOT NULL DEFAULT nextval('replp2p.failed_transactions_id_seq'),
	state text NOT NULL CHECK (state IN ('waiting', 'running', 'ignored')),
	to_build regclass,								-- an index that is in the catalog only, or a materialized view
	built_on oid,									-- the table of this index
	pid integer,									-- of the process that runs it
	error_message text,
	error_hint text,
	error_quotes_rows boolean NOT NULL DEFAULT false,	-- see support/error_text.c
	attempts integer NOT NULL DEFAULT 0,
	next_attempt timestamptz NOT NULL DEFAULT clock_timestamp(),
	since timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (author_id, author_epoch, xid, number)
);

-- Changes of those transactions that are to be skipped, by skip_failed().
CREATE TABLE replp2p.skipped_changes (
	slot smallint NOT NULL,
	seq bigint NOT NULL,
	change bigint NOT NULL,
	relation oid NOT NULL,					-- 0: there is no such table here
	more_relations oid[] NOT NULL,			-- the others of a TRUNCATE; 0: as above
	operation text NOT NULL,
	key jsonb,
	key_image text[],
	remote_row jsonb,
	remote_image text[],
	error_message text NOT NULL,
	PRIMARY KEY (slot, seq, change)
);

-- Triggers that have failed for rows of other nodes, until stat_reset(). This node's own.
CREATE TABLE replp2p.failed_triggers (
	relation regclass NOT NULL,
	trigger_name name NOT NULL,
	failures bigint NOT NULL,
	first_failure timestamptz NOT NULL DEFAULT clock_timestamp(),
	last_failure timestamptz NOT NULL DEFAULT clock_timestamp(),
	error_message text NOT NULL,
	error_quotes_rows boolean NOT NULL,
	PRIMARY KEY (relation, trigger_name)
);

-- The versions behind the view siblings, for display only. This node's own, not replicated; a join
-- copies them.
CREATE TABLE replp2p.sibling_rows (
	relation regclass NOT NULL,
	key_hash bytea NOT NULL,				-- 16 bytes, this node's own
	node_id bytea NOT NULL,
	epoch integer NOT NULL,
	seq bigint NOT NULL,
	stamp bigint NOT NULL,
	key jsonb NOT NULL,
	key_image bytea NOT NULL,				-- src/pg/rows/row_body.c
	row_data jsonb,							-- NULL: a delete
	is_winner boolean NOT NULL,
	kind text NOT NULL,
	PRIMARY KEY (relation, key_hash, node_id, epoch, seq)
);

-- Rows that are kept out of their table, because a greater row has the same value in a unique index:
-- live data. This node's own, not replicated; a join copies them.
CREATE TABLE replp2p.displaced_rows (
	relation regclass NOT NULL,
	key_hash bytea NOT NULL,				-- 16 bytes, this node's own
	displaced_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	key jsonb NOT NULL,						-- this and row_data for display
	row_data jsonb NOT NULL,
	image bytea NOT NULL,					-- src/pg/rows/row_body.c
	node_id bytea NOT NULL,					-- its version; all zero: older than everything
	epoch integer NOT NULL,
	seq bigint NOT NULL,
	stamp bigint NOT NULL,
	by_key jsonb NOT NULL,					-- the greatest of those that displace it, and its version
	by_key_hash bytea NOT NULL				-- shows when by_key must be renewed; all zero: at once
		DEFAULT '\x00000000000000000000000000000000',
	by_node_id bytea NOT NULL,
	by_epoch integer NOT NULL,
	by_seq bigint NOT NULL,
	by_stamp bigint NOT NULL,
	known_seq bigint NOT NULL,				-- writes of known_slot up to this seq do not supersede the row
	known_slot smallint NOT NULL DEFAULT 0,	-- this node, or the sponsor from which a join copied the row
	PRIMARY KEY (relation, key_hash)
);
CREATE INDEX displaced_rows_version ON replp2p.displaced_rows
	(relation, stamp, node_id, epoch, seq, key_hash);

-- The versions of rows that displace others, kept as long as they do.
CREATE TABLE replp2p.displacing_rows (
	relation regclass NOT NULL,
	key_hash bytea NOT NULL,
	key_image bytea NOT NULL,				-- src/pg/rows/row_body.c
	node_id bytea NOT NULL,
	epoch integer NOT NULL,
	seq bigint NOT NULL,
	stamp bigint NOT NULL,
	PRIMARY KEY (relation, key_hash)
);

-- For tables without a key: the greatest TRUNCATE that has overruled a concurrent transaction
-- (src/pg/apply/write/keyless.c). A join copies it.
CREATE TABLE replp2p.truncated_tables (
	relation regclass PRIMARY KEY,
	stamp bigint NOT NULL,
	node_id bytea NOT NULL,
	epoch integer NOT NULL
);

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

-- Tables whose replica identity no user has set (src/pg/schema/send/key_index.c). A join copies it.
CREATE TABLE replp2p.chosen_keys (
	relation regclass PRIMARY KEY
);

-- Tables that had rows at include_table(), which no other node may have. Until verify() finds them equal.
CREATE TABLE replp2p.included_tables (
	relation oid PRIMARY KEY
);

-- Tables that may differ between the nodes (src/pg/conflict/unverified.c). A join copies those
-- that verify() has not found equal since.
CREATE TABLE replp2p.doubted_tables (
	relation regclass PRIMARY KEY,
	doubted_at timestamptz NOT NULL,
	has_skipped boolean NOT NULL DEFAULT false	-- a change, while the group had a leader
);

-- New columns for which this node has yet to send values (src/pg/apply/write/column_values.c).
CREATE TABLE replp2p.owed_values (
	relation regclass NOT NULL,
	column_number integer NOT NULL,
	after_seq bigint NOT NULL,				-- the command had seen the own log up to here
	PRIMARY KEY (relation, column_number)
);

-- Takes such values to capture, and is always empty (src/pg/capture/value_sender.c).
CREATE TABLE replp2p.sent_values (
	relation oid NOT NULL,
	column_number integer NOT NULL,			-- 0: whole rows, for a reload
	tuples bytea[] NOT NULL,
	chunk bigint NOT NULL,					-- from 0
	PRIMARY KEY (relation, chunk)
);

-- Values that the sequences of members have not passed (src/pg/sequences/marks.c).
CREATE TABLE replp2p.sequence_marks (
	relation regclass NOT NULL,
	number integer NOT NULL,				-- the sequence number of the member; from 1024 on: a position
	value bigint NOT NULL,
	PRIMARY KEY (relation, number)
);

-- Carries these marks to the other members. A transaction deletes the rows that it has inserted.
CREATE TABLE replp2p.sent_sequence_marks (
	schema_name name NOT NULL,
	sequence_name name NOT NULL,
	number integer NOT NULL,
	value bigint NOT NULL,
	owner_name name NOT NULL,
	sequence_oid bigint NOT NULL,			-- on the sender
	claim bigint NOT NULL,					-- this and the next two: for led_sequences
	start bigint NOT NULL,
	is_called boolean NOT NULL,
	PRIMARY KEY (schema_name, sequence_name)
);

-- Carries notifications to the other members (src/pg/sql/notify.c). It keeps no rows.
CREATE TABLE replp2p.sent_notifications (
	channel text NOT NULL,
	payload text NOT NULL
);
-- The longest notification fits into a page. TOAST would need a snapshot.
ALTER TABLE replp2p.sent_notifications ALTER channel SET STORAGE PLAIN, ALTER payload SET STORAGE PLAIN;
ALTER TABLE replp2p.sent_notifications REPLICA IDENTITY FULL;	-- a publication needs one

-- The sequences from which only the leader draws (src/pg/sequences/led_table.h). A join copies the rows.
CREATE TABLE replp2p.led_sequences (
	relation regclass PRIMARY KEY,
	claim bigint NOT NULL,
	tenure bigint NOT NULL,
	is_whole boolean NOT NULL,
	bound bigint NOT NULL,
	is_called boolean NOT NULL
);
CREATE INDEX led_sequences_claim_idx ON replp2p.led_sequences (claim);

-- Where the members have stopped drawing from the sequences that the leader has claimed.
CREATE TABLE replp2p.sequence_reports (
	claim bigint NOT NULL,
	slot integer NOT NULL,
	value bigint NOT NULL,
	PRIMARY KEY (claim, slot)
);

-- The last results of verify(). This node's own.
CREATE TABLE replp2p.verified_tables (
	relation regclass PRIMARY KEY,
	verified_at timestamptz NOT NULL,
	rows bigint NOT NULL,
	differences bigint NOT NULL				-- keys whose rows were not the same on all nodes
);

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

-- Foreign keys in which apply or the last call of fk_violations() has found orphans. This node's own.
CREATE TABLE replp2p.violated_keys (
	relation regclass NOT NULL,
	constraint_name name NOT NULL,
	found_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (relation, constraint_name)
);

-- Tables that are set aside: changes of other nodes are passed over. This node's own.
CREATE TABLE replp2p.aside_tables (
	relation regclass PRIMARY KEY,
	since timestamptz NOT NULL DEFAULT clock_timestamp(),
	copying boolean NOT NULL DEFAULT false,	-- sync_table() is copying it: changes are applied again
	placed boolean NOT NULL DEFAULT false,	-- its rows are on other nodes, by set_placement()
	statistics_due timestamptz NOT NULL DEFAULT now(),	-- then: when this node takes their statistics again
	tuples double precision,				-- and how many rows there were the last time
	emptied boolean NOT NULL DEFAULT false	-- and that no row of a former replica is left here
) WITH (user_catalog_table = true);			-- capture reads it as it was at the time of a change

-- Handlers, merges and placements from a dump that are not in force yet (src/pg/placement/restored.c).
-- This node's own. Dumps name these columns: ONLY APPEND.
CREATE TABLE replp2p.restored_settings (
	table_name text NOT NULL,				-- qualified and quoted
	kind text NOT NULL CHECK (kind IN ('handler', 'merge', 'placement')),
	column_name name NOT NULL,				-- of a merge; else ''
	setting text NOT NULL,					-- of a placement: its label
	function_name text NOT NULL,			-- of handler custom; else ''
	error_message text,						-- of the last attempt
	has_identity_index boolean DEFAULT false,	-- the primary key is not the key of the table
	relation oid							-- that had the name when the row was restored
);
ALTER TABLE replp2p.restored_settings REPLICA IDENTITY FULL;	-- a publication needs one
CREATE FUNCTION replp2p.bind_restored_setting() RETURNS trigger LANGUAGE c AS 'MODULE_PATHNAME', 'rp_restored_bind';
CREATE TRIGGER bind BEFORE INSERT ON replp2p.restored_settings FOR EACH ROW EXECUTE FUNCTION replp2p.bind_restored_setting();
ALTER TABLE replp2p.restored_settings ENABLE ALWAYS TRIGGER bind;
COMMENT ON FUNCTION replp2p.bind_restored_setting() IS 'finds the table of a row of restored_settings; internal';

-- What is in force, in the same form. It reads no shared memory, so it also works on a standby.
CREATE FUNCTION replp2p.get_dumped_settings() RETURNS SETOF replp2p.restored_settings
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

-- pg_dump appends this text to its query of the table.
SELECT pg_catalog.pg_extension_config_dump('replp2p.restored_settings', 'UNION SELECT * FROM replp2p.get_dumped_settings()');
COMMENT ON TABLE replp2p.restored_settings IS 'conflict handlers, column merges and placements of a restored dump that are not in force yet';
COMMENT ON FUNCTION replp2p.get_dumped_settings() IS 'conflict handlers, column merges and placements as pg_dump writes them; internal, see the views tables and placements';

-- A database that rejoin() takes through its way back. It has a row from the moment when the node has left.
CREATE TABLE replp2p.rejoining (
	node_name name PRIMARY KEY,
	dsn text NOT NULL,
	role text NOT NULL,
	group_name name NOT NULL,
	group_id bytea NOT NULL,
	is_upgrade boolean NOT NULL				-- prepare_upgrade() has stored the row
);

-- A recent point up to which another member has this node's writes (src/pg/membership/sent_position.h).
CREATE TABLE replp2p.sent_mark (
	singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
	mark bytea NOT NULL
);

-- The member that this database was, until it has joined again (src/pg/transfer/former.c).
CREATE TABLE replp2p.former_node (
	node_id bytea PRIMARY KEY,
	epoch integer NOT NULL,
	admissions bigint NOT NULL,				-- of members with its name, so far
	discards boolean NOT NULL,				-- rejoin(unsent => 'discard')
	is_known boolean NOT NULL,				-- false: the next five columns say nothing about the rows
	applied bytea NOT NULL,					-- vector of the other origins in the tables; '': not known
	mark bytea NOT NULL,					-- of sent_mark; '': there was none
	versions bytea NOT NULL,				-- the version index from the mark on
	next_xid bigint NOT NULL,				-- 0: clients may have written what capture has not seen
	origins oid[] NOT NULL,					-- the replication origins of its members
	unclear oid[] NOT NULL,					-- tables whose rows do not follow from the vector
	included oid[] NOT NULL,				-- of included_tables
	displaced bytea[] NOT NULL,				-- table and key hash of each displaced row
	tracked oid[] NOT NULL,					-- tables with a conflict handler or a merge
	sponsors jsonb NOT NULL,				-- id and dsn of the other members that have tables
	successors bytea[] NOT NULL DEFAULT '{}',	-- the members as which this database has begun to join since
	is_all_sent boolean NOT NULL DEFAULT false,	-- it has left only when all members had its writes
	has_void_grants boolean NOT NULL DEFAULT false,	-- a rewind must copy the privileges
	needs_help boolean NOT NULL DEFAULT false	-- a user may have to make the schemas equal
);

-- Objects that a user has created on this node only (src/pg/schema/local_objects.c).
CREATE TABLE replp2p.local_objects (
	class oid NOT NULL,
	object oid NOT NULL,
	PRIMARY KEY (class, object)
);

-- Has a row from when a former leader begins to rewind, or to join again, until its tables have the rows of the group.
CREATE TABLE replp2p.void_rows (
	since timestamptz PRIMARY KEY
);

-- Has a row from when a join gives this database newer rights until its tables have the rows of the group.
CREATE TABLE replp2p.outdated_rows (
	since timestamptz PRIMARY KEY
);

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

-- The members of a group that restore_group() has taken back. Each can call rejoin() once.
CREATE TABLE replp2p.awaited_members (
	public_key bytea PRIMARY KEY,
	node_name name NOT NULL,
	expires_at timestamptz NOT NULL DEFAULT now() + interval '1 day'
);

-- Its file takes the node's key to standbys, where no query can read it (src/pg/node/key_copy.c).
CREATE SEQUENCE replp2p.key_copy;

COMMENT ON SCHEMA replp2p IS 'replp2p: peer-to-peer multi-master replication';
COMMENT ON TABLE replp2p.local_node IS 'this node, one row at most; internal, see the view stat_members';
COMMENT ON TABLE replp2p.membership IS 'the signed membership log, replicated to every node; internal, see the view stat_members';
COMMENT ON TABLE replp2p.members IS 'the members of the group, computed from the membership log; internal, see the view stat_members';
COMMENT ON TABLE replp2p.removed_node IS 'has a row while this database is read-only, because it has left its group; internal';
COMMENT ON TABLE replp2p.applied_vector IS 'up to where the transactions of other nodes are applied, where their replication origins say less; internal, see the view stat_lag';
COMMENT ON TABLE replp2p.leader_mode IS 'has a row while the group has a leader, for restore_group(); internal';
COMMENT ON TABLE replp2p.invites IS 'hashes of the invites made on this node; internal, see create_invite()';
COMMENT ON TABLE replp2p.join_tables IS 'the tables that a join is copying, which cannot be used until it is complete; internal, see the view stat_join';
COMMENT ON TABLE replp2p.join_pieces IS 'parts of tables that a join copies or has copied; internal, see the view stat_join';
COMMENT ON TABLE replp2p.join_steps IS 'hashes of the schema and the index definitions that a join has created; internal';
COMMENT ON TABLE replp2p.join_objects IS 'objects that a join has created, to drop them if it is abandoned; internal';
COMMENT ON TABLE replp2p.join_altered IS 'privileges that a join has changed, to restore them if it is abandoned; internal';
COMMENT ON TABLE replp2p.join_commands IS 'hashes of the commands about roles that an unfinished join has run; internal';
COMMENT ON TABLE replp2p.excluded_tables IS 'tables that are not replicated; internal, see the view tables';
COMMENT ON TABLE replp2p.handler_changes IS 'changes of conflict handlers and column merges, replicated to every node; internal, see the view tables';
COMMENT ON TABLE replp2p.table_handlers IS 'the conflict handlers and column merges that are in force on this node, and their versions; internal, see the view tables';
COMMENT ON TABLE replp2p.schema_log IS 'schema changes, replicated to every node; internal, see the view schema_changes';
COMMENT ON TABLE replp2p.forgotten_seqs IS 'how far the change logs are older than the schema changes that this node remembers; internal';
COMMENT ON TABLE replp2p.closed_tables IS 'tables that a node has closed for a rewrite; internal';
COMMENT ON TABLE replp2p.sent_closures IS 'changes of closed_tables on their way to the change log; internal';
COMMENT ON TABLE replp2p.turns IS 'the turns in which nodes change the schema, replicated to every node; internal, see the view schema_turn';
COMMENT ON TABLE replp2p.skipped_commands IS 'schema changes that this node has skipped since its schema was last found equal; internal';
COMMENT ON TABLE replp2p.schema_states IS 'schema changes that are not yet applied on this node; internal, see the view schema_changes';
COMMENT ON TABLE replp2p.table_changes IS 'what schema changes have done to tables, to translate rows that were written before; internal';
COMMENT ON TABLE replp2p.relaxed_constraints IS 'constraints that are not valid yet, because rows that were written before violate them; internal';
COMMENT ON TABLE replp2p.conflict_history IS 'the conflicts that this node has found; internal, see the view conflicts';
COMMENT ON TABLE replp2p.failed_transactions IS 'the transactions that this node cannot apply; internal, see the view failed_changes';
COMMENT ON TABLE replp2p.skipped_changes IS 'failed changes that this node must skip; internal, see skip_failed()';
COMMENT ON TABLE replp2p.failed_triggers IS 'triggers that have failed for rows of other nodes; internal, see health()';
COMMENT ON TABLE replp2p.sibling_rows IS 'the concurrent versions of rows; internal, see the view siblings';
COMMENT ON TABLE replp2p.exemptions IS 'the foreign keys whose orphans are not displaced for now; internal';
COMMENT ON INDEX replp2p.exemptions_tables IS 'finds the exemptions of a foreign key';
COMMENT ON TABLE replp2p.sent_exemptions IS 'changes of exemptions on their way to the change log; internal';
COMMENT ON TABLE replp2p.violated_keys IS 'foreign keys of which fk_violations() has found orphans; internal, see health()';
COMMENT ON TABLE replp2p.aside_tables IS 'tables that set_aside() has taken out of replication on this node; internal, see health()';
COMMENT ON TABLE replp2p.rejoining IS 'what rejoin() needs to join the group again; internal';
COMMENT ON TABLE replp2p.sent_mark IS 'a point up to which another member has the writes of this node; internal';
COMMENT ON TABLE replp2p.local_objects IS 'objects that were created on this node only; internal';
COMMENT ON TABLE replp2p.void_rows IS 'has a row while the tables of a former leader must stay hidden; internal';
COMMENT ON TABLE replp2p.outdated_rows IS 'has a row while only superusers may use the tables; internal';
COMMENT ON TABLE replp2p.former_node IS 'the member that this database was, until it has joined again; internal';
COMMENT ON TABLE replp2p.awaited_members IS 'members that have not called rejoin() since restore_group(); internal';
COMMENT ON TABLE replp2p.chosen_keys IS 'tables whose replica identity the extension has set; internal';
COMMENT ON TABLE replp2p.void_steps IS 'the recent changes of tables without a key that have lost a conflict; internal';
COMMENT ON TABLE replp2p.truncated_tables IS 'the last TRUNCATE of tables without a key; internal';
COMMENT ON TABLE replp2p.included_tables IS 'tables with rows from before include_table(); internal';
COMMENT ON TABLE replp2p.doubted_tables IS 'tables that may differ between the nodes; internal, see health()';
COMMENT ON TABLE replp2p.owed_values IS 'new columns for which this node has yet to send values; internal';
COMMENT ON TABLE replp2p.led_sequences IS 'sequences from which only the leader draws; internal';
COMMENT ON TABLE replp2p.sequence_reports IS 'where members have left a sequence to the leader; internal';
COMMENT ON TABLE replp2p.sequence_marks IS 'values that the sequences of members have not passed; internal';
COMMENT ON TABLE replp2p.sent_notifications IS 'notifications on their way to the change log; internal';
COMMENT ON TABLE replp2p.sent_sequence_marks IS 'rows of sequence_marks on their way to the change log; internal';
COMMENT ON TABLE replp2p.sent_values IS 'values of new columns on their way to the change log; internal';
COMMENT ON TABLE replp2p.verified_tables IS 'the last results of verify(); internal, see the view stat_verify';
COMMENT ON TABLE replp2p.displaced_rows IS 'rows that are kept outside of their table, because another row has the same unique value; internal, see the view displaced';
COMMENT ON TABLE replp2p.displacing_rows IS 'versions of the rows that displace other rows; internal';
COMMENT ON INDEX replp2p.displaced_rows_version IS 'the order in which displaced rows are processed';
COMMENT ON INDEX replp2p.conflict_history_detected_at IS 'finds the oldest conflicts, which are removed first';

--
-- Membership.
--

CREATE FUNCTION replp2p.create_group(node_name name, dsn text, group_name name DEFAULT 'replp2p')
RETURNS text
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_create_group';
COMMENT ON FUNCTION replp2p.create_group(name, text, name) IS
'make this database the first node of a new group; dsn is the connection string with which other nodes reach it; returns the node id; takes effect after the commit, see wait_for_ready()';

CREATE FUNCTION replp2p.create_invite(expires_in interval DEFAULT '1 hour')
RETURNS text
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_create_invite';
COMMENT ON FUNCTION replp2p.create_invite(interval) IS
'create a secret text with which one database can join the group once, through this node';

CREATE FUNCTION replp2p.join_group(
	node_name name, dsn text, invite text, role text DEFAULT 'peer', copy text DEFAULT 'everything')
RETURNS text
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_join_group';
COMMENT ON FUNCTION replp2p.join_group(name, text, text, text, text) IS
'make this database a node of the group that the invite belongs to; copies schema and data in the background after the commit, or only the rows that are different (copy => ''differences'') if this database has the tables already; see stat_join and wait_for_ready(); returns the node id';

CREATE FUNCTION replp2p.peer_password(role_name name)
RETURNS text LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'rp_peer_password';
COMMENT ON FUNCTION replp2p.peer_password IS 'the password with which this server logs in to its peers';

CREATE FUNCTION replp2p.set_peer_password(role_name name, password text, replace boolean DEFAULT false)
RETURNS void LANGUAGE C STRICT AS 'MODULE_PATHNAME', 'rp_set_peer_password';
COMMENT ON FUNCTION replp2p.set_peer_password IS 'add the password of the role for peers to the password file of this server';

CREATE FUNCTION replp2p.rejoin(invite text DEFAULT NULL, dsn text DEFAULT NULL, unsent text DEFAULT 'publish',
	node_name name DEFAULT NULL, role text DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_rejoin';
COMMENT ON FUNCTION replp2p.rejoin(text, text, text, name, text) IS
'let a node that was restored, or has lost its slot or its files, join its group again with the rows that it has; copies only what is different; see stat_join and wait_for_ready()';

CREATE FUNCTION replp2p.prepare_upgrade()
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_prepare_upgrade';
COMMENT ON FUNCTION replp2p.prepare_upgrade() IS
'let this node leave its group for pg_upgrade, so that rejoin() copies only what has changed meanwhile';

CREATE FUNCTION replp2p.restore_group(dsn text DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_restore_group';
COMMENT ON FUNCTION replp2p.restore_group(text) IS
'let the group begin again with the tables of this restored node; then call rejoin() on the others';

CREATE FUNCTION replp2p.acknowledge_conflicts()
RETURNS bigint
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS
$$WITH seen AS (UPDATE replp2p.conflict_history SET unsent = NULL
	WHERE unsent IS NOT NULL AND NOT EXISTS (SELECT FROM replp2p.former_node) RETURNING 1) SELECT count(*) FROM seen$$;
COMMENT ON FUNCTION replp2p.acknowledge_conflicts() IS
'say that you have looked at the writes that rejoin() could not publish, that another row has replaced, or that were lost to a DROP or TRUNCATE; they then expire like other conflicts; returns their number';

CREATE FUNCTION replp2p.wait_for_ready(timeout interval DEFAULT '10 minutes')
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_wait_for_ready';
COMMENT ON FUNCTION replp2p.wait_for_ready(interval) IS
'wait until this node is active; call it after the commit of create_group() or join_group()';

CREATE FUNCTION replp2p.is_ready(writes boolean DEFAULT false, max_lag interval DEFAULT NULL)
RETURNS boolean
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_is_ready';
COMMENT ON FUNCTION replp2p.is_ready(boolean, interval) IS
'whether clients should use this node, for reads or also for writes; with max_lag, only if no origin lags by more';

CREATE FUNCTION replp2p.set_maintenance(enabled boolean, timeout interval DEFAULT '30 s')
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_maintenance';
COMMENT ON FUNCTION replp2p.set_maintenance(boolean, interval) IS
'take this node out of service, and wait until the others have its changes; or put it back; it replicates meanwhile';

CREATE FUNCTION replp2p.set_leader(node_name name DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_leader';
COMMENT ON FUNCTION replp2p.set_leader(name) IS
'let one elected node accept all writes, beginning with this one; without a name, let each node accept writes again';

CREATE FUNCTION replp2p.force_leader()
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_force_leader';
COMMENT ON FUNCTION replp2p.force_leader() IS
'after a majority is lost for good: evict the members that cannot be reached, and let this node lead; confirmed commits can be lost';

CREATE FUNCTION replp2p.is_leader()
RETURNS boolean
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_is_leader';
COMMENT ON FUNCTION replp2p.is_leader() IS
'whether this node leads its group now';

CREATE FUNCTION replp2p.set_writable(relation regclass, nodes text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_writable';
COMMENT ON FUNCTION replp2p.set_writable(regclass, text) IS
'choose where a table can be written while the group has a leader: on the leader, or anywhere';

CREATE FUNCTION replp2p.leave_group(force boolean DEFAULT false)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_leave_group';
COMMENT ON FUNCTION replp2p.leave_group(boolean) IS
'leave the group when all other members have applied all changes of this node, or immediately with force; the tables keep their data';

CREATE FUNCTION replp2p._is_cut_off()
RETURNS boolean
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_is_cut_off';
COMMENT ON FUNCTION replp2p._is_cut_off() IS
'whether this database can send nothing to a group, as a clone or an evicted node; internal, see health()';

CREATE FUNCTION replp2p.evict_node(node_name name)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_evict_node';
COMMENT ON FUNCTION replp2p.evict_node(name) IS
'declare that a member is gone for good; the other members no longer wait for it, and keep all of its changes that reached any of them; cannot be undone';

CREATE FUNCTION replp2p.set_node_role(node_name name, role text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_node_role';
COMMENT ON FUNCTION replp2p.set_node_role(name, text) IS
'choose what clients can do on a node: peer (read and write) or read_only';

CREATE FUNCTION replp2p.set_node_dsn(node_name name, dsn text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_node_dsn';
COMMENT ON FUNCTION replp2p.set_node_dsn(name, text) IS
'change the connection string with which the group reaches this node; for a peer, change only the one that this node uses, until the peer changes it itself';

CREATE FUNCTION replp2p.confirm_node()
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_confirm_node';
COMMENT ON FUNCTION replp2p.confirm_node() IS
'say that this server is the node, and that any other one with its files is a clone; call it after its files were moved';

CREATE FUNCTION replp2p.accept_stamps(node_name name)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_accept_stamps';
COMMENT ON FUNCTION replp2p.accept_stamps(name) IS
'apply the changes of a node that are held because its clock is too far ahead (see replp2p.max_clock_skew)';

CREATE FUNCTION replp2p.preflight(
	dsn text DEFAULT NULL,
	OUT check_name text,
	OUT status text,
	OUT detail text,
	OUT hint text)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 20 AS 'MODULE_PATHNAME', 'rp_preflight';
COMMENT ON FUNCTION replp2p.preflight(text) IS
'check whether this database can create or join a group and, with a dsn, whether a peer can connect with it; changes nothing';

CREATE FUNCTION replp2p.check_prerequisites()
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_sql_check_prerequisites';
COMMENT ON FUNCTION replp2p.check_prerequisites() IS
'raise an error if a setting of the server prevents replp2p from working; CREATE EXTENSION calls it';

--
-- Watching.
--

CREATE FUNCTION replp2p.health(
	OUT check_name text,
	OUT status text,
	OUT detail text,
	OUT hint text,
	OUT since timestamptz,
	OUT node_name name,
	OUT heard interval,
	OUT hint_code integer)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 30 AS 'MODULE_PATHNAME', 'rp_health';
COMMENT ON FUNCTION replp2p.health() IS
'check this node, and say what all other members have found wrong with themselves; one row for each check of this node that is OK, and one for each problem (WARNING, CRITICAL or UNKNOWN); heard is the age of what another node has said, and NULL for this node';

CREATE FUNCTION replp2p.stat_reset()
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_stat_reset';
COMMENT ON FUNCTION replp2p.stat_reset() IS
'set the counters of the views stat_* of this node to zero, and stats_reset to now; ends findings of health() that only tell what has happened';

CREATE FUNCTION replp2p.log_event(message text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_log_event';
COMMENT ON FUNCTION replp2p.log_event(text) IS
'add a note to the view events of all nodes, when the transaction commits';

CREATE FUNCTION replp2p.get_stat_members(
	OUT node_name name,
	OUT node_id text,
	OUT state text,
	OUT self boolean,
	OUT epoch integer,
	OUT dsn text,
	OUT phase text,
	OUT last_seen timestamptz,
	OUT rtt interval,
	OUT clock_offset interval,
	OUT left_seq bigint,
	OUT protocol integer,
	OUT role text,
	OUT location text,
	OUT state_since timestamptz,
	OUT unreachable_from name[],
	OUT leader boolean,
	OUT voter boolean,
	OUT term bigint,
	OUT leader_priority integer,
	OUT lag_transactions bigint)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_stat_members';
COMMENT ON FUNCTION replp2p.get_stat_members() IS 'the rows behind the view stat_members';

CREATE VIEW replp2p.stat_members AS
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
COMMENT ON VIEW replp2p.stat_members IS
'the members of the group as this node sees them; state is joining, syncing, active, unreachable, leaving, left or evicted; protocol is the newest protocol version that the member can use; unreachable_from has the members, up to four, that cannot reach it';

CREATE FUNCTION replp2p.get_stat_lag(
	OUT origin name,
	OUT source name,
	OUT applied_seq bigint,
	OUT known_seq bigint,
	OUT lag_transactions bigint,
	OUT lag_bytes bigint,
	OUT lag interval,
	OUT last_applied_stamp timestamptz,
	OUT state text,
	OUT last_error text,
	OUT last_error_at timestamptz,
	OUT transactions_applied bigint,
	OUT changes_applied bigint,
	OUT conflicts bigint,
	OUT stats_reset timestamptz,
	OUT arrived_bytes bigint)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_stat_lag';
COMMENT ON FUNCTION replp2p.get_stat_lag() IS 'the rows behind the view stat_lag';

CREATE VIEW replp2p.stat_lag AS
	SELECT * FROM replp2p.get_stat_lag();
COMMENT ON VIEW replp2p.stat_lag IS
'how far the changes of each origin are applied on this node; known_seq is the greatest seq that any member is known to store; lag_bytes is estimated from the average size in the log, and NULL if the log is empty; lag grows while known changes are not applied, and is at most the age of the last applied change';

CREATE FUNCTION replp2p.get_stat_capture(
	OUT pid integer,
	OUT slot_name name,
	OUT ready boolean,
	OUT captured_lsn pg_lsn,
	OUT confirmed_lsn pg_lsn,
	OUT seq bigint,
	OUT last_stamp timestamptz,
	OUT floor timestamptz,
	OUT captured_transactions bigint,
	OUT captured_changes bigint,
	OUT captured_batches bigint,
	OUT captured_bytes bigint,
	OUT skipped_changes bigint,
	OUT log_syncs bigint,
	OUT restarts bigint,
	OUT last_error text,
	OUT last_error_at timestamptz,
	OUT stats_reset timestamptz,
	OUT lag interval)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_stat_capture';
COMMENT ON FUNCTION replp2p.get_stat_capture() IS 'the row behind the view stat_capture';

CREATE VIEW replp2p.stat_capture AS
	SELECT * FROM replp2p.get_stat_capture();
COMMENT ON VIEW replp2p.stat_capture IS
'how far capture has decoded the WAL of this node, and what it has written to the change log; captured_bytes is the size before compression; skipped_changes counts changes that are not replicated: updates and deletes of a subscription in a table without a key, and rows that are invalid or too large';

CREATE FUNCTION replp2p.get_stat_apply(
	OUT pid integer,
	OUT state text,
	OUT started_at timestamptz,
	OUT transactions_applied bigint,
	OUT commits_applied bigint,
	OUT changes_applied bigint,
	OUT parallel_commits bigint,
	OUT changes_superseded bigint,
	OUT changes_read_ahead bigint,
	OUT conflicts bigint,
	OUT errors bigint,
	OUT restarts bigint,
	OUT last_error text,
	OUT last_error_at timestamptz,
	OUT stats_reset timestamptz)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_stat_apply';
COMMENT ON FUNCTION replp2p.get_stat_apply() IS 'the row behind the view stat_apply';

CREATE VIEW replp2p.stat_apply AS
	SELECT * FROM replp2p.get_stat_apply();
COMMENT ON VIEW replp2p.stat_apply IS
'the apply worker of this node, and its totals for all origins; commits_applied counts local commits, which can contain several transactions each; state is the most urgent state of applying the changes of any current member, or stopped';

CREATE FUNCTION replp2p.get_stat_links(
	OUT node_name name,
	OUT connected boolean,
	OUT last_contact timestamptz,
	OUT rtt interval,
	OUT bytes_received bigint,
	OUT batches_received bigint,
	OUT errors bigint,
	OUT last_error text,
	OUT undelivered bigint,
	OUT connect_failed_at timestamptz,
	OUT cut boolean,
	OUT stats_reset timestamptz,
	OUT last_error_at timestamptz)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_stat_links';
COMMENT ON FUNCTION replp2p.get_stat_links() IS 'the rows behind the view stat_links';

CREATE VIEW replp2p.stat_links AS
	SELECT * FROM replp2p.get_stat_links();
COMMENT ON VIEW replp2p.stat_links IS
'the links from this node to its peers; undelivered counts how often the peer did not deliver transactions that it says it stores; cut is true if replp2p.unreachable_peers names the peer';

CREATE FUNCTION replp2p.get_stat_flow(
	OUT node_name name,
	OUT state text,
	OUT max_lag interval,
	OUT expected_lag interval,
	OUT delay interval,
	OUT delayed_roles regrole[],
	OUT delayed_transactions bigint,
	OUT total_delay interval,
	OUT stats_reset timestamptz)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_stat_flow';
COMMENT ON FUNCTION replp2p.get_stat_flow() IS 'the rows behind the view stat_flow';

CREATE VIEW replp2p.stat_flow AS
	SELECT * FROM replp2p.get_stat_flow();
COMMENT ON VIEW replp2p.stat_flow IS
'flow control: for which peer the writers of this node are delayed, and by how much';

CREATE FUNCTION replp2p.get_events(
	OUT id bigint,
	OUT happened_at timestamptz,
	OUT event text,
	OUT node_name name,
	OUT term bigint,
	OUT reported_by name,
	OUT message text,
	OUT event_key text)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_get_events';
COMMENT ON FUNCTION replp2p.get_events() IS 'the rows behind the view events';

CREATE VIEW replp2p.events AS
	SELECT * FROM replp2p.get_events() ORDER BY happened_at, event_key;
COMMENT ON VIEW replp2p.events IS
'what has happened in the group: the latest 1000 events of all nodes, the oldest first';

CREATE FUNCTION replp2p.get_stat_server(
	OUT requests_served bigint,
	OUT bytes_sent bigint,
	OUT refused_strangers bigint,
	OUT refused_messages bigint,
	OUT refused_batches bigint,
	OUT stats_reset timestamptz)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_stat_server';
COMMENT ON FUNCTION replp2p.get_stat_server() IS 'the row behind the view stat_server';

CREATE VIEW replp2p.stat_server AS
	SELECT * FROM replp2p.get_stat_server();
COMMENT ON VIEW replp2p.stat_server IS
'the requests of peers that this node has received, and what it has refused; refused_strangers counts requests with a key of no member and sessions for another group; refused_messages counts invalid messages; refused_batches counts batches that this node has fetched from peers and rejected as invalid, not requested or too new';

CREATE FUNCTION replp2p.get_stat_log(
	OUT origin name,
	OUT oldest_seq bigint,
	OUT stored_seq bigint,
	OUT durable_seq bigint,
	OUT stable_seq bigint,
	OUT log_bytes bigint,
	OUT held_by name,
	OUT held_transactions bigint,
	OUT held_for interval,
	OUT kept_bytes bigint)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_stat_log';
COMMENT ON FUNCTION replp2p.get_stat_log() IS 'the rows behind the view stat_log';

CREATE VIEW replp2p.stat_log AS
	SELECT * FROM replp2p.get_stat_log();
COMMENT ON VIEW replp2p.stat_log IS
'the change logs on the disk of this node, one for each origin; held_by is the member that has acknowledged the fewest transactions of the origin, held_transactions is how many it lacks, and held_for the age of the oldest of these';

CREATE FUNCTION replp2p.get_stat_join(
	OUT phase text,
	OUT tables_total bigint,
	OUT tables_processed bigint,
	OUT indexes_total bigint,
	OUT indexes_processed bigint,
	OUT bytes_total bigint,
	OUT bytes_processed bigint,
	OUT rows_processed bigint,
	OUT started_at timestamptz,
	OUT waits_for text,
	OUT last_error text,
	OUT donors text)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_stat_join';
COMMENT ON FUNCTION replp2p.get_stat_join() IS 'the row behind the view stat_join';

CREATE VIEW replp2p.stat_join AS
	SELECT * FROM replp2p.get_stat_join();
COMMENT ON VIEW replp2p.stat_join IS
'the progress of join_group() on this node; has no row if the node has not joined since the server was started';

-- How the views name a member: by its node_id if another present member has the same name, as rp_member_label() does.
CREATE VIEW replp2p.member_names AS
	SELECT m.slot, m.node_id, m.epoch,
		   CASE WHEN m.status = 'admitted' AND EXISTS (
					SELECT FROM replp2p.members o
					WHERE o.node_name = m.node_name AND o.status = 'admitted' AND o.slot <> m.slot)
				THEN encode(m.node_id, 'hex')::name
				ELSE m.node_name
		   END AS node_name
	FROM replp2p.members m;
COMMENT ON VIEW replp2p.member_names IS 'the names of members as the other views show them; internal, see the view stat_members';

--
-- Conflicts. The tables have stamps as microseconds since 2000, the views as timestamps.
-- A user sees the conflicts of the tables that the user can read, unless row security
-- applies to the user there. OFFSET keeps even leakproof conditions away from hidden rows:
-- EXPLAIN ANALYZE would show whether they match.
--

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

CREATE VIEW replp2p.conflicts AS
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
COMMENT ON VIEW replp2p.conflicts IS
'the conflicts that this node has resolved, with both rows and the result, the failed changes that it has skipped, and the rows that it had before it joined again; relationship is concurrent, after (the incoming change had seen the other row) or NULL (no conflict); shows only tables that the user owns, unless this view was granted to the user; limited by replp2p.conflict_history_days and replp2p.conflict_history_rows';

CREATE VIEW replp2p.siblings WITH (security_barrier) AS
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

-- The third argument of a custom handler: f(older T, newer T, conflict replp2p.conflict).
CREATE TYPE replp2p.conflict AS (
	relation text,							-- qualified
	key jsonb,
	older_node text,						-- node id
	older_stamp timestamptz,
	older_kind text,						-- insert, update, delete
	newer_node text,
	newer_stamp timestamptz,
	newer_kind text
);
COMMENT ON TYPE replp2p.conflict IS
'third argument of a custom conflict handler: the table and key of the row, and the node, stamp and kind of the writes that made its two versions; if the older version is the result of an earlier call, it has those of the latest version in that result';

CREATE VIEW replp2p.displaced WITH (security_barrier) AS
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

CREATE FUNCTION replp2p.get_stat_conflicts(
	OUT relation regclass,
	OUT conflict_type text,
	OUT count bigint,
	OUT last_detected_at timestamptz,
	OUT stats_reset timestamptz)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_stat_conflicts';
COMMENT ON FUNCTION replp2p.get_stat_conflicts() IS 'the rows behind the view stat_conflicts';

CREATE VIEW replp2p.stat_conflicts AS
	SELECT * FROM replp2p.get_stat_conflicts();
COMMENT ON VIEW replp2p.stat_conflicts IS
'number of conflicts that this node has found since stats_reset, for each table and type; does not depend on the length of the history; kept over a clean shutdown, reset by a crash and by stat_reset(); relation is NULL for tables beyond the first thousand';

CREATE FUNCTION replp2p.revert_conflict(id bigint)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_revert_conflict';
COMMENT ON FUNCTION replp2p.revert_conflict(bigint) IS
'write the losing side of a conflict again, as a new change by the caller: update or insert its row, or repeat its delete';

CREATE FUNCTION replp2p.fk_violations(
	relation regclass DEFAULT NULL,
	OUT constraint_name name,
	OUT referencing regclass,
	OUT referenced regclass,
	OUT key jsonb,
	OUT foreign_key jsonb)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'rp_fk_violations';
COMMENT ON FUNCTION replp2p.fk_violations(regclass) IS
'find rows whose foreign key references no row, which concurrent changes can cause; without an argument, in all tables that the caller can read';

CREATE FUNCTION replp2p.set_conflict_handler(
	relation regclass,
	handler text,
	handler_function regprocedure DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_conflict_handler';
COMMENT ON FUNCTION replp2p.set_conflict_handler(regclass, text, regprocedure) IS
'set on all nodes how conflicts of a table are resolved: by_statement, last_writer_wins, by_column, vector_clock, or custom with an IMMUTABLE function f(older, newer, replp2p.conflict)';

CREATE FUNCTION replp2p.set_column_merge(relation regclass, column_name name, merge text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_column_merge';
COMMENT ON FUNCTION replp2p.set_column_merge(regclass, name, text) IS
'set on all nodes how concurrent changes of a column are merged: counter (adds up what each change has added; sets REPLICA IDENTITY FULL), max, min or none';

CREATE FUNCTION replp2p.get_table_handlers(
	OUT author_id text,
	OUT author_epoch integer,
	OUT serial bigint,
	OUT relation regclass,
	OUT schema_name name,
	OUT table_name name,
	OUT column_name name,
	OUT setting text,
	OUT function_name text,
	OUT seq bigint,
	OUT stamp bigint,
	OUT settled boolean,
	OUT table_owner name)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 10 AS 'MODULE_PATHNAME', 'rp_get_table_handlers';
COMMENT ON FUNCTION replp2p.get_table_handlers() IS
'the changes of conflict handlers and column merges that are in force on this node, with their versions; for joining nodes and the view tables';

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

--
-- What is replicated.
--

CREATE FUNCTION replp2p.exclude_table(relation regclass)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_exclude_table';
COMMENT ON FUNCTION replp2p.exclude_table(regclass) IS
'stop replicating the changes that are made to a table on this node';

CREATE FUNCTION replp2p.include_table(relation regclass, copy_from name DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_include_table';
COMMENT ON FUNCTION replp2p.include_table(regclass, name) IS
'start again to replicate the changes that are made to a table on this node';

CREATE FUNCTION replp2p.set_placement(relation regclass, replicas integer DEFAULT NULL, nodes name[] DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_placement';
COMMENT ON FUNCTION replp2p.set_placement(regclass, integer, name[]) IS
'keep the rows of a table on this number of these nodes, which the group chooses; NULL: on all of them, or of the group';

CREATE FUNCTION replp2p.drain_node(node_name name, drained boolean DEFAULT true)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_drain_node';
COMMENT ON FUNCTION replp2p.drain_node(name, boolean) IS
'move the replicas that a node has of tables with set_placement() to other nodes, before maintenance; with drained => false, it can have replicas again';

CREATE FUNCTION replp2p.get_placements(
	OUT relation regclass, OUT node_name name, OUT state text, OUT since timestamptz, OUT bytes bigint)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_get_placements';
COMMENT ON FUNCTION replp2p.get_placements() IS 'internal, see the view placements';
CREATE VIEW replp2p.placements AS SELECT * FROM replp2p.get_placements();
COMMENT ON VIEW replp2p.placements IS
'the nodes that have replicas of tables with set_placement()';

-- Reads catalogs only and locks no table, so that it answers at any time.
CREATE VIEW replp2p.tables AS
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
COMMENT ON VIEW replp2p.tables IS
'the tables of this database: whether they are replicated (or would be, if the database were a node); how the other nodes find their rows: by the primary key, an index with this name, or not at all; and how conflicts are resolved';

--
-- Equality.
--

CREATE FUNCTION replp2p.verify(
	relation regclass DEFAULT NULL,
	OUT relation regclass,
	OUT key jsonb,
	OUT node_name name,
	OUT "row" jsonb,
	OUT origin name,
	OUT seq bigint,
	OUT displaced boolean)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'rp_verify';
COMMENT ON FUNCTION replp2p.verify(regclass) IS
'compare a table, or all tables, on all nodes while they are written to; one row for each node and each key whose rows differ; an empty result means that they are equal';

CREATE FUNCTION replp2p.get_stat_verify(OUT relation regclass, OUT state text, OUT started_at timestamptz, OUT rows_compared bigint)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_stat_verify';
COMMENT ON FUNCTION replp2p.get_stat_verify() IS 'internal, see the view stat_verify';
CREATE VIEW replp2p.stat_verify AS
	SELECT c.oid::regclass AS relation, v.verified_at, v.rows, v.differences, r.state, r.started_at, r.rows_compared
	FROM pg_catalog.pg_class c
		 LEFT JOIN replp2p.verified_tables v ON v.relation = c.oid
		 LEFT JOIN replp2p.get_stat_verify() r ON r.relation = c.oid
	WHERE v.relation IS NOT NULL OR r.relation IS NOT NULL;
COMMENT ON VIEW replp2p.stat_verify IS
'when verify() on this node last compared each table with all other nodes, the number of keys whose rows were different, and how far a comparison is that runs or was interrupted';

CREATE FUNCTION replp2p.repair(
	relation regclass,
	from_node name DEFAULT NULL,
	dry_run boolean DEFAULT true,
	OUT relation regclass,
	OUT key jsonb,
	OUT node_name name,
	OUT "row" jsonb,
	OUT origin name,
	OUT seq bigint,
	OUT displaced boolean)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'rp_repair';
COMMENT ON FUNCTION replp2p.repair(regclass, name, boolean) IS
'show the rows of a table that are different on this node and on from_node; with dry_run => false, also give them the state here that they have there';

CREATE FUNCTION replp2p.sync_table(relation regclass, from_node name)
RETURNS bigint
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_sync_table';
COMMENT ON FUNCTION replp2p.sync_table(regclass, name) IS
'copy what is different from from_node, so that the table here has the same rows as there; returns the number of rows that were written or deleted';

CREATE FUNCTION replp2p.set_aside(relation regclass)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_aside';
COMMENT ON FUNCTION replp2p.set_aside(regclass) IS
'pass over all changes that other nodes make to a table, because they cannot be applied here; the table is read-only on this node until sync_table() has copied it again';

CREATE FUNCTION replp2p.get_stat_repair(
	OUT relation regclass, OUT from_node name, OUT state text, OUT started_at timestamptz, OUT ended_at timestamptz,
	OUT rows_written bigint, OUT bytes_received bigint, OUT rows_left bigint, OUT error text)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_stat_repair';
COMMENT ON FUNCTION replp2p.get_stat_repair() IS 'internal, see the view stat_repair';
CREATE VIEW replp2p.stat_repair AS SELECT * FROM replp2p.get_stat_repair();
COMMENT ON VIEW replp2p.stat_repair IS
'the table that repair() or sync_table() is copying to this node, or has copied last since the start of the server';

--
-- Sequences.
--

-- A time that no id of next_id() has reached yet, in milliseconds; it survives a crash.
CREATE SEQUENCE replp2p.id_limit;
COMMENT ON SEQUENCE replp2p.id_limit IS 'a time that no id of next_id() has reached yet; internal';

CREATE FUNCTION replp2p.next_id()
RETURNS bigint
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_next_id';
COMMENT ON FUNCTION replp2p.next_id() IS
'return an id that no other node returns, and that is greater than all earlier ones of this node; ids of different nodes are in the order of their clocks';

CREATE FUNCTION replp2p.set_sequence(sequence regclass, value bigint, is_called boolean)
RETURNS bigint
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_set_sequence';
COMMENT ON FUNCTION replp2p.set_sequence(regclass, bigint, boolean) IS
'do what setval() does, but continue with the next value that belongs to this node; the server calls it in place of setval()';

CREATE FUNCTION replp2p.get_sequence_limit(sequence oid, stored bigint)
RETURNS bigint
LANGUAGE C STABLE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_get_sequence_limit';
COMMENT ON FUNCTION replp2p.get_sequence_limit(oid, bigint) IS
'the limit of a sequence as its user has defined it; the server calls it for queries of pg_sequence';

CREATE FUNCTION replp2p.send_notification(channel text, payload text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_send_notification';
COMMENT ON FUNCTION replp2p.send_notification(text, text) IS
'do what pg_notify() does, on all nodes; the server calls it in place of pg_notify()';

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

-- A volatile condition would make COPY insert its rows one by one.
CREATE FUNCTION replp2p.check_copied_row()
RETURNS boolean
LANGUAGE C STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_check_copied_row';
COMMENT ON FUNCTION replp2p.check_copied_row() IS
'refuse a row that other nodes could not store; COPY calls it for each row';

CREATE FUNCTION replp2p.get_sequences(
	OUT relation regclass,
	OUT divided boolean,
	OUT increment bigint,
	OUT collides boolean,
	OUT last_value bigint,
	OUT used_percent integer)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'rp_get_sequences';
COMMENT ON FUNCTION replp2p.get_sequences() IS 'the rows behind the view sequences';

CREATE VIEW replp2p.sequences AS
	SELECT s.relation, s.divided, s.increment, s.last_value, s.used_percent,
		   CASE WHEN NOT EXISTS (SELECT FROM replp2p.local_node) THEN NULL
				WHEN s.collides
				THEN 'all nodes generate the same values: use the default limits, or another range of values on each node'
				WHEN s.used_percent >= 80
				THEN 'the values will run out: change the sequence and its columns to bigint'
		   END AS warning
	FROM replp2p.get_sequences() s;
COMMENT ON VIEW replp2p.sequences IS
'the sequences of this database that the user can read; divided: the nodes generate different values';

CREATE FUNCTION replp2p.refuse_rewrite()
RETURNS event_trigger
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_refuse_rewrite';
COMMENT ON FUNCTION replp2p.refuse_rewrite() IS
'prevent an ALTER TABLE that would rewrite a replicated table, because its rows would lose their versions';

CREATE EVENT TRIGGER replp2p_table_rewrite ON table_rewrite
	EXECUTE FUNCTION replp2p.refuse_rewrite();
COMMENT ON EVENT TRIGGER replp2p_table_rewrite IS
'prevents that ALTER TABLE rewrites a replicated table that has rows, because these would lose their versions';

CREATE FUNCTION replp2p.replicate_ddl(command text)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_sql_replicate_ddl';
COMMENT ON FUNCTION replp2p.replicate_ddl(text) IS
'run a command here and on all other nodes, as the role that calls this function; for commands that are not replicated automatically, such as CREATE ROLE';

CREATE VIEW replp2p.schema_changes AS
	SELECT origin,
		   role,
		   -- of CREATE USER MAPPING, for example
		   CASE
			   WHEN command ~* 'password|user\s+mapping' AND NOT may_read THEN '<insufficient privilege>'
			   ELSE command
		   END AS command,
		   state,
		   CASE WHEN may_read OR error_quotes_rows IS NOT TRUE THEN error ELSE '<insufficient privilege>' END AS error,
		   CASE WHEN may_read OR error_quotes_rows IS NOT TRUE THEN hint END AS hint,
		   since, id
	FROM (
		SELECT m.node_name AS origin,
			   l.role_name AS role,
			   l.command,
			   coalesce(s.state, 'applied') AS state,
			   s.error_message AS error,
			   s.error_hint AS hint,
			   s.error_quotes_rows,
			   coalesce(s.since, l.began_at) AS since,
			   s.position AS id
		FROM replp2p.schema_log l
			 LEFT JOIN replp2p.member_names m ON m.node_id = l.author_id AND m.epoch = l.author_epoch
			 LEFT JOIN replp2p.schema_states s USING (author_id, author_epoch, xid, number)
		UNION ALL
		SELECT m.node_name,
			   (f.remote_row ->> 'role_name')::name,
			   f.remote_row ->> 'command',
			   'blocked',
			   f.error_message || CASE WHEN f.sqlstate LIKE '23%' THEN coalesce(': ' || f.error_detail, '') ELSE '' END,
			   f.error_hint,
			   f.error_quotes_rows,
			   f.first_attempt,
			   f.id
		FROM replp2p.failed_transactions f
			 LEFT JOIN replp2p.member_names m ON m.slot = f.slot
		WHERE f.schema_name = 'replp2p' AND f.table_name = 'schema_log'
	) c
		 CROSS JOIN (SELECT pg_has_role('pg_read_all_data', 'USAGE') AS may_read) r;
COMMENT ON VIEW replp2p.schema_changes IS
'the schema changes of all nodes, and their state on this node: applied; waiting or running, in a process of its own; blocked, and nothing that follows it is applied; or ignored, by replp2p.apply_ddl; since is the time of that state';

CREATE FUNCTION replp2p.get_schema_turn(OUT turn bigint, OUT holder name, OUT voters name[], OUT tie_breaker name)
RETURNS SETOF record
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1 AS 'MODULE_PATHNAME', 'rp_get_schema_turn';
COMMENT ON FUNCTION replp2p.get_schema_turn() IS 'the row behind the view schema_turn';

CREATE VIEW replp2p.schema_turn AS
	SELECT * FROM replp2p.get_schema_turn();
COMMENT ON VIEW replp2p.schema_turn IS
'which node may change the schema now, and whose votes the next one needs, as far as this node knows';

--
-- Consistency.
--

CREATE FUNCTION replp2p.current_token()
RETURNS text
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_current_token';
COMMENT ON FUNCTION replp2p.current_token() IS
'return a token, a text that represents everything that is committed on this node now; pass it to wait_for_token() on another node';

CREATE FUNCTION replp2p.wait_for_token(token text, timeout interval DEFAULT '30 s')
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_wait_for_token';
COMMENT ON FUNCTION replp2p.wait_for_token(text, interval) IS
'wait until everything that the token represents is applied on this node; later statements see it, except in a REPEATABLE READ transaction that has already begun';

CREATE FUNCTION replp2p._is_judged(token text)
RETURNS boolean
LANGUAGE C STRICT VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_is_judged';
COMMENT ON FUNCTION replp2p._is_judged(text) IS
'whether the displaced rows that the changes of the token allow to return are back on this node; internal';

CREATE FUNCTION replp2p.wait_for_replication(
	token text DEFAULT NULL,
	nodes integer DEFAULT NULL,
	timeout interval DEFAULT '30 s')
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_wait_for_replication';
COMMENT ON FUNCTION replp2p.wait_for_replication(text, integer, interval) IS
'wait until the given number of other nodes (NULL: all) have durably applied everything that the token represents (NULL: current_token())';

--
-- Operating.
--

CREATE FUNCTION replp2p.pause_apply(origin name DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_pause_apply';
COMMENT ON FUNCTION replp2p.pause_apply(name) IS
'stop applying the changes of one origin, or of all, on this node; the node still receives them';

CREATE FUNCTION replp2p.resume_apply(origin name DEFAULT NULL)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_resume_apply';
COMMENT ON FUNCTION replp2p.resume_apply(name) IS
'apply changes again after pause_apply()';

-- A user who can see the conflicts of the table sees all columns. Others with pg_monitor do not see values of rows.
CREATE VIEW replp2p.failed_changes WITH (security_barrier) AS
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
COMMENT ON VIEW replp2p.failed_changes IS
'the transactions that this node cannot apply, with the change that fails and the error; they are retried automatically, and disappear from here when they are applied';

CREATE FUNCTION replp2p.retry_failed(id bigint)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_retry_failed';
COMMENT ON FUNCTION replp2p.retry_failed(bigint) IS
'retry a failed change when this transaction commits, without waiting for the automatic retry';

CREATE FUNCTION replp2p.skip_failed(id bigint)
RETURNS void
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_skip_failed';
COMMENT ON FUNCTION replp2p.skip_failed(bigint) IS
'never apply a failed change on this node, which then differs from the other nodes; the rest of the transaction is applied, and the view conflicts shows the skipped change';

--
-- For peers. The role by which peers connect needs only CONNECT on the database and
-- EXECUTE on exchange(). Each session proves the keys of both nodes.
--

CREATE PROCEDURE replp2p.exchange(INOUT message bytea)
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_exchange';
COMMENT ON PROCEDURE replp2p.exchange(bytea) IS
'answer one encrypted request of a peer; only nodes call it';

CREATE FUNCTION replp2p.node_fingerprint()
RETURNS text
LANGUAGE C VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_node_fingerprint';
COMMENT ON FUNCTION replp2p.node_fingerprint() IS
'return a hash by which a node recognizes that a dsn leads to itself';

CREATE FUNCTION replp2p.group_fingerprint()
RETURNS text
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	SELECT encode(sha256(group_id), 'hex')
	FROM coalesce((SELECT group_id FROM replp2p.local_node), (SELECT group_id FROM replp2p.rejoining)) group_id
$$;
COMMENT ON FUNCTION replp2p.group_fingerprint() IS
'return a hash by which a node recognizes that a subscription leads to its own group';

CREATE FUNCTION replp2p.publisher_fingerprint(conninfo text)
RETURNS text
LANGUAGE C STRICT VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'rp_publisher_fingerprint';
COMMENT ON FUNCTION replp2p.publisher_fingerprint(text) IS
'return node_fingerprint() of another database: empty if it lacks the extension, NULL if it does not answer';

CREATE FUNCTION replp2p.get_protocol_versions(OUT oldest integer, OUT newest integer)
RETURNS record
LANGUAGE C VOLATILE PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'rp_get_protocol_versions';
COMMENT ON FUNCTION replp2p.get_protocol_versions() IS
'return the protocol versions that this node can use; other databases read them before they join';

--
-- Queries of the library. A long query is here, and not in a string of C.
--
-- The name of such a function begins with an underscore. Only superusers can call it. The library
-- does so with a pinned search_path (src/pg/query/catalog.h). src/pg/query/README.md says which
-- queries can be here, and why these functions are STABLE, have no SET clause, and have a string as
-- their body.
--
-- Objects of users have OIDs from 16384 on. The first superuser has OID 10.
--

--
-- Queries: roles (src/pg/membership/adopted_roles.c, src/pg/transfer/lists.c)
--

CREATE FUNCTION replp2p._is_peer_role(role oid)
RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT EXISTS (
		SELECT FROM pg_proc entry
		WHERE entry.oid = 'replp2p.exchange(bytea)'::regprocedure
		  AND has_function_privilege(role, entry.oid, 'EXECUTE')
		  AND NOT pg_has_role(role, entry.proowner, 'USAGE'))
$$;
COMMENT ON FUNCTION replp2p._is_peer_role IS
'whether peers can connect as a role: it may call exchange(), and lacks the rights of its owner; internal';

CREATE FUNCTION replp2p._marked_roles(database oid)
RETURNS TABLE (role oid)
LANGUAGE sql STABLE AS $$
	SELECT setrole
	FROM pg_db_role_setting
	WHERE setdatabase = database AND setrole <> 0
	  AND EXISTS (SELECT FROM unnest(setconfig) setting
				  WHERE setting ~* '^replp2p[.]adopted=(on|group|true|yes|1)$')
$$;
COMMENT ON FUNCTION replp2p._marked_roles IS
'the roles for which replp2p.adopted is on in a database; internal';

-- Predefined roles and the roles for peers are never adopted.
CREATE FUNCTION replp2p._adopted_roles()
RETURNS TABLE (role oid)
LANGUAGE sql STABLE AS $$
	SELECT role
	FROM pg_database d, replp2p._marked_roles(d.oid)
	WHERE datname = current_database() AND role >= 16384 AND NOT replp2p._is_peer_role(role)
$$;
COMMENT ON FUNCTION replp2p._adopted_roles IS
'the roles that commands of other nodes may alter; internal';

CREATE FUNCTION replp2p._dropped_roles()
RETURNS TABLE (role oid)
LANGUAGE sql STABLE AS $$
	SELECT setrole
	FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
	WHERE datname = current_database() AND 'replp2p.adopted=dropped' = ANY (setconfig)
$$;
COMMENT ON FUNCTION replp2p._dropped_roles IS
'the roles that the group has dropped, and that this server has only disabled; internal';

-- The list starts with the marked roles, and with the roles that own an object or have a privilege
-- here. The members of those roles are added. Then every role is added that is granted to a listed
-- role. Predefined roles and the roles for peers are excluded.
--
-- A predefined role, such as pg_monitor, gives its rights in each database of the server. So its
-- members count only for a new group: a server that joins may have such roles of its own.
CREATE FUNCTION replp2p._needed_roles(for_new_group boolean DEFAULT false)
RETURNS TABLE (role oid)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE here AS (
		SELECT oid FROM pg_database WHERE datname = current_database()
	), of_predefined (member) AS (
		SELECT member FROM pg_auth_members WHERE roleid < 16384
		UNION
		SELECT m.member FROM of_predefined p JOIN pg_auth_members m ON m.roleid = p.member
	), used (role) AS (
		SELECT refobjid
		FROM pg_shdepend
		WHERE refclassid = 'pg_authid'::regclass
		  AND (dbid = (TABLE here) OR classid = 'pg_database'::regclass AND objid = (TABLE here))
		UNION
		SELECT role FROM here, replp2p._marked_roles(here.oid)
		UNION
		SELECT member FROM of_predefined
		WHERE for_new_group AND member >= 16384 AND has_database_privilege(member, (TABLE here), 'CONNECT')
		UNION
		SELECT member FROM used JOIN pg_auth_members ON roleid = role AND role >= 16384
	), granted (role) AS (
		SELECT role FROM used WHERE role >= 16384 AND NOT replp2p._is_peer_role(role)
		UNION
		SELECT roleid FROM granted JOIN pg_auth_members ON member = role
	)
	SELECT role FROM granted WHERE role >= 16384 AND NOT replp2p._is_peer_role(role)
$$;
COMMENT ON FUNCTION replp2p._needed_roles IS
'the roles that this database needs; internal';

CREATE FUNCTION replp2p._describes_node(setting text)
RETURNS boolean
LANGUAGE C STABLE STRICT AS 'MODULE_PATHNAME', 'rp_describes_node';
COMMENT ON FUNCTION replp2p._describes_node IS
'whether a stored setting stays on its node; internal';

CREATE FUNCTION replp2p._role_settings()
RETURNS TABLE (setrole oid, setdatabase oid, pair text)
LANGUAGE sql STABLE AS $$
	SELECT setrole, setdatabase, pair
	FROM pg_database d, pg_db_role_setting, unnest(setconfig) pair
	WHERE datname = current_database()
	  AND (setrole IN (SELECT role FROM replp2p._adopted_roles()) AND setdatabase IN (0, d.oid)
		   OR setrole = 0 AND setdatabase = d.oid)
$$;
COMMENT ON FUNCTION replp2p._role_settings IS
'the settings of this database and of its adopted roles, as name=value; internal';

-- verifier is the SCRAM verifier for the PASSWORD NULL of the command, or ''. Any user can make the
-- database need a role, by a GRANT. So a role that is not adopted is only named. A grantor gets its
-- ADMIN OPTION first. MD5 passwords are left out, and so are settings that are specific to this
-- server, or are in omitted_settings.
CREATE FUNCTION replp2p._role_commands(omitted_settings text[], max_verifier_length integer)
RETURNS TABLE (command text, verifier text, adopted boolean)
LANGUAGE sql STABLE AS $$
	WITH needed AS (
		SELECT role FROM replp2p._needed_roles()
	), ours AS (
		SELECT role FROM replp2p._adopted_roles()
	), here AS (
		SELECT datdba, datacl FROM pg_database WHERE datname = current_database()
	), commands (step, command, verifier, adopted, turn) AS (
		SELECT 1,
			   format('ALTER ROLE %I %sSUPERUSER %sCREATEDB %sCREATEROLE %sINHERIT'
					  || ' %sLOGIN %sREPLICATION %sBYPASSRLS CONNECTION LIMIT %s%s%s',
					  rolname,
					  CASE WHEN NOT rolsuper THEN 'NO' END,
					  CASE WHEN NOT rolcreatedb THEN 'NO' END,
					  CASE WHEN NOT rolcreaterole THEN 'NO' END,
					  CASE WHEN NOT rolinherit THEN 'NO' END,
					  CASE WHEN NOT rolcanlogin THEN 'NO' END,
					  CASE WHEN NOT rolreplication THEN 'NO' END,
					  CASE WHEN NOT rolbypassrls THEN 'NO' END,
					  rolconnlimit,
					  ' VALID UNTIL ' || quote_literal(to_json(rolvaliduntil) #>> '{}'),
					  CASE WHEN coalesce(rolpassword, '') NOT LIKE 'md5%' THEN ' PASSWORD NULL' END),
			   -- some server versions accept further separators or empty fields, or a longer verifier
			   CASE WHEN rolpassword ~ '^[$]*SCRAM-SHA-256([$:]+[^$:]+){4}'
						 AND octet_length(rolpassword) <= max_verifier_length
					THEN regexp_replace(ltrim(rolpassword, '$'), '([$:])[$:]+', '\1', 'g')
					ELSE '' END,
			   true, NULL::bigint
		FROM pg_authid a JOIN ours ON a.oid = role

		UNION ALL
		SELECT 1, format('ALTER ROLE %s', role::regrole), '', false, NULL
		FROM (TABLE needed EXCEPT TABLE ours) others

		UNION ALL
		SELECT 2,
			   format('GRANT %s TO %s%s%s', roleid::regrole, member::regrole,
					  CASE WHEN admin_option THEN ' WITH ADMIN OPTION' END,
					  -- PostgreSQL 16 has added two options
					  CASE WHEN admin_option THEN ',' ELSE ' WITH' END
					  || ' INHERIT ' || (to_json(m) ->> 'inherit_option')
					  || ', SET ' || (to_json(m) ->> 'set_option')
					  -- and since then, only the grantor can revoke a membership
					  || CASE WHEN grantor IN (TABLE ours) THEN ' GRANTED BY ' || grantor::regrole
							  ELSE '' END),
			   '', false,
			   CASE WHEN admin_option THEN coalesce((to_json(m) ->> 'oid')::bigint, 0) END
		FROM pg_auth_members m
		WHERE member IN (TABLE ours) OR (roleid IN (TABLE ours) AND pg_get_userbyid(member) ~ '^pg_')

		UNION ALL
		SELECT 3, format('ALTER DATABASE d OWNER TO %s', datdba::regrole), '', false, NULL
		FROM here
		WHERE datdba IN (TABLE needed) OR pg_get_userbyid(datdba) ^@ 'pg_'

		-- the first superuser can have another name on each server
		UNION ALL
		SELECT 3, 'ALTER DATABASE d OWNER TO CURRENT_USER', '', false, NULL
		FROM here
		WHERE datdba = 10

		UNION ALL
		SELECT 4, 'REVOKE ALL ON DATABASE d FROM PUBLIC', '', false, NULL
		FROM here
		WHERE datacl IS NOT NULL

		UNION ALL
		SELECT 5,
			   format('GRANT %s ON DATABASE d TO %s%s%s', privilege_type,
					  CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
					  CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END,
					  CASE WHEN grantor <> datdba THEN ' GRANTED BY ' || grantor::regrole END),
			   '', false, NULL
		FROM here, aclexplode(datacl)
		WHERE grantee = 0 OR grantee IN (TABLE needed) OR grantee::regrole::text LIKE 'pg\_%'

		UNION ALL
		SELECT 6,
			   format('ALTER %s SET %s TO %L',
					  CASE WHEN setrole = 0 THEN 'DATABASE d'
						   ELSE 'ROLE ' || setrole::regrole
								|| CASE WHEN setdatabase = 0 THEN '' ELSE ' IN DATABASE d' END END,
					  -- the parser would truncate one long identifier
					  (SELECT string_agg(quote_ident(part), '.') FROM string_to_table(name, '.') part),
					  substr(pair, length(name) + 2)),
			   '', false, NULL
		-- OFFSET keeps invalid texts away from functions that would fail on them
		FROM (SELECT * FROM replp2p._role_settings() WHERE pair <> ALL (omitted_settings) OFFSET 0) s,
			 split_part(pair, '=', 1) name
		WHERE name = 'replp2p.generation' OR NOT replp2p._describes_node(name)
	)
	SELECT command, verifier, adopted FROM commands ORDER BY step, turn, command
$$;
COMMENT ON FUNCTION replp2p._role_commands IS
'the commands that set up the roles and the database on a joining node; internal';

-- server_settings has the form name=value. The first superuser can have another name on each server,
-- and each server has its own roles for peers. A digest of a SCRAM verifier tells nothing without its
-- salt. Settings like app.key can be secrets, too.
CREATE FUNCTION replp2p._profile(server_settings text[])
RETURNS TABLE (part text, value text)
LANGUAGE sql STABLE AS $$
	WITH here AS (
		SELECT oid, datdba, datacl, datconnlimit FROM pg_database WHERE datname = current_database()
	), stored AS (
		SELECT setrole, setdatabase, pair, split_part(pair, '=', 1) AS name
		FROM here, pg_db_role_setting, unnest(setconfig) pair
		WHERE setdatabase IN (0, here.oid)
	), roles AS (
		SELECT a.*, 'role ' || quote_ident(rolname) AS who
		FROM pg_authid a JOIN replp2p._needed_roles() ON a.oid = role
		WHERE role NOT IN (SELECT setrole FROM stored WHERE pair ~* '^replp2p[.]adopted=(off|dropped)$')
	), settings (pair, place) AS (
		SELECT pair, CASE WHEN setdatabase = 0 THEN who WHEN setrole = 0 THEN 'the database'
						  ELSE who || ' in the database' END
		FROM stored JOIN (SELECT oid, who FROM roles
						  UNION ALL VALUES (0::oid, 'all roles'), (10, 'the first superuser')) r ON oid = setrole
		UNION ALL
		SELECT pair, 'the server'
		FROM (SELECT unnest(server_settings)
			  EXCEPT SELECT name || '=' || boot_val FROM pg_show_all_settings()) s (pair)
		WHERE split_part(pair, '=', 1) NOT IN (SELECT name FROM stored WHERE setrole = 0)
	), acls (object, acl) AS (
		SELECT 'the database', coalesce(datacl, acldefault('d', datdba)) FROM here
		UNION ALL
		SELECT 'setting ' || parname, paracl FROM pg_parameter_acl
	)
	SELECT format('setting %s of %s', name, place),
		   CASE WHEN name LIKE '%.%' THEN 'digest ' || to_hex(hashtext(pair COLLATE "C"))
				ELSE substr(pair, length(name) + 2) END
	FROM settings, split_part(pair, '=', 1) name
	WHERE NOT replp2p._describes_node(name) AND NOT name ^@ 'replp2p_before.'	-- notes of the program

	UNION ALL
	SELECT 'owner of the database', CASE WHEN rolsuper THEN 'a superuser' ELSE rolname::text END
	FROM here JOIN pg_authid a ON a.oid = datdba

	UNION ALL
	SELECT 'connection limit of the database', datconnlimit::text FROM here

	UNION ALL
	SELECT format('privileges of %s on %s', coalesce(who, 'PUBLIC'), object),
		   string_agg(DISTINCT privilege_type, ' ' ORDER BY privilege_type)
	FROM acls, aclexplode(acl) LEFT JOIN roles ON oid = grantee
	WHERE grantee = 0 OR NOT rolsuper
	GROUP BY 1

	UNION ALL
	SELECT who, concat_ws(' ', 'LOGIN',
						  CASE WHEN rolsuper THEN 'SUPERUSER' END,
						  CASE WHEN rolcreatedb THEN 'CREATEDB' END,
						  CASE WHEN rolcreaterole THEN 'CREATEROLE' END,
						  CASE WHEN NOT rolinherit THEN 'NOINHERIT' END,
						  CASE WHEN rolreplication THEN 'REPLICATION' END,
						  CASE WHEN rolbypassrls THEN 'BYPASSRLS' END,
						  'CONNECTION LIMIT ' || nullif(rolconnlimit, -1),
						  'VALID UNTIL ' || to_json(nullif(rolvaliduntil, 'infinity') AT TIME ZONE 'UTC'))
	FROM roles WHERE rolcanlogin

	UNION ALL
	SELECT 'password of ' || who,
		   CASE WHEN rolpassword ^@ 'md5' THEN 'MD5'
				WHEN oid NOT IN (SELECT replp2p._marked_roles(oid) FROM here) THEN 'SCRAM'
				ELSE 'digest ' || to_hex(hashtext(rolpassword)) END
	FROM roles WHERE rolcanlogin AND rolpassword IS NOT NULL

	UNION ALL
	SELECT DISTINCT format('membership of %s in %s', who, roleid::regrole), 'one'
	FROM roles r JOIN pg_auth_members ON member = r.oid AND roleid <> 10

	UNION ALL
	SELECT 'publication ' || quote_ident(pubname),
		   CASE WHEN puballtables THEN 'all tables'
				ELSE (SELECT count(*) FROM pg_publication_rel WHERE prpubid = p.oid) || ' tables and '
					 || (SELECT count(*) FROM pg_publication_namespace WHERE pnpubid = p.oid) || ' schemas' END
	FROM pg_publication p

	UNION ALL
	SELECT 'subscription ' || quote_ident(subname), 'one' FROM pg_subscription JOIN here ON here.oid = subdbid

	UNION ALL
	SELECT 'tablespace ' || quote_ident(spcname), 'one' FROM pg_tablespace WHERE oid >= 16384

	UNION ALL
	SELECT 'large objects', count(*)::text FROM pg_largeobject_metadata
$$;
COMMENT ON FUNCTION replp2p._profile IS
'what a client can notice of this server, besides the schema and the rows; internal';

-- A right that another role could take back does not count.
CREATE FUNCTION replp2p._peer_connect_command()
RETURNS TABLE (command text)
LANGUAGE sql STABLE AS $$
	SELECT format('GRANT CONNECT ON DATABASE %I TO %s', current_database(),
				  string_agg(DISTINCT a.grantee::regrole::text, ', '))
	FROM pg_proc p, aclexplode(p.proacl) a
	WHERE p.oid = 'replp2p.exchange(bytea)'::regprocedure AND a.grantee <> 0
	  AND a.grantee NOT IN (SELECT oid FROM pg_authid WHERE rolsuper)
	  AND NOT EXISTS (SELECT FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) c
					  WHERE datname = current_database() AND c.privilege_type = 'CONNECT'
						AND c.grantor = datdba AND c.grantee IN (0, a.grantee))
	HAVING count(*) > 0
$$;
COMMENT ON FUNCTION replp2p._peer_connect_command IS
'the GRANT that lets the roles for peers connect, if they need one; internal';

--
-- Queries: owners and privileges (src/pg/query/acl.h, src/pg/join/schema/rights.c)
--

-- No user can have the names public, pg_owner and pg_first. The first superuser can have another
-- name on each server. The text for a new table is the same in all major versions.
CREATE FUNCTION replp2p._acl_text(acl aclitem[], owner oid)
RETURNS text
LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN acl IS NULL THEN '' ELSE (
		SELECT coalesce(jsonb_agg(item ORDER BY item), '[]')::text
		FROM aclexplode(nullif(acl, '{}')),
			 jsonb_build_array(
				 CASE grantee WHEN 0 THEN 'public' WHEN owner THEN 'pg_owner' WHEN 10 THEN 'pg_first'
							  ELSE pg_get_userbyid(grantee) END,
				 CASE grantor WHEN 0 THEN 'public' WHEN owner THEN 'pg_owner' WHEN 10 THEN 'pg_first'
							  ELSE pg_get_userbyid(grantor) END,
				 privilege_type, is_grantable) item
		WHERE grantee <> grantor OR privilege_type <> 'MAINTAIN') END
$$;
COMMENT ON FUNCTION replp2p._acl_text IS
'an access control list as JSON, in a form that is the same on all nodes; internal';

CREATE FUNCTION replp2p._owned_objects()
RETURNS TABLE (classid oid, objid oid, objsubid integer, owner oid, acl aclitem[], replaced_by xid)
LANGUAGE sql STABLE AS $$
	SELECT c.tableoid, c.oid, attnum::int, relowner, attacl, a.xmax
	FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid
	WHERE attnum > 0 AND NOT attisdropped AND relkind NOT IN ('S', 'c')
	UNION ALL SELECT tableoid, oid, 0, relowner, relacl, xmax FROM pg_class
	UNION ALL SELECT tableoid, oid, 0, collowner, NULL, xmax FROM pg_collation
	UNION ALL SELECT tableoid, oid, 0, conowner, NULL, xmax FROM pg_conversion
	UNION ALL SELECT tableoid, oid, 0, extowner, NULL, xmax FROM pg_extension
	UNION ALL SELECT tableoid, oid, 0, fdwowner, fdwacl, xmax FROM pg_foreign_data_wrapper
	UNION ALL SELECT tableoid, oid, 0, srvowner, srvacl, xmax FROM pg_foreign_server
	UNION ALL SELECT tableoid, oid, 0, lanowner, lanacl, xmax FROM pg_language
	UNION ALL SELECT tableoid, oid, 0, nspowner, nspacl, xmax FROM pg_namespace
	UNION ALL SELECT tableoid, oid, 0, opcowner, NULL, xmax FROM pg_opclass
	UNION ALL SELECT tableoid, oid, 0, oprowner, NULL, xmax FROM pg_operator
	UNION ALL SELECT tableoid, oid, 0, opfowner, NULL, xmax FROM pg_opfamily
	UNION ALL SELECT tableoid, oid, 0, proowner, proacl, xmax FROM pg_proc
	UNION ALL SELECT tableoid, oid, 0, cfgowner, NULL, xmax FROM pg_ts_config
	UNION ALL SELECT tableoid, oid, 0, dictowner, NULL, xmax FROM pg_ts_dict
	UNION ALL SELECT tableoid, oid, 0, typowner, typacl, xmax FROM pg_type WHERE typarray <> 0
$$;
COMMENT ON FUNCTION replp2p._owned_objects IS
'the objects and columns in the schema of this database that have an owner; internal';

-- These are extensions and their members, what the server creates with a table or range type, its
-- languages, and information_schema. pg_dump shows no owner of these, and at most some privileges.
CREATE FUNCTION replp2p._undumped_rights()
RETURNS TABLE (object text, origin text, version text, owner_name text, rolsuper text, acl text,
			   initial text, classid oid, objid oid, objsubid integer)
LANGUAGE sql STABLE AS $$
	-- an object has the first origin that fits
	WITH origins (turn, classid, objid, origin, version) AS (
		SELECT 1, 'pg_type'::regclass::oid, reltype, 'row type', '' FROM pg_class WHERE relkind <> 'c'
		UNION ALL
		SELECT 2, classid, objid, 'part', '' FROM pg_depend
		WHERE deptype = 'i' AND classid IN ('pg_type'::regclass, 'pg_proc'::regclass)
		UNION ALL
		SELECT 3, classid, objid, 'extension ' || extname, extversion
		FROM pg_extension e JOIN pg_depend ON (refclassid, refobjid, deptype) = (e.tableoid, e.oid, 'e')
		UNION ALL
		SELECT 4, tableoid, oid, 'extension', '' FROM pg_extension WHERE extname <> 'replp2p'
		UNION ALL
		SELECT 4, tableoid, oid, 'server', '' FROM pg_language WHERE oid < 16384
		UNION ALL
		SELECT 4, tableoid, oid, 'server', '' FROM pg_namespace WHERE nspname = 'information_schema'
		UNION ALL
		SELECT 4, classid, objid, 'server', '' FROM pg_depend
		WHERE objid < 16384 AND refobjid = to_regnamespace('information_schema')
	), omitted AS (
		SELECT oid FROM pg_namespace WHERE nspname ^@ 'pg_temp_' OR nspname = 'replp2p'
	), listed AS MATERIALIZED (
		-- the server must not describe a temporary object, which can be dropped meanwhile
		SELECT *
		FROM replp2p._owned_objects()
			 JOIN (SELECT DISTINCT ON (classid, objid) * FROM origins ORDER BY classid, objid, turn) o
				 USING (classid, objid)
		WHERE origin <> 'extension replp2p'
		  AND NOT EXISTS (SELECT FROM pg_type t WHERE (t.tableoid, t.oid) = (classid, objid)
						  AND typnamespace = ANY (ARRAY(TABLE omitted)))
		  AND NOT EXISTS (SELECT FROM pg_proc f WHERE (f.tableoid, f.oid) = (classid, objid)
						  AND pronamespace = ANY (ARRAY(TABLE omitted)))
	)
	-- unlike the identity, the address does not depend on the keywords of a server's version
	SELECT concat_ws(' ', type, object_names, nullif(object_args, '{}')), origin, version,
		   CASE owner WHEN 10 THEN 'pg_first' ELSE rolname::text END, rolsuper::text,
		   replp2p._acl_text(acl, owner), replp2p._acl_text(initprivs, owner),
		   classid, objid, l.objsubid
	FROM listed l
		 JOIN pg_roles r ON r.oid = owner
		 LEFT JOIN pg_init_privs p
			 ON (classoid, objoid, p.objsubid, privtype) = (classid, objid, l.objsubid, 'e'),
		 pg_identify_object_as_address(classid, objid, l.objsubid)
$$;
COMMENT ON FUNCTION replp2p._undumped_rights IS
'the owners and privileges of the objects that pg_dump does not create by name; internal';

-- The arguments are the columns of _undumped_rights() at the sponsor. Parts of objects come last.
CREATE FUNCTION replp2p._different_rights(objects text[], origins text[], versions text[],
										  owner_names text[], rolsupers text[], acls text[], initials text[])
RETURNS TABLE (row_there integer, classid oid, objid oid, objsubid integer, is_unknown boolean,
			   has_other_owner boolean, has_other_acl boolean)
LANGUAGE sql STABLE AS $$
	WITH here AS MATERIALIZED (
		SELECT * FROM replp2p._undumped_rights()
	)
	SELECT n::int - 1, coalesce(classid, 0), coalesce(objid, 0), coalesce(objsubid, 0),
		   is_unknown, other_owner IS TRUE, other_acl IS TRUE
	FROM unnest(objects, origins, versions, owner_names, rolsupers, acls, initials)
			 WITH ORDINALITY there (object, origin, version, owner_name, rolsuper, acl, initial, n)
		 FULL JOIN here USING (object, origin),
		 LATERAL (SELECT origin ^@ 'extension ' AND NOT there.rolsuper::bool
						 AND here.version IS DISTINCT FROM there.version AS is_unknown,
						 origin <> 'row type' AND objsubid = 0
						 AND here.owner_name <> there.owner_name AS other_owner,
						 -- another version can grant other privileges on purpose
						 here.version = there.version
						 AND (here.acl, here.initial) <> (there.acl, there.initial) AS other_acl) d
	WHERE coalesce(n > 0 AND (is_unknown OR other_owner OR other_acl), false)
	ORDER BY origin = 'part' OR object ^@ 'sequence ', n
$$;
COMMENT ON FUNCTION replp2p._different_rights IS
'the objects of the sponsor that have other owners or privileges here; internal';

--
-- Queries: the tables that a join copies (src/pg/transfer/lists.c, src/pg/transfer/list_columns.h)
--

-- This combines rp_never_replicated_reason() and rp_system_relation_reason() of src/pg/tables/replicated.h, for
-- queries that must see the catalog in their own snapshot. The view tables has the same condition.
CREATE FUNCTION replp2p._is_user_table(c pg_class, n pg_namespace)
RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT c.relkind = 'r' AND c.relpersistence = 'p' AND c.oid >= 16384
		   AND n.nspname !~ '^pg_' AND n.nspname NOT IN ('information_schema', 'replp2p', 'pglogical')
$$;
COMMENT ON FUNCTION replp2p._is_user_table IS
'whether a relation is a table of a user that stores rows and can be replicated; internal';

CREATE FUNCTION replp2p._distrust_rows()
RETURNS void
LANGUAGE sql AS $$
	UPDATE replp2p.former_node SET is_known = false;
	INSERT INTO replp2p.included_tables
	SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE replp2p._is_user_table(c, n)
	ON CONFLICT DO NOTHING
$$;
COMMENT ON FUNCTION replp2p._distrust_rows IS
'let rejoin() compare all tables, because the server has run without our library; internal';

CREATE FUNCTION replp2p._key_columns(relation oid)
RETURNS TABLE (attnum smallint, place bigint)
LANGUAGE sql STABLE AS $$
	SELECT u.attnum, u.place
	FROM (SELECT indkey[0:indnkeyatts - 1] AS columns
		  FROM pg_index
		  WHERE indrelid = relation AND (indisprimary OR indisreplident)
			AND indisvalid AND NOT indisexclusion
		  ORDER BY indisreplident DESC LIMIT 1) i,
		 unnest(columns) WITH ORDINALITY u (attnum, place)
$$;
COMMENT ON FUNCTION replp2p._key_columns IS
'the columns of the replica identity of a table, otherwise those of its primary key; internal';

CREATE FUNCTION replp2p._copied_tables(only_schema text, only_table text)
RETURNS TABLE (relation oid, is_excluded boolean, schema_name name, table_name name, key_columns text,
			   filenode oid, blocks bigint, bytes bigint, is_aside boolean, is_placed boolean,
			   dropped_columns bytea, is_of_extension boolean, key_is_primary boolean)
LANGUAGE sql STABLE AS $$
	SELECT c.oid,
		   EXISTS (SELECT FROM replp2p.excluded_tables e WHERE e.relation = c.oid),
		   n.nspname, c.relname,
		   (SELECT string_agg(quote_ident(a.attname), ', ' ORDER BY k.place)
			FROM replp2p._key_columns(c.oid) k
				 JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = k.attnum),
		   pg_relation_filenode(c.oid),
		   pg_relation_size(c.oid) / current_setting('block_size')::int,
		   pg_table_size(c.oid),
		   placed OR EXISTS (SELECT FROM replp2p.aside_tables a WHERE a.relation = c.oid),
		   placed,
		   (SELECT sha256(concat(array_agg((attrelid, attnum) ORDER BY attrelid, attnum))::bytea)
			FROM pg_attribute JOIN pg_class r ON r.oid = attrelid
			WHERE attisdropped AND r.relpersistence <> 't'),
		   EXISTS (SELECT FROM pg_depend d
				   WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e'),
		   NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisreplident AND NOT indisprimary)
	FROM pg_class c
		 JOIN pg_namespace n ON n.oid = c.relnamespace,
		 LATERAL (SELECT EXISTS (
			 SELECT FROM pg_seclabel l
			 WHERE l.objoid = c.oid AND l.classoid = 'pg_class'::regclass AND l.objsubid = 0
			   AND l.provider = 'replp2p' AND l.label LIKE 'replicas=%') AS placed) p
	WHERE replp2p._is_user_table(c, n)
	  AND (only_schema IS NULL OR (n.nspname = only_schema AND c.relname = only_table))
	ORDER BY n.nspname, c.relname
$$;
COMMENT ON FUNCTION replp2p._copied_tables IS
'the tables of users, or one of them, as a joining node needs to know them; internal';

-- Tables of 1 MB or more in which the row of a key depends only on the transactions that changed
-- this key (src/pg/join/tables/other_donors.c).
CREATE FUNCTION replp2p._shared_tables()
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
COMMENT ON FUNCTION replp2p._shared_tables IS
'the tables that a joining node can copy from any member; internal';

CREATE FUNCTION replp2p._special_tables(only_schema text, only_table text)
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
COMMENT ON FUNCTION replp2p._special_tables IS
'the tables of replp2p that a joining node needs, or one of them, each with a condition for its rows; internal';

--
-- Queries: the schema that a join copies (src/pg/transfer/misread.c, src/pg/transfer/undumped.c,
-- src/pg/join/differences/replay.c)
--

-- The policies of extensions always count, because src/pg/transfer/undumped.c sends them.
CREATE FUNCTION replp2p._dumped_expressions(pattern text, with_extensions boolean)
RETURNS TABLE (class oid, id oid, tree text)
LANGUAGE sql STABLE AS $$
	WITH indexes AS (
		SELECT i.* FROM pg_index i JOIN pg_class c ON c.oid = indexrelid
		WHERE indisvalid OR relkind = 'I' OR c.oid IN (SELECT to_build FROM replp2p.schema_states WHERE state <> 'ignored')
	), part (class, id, relation, schema, tree) AS (
		SELECT tableoid, oid, ev_class, 0::oid, ev_action FROM pg_rewrite
		UNION ALL SELECT tableoid, oid, ev_class, 0, ev_qual FROM pg_rewrite
		UNION ALL SELECT tableoid, oid, adrelid, 0, adbin FROM pg_attrdef
		UNION ALL SELECT tableoid, oid, conrelid, connamespace, conbin FROM pg_constraint
		UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid, 0, indexprs FROM indexes
		UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid, 0, indpred FROM indexes
		UNION ALL SELECT 'pg_class'::regclass, partrelid, partrelid, 0, partexprs FROM pg_partitioned_table
		UNION ALL SELECT tableoid, oid, polrelid, 0, polqual FROM pg_policy
		UNION ALL SELECT tableoid, oid, polrelid, 0, polwithcheck FROM pg_policy
		UNION ALL SELECT tableoid, oid, tgrelid, 0, tgqual FROM pg_trigger
		UNION ALL SELECT tableoid, oid, stxrelid, stxnamespace, stxexprs FROM pg_statistic_ext
		UNION ALL SELECT tableoid, oid, 0, pronamespace, prosqlbody FROM pg_proc
		UNION ALL SELECT tableoid, oid, 0, pronamespace, proargdefaults FROM pg_proc
		UNION ALL SELECT tableoid, oid, 0, typnamespace, typdefaultbin FROM pg_type
	), dumped AS MATERIALIZED (
		SELECT class, id, tree
		FROM part
			 LEFT JOIN pg_class c ON c.oid = relation
			 JOIN pg_namespace n ON n.oid = coalesce(nullif(schema, 0), relnamespace)
		WHERE id >= 16384 AND tree IS NOT NULL AND NOT nspname ^@ 'pg_temp_'
		  AND (with_extensions OR class = 'pg_policy'::regclass
			   OR NOT EXISTS (SELECT FROM pg_depend
							  WHERE deptype = 'e' AND classid = coalesce(c.tableoid, class)
								AND objid = coalesce(c.oid, id)))
	)
	SELECT class, id, tree::text FROM dumped WHERE tree::text ~ pattern
$$;
COMMENT ON FUNCTION replp2p._dumped_expressions IS
'the stored expressions of dumped objects that match a regular expression; internal';

CREATE FUNCTION replp2p._extension_members()
RETURNS TABLE (classid oid, objid oid, extname name, extversion text)
LANGUAGE sql STABLE AS $$
	SELECT classid, objid, extname, extversion
	FROM pg_extension e JOIN pg_depend ON (refclassid, refobjid, deptype) = (e.tableoid, e.oid, 'e')
	WHERE extname <> 'replp2p'
$$;
COMMENT ON FUNCTION replp2p._extension_members IS
'the members of all other extensions; internal';

-- The script of the extension may have created a policy of the same name.
CREATE FUNCTION replp2p._extension_policies()
RETURNS TABLE (commands text)
LANGUAGE sql STABLE AS $$
	SELECT format('DROP POLICY IF EXISTS %1$I ON %2$s;'
				  || ' CREATE POLICY %1$I ON %2$s AS %3$s FOR %4$s TO %5$s%6$s%7$s;',
				  policyname, c.oid::regclass, permissive, cmd,
				  (SELECT string_agg(quote_ident(r), ', ') FROM unnest(roles) r),
				  ' USING (' || qual || ')', ' WITH CHECK (' || with_check || ')')
	FROM replp2p._extension_members()
		 JOIN pg_class c ON (c.tableoid, c.oid) = (classid, objid)
		 JOIN pg_namespace n ON n.oid = relnamespace,
		 -- OFFSET keeps the server from printing the policies of other tables
		 LATERAL (SELECT * FROM pg_policies WHERE (schemaname, tablename) = (nspname, relname) OFFSET 0) p
$$;
COMMENT ON FUNCTION replp2p._extension_policies IS
'the commands that create the policies of the tables of other extensions; internal';

-- A new object takes some properties from another one: from its parent table, base type or column,
-- from a control file, or from the template database. pg_dump assumes that it still has them.
CREATE FUNCTION replp2p._undumped_changes()
RETURNS TABLE (command text)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE ancestors (child, ancestor) AS (
		SELECT inhrelid, inhparent FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid
		WHERE relkind = 'r' AND relpersistence <> 't' AND NOT relispartition
		UNION
		SELECT child, inhparent FROM ancestors JOIN pg_inherits ON inhrelid = ancestor
	), changes (classid, objid, command) AS (
		SELECT 'pg_class'::regclass::oid, child,
			   format('ALTER TABLE ONLY %s ALTER %I %s;', child::regclass, c.attname, change)
		FROM ancestors
			 JOIN pg_attribute c ON c.attrelid = child AND NOT c.attisdropped
			 JOIN pg_attribute a ON (a.attrelid, a.attname) = (ancestor, c.attname),
			 LATERAL (VALUES (a.attnotnull AND NOT c.attnotnull, 'DROP NOT NULL'),
							 (a.attcompression <> '' AND c.attcompression = '', 'SET COMPRESSION DEFAULT'),
							 (a.attstorage <> c.attstorage, 'SET STORAGE ' || CASE c.attstorage WHEN 'p' THEN 'PLAIN'
								 WHEN 'm' THEN 'MAIN' WHEN 'e' THEN 'EXTERNAL' ELSE 'EXTENDED' END)) v (differs, change)
		WHERE differs
		UNION ALL
		SELECT d.tableoid, d.oid, format('ALTER DOMAIN %s DROP DEFAULT;', d.oid::regtype)
		FROM pg_type d JOIN pg_type base ON base.oid = d.typbasetype JOIN pg_namespace n ON n.oid = d.typnamespace
		WHERE base.typtype = 'd' AND d.typdefault IS NULL AND NOT nspname ^@ 'pg_'
		UNION ALL
		SELECT classid, objid, format('ALTER SEQUENCE %s AS %s;', seqrelid::regclass, seqtypid::regtype)
		FROM pg_sequence
			 JOIN pg_class c ON c.oid = seqrelid AND relpersistence <> 't'
			 JOIN pg_depend ON (classid, objid, deptype) = (c.tableoid, c.oid, 'i')
			 JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid)
		WHERE seqtypid <> atttypid
		UNION ALL
		SELECT tableoid, oid, format('COMMENT ON EXTENSION %I IS NULL;', extname) FROM pg_extension
		WHERE oid >= 16384 AND extname <> 'replp2p' AND obj_description(oid, 'pg_extension') IS NULL
		UNION ALL
		-- pg_dump omits the initial privileges of schema public, even if it has another name now
		SELECT tableoid, oid, format('GRANT %s ON SCHEMA %I TO PUBLIC;', privilege_type, nspname)
		FROM pg_namespace n, aclexplode(nspacl) WHERE oid = 2200 AND nspname <> 'public' AND grantee = 0
		UNION ALL
		-- the new node can have objects of its own there
		SELECT 0, 0, 'DO ''BEGIN DROP SCHEMA IF EXISTS public; EXCEPTION WHEN dependent_objects_still_exist THEN END'';'
		WHERE NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'public')
	)
	SELECT DISTINCT command FROM changes
	WHERE (classid, objid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')
$$;
COMMENT ON FUNCTION replp2p._undumped_changes IS
'the commands that correct the wrong assumptions of pg_dump about new objects; internal';

CREATE FUNCTION replp2p._further_facts()
RETURNS TABLE (object text, fact text)
LANGUAGE sql STABLE AS $$
	WITH members AS (
		SELECT classid, objid FROM replp2p._extension_members()
	), tables AS (
		SELECT c.* FROM members JOIN pg_class c ON (c.tableoid, c.oid) = (classid, objid)
	), lasting AS MATERIALIZED (
		SELECT tableoid AS classid, oid, relname, relkind, relnamespace, reltoastrelid FROM pg_class
		WHERE oid >= 16384 AND relpersistence <> 't' AND relnamespace <> 'replp2p'::regnamespace
	), granted AS MATERIALIZED (
		SELECT classid, objid, o.objsubid, acl,
			   coalesce(initprivs, acldefault(CASE classid WHEN 'pg_proc'::regclass THEN 'f' WHEN 'pg_type'::regclass THEN 'T'
												  WHEN 'pg_language'::regclass THEN 'l' ELSE 'c' END::"char", owner)) AS initial
		FROM replp2p._owned_objects() o
			 LEFT JOIN pg_init_privs p ON (classoid, objoid, p.objsubid) = (classid, objid, o.objsubid)
		WHERE acl IS NOT NULL
		  AND CASE WHEN (classid, objid) IN (TABLE members) THEN true
				   WHEN objid < 16384 THEN (pg_identify_object(classid, objid, 0)).schema = 'pg_catalog' END
	), facts (kind, classid, objid, objsubid, fact) AS MATERIALIZED (
		-- the initial privileges depend on the version, so only the changes count
		SELECT 'change', classid, objid, objsubid,
			   concat(verb, '=', privilege_type, ' for ', CASE grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(grantee) END,
					  CASE WHEN is_grantable THEN ' with grant option' END)
		FROM granted, LATERAL (VALUES ('grant', acl, initial), ('revoke', initial, acl)) v (verb, more, fewer),
			 LATERAL (SELECT grantee, privilege_type, is_grantable FROM aclexplode(nullif(more, '{}'))
					  WHERE grantee <> grantor AND privilege_type <> 'MAINTAIN'
					  EXCEPT SELECT grantee, privilege_type, is_grantable FROM aclexplode(nullif(fewer, '{}'))) items
		UNION ALL
		SELECT 'change', 'pg_class'::regclass, oid, 0, concat('row security=', relrowsecurity, relforcerowsecurity)
		FROM tables WHERE relrowsecurity OR relforcerowsecurity
		UNION ALL
		-- join/differences.c runs these commands
		SELECT 'label', classid, c.oid, 0,
			   format('label %1$s=SECURITY LABEL FOR "%1$s" ON TABLE "%2$s"."%3$s" IS %4$L', provider,
					  replace(nspname, '"', '""'), replace(relname, '"', '""'), label)
		FROM lasting c
			 JOIN pg_seclabel ON (classoid, objoid) = (classid, c.oid)
			 JOIN pg_namespace n ON n.oid = relnamespace
		WHERE provider ^@ 'replp2p'
		UNION ALL
		SELECT 'option', classid, c.oid, 0, 'toast.' || unnest(reloptions)
		FROM lasting c JOIN pg_class t ON t.oid = c.reltoastrelid
		UNION ALL
		SELECT 'option', classid, oid, 0, format('statistics %s=%s', attnum, attstattarget)
		FROM lasting JOIN pg_attribute ON attrelid = oid WHERE relkind = 'i' AND attstattarget >= 0
	)
	SELECT concat(kind, ' of ', type, ' ', identity), fact FROM facts, pg_identify_object(classid, objid, objsubid)
	UNION ALL
	SELECT 'policy on a table of an extension', 'command~' || commands FROM replp2p._extension_policies()
	UNION ALL
	SELECT '', attname FROM pg_attribute WHERE attrelid < 10000 AND attnum > 0
$$;
COMMENT ON FUNCTION replp2p._further_facts IS
'what a join compares of two schemas, in addition to what verify() compares; internal';

CREATE FUNCTION replp2p._extension_facts()
RETURNS TABLE (name text, version text, fact text)
LANGUAGE sql STABLE AS $$
	WITH members AS (
		SELECT * FROM replp2p._extension_members()
	), parts (relation, fact) AS (
		SELECT tgrelid, format('trigger %I in mode %s', tgname, tgenabled) FROM pg_trigger
		WHERE NOT tgisinternal AND tgparentid = 0
		UNION ALL
		SELECT ev_class, format('rule %I', rulename) FROM pg_rewrite
		UNION ALL
		SELECT conrelid, format('constraint %I', conname) FROM pg_constraint
		WHERE contype <> 'n' AND conparentid = 0
		UNION ALL
		SELECT indrelid,
			   format('%s %I', CASE WHEN indisreplident THEN 'replica identity' ELSE 'unique index' END, relname)
		FROM pg_index JOIN pg_class c ON c.oid = indexrelid
		WHERE indisunique AND indisvalid
		UNION ALL
		SELECT polrelid, format('policy %I', polname) FROM pg_policy
		UNION ALL
		SELECT oid, 'row-level security' FROM pg_class WHERE relrowsecurity
		UNION ALL
		SELECT oid, 'option ' || unnest(reloptions) FROM pg_class WHERE relkind = 'v'
	)
	SELECT extname::text, extversion, '' FROM members
	UNION
	SELECT extname, extversion, fact || ' of ' || relation::regclass
	FROM members JOIN parts ON (classid, objid) = ('pg_class'::regclass, relation)
	UNION
	SELECT extname, extversion, fact || ' of ' || p.oid::regprocedure
	FROM members JOIN pg_proc p ON (p.tableoid, p.oid) = (classid, objid),
		 unnest(proconfig || text 'SECURITY DEFINER') fact
	WHERE prosecdef
$$;
COMMENT ON FUNCTION replp2p._extension_facts IS
'the properties of the members of other extensions on which rights depend; internal';

-- Each command has recorded a hash of each definition that it changed. So each present definition
-- matches a range of places in the list. The range that matches the most definitions is chosen.
CREATE FUNCTION replp2p._commands_done(lines text[], present_definitions jsonb, shape_length integer)
RETURNS TABLE (at_least bigint, at_most bigint)
LANGUAGE sql STABLE AS $$
	WITH noted AS (
		SELECT d.key, d.value, l.place
		FROM unnest(lines) WITH ORDINALITY l (line, place), jsonb_each(l.line::jsonb -> 'definitions') d
		UNION ALL
		SELECT key, 'null', 0 FROM jsonb_object_keys(present_definitions) key
	), ranges AS (
		SELECT key, value, place,
			   lead(place, 1, cardinality(lines) + 1::bigint) OVER (PARTITION BY key ORDER BY place) AS next
		FROM noted
	), fitting AS (
		SELECT place, next
		FROM ranges
		WHERE left(value #>> '{}', shape_length)
			  IS NOT DISTINCT FROM left(present_definitions ->> key, shape_length)
		  AND present_definitions ? key
	), steps AS (
		SELECT place, 1 AS step FROM fitting
		UNION ALL
		SELECT next, -1 FROM fitting
	), fits AS (
		SELECT place, sum(sum(step)) OVER (ORDER BY place) AS fit,
			   lead(place, 1, cardinality(lines) + 1::bigint) OVER (ORDER BY place) AS next
		FROM steps
		GROUP BY place
	)
	SELECT place, next - 1 FROM fits WHERE place <= cardinality(lines) ORDER BY fit DESC, place DESC LIMIT 1
$$;
COMMENT ON FUNCTION replp2p._commands_done IS
'how many commands of the list of a sponsor have run here, judged by the definitions of objects; internal';

CREATE FUNCTION replp2p._sent_commands(lines text[])
RETURNS SETOF replp2p.schema_log
LANGUAGE sql STABLE AS $$
	SELECT r.* FROM unnest(lines) line, jsonb_populate_record(NULL::replp2p.schema_log, line::jsonb) r
$$;
COMMENT ON FUNCTION replp2p._sent_commands IS
'the list of commands of a sponsor, from its lines in JSON; internal';

-- The sponsor has forgotten a command if its list has no room for one that is so old.
CREATE FUNCTION replp2p._unsent_commands(lines text[], kept_commands integer)
RETURNS SETOF replp2p.schema_log
LANGUAGE sql STABLE AS $$
	WITH sent AS MATERIALIZED (
		SELECT * FROM replp2p._sent_commands(lines)
	)
	SELECT r.*
	FROM replp2p.schema_log r, replp2p.former_node
	WHERE is_known AND author_id = node_id
	  AND (author_id, xid) NOT IN (SELECT author_id, xid FROM sent)
	  AND (SELECT count(*) FROM sent WHERE logical_time >= r.logical_time) < kept_commands
$$;
COMMENT ON FUNCTION replp2p._unsent_commands IS
'the commands of the member that this database was, which the sponsor neither has nor has forgotten; internal';

--
-- Queries: the rewind of a former leader (src/pg/join/rewind/rewind.c)
--

CREATE FUNCTION replp2p._table_shapes()
RETURNS TABLE (relation oid, shape text)
LANGUAGE sql STABLE AS $$
	SELECT c.oid, (c.oid, nspname, relname, relfilenode, key, ARRAY(
			   -- without a key, all columns identify a row
			   SELECT (attnum, attname, atttypid, attcollation,
					   -- the values of such a type can have changed their names
					   CASE WHEN atttypid >= 16384 AND (typtype <> 'b' OR typelem <> 0)
							THEN (SELECT sum(hashtext(e::text)) FROM pg_enum e) END)
			   FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
			   WHERE attrelid = c.oid AND attnum > 0 AND (key = '{}' OR attnum = ANY (key)) ORDER BY attnum))::text
	FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace,
		 LATERAL (SELECT ARRAY(SELECT attnum FROM replp2p._key_columns(c.oid) ORDER BY 1) OFFSET 0) k (key)
	WHERE replp2p._is_user_table(c, n)
$$;
COMMENT ON FUNCTION replp2p._table_shapes IS
'for each table, all on which the meaning of its keys in the change logs depends; internal';

CREATE FUNCTION replp2p._user_objects()
RETURNS TABLE (object text, classid oid, objid oid)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE omitted (classid, objid) AS (
		SELECT tableoid, oid FROM pg_namespace WHERE nspname ~ '^(pg_(toast_)?temp_|replp2p$)'
		UNION
		SELECT d.classid, d.objid FROM omitted o JOIN pg_depend d ON (refclassid, refobjid) = (o.classid, o.objid)
		WHERE deptype <> 'n' OR refclassid = 'pg_namespace'::regclass
	), listed AS MATERIALIZED (
		SELECT * FROM (
			SELECT classid, objid FROM pg_depend
			-- these can depend on nothing
			UNION SELECT tableoid, oid FROM pg_namespace
			UNION SELECT tableoid, oid FROM pg_foreign_data_wrapper
			UNION SELECT tableoid, oid FROM pg_cast
			UNION SELECT tableoid, oid FROM pg_am
			UNION SELECT tableoid, oid FROM pg_default_acl
			UNION SELECT tableoid, oid FROM pg_extension WHERE extname <> 'replp2p') a
		WHERE objid >= 16384 OR (classid, objid) = ('pg_namespace'::regclass, 2200)
		EXCEPT TABLE omitted
		EXCEPT SELECT classid, objid FROM pg_depend WHERE deptype IN ('i', 'e', 'P') AND objsubid = 0
	)
	SELECT concat_ws(' ', type, object_names, nullif(object_args, '{}'), extversion, extnamespace::regnamespace,
					 (SELECT array_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum
					  WHERE classid = 'pg_type'::regclass AND enumtypid = objid)),
		   classid, objid
	FROM listed LEFT JOIN pg_extension e ON (e.tableoid, e.oid) = (classid, objid),
		 pg_identify_object_as_address(classid, objid, 0)
$$;
COMMENT ON FUNCTION replp2p._user_objects IS
'the permanent objects of users, without their internal parts; internal';

CREATE FUNCTION replp2p._group_objects(of_sponsor text[])
RETURNS TABLE (classid oid, objid oid, dependent text)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE objects AS MATERIALIZED (
		SELECT classid, objid, object IN (SELECT unnest(of_sponsor)) AS is_there FROM replp2p._user_objects()
	), local (classid, objid) AS (
		SELECT classid, objid FROM objects
		WHERE NOT is_there AND (classid, objid) IN (TABLE replp2p.local_objects)
		   OR classid IN ('pg_publication_rel'::regclass, 'pg_publication_namespace'::regclass)
		UNION SELECT 'pg_class'::regclass::oid, relation FROM replp2p.excluded_tables
		UNION
		SELECT d.classid, d.objid FROM local l JOIN pg_depend d ON (refclassid, refobjid) = (l.classid, l.objid)
		WHERE deptype IN ('a', 'i', 'e')
	), going (classid, objid) AS (
		(SELECT classid, objid FROM objects
		 WHERE NOT (is_there AND (classid = 'pg_namespace'::regclass OR (classid, objid) IN (
			 SELECT tableoid, oid FROM pg_extension WHERE extconfig IS NULL
			 UNION ALL SELECT 'pg_type'::regclass, enumtypid FROM pg_enum)))
		 EXCEPT TABLE local)
		UNION
		SELECT d.classid, d.objid FROM going g JOIN pg_depend d ON (refclassid, refobjid) = (g.classid, g.objid)
		WHERE deptype IN ('i', 'e', 'P')
	), needed (classid, objid, dependent) AS (
		SELECT refclassid, refobjid, pg_describe_object(classid, objid, objsubid)
		FROM local JOIN pg_depend USING (classid, objid)
		UNION ALL
		SELECT 'pg_class'::regclass, srrelid, pg_describe_object('pg_subscription'::regclass, srsubid, 0)
		FROM pg_subscription_rel
	)
	SELECT classid, objid, coalesce(dependent, '')
	FROM going LEFT JOIN needed USING (classid, objid) LEFT JOIN objects USING (classid, objid)
	WHERE dependent IS NOT NULL OR is_there IS NOT NULL
$$;
COMMENT ON FUNCTION replp2p._group_objects IS
'the objects that a fresh copy replaces, with the local objects that depend on them; internal';

CREATE FUNCTION replp2p._privileges()
RETURNS TABLE (object text, acl text, classid oid, objid oid, objsubid integer)
LANGUAGE sql STABLE AS $$
	WITH listed AS MATERIALIZED (
		SELECT * FROM replp2p._owned_objects()
		WHERE (objid < 16384 OR (classid, objid) IN (SELECT u.classid, u.objid FROM replp2p._user_objects() u))
		  AND (classid, objid) NOT IN (SELECT 'pg_class'::regclass::oid, relation FROM replp2p.excluded_tables)
	)
	SELECT concat_ws(' ', type, object_names, nullif(object_args, '{}')), replp2p._acl_text(acl, owner),
		   classid, objid, objsubid
	FROM listed, pg_identify_object_as_address(classid, objid, objsubid)
$$;
COMMENT ON FUNCTION replp2p._privileges IS
'the privileges on the objects of the server and of users; internal';

--
-- Queries: members (src/pg/join/admission/successor.c, src/pg/membership/release.c, src/pg/sql/group.c)
--

-- The line includes all members of the key's name, except those that had ended before: those that
-- the key's sponsor had frozen or evicted before it admitted the key.
CREATE FUNCTION replp2p._member_line(first_key bytea)
RETURNS TABLE (length bigint, is_ended boolean, slot integer)
LANGUAGE sql STABLE AS $$
	WITH line AS (
		SELECT DISTINCT a.subject_id
		FROM replp2p.membership k
			 JOIN replp2p.membership a ON a.node_name = k.node_name AND a.change IN ('c', 'a')
		WHERE k.public_key = first_key AND k.change IN ('c', 'a')
		  AND (a.subject_id = k.subject_id
			   OR NOT EXISTS (SELECT FROM replp2p.members WHERE public_key = first_key AND status = 'admitted')
			   AND NOT EXISTS (SELECT FROM replp2p.membership e
							   WHERE e.subject_id = a.subject_id AND e.change IN ('e', 'f')
								 AND e.author_id = k.author_id AND e.serial < k.serial))
	)
	SELECT (SELECT count(*) FROM line),
		   EXISTS (SELECT FROM replp2p.membership JOIN line USING (subject_id)
				   WHERE change IN ('e', 'l') AND role <> 'rejoin'),
		   (SELECT coalesce(max(slot), -1) FROM replp2p.members JOIN line ON subject_id = node_id
			WHERE status = 'admitted')
$$;
COMMENT ON FUNCTION replp2p._member_line IS
'the line of members that begins with a public key; internal';

CREATE FUNCTION replp2p._release_candidates(kept_members integer)
RETURNS TABLE (slot integer, has_said boolean, all_have_said boolean, is_needed boolean)
LANGUAGE sql STABLE AS $$
	-- the author has said that it is done with the subject
	WITH done AS NOT MATERIALIZED (
		SELECT author_id, author_epoch, subject_id, subject_epoch FROM replp2p.membership WHERE change = 'o'
	), former AS (
		SELECT *
		FROM replp2p.members
		WHERE status <> 'admitted' AND released_stamp IS NULL
		ORDER BY (SELECT min(made_at) FROM replp2p.membership
				  WHERE change IN ('e', 'l') AND subject_id = node_id) DESC, node_id
		OFFSET kept_members
	)
	SELECT slot,
		   (SELECT (a.node_id, a.epoch, m.node_id, m.epoch) IN (TABLE done)
			FROM replp2p.members a WHERE slot = 0),
		   NOT EXISTS (SELECT FROM replp2p.members a
					   WHERE status = 'admitted' AND (a.node_id, a.epoch, m.node_id, m.epoch) NOT IN (TABLE done)),
		   EXISTS (SELECT FROM replp2p.displaced_rows WHERE node_id = m.node_id)
		   OR EXISTS (SELECT FROM replp2p.displacing_rows WHERE node_id = m.node_id)
		   OR EXISTS (SELECT FROM replp2p.table_changes WHERE node_id = m.node_id)
	FROM former m
$$;
COMMENT ON FUNCTION replp2p._release_candidates IS
'the former members that are not released, except for the latest ones; internal';

CREATE FUNCTION replp2p._handler_commands()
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
COMMENT ON FUNCTION replp2p._handler_commands IS
'the commands that set the conflict handlers and column merges again in another group; internal';

--
-- Queries: placed tables (src/pg/placement). src/core/p2p_label.h has the format of a label.
--

CREATE FUNCTION replp2p._placement_refusals(placed oid)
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
COMMENT ON FUNCTION replp2p._placement_refusals IS
'the reasons why a table must be on all nodes; internal';

CREATE FUNCTION replp2p._publications_of(relation oid)
RETURNS TABLE (publication oid)
LANGUAGE sql STABLE AS $$
	SELECT p.oid
	FROM pg_publication p, pg_class t
	WHERE (t.oid = relation OR t.oid IN (SELECT pg_partition_ancestors(relation)))
	  AND (puballtables
		   OR EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = t.oid)
		   OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = t.relnamespace))
$$;
COMMENT ON FUNCTION replp2p._publications_of IS
'the publications that include a table, directly or through a partitioned ancestor; internal';

CREATE FUNCTION replp2p._placed_tables()
RETURNS TABLE (relation oid, label text, version text, lacks_statistics boolean, has_garbage boolean,
			   is_retained boolean)
LANGUAGE sql STABLE AS $$
	WITH labels AS NOT MATERIALIZED (
		SELECT objoid, label, xmin
		FROM pg_seclabel
		WHERE classoid = 'pg_class'::regclass AND objsubid = 0
		  AND provider = 'replp2p' AND label LIKE 'replicas=%'
	)
	SELECT c.oid, l.label, l.xmin::text || ' ' || l.label,
		   coalesce(a.statistics_due <= now(), false),
		   coalesce(NOT a.emptied, false),
		   EXISTS (SELECT FROM replp2p._publications_of(c.oid))
		   OR EXISTS (SELECT FROM pg_subscription_rel
					  WHERE srrelid = c.oid OR srrelid IN (SELECT pg_partition_ancestors(c.oid)))
	FROM pg_class c
		 LEFT JOIN replp2p.aside_tables a ON a.relation = c.oid
		 JOIN labels l ON l.objoid = c.oid
	WHERE c.relkind = 'r'
	UNION ALL
	SELECT a.relation, '', a.xmin::text, false, NOT a.emptied, false
	FROM replp2p.aside_tables a
	WHERE placed AND EXISTS (SELECT FROM pg_class c WHERE c.oid = a.relation)
	  AND NOT EXISTS (SELECT FROM labels l WHERE l.objoid = a.relation)
	ORDER BY 1
$$;
COMMENT ON FUNCTION replp2p._placed_tables IS
'the placed tables, and the shells that have lost their label; internal';

CREATE FUNCTION replp2p._restoring_call(s replp2p.restored_settings)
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
COMMENT ON FUNCTION replp2p._restoring_call IS
'the call that puts a row of restored_settings into force; internal';

--
-- Queries: schema changes (src/pg/schema, src/pg/query/search_path.c)
--

-- The clock may have been set back since the last attempt.
CREATE FUNCTION replp2p._is_due(next_attempt timestamptz)
RETURNS boolean
LANGUAGE sql VOLATILE AS $$
	SELECT next_attempt NOT BETWEEN clock_timestamp() AND clock_timestamp() + interval '10 min'
$$;
COMMENT ON FUNCTION replp2p._is_due IS
'whether a row of schema_states can be tried again; internal';

-- Of the commands that fill the same view, only the earliest can run.
CREATE FUNCTION replp2p._next_command(skipped integer)
RETURNS TABLE (author_id bytea, author_epoch integer, xid bigint, number integer, "position" bigint,
			   to_build oid, built_on oid)
LANGUAGE sql STABLE AS $$
	SELECT author_id, author_epoch, xid, number, position, to_build::oid, coalesce(built_on, 0::oid)
	FROM (SELECT *, rank() OVER (PARTITION BY to_build ORDER BY position)
		  FROM replp2p.schema_states WHERE state <> 'ignored') s
	WHERE rank = 1 AND replp2p._is_due(next_attempt)
	ORDER BY position LIMIT 1 OFFSET skipped
$$;
COMMENT ON FUNCTION replp2p._next_command IS
'the next command for a schema worker, after some candidates; internal';

CREATE FUNCTION replp2p._unbuilt_index_dumps()
RETURNS SETOF text
LANGUAGE sql STABLE AS $$
	SELECT concat(
		E'\n-- Name: ', translate(c.relname, E'\n\r', '  '), '; Type: INDEX', place, pg_get_indexdef(c.oid), ';',
		(SELECT string_agg(format(E'\nALTER INDEX %s ALTER COLUMN %s SET STATISTICS %s;', name, attnum, attstattarget),
						   '' ORDER BY attnum)
		 FROM pg_attribute WHERE attrelid = c.oid AND attstattarget >= 0),
		(SELECT string_agg(format(E'\nALTER INDEX %s DEPENDS ON EXTENSION %I;', name, extname), '' ORDER BY extname)
		 FROM pg_depend JOIN pg_extension e ON (e.tableoid, e.oid) = (refclassid, refobjid)
		 WHERE (classid, objid, deptype) = (c.tableoid, c.oid, 'x')),
		(SELECT concat(E'\n-- Name: INDEX ', translate(quote_ident(c.relname), E'\n\r', '  '), '; Type: COMMENT', place,
					   'COMMENT ON INDEX ', name, ' IS ''', replace(description, '''', ''''''), ''';')
		 FROM pg_description WHERE (classoid, objoid) = (c.tableoid, c.oid)))
	FROM replp2p.schema_states
		 JOIN pg_index ON indexrelid = to_build
		 JOIN pg_class c ON c.oid = indexrelid
		 JOIN pg_namespace n ON n.oid = relnamespace,
		 format('%I.%I', nspname, c.relname) AS name,
		 concat(translate(concat('; Schema: ', nspname, '; Owner: ', pg_get_userbyid(relowner)), E'\n\r', '  '), E'\n') AS place
	WHERE state <> 'ignored' AND NOT indisvalid
$$;
COMMENT ON FUNCTION replp2p._unbuilt_index_dumps IS
'what pg_dump will write for each index that a schema worker has still to build; internal';

CREATE FUNCTION replp2p._not_null_stand_ins(parent oid, with_children boolean, of_column name)
RETURNS TABLE (stand_in oid)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE altered AS (
		SELECT parent AS id
		UNION
		SELECT inhrelid FROM pg_inherits JOIN altered ON inhparent = id
	)
	SELECT DISTINCT o.oid
	FROM replp2p.relaxed_constraints r
		 JOIN pg_constraint o ON o.conname = r.constraint_name
		 JOIN pg_attribute a ON a.attrelid = o.conrelid AND o.conkey = ARRAY[a.attnum]
	WHERE r.column_name <> '' AND r.relation::oid IN (TABLE altered) AND a.attname = of_column
	  AND o.contype = 'c' AND (o.conrelid = parent OR with_children AND o.conrelid IN (TABLE altered))
	  -- one that another table has passed down belongs to that table
	  AND NOT EXISTS (SELECT FROM pg_inherits JOIN pg_constraint p ON p.conrelid = inhparent
					  WHERE p.conname = o.conname AND inhrelid IN (parent, o.conrelid)
						AND inhparent NOT IN (TABLE altered))
$$;
COMMENT ON FUNCTION replp2p._not_null_stand_ins IS
'the CHECK constraints that stand for NOT NULL of a column; internal';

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

CREATE FUNCTION replp2p._columns_with_types(types oid[])
RETURNS TABLE (relation oid, schema_name name, table_name name, column_name name, column_type oid,
			   column_number smallint)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE holder AS (
		SELECT unnest(types) AS type
		UNION
		SELECT CASE WHEN d.objsubid > 0 THEN c.reltype ELSE d.objid END
		FROM holder
			 JOIN pg_depend d ON d.refclassid = 'pg_type'::regclass AND d.refobjid = type
			 LEFT JOIN pg_class c ON c.oid = d.objid AND d.classid = 'pg_class'::regclass
		WHERE d.classid = 'pg_type'::regclass OR d.objsubid > 0 AND c.reltype <> 0
	)
	SELECT DISTINCT c.oid, n.nspname, c.relname, a.attname, a.atttypid, a.attnum
	FROM holder
		 JOIN pg_depend d ON d.refclassid = 'pg_type'::regclass AND d.refobjid = type
						  AND d.classid = 'pg_class'::regclass
		 JOIN pg_attribute a ON a.attrelid = d.objid AND a.attnum = d.objsubid
		 JOIN pg_class c ON c.oid = a.attrelid
		 JOIN pg_namespace n ON n.oid = c.relnamespace
	WHERE a.attnum > 0 AND NOT a.attisdropped AND replp2p._is_user_table(c, n)
	ORDER BY c.oid, a.attnum
$$;
COMMENT ON FUNCTION replp2p._columns_with_types IS
'the columns of tables whose values contain one of some types; internal';

-- PL/pgSQL looks up a name only when it gets there, so no row may show the fault yet. This finds
-- the calls in the bodies, apart from comments and strings.
CREATE FUNCTION replp2p._unqualified_calls(relation oid)
RETURNS TABLE (caller oid, function oid)
LANGUAGE sql STABLE AS $body$
	WITH RECURSIVE called (caller, function, is_unqualified) AS (
		SELECT 0::oid, refobjid, false
		FROM pg_depend
		WHERE refclassid = 'pg_proc'::regclass
		  AND (classid = 'pg_class'::regclass
			   AND objid IN (SELECT indexrelid FROM pg_index WHERE indrelid = relation)
			   OR classid = 'pg_attrdef'::regclass
			   AND objid IN (SELECT d.oid
							 FROM pg_attrdef d JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum)
							 WHERE adrelid = relation AND attgenerated <> ''))
		UNION
		SELECT p.oid, q.oid, name[1] IS NULL
		FROM called
			 JOIN pg_proc p ON p.oid = function
			 JOIN pg_language l ON l.oid = p.prolang,
			 regexp_replace(lower(p.prosrc), $$--[^\n]*|/\*([^*]|\*+[^*/])*\*+/|'[^']*'$$, '', 'g') body,
			 regexp_matches(body, $$(?:(\w+)"?\.)?"?(\w+)"?\s*\($$, 'g') name
			 JOIN pg_proc q ON q.proname = name[2]
			 JOIN pg_namespace n ON n.oid = q.pronamespace
		WHERE l.lanname IN ('sql', 'plpgsql') AND n.nspname = coalesce(name[1], n.nspname)
		  AND NOT EXISTS (SELECT FROM unnest(p.proconfig) s WHERE s ^@ 'search_path=')
		  AND n.nspname <> 'pg_catalog'
		  -- a call of replace() rarely means that of citext
		  AND (16384 > ALL (q.proargtypes::oid[]) OR NOT EXISTS (
				SELECT FROM pg_proc b WHERE b.proname = q.proname AND b.pronamespace = 'pg_catalog'::regnamespace))
	)
	SELECT caller, function FROM called WHERE is_unqualified
$body$;
COMMENT ON FUNCTION replp2p._unqualified_calls IS
'the functions that the indexes and generated columns of a table reach by a name without its schema; internal';

--
-- Queries: definitions of objects (src/pg/schema/definitions.c). Nodes compare digests of these
-- texts, so the texts must be the same on all nodes, also in another release.
--

-- to_regtype() would raise an ERROR if only the name of the type is defined yet.
CREATE FUNCTION replp2p._type_definition(object text)
RETURNS TABLE (shape text, rest text)
LANGUAGE sql STABLE AS $$
	SELECT concat_ws(E'\n',
			   t.typisdefined, t.typtype, format_type(nullif(t.typbasetype, 0), t.typtypmod), t.typnotnull,
			   t.typdefault,
			   (SELECT string_agg(quote_literal(e.enumlabel), ',' ORDER BY e.enumsortorder)
				FROM pg_enum e WHERE e.enumtypid = t.oid),
			   (SELECT string_agg(x, ',' ORDER BY x COLLATE "C")
				FROM (SELECT quote_ident(o.conname) || ' ' || pg_get_constraintdef(o.oid)
					  FROM pg_constraint o WHERE o.contypid = t.oid) constraints (x))),
		   concat_ws(E'\n',
			   t.typowner::regrole,
			   (SELECT string_agg(e::text, ',' ORDER BY e::text COLLATE "C")
				FROM unnest(coalesce(t.typacl, acldefault('T', t.typowner))) e),
			   (SELECT string_agg(quote_literal(description), ',' ORDER BY description COLLATE "C")
				FROM pg_description WHERE objoid = t.oid AND classoid = t.tableoid),
			   t.typlen, t.typbyval, t.typcategory, t.typispreferred, t.typdelim, t.typsubscript,
			   t.typelem::regtype, t.typinput, t.typoutput, t.typreceive, t.typsend, t.typmodin,
			   t.typmodout, t.typanalyze, t.typalign, t.typstorage, t.typcollation::regcollation,
			   (SELECT concat_ws(' ', r.rngsubtype::regtype, r.rngmultitypid::regtype, r.rngcanonical,
								 r.rngsubdiff, r.rngcollation::regcollation,
								 (pg_identify_object('pg_opclass'::regclass, r.rngsubopc, 0)).identity)
				FROM pg_range r WHERE r.rngtypid = t.oid))
	FROM pg_type t
	WHERE t.typname = (parse_ident(object, false))[2]::name
	  AND t.typnamespace = to_regnamespace(quote_ident((parse_ident(object, false))[1]))
$$;
COMMENT ON FUNCTION replp2p._type_definition IS
'the definition of a type as two texts; internal';

-- to_regprocedure() would raise an ERROR if the type of an argument does not exist.
CREATE FUNCTION replp2p._function_definition(object text)
RETURNS TABLE (shape text, rest text)
LANGUAGE sql STABLE AS $$
	SELECT concat_ws(E'\n',
			   f.prokind, pg_get_function_arguments(f.oid), pg_get_function_result(f.oid), f.proparallel,
			   CASE WHEN f.prokind <> 'a' THEN pg_get_functiondef(f.oid) END,
			   (SELECT concat_ws(' ', g.aggkind, g.aggnumdirectargs, g.aggtransfn::regprocedure,
								 g.aggfinalfn::regprocedure, g.aggcombinefn::regprocedure,
								 g.aggserialfn::regprocedure, g.aggdeserialfn::regprocedure,
								 g.aggmtransfn::regprocedure, g.aggminvtransfn::regprocedure,
								 g.aggmfinalfn::regprocedure, g.aggfinalextra, g.aggmfinalextra,
								 g.aggfinalmodify, g.aggmfinalmodify, g.aggsortop::regoperator,
								 g.aggtranstype::regtype, g.aggtransspace,
								 g.aggmtranstype::regtype, g.aggmtransspace,
								 quote_nullable(g.agginitval), quote_nullable(g.aggminitval))
				FROM pg_aggregate g WHERE g.aggfnoid = f.oid)),
		   concat_ws(E'\n',
			   f.proowner::regrole,
			   (SELECT string_agg(e::text, ',' ORDER BY e::text COLLATE "C")
				FROM unnest(coalesce(f.proacl, acldefault('f', f.proowner))) e),
			   (SELECT string_agg(quote_literal(description), ',' ORDER BY description COLLATE "C")
				FROM pg_description WHERE objoid = f.oid AND classoid = f.tableoid))
	FROM pg_proc f
	WHERE f.proname = (parse_ident(object, false))[2]::name
	  AND (pg_identify_object('pg_proc'::regclass, f.oid, 0)).identity = object
$$;
COMMENT ON FUNCTION replp2p._function_definition IS
'the definition of a function as two texts; internal';

CREATE FUNCTION replp2p._schema_definition(object text)
RETURNS TABLE (shape text, rest text)
LANGUAGE sql STABLE AS $$
	SELECT n.nspname::text,
		   concat_ws(E'\n',
			   n.nspowner::regrole,
			   (SELECT string_agg(e::text, ',' ORDER BY e::text COLLATE "C")
				FROM unnest(coalesce(n.nspacl, acldefault('n', n.nspowner))) e),
			   (SELECT string_agg(quote_literal(description), ',' ORDER BY description COLLATE "C")
				FROM pg_description WHERE objoid = n.oid AND classoid = n.tableoid))
	FROM pg_namespace n
	WHERE n.oid = to_regnamespace(object)
$$;
COMMENT ON FUNCTION replp2p._schema_definition IS
'the definition of a schema as two texts; internal';

CREATE FUNCTION replp2p._role_definition(object text)
RETURNS TABLE (shape text, rest text)
LANGUAGE sql STABLE AS $$
	SELECT u.rolname::text,
		   concat_ws(E'\n',
			   to_jsonb(u) - 'oid',
			   EXISTS (SELECT FROM replp2p._adopted_roles() WHERE role = to_regrole(object)),
			   (SELECT string_agg(x, ',' ORDER BY x COLLATE "C")
				FROM pg_auth_members m, concat_ws(' ', m.roleid::regrole, m.member::regrole, m.admin_option) x
				WHERE u.oid IN (m.roleid, m.member)))
	FROM pg_authid u
	WHERE u.oid = to_regrole(object)
$$;
COMMENT ON FUNCTION replp2p._role_definition IS
'the definition of a role as two texts; internal';

-- Workers run the function of an ordinary role with the rights of that role (src/pg/rights/calls.c).
-- The role that creates the extension can become an ordinary one later. The first superuser cannot.
DO $$
DECLARE
	query regprocedure;
BEGIN
	FOR query IN SELECT oid FROM pg_proc WHERE pronamespace = 'replp2p'::regnamespace AND proname ^@ '_' LOOP
		EXECUTE format('ALTER FUNCTION %s OWNER TO %s', query, 10::regrole);
	END LOOP;
END
$$;

--
-- The columns of the views, in the words of contrib/docs/reference.md (t/docs/examples.pl).
--

COMMENT ON COLUMN replp2p.conflicts.id IS 'Argument of revert_conflict().';
COMMENT ON COLUMN replp2p.conflicts.detected_at IS 'Time at which this node resolved it.';
COMMENT ON COLUMN replp2p.conflicts.relation IS 'The table, and the key of the row.';
COMMENT ON COLUMN replp2p.conflicts.conflict_type IS 'Type of the conflict.';
COMMENT ON COLUMN replp2p.conflicts.resolution IS 'apply_remote or keep_local (that version won), merged, partly_lost (merged, but a statement has lost), displaced, or error_winner_stands (a custom function failed or a merged row was invalid, and the latest version won).';
COMMENT ON COLUMN replp2p.conflicts.key IS 'The table, and the key of the row.';
COMMENT ON COLUMN replp2p.conflicts.local_row IS 'The row that was here, that arrived, and that resulted. NULL stands for a delete.';
COMMENT ON COLUMN replp2p.conflicts.remote_row IS 'The row that was here, that arrived, and that resulted. NULL stands for a delete.';
COMMENT ON COLUMN replp2p.conflicts.applied_row IS 'The row that was here, that arrived, and that resulted. NULL stands for a delete.';
COMMENT ON COLUMN replp2p.conflicts.local_origin IS 'Node, seq and stamp of the version that was here.';
COMMENT ON COLUMN replp2p.conflicts.remote_origin IS 'Node, seq and stamp of the version that arrived.';
COMMENT ON COLUMN replp2p.conflicts.local_seq IS 'Node, seq and stamp of the version that was here.';
COMMENT ON COLUMN replp2p.conflicts.remote_seq IS 'Node, seq and stamp of the version that arrived.';
COMMENT ON COLUMN replp2p.conflicts.local_stamp IS 'Node, seq and stamp of the version that was here.';
COMMENT ON COLUMN replp2p.conflicts.remote_stamp IS 'Node, seq and stamp of the version that arrived.';
COMMENT ON COLUMN replp2p.conflicts.relationship IS 'concurrent, or after if the incoming change had seen the other row with its unique value.';
COMMENT ON COLUMN replp2p.conflicts.message IS 'Error of a custom function, of a merged row, or of a skipped change; or the table of a replaced insert, or of a row that was lost to a DROP or TRUNCATE.';
COMMENT ON COLUMN replp2p.conflicts.kept_row IS 'The row that has won. NULL if a delete has won.';
COMMENT ON COLUMN replp2p.conflicts.lost_row IS 'The row that has lost, and its node. NULL if the two were merged.';
COMMENT ON COLUMN replp2p.conflicts.is_loss IS 'Whether a write has lost. If not, the row has both, or one has overwritten the other as on one server.';
COMMENT ON COLUMN replp2p.conflicts.lost_origin IS 'The row that has lost, and its node. NULL if the two were merged.';

COMMENT ON COLUMN replp2p.displaced.relation IS 'The table, the key, and the row.';
COMMENT ON COLUMN replp2p.displaced.key IS 'The table, the key, and the row.';
COMMENT ON COLUMN replp2p.displaced."row" IS 'The table, the key, and the row.';
COMMENT ON COLUMN replp2p.displaced.origin IS 'Node, seq and stamp of the transaction that wrote it.';
COMMENT ON COLUMN replp2p.displaced.seq IS 'Node, seq and stamp of the transaction that wrote it.';
COMMENT ON COLUMN replp2p.displaced.stamp IS 'Node, seq and stamp of the transaction that wrote it.';
COMMENT ON COLUMN replp2p.displaced.displaced_by IS 'Key of the row that has the value now; or the referenced value that is missing.';
COMMENT ON COLUMN replp2p.displaced.displaced_by_origin IS 'Node, seq and stamp of the row that has the value now.';
COMMENT ON COLUMN replp2p.displaced.displaced_by_seq IS 'Node, seq and stamp of the row that has the value now.';
COMMENT ON COLUMN replp2p.displaced.displaced_by_stamp IS 'Node, seq and stamp of the row that has the value now.';
COMMENT ON COLUMN replp2p.displaced.displaced_at IS 'Time at which it was displaced on this node.';
COMMENT ON COLUMN replp2p.displaced.foreign_key IS 'The constraint by which it references a missing row, if that is why it is displaced.';
COMMENT ON COLUMN replp2p.displaced.has_stand_in IS 'Whether the table has the row with NULL in place of that reference.';

COMMENT ON COLUMN replp2p.events.id IS 'Increases in the order in which this node has learned of the events.';
COMMENT ON COLUMN replp2p.events.happened_at IS 'Time of the event, by the group''s clock.';
COMMENT ON COLUMN replp2p.events.event IS 'The kind of event, and its description.';
COMMENT ON COLUMN replp2p.events.node_name IS 'The node that it is about, and the one that saw it first.';
COMMENT ON COLUMN replp2p.events.term IS 'The term of an election, or NULL.';
COMMENT ON COLUMN replp2p.events.reported_by IS 'The node that it is about, and the one that saw it first.';
COMMENT ON COLUMN replp2p.events.message IS 'The kind of event, and its description.';
COMMENT ON COLUMN replp2p.events.event_key IS 'Identifies the event on all nodes.';

COMMENT ON COLUMN replp2p.failed_changes.id IS 'Argument of retry_failed() and skip_failed().';
COMMENT ON COLUMN replp2p.failed_changes.origin IS 'Node, seq and stamp of the transaction.';
COMMENT ON COLUMN replp2p.failed_changes.seq IS 'Node, seq and stamp of the transaction.';
COMMENT ON COLUMN replp2p.failed_changes.stamp IS 'Node, seq and stamp of the transaction.';
COMMENT ON COLUMN replp2p.failed_changes.relation IS 'Table and kind of the change that fails.';
COMMENT ON COLUMN replp2p.failed_changes.operation IS 'Table and kind of the change that fails.';
COMMENT ON COLUMN replp2p.failed_changes.key IS 'The key and the row, for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.remote_row IS 'The key and the row, for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.error_message IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.error_detail IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.error_hint IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.sqlstate IS 'The error. Parts that may quote the row are only for users who see the conflicts of the table.';
COMMENT ON COLUMN replp2p.failed_changes.attempts IS 'Number of attempts, and the times of the first and the last.';
COMMENT ON COLUMN replp2p.failed_changes.first_attempt IS 'Number of attempts, and the times of the first and the last.';
COMMENT ON COLUMN replp2p.failed_changes.last_attempt IS 'Number of attempts, and the times of the first and the last.';

COMMENT ON COLUMN replp2p.placements.relation IS 'The table or partition, and the node.';
COMMENT ON COLUMN replp2p.placements.node_name IS 'The table or partition, and the node.';
COMMENT ON COLUMN replp2p.placements.state IS 'planned, copying, active, draining (it is to move away), dropping, drained (the node gets none), retained (the node publishes, subscribes to or has excluded the table), or lost (the node is no member any more).';
COMMENT ON COLUMN replp2p.placements.since IS 'Time of that state.';
COMMENT ON COLUMN replp2p.placements.bytes IS 'Size with indexes on this node; NULL for other nodes.';

COMMENT ON COLUMN replp2p.schema_turn.turn IS 'Number of the first turn that has not ended.';
COMMENT ON COLUMN replp2p.schema_turn.holder IS 'The node that has this turn, or votes for it. NULL if it is free.';
COMMENT ON COLUMN replp2p.schema_turn.voters IS 'A node needs the votes of more than half of these. They are the members that are no spokes.';
COMMENT ON COLUMN replp2p.schema_turn.tie_breaker IS 'Exactly half of the votes are enough if they include that of this node.';
COMMENT ON COLUMN replp2p.schema_changes.origin IS 'Node, role and text of the command. A text that may contain a password is only for users who may read all tables.';
COMMENT ON COLUMN replp2p.schema_changes.role IS 'Node, role and text of the command. A text that may contain a password is only for users who may read all tables.';
COMMENT ON COLUMN replp2p.schema_changes.command IS 'Node, role and text of the command. A text that may contain a password is only for users who may read all tables.';
COMMENT ON COLUMN replp2p.schema_changes.state IS 'waiting, running, applied, blocked or ignored on this node, and since when.';
COMMENT ON COLUMN replp2p.schema_changes.error IS 'Why it was not applied, and what to do.';
COMMENT ON COLUMN replp2p.schema_changes.hint IS 'Why it was not applied, and what to do.';
COMMENT ON COLUMN replp2p.schema_changes.since IS 'waiting, running, applied, blocked or ignored on this node, and since when.';
COMMENT ON COLUMN replp2p.schema_changes.id IS 'Argument of skip_failed().';

COMMENT ON COLUMN replp2p.sequences.relation IS 'The sequence.';
COMMENT ON COLUMN replp2p.sequences.divided IS 'True if the nodes generate different values.';
COMMENT ON COLUMN replp2p.sequences.increment IS 'The step and the last value on this node.';
COMMENT ON COLUMN replp2p.sequences.last_value IS 'The step and the last value on this node.';
COMMENT ON COLUMN replp2p.sequences.used_percent IS 'How much of its range is used.';
COMMENT ON COLUMN replp2p.sequences.warning IS 'Says if all nodes generate the same values, or if the values will run out.';

COMMENT ON COLUMN replp2p.siblings.relation IS 'The table, the key, and the version. The version is NULL for a delete.';
COMMENT ON COLUMN replp2p.siblings.key IS 'The table, the key, and the version. The version is NULL for a delete.';
COMMENT ON COLUMN replp2p.siblings."row" IS 'The table, the key, and the version. The version is NULL for a delete.';
COMMENT ON COLUMN replp2p.siblings.origin IS 'Node, seq and stamp of the transaction that wrote it.';
COMMENT ON COLUMN replp2p.siblings.seq IS 'Node, seq and stamp of the transaction that wrote it.';
COMMENT ON COLUMN replp2p.siblings.stamp IS 'Node, seq and stamp of the transaction that wrote it.';
COMMENT ON COLUMN replp2p.siblings.is_winner IS 'True for the version that is in the table.';
COMMENT ON COLUMN replp2p.siblings.kind IS 'insert, update or delete.';

COMMENT ON COLUMN replp2p.stat_apply.pid IS 'Process id and start time of the worker, if it runs.';
COMMENT ON COLUMN replp2p.stat_apply.state IS 'The most urgent state in stat_lag, or stopped.';
COMMENT ON COLUMN replp2p.stat_apply.started_at IS 'Process id and start time of the worker, if it runs.';
COMMENT ON COLUMN replp2p.stat_apply.transactions_applied IS 'Number of applied transactions and rows, and of conflicts.';
COMMENT ON COLUMN replp2p.stat_apply.commits_applied IS 'Number of local commits that this took, and of those by parallel workers.';
COMMENT ON COLUMN replp2p.stat_apply.changes_applied IS 'Number of applied transactions and rows, and of conflicts.';
COMMENT ON COLUMN replp2p.stat_apply.parallel_commits IS 'Number of local commits that this took, and of those by parallel workers.';
COMMENT ON COLUMN replp2p.stat_apply.changes_superseded IS 'Number of updates that a later one in the same commit replaced.';
COMMENT ON COLUMN replp2p.stat_apply.changes_read_ahead IS 'Number of changes whose pages were requested in advance.';
COMMENT ON COLUMN replp2p.stat_apply.conflicts IS 'Number of applied transactions and rows, and of conflicts.';
COMMENT ON COLUMN replp2p.stat_apply.errors IS 'Number of failed attempts to apply a transaction.';
COMMENT ON COLUMN replp2p.stat_apply.restarts IS 'Number of restarts of the worker, the last error that ended it, and its time.';
COMMENT ON COLUMN replp2p.stat_apply.last_error IS 'Number of restarts of the worker, the last error that ended it, and its time.';
COMMENT ON COLUMN replp2p.stat_apply.last_error_at IS 'Number of restarts of the worker, the last error that ended it, and its time.';
COMMENT ON COLUMN replp2p.stat_apply.stats_reset IS 'Time since which the counters count.';

COMMENT ON COLUMN replp2p.stat_capture.pid IS 'Process id of the worker, if it runs.';
COMMENT ON COLUMN replp2p.stat_capture.slot_name IS 'Name of the node''s replication slot.';
COMMENT ON COLUMN replp2p.stat_capture.ready IS 'True if the slot exists and capture has started.';
COMMENT ON COLUMN replp2p.stat_capture.captured_lsn IS 'All WAL before this position is captured.';
COMMENT ON COLUMN replp2p.stat_capture.confirmed_lsn IS 'The server keeps the WAL from this position on.';
COMMENT ON COLUMN replp2p.stat_capture.seq IS 'Seq and stamp of the last captured transaction.';
COMMENT ON COLUMN replp2p.stat_capture.last_stamp IS 'Seq and stamp of the last captured transaction.';
COMMENT ON COLUMN replp2p.stat_capture.floor IS 'Greatest stamp that this node has applied or copied. Its new transactions get a greater one.';
COMMENT ON COLUMN replp2p.stat_capture.captured_transactions IS 'Number of transactions, rows, batches and uncompressed bytes written to the log.';
COMMENT ON COLUMN replp2p.stat_capture.captured_changes IS 'Number of transactions, rows, batches and uncompressed bytes written to the log.';
COMMENT ON COLUMN replp2p.stat_capture.captured_batches IS 'Number of transactions, rows, batches and uncompressed bytes written to the log.';
COMMENT ON COLUMN replp2p.stat_capture.captured_bytes IS 'Number of transactions, rows, batches and uncompressed bytes written to the log.';
COMMENT ON COLUMN replp2p.stat_capture.skipped_changes IS 'Number of changes that version 0.2 could not replicate, and has left out.';
COMMENT ON COLUMN replp2p.stat_capture.log_syncs IS 'How often the log was flushed to disk.';
COMMENT ON COLUMN replp2p.stat_capture.restarts IS 'Number of restarts of the worker, the last error that ended it, and its time.';
COMMENT ON COLUMN replp2p.stat_capture.last_error IS 'Number of restarts of the worker, the last error that ended it, and its time.';
COMMENT ON COLUMN replp2p.stat_capture.last_error_at IS 'Number of restarts of the worker, the last error that ended it, and its time.';
COMMENT ON COLUMN replp2p.stat_capture.stats_reset IS 'Time since which the counters count.';
COMMENT ON COLUMN replp2p.stat_capture.lag IS 'Age of the oldest commit that is not captured yet.';

COMMENT ON COLUMN replp2p.stat_conflicts.relation IS 'The table. NULL combines the tables after the first thousand.';
COMMENT ON COLUMN replp2p.stat_conflicts.conflict_type IS 'As in the view conflicts.';
COMMENT ON COLUMN replp2p.stat_conflicts.count IS 'Number of conflicts, and time of the last one.';
COMMENT ON COLUMN replp2p.stat_conflicts.last_detected_at IS 'Number of conflicts, and time of the last one.';
COMMENT ON COLUMN replp2p.stat_conflicts.stats_reset IS 'Time since which the counters count.';

COMMENT ON COLUMN replp2p.stat_join.phase IS 'connecting, admission, schema, data, patching or renewing (copied parts are brought up to date), indexes, completing, catching up or ready.';
COMMENT ON COLUMN replp2p.stat_join.tables_total IS 'Number of tables to copy, and of those that are copied.';
COMMENT ON COLUMN replp2p.stat_join.tables_processed IS 'Number of tables to copy, and of those that are copied.';
COMMENT ON COLUMN replp2p.stat_join.indexes_total IS 'Number of indexes to create, and of those that exist.';
COMMENT ON COLUMN replp2p.stat_join.indexes_processed IS 'Number of indexes to create, and of those that exist.';
COMMENT ON COLUMN replp2p.stat_join.bytes_total IS 'Size of the tables at the sponsor, and the bytes and rows that are copied.';
COMMENT ON COLUMN replp2p.stat_join.bytes_processed IS 'Size of the tables at the sponsor, and the bytes and rows that are copied.';
COMMENT ON COLUMN replp2p.stat_join.rows_processed IS 'Size of the tables at the sponsor, and the bytes and rows that are copied.';
COMMENT ON COLUMN replp2p.stat_join.started_at IS 'Start time of the join.';
COMMENT ON COLUMN replp2p.stat_join.waits_for IS 'What the join waits for.';
COMMENT ON COLUMN replp2p.stat_join.last_error IS 'Why the last attempt failed.';
COMMENT ON COLUMN replp2p.stat_join.donors IS 'Members from which tables are copied. The first is the sponsor.';

COMMENT ON COLUMN replp2p.stat_lag.origin IS 'Node that wrote the changes, and peer from which this node fetches them.';
COMMENT ON COLUMN replp2p.stat_lag.source IS 'Node that wrote the changes, and peer from which this node fetches them.';
COMMENT ON COLUMN replp2p.stat_lag.applied_seq IS 'Seq and stamp of the last applied transaction.';
COMMENT ON COLUMN replp2p.stat_lag.known_seq IS 'Greatest seq that any member is known to store.';
COMMENT ON COLUMN replp2p.stat_lag.lag_transactions IS 'Number and estimated size of the known transactions that are not applied here.';
COMMENT ON COLUMN replp2p.stat_lag.lag_bytes IS 'Number and estimated size of the known transactions that are not applied here.';
COMMENT ON COLUMN replp2p.stat_lag.lag IS 'Age of the oldest change that is not applied. If that has not arrived: the time for which this node has lacked changes.';
COMMENT ON COLUMN replp2p.stat_lag.last_applied_stamp IS 'Seq and stamp of the last applied transaction.';
COMMENT ON COLUMN replp2p.stat_lag.state IS 'idle, receiving (a large transaction), applying, waiting (for a transaction of another origin), held (its clock is ahead), paused, blocked (by a client''s lock), disconnected or error.';
COMMENT ON COLUMN replp2p.stat_lag.last_error IS 'Last error of applying or of the link, and its time.';
COMMENT ON COLUMN replp2p.stat_lag.last_error_at IS 'Last error of applying or of the link, and its time.';
COMMENT ON COLUMN replp2p.stat_lag.transactions_applied IS 'Number of applied transactions and rows, and of conflicts.';
COMMENT ON COLUMN replp2p.stat_lag.changes_applied IS 'Number of applied transactions and rows, and of conflicts.';
COMMENT ON COLUMN replp2p.stat_lag.conflicts IS 'Number of applied transactions and rows, and of conflicts.';
COMMENT ON COLUMN replp2p.stat_lag.stats_reset IS 'Time since which the counters count.';
COMMENT ON COLUMN replp2p.stat_lag.arrived_bytes IS 'How much of a large transaction has arrived, as long as it is incomplete.';

COMMENT ON COLUMN replp2p.stat_flow.node_name IS 'Name of the peer.';
COMMENT ON COLUMN replp2p.stat_flow.state IS 'off, ignored (not linked or not active), stalled (it does not apply), applying or limiting.';
COMMENT ON COLUMN replp2p.stat_flow.max_lag IS 'The value of replp2p.max_lag that is in effect.';
COMMENT ON COLUMN replp2p.stat_flow.expected_lag IS 'Time that the peer needs for its backlog.';
COMMENT ON COLUMN replp2p.stat_flow.delay IS 'Average wait, and the roles that wait, while the peer is limiting.';
COMMENT ON COLUMN replp2p.stat_flow.delayed_roles IS 'Average wait, and the roles that wait, while the peer is limiting.';
COMMENT ON COLUMN replp2p.stat_flow.delayed_transactions IS 'Number of delayed transactions, and the sum of their waits.';
COMMENT ON COLUMN replp2p.stat_flow.total_delay IS 'Number of delayed transactions, and the sum of their waits.';
COMMENT ON COLUMN replp2p.stat_flow.stats_reset IS 'Time since which the counters count.';
COMMENT ON COLUMN replp2p.stat_links.node_name IS 'Name of the peer.';
COMMENT ON COLUMN replp2p.stat_links.connected IS 'True if the link is up.';
COMMENT ON COLUMN replp2p.stat_links.last_contact IS 'Time of the last reply.';
COMMENT ON COLUMN replp2p.stat_links.rtt IS 'Average time between a request and its reply.';
COMMENT ON COLUMN replp2p.stat_links.bytes_received IS 'What this node has received from the peer.';
COMMENT ON COLUMN replp2p.stat_links.batches_received IS 'What this node has received from the peer.';
COMMENT ON COLUMN replp2p.stat_links.errors IS 'Number of errors of the link, the last one, and its time.';
COMMENT ON COLUMN replp2p.stat_links.last_error IS 'Number of errors of the link, the last one, and its time.';
COMMENT ON COLUMN replp2p.stat_links.undelivered IS 'How often the peer did not deliver transactions that it claims to store.';
COMMENT ON COLUMN replp2p.stat_links.connect_failed_at IS 'Time of the last failed connection attempt.';
COMMENT ON COLUMN replp2p.stat_links.cut IS 'True if replp2p.unreachable_peers names the peer.';
COMMENT ON COLUMN replp2p.stat_links.stats_reset IS 'Time since which the counters count.';
COMMENT ON COLUMN replp2p.stat_links.last_error_at IS 'Number of errors of the link, the last one, and its time.';

COMMENT ON COLUMN replp2p.stat_log.origin IS 'Node that wrote the changes.';
COMMENT ON COLUMN replp2p.stat_log.oldest_seq IS 'First transaction in the log.';
COMMENT ON COLUMN replp2p.stat_log.stored_seq IS 'Last transaction that is flushed in the log, or that the WAL can reproduce.';
COMMENT ON COLUMN replp2p.stat_log.durable_seq IS 'Last transaction that is flushed in the log itself.';
COMMENT ON COLUMN replp2p.stat_log.stable_seq IS 'Last transaction that all members have applied.';
COMMENT ON COLUMN replp2p.stat_log.log_bytes IS 'Size of the log, and of the part that is kept only for replp2p.keep_logs.';
COMMENT ON COLUMN replp2p.stat_log.held_by IS 'The member that has acknowledged the least, for which the log is kept.';
COMMENT ON COLUMN replp2p.stat_log.held_transactions IS 'Number of transactions that this member has not acknowledged, and age of the oldest.';
COMMENT ON COLUMN replp2p.stat_log.held_for IS 'Number of transactions that this member has not acknowledged, and age of the oldest.';
COMMENT ON COLUMN replp2p.stat_log.kept_bytes IS 'Size of the log, and of the part that is kept only for replp2p.keep_logs.';

COMMENT ON COLUMN replp2p.stat_members.node_name IS 'Name and unique id of the node.';
COMMENT ON COLUMN replp2p.stat_members.node_id IS 'Name and unique id of the node.';
COMMENT ON COLUMN replp2p.stat_members.state IS 'joining, syncing (it catches up after its copy), active, detected (it has lost its state), unreachable, leaving, left or evicted.';
COMMENT ON COLUMN replp2p.stat_members.self IS 'True for the node that you ask.';
COMMENT ON COLUMN replp2p.stat_members.epoch IS 'Part of the identity of the node. It is 1 in this release.';
COMMENT ON COLUMN replp2p.stat_members.dsn IS 'Connection string by which this node reaches the member.';
COMMENT ON COLUMN replp2p.stat_members.phase IS 'What the member last said about itself, such as joining, active or leaving.';
COMMENT ON COLUMN replp2p.stat_members.last_seen IS 'Time at which this node last heard from it, directly or through a peer.';
COMMENT ON COLUMN replp2p.stat_members.rtt IS 'Average time between a request and its reply.';
COMMENT ON COLUMN replp2p.stat_members.clock_offset IS 'Its clock minus the clock of this node.';
COMMENT ON COLUMN replp2p.stat_members.admitted_at IS 'Time at which it was admitted to the group.';
COMMENT ON COLUMN replp2p.stat_members.left_seq IS 'The last transaction of a former member that counts, when that is known.';
COMMENT ON COLUMN replp2p.stat_members.protocol IS 'Newest protocol version that it can use.';
COMMENT ON COLUMN replp2p.stat_members.role IS 'peer, read_only or relay.';
COMMENT ON COLUMN replp2p.stat_members.location IS 'Its settings replp2p.location and replp2p.leader_priority.';
COMMENT ON COLUMN replp2p.stat_members.state_since IS 'Time since which it is in this state, as far as this node knows.';
COMMENT ON COLUMN replp2p.stat_members.leader IS 'Whether it leads, and whether it counts for a majority. NULL if the leader is switched off.';
COMMENT ON COLUMN replp2p.stat_members.voter IS 'Whether it leads, and whether it counts for a majority. NULL if the leader is switched off.';
COMMENT ON COLUMN replp2p.stat_members.term IS 'Number of the last election or change of the voters.';
COMMENT ON COLUMN replp2p.stat_members.leader_priority IS 'Its settings replp2p.location and replp2p.leader_priority.';
COMMENT ON COLUMN replp2p.stat_members.unreachable_from IS 'Up to four members that cannot reach it.';
COMMENT ON COLUMN replp2p.stat_members.lag_transactions IS 'Transactions of other members that it has not acknowledged.';

COMMENT ON COLUMN replp2p.stat_server.requests_served IS 'Number of requests, and size of the replies.';
COMMENT ON COLUMN replp2p.stat_server.bytes_sent IS 'Number of requests, and size of the replies.';
COMMENT ON COLUMN replp2p.stat_server.refused_strangers IS 'Requests that came from no member of this group.';
COMMENT ON COLUMN replp2p.stat_server.refused_messages IS 'Messages that were malformed, forged or repeated, or had no common protocol version.';
COMMENT ON COLUMN replp2p.stat_server.refused_batches IS 'Fetched batches that were invalid, not requested, or of a newer protocol version.';
COMMENT ON COLUMN replp2p.stat_server.stats_reset IS 'Time since which the counters count.';

COMMENT ON COLUMN replp2p.stat_repair.relation IS 'The table, and the node whose rows it gets.';
COMMENT ON COLUMN replp2p.stat_repair.from_node IS 'The table, and the node whose rows it gets.';
COMMENT ON COLUMN replp2p.stat_repair.state IS 'running, complete or failed, and why it has failed.';
COMMENT ON COLUMN replp2p.stat_repair.started_at IS 'Times of its start and its end.';
COMMENT ON COLUMN replp2p.stat_repair.ended_at IS 'Times of its start and its end.';
COMMENT ON COLUMN replp2p.stat_repair.rows_written IS 'Number of rows that were written or deleted here.';
COMMENT ON COLUMN replp2p.stat_repair.bytes_received IS 'Size of the rows that the other node has sent.';
COMMENT ON COLUMN replp2p.stat_repair.rows_left IS 'Number of rows that were still different at the last comparison.';
COMMENT ON COLUMN replp2p.stat_repair.error IS 'running, complete or failed, and why it has failed.';

COMMENT ON COLUMN replp2p.stat_verify.relation IS 'The table.';
COMMENT ON COLUMN replp2p.stat_verify.verified_at IS 'End of the last complete comparison, number of rows here, and number of keys that differed.';
COMMENT ON COLUMN replp2p.stat_verify."rows" IS 'End of the last complete comparison, number of rows here, and number of keys that differed.';
COMMENT ON COLUMN replp2p.stat_verify.differences IS 'End of the last complete comparison, number of rows here, and number of keys that differed.';
COMMENT ON COLUMN replp2p.stat_verify.state IS 'running, interrupted (the next call continues), or NULL.';
COMMENT ON COLUMN replp2p.stat_verify.started_at IS 'Start and progress of a running or interrupted comparison.';
COMMENT ON COLUMN replp2p.stat_verify.rows_compared IS 'Start and progress of a running or interrupted comparison.';

COMMENT ON COLUMN replp2p.tables.relation IS 'The table, and whether its changes are replicated.';
COMMENT ON COLUMN replp2p.tables.replicated IS 'The table, and whether its changes are replicated.';
COMMENT ON COLUMN replp2p.tables.identity IS 'How other nodes find a row: primary key, the name of an index, or none.';
COMMENT ON COLUMN replp2p.tables.warning IS 'Why the table is not replicated, or only in part, and what to do.';
COMMENT ON COLUMN replp2p.tables.handler IS 'The conflict handler, and the function of handler custom.';
COMMENT ON COLUMN replp2p.tables.handler_function IS 'The conflict handler, and the function of handler custom.';
COMMENT ON COLUMN replp2p.tables.merges IS 'Columns with a merge, and which one: {"stock": "counter"}.';

--
-- Feeds (src/pg/feeds)
--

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

CREATE FUNCTION replp2p.receive_table(partner name, relation regclass, filter jsonb DEFAULT NULL, columns text[] DEFAULT NULL,
	deletes boolean DEFAULT true, replace boolean DEFAULT false) RETURNS void
LANGUAGE C AS 'MODULE_PATHNAME', 'rp_receive_table';
COMMENT ON FUNCTION replp2p.receive_table(name, regclass, jsonb, text[], boolean, boolean) IS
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
COMMENT ON COLUMN replp2p.feeds.columns IS 'Which columns are sent or written; null for all.';
COMMENT ON COLUMN replp2p.feeds.state IS 'current, starting, comparing, not sent (by the partner), not received (by the partner), late, failing, broken (by a schema change or a long lock), stopped, or elsewhere (this node cannot tell, for example while a member runs release 0.2.0).';
COMMENT ON COLUMN replp2p.feeds.lag IS 'Time since the last complete round on any member. If none is known, time since the rounds are missed.';
COMMENT ON COLUMN replp2p.feeds.missing_columns IS 'Columns that the partner sends, and the table lacks.';
COMMENT ON COLUMN replp2p.feeds.error_message IS 'Why the last round has failed, or the feed is broken.';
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
COMMENT ON COLUMN replp2p.waiting_rows.reason IS 'duplicate, filter, referenced, no partition, unsettled (displaced, being merged or too large at the sender), or unfit: with the cause and the remedy. It quotes no value; the server log has the whole error.';
COMMENT ON COLUMN replp2p.waiting_rows.since IS 'Since when it waits.';

--
-- Rights: other roles have only those that are listed here, whatever ALTER DEFAULT PRIVILEGES has given them.
--

DO $$
BEGIN
	EXECUTE format('REVOKE ALL ON SCHEMA replp2p FROM %1$s;'
				   ' REVOKE ALL ON ALL TABLES IN SCHEMA replp2p FROM %1$s;'
				   ' REVOKE ALL ON ALL SEQUENCES IN SCHEMA replp2p FROM %1$s;'
				   ' REVOKE ALL ON ALL ROUTINES IN SCHEMA replp2p FROM %1$s',
				   (SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))
					FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee
					WHERE rolname <> current_user));
END
$$;
GRANT USAGE ON SCHEMA replp2p TO PUBLIC;

-- Members of pg_write_all_data have rights on all tables. With a row in schema_log, they could run any command as a
-- superuser on the other nodes. Without a policy, they see no rows, and can add none.
ALTER TABLE replp2p.local_node ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.membership ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.members ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.invites ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.join_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.join_pieces ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.join_steps ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.join_objects ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.join_altered ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.join_commands ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.excluded_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.handler_changes ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.table_handlers ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.schema_log ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.forgotten_seqs ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.closed_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_closures ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.turns ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.skipped_commands ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.table_changes ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.relaxed_constraints ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.conflict_history ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.failed_transactions ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.schema_states ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.skipped_changes ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.failed_triggers ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sibling_rows ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.displaced_rows ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.displacing_rows ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.chosen_keys ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.truncated_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.void_steps ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.included_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.doubted_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.owed_values ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.led_sequences ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sequence_reports ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sequence_marks ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_notifications ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_sequence_marks ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_values ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.verified_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.exemptions ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_exemptions ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.violated_keys ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.aside_tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.rejoining ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.sent_mark ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.local_objects ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.void_rows ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.outdated_rows ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.former_node ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.awaited_members ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.removed_node ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.applied_vector ENABLE ROW LEVEL SECURITY;
ALTER TABLE replp2p.leader_mode ENABLE ROW LEVEL SECURITY;

-- Every user may call these. They reveal no data, or check the rights of their caller.
GRANT EXECUTE ON FUNCTION
	replp2p.node_fingerprint(),
	replp2p.group_fingerprint(),
	replp2p.get_protocol_versions(),
	replp2p.get_table_handlers(),
	replp2p.get_dumped_settings(),
	replp2p.get_sequences(),
	replp2p.get_placements(),
	replp2p.set_sequence(regclass, bigint, boolean),
	replp2p.get_sequence_limit(oid, bigint),
	replp2p.send_notification(text, text),
	replp2p.advisory_call(bigint, oid, boolean),
	replp2p.advisory_call(integer, integer, oid, boolean),
	replp2p.try_advisory_call(bigint, oid, boolean),
	replp2p.try_advisory_call(integer, integer, oid, boolean),
	replp2p.check_copied_row(),
	replp2p.next_id(),
	replp2p.current_token(),
	replp2p.wait_for_token(text, interval),
	replp2p.wait_for_replication(text, integer, interval),
	replp2p.is_ready(boolean, interval),
	replp2p.is_leader(),
	replp2p.unpack_row(bytea, integer),
	replp2p.may_see_conflicts(oid, boolean),
	replp2p.revert_conflict(bigint),
	replp2p.get_displaced_causes(),
	replp2p.get_lost_work(),
	replp2p.restore_lost_work(bigint, jsonb),
	replp2p.move_lost_work(bigint, jsonb),
	replp2p.discard_lost_work(bigint),
	replp2p.discard_displaced(regclass, jsonb),
	replp2p.fk_violations(regclass)
	TO PUBLIC;
GRANT SELECT ON replp2p.conflicts, replp2p.siblings, replp2p.displaced, replp2p.failed_changes, replp2p.tables, replp2p.sequences,
	replp2p.placements, replp2p.lost_work, replp2p.lost_work_history TO PUBLIC;
-- Any role can run pg_dump, which fails with row security. src/pg/guard/writes.c lets only superusers write.
GRANT SELECT ON replp2p.restored_settings TO PUBLIC;

GRANT EXECUTE ON FUNCTION
	replp2p.health(),
	replp2p.preflight(text),
	replp2p.get_stat_members(),
	replp2p.get_stat_lag(),
	replp2p.get_stat_capture(),
	replp2p.get_stat_apply(),
	replp2p.get_stat_links(),
	replp2p.get_stat_flow(),
	replp2p.get_stat_server(),
	replp2p.get_events(),
	replp2p.get_stat_log(),
	replp2p.get_stat_join(),
	replp2p.get_stat_conflicts(),
	replp2p.get_stat_verify(),
	replp2p.get_stat_repair(),
	replp2p.get_schema_turn()
	TO pg_monitor;
GRANT SELECT ON
	replp2p.stat_members,
	replp2p.stat_lag,
	replp2p.stat_capture,
	replp2p.stat_apply,
	replp2p.stat_links,
	replp2p.stat_flow,
	replp2p.stat_server,
	replp2p.events,
	replp2p.stat_log,
	replp2p.stat_join,
	replp2p.stat_conflicts,
	replp2p.stat_verify,
	replp2p.stat_repair,
	replp2p.schema_changes,
	replp2p.schema_turn,
	replp2p.member_names
	TO pg_monitor;
GRANT EXECUTE ON ROUTINE replp2p.feed(bytea), replp2p.guard_received_rows() TO PUBLIC;	-- they check their caller
GRANT EXECUTE ON FUNCTION replp2p.get_partners(), replp2p.get_feeds(), replp2p.get_waiting_rows() TO pg_monitor;
GRANT SELECT ON replp2p.partners, replp2p.feeds, replp2p.waiting_rows TO pg_monitor;

-- Last: fail with a clear error if the server's settings prevent replp2p from working.
SELECT replp2p.check_prerequisites();
