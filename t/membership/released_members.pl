# The group releases its oldest former members. What they have left behind still works.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	# A displaced row keeps its member from being released. A released node that returns learns of its eviction, and
	# a backup that lacks the changes of a released member compares its tables.
	'The conflict handler, siblings, conflicts and tokens of a released member stay valid' => sub {
		my $conf = "replp2p.gossip_interval = '100ms'\n";
		my $g = Replp2p->group([qw(a b)], conf => $conf, schema => q{
			CREATE TABLE clock (id int PRIMARY KEY, v text); CREATE TABLE uniq (id int PRIMARY KEY, u int UNIQUE);
			CREATE TABLE only_x (id int PRIMARY KEY)});

		# Run SQL on nodes that do not see each other's writes: name => SQL, ...
		my sub at_once
		{
			$g->sql_all('SELECT replp2p.pause_apply()');
			$g->sql(splice @_, 0, 2) while @_;
			$g->sql_all('SELECT replp2p.resume_apply()');
			$g->sync;
		}

		my sub join_a
		{
			my ($name) = @_;
			$g->add_cluster($name, conf => $conf);
			$g->join($name, 'a');
		}

		my sub evict
		{
			my ($name) = @_;
			$g->sql('a', "SELECT replp2p.evict_node('$name')");
			$g->{names} = [ grep { $_ ne $name } $g->names ];
		}

		my sub is_released
		{
			my ($name) = @_;
			return !grep { !$g->eventually($_, "SELECT slot < 0 FROM replp2p.members WHERE node_name = '$name'") } $g->names;
		}

		$g->sync;
		$g->node('b')->backup('old');
		join_a($_) foreach 'x', 'y';
		$g->sql('x', "SELECT replp2p.set_conflict_handler('clock', 'vector_clock'); INSERT INTO only_x VALUES (1)");
		$g->sync;
		at_once(x => "INSERT INTO clock VALUES (1, 'x')", y => 'INSERT INTO uniq VALUES (1, 1)',
			a => "INSERT INTO clock VALUES (1, 'a'); INSERT INTO uniq VALUES (2, 1)");
		my $token = $g->sql('x', 'SELECT replp2p.current_token()');
		$g->node($_)->stop, evict($_) foreach 'x', 'y';
		my $other = $g->add_cluster('other', conf => $conf);
		foreach (1 .. 4)
		{
			$g->join('other', 'a');
			$g->sql('other', 'DROP EXTENSION replp2p CASCADE; DROP TABLE clock, uniq, only_x');
			evict('other');
			Replp2p::create_extension($other);
		}
		ok(is_released('x'), 'x is released') or die;
		is($g->sql('a', "SELECT count(*) FROM replp2p.stat_members WHERE node_name = 'y'"), 1,
			'y is not, because its row is displaced');
		$g->sql('a', 'DELETE FROM uniq WHERE id <> 1');
		ok($g->eventually($_, 'SELECT id FROM uniq', 1), "the row returns on $_") foreach $g->names;

		$g->join('other', 'b');
		is($g->sql('a', "SELECT remote_origin FROM replp2p.conflicts WHERE remote_row->>'v' = 'x'"), 'x',
			'conflicts keep their node');
		is($g->node('other')->psql('postgres',
			"SELECT replp2p.wait_for_token('$token', '5 s'), replp2p.wait_for_replication('$token', timeout => '20 s')"),
			0, 'a token that names x is valid');
		my $siblings = "SELECT string_agg(row_data->>'v', ' ' ORDER BY row_data->>'v') FROM replp2p.sibling_rows";
		is($g->sql($_, $siblings), 'a x', "the sibling of x stays on $_") foreach $g->names;
		at_once(map { $_ => "UPDATE clock SET v = '$_'" } 'b', 'other');
		ok($g->eventually($_, $siblings, 'b other'), "later writes cover it on $_, and the handler is in force") foreach $g->names;
		$g->same('clock');
		$g->node('x')->start;
		ok($g->eventually('x', 'SELECT status FROM replp2p.local_node', 'evicted'), 'x learns of its eviction');
		$g->node('x')->stop;
		ok(is_released('y'), 'y is released now');

		$g->node('b')->stop;
		my $restored = Replp2p::Cluster->new('restored');
		$restored->init_from_backup($g->node('b'), 'old');
		$g->{nodes}{b} = $restored;
		$restored->start;
		$g->set('a', 'replp2p.dead_after', '1s');
		$g->eventually('b', "SELECT state = 'detected' FROM replp2p.stat_members WHERE self") or die;
		$g->sql('b', sprintf("SELECT replp2p.rejoin(dsn => '%s')", $g->dsn_of('b')));
		$g->ready('b');
		$g->sync;
		like($restored->log_text, qr/comparing all tables, because the sponsor does not know/, 'the backup compares its tables');
		$g->same($_) foreach qw(only_x clock uniq);
	},

	# The test stops its gossip worker until the release of the older former member is complete.
	'A node completes its leave, although it never learns of the release that this causes' => sub {
		my $conf = "replp2p.gossip_interval = '100ms'\n";
		my $g = Replp2p->group([qw(a b)], conf => $conf, schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		my $has_left = 'SELECT count(*) = 0 FROM replp2p.stat_members';

		# the group keeps four former members
		foreach my $id (1 .. 4)
		{
			$g->sql('b', "INSERT INTO t VALUES ($id)");
			$g->sql('b', 'SELECT replp2p.leave_group()');
			$g->eventually('b', $has_left) or die;
			$g->ddl_alone('b', 'DROP TABLE t');
			$g->{names} = ['a'];
			$g->join('b', 'a');
		}

		$g->set('b', 'replp2p.crash_point', 'stop:leave_after_row');
		$g->sql('b', 'SELECT replp2p.leave_group()');
		ok($g->eventually('a', 'SELECT count(*) FROM replp2p.members WHERE slot < 0', 1), 'a releases the oldest former member');
		kill 'CONT', $g->stopped_at('b', 'leave_after_row');
		ok($g->eventually('b', $has_left), 'b completes its leave');
	});

done_testing();
