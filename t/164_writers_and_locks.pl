# The locks of a role without privileges do not stop replication, and the operator can deal with a row that only its
# origin can store.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => $Replp2p::UNCHECKED . "replp2p.blocker_timeout = 1s\n", schema => <<'SQL');
CREATE TABLE marker (id int PRIMARY KEY);
CREATE TABLE users (id int PRIMARY KEY, name text UNIQUE);
CREATE TABLE two (id int PRIMARY KEY, x text, y text, UNIQUE (x, y));
CREATE TABLE names (name text PRIMARY KEY);
CREATE TABLE doc (id int PRIMARY KEY, j json, r regclass, v text, x xml);
SQL
$g->ddl('CREATE ROLE nobody LOGIN; CREATE ROLE writer LOGIN; GRANT INSERT ON users, names, doc TO writer');

my $marks = 0;

# Test that a new row of a arrives on b.
sub goes_on
{
	my ($what) = @_;

	$g->sql('a', 'INSERT INTO marker VALUES (' . ++$marks . ')');
	ok($g->eventually('b', "SELECT count(*) = 1 FROM marker WHERE id = $marks"), $what);
}

# Run statements on b as a role, and return the client when it sleeps or waits for a lock.
sub waiting
{
	my ($role, @statements) = @_;
	my $client = $g->client('b', '', 'psql', '-X', '-U', $role, map { ('-c', $_) } @statements);

	$g->eventually('b', "SELECT count(*) = 1 FROM pg_stat_activity WHERE application_name = '$client->{application}' AND wait_event IN ('PgSleep', 'relation')")
	  or die "$role does not wait";
	return $client;
}

sub clients_end
{
	$g->sql('b', q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename IN ('nobody', 'writer')});
	$_->{handle}->finish foreach @_;
	$g->sync;
}

#
# Locks
#

my $sleep = 'SELECT pg_sleep(1000)';
my $password = q{SELECT rolpassword FROM pg_authid WHERE rolname = 'nobody'};
my $holder = waiting('nobody', 'BEGIN', q{ALTER ROLE nobody PASSWORD 'b'}, $sleep);

$g->sql_as('nobody', 'a', q{ALTER ROLE nobody PASSWORD 'a'});
goes_on('rows do not wait for the command of a role that owns nothing, if it cannot get a lock');
clients_end($holder);
ok($g->eventually('b', $password, $g->sql('a', $password)), 'the command runs when the lock is free');

unlike($g->sql_as('nobody', 'a', <<'SQL'), qr/ERROR/, 'fk_violations() stores nothing about temporary tables');
CREATE TEMP TABLE p (i int PRIMARY KEY); CREATE TEMP TABLE c AS SELECT 1 AS i;
ALTER TABLE c ADD FOREIGN KEY (i) REFERENCES p NOT VALID;
BEGIN; SELECT replp2p.fk_violations('c');
DO $$BEGIN ASSERT pg_stat_get_xact_tuples_inserted('replp2p.violated_keys'::regclass) = 0; END$$;
SQL

#
# Values that fit into an index with only one of the compression methods
#

my $has_lz4 = $g->sql('a', q{SELECT 'lz4' = ANY (enumvals) FROM pg_settings WHERE name = 'default_toast_compression'}) eq 't';

# pglz finds the repetitions of three bytes in the second value, and lz4 needs four.
my $for_lz4 = q{repeat('a', 400000)};
my $for_pglz = q{(SELECT string_agg('xyz' || left(encode(sha256(i::text::bytea), 'base64'), 2), '') FROM generate_series(1, 770) i)};

