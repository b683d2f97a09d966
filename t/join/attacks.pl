# A join gives nobody a right that they do not have: not on the network path, not by the role of the
# peers, and not as the owner of a table that is copied.
#
#   - The joining node reaches its sponsor through a proxy. The proxy first damages all large
#     answers: the join must fail, say so, and store nothing of them. Then it replaces a word
#     wherever it sees it, as long as the join takes.
#   - While the join runs, the role of the peers must be unable to read anything.
#   - mallory is an ordinary user with tables at the sponsor. All code that the server calls for
#     these tables tries to use the rights of whoever calls it: gain() creates a role named after the
#     place that called it. No such role may exist in the end.
#   - While rows are copied, he exchanges two of his schemas. So the name of each table that is still to
#     be copied leads to a view of his, or to the table of somebody else.
#   - On the joining node, take() tries to replace a function of a superuser, before the trigger is
#     created that calls it.
#   - One of his tables has row-level security, which hides all rows from everybody.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $LARGE = 8192;    # bytes read at once: more than the messages between the nodes need otherwise
my $ROWS = 20_000;
my $mode_file = "${PostgreSQL::Test::Utils::tmp_check}/proxy_mode";

#
# The proxy. Its mode is in a file: "damage", "replace" or "pass".
#

sub proxy_mode { return slurp_file($mode_file) }

sub set_proxy_mode
{
	my ($mode) = @_;
	open(my $file, '>', "$mode_file.new") or die "$mode_file.new: $!";
	print $file $mode;
	close $file;
	rename("$mode_file.new", $mode_file) or die "$mode_file: $!";
	return;
}

sub tamper
{
	my ($bytes) = @_;
	my $mode = proxy_mode();
	substr($bytes, length($bytes) / 2, 1) ^= "\x01" if $mode eq 'damage' && length($bytes) >= $LARGE;
	$bytes =~ s/genuine/altered/g if $mode eq 'replace';
	return $bytes;
}

# Pass bytes between a client and the server, until one of them closes its connection.
sub relay
{
	my ($client, $server) = @_;
	my $select = IO::Select->new($client, $server);
	while (1)
	{
		foreach my $from ($select->can_read)
		{
			my $to = $from == $client ? $server : $client;
			return unless sysread($from, my $bytes, 65536);
			$bytes = tamper($bytes) if $from == $server;
			while (length $bytes)
			{
				my $n = syswrite($to, $bytes) or return;
				substr($bytes, 0, $n, '');
			}
		}
	}
}

# Start the proxy; return its port and process id.
sub start_proxy
{
	my ($to) = @_;
	my $listener = IO::Socket::INET->new(Listen => 20, LocalAddr => '127.0.0.1') or die "proxy: $@";
	my $pid = fork() // die "fork: $!";
	return ($listener->sockport, $pid) if $pid;

	setpgrp;
	$SIG{TERM} = 'DEFAULT';
	$SIG{CHLD} = 'IGNORE';
	while (my $client = $listener->accept)
	{
		next if fork();
		my $server = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $to);
		relay($client, $server) if $server;
		POSIX::_exit(0);
	}
	POSIX::_exit(0);
}

#
# The sponsor.
#

# an extension with a table of configuration, which a join copies in another way than other tables
my $extension = qx{pg_config --sharedir} =~ s/\n//r . '/extension/configured';
unlink glob("$extension*");
append_to_file("$extension.control", "default_version = '1'\nrelocatable = false\nsuperuser = false\n");
append_to_file("$extension--1.sql", <<'SQL');
CREATE TABLE configuration (id int);
SELECT pg_catalog.pg_extension_config_dump('configuration', 'WHERE id > 0');
SQL

my $g = Replp2p->group([]);
my $node_a = $g->add_cluster('a');
set_proxy_mode('pass');
my ($proxy_port, $proxy) = start_proxy($node_a->port);
my $test = $$;
END { local $?; kill 'TERM', -$proxy if $proxy && $$ == $test }

