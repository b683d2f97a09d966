# Clients can write on a node only if its role allows that, and with replp2p.minority_writes = reject only
# while it has contact with a majority of the members.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.dead_after = 2s\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a');
CREATE TABLE own (id int PRIMARY KEY); CREATE TABLE refers (id int PRIMARY KEY REFERENCES own); CREATE MATERIALIZED VIEW m AS SELECT * FROM t;
SQL
$g->sql('c', q{SELECT replp2p.exclude_table('own')});

# Return the SQLSTATE with which a node refuses a statement, '' if it runs. The statement is rolled back.
sub state_of
{
	my ($name, $sql) = @_;
	my ($rc, $out, $err) = $g->node($name)->psql('postgres', "BEGIN; $sql; ROLLBACK", extra_params => [ '-v', 'VERBOSITY=verbose' ]);
	return $err =~ /ERROR:  (\w{5}):/ ? $1 : $rc ? $err : '';
}

sub roles { return join ' ', map { $g->sql($_, "SELECT string_agg(role, ',' ORDER BY node_name) FROM replp2p.stat_members") } @_ }

# A read-only node.
$g->sql('a', q{SELECT replp2p.set_node_role('c', 'read_only')});
ok($g->eventually($_, q{SELECT role = 'read_only' FROM replp2p.stat_members WHERE node_name = 'c'}), "$_ knows that c is read-only")
  foreach 'a', 'b', 'c';
my %refused = (
	'INSERT' => q{INSERT INTO t VALUES (99, 'c')},
	'UPDATE' => q{UPDATE t SET v = 'c'},
	'DELETE' => q{DELETE FROM t},
	'MERGE' => q{MERGE INTO t USING (SELECT 1 AS id) s ON t.id = s.id WHEN MATCHED THEN DELETE},
	'TRUNCATE' => q{TRUNCATE t},
	'TRUNCATE of a table that is not replicated' => q{TRUNCATE own CASCADE},
	'COPY' => q{COPY t FROM PROGRAM 'true'},
	'a function' => q{DO $$ BEGIN INSERT INTO t VALUES (99, 'c'); END $$},
	'CREATE TABLE' => q{CREATE TABLE u (id int)},
	'CREATE TABLE AS' => q{CREATE TABLE u AS SELECT 1 AS id},
	'ALTER TABLE' => q{ALTER TABLE t ADD w int},
	'REFRESH' => q{REFRESH MATERIALIZED VIEW m});
is(state_of('c', $refused{$_}), '25006', "$_ is refused") foreach sort keys %refused;
is(state_of('c', $_), '', "allowed: $_")
  foreach 'SELECT * FROM t FOR UPDATE', 'INSERT INTO own VALUES (1)', 'CREATE TEMP TABLE x AS SELECT * FROM t; INSERT INTO x SELECT * FROM t';
$g->node('c')->restart;
is(state_of('c', $refused{INSERT}), '25006', 'also before its workers have started again');
$g->sql('a', q{INSERT INTO t VALUES (2, 'a')});
$g->sync;
$g->same('t', 'after a write on another node');

# One node must accept writes.
$g->sql('a', q{SELECT replp2p.set_node_role('b', 'read_only')});
ok($g->eventually('a', q{SELECT role = 'read_only' FROM replp2p.stat_members WHERE node_name = 'b'}), 'b is read-only, too');
like(($g->node('a')->psql('postgres', q{SELECT replp2p.set_node_role('a', 'read_only')}))[2], qr/node "a" is the only one that accepts writes/,
	'the last writable node cannot become read-only');
$g->sql('a', q{SELECT replp2p.set_node_role('b', 'peer')});
ok($g->wait_until(sub { state_of('b', $refused{INSERT}) eq '' }), 'b accepts writes again');

# Two nodes change one role at the same time.
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', q{SELECT replp2p.set_node_role('c', 'peer')});
$g->sql('b', q{SELECT replp2p.set_node_role('c', 'read_only')});
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
ok($g->wait_until(sub { roles('a', 'b', 'c') =~ /^(\S+) \1 \1$/ }), 'all nodes agree') or diag(roles('a', 'b', 'c'));

$g->sql('c', q{SELECT replp2p.set_node_role('c', 'peer')});
ok($g->wait_until(sub { state_of('c', $refused{INSERT}) eq '' }), 'a read-only node can become a peer again');
$g->sync;

# A split group.
$g->set($_, 'replp2p.minority_writes', 'reject') foreach $g->names;
ok($g->wait_until(sub { !grep { state_of($_, $refused{INSERT}) ne '' } $g->names }), 'all accept writes while they reach one another');
$g->set('a', 'replp2p.unreachable_peers', 'b,c');
ok($g->wait_until(sub { state_of('a', $refused{INSERT}) eq '25006' }), 'a node alone refuses writes');
is(state_of('a', 'SELECT * FROM t'), '', 'it can be read');
is(state_of($_, $refused{INSERT}), '', "$_ accepts writes") foreach 'b', 'c';
like($g->sql('a', q{SELECT detail FROM replp2p.health() WHERE heard IS NULL AND status = 'CRITICAL' AND check_name = 'members'}),
	qr/contact with only 1 of 3 members/, 'health() says why');
$g->sql('b', q{INSERT INTO t VALUES (3, 'b')});
$g->set('a', 'replp2p.unreachable_peers', '');
ok($g->wait_until(sub { state_of('a', $refused{INSERT}) eq '' }), 'it accepts writes again');
$g->sync;
$g->same('t', 'after the split');

# Both others are gone for good.
$g->node($_)->stop('immediate') foreach 'b', 'c';
ok($g->wait_until(sub { state_of('a', $refused{INSERT}) eq '25006' }), 'the last node refuses writes');
$g->sql('a', "SELECT replp2p.evict_node('$_')") foreach 'b', 'c';
ok($g->wait_until(sub { state_of('a', $refused{INSERT}) eq '' }), 'it accepts them after it has evicted the others');

done_testing();
