# With a leader, sequences count as on one server, and no change of the leader repeats a value.
#
# Table drawn gets all values that were committed. It has no unique key for them, so no conflict hides a duplicate.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my %steps = (plain => 1, pool => 50, down => -1, wide => -7, cached => 1);
my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF, schema => <<'SQL');
CREATE SEQUENCE plain; CREATE SEQUENCE pool INCREMENT 50; CREATE SEQUENCE down INCREMENT -1; CREATE SEQUENCE cached CACHE 20;
CREATE SEQUENCE unused; CREATE SEQUENCE unused_pool INCREMENT 50;
CREATE TABLE drawn (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), name text, value bigint);
SQL
my @divisible = qw(plain pool down cached);

# Draw n values on a node, and return them.
sub draw
{
	my ($name, $sequence, $n) = @_;
	return split /\n/, $g->sql($name,
		"INSERT INTO drawn (name, value) SELECT '$sequence', nextval('$sequence') FROM generate_series(1, $n) RETURNING value");
}

sub all_draw
{
	foreach my $name (@_) { draw($name, $_, 40) foreach @divisible }
}

sub all_differ
{
	$g->sync;
	is($g->sql('a', 'SELECT name, value FROM drawn GROUP BY 1, 2 HAVING count(*) > 1 LIMIT 5'), '', "no value is repeated $_[0]");
}

# Test that the leader which a function returns continues soon after the values of this one.
sub continues
{
	my ($name, $what, $change) = @_;
	my %last = map { $_ => (draw($name, $_, 1100))[-1] } keys %steps;
	my $next = $change->();
	my %skipped = map { $_ => ((draw($next, $_, 1))[0] - $last{$_}) / $steps{$_} } keys %steps;

	is(join(' ', map { "$_: $skipped{$_}" } grep { $skipped{$_} !~ /^[1-9]\d*$/ || $skipped{$_} > 1024 } keys %steps), '', $what);
	return $next;
}

sub move { leader_set($g, $_[0]); all_follow($g); return $_[0] }
sub divided { return "SELECT divided FROM replp2p.sequences WHERE relation = '$_[0]'::regclass" }

all_draw(qw(a b c c));

