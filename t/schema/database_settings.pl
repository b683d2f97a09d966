# The settings of the database reach each node, and disturb neither its workers nor the sessions of its peers.
# With a leader, health() names what is not replicated, and differs.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

# For each setting: its value in the database, and in the sessions of this test.
my %values = (
	default_transaction_read_only => [qw(on off)],
	default_transaction_isolation => [ 'serializable', 'read\ committed' ],
	default_transaction_deferrable => [qw(on off)],
	role => [qw(nobody none)],
	search_path => [qw(nowhere public)],
	client_encoding => [qw(LATIN1 SQL_ASCII)],
	(map { $_ => [qw(on off)] } qw(quote_all_identifiers exit_on_error transform_null_equals)),
	(map { $_ => [qw(off on)] } qw(row_security array_nulls)),
	(map { ("${_}_timeout" => [ 1, 0 ]) } qw(statement lock idle_session idle_in_transaction_session)));
$ENV{PGOPTIONS} = join ' ', map { "--$_=$values{$_}[1]" } keys %values;

my $g = Replp2p->group([qw(a b)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id serial PRIMARY KEY)');
my $stored = 'SELECT count(*) FROM pg_db_role_setting, unnest(setconfig) WHERE setrole = 0';

$g->ddl(join '; ', 'BEGIN; CREATE ROLE nobody ROLE postgres', (map { "ALTER DATABASE postgres SET $_ = '$values{$_}[0]'" } sort keys %values), 'COMMIT');
$_->restart foreach $g->nodes;
$g->ready($_) foreach $g->names;
$g->add_cluster('c', conf => $LEADER_CONF);
$g->join('c', 'b');
is($g->sql($_, $stored), keys %values, "$_ has the settings") foreach $g->names;

foreach my $name ($g->names)
{
	leader_set($g, $name);
	$g->sql($name, "ALTER TABLE t ADD $name int; INSERT INTO t DEFAULT VALUES");
	all_follow($g);
}
$g->sync;
$g->same('t', 'each node can lead');
is($g->findings($_, 'worker_errors'), '', "no worker of $_ has failed") foreach $g->names;
unlike($_->log_text, qr/due to [-\w ]+ timeout/, 'no session has timed out') foreach $g->nodes;
like(refusal($g, 'a', 'ALTER DATABASE postgres RESET ALL'), qr/not the leader/, 'a follower refuses the command');
unlike(refusal($g, 'a', 'ALTER DATABASE postgres RESET temp_tablespaces'), qr/ERROR/, 'unless the setting describes the node');
$g->sql('c', 'ALTER DATABASE postgres RESET ALL');
$g->sync;
is($g->sql($_, $stored), 0, "$_ has none after RESET ALL") foreach $g->names;

$g->sql('c', q{CREATE ROLE app LOGIN PASSWORD 'one'; GRANT CREATE ON DATABASE postgres TO app; ALTER DATABASE postgres SET DateStyle = German});
$g->sync;

# What health() names, the command that causes it, and the one that takes it back.
my @differences = (
	[ 'setting TimeZone of the server (Asia/Tokyo here', q{ALTER SYSTEM SET TimeZone = 'Asia/Tokyo'}, 'ALTER SYSTEM RESET TimeZone' ],
	[ 'setting work_mem of the database', map { "ALTER DATABASE postgres SET work_mem = $_" } 999, 'DEFAULT' ],
	[ 'setting app.x of all roles', map { "ALTER ROLE ALL SET app.x = $_" } 1, 'DEFAULT' ],
	[ 'setting jit of the first superuser', map { "ALTER ROLE postgres SET jit = $_" } 'on', 'DEFAULT' ],
	[ 'connection limit of the database', map { "ALTER DATABASE postgres CONNECTION LIMIT $_" } 90, -1 ],
	[ 'owner of the database', map { "ALTER DATABASE postgres OWNER TO $_" } 'pg_monitor', 'postgres' ],
	[ 'role app (LOGIN CREATEDB here', map { "ALTER ROLE app $_" } 'CREATEDB', 'NOCREATEDB' ],
	[ 'password of role app', map { "ALTER ROLE app PASSWORD '$_'" } 'two', $g->sql('c', q{SELECT passwd FROM pg_shadow WHERE usename = 'app'}) ],
	[ 'membership of role app in nobody', 'GRANT nobody TO app', 'REVOKE nobody FROM app' ],
	[ 'privileges of role app on the database (none here', 'REVOKE CREATE ON DATABASE postgres FROM app', 'GRANT CREATE ON DATABASE postgres TO app' ],
	[ 'privileges of role app on setting app.x', 'GRANT SET ON PARAMETER app.x TO app', 'REVOKE SET ON PARAMETER app.x FROM app' ],
	[ 'tablespace fast', q{SET allow_in_place_tablespaces = on; CREATE TABLESPACE fast LOCATION ''}, 'DROP TABLESPACE fast' ],
	[ 'publication p', 'CREATE PUBLICATION p', 'DROP PUBLICATION p' ]);
my @unnoticed = map { "ALTER SYSTEM SET $_" } 'DateStyle = SQL', 'work_mem = 999', 'bytea_output = hex', 'temp_tablespaces = pg_default',
  'search_path = too_long_to_compare' . ', x' x 6000;
my $warnings = q{SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'settings' AND detail ~ 'clients would notice'};
my ($found, $n) = ('', scalar @differences);

$g->ddl_alone('a', join ";\n", @unnoticed, (map { $_->[1] } @differences), 'SELECT pg_reload_conf()');
ok($g->wait_until(sub { ($found = $g->findings('a', 'settings')) =~ /leader: $n,/ }), 'health() counts what a client would notice');
like($found, qr/\Q$_->[0]/, "it names: $_->[0]") foreach @differences;
ok($g->eventually('c', $warnings), 'the leader hears of it');
$g->ddl_alone('a', join ";\n", (map { $_->[2] } @differences), 'SELECT pg_reload_conf()');
ok($g->eventually('c', $warnings, 'f'), 'the warning ends when the servers are equal');
done_testing();
