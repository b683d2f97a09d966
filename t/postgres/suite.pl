# PostgreSQL's own regression and isolation tests run on one node of a group: "make check-postgres".
#
# After each test
#   - the other node has applied everything without any help, and has the same schema and the same rows;
#   - the output is that of a plain server.
# The files other_output and other_node name the tests for which that is not so, each with its reason.
# At the end, a third node joins and is compared, also by verify().
#
# So that one fault does not fail all later tests, a change that stops the other node is skipped there, and each
# difference counts for the test after which it is first seen.
#
#   RP_SUITE           regress or isolation
#   RP_SUITE_LEADER    if set, that node is the leader, and a relay is the third voter
#   RP_SERVER_SOURCE   the sources of the server in PATH. The output counts only with the same minor version
#   RP_SUITE_TESTS     names of tests: run only these. Most regression tests need test_setup
use strict;
use warnings;
use File::Basename qw(dirname);
use File::Spec::Functions qw(rel2abs);
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $source = $ENV{RP_SERVER_SOURCE} or BAIL_OUT('RP_SERVER_SOURCE is not set: use "make check-postgres"');
my $work = rel2abs("$PostgreSQL::Test::Utils::tmp_check/suite");
my $suite = $ENV{RP_SUITE};
my $has_leader = $ENV{RP_SUITE_LEADER};
my %other_output = slurp_file(dirname(__FILE__) . '/other_output') =~ m{^$suite/([\w.-]+) +(.+)$}mg;
delete @other_output{ grep { $other_output{$_} =~ /^A sequence gives/ } keys %other_output } if $has_leader;
my %other_node = slurp_file(dirname(__FILE__) . '/other_node') =~ m{^$suite/([\w.-]+) +(.+)$}mg;
my ($version) = slurp_file("$source/configure") =~ /^PACKAGE_VERSION='(.*)'/m;
my $output_counts = `postgres -V` =~ / \Q$version\E\s/;
my %wanted = map { $_ => 1 } split ' ', $ENV{RP_SUITE_TESTS} // '';
my %drivers = (
	regress => [ $ENV{PG_REGRESS}, 'parallel_schedule' ],
	isolation => [ dirname($ENV{PG_REGRESS}) . '/../isolation/pg_isolation_regress', 'isolation_schedule' ]);

# The tests expect this name.
$Replp2p::DB = $suite eq 'regress' ? 'regression' : 'isolation_regression';
my %options = (conf => "max_prepared_transactions = 10\nmax_connections = 100\ntimezone_abbreviations = 'Default'\n" .
	"log_line_prefix = '%m [%p] %b %e '\n" . ($has_leader ? "synchronous_standby_names = 'replp2p'\n" : ''));
my $g = Replp2p->group([ 'a', 'b' ], %options);

if ($has_leader)
{
	$g->add_cluster('relay', %options);
	$g->join('relay', 'a', role => 'relay');
	leader_set($g, 'a');
}

# What is known to differ, and how each table of a was when it was last compared.
my (%known, %compared);

# Build the library that the regression tests load, beside those of contrib that they need.
sub libraries_make
{
	chomp(my ($headers, $libraries) = `$ENV{PG_CONFIG} --includedir-server --pkglibdir`);

	mkdir $work;
	system_or_bail('cc', '-shared', '-fPIC', '-w', "-I$headers", '-o', "$work/regress.so", "$source/src/test/regress/regress.c");
	symlink("$libraries/$_.so", "$work/$_.so") foreach qw(autoinc refint);
}

