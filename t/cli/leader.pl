# The program in a group with a leader.
use strict;
use warnings;
use HTTP::Tiny;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Program;

cases([],
	# A failure leaves no setting that lets commits wait.
	'"replp2p leader" prepares the servers, sets and moves the leader, and switches it off' => sub {
		my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE item (id int PRIMARY KEY)');
		my sub on { my $name = shift; return [ 'leader', @_, '-d', $g->node($name)->connstr('postgres') ] }
		my sub standbys { return join ',', $g->sql_all('SHOW synchronous_standby_names') }

		my sub stored
		{
			return join ',', $g->sql_all(q{SELECT name || '=' || setting FROM pg_file_settings
				WHERE sourcefile ~ 'auto.conf' AND name ~ 'standby|max_'});
		}

		my sub hba_set
		{
			unlink $g->node('b')->data_dir . '/pg_hba.conf';
			$g->node('b')->append_conf('pg_hba.conf', "$_[0]\nlocal all all trust\nhost all all 127.0.0.1/32 trust");
			$g->node('b')->reload;
		}

		is(program_like(on('a'), 0, qr/switched off/, 'a new group has no leader')->{out}, '', 'so no name is printed');
		program_like(on('a', 'a'), 1, qr/at least 3 nodes/, 'two nodes are too few');
		$g->add_cluster('r', conf => "max_worker_processes = 8\n");
		$g->join('r', 'a', role => 'relay');
		$g->sync;
		program_like(on('a', 'x'), 1, qr/no node "x"/, 'an unknown name');
		program_like(on('a', 'r'), 1, qr/its role is relay/, 'a relay');
		program_like(on('a', 'a', '--off'), 1, qr/either/, 'a name with --off');
		program_like(on('a', 'a', '--dry-run'), 0, qr/max_worker_processes.*synchronous_standby_names.*set_leader\('a'\)/s,
			'--dry-run');
		is(standbys(), ',,', 'none of these changes the setting');

		hba_set('local replication all scram-sha-256');
		$g->set('a', 'synchronous_standby_names', 'other');
		my $run = program_like(on('a', 'a'), 2, qr/2 \(replp2p, standby1\).*pg_hba.conf.*pg_ctl restart/s,
			'one run says what each server needs');
		my ($line) = $run->{err} =~ /^(local .*)/m;
		is(standbys(), 'other,,', 'and sets no standby yet');
		$g->set('a', 'synchronous_standby_names', '');
		$g->node('r')->stop;

		hba_set("$line map=missing");
		program_like(on('a', 'a'), 1, qr/could not connect to itself/, 'a line that only seems right');
		ok($g->eventually($_, q{SELECT current_setting('synchronous_standby_names') = ''}), "$_ has its old setting")
		  foreach 'a', 'b';
		hba_set($line);
		program_like(on('a', 'a'), 1, qr/because of node "r"/, 'a member is down');
		$g->node('r')->start;
		is(standbys(), ',,', 'the setting is taken back');
		$g->ready('r');
		$g->sync;

		program_like(on('b', 'a'), 0, qr/node "a" is leading/, "run $_ sets the leader") foreach 1, 2;
		is(standbys(), 'replp2p,replp2p,', 'a relay needs no standby');
		program_like(on('r'), 0, qr/\Aa\n\z/, 'another node prints its name');
		program_like(on('a', 'b', '--json'), 0, qr/"state": "leading", "node_name": "b"/, 'the leader hands over');
		is($g->sql('b', 'INSERT INTO item VALUES (1) RETURNING id'), 1, 'the new one accepts writes');
		program_like(on('b', '--json'), 0, qr/"term": \d+, "state": "leading", "node_name": "b"/, '--json');

		$g->node('b')->stop;
		leader_await($g, 'a');
		program_like(on('b'), 0, qr/\Aa\n\z/, 'the members answer for a node that is down');
		$g->node('r')->stop;
		$g->wait_until(sub { program(@{ on('a') })->{status} == 2 });
		program_like(on('a'), 2, qr/no node leads/, 'without a majority, there is no leader');
		program_like(on('a', '--off'), 1, qr/majority/, 'and it cannot be switched off');
		$g->node($_)->start foreach 'b', 'r';
		all_follow($g);

		program_like(on('a', '--off', '--dry-run'), 0, qr/set_leader\(\).*RESET synchronous_standby_names/s, '--off --dry-run');
		$g->set('b', 'synchronous_standby_names', '1 (replp2p)');
		program_like(on(leader_await($g, 'a', 'b'), '--off'), 0, qr/switched off.*commits still wait/s, '--off');
		is(stored(), 'synchronous_standby_names=,synchronous_standby_names=1 (replp2p),',
			'restores the former settings, except one that the user has changed');
		$g->set('b', 'synchronous_standby_names', undef);
		ok($g->eventually($_, 'SELECT replp2p.is_ready(true)'), "$_ accepts writes") foreach 'a', 'b';
		program_like(on('a', '--off'), 0, qr/switched off\n\z/, 'it can be repeated');

		$g->set('b', 'synchronous_standby_names', 'replp2p');
		$g->eventually('b', q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication});
		program_like(on('a', 'a'), 0, qr/SET max_worker_processes/, 'the next leader has its workers also after a restart');
		$g->node('r')->stop;
		program_like(on('a', '--off'), 0, qr/log in to node "r".*again/s, '--off while a member is down');
		$g->node('r')->start;
		$g->eventually('r', 'SELECT term IS NULL FROM replp2p.stat_members WHERE self');
		program(@{ on('r', '--off') });
		is(stored(), 'synchronous_standby_names=,synchronous_standby_names=replp2p,', "the user's own setting stays");
	},

	'--off keeps the settings until the last group of a server needs them no more' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => "max_worker_processes = 24\n");
		my sub in { my $database = shift; return [ 'leader', @_, '-d', $g->node('a')->connstr($database) ] }

		foreach my $name ($g->names)
		{
			my $own = sprintf(q{'%s', '%s dbname=other'}, $name, $g->dsn_of($name));
			my $call = $name eq 'a' ? "create_group($own)"
			  : "join_group($own, '" . $g->node('a')->safe_psql('other', 'SELECT replp2p.create_invite()') . "')";

			$g->sql($name, 'CREATE DATABASE other');
			$g->node($name)->safe_psql('other', "CREATE EXTENSION replp2p; GRANT EXECUTE ON PROCEDURE replp2p.exchange TO peer;
				SELECT replp2p.$call; SELECT replp2p.wait_for_ready()");
		}
		$g->node('a')->safe_psql('other', 'SELECT replp2p.wait_for_replication()');
		program_like(in($_, 'a'), 0, qr/is leading/, "a leader for $_") foreach 'postgres', 'other';
		program_like(in('postgres', '--off'), 0, qr/(keeps its settings.*){3}/s, 'the first group');
		program_like(in('other', '--off'), 0, qr/(RESET synchronous_standby_names.*){3}/s, 'the last one');
	},

	'The other commands work with a leader, whose sessions end when it stops leading' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF,
			schema => 'CREATE TABLE item (id int PRIMARY KEY); INSERT INTO item VALUES (1)');
		my sub dsn { return $g->node($_[0])->connstr('postgres') }
		my sub on { my $name = shift; return [ @_, '-d', dsn($name) ] }

		my $server = program_start(@{ on(qw(a serve --interval=1 --listen=0)) });
		my ($port) = program_await($server, qr{http://127.0.0.1:(\d+)/});
		my sub get { return HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://127.0.0.1:$port$_[0]") }
		my sub answer { return join ' ', @{ get('/leader') }{qw(status content)} }
		my sub metrics { return join ', ', get('/metrics')->{content} =~ /^(?:pg|replp2p_leader)_(\w+ \d+)$/mg }

		is(answer(), "503 not the leader\n", '/leader in a group without one');
		is(metrics(), 'up 1, enabled 0, known 0, self 0, term 0, voters 0', 'its metrics');
		$g->change_alone('b', 'item', 'DELETE FROM item');
		leader_set($g, 'a');
		all_follow($g);
		is(answer(), "200 leader\n", '/leader on the leader');
		is(get('/replica')->{status}, 503, 'which is no replica');
		like(metrics(), qr/^up 1, enabled 1, known 1, self 1, term [1-9]\d*, voters 3$/, 'its metrics');
		program_like(on('b', @$_), 0, qr/^ *a\W+leader.*^ *b\W+active/ms, "$_->[0] marks the leader")
		  foreach ['status'], [qw(top --count=1)];
		program_like(on(qw(b repair -t item --from a --yes)), 0, qr/written or deleted: 1/, 'repair on another node');
		program_like(on($_, 'verify'), 0, qr/No differences/, "verify on $_") foreach 'a', 'b';
		program_like($_, 1, qr/"a" is the leader.*replp2p leader/s, "$_->[0] refuses the leader")
		  foreach on(qw(a maintenance on)), on(qw(b remove --name a));
		program_like(on('b', 'maintenance', $_), 0, qr/"b" is in/, "maintenance $_ on another node") foreach 'on', 'off';

		# Without the worker, a session ends only at its next statement.
		my $worker = $g->pid('a', 'leader');
		$g->set('a', 'replp2p.crash_point', 'stop:leader_before_round');
		my $leader = leader_await($g, 'b', 'c');
		is(answer(), "503 not the leader\n", 'serve asks again if its session ends');
		like(metrics(), qr/^up 1, .* self 0/, 'so the server does not seem to be down');
		program_like(on('a', 'status'), 0, qr/^ *$leader\W+leader/m, 'status on the former leader finds the new one');
		$g->set('a', 'replp2p.crash_point', undef);
		kill 'CONT', $worker;
		all_follow($g);
		ok($g->wait_until(sub { get('/replica?max_lag=10s')->{status} == 200 }), 'it is a replica now');

		$g->add_cluster('d', conf => "replp2p.crash_point = 'stop:join_before_commit'\n");
		my $add = on(qw(d add --name d --via), dsn($leader));
		program_like([ @$add, '--dry-run' ], 0, qr/join_group.*synchronous_standby_names/s, 'add --dry-run');
		my $run = program_start(@$add);
		my $join = $g->stopped_at('d', 'join_before_commit');
		program_like(on(qw(a leader a)), 0, qr/is leading/, 'the leader moves while a node joins by it');
		$g->set('d', 'replp2p.crash_point', '');
		kill 'CONT', $join;
		is(program_stop($run)->{status}, 0, 'add goes on');
		push @{ $g->{names} }, 'd';
		all_follow($g);
		leader_set($g, 'd');
		is($g->sql('d', 'SELECT replp2p.is_leader()'), 't', 'the new node can lead');

		$g->add_cluster('e', conf => "max_wal_senders = 0\n");
		program_like(on(qw(e add --name e --via), dsn('b')), 2, qr/max_wal_senders = 10.*cannot lead yet/s,
			'add by another node says what a leader would lack');
		program_like(on(qw(d remove --name e)), 0, qr/"e" is removed/, 'remove');
		ok($g->eventually('d', 'SELECT count(*) = 4 FROM replp2p.stat_members WHERE voter'), 'it votes no more');
		$g->node(pop @{ $g->{names} })->stop('immediate');
		program_like(on(qw(b remove --name d --yes)), 0, qr/"d" is evicted/, 'remove evicts a leader that is down');
		is($g->sql(leader_await($g, $g->names), 'INSERT INTO item VALUES (2) RETURNING id'), 2, 'the others go on');
		unlike(program_stop($server, 'TERM')->{err}, qr/warning/, 'serve has seen the group all the time');
	});

done_testing();
