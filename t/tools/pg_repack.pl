# pg_repack loses no write of any node, keeps the versions of rows, and stays on its node. It is refused
# for tables whose versions it would lose.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ledger;

Replp2p->needs_extension('pg_repack');

my $g = Replp2p->group([ 'a', 'b' ], schema => Replp2p::Ledger->schema . Replp2p->storm_schema . <<'SQL');
CREATE ROLE app;
ALTER TABLE hot OWNER TO app;
CREATE TABLE t (id int PRIMARY KEY, gone int, v text);
ALTER TABLE t DROP gone;
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
CREATE TABLE audit (id bigserial PRIMARY KEY);
CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.audit DEFAULT VALUES; END';
SQL
$g->ddl('CREATE EXTENSION pg_repack');

# Start pg_repack, which takes no connection string. It must not wait a minute for a peer's transaction.
sub repack
{
	my ($name, @options) = @_;
	return $g->client($name, '', 'sh', '-c', "exec timeout 40 pg_repack @options -d postgres -p " . $g->node($name)->port);
}

sub refusal { my ($run) = @_; return $run->{handle}->finish ? 'it has succeeded' : $run->{output} }

# Run pg_repack on a, and call a function between its copy and its swap. pg_repack waits for older transactions.
sub repack_around
{
	my ($table, $meanwhile) = @_;
	my $older = $g->node('a')->background_psql('postgres');
	$older->query_safe('BEGIN');
	my $run = repack('a', '-t', $table);
	$g->eventually('a', q{SELECT count(*) > 0 FROM pg_indexes WHERE schemaname = 'repack' AND tablename ~ '^table'}) or die refusal($run);
	$meanwhile->();
	$older->quit;
	return $run;
}

my $commands = $g->sql('b', 'SELECT count(*) FROM replp2p.schema_log');
my $ledger = Replp2p::Ledger->start(map { $_ => $g->node($_)->connstr('postgres') } $g->names);
my @load = map { $g->load($_, $g->storm_script, 50) } $g->names;
$ledger->advances;
is($g->succeeded(map { repack($_, '-t', 'ledger', '-t', 'hot') } $g->names), 2, 'pg_repack runs on both nodes, under writes on both') or die;
ok($g->halt(@load) && $ledger->advances, 'clients could write all the time');
$ledger->stop;
$ledger->kept($g, 'after pg_repack');
$g->same('hot');
is($g->sql('b', 'SELECT count(*) FROM replp2p.schema_log'), $commands, 'its commands are not sent');

# The event trigger gives the transactions of pg_repack versions of their own.
$g->ddl('CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit(); INSERT INTO t SELECT generate_series(1, 8)');
sub cross
{
	my ($first, $second) = @_;
	$g->sql('a', "UPDATE t SET v = 'earlier' WHERE id = $first");
	$g->sql('b', "UPDATE t SET v = 'later' WHERE id = $first; UPDATE t SET v = 'earlier' WHERE id = $second");
	$g->sql('a', "UPDATE t SET v = 'later' WHERE id = $second");
}
foreach my $id (0, 4)
{
	$g->sql_all('SELECT replp2p.pause_apply()');
	cross($id + 1, $id + 2);
	$g->succeeded(repack_around('t', sub { cross($id + 3, $id + 4) })) or die;
	if ($id) { $g->restart('a', 'immediate'); $g->up('a') }
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	is($g->sql($_, "SELECT count(*) FROM t WHERE v = 'later'"), $id + 4, "the later versions win on $_" . ($id ? ', after a crash' : ''))
	  foreach $g->names;
}
$g->ddl('DROP EVENT TRIGGER audit');

my $run = repack_around('counted', sub {
	is($g->sql('b', 'SELECT * FROM replp2p.verify()'), '', 'the objects of pg_repack are no difference between the nodes');
	$g->sql('a', "SELECT replp2p.set_column_merge('counted', 'n', 'max')");
	$g->add_cluster('c');
	$g->sql('c', sprintf("SELECT replp2p.join_group('c', '%s', '%s')", $g->dsn_of('c'), $g->sql('a', 'SELECT replp2p.create_invite()')));
	ok($g->eventually('c', "SELECT last_error ~ 'pg_repack' FROM replp2p.stat_join"), 'a join waits for pg_repack');
});
like(refusal($run), qr/cannot repack table "counted".*merge/s, 'a table that has got a merge meanwhile is refused');
$g->ready('c');
like(refusal(repack('a', '-t', 'counted')), qr/cannot repack table "counted".*CREATE TRIGGER/s, 'and now before anything is copied');
like(refusal(repack('a', '-t', 'replp2p.schema_log')), qr/--exclude-extension/, 'so are the tables of the extension');
is($g->succeeded(repack('a', '--only-indexes', '-t', 't')), 1, 'indexes can be repacked');

# what a killed pg_repack leaves behind
$g->sql('a', "SELECT create_pktype, create_log, create_trigger, enable_trigger FROM repack.tables WHERE relname = 'public.t' \\gexec");
$g->ddl_alone('a', "ALTER TABLE repack.log_@{[ $g->sql('a', q{SELECT 't'::regclass::oid}) ]} ADD CHECK (false)");
$g->sql('b', 'DELETE FROM t');
ok($g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.failed_changes'), 'no change is applied without the trigger of pg_repack');
$g->sql('a', "SELECT repack.repack_drop('t'::regclass, 4)");
$g->sync;
$g->set($_, 'replp2p.dead_after', 1) foreach qw(a b c);
$g->lose_slot('a', "SELECT create_pktype, create_log, create_trigger, enable_trigger FROM repack.tables WHERE relname = 'public.t' \\gexec");
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'a node that joins again removes them itself');
ok($g->eventually($_, "SELECT count(*) = 0 FROM pg_class WHERE relname ~ '^(log|table|pk|index)_[0-9]'"), "nothing is left on $_") foreach qw(a b c);
is($g->findings('a', $_), '', "health() finds nothing about $_") foreach qw(tables triggers schema equality);

done_testing();