# Run a test on a, and return whether it has the expected output.
sub output_is_plain
{
	my ($test) = @_;
	my $node = $g->node('a');

	mkdir "$work/$test";
	local $ENV{PGISOLATIONTIMEOUT} = 30;
	# its warnings about locks would count as a bug in the server's log
	local $ENV{PGOPTIONS} = $test eq 'advisory_lock' ? '-c log_min_messages=error' : '';
	my $driver = IPC::Run::harness([ $drivers{$suite}[0], '--use-existing', '--bindir=', "--dbname=$Replp2p::DB", '--host=' . $node->host,
			'--port=' . $node->port, "--inputdir=$source/src/test/$suite", "--outputdir=$work/$test", "--dlpath=$work", $test ],
		'>', "$work/$test/log", '2>&1', IPC::Run::timeout($PostgreSQL::Test::Utils::timeout_default));
	my $is_plain = eval { local $SIG{__DIE__}; $driver->run };

	# a test that has taken another course can wait for ever for a transaction that it has prepared
	$driver->kill_kill unless defined $is_plain;
	$g->sql('a', <<'SQL');
SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE application_name ~ '^(pg_regress|isolation)/' AND state <> 'idle';
SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts \gexec
SQL
	return $is_plain || ($has_leader && defined $is_plain && only_warns($test));
}

# Return whether a test's output differs only by a leader's warnings of commands that stay on its server.
sub only_warns
{
	my ($test) = @_;
	my $file = "$work/$test/regression.diffs";
	my $diffs = -e $file ? slurp_file($file) : '';

	return $diffs =~ s/^\+WARNING: .* changes only this server.*\n(?:\+(?:DETAIL|HINT): .*\n)*//mg && $diffs !~ /^(?!---|\+\+\+)[-+]/m;
}

