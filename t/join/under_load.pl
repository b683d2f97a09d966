# Nodes join while all nodes are written to, and end the same as the others.
#
# c joins a and b under pgbench, a storm on hot keys, and clients that write rows which no other
# node writes. Those rows must not be conflicts on any node, whether they were copied or replicated.
#
# Then d joins with c as its sponsor, which has itself joined by a copy. For a while b applies
# nothing, and a and c do not apply what b writes. So d copies rows that are not stable, and later
# receives concurrent versions of them. The test knows which rows and how many conflicts must
# result.
#
# SEED repeats the choices of the storm. RP_RATE and RP_ACCOUNTS make the load and its table larger.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $seed = $ENV{SEED} // int(rand(2**31));
Replp2p::seed($seed);
my $rate = $ENV{RP_RATE} // 10;	# transactions per second of each kind of load on each node

my $accounts = $ENV{RP_ACCOUNTS} // 20000;
my @conf = (conf => 'deadlock_timeout = 100ms');
my $g = Replp2p->group(['a'], @conf);
$g->sql('a', <<"SQL");
CREATE TABLE pgbench_branches (bid int PRIMARY KEY, bbalance int, filler char(88));
CREATE TABLE pgbench_tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22),
	id uuid PRIMARY KEY DEFAULT gen_random_uuid());
INSERT INTO pgbench_branches VALUES (1, 0);
INSERT INTO pgbench_tellers SELECT generate_series(1, 10), 1, 0;
INSERT INTO pgbench_accounts SELECT generate_series(1, $accounts), 1, 0, '';
SQL
$g->sql('a', Replp2p->storm_schema . <<'SQL');
CREATE TABLE own (id int PRIMARY KEY, n int, v text);
INSERT INTO own SELECT i, 0, 'start' FROM generate_series(1, 6000) i;
CREATE TABLE crossed (id int PRIMARY KEY, v text, big text);
ALTER TABLE crossed ALTER big SET STORAGE EXTERNAL;
CREATE TABLE emptied (id int PRIMARY KEY, v text);
SQL
$g->add_cluster($_, @conf) foreach qw(b c d);
$g->join('b', 'a');
$g->last_writer_wins('crossed', 'emptied');

# Rows from :base + 1 to :base + 1000, which no other node writes.
my $own_script = "$PostgreSQL::Test::Utils::tmp_check/own.sql";
append_to_file($own_script, <<'SQL');
\set id :base + random(1, 1000)
\set other :base + random(1, 1000)
UPDATE own SET n = n + 1, v = 'updated' WHERE id = :id;
DELETE FROM own WHERE id = :other;
INSERT INTO own VALUES (:id, 0, 'inserted') ON CONFLICT (id) DO UPDATE SET n = own.n + 1;
SQL

my $bank_script = "$PostgreSQL::Test::Utils::tmp_check/bank.sql";
append_to_file($bank_script, (run_command([ 'pgbench', '--show-script=tpcb-like' ]))[1] =~ s/\b100000\b/$accounts/r);

my @load;
my %base = (a => 0, b => 1000, c => 2000, d => 3000);

# Start all kinds of load on a node. The test ends it later with halt().
sub load
{
	my ($name) = @_;
	my @options = ($rate, '--random-seed=' . ($seed + $base{$name}));
	push @load,
	  $g->load($name, $bank_script, @options),
	  $g->load($name, Replp2p->storm_script, @options, '-c', 2),
	  $g->load($name, $own_script, @options, '-D', "base=$base{$name}");
}

my @tables = qw(pgbench_accounts pgbench_tellers pgbench_branches pgbench_history hot own);

sub seq { return $g->seq($_[0]) }

# Let a node join. Test that clients write on the other nodes at the same time.
sub join_loaded
{
	my ($name, $sponsor) = @_;
	my @others = $g->names;
	my %before = map { $_ => seq($_) } @others;

	$g->join($name, $sponsor);
	my %written = map { $_ => seq($_) - $before{$_} } @others;
	cmp_ok($written{$_}, '>', $rate, "$_ was written to while $name joined") foreach @others;
	Replp2p::figure("$name joined by $sponsor while " . join(', ', map { "$_ wrote $written{$_} transactions" } @others));
}

sub no_own_conflicts
{
	is($g->sql($_, "SELECT count(*) FROM replp2p.conflicts WHERE relation = 'own'::regclass"), 0,
		"what only one node writes is no conflict on $_")
	  foreach $g->names;
}

# Wait until the nodes in `to` have applied what the nodes in `from` have written.
sub see
{
	my ($to, @from) = @_;
	foreach my $token (map { $g->sql($_, 'SELECT replp2p.current_token()') } @from)
	{
		$g->sql($_, "SELECT replp2p.wait_for_token('$token', '3 minutes')") foreach @$to;
	}
}

