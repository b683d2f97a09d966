# An application uses serial, bigserial and identity columns, and a sequence in a default, on all
# nodes at once, with no change of its own: while a node joins, after one has left, after one was
# evicted and replaced, and after restarts.
#   - All rows that were acknowledged are on all nodes, and there is no conflict.
#   - Commands that change sequences leave each node with values of its own.
#   - Pools of an ORM have different ids on all nodes, also on successors of former members.
#   - A node that has left gets the definitions of its users back.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my @tables = qw(by_serial by_bigserial by_identity by_default);
my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 3s\n", schema => <<'SQL');
CREATE TABLE by_serial (id serial PRIMARY KEY, node text);
CREATE TABLE by_bigserial (id bigserial PRIMARY KEY, node text);
CREATE TABLE by_identity (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, node text);
CREATE SEQUENCE free CACHE 5;
CREATE TABLE by_default (id text PRIMARY KEY DEFAULT 'no. ' || nextval('free'), node text);
INSERT INTO by_serial (node) SELECT 'before' FROM generate_series(1, 100);
CREATE SEQUENCE pooled_seq START WITH 1 INCREMENT BY 50;
CREATE TABLE pooled (id int PRIMARY KEY, node text);
SQL
my $expected = 0;
my $script = "$PostgreSQL::Test::Utils::tmp_check/insert.sql";
append_to_file($script, join('', map { "INSERT INTO $_ (node) VALUES (current_setting('port'));\n" } @tables));

# Start inserting on a node: two clients, so many transactions each.
sub load
{
	my ($name, $transactions) = @_;
	$expected += 2 * $transactions;
	return $g->pgbench($name, '-c2', "-t$transactions", "-f$script");
}

# Take pools of ids on some nodes at the same time, and use all ids, as an ORM does.
my $pooled = 0;
sub pools
{
	my ($when, @names) = @_;
	my $take = "WITH pools AS MATERIALIZED (SELECT nextval('pooled_seq') AS first FROM generate_series(1, 3))
		INSERT INTO pooled SELECT first + i, current_setting('port') FROM pools, generate_series(0, 49) i";
	$g->sql($_, $take) foreach @names;
	$pooled += 150 * @names;
	$g->sync;
	is(join(' ', $g->sql_all('SELECT count(*) FROM pooled')), join(' ', ($pooled) x $g->names), "$when: all ids of pools are different");
	return;
}

# Test that all rows are everywhere, and that no insert met another one.
sub complete
{
	my ($when) = @_;
	$g->sync;
	foreach my $table (@tables)
	{
		my $rows = $expected + ($table eq 'by_serial' ? 100 : 0);
		is(join(' ', $g->sql_all("SELECT count(*) FROM $table")), join(' ', ($rows) x $g->names), "$when: all rows of $table");
		$g->same($table);
	}
	is(join(' ', $g->sql_all('SELECT (SELECT count(*) FROM replp2p.conflicts) + (SELECT count(*) FROM replp2p.displaced)')),
		join(' ', (0) x $g->names), "$when: no conflict");
	is(join(' ', $g->sql_all("SELECT count(*) FROM replp2p.health() WHERE check_name = 'sequences' AND status <> 'OK' AND heard IS NULL")),
		join(' ', (0) x $g->names), "$when: health() has nothing to say about sequences");
}

#
# Two nodes insert while a third one joins, and then it inserts, too.
#

my @clients = (load('a', 300), load('b', 300));
$g->add_cluster('c', conf => "replp2p.dead_after = 3s\n");
$g->join('c', 'b');
push @clients, load('c', 300);
is($g->succeeded(@clients), 3, 'the clients of three nodes have inserted');
complete('after a join');
is($g->sql('c', "SELECT string_agg(DISTINCT increment::text, ' ') FROM replp2p.sequences WHERE relation <> 'pooled_seq'::regclass"), '16', 'each node uses every 16th value');

#
# Commands that change sequences.
#

my $next = sub { join(' ', map { $_ % 16 } $g->sql_all("SELECT nextval('$_[0]')")) };
my $own = $next->('by_serial_id_seq');
my %seen;
is(scalar(grep { !$seen{$_}++ } split(/ /, $own)), 3, 'each node has values of its own');
# a temporary table of another session has the same default, and cannot be read
my $session = $g->node('b')->background_psql('postgres');
$session->query_safe('CREATE TEMP TABLE scratch (LIKE by_serial INCLUDING DEFAULTS); INSERT INTO scratch SELECT * FROM by_serial');
$g->sql_all("SELECT setval('by_serial_id_seq', (SELECT max(id) + 100 FROM by_serial))");
$session->quit;
is($next->('by_serial_id_seq'), $own, 'also after setval()');
$g->ddl('ALTER SEQUENCE by_serial_id_seq RESTART WITH 100000');
is($next->('by_serial_id_seq'), $own, 'after ALTER SEQUENCE RESTART WITH');
$g->ddl('ALTER TABLE by_identity ALTER id RESTART WITH 100000');
is($next->('by_identity_id_seq'), $own, 'after ALTER TABLE ALTER RESTART');
$g->ddl('BEGIN; CREATE TABLE later (id serial PRIMARY KEY, node text); INSERT INTO later SELECT FROM generate_series(1, 30); COMMIT');
is($g->sql($_, q{SELECT max(id), nextval('later_id_seq') > 30 FROM later}), '30|t', "$_ continues after the consecutive ids of a new table")
  foreach $g->names;
my $others = $own =~ s/^\d+//r;
is($next->('later_id_seq'), "0$others", 'the others with values of its own');
$g->sql('a', 'TRUNCATE later RESTART IDENTITY');
$g->sync;
is($next->('later_id_seq'), "1$others", 'after TRUNCATE RESTART IDENTITY');