# Return the new lines of a test's output that no reason excuses: internal errors, deadlocks, and errors in
# statements on our tables. logged: the size of a's log before the test.
sub accidents
{
	my ($test, $logged) = @_;
	my %is_bad = map { $_ => 1 } slurp_file($g->node('a')->logfile, $logged) =~ / (?:XX000|40P01) (ERROR: .*)/g;

	return join "\n", grep { $is_bad{$_} || /SQL statement ".*\breplp2p\./ } slurp_file("$work/$test/regression.diffs") =~ /^\+(.*)/mg;
}

# Wait until a node has applied all that a has written. Skip what fails there, and return its errors.
sub failures_skip
{
	my ($name, $are_expected) = @_;
	my $token = $g->sql('a', 'SELECT replp2p.current_token()');
	my $timeout_s = $are_expected ? 0 : $PostgreSQL::Test::Utils::timeout_default / 18;	# a failure can pass
	my (@errors, %failing_since);

	$g->wait_until(sub {
		my $arrived = eval { $g->sql($name, "SELECT replp2p.wait_for_token('$token', '200 ms')"); 1 };
		my %failing = map { split /\|/, $_, 2 } split /\n/, $g->sql($name, <<'SQL');
SELECT id, left(regexp_replace(concat(error, ': ', command), '\s+', ' ', 'g'), 300) FROM (
	SELECT id, error_message, coalesce(remote_row ->> 'command', operation || ' ' || relation) FROM replp2p.failed_changes
	UNION ALL SELECT id, error, command FROM replp2p.schema_changes WHERE state = 'waiting' AND error IS NOT NULL
) f (id, error, command);
SQL
		foreach my $id (grep { time - ($failing_since{$_} //= time) > $timeout_s } keys %failing)
		{
			push @errors, $failing{$id};
			$g->sql($name, "SELECT replp2p.skip_failed('$id')");
		}
		return $arrived && $g->sql($name, q{SELECT count(*) FROM replp2p.schema_changes WHERE state NOT IN ('applied', 'ignored')}) == 0;
	}) or BAIL_OUT("$name does not catch up: " . $g->sql($name, 'TABLE replp2p.stat_lag'));
	return @errors;
}

# Return the statements of a node's schema and roles, as a set.
sub statements
{
	my ($name) = @_;
	my $roles = $g->sql($name, <<'SQL');
SELECT concat('role ', to_jsonb(r) - 'oid', ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = r.oid ORDER BY 1), ';')
FROM pg_roles r WHERE oid >= 16384
SQL
	# tablespaces, publications and subscriptions belong to one server
	my $dump = $g->schema($name, qw(--no-tablespaces --no-publications --no-subscriptions)) =~ s/^--.*//mgr;

	$dump =~ s/^    INCREMENT BY \d+$//mg;	# a join divides the sequences of unlogged tables, too
	return { map { s/\s+/ /gr => 1 } split /;$/m, "$dump\n$roles" };
}

# Return what only one of a and another node has in its schema.
sub schema_differences
{
	my ($name) = @_;
	my ($here, $there) = map { statements($_) } 'a', $name;

	return (map { "only on a:$_" } grep { !$there->{$_} } keys %$here), (map { "only on $name:$_" } grep { !$here->{$_} } keys %$there);
}

# Return the tables whose rows differ on another node. Unless all are wanted, look only at those that a has written to.
sub row_differences
{
	my ($name, $all) = @_;
	my %tables = map { split /\t/ } split /\n/, $g->sql('a', <<'SQL');
SELECT concat(relation, E'\t', c.xmin, ' ', pg_relation_size(c.oid), ' ', pg_stat_get_tuples_inserted(c.oid), ' ',
	pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid))
FROM replp2p.tables JOIN pg_class c ON c.oid = relation WHERE replicated AND relkind = 'r'
SQL
	my @written = grep { $all || ($compared{$_} // '') ne $tables{$_} } sort keys %tables;

	%compared = %tables;
	return map { "rows of $_" } grep { rows_digest('a', $_) ne rows_digest($name, $_) } @written;
}

# Return a digest of a table, or the error that prevents it.
sub rows_digest
{
	my ($name, $table) = @_;

	return eval { $g->sql($name, "SELECT count(*), sum(hashtextextended(ROW(whole.*)::text, 0)) FROM ONLY $table whole") } // "$name: $@";
}

# Test that a node is like a, apart from what was found before.
sub is_equal
{
	my ($name, $what, $all) = @_;
	my @errors = failures_skip($name, $other_node{$what});
	my @critical = split /\n/, $g->sql($name, q{SELECT detail FROM replp2p.health() WHERE status = 'CRITICAL' AND heard IS NULL});
	my @found = (@errors, grep { !$known{$_}++ } @critical, schema_differences($name), row_differences($name, $all));

	ok(!@found || $other_node{$what}, "$what: $name is equal") or note(map { substr($_, 0, 400) . "\n" } @found);
	return !@found;
}

libraries_make();
my @tests = map { split ' ' } slurp_file("$source/src/test/$suite/$drivers{$suite}[1]") =~ /^test: (.*)/mg;
my ($equal, $plain) = (0, 0);

@tests = grep { $wanted{$_} } @tests if %wanted;
foreach my $test (@tests)
{
	alarm(5 * $PostgreSQL::Test::Utils::timeout_default);
	my $logged = -s $g->node('a')->logfile;
	my $is_plain = output_is_plain($test);

	ok($is_plain || $other_output{$test}, "$test: the output of a plain server") or note("see $work/$test/regression.diffs")
	  if $output_counts;
	is(accidents($test, $logged), '', "$test: no accident") if -e "$work/$test/regression.diffs";
	$plain += !!$is_plain;
	$equal += is_equal('b', $test);
}
Replp2p::figure("of " . @tests . " tests, $equal leave the other node equal" .
	($output_counts ? ", and $plain have the output of a plain server" : ''));
is($g->sql('a', 'SELECT replp2p.is_leader()'), 't', 'a still leads') if $has_leader;
is_equal('b', 'all tables', 'all');
$g->add_cluster('c', %options);
$g->join('c', 'a');
is_equal('c', 'after a join', 'all');

# What a test of other_node has left behind was found above, too. Nodes fill materialized views at different times.
my @verified = split /\n/, $g->sql('a', <<'SQL');
SELECT DISTINCT coalesce(relation::text, key ->> 'object') FROM replp2p.verify()
WHERE NOT EXISTS (SELECT FROM pg_class WHERE oid = relation AND relkind = 'm')
SQL
my @unknown = grep { my ($name) = /(\w+)$/; !grep { /\b$name\b/ } keys %known } @verified;
is(join("\n", @unknown), '', 'verify() finds no other difference');

done_testing();