SKIP:
{
	skip 'the server lacks lz4', 4 unless $has_lz4;
	$g->set('b', 'default_toast_compression', 'pglz');
	is($g->sql_as('writer', 'a', <<"SQL"), "\n", 'the origin stores long values in an index');
SET default_toast_compression = lz4;
INSERT INTO users VALUES (1, $for_lz4);
INSERT INTO names SELECT $for_lz4 || i FROM generate_series(1, 10) i;
SQL
	goes_on('so does a node with another default_toast_compression');
	$g->set('b', 'default_toast_compression', 'lz4');
	$g->sql('a', "SET default_toast_compression = pglz; INSERT INTO users VALUES (2, $for_pglz)");
	goes_on('also the other way round');
	$g->sql('a', "SET default_toast_compression = pglz; INSERT INTO two SELECT 1, left(v, 1925), right(v, 1925) FROM $for_pglz s (v)");
	goes_on('also two shorter values in one index entry');
	$g->set('b', 'default_toast_compression', 'pglz');
	$g->change_alone('b', 'users', 'DELETE FROM users');
	$g->sql('b', q{SELECT replp2p.sync_table('users', from_node => 'a')});
	$g->sql('b', 'REINDEX TABLE users');
}
$g->same($_, 'after a repair') foreach 'users', 'names';

#
# Values that the input function of their type rejects
#

my $failed = 'FROM replp2p.failed_changes';
my $temporary = $g->node('a')->background_psql('postgres');
my %rejected = (
	'invalid text' => sub {
		local $ENV{PGOPTIONS} = "-c app.x=\xff";
		$g->sql_as('writer', 'a', q{INSERT INTO doc (id, v) VALUES (1, current_setting('app.x'))});
	},
	'deep json' => sub {
		$g->sql_as('writer', 'a', q{DO $$DECLARE j json := '1'; BEGIN FOR i IN 1 .. 30000 LOOP j := json_build_array(j); END LOOP; INSERT INTO doc (id, j) VALUES (2, j); END$$});
	},
	'invalid xml' => sub { $g->sql_as('writer', 'a', 'INSERT INTO doc (id, x) VALUES (3, xmlelement(name a, chr(1)))') },
	'a temporary table' => sub { $temporary->query_safe(q{CREATE TEMP TABLE mine (); INSERT INTO doc (id, r) VALUES (4, 'mine')}) });

foreach my $what (sort keys %rejected)
{
	$rejected{$what}->();
	ok($g->eventually('b', "SELECT count(*) = 1 $failed WHERE relation::text LIKE '%doc'"), "$what: failed_changes names the table");
	ok($g->wait_until(sub { $g->findings('b', 'apply') =~ /"a" cannot be applied/ }), "$what: health() reports it");
	$g->sql('b', "SELECT replp2p.skip_failed(id) $failed");
	goes_on("$what: it can be skipped");
}

$g->sql('b', q{SELECT replp2p.set_aside('doc')});
$g->sql('a', 'INSERT INTO doc (id, j) SELECT 5, j FROM doc WHERE id = 2');
$g->sql('a', 'INSERT INTO doc (id, x) SELECT 6, x FROM doc WHERE id = 3');
goes_on('set_aside() lets the other tables go on');
$temporary->quit;

$g->sql('a', 'DELETE FROM doc WHERE v IS NOT NULL OR x IS NOT NULL');
$g->add_cluster('c', conf => "default_toast_compression = pglz\n");
$g->sql('c', sprintf(q{SELECT replp2p.join_group('c', '%s', '%s')}, $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()')));
my $error = $g->sql_as('postgres', 'c', "SELECT replp2p.wait_for_ready('$PostgreSQL::Test::Utils::timeout_default s')");

like($error, qr/could not copy table "public.doc": stack depth/, 'a join names the table');
unlike($error, qr/in time/, 'and does not wait for the timeout');
$g->sql('a', 'DELETE FROM doc WHERE j IS NOT NULL');
$g->ready('c');
is($g->sql('c', 'SELECT id, r::oid FROM doc'), $g->sql('a', 'SELECT id, r::oid FROM doc'), 'without these rows, it succeeds');
is($g->digest('c', $_), $g->digest('a', $_), "it builds the indexes of $_") foreach 'users', 'names';

done_testing();