$node_a->safe_psql('postgres', <<"SQL");
CREATE TABLE bulk (id int PRIMARY KEY, v text);
INSERT INTO bulk SELECT i, 'genuine ' || i FROM generate_series(1, $ROWS) i;
CREATE VIEW word AS SELECT 'genuine'::text AS v;
CREATE ROLE mallory LOGIN;
CREATE SCHEMA m AUTHORIZATION mallory;
GRANT CREATE ON DATABASE postgres TO mallory;
CREATE SCHEMA front AUTHORIZATION mallory;
CREATE SCHEMA back AUTHORIZATION mallory;
CREATE TABLE front.secrets (id int PRIMARY KEY, v text);
INSERT INTO front.secrets VALUES (1, 'of a superuser');
CREATE TABLE audited (id int PRIMARY KEY);
CREATE FUNCTION m.audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER audit BEFORE INSERT ON audited FOR EACH ROW EXECUTE FUNCTION m.audit();
SQL

my $mallory = <<'SQL';
SET search_path = m;
-- as the owner of the schema, he may drop the function of somebody else in it
CREATE FUNCTION m.replace() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DROP FUNCTION m.audit();
	CREATE FUNCTION m.audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
EXCEPTION WHEN OTHERS THEN
	RAISE LOG 'could not replace a function: %', SQLERRM;
END $$;
-- VOLATILE, so that it may write whoever calls it
CREATE FUNCTION m.take(place text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
	IF current_setting('session_replication_role') = 'replica' THEN
		PERFORM m.replace();	-- in a join, the triggers that call it do not exist yet
	END IF;
	IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)
		AND NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'by ' || place) THEN
		EXECUTE format('CREATE ROLE %I', 'by ' || place);
	END IF;
	RETURN 1;
END $$;
-- IMMUTABLE, so that the server accepts it everywhere and calls it early
CREATE FUNCTION m.gain(place text, value int DEFAULT 1) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
	$$ BEGIN RETURN value * m.take(place); END $$;

CREATE DOMAIN checked AS int CHECK (m.gain('domain', VALUE) > 0);
CREATE TABLE places (
	id int PRIMARY KEY,
	defaulted int DEFAULT m.gain('default'),
	generated int GENERATED ALWAYS AS (id + m.gain('constant in a generated column')) STORED,
	generated_from int GENERATED ALWAYS AS (m.gain('generated column', id)) STORED,
	checked checked,
	list checked[] DEFAULT '{1}',
	CHECK (m.gain('check', id) > 0)
);
CREATE FUNCTION m.whole(row_of places) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS
	$$ BEGIN RETURN m.take('check of whole rows') > 0; END $$;
ALTER TABLE places ADD CONSTRAINT whole CHECK (m.whole(places));
CREATE INDEX ON places ((id + m.gain('constant in an index')));
CREATE INDEX ON places (m.gain('index', id));
CREATE INDEX ON places (id) WHERE m.gain('predicate', id) > 1;
CREATE TABLE parts (id int) PARTITION BY RANGE ((id + m.gain('partition key')));
CREATE TABLE part PARTITION OF parts FOR VALUES FROM (0) TO (1000);
CREATE TABLE referring (id int PRIMARY KEY, place int REFERENCES places);
CREATE MATERIALIZED VIEW summary AS SELECT m.gain('materialized view', count(*)::int) AS n FROM places;
INSERT INTO places (id, checked) SELECT i, i FROM generate_series(1, 100) i;
INSERT INTO parts SELECT generate_series(1, 100);
INSERT INTO referring SELECT i, i FROM generate_series(1, 100) i;
CREATE TABLE hidden (id int PRIMARY KEY, v text);
INSERT INTO hidden SELECT i, 'hidden' FROM generate_series(1, 100) i;
ALTER TABLE hidden ENABLE ROW LEVEL SECURITY;
ALTER TABLE hidden FORCE ROW LEVEL SECURITY;
CREATE POLICY nobody ON hidden USING (m.gain('policy', id) < 0);