#
# Pools of an ORM keep their increment.
#

pools('after a join', $g->names);
is($g->sql('c', "SELECT increment || ' ' || divided FROM replp2p.sequences WHERE relation = 'pooled_seq'::regclass"), '50 true', 'the increment stays');
$g->sql_all("SELECT setval('pooled_seq', (SELECT max(id) FROM pooled))");
pools('after setval()', $g->names);
$g->sql('b', "ALTER SEQUENCE pooled_seq RESTART WITH 100000");
$g->sync;
pools('after RESTART WITH', $g->names);
$g->sql('c', "ALTER SEQUENCE pooled_seq INCREMENT BY 100");
$g->sync;
pools('after INCREMENT BY', $g->names);
$g->sql('a', "ALTER SEQUENCE pooled_seq INCREMENT BY 50");
$g->sync;
pools('and back', $g->names);
is(join(' ', $g->sql_all("SELECT increment FROM replp2p.sequences WHERE relation = 'pooled_seq'::regclass")), '50 50 50', 'all nodes have the increment');

# a serial column is used by an ORM from now on, and then as before
$g->sql('a', "ALTER SEQUENCE by_bigserial_id_seq INCREMENT BY 50");
$g->sync;
is($g->succeeded(map { load($_, 20) } $g->names), 3, 'a serial column becomes a pool');
$g->sync;
$g->sql('b', "ALTER SEQUENCE by_bigserial_id_seq INCREMENT BY 1");
$g->sync;
is($g->succeeded(map { load($_, 20) } $g->names), 3, 'and ordinary again');
complete('after both');

#
# One node leaves. Another one is lost, evicted, and replaced.
#

$g->sql('b', 'SELECT replp2p.leave_group()');
ok($g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node'), 'b leaves');
is($g->sql('b', "SELECT string_agg(DISTINCT seqincrement || ' ' || seqmin || ' ' || seqstart, ', ') FROM pg_sequence WHERE seqrelid >= 16384
	AND seqrelid <> 'replp2p.id_limit'::regclass"), '1 1 1, 50 1 1', 'and its sequences are as the user has defined them');
$g->sql('b', "SET replp2p.allow_lost_writes = on; INSERT INTO $_ (node) SELECT 'alone' FROM generate_series(1, 2000)") foreach qw(by_serial by_bigserial by_identity);
$g->sql('b', "SET replp2p.allow_lost_writes = on; INSERT INTO pooled SELECT nextval('pooled_seq') + 49 FROM generate_series(1, 100)");
pass('and go on after the values of all nodes');
$g->{names} = [ 'a', 'c' ];
is($g->succeeded(load('a', 100), load('c', 100)), 2, 'the others insert');

$g->sync;
$g->node('a')->stop('immediate');
$g->{names} = ['c'];
$g->sql('c', "SELECT replp2p.evict_node('a')");
# each range has ids, as if former members had used it
$g->sql('c', "INSERT INTO pooled SELECT 134217728 * i + 90000, 'former' FROM generate_series(0, 15) i");
$pooled += 16;
$g->add_cluster('d', conf => "replp2p.dead_after = 3s\n");
$g->join('d', 'c');
is($g->succeeded(load('c', 100), load('d', 100)), 2, 'and with a node that replaces a lost one');
complete('after an eviction');
ok($g->eventually('c', "SELECT count(*) = 1 FROM replp2p.membership WHERE change = 't'"),
	'the numbers of the former members are taken over')
  or diag($g->sql('c', 'SELECT change, node_name, length(numbers) FROM replp2p.membership ORDER BY made_at'));
$g->add_cluster('e', conf => "replp2p.dead_after = 3s\n");
$g->join('e', 'c');
pools('after an eviction', $g->names);
cmp_ok($g->sql($_, "SELECT nextval('pooled_seq') % 134217728"), '>', 90000, "$_ begins after the ids of a former member") foreach qw(d e);

#
# Restarts.
#

$g->node('d')->stop('immediate');
$g->node('d')->start;
$g->node('c')->restart;
$g->ready($_) foreach $g->names;
is($g->succeeded(map { load($_, 100) } $g->names), 3, 'the nodes insert after restarts');
complete('after restarts');

# a dump that is restored into a node: its sequence has the range of another one
my $dump = "$PostgreSQL::Test::Utils::tmp_check/pooled.sql";
command_ok([ 'pg_dump', '-t', 'pooled*', '-f', $dump, $g->node('c')->connstr('postgres') ], 'a dump');
$g->sql('c', "DROP TABLE pooled; DROP SEQUENCE pooled_seq");
$g->sync;
command_ok([ 'psql', '-qX', '-v', 'ON_ERROR_STOP=1', '-f', $dump, $g->node('d')->connstr('postgres') ], 'is restored');
# as the manual says: the dump's own setval() comes before the primary key, and so finds no column
$g->sql('d', "SELECT setval('pooled_seq', max(id)) FROM pooled");
$g->sync;
pools('after a restored dump', $g->names);
pools('and later', $g->names);

# next_id(): unique, ascending, also after a crash
my @before = $g->sql_all('SELECT max(replp2p.next_id()) FROM generate_series(1, 10000)');
$g->node('e')->stop('immediate');
$g->node('e')->start;
$g->ready('e');
cmp_ok($g->sql('e', 'SELECT replp2p.next_id()'), '>', $before[2], 'next_id() goes on after a crash');
my $ids = join(',', map { $g->sql($_, 'SELECT string_agg(replp2p.next_id()::text, $$,$$) FROM generate_series(1, 5000)') } $g->names);
is($g->sql('c', "SELECT count(DISTINCT i) FROM unnest('{$ids}'::bigint[]) i"), 15000, 'and differs on all nodes');

done_testing();