# The followers answer the first claims while the commit of these still waits on the leader.
$g->set('b', 'replp2p.crash_point', 'stop:ids_before_commit');
my $setting = $g->psql('b', "SELECT replp2p.set_leader('b');\n");
my $helper = $g->stopped_at('b', 'ids_before_commit');
my $capture = $g->suspend('b', 'capture');
kill 'CONT', $helper;
$g->eventually('b', "SELECT wait_event = 'SyncRep' FROM pg_stat_activity WHERE pid = $helper") or die 'no wait';
kill 'STOP', $helper;
kill 'CONT', $capture;
$g->eventually('a', 'SELECT count(DISTINCT slot) = 2 FROM replp2p.sequence_reports') or die 'no reports';
kill 'CONT', $helper;
$g->succeeded($setting) or die 'no leader';
$g->eventually('b', 'SELECT bool_and(is_whole) FROM replp2p.led_sequences') or die 'the sequences stay divided';
is(join(' ', draw('b', 'unused', 3), draw('b', 'unused_pool', 2)), '1 2 3 1 51', 'the first leader begins unused sequences at 1');
all_follow($g);
$g->sql('b', <<'SQL');
CREATE SEQUENCE wide INCREMENT -7; CREATE SEQUENCE ring MAXVALUE 5 CYCLE; CREATE SEQUENCE sixteen INCREMENT 16 MINVALUE 0;
CREATE SEQUENCE back; CREATE SEQUENCE restarted; CREATE SEQUENCE limited; CREATE SEQUENCE aborted; CREATE SEQUENCE last AS int;
CREATE TABLE item (id int PRIMARY KEY GENERATED ALWAYS AS IDENTITY (START 5)); CREATE UNLOGGED TABLE scratch (id serial);
SELECT nextval(s) FROM unnest('{ring, back, restarted, limited, sixteen}'::regclass[]) s, generate_series(1, 7);
SELECT setval('back', 9000), setval('last', 2147483646);
SELECT setval('back', 3, false);
ALTER SEQUENCE restarted RESTART 4; ALTER SEQUENCE limited MAXVALUE 20; ALTER SEQUENCE sixteen MAXVALUE 200;
INSERT INTO item DEFAULT VALUES; TRUNCATE item RESTART IDENTITY;
BEGIN; SELECT nextval('aborted'); ROLLBACK;
BEGIN; CREATE SEQUENCE fresh MAXVALUE 20; SELECT nextval('fresh'); ALTER SEQUENCE fresh RENAME TO renamed; COMMIT;
CREATE TABLE filled (id int PRIMARY KEY); INSERT INTO filled SELECT generate_series(1, 1500);
ALTER TABLE filled ADD old int UNIQUE DEFAULT nextval('unused'), ADD new serial UNIQUE;
SQL
draw('b', 'aborted', 1);
$g->sync;
$g->same('filled');
is($g->sql('c', 'SELECT count(*) FROM replp2p.sequences WHERE divided OR warning ~ $$same$$'), 0, 'no sequence is divided on a follower');
$g->node('c')->command_like([qw(pg_dump -t unused postgres)], qr/START WITH 1\s+INCREMENT BY 1\s.*unused', 2503, true/s, 'its dump');
like(refusal($g, 'c', $_), qr/25006/, "a follower refuses $_")
  foreach q{BEGIN; SELECT nextval('ring')}, q{SELECT setval('plain', 1)}, q{DO $$DECLARE n int := nextval('plain'); BEGIN END$$};
unlike(refusal($g, 'c', $_), qr/ERROR/, "it allows $_")
  foreach 'CREATE TEMP TABLE seen AS TABLE pg_sequences', 'INSERT INTO scratch DEFAULT VALUES';
is($g->sql('b', q{CREATE UNLOGGED SEQUENCE logged; ALTER SEQUENCE logged SET LOGGED; SELECT nextval('logged'), nextval('logged')}),
	'1|2', 'SET LOGGED divides nothing');
my $session = $g->node('c')->background_psql('postgres', on_error_stop => 0);
$session->query(q{SELECT nextval('cached'); SELECT nextval('cached')});
like($session->{stderr}, qr/not the leader.*not the leader/s, 'it also refuses a cached value');

continues('b', 'the next leader continues each sequence', sub { move('c') });
$session->{stderr} = '';
$session->query_safe(q{INSERT INTO drawn (name, value) VALUES ('cached', nextval('cached'))});
$session->quit;
is($g->sql('c', "SELECT nextval('$_->[0]')"), $_->[1], "sequence $_->[0] continues exactly")
  foreach [ ring => 3 ], [ back => 3 ], [ restarted => 4 ], [ limited => 8 ], [ sixteen => 112 ], [ last => 2147483647 ],
  [ item_id_seq => 5 ], [ renamed => 2 ];
draw('c', 'aborted', 2);
continues('c', 'so does a former leader', sub { move('b') });

$g->sql('b', 'CREATE SEQUENCE many_' . $_) foreach 1 .. 20;
my $many = q{INSERT INTO drawn (name, value) SELECT n, nextval('many_' || n) FROM generate_series(1, 20) n, generate_series(1, 30);};
my @clients = map { $g->psql('b', "SET default_transaction_isolation = serializable;\n" . "$many\n" x 10) } 1 .. 4;
is($g->succeeded(@clients), 4, 'serializable transactions with many sequences do not disturb each other');
my $leader = continues('b', 'a leader that was elected continues, too', sub {
	capture_stop($g, 'b');
	my $void = $g->psql('b', "SELECT setval('plain', 1), setval('pool', 1);\n");
	$g->eventually('b', q{SELECT bool_or(wait_event = 'SyncRep') FROM pg_stat_activity}) or die 'no commit';
	$g->node('b')->stop('immediate');
	$void->{handle}->finish;
	return leader_await($g, 'a', 'c');
});
$g->sql($leader, "$many CREATE SEQUENCE missed START 5");
continues($leader, 'and a node that has rewound', sub { $g->node('b')->start; all_follow($g); move('b') });
is($g->sql('b', q{ALTER SEQUENCE missed RESTART; SELECT nextval('missed'), nextval('sixteen')}), '5|128', 'it has the same definitions');
continues('b', 'and a new node', sub {
	$g->add_cluster('d', conf => $LEADER_CONF);
	$g->join('d', 'a');
	all_follow($g);
	move('d');
});
all_differ('by these leaders');

$g->sql('d', <<'SQL');
CREATE DOMAIN negative AS bigint DEFAULT nextval('down');
CREATE TABLE cart (id serial PRIMARY KEY, n bigint, m negative); INSERT INTO cart DEFAULT VALUES;
SELECT replp2p.set_writable('cart', 'anywhere'), replp2p.set_writable('drawn', 'anywhere');
ALTER TABLE cart ALTER n SET DEFAULT nextval('plain') + nextval('pool'), ADD o bigint DEFAULT nextval('cached');
CREATE TABLE placed (id serial PRIMARY KEY);
SELECT replp2p.set_placement('placed', nodes => '{a, b}');
SQL
$g->sync;
$g->sql_all('INSERT INTO cart DEFAULT VALUES');
all_draw($g->names);
all_differ('when a table is writable anywhere');
is($g->sql('a', 'SELECT count(*) FROM cart'), 5, 'nor is its key');
is($g->sql('a', divided('placed_id_seq')), 't', 'the sequence of a placed table is divided');

isolate($g, 'a');
$g->eventually('a', 'SELECT NOT bool_or(leader) FROM replp2p.stat_members') or die 'not isolated';
$g->sql('d', q{SELECT replp2p.set_writable('cart', 'leader')});
$g->eventually('d', 'SELECT count(*) = 10 FROM replp2p.sequence_reports') or die 'no reports';
all_draw(qw(a a d));
is($g->sql('d', divided('plain')), 't', 'a sequence stays divided while a member can draw from it');
isolate($g);
ok($g->eventually('d', 'SELECT NOT (' . divided($_) . ')'), "$_ becomes whole afterwards") foreach @divisible;
$g->sync;

$g->node('c')->stop;
draw('d', $_, 2000) foreach @divisible;
$session = $g->node('d')->background_psql('postgres');
$session->query_safe(q{BEGIN; INSERT INTO drawn (name, value) VALUES ('plain', nextval('plain'))});
$g->sql('d', 'SELECT replp2p.set_leader()');
$session->query_safe('COMMIT');
$session->quit;
all_draw(qw(a b d));
$g->node('c')->start;
$g->eventually('c', q{SELECT NOT current_setting('transaction_read_only')::bool}) or die 'no writes';
all_draw('c');
all_differ('without the leader, also by a node that was down');
is($g->sql($_, divided('pool')), 't', "$_ has divided its sequences again") foreach $g->names;

move('a');
draw('a', $_, 2000) foreach @divisible;
all_differ('by the leader after that');
is($g->sql('a', 'SELECT count(*) FROM replp2p.verify()'), 0, 'the nodes are equal');
done_testing();
