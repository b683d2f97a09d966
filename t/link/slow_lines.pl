# Slow is not dead: no limit covers several round trips, or the lookup of a name.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use lib 'contrib/torture';
use Torture::Links;

my $folder = PostgreSQL::Test::Utils::tempdir;
my $TABLE = 'CREATE TABLE t (id int PRIMARY KEY)';

system_or_bail(qw(cc -shared -fPIC -o), "$folder/slow_lookup.so", 't/link/slow_lookup.c', '-ldl');

# Return SQL by which all nodes reach a node over the wires between it and another one.
sub reroute
{
	my ($g, $links, $from, $to, $host) = @_;
	my $dsn = $g->dsn_of($to) =~ s/host=\S+ port=\d+/"host=$host port=" . $links->port($from, $to)/er;

	return "SELECT replp2p.set_node_dsn('$to', '$dsn')";
}

cases([],
	'A node connects although the lookup, and the login, each take longer than connect_timeout' => sub {
		append_to_file("$folder/pgpass", "*:*:*:*:secret\n");
		chmod 0600, "$folder/pgpass";
		my $g = Replp2p->group([qw(a b)], schema => $TABLE,
			env => { LD_PRELOAD => "$folder/slow_lookup.so", PGPASSFILE => "$folder/pgpass" });
		my $links = Torture::Links->new($folder, [ $g->nodes ]);
		my $hba = $g->node('b')->data_dir . '/pg_hba.conf';

		$g->sql('b', "ALTER ROLE $Replp2p::PEER PASSWORD 'secret'");
		unlink $hba;
		append_to_file($hba, "local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n");
		$g->node('b')->reload;
		# SCRAM needs four round trips
		$links->delay(750, $links->pairs);
		is_deeply([ ($g->node('b')->psql('postgres', reroute($g, $links, 'a', 'b', 'localhost')))[ 0, 2 ] ], [ 0, '' ], 'the check of a dsn succeeds');
		ok($g->eventually('a', q{SELECT connected AND rtt > interval '100 ms' FROM replp2p.stat_links}), 'the link opens');
		$links->stop;
	},

	'A leader stays although two round trips take longer than its lease' => sub {
		my $g = Replp2p->group([qw(a b c)], schema => $TABLE,
			conf => "synchronous_standby_names = 'replp2p'\nreplp2p.leader_lease = 12s\nreplp2p.connect_timeout = 2min\nreplp2p.dead_after = 5min\n");
		my $links = Torture::Links->new($folder, [ $g->nodes ]);
		my $term = 'SELECT term FROM replp2p.stat_members WHERE self AND leader';

		$g->sql($_, reroute($g, $links, 'a', $_, '127.0.0.1')) foreach 'b', 'c';
		$g->sync;
		ok($g->eventually('a', q{SELECT bool_and(dsn ~ ('port=' || CASE node_name WHEN 'b' THEN } . $links->port('a', 'b') . ' ELSE ' . $links->port('a', 'c')
			. ' END)) FROM replp2p.stat_members WHERE NOT self'), 'a has the new addresses');
		leader_set($g, 'a');
		all_follow($g);
		$g->sql('a', 'INSERT INTO t VALUES (0)');
		$g->sync;
		my $before = $g->sql('a', $term);

		$links->delay(3000, $links->pairs);
		is($g->node('a')->psql('postgres', "INSERT INTO t VALUES ($_)"), 0, "commit $_ succeeds") or last foreach 1 .. 4;
		is($g->sql('a', $term), $before, 'the term is the same');
		$links->stop;
	});
done_testing();