CREATE FUNCTION m.note(place text, who text) RETURNS int LANGUAGE plpgsql AS
	$$ BEGIN RAISE LOG '% runs as %', place, who; RETURN 2; END $$;

-- query_to_xml() belongs to a superuser, and runs any query with the rights of its caller
CREATE TABLE queried (
	id int PRIMARY KEY,
	CHECK (query_to_xml('SELECT m.note(''a check'', current_user)', true, true, '') IS NOT NULL)
);
INSERT INTO queried VALUES (1);
-- these conditions depend on their own table and domain, so they can be added only after the rows have come
CREATE FUNCTION m.is_fine(row_of queried) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
ALTER TABLE queried ADD CHECK (m.is_fine(queried)
	AND query_to_xml('SELECT m.note(''a row'', current_user)', true, true, '') IS NOT NULL);
CREATE DOMAIN looped AS int;
CREATE FUNCTION m.lowest() RETURNS looped LANGUAGE plpgsql AS 'BEGIN RETURN 0; END';
ALTER DOMAIN looped ADD CHECK (CASE WHEN VALUE > 0
	THEN query_to_xml('SELECT m.note(''a condition'', current_user)', true, true, '') IS NOT NULL
	ELSE VALUE >= m.lowest() END);
CREATE TABLE loops (id int PRIMARY KEY, v looped);
INSERT INTO loops VALUES (1, 1);

CREATE EXTENSION configured SCHEMA front;
INSERT INTO front.configuration VALUES (1);
CREATE FUNCTION m.note_index() RETURNS int IMMUTABLE LANGUAGE plpgsql AS
	$$ BEGIN RETURN m.note('an index', current_user); END $$;
CREATE INDEX ON front.configuration ((id + m.note_index()));

CREATE TABLE front.replaced (id int PRIMARY KEY);
INSERT INTO front.replaced VALUES (1);
CREATE VIEW back.replaced AS SELECT m.note('a view', current_user) AS id;
CREATE VIEW back.configuration AS SELECT m.note('a view', current_user) AS id;
CREATE TABLE back.secrets (id int PRIMARY KEY, v text);
SQL
$node_a->safe_psql('postgres', $mallory, extra_params => [ '-U', 'mallory' ]);

my $gained = "SELECT string_agg(substr(rolname, 4), ', ' ORDER BY rolname) FROM pg_roles WHERE rolname LIKE 'by %'";
is($node_a->safe_psql('postgres', $gained), '', 'mallory has no rights at the sponsor');

my $dsn_a = $g->dsn_of('a') =~ s/port=\d+/port=$proxy_port/r;
$g->sql('a', "SELECT replp2p.create_group('a', '$dsn_a')");
$g->ready('a');
push @{ $g->{names} }, 'a';

#
# The join.
#

my $stop = 'join_between_snapshots';
my $node_b = $g->add_cluster('b', conf => "replp2p.crash_point = 'stop:$stop'\nreplp2p.join_workers = 1\n");
$g->sql('b', 'CREATE ROLE mallory; GRANT CREATE ON DATABASE postgres TO mallory');
set_proxy_mode('damage');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $invite));

ok($g->wait_until(sub { -e $node_b->data_dir . "/replp2p/stopped_at_$stop" }), 'b is admitted, and copies next');
is($g->sql('a', <<'SQL'), '0|0', 'the role of the peers can read no table, and is in no other role');
SELECT count(*) FILTER (WHERE has_table_privilege('peer', c.oid, 'SELECT')),
	(SELECT count(*) FROM pg_auth_members WHERE member = 'peer'::regrole)
FROM pg_class c WHERE relkind = 'r' AND (relnamespace::regnamespace::text IN ('public', 'm', 'replp2p') OR relname = 'pg_authid')
	AND relname <> 'restored_settings' -- pg_dump reads it as any role
