# What a client has heard to be committed survives the loss of its node.
#
# Clients write on a, whose commits wait for one other node. Then a is lost for good, at an arbitrary moment. The others
# have every row whose commit has returned.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "synchronous_standby_names = 'replp2p'\n",
	schema => 'CREATE TABLE t (id int PRIMARY KEY)');

# psql writes a row when its statement is over, and so its commit has returned
my $folder = $PostgreSQL::Test::Utils::tmp_check;
my @clients = map {
	append_to_file("$folder/$_.sql", join('', map { "INSERT INTO t VALUES ($_) RETURNING id;\n" } ($_ * 1_000_000 .. $_ * 1_000_000 + 50_000)));
	$g->client('a', '', 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-f', "$folder/$_.sql", '-o', "$folder/$_.out");
} (1 .. 4);
ok($g->eventually('b', 'SELECT count(*) > 1000 FROM t'), 'clients write');
$g->kill_postmaster('a');
$_->{handle}->finish foreach @clients;
my @committed = map { slurp_file("$folder/$_.out") =~ /^(\d+)\n/mg } (1 .. 4);
ok(@committed > 1000, 'commits have returned');
Replp2p::figure(@committed . ' commits have returned');

$g->sql('b', q{SELECT replp2p.evict_node('a')});
@{ $g->{names} } = ('b', 'c');
ok($g->eventually($_, q{SELECT status = 'OK' FROM replp2p.health() WHERE check_name = 'evictions' AND heard IS NULL}), "$_ has the last changes of a")
  foreach $g->names;
foreach my $name ($g->names)
{
	my %there = map { $_ => 1 } split /\n/, $g->sql($name, 'SELECT id FROM t');
	my @missing = grep { !$there{$_} } @committed;
	is(scalar @missing, 0, "$name has all of them") or diag("missing: @missing[0 .. ($#missing < 9 ? $#missing : 9)]");
}
$g->same('t');

done_testing();
