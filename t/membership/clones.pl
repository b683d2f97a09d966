# Somebody starts a clone of a member elsewhere. The group follows the original, and health() names the clone.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([],
	'Nothing that a clone applies counts, until the operator lets it take the place of the member' => sub {
		my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "replp2p.dead_after = 4s\n", schema => <<~'SQL');
			CREATE TABLE t (id int PRIMARY KEY, v text);
			INSERT INTO t SELECT i, 'old' FROM generate_series(1, 10) i;
			SQL
		my $a = $g->node('a');
		my $finding = q{SELECT detail FROM replp2p.health() WHERE check_name = 'clones' AND status = 'CRITICAL'};
		my $named = q{SELECT detail ~ 'node "a" is running twice' FROM replp2p.health() WHERE check_name = 'clones'};
		my $stderr;

		# Copy the data directory of a while it is stopped, and return the clone, which is not started.
		my sub clone_of_a
		{
			my ($name) = @_;
			my $clone = Replp2p::Cluster->new($name);

			$a->stop('fast');
			mkdir $clone->basedir;
			PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $a->data_dir, $clone->data_dir);
			$a->start;
			$g->up('a');
			$clone->append_conf('postgresql.conf', sprintf("port = %d\n", $clone->port));
			return $g->{nodes}{$name} = $clone;
		}

		# The files were copied. The clone knows that from its start on.
		my $clone = clone_of_a('clone');
		$g->sql('a', "SELECT replp2p.pause_apply('b')");
		$clone->start;
		$clone->psql('postgres', 'DELETE FROM t', stderr => \$stderr);
		like($stderr, qr/does not accept writes, because it may be a clone/, 'the clone refuses writes');
		ok($g->eventually($_, $named), "health() on $_ names it") foreach 'a', 'b', 'c';
		ok($clone->poll_query_until('postgres',
			"SELECT ($finding) ~ 'another server runs as this node, and the other nodes follow that'"),
			'and the clone says that it is one');
		$g->sql('b', "INSERT INTO t VALUES (11, 'of b')");
		ok($clone->poll_query_until('postgres', 'SELECT count(*) = 11 FROM t'), 'it follows the group');
		my $acks = q{SELECT held_by = 'a' AND held_transactions > 0 FROM replp2p.stat_log WHERE origin = 'b'};
		ok($g->eventually('b', $acks), 'but what it has applied does not count for the member');
		$clone->restart;
		$clone->poll_query_until('postgres', "SELECT ($finding) IS NOT NULL");
		is($g->sql('b', $acks), 't', 'also after a restart');
		$g->sql('a', q{SELECT replp2p.resume_apply(); INSERT INTO t VALUES (12, 'of a')});
		$g->sql('a', 'SELECT replp2p.wait_for_replication()');
		$g->sync;
		$g->same('t', 'the member goes on');
		$clone->psql('postgres', 'SELECT replp2p.confirm_node()', stderr => \$stderr);
		like($stderr, qr/this node has lost transactions that other nodes have/, 'nobody can decide for a clone that is older');
		$g->sql('a', "DELETE FROM t WHERE id = 12");
		$g->sync;
		$clone->stop('fast');
		ok($g->eventually($_, "SELECT status = 'OK' FROM replp2p.health() WHERE check_name = 'clones'"), "$_: the clone has ended")
			foreach 'a', 'b', 'c';

		# The whole disk was copied, so the clone cannot see that. The other members tell it.
		my $disk = clone_of_a('disk');
		my ($key) = glob($a->data_dir . '/replp2p/*/node.key');
		(my $same = $key) =~ s/^\Q@{[ $a->data_dir ]}/@{[ $disk->data_dir ]}/;
		unlink $same;
		link($key, $same) or die $!;
		# both have the same path when they start
		rename($a->data_dir, $a->data_dir . '.a') or die $!;
		rename($disk->data_dir, $a->data_dir) or die $!;
		PostgreSQL::Test::Utils::system_or_bail('pg_ctl', '-w', '-D', $a->data_dir, '-l', $disk->logfile, 'start');
		rename($a->data_dir, $disk->data_dir) or die $!;
		rename($a->data_dir . '.a', $a->data_dir) or die $!;
		$disk->_update_pid(1);
		ok($disk->poll_query_until('postgres', "SELECT ($finding) IS NOT NULL"), 'a clone of the whole disk gives up');
		ok($g->eventually($_, $named), "health() on $_ names it") foreach 'a', 'b', 'c';
		is($g->sql('a', "SELECT count(*) FROM ($finding) x"), 0, 'the member does not');
		$g->sql('b', "INSERT INTO t VALUES (13, 'of b')");
		$g->sync;

		# The operator decides for the clone.
		$a->stop('fast');
		$g->sql('disk', 'SELECT replp2p.confirm_node()');
		$g->sql('disk', sprintf("SELECT replp2p.set_node_dsn('a', '%s')", $g->dsn_of('disk')));
		$g->{names} = [ 'disk', 'b', 'c' ];
		$g->sql('disk', "INSERT INTO t VALUES (14, 'of the clone')");
		$g->sync;
		$g->same('t', 'the clone is the member now');
		$g->sql('b', "SELECT replp2p.wait_for_replication()");
		$a->start;
		ok($g->eventually('a', "SELECT ($finding) IS NOT NULL"), 'and the former member refuses writes when it comes back');

		# It starts from another folder now. That may be a clone again, so the operator has to confirm it.
		$disk->stop('fast');
		$disk->start;
		$g->up('disk');
		$disk->psql('postgres', 'DELETE FROM t', stderr => \$stderr);
		like($stderr, qr/Its files were copied or moved/, 'files that were moved need to be confirmed');
		$g->sql('disk', 'SELECT replp2p.confirm_node()');
		$g->sql('disk', "INSERT INTO t VALUES (15, 'of the clone')");
		$disk->stop('fast');
		$disk->start;
		$g->up('disk');
		$g->sql('disk', "INSERT INTO t VALUES (16, 'of the clone')");
		$g->sync;
		$g->same('t', 'once');

		# The dsn of the node leads to another server when it starts, here to the former member.
		$_->stop('fast') foreach $a, $disk;
		($a->{_port}, $disk->{_port}) = ($disk->port, $a->port);
		$_->append_conf('postgresql.conf', 'port = ' . $_->port . "\n") foreach $a, $disk;
		$a->start;
		my $offset = -s $disk->logfile;
		$disk->start;
		$disk->wait_for_log(qr/the dsn of this node leads to another server/, $offset);
		ok($disk->poll_query_until('postgres', "SELECT ($finding) IS NOT NULL"), 'another server has the address of the node');
		$disk->psql('postgres', 'DELETE FROM t', stderr => \$stderr);
		like($stderr, qr/its dsn leads to another server/, 'which refuses writes until an operator has confirmed it');
		$a->stop('fast');
		$g->sql('disk', sprintf("SELECT replp2p.confirm_node(), replp2p.set_node_dsn('a', '%s')", $g->dsn_of('disk')));
		$g->sql('disk', "INSERT INTO t VALUES (17, 'of the clone')");
		$g->sync;
		$g->same('t', 'then it goes on');
	},

	'After a restart, a member hears a clone before its original, and the clock of the clone is ahead' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 4s\n");
		my $clone = Replp2p::Cluster->new('clone');
		my %clock = Replp2p->faked_clock('clone');

		$g->node($_)->stop foreach 'a', 'b';
		system_or_bail('cp', '-a', $g->node('a')->data_dir, $clone->data_dir);
		$clone->append_conf('postgresql.conf', sprintf("port = %d\n", $clone->port));
		{
			local @ENV{ keys %{ $clock{env} } } = values %{ $clock{env} };
			$clone->start;
		}
		Replp2p->set_clock('clone', 3600);
		$g->node('b')->start;
		$g->eventually('b', q{SELECT bool_or(detail ~ 'copied|clone') FROM replp2p.health()}) or die 'the clone is not heard';
		$g->node('a')->start;
		ok($g->eventually('b', q{SELECT bool_or(detail ~ '"a" is running twice') FROM replp2p.health() WHERE heard IS NULL}),
			'it follows the original');
	});

done_testing();