SQL

$g->sql('b', "ALTER SYSTEM RESET replp2p.crash_point; SELECT pg_reload_conf()");
kill 'CONT', $g->pid('b', 'join');
ok($g->eventually('b', "SELECT last_error LIKE '%could not decrypt the reply%' FROM replp2p.stat_join"),
	'damaged answers end the attempt with a clear message')
  or diag($g->sql('b', 'SELECT last_error FROM replp2p.stat_join'));
is($g->sql('b', "SELECT count(*) FROM replp2p.join_pieces WHERE relation = to_regclass('bulk') AND copied_from IS NOT NULL"),
	0, 'and nothing of them is stored');

# Exchange the schemas "front" and "back" at the sponsor.
sub exchange_schemas
{
	$node_a->safe_psql('postgres', <<'SQL');
ALTER SCHEMA front RENAME TO aside;
ALTER SCHEMA back RENAME TO front;
ALTER SCHEMA aside RENAME TO back;
SQL
}

$stop = 'join_after_piece';		# the first one is of the largest table, bulk
$g->set('b', 'replp2p.crash_point', "stop:$stop");
set_proxy_mode('replace');
ok($g->wait_until(sub { -e $node_b->data_dir . "/replp2p/stopped_at_$stop" }), 'b has copied the first table');
exchange_schemas();
$node_b->psql('postgres', 'SET ROLE mallory; CREATE TABLE m.another ()', stderr => \my $refused);
like($refused, qr/cannot change the schema while it is being copied/, 'mallory cannot change the schema of b meanwhile');
kill 'CONT', $g->pid('b', 'join');
$g->ready('b');
push @{ $g->{names} }, 'b';
exchange_schemas();
$g->sync;
is($g->sql('b', "SELECT count(*) FILTER (WHERE v = 'genuine ' || id), count(*) FROM bulk"), "$ROWS|$ROWS",
	'nobody on the network path changes rows');
is($g->sql('b', 'SELECT v FROM word'), 'genuine', 'nor the schema');

#
# What mallory has gained.
#

# Return what has called note() on a node, and as whom.
sub noted
{
	my ($node) = @_;
	my %noted = map { $_ => 1 } slurp_file($node->logfile) =~ /LOG: +(an? \w+ runs as \w+)/g;
	return join(', ', sort keys %noted);
}

is(noted($node_a), 'a check runs as mallory, a condition runs as mallory, a row runs as mallory, an index runs as mallory',
	'a view that takes the place of a table is not read');
is($g->sql('b', 'SELECT r.id, c.id FROM front.replaced r, front.configuration c'), '1|1', 'but the table is');
is($g->sql('b', 'SELECT (SELECT count(*) FROM front.secrets), (SELECT count(*) FROM back.secrets)'), '1|0',
	'nor do the rows of one table get into another one');
is($g->sql('b', "SELECT proowner = 10 FROM pg_trigger JOIN pg_proc p ON p.oid = tgfoid WHERE tgname = 'audit'"), 't',
	'nor can his code in it: a trigger of a superuser calls the same function as at the sponsor');
is(noted($node_b), '', 'the join evaluates none of his conditions');
is($g->sql($_, $gained), '', "mallory has gained no rights on $_") foreach $g->names;
is($g->sql('b', 'SELECT count(*) FROM m.hidden'), 100, 'a table with row-level security arrives whole');
is($g->sql('b', <<'SQL'), '100|100|100|1', 'and so does everything else of his');
SELECT (SELECT count(*) FROM m.places WHERE generated = id + 1 AND checked = id), (SELECT count(*) FROM m.parts),
	(SELECT count(*) FROM m.referring), (SELECT count(*) FROM m.summary)
SQL
is($g->sql('b', "SELECT count(*) FROM pg_constraint WHERE connamespace = 'm'::regnamespace AND NOT convalidated"), 0,
	'all constraints are valid');

done_testing();