load($_) foreach qw(a b);
ok($g->eventually($_, "SELECT seq > $rate FROM replp2p.stat_capture"), "$_ is under load") foreach qw(a b);
join_loaded('c', 'a');
load('c');

# Rows that d copies before they are stable. Each key has a history: steps "node action" in the
# order of time. The actions are put (the whole row), gone (a delete, whatever is visible) and touch
# (an update that leaves the out-of-line value unchanged). Two steps are before d's copy, by a, b or
# c, and two after it. The writes of b are concurrent with those of the others. The last step wins.
my @before = ([qw(b a)], [qw(a b)], [qw(b c)], [qw(c b)], [qw(a c)], [qw(b)], [qw(a)], [qw(c)]);
my @after = ([], ['b'], ['d'], ['a'], [qw(b d)], [qw(d b)], [qw(c d)], [qw(d a)], [qw(b a)]);
my $key = 0;
my %history;
my @steps = ({}, {}, {}, {});

foreach my $early (@before)
{
	foreach my $late (@after)
	{
		foreach my $choice (0 .. 15)
		{
			my @who = (@$early, (undef) x (2 - @$early), @$late, (undef) x (2 - @$late));
			next if grep { !defined $who[$_] && $choice >> $_ & 1 } (0 .. 3);
			$key++;
			foreach my $i (grep { defined $who[$_] } (0 .. 3))
			{
				my $what = $choice >> $i & 1 ? 'gone' : $key % 3 == 0 && !$choice ? 'touch' : 'put';
				my $v = "$who[$i]$i";
				push @{ $history{$key} }, "$v $what";
				$steps[$i]{ $who[$i] } .=
				    $what eq 'put'
				  ? "INSERT INTO crossed VALUES ($key, '$v', repeat('$v', 5000)) ON CONFLICT (id) DO UPDATE SET v = excluded.v, big = excluded.big;\n"
				  : $what eq 'touch' ? "UPDATE crossed SET v = '$v' WHERE id = $key;\n"
				  : "BEGIN; INSERT INTO crossed VALUES ($key, '$v') ON CONFLICT DO NOTHING; DELETE FROM crossed WHERE id = $key; COMMIT;\n";
			}
		}
	}
}
$g->sql('a', "INSERT INTO crossed SELECT i, 'start', repeat('start', 2000) FROM generate_series(1, $key) i;
	INSERT INTO emptied SELECT i, 'start' FROM generate_series(1, 10) i");
$g->sync;

# b and the other nodes do not see each other's changes. a and c have applied the same changes of b,
# or else they would wait for each other.
ok($g->halt(grep { $_->{name} eq 'b' } @load), 'b was under load all the time');
@load = grep { $_->{name} ne 'b' } @load;
$g->sync;
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql($_, "SELECT replp2p.pause_apply('b')") foreach qw(a c);
load('b');
foreach my $step (@steps[ 0, 1 ])
{
	$g->sql($_, $step->{$_}) foreach sort keys %$step;
	see([qw(a c)], qw(a c));
}
$g->sql('b', "UPDATE emptied SET v = 'b early' WHERE id <= 5");
$g->sql('a', 'SET replp2p.ddl_lock = force; TRUNCATE emptied');
$g->sql('a', "INSERT INTO emptied VALUES (1, 'a')");
see(['c'], 'a');
join_loaded('d', 'c');
see(['d'], 'b');	# d also gets what c lacked when d copied it
load('d');
foreach my $step (@steps[ 2, 3 ])
{
	$g->sql($_, $step->{$_}) foreach sort keys %$step;
	see([qw(a c)], qw(a c));
	see(['d'], qw(a b c));
}
$g->sql('b', "UPDATE emptied SET v = 'b late' WHERE id IN (1, 9)");

$g->sql($_, 'SELECT replp2p.resume_apply()') foreach qw(a b c);
ok($g->halt(@load), 'the load went on to the end');
$g->sync;

$g->same($_) foreach (@tables, 'crossed', 'emptied');
no_own_conflicts();
is($g->sql('d', "SELECT string_agg(id || v, ' ' ORDER BY id) FROM emptied"), '1b late 9b late',
	'a TRUNCATE that was copied with the rows takes what is earlier');

my %found = split(/[|\n]/, $g->sql('d', 'SELECT id, v FROM crossed'));
my @wrong = grep {
	my ($v, $what) = split(/ /, $history{$_}[-1]);
	($found{$_} // 'none') ne ($what eq 'gone' ? 'none' : $v)
} sort { $a <=> $b } keys %history;
is(scalar(@wrong), 0, 'the last step stands in each of ' . keys(%history) . ' histories')
  or diag(map { "$_ (@{ $history{$_} }): " . ($found{$_} // 'none') . "\n" } @wrong[ 0 .. ($#wrong > 9 ? 9 : $#wrong) ]);

# Conflicts: none if each step has seen the ones before it (a and c see each other's changes, d sees
# all, b sees none); one on each node if b and one other node wrote once each.
my (@seen, @met, @met_copy);
foreach my $key (keys %history)
{
	my $who = join('', map { substr($_, 0, 1) } @{ $history{$key} });
	push @seen, $key if $who =~ /^([ac]*|b*)d?$/;
	push @met, $key if $who =~ /^(b[ac]|[ac]b)$/ && "@{ $history{$key} }" !~ /gone/;
	push @met_copy, $key if "@{ $history{$key} }" =~ /^(b0 put [ac]1 put|[ac]0 put b1 put)$/;
}
my $count = 'SELECT count(*), count(DISTINCT key) FROM replp2p.conflicts'
  . " WHERE relation = 'crossed'::regclass AND (key ->> 'id')::int IN (%s)";
foreach my $name ($g->names)
{
	is($g->sql($name, sprintf($count, join(',', @seen))), '0|0', 'no conflict where each saw the one before, on ' . $name);
	is($g->sql($name, sprintf($count, join(',', @met))), @met . '|' . @met, "one where two met, on $name");
}
is( $g->sql('d', "SELECT count(*), string_agg(DISTINCT local_origin || ' ' || remote_origin, ',') FROM replp2p.conflicts
		WHERE relation = 'crossed'::regclass AND (key ->> 'id')::int IN (" . join(',', @met_copy) . ')'),
	@met_copy . '|a b,c b', 'on d they tell from whom the copied row was');

# copied rows are ordinary rows now: each node writes all of them, having seen the latest version
$g->sql_all('DELETE FROM replp2p.conflict_history');
foreach my $name (qw(d b c a))
{
	$g->sql($name, "UPDATE own SET n = n + 1, v = '$name'; UPDATE pgbench_tellers SET filler = '$name'; DELETE FROM own WHERE id % 7 = ascii('$name') % 7");
	$g->sync;
}
$g->same($_, "$_ is the same on all nodes, when each has written it") foreach qw(own pgbench_tellers);
is($g->sql($_, 'SELECT count(*) FROM replp2p.conflicts'), 0, "and no conflict of it on $_") foreach $g->names;

# Later updates could refer to the large values in the log of a, which is therefore kept. A start of
# capture ends that.
$g->sql('a', "INSERT INTO crossed VALUES (-1, '', repeat('big', 5000)); UPDATE crossed SET v = 'anchor' WHERE id = -1");
$g->sync;
$g->set('a', 'log_min_messages', 'debug1');
my $logged = -s $g->node('a')->logfile;
$g->sql('a', 'SELECT pg_terminate_backend(pid, 60000) FROM replp2p.stat_capture');
$g->node('a')->wait_for_log(qr/the hold of the change log is now 0/, $logged);
$g->set('a', 'log_min_messages', undef);

# The version of a copied row is not stable on the node that was copied, but it is stable on other
# nodes, which have trimmed it from their logs. x of a and y of b are concurrent, and all nodes
# except c know both. e copies from c, which does not know y, and is the only one that still has x
# in its log.
my $x_key = 1000001;
$g->set('a', 'replp2p.undelayed_stability', 'on');
$g->sql('a', "INSERT INTO crossed VALUES ($x_key, 'start')");
$g->sync;
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql($_, "SELECT replp2p.pause_apply('b')") foreach qw(a c);
$g->sql('b', "UPDATE crossed SET v = 'y' WHERE id = $x_key");
$g->sql('a', "UPDATE crossed SET v = 'x' WHERE id = $x_key");
my $x_seq = seq('a');
$g->sql('a', join('', map {
	"INSERT INTO crossed SELECT $x_key + $_, 'filler', string_agg(md5($_ || ':' || x), '') FROM generate_series(1, 32768) x;\n"
} (1 .. 18)));
my $filled_seq = seq('a');
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach qw(a b);
ok($g->eventually('a', "SELECT oldest_seq > $x_seq AND stable_seq >= $filled_seq FROM replp2p.stat_log WHERE origin = 'a'"),
	'a has trimmed x from its log');
is($g->sql('c', "SELECT oldest_seq <= $x_seq AND stable_seq < $x_seq FROM replp2p.stat_log WHERE origin = 'a'"), 't',
	'c has not');
$g->add_cluster('e', @conf);
$g->join('e', 'c');
see(['e'], qw(a b d));
is($g->sql('e', "SELECT v FROM crossed WHERE id = $x_key"), 'x', 'e knows the version of what it has copied');
$g->sql('c', 'SELECT replp2p.resume_apply()');
$g->sync;
$g->same('crossed', 'with e, too, all are the same');

$g->stop;
done_testing();
