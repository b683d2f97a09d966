# Where the change logs are on the disk, how they grow, and what happens if they become too large.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;
use Replp2p::Ends;

may_end(qr/^(?:capture|gossip): .* in use by another server/);

cases([],
	# A sync that makes the file longer costs more than the batch. The writer prepares more when little is
	# left, and not in a sync for which a session waits. The case checks this after every commit, on both
	# nodes.
	'While small batches come one by one, the writer has always prepared room for them' => sub {
		my $ROOM = 32 * 1024;			# what the writer calls enough: PREPARE_ROOM
		my $COMMITS = 150;

		# Commits wait for b. Otherwise b would sync the batches of a second at once.
		my $g = Replp2p->group([ 'a', 'b' ], conf => "synchronous_standby_names = 'replp2p'\n",
			schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
		my %folder = (own => $g->log_folder('a', 'a'), foreign => $g->log_folder('b', 'a'));
		$g->sync;

		# Return the size of the records in the last segment, and the room after them.
		my sub segment
		{
			my ($folder) = @_;
			my $bytes = slurp_file(Replp2p->last_segment($folder));
			my $records = length Replp2p->log_records($bytes);

			return ($records, length($bytes) - $records);
		}

		my %begin = map { $_ => (segment($folder{$_}))[0] } keys %folder;
		my %without;
		foreach my $id (1 .. $COMMITS)
		{
			$g->sql('a', "INSERT INTO t SELECT $id, string_agg(md5(random()::text), '') FROM generate_series(1, 120)");
			$g->sync('a');
			foreach my $log (keys %folder)
			{
				next if $without{$log};
				$without{$log} = $id unless $g->wait_until(sub { (segment($folder{$log}))[1] >= $ROOM });
			}
			last if %without;
		}
		foreach my $log (sort keys %folder)
		{
			is($without{$log}, undef, "the $log log has room ahead after every commit");
			cmp_ok((segment($folder{$log}))[0] - $begin{$log}, '>', 2 * 128 * 1024,
				'more than was prepared at once has been written');
		}

		$g->same('t');
	},

	# The restart lets b forget when its segments began.
	'The last rows of a quiet node leave the logs after replp2p.keep_logs' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.keep_logs = 0\n", schema => 'CREATE TABLE t (v text PRIMARY KEY)');
		my @folders = map { $g->log_folder($_, 'a') } $g->names;
		my sub holders { return scalar grep { (eval { slurp_file($_) } // '') =~ /erase-me/ } map { glob "$_/* $_/kept/*" } @folders }

		$g->set('a', 'replp2p.keep_logs', '1d');
		$g->sql('a', q{INSERT INTO t VALUES ('erase-me')});
		$g->sync;
		is(holders(), 2, 'both nodes have the value in a log');
		$g->restart('b', 'fast');
		$g->up('b');
		$g->set('a', 'replp2p.keep_logs', 0);
		ok($g->wait_until(sub { holders() == 0 }), 'and later neither has');

		$g->restart($_, 'immediate') foreach $g->names;
		$g->up($_) foreach $g->names;
		$g->sql('a', q{INSERT INTO t VALUES ('next')});
		$g->sync;
		$g->same('t', 'the logs continue');
	},

	# t/rejoin/differences.pl shows how such a member comes back.
	'If the logs for a member that is down are too large, health() warns, and the member can be evicted' => sub {
		my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.max_log_size = 16MB\nreplp2p.dead_after = 2s\n", schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text);
			ALTER TABLE t ALTER v SET STORAGE EXTERNAL;
			SQL

		$g->node('b')->stop;
		# values that cannot be compressed: each is longer than the window of lz4
		$g->sql('a', <<~'SQL') foreach 1 .. 2;
			INSERT INTO t SELECT coalesce((SELECT max(id) FROM t), 0) + i, v
			FROM (SELECT string_agg(md5(j::text), '') AS v FROM generate_series(1, 6000) j) x, generate_series(1, 100) i
			SQL
		ok($g->eventually('a', q{SELECT detail ~ 'kept for node "b"' FROM replp2p.health() WHERE check_name = 'log_size'}),
			'health() warns, and says why');
		is($g->sql('a', "SELECT state <> 'evicted' FROM replp2p.stat_members WHERE node_name = 'b'"), 't',
			'by default that is all');

		$g->set('a', 'replp2p.log_limit_action', 'drop_member');
		ok($g->eventually('a', "SELECT state = 'evicted' FROM replp2p.stat_members WHERE node_name = 'b'"),
			'the member is evicted');
		ok($g->eventually('a', 'SELECT sum(log_bytes) < 16e6 FROM replp2p.stat_log'), 'and the logs are trimmed');
		like($g->findings('a', 'evictions'), qr/node "b" was evicted automatically/, 'health() says so');
		$g->sql('a', 'SELECT replp2p.stat_reset()');
		is($g->findings('a', 'evictions'), '', 'until somebody has read it');
	},

	# The clone has a link to the same logs. Nothing is left there when the node ends.
	'The logs can be on another file system, whose space health() watches, and a clone leaves them alone' => sub {
		my $disk = PostgreSQL::Test::Utils::tempdir;
		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1s\n",
			options => { a => { conf => "replp2p.dead_after = 1s\nreplp2p.log_directory = '$disk'\n" } },
			schema => 'CREATE TABLE t (id int PRIMARY KEY, v text); ALTER TABLE t ALTER v SET STORAGE EXTERNAL');

		my ($link) = glob($g->node('a')->data_dir . '/replp2p/*/log');
		like(readlink($link), qr/^\Q$disk\E\//, 'the logs are in the directory of the setting');
		$g->sql($_, "INSERT INTO t VALUES (ascii('$_'), '$_')") foreach 'a', 'b';
		$g->sync;
		$g->restart('a', 'fast');
		$g->up('a');
		$g->sync;
		$g->same('t', 'the node works with them');

		my $a = $g->node('a');
		my $clone = Replp2p::Cluster->new('clone');
		$a->stop('fast');
		mkdir $clone->basedir;
		system_or_bail('cp', '-a', $a->data_dir, $clone->data_dir);
		$clone->append_conf('postgresql.conf', sprintf("port = %d\n", $clone->port));
		$clone->start;
		ok($g->wait_until(sub { $clone->log_text =~ /change logs in .* may be in use by another server/ }),
			'a clone does not write to the logs');
		$a->start;
		$g->up('a');
		# an operator decides for the clone by mistake, and then gets rid of it
		$clone->safe_psql('postgres', 'SELECT replp2p.confirm_node()');
		ok($g->wait_until(sub { $clone->log_text =~ /change log .* is in use by another server/ }),
			'not even if an operator decides for it while the node is running');
		$clone->safe_psql('postgres', 'DROP EXTENSION replp2p CASCADE');
		ok($g->wait_until(sub { $clone->log_text =~ /removed slot, origins and files/ }), 'the clone becomes a usual database');
		like($clone->log_text, qr/change logs in directory "\Q$disk\E.*" are not removed/, 'says that it leaves the logs');
		$clone->stop;
		$g->sql('a', 'SELECT replp2p.confirm_node()');
		$g->sql($_, "INSERT INTO t VALUES (ascii('$_') + 100, '$_')") foreach 'a', 'b';
		$g->restart('a', 'fast');
		$g->up('a');
		$g->sync;
		$g->same('t', 'and the node goes on');

		# The node was moved, and the operator says so. Then the logs are its own.
		my ($key) = glob($a->data_dir . '/replp2p/*/node.key');
		$a->stop('fast');
		system_or_bail('cp', '-a', $key, "$key.moved");
		rename("$key.moved", $key) or die $!;
		$a->start;
		ok($g->eventually('a', q{SELECT count(*) = 1 FROM replp2p.health() WHERE check_name = 'clones' AND status = 'CRITICAL'}),
			'a node whose files were moved waits for the operator');
		$g->set('b', 'replp2p.unreachable_peers', 'a');
		$g->set('a', 'replp2p.unreachable_peers', 'b');
		ok($g->eventually('a', 'SELECT NOT bool_or(connected) FROM replp2p.stat_links'), 'it has no contact');
		$a->psql('postgres', 'SELECT replp2p.confirm_node()', stderr => \my $refused);
		like($refused, qr/cannot be confirmed, because it has no contact with another member/, 'it might be an older backup');
		$g->set($_, 'replp2p.unreachable_peers', undef) foreach 'a', 'b';
		$g->sql('a', 'SELECT replp2p.confirm_node()');
		$g->sql($_, "INSERT INTO t VALUES (ascii('$_') + 200, '$_')") foreach 'a', 'b';
		$g->sync;
		$g->same('t', 'and then goes on with its logs');

		$g->node('b')->stop;
		# So much and so fast that any disk would be full in a week. Each value is longer than the window of lz4.
		$g->sql('a', <<~'SQL');
			INSERT INTO t SELECT i, v
			FROM (SELECT string_agg(md5(j::text), '') AS v FROM generate_series(1, 6000) j) x, generate_series(1001, 1400) i
			SQL
		my $finding = "FROM replp2p.health() WHERE check_name = 'log_size' AND detail ~ 'disk of the change logs will be full in '";
		ok($g->eventually('a', "SELECT count(*) = 1 $finding"), 'health() says when the disk will be full');
		like($g->sql('a', "SELECT hint $finding"), qr/Start node "b".*evict_node\('b'\)/, 'and what to do');

		$g->set('a', 'replp2p.max_log_size', '16MB');
		like($g->sql('a', "SELECT detail || ' ' || hint FROM replp2p.health()
			WHERE check_name = 'log_size' AND detail ~ 'of 16 MB'"),
			qr/kept for node "b" If node "b" is down, start it/, 'also if the logs are too large');

		$g->sql('a', "SELECT replp2p.evict_node('b')");
		ok($g->eventually('a', "SELECT count(*) = 0 $finding"), 'evicting the member ends that');
		$g->sql('a', 'SELECT replp2p.leave_group()');
		ok($g->wait_until(sub { !glob("$disk/*") }), 'a node that has left leaves nothing there');
	});

done_testing();
