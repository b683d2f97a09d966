# A node is replaced again and again while the others write. Former members are released, and their
# slots are used again. One member is down for a while, one crashes, and one joins at the end.
# REPLACEMENTS=140 replaces more nodes than a group can have.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $rounds = $ENV{REPLACEMENTS} // 7;
alarm(30 * $rounds) if $ENV{REPLACEMENTS};
my $g = Replp2p->group([qw(a b c)], conf => "replp2p.gossip_interval = '100ms'\n", schema => q{
	CREATE SEQUENCE receipt; CREATE TABLE ledger (receipt numeric);
	CREATE TABLE total (id int PRIMARY KEY, n bigint NOT NULL); INSERT INTO total VALUES (1, 0);
	CREATE TABLE latest (id int PRIMARY KEY, v float)});
$g->sql('c', "SELECT replp2p.set_column_merge('total', 'n', 'counter')");
$g->sync;
my $write = q{BEGIN; UPDATE total SET n = n + 1; INSERT INTO ledger VALUES (nextval('receipt'));
	DELETE FROM latest WHERE id = (SELECT (random() * 9)::int);
	INSERT INTO latest VALUES (random() * 9, random()) ON CONFLICT (id) DO UPDATE SET v = excluded.v; COMMIT;};
my $script = "$PostgreSQL::Test::Utils::tmp_check/write.sql";
append_to_file($script, $write =~ s/; /;\n/gr);
my %load = map { $_ => $g->load($_, $script, 10) } 'a', 'b';

sub replace
{
	my ($sponsor) = @_;
	$g->sql('c', $write);
	$g->sync('c');
	$g->sql('c', 'DROP EXTENSION replp2p CASCADE; DROP TABLE ledger, total, latest; DROP SEQUENCE receipt');
	$g->sql($sponsor, "SELECT replp2p.evict_node('c')");
	Replp2p::create_extension($g->node('c'));
	$g->{names} = [ grep { $_ ne 'c' } $g->names ];
	$g->join('c', $sponsor);
}

sub has_released
{
	my ($name) = @_;
	return $g->eventually($name, "SELECT count(*) FROM replp2p.members WHERE slot > 0 AND status <> 'admitted'", 4);
}

foreach my $round (1 .. $rounds)
{
	my $is_down = $round % 20 == 5;
	if ($is_down)
	{
		$g->halt($load{b});
		$g->node('b')->stop('immediate');
		$g->{names} = [ 'a', 'c' ];
	}
	replace($round % 2 ? 'a' : 'b');
	next unless $is_down;
	$g->node('b')->start;
	$g->up('b');
	push @{ $g->{names} }, 'b';
	$load{b} = $g->load('b', $script, 10);
}
ok(has_released($_), "$_ keeps only the latest former members") or die foreach $g->names;
ok($g->halt($load{a}), 'clients have not noticed');
$g->restart('a', 'immediate');
$g->up('a');
$g->add_cluster('d');
$g->join('d', 'c');
$g->sql_all($write);
$g->halt($load{b});
$g->sync;
cmp_ok($g->sql('a', "SELECT slot FROM replp2p.members WHERE node_name = 'd'"), '<=', 7, 'a slot is used again');
$g->same($_) foreach qw(ledger total latest);
is($g->sql('d', 'SELECT count(DISTINCT receipt) - (SELECT n FROM total) FROM ledger'), 0, 'no write is lost, and no value repeated');
foreach my $name ($g->names)
{
	my @logs = glob($g->log_folder($name, 'a') . '/../*.1');
	is(scalar @logs, 8, "$name: the change logs of released members are removed");
	is($g->sql($name, "SELECT count(*) FROM replp2p.membership WHERE change = 'e'"), $rounds, 'the history stays');
	is($g->sql($name, "SELECT increment_by FROM pg_sequences WHERE sequencename = 'receipt'"), 16, 'the step is the same');
	ok($g->eventually($name, 'SELECT bool_and(stable_seq = stored_seq) FROM replp2p.stat_log'), 'everything becomes stable');
}
is($g->sql('b', "SELECT detail FROM replp2p.health() WHERE status <> 'OK' AND heard IS NULL AND check_name !~ 'conflicts|settings|tables'"), '', 'all is well');
$g->stop;
done_testing();
