# verify(), a command about a role, and the program ask all members at once, and verify() asks for many tables in
# one request. No time is measured: the first member is held up, and the second one must be asked meanwhile.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $N = 100;
my $g = Replp2p->group([qw(a b c)], conf => "replp2p.connect_timeout = 600\n", schema => <<"SQL");
CREATE TABLE large (id int PRIMARY KEY, v char(1000));
ALTER TABLE large ALTER v SET STORAGE PLAIN;
INSERT INTO large SELECT i, i FROM generate_series(1, 4500) i;
DO \$\$ BEGIN FOR i IN 1..$N LOOP
	EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY, v int); INSERT INTO t%1\$s VALUES (1, %1\$s), (2, 0)', i);
END LOOP; END \$\$;
SQL

# Lock a table on b and c, start a client, and test that it waits on both. Then call `meanwhile`, and let it end.
sub waits_on_both
{
	my ($table, $application, $start, $meanwhile) = @_;
	my @holders = map { $g->psql($_, "BEGIN; SET LOCAL replp2p.ddl_lock = force; LOCK $table; SELECT pg_sleep(3600);\n") } qw(b c);
	my $sleeper = q{FROM pg_stat_activity WHERE wait_event = 'PgSleep'};

	$g->eventually($_, "SELECT count(*) = 1 $sleeper") or die "$_ has no lock" foreach qw(b c);
	my $client = $start->();
	ok($g->eventually($_, "SELECT count(*) > 0 FROM pg_locks JOIN pg_stat_activity USING (pid)
		WHERE NOT granted AND relation = '$table'::regclass AND application_name = '$application'"),
		"$application waits for $table on $_") foreach qw(b c);
	$meanwhile->() if $meanwhile;
	$g->sql($_, "SELECT pg_terminate_backend(pid) $sleeper") foreach qw(b c);
	$_->{handle}->finish foreach @holders;
	ok($client->{handle}->finish, '... and then succeeds');
}

sub verifying { my ($arg) = @_; return sub { $g->psql('a', "SELECT count(*) FROM replp2p.verify($arg);\n") } }

waits_on_both('large', 'replp2p verify', verifying("'large'"));
waits_on_both("t$N", 'replp2p verify', verifying(''), sub {
	is($g->sql('b', q{SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid) JOIN pg_class c ON c.oid = relation
		WHERE granted AND application_name = 'replp2p verify' AND relname ~ '^t[0-9]+$'
		AND pid IN (SELECT pid FROM pg_locks WHERE NOT granted AND relation = 't} . $N . q{'::regclass)}), 0,
		'the earlier tables of the request are not locked any more');
});
waits_on_both('replp2p.stat_members', 'replp2p program', sub {
	local $ENV{PGAPPNAME} = 'replp2p program';
	return { handle => IPC::Run::start([ 'replp2p', 'config', '-d', $g->node('a')->connstr('postgres') ], '>', \my $out) };
});

my $sent = 'SELECT bytes_sent FROM replp2p.stat_server';
my $before = $g->sql('b', $sent);
is($g->sql('a', 'SELECT count(*) FROM replp2p.verify()'), 0, 'all tables are equal');
cmp_ok($g->sql('b', $sent) - $before, '<', $N * 32768 / 2, 'b does not send the sums of each table');
is($g->sql('a', 'SELECT count(*), sum(rows) FROM replp2p.stat_verify'), ($N + 1) . '|' . (4500 + 2 * $N), 'stat_verify has each table');

$g->change_alone('b', 't1', 'UPDATE t1 SET v = 1 - v');
$g->change_alone('c', 't50', 'DELETE FROM t50');
$g->change_alone('a', "t$N", "INSERT INTO t$N VALUES (3, 3)");
is($g->sql('a', q{SELECT relation, count(*), count(row) FROM replp2p.verify() GROUP BY 1 ORDER BY 1}), "t1|6|6\nt50|6|4\nt$N|3|1",
	'tables that differ on one member are found, with the rows of all nodes');

# The server of b accepts no connection, but its links stay.
my $postmaster = (slurp_file($g->node('b')->data_dir . '/postmaster.pid') =~ /^(\d+)/)[0];
my $now = $g->sql('c', 'SELECT now()');
kill 'STOP', $postmaster;
my $creator = $g->psql('a', "CREATE ROLE clerk;\n");
my $is_asked = eval { $g->eventually('c', "SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name = 'replp2p' AND backend_start > '$now'") };
kill 'CONT', $postmaster;
ok($is_asked, 'CREATE ROLE connects to c while it waits for b');
is($g->succeeded($creator), 1, '... and then succeeds');

done_testing();
