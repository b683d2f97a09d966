# No subscription feeds a node with the rows of its own group, whichever of the two was first. Other
# subscriptions work, and health() names those that can bring a row twice. For pglogical, see t/docs/migrate.pl.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $conf = "max_wal_senders = 10\nwal_retrieve_retry_interval = 200ms\n";
my $tables = 'CREATE TABLE audit (what text); CREATE TABLE own (what text);';
my $g = Replp2p->group([ 'a', 'b' ], conf => $conf, schema => $tables);
$g->add_cluster('c', conf => $conf);
$g->sql('c', $tables);
$g->sql($_, 'CREATE PUBLICATION p FOR TABLE audit; CREATE ROLE reader LOGIN REPLICATION IN ROLE pg_read_all_data') foreach 'a', 'c';
my $refused = qr/subscription "\w+" cannot feed a node/;

sub connection { return sprintf("CONNECTION '%s'", Replp2p::dsn($g->node($_[0]), undef, 'reader')) }
sub subscription { return "CREATE SUBSCRIPTION $_[0] " . connection($_[1]) . ' PUBLICATION ' . ($_[2] // 'p WITH (copy_data = off, disable_on_error)') }
sub attempt { return $g->sql_as('postgres', @_) }
sub rows { $g->sync; return $g->sql('a', "SELECT string_agg(what, ' ' ORDER BY what) FROM audit") }
sub is_found { my ($name, $pattern, $what) = @_; ok($g->wait_until(sub { $g->findings($name, 'subscriptions') =~ $pattern }), $what) }
sub stops { return $g->eventually($_[0], 'SELECT NOT subenabled FROM pg_subscription') }

sub join_of_c
{
	return sprintf("SELECT replp2p.join_group('c', '%s', '%s', copy => 'differences')", $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()'));
}

like(attempt('b', subscription('s', 'a')), $refused, 'a subscription to a member cannot be created');
is($g->sql('a', "SELECT count(*) FROM pg_replication_slots WHERE plugin = 'pgoutput'"), 0, 'it leaves no slot');

$g->sql_all("SELECT replp2p.exclude_table('own')");
$g->sql('a', "CREATE PUBLICATION grows FOR TABLE own; INSERT INTO own VALUES ('a'); INSERT INTO audit VALUES ('a')");
$g->sql('b', subscription('s', 'a', 'grows WITH (disable_on_error)'));
ok($g->eventually('b', 'SELECT count(*) = 1 FROM own'), 'unless its tables are not replicated');
$g->sql('a', 'ALTER PUBLICATION grows ADD TABLE audit');
$g->sql('b', 'ALTER SUBSCRIPTION s REFRESH PUBLICATION');
ok(stops('b'), 'it stops when it copies a replicated table');
is(rows(), 'a', 'and has stored no row');
is_found('b', qr/"s" cannot write/, 'health() names it');
like(attempt('b', 'ALTER SUBSCRIPTION s ENABLE'), $refused, 'it cannot be enabled');
$g->sql('b', 'DROP SUBSCRIPTION s');
is($g->findings('b', 'subscriptions'), '', 'the finding ends with it');

like(attempt('a', 'CREATE PUBLICATION everything FOR ALL TABLES'), qr/WARNING.*stops their subscribers.*RENAME TO everything/s, 'FOR ALL TABLES gives a warning');
like($g->findings('a', 'subscriptions'), qr/FOR ALL TABLES/, 'also in health()');
$g->sql('c', subscription('s', 'a', 'everything WITH (copy_data = off, disable_on_error)'));
$g->sql('a', 'SELECT replp2p.create_invite()');
ok(stops('c') && $g->node('c')->log_text =~ /cannot write to the tables of replp2p/, 'no subscription writes to our tables');
$g->sql('c', 'DROP SUBSCRIPTION s');
$g->sql('a', 'DROP PUBLICATION everything');
SKIP:
{
	skip 'FOR ALL TABLES EXCEPT came with PostgreSQL 19', 1 if Replp2p->major < 19;
	my ($convert) = attempt('c', 'CREATE PUBLICATION most FOR ALL TABLES EXCEPT (TABLE own)') =~ /^(BEGIN;.*COMMIT;)/ms;

	is($g->sql('c', "$convert SELECT tablename FROM pg_publication_tables WHERE pubname = 'most'; DROP PUBLICATION most"), 'audit',
		'the commands of the hint publish no table that was excepted');
}
like(attempt('c', sprintf("BEGIN; CREATE PUBLICATION q FOR ALL TABLES; SELECT replp2p.create_group('c', '%s')", $g->dsn_of('c'))),
	qr/ERROR.*stops their subscribers/, 'create_group() refuses such a publication');
my $group = $g->sql('a', 'SELECT group_id FROM replp2p.local_node');
is($g->sql('c', "BEGIN; INSERT INTO replp2p.rejoining VALUES ('c', '', 'peer', 'g', '$group', false); SELECT replp2p.group_fingerprint(); ROLLBACK"),
	$g->sql('a', 'SELECT replp2p.group_fingerprint()'), 'a node that joins again counts as a member');

$g->sql('b', subscription('inward', 'c'));
$g->sql('c', "INSERT INTO audit VALUES ('c')");
ok($g->eventually('a', 'SELECT count(*) = 2 FROM audit'), 'a subscription to another server feeds the group');
like(attempt('b', 'ALTER SUBSCRIPTION inward ' . connection('a')), $refused, 'it cannot be pointed to a member');
my $disconnect = "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE application_name = 'replp2p subscriber'";
$g->sql('c', "$disconnect; INSERT INTO audit VALUES ('d')");
ok($g->eventually('a', 'SELECT count(*) = 3 FROM audit'), 'it survives the loss of its second connection');
$g->sql('c', "ALTER ROLE reader NOLOGIN; $disconnect; INSERT INTO audit VALUES ('e')");
ok(stops('b') && $g->node('b')->log_text =~ /could not ask the publisher/, 'it commits nothing without an answer');
$g->sql('c', 'ALTER ROLE reader LOGIN');
$g->sql('b', 'ALTER SUBSCRIPTION inward ENABLE');
ok($g->eventually('a', 'SELECT count(*) = 4 FROM audit'), 'and gets that transaction later');

SKIP:
{
	skip 'CREATE SUBSCRIPTION ... SERVER came with PostgreSQL 19', 7 if Replp2p->major < 19;
	my $create = 'CREATE SUBSCRIPTION s SERVER %s PUBLICATION p WITH (copy_data = off, disable_on_error)';

	$g->ddl(join '', 'CREATE EXTENSION postgres_fdw;', map {
		"CREATE SERVER $_ FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '@{[ $g->node($_)->port ]}', dbname 'postgres');
		CREATE USER MAPPING FOR postgres SERVER $_ OPTIONS (user 'reader');"
	} qw(a c));
	like(attempt('b', sprintf($create, 'a')), $refused, 'a subscription cannot name a member as a foreign server');
	$g->sql('b', 'DROP SUBSCRIPTION IF EXISTS s');
	$g->sql('a', sprintf($create, 'c'));
	is_found('a', qr/"s" gets tables that node "b" gets/, 'health() follows a foreign server');
	like(attempt('a', 'ALTER SUBSCRIPTION s SERVER a'), $refused, 'a subscription cannot change to such a server');
	$g->sql('a', 'ALTER SUBSCRIPTION s SERVER c; ALTER SUBSCRIPTION s DISABLE');
	$g->ddl('DROP USER MAPPING FOR postgres SERVER c');
	is_found('a', qr/^$/, 'a missing user mapping does not break health()');
	unlike(attempt('a', 'ALTER SUBSCRIPTION s SET (slot_name = NONE); DROP SUBSCRIPTION s'), qr/ERROR/, 'or other commands');
	$g->sql('c', q{SELECT pg_drop_replication_slot('s')}) if $g->eventually('c', q{SELECT NOT active FROM pg_replication_slots WHERE slot_name = 's'});

	$g->sql('a', 'ALTER PUBLICATION grows DROP TABLE audit');
	$g->sql('b', 'CREATE SUBSCRIPTION s SERVER a PUBLICATION grows WITH (copy_data = off, disable_on_error)');
	$g->sql('a', 'ALTER PUBLICATION grows ADD TABLE audit');
	$g->sql('b', 'ALTER SUBSCRIPTION s REFRESH PUBLICATION');
	ok($g->eventually('b', q{SELECT NOT subenabled FROM pg_subscription WHERE subname = 's'}), 'its worker stops before it copies a replicated table');
	is(rows(), 'a c d e', 'and has stored no row');
	$g->sql('b', 'DROP SUBSCRIPTION s');
}

$g->sql('a', subscription('second', 'c'));
is_found('a', qr/"second" gets tables that node "b" gets/, 'health() names a second subscription to the same table');
$g->sql('a', 'DROP SUBSCRIPTION second');
$g->sql('c', subscription('outward', 'a'));
$g->sql('a', subscription('back', 'c'));
is_found('a', qr/"back" gets tables that its publisher gets from node "a"/, 'and a circle');
$g->sql('a', 'DROP SUBSCRIPTION back');
like(attempt('c', join_of_c()), $refused, 'a subscriber of a member cannot join');
$g->sql('c', 'DROP SUBSCRIPTION outward');

# The join replaces the rows of c, and publishes that. pgoutput asserts that it never meets the origin of a join.
SKIP:
{
	skip 'the server has assertions', 2 if $g->sql('c', 'SHOW debug_assertions') eq 'on';
	$g->sql('c', join_of_c());
	$g->ready('c');
	$g->sql('c', "INSERT INTO audit VALUES ('f')");
	push @{ $g->{names} }, 'c';
	ok(stops('b') && $g->node('b')->log_text =~ /"inward" cannot feed.*\n.*\n.*\n.*CONTEXT/, 'a running subscription stops when its publisher joins');
	is(rows(), 'a c d e f', 'each row exists once');
}

$g->stop;
done_testing();
