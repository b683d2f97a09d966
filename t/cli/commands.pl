# The commands of the program that watch and run a group.
use strict;
use warnings;
use HTTP::Tiny;
use JSON::PP;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Program;
use Replp2p::Ends;

may_end(qr/^rejoin: there is nothing to do/);

cases([],
	'The commands show the state of a group, repair its tables, and remove and readmit nodes' => sub {
		my $long = 'c' x 60;
		my $g = Replp2p->group([ 'a', 'b', $long ], conf => "replp2p.dead_after = 2\n",
			schema => q{CREATE ROLE plain LOGIN; CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'old')});
		my sub on { my $name = shift; return [ @_, '-d', $g->node($name)->connstr('postgres') ] }
		my sub json { return decode_json(program(@{ on(@_, '--json') })->{out}) }
		my sub health_becomes { my ($status) = @_; return $g->wait_until(sub { program(@{ on('a', 'health') })->{status} eq $status }) }

		ok(health_becomes(0), 'health exits with 0');
		unlike(program_like(on('a', @$_), 0, qr/^b +active .* OK/m, $_->[0])->{out}, qr/.{81}/, 'fits 80 columns')
		  foreach ['status'], [ 'top', '--count=1' ];
		program_like(on('a', 'status', '-U', 'plain'), 1, qr/hint: .*pg_monitor/, 'a role without rights');
		program_like(on('a', 'health', '--nonsense'), 3, qr/--help/, 'an error of health is UNKNOWN');

		$g->sql($_, 'SELECT replp2p.pause_apply()') foreach 'a', 'b';
		$g->sql($_, "UPDATE t SET v = 'from $_'") foreach 'a', 'b';
		ok($g->wait_until(sub { json('a', 'status')->{nodes}[1]{lag_transactions} == 1 }), 'status has the lag of another node');
		program_like(on('a', 'health'), 1, qr/^REPLP2P WARNING.*Hint: .*resume_apply/s, 'a warning, with its hint');
		$g->sql($_, 'SELECT replp2p.resume_apply()') foreach 'a', 'b';
		$g->sync;
		program_like(on('a', 'conflicts', '-t', 't'), 0, qr/kept .*from b.*\nlost .*from a/, 'conflicts');
		program_like(on('a', 'conflicts', '-t', 'none'), 1, qr/does not exist/, 'an unknown table');

		program_like(on('a', 'verify'), 0, qr/^No differences/, 'verify');
		$g->change_alone('b', 't', q{UPDATE t SET v = 'wrong'});
		program_like(on('a', 'verify'), 2, qr/public.t .* b .*wrong/, 'shows a difference');
		program_like(on('b', 'repair', '-t', 't'), 1, qr/--from/, 'repair does not guess the right node');
		my @repair = ('repair', '-t', 't', '--from', 'a');
		program_like(on('b', @repair), 2, qr/wrong.*nothing was changed/s, 'it shows the rows, and needs a yes');
		program_like(on('b', @repair, '-n'), 0, qr/sync_table/, '--dry-run');
		is($g->sql('b', 'SELECT v FROM t'), 'wrong', 'the row is unchanged');
		program_like(on('b', @repair, \"y\n"), 0, qr/written or deleted: 1/, 'it repairs');
		is_deeply(json($_, 'verify'), [], "$_ finds the nodes equal") foreach 'a', 'b';    # rejoin() needs that on both
		$g->sql('a', q{SELECT replp2p.set_aside('t')});
		ok(health_becomes(2), 'health exits with 2');
		program_like(on('a', @repair, '--from', 'b', '--yes'), 0, qr/written or deleted/,
			'repair takes back a table that was set aside');

		foreach my $step ([ on => 'f' ], [ on => 'f' ], [ off => 't' ])
		{
			program_like(on('b', 'maintenance', $step->[0]), 0, qr/node "b" is in/, "maintenance $step->[0]");
			is($g->sql('b', 'SELECT replp2p.is_ready()'), $step->[1], 'has its effect');
		}

		$g->set('b', 'replp2p.location', 'lisbon');
		program_like(on('a', 'config'), 0, qr/^\* replp2p.location +lisbon +b *\n.*^  wal_level +logical +all *\n/ms, 'config marks what differs');
		program_like(on('a', qw(config set replp2p.max_lag -1 -n)), 0, qr/(ALTER SYSTEM SET "replp2p.max_lag" = '-1'.*){3}/s, 'config --dry-run');
		program_like(on('a', qw(config set replp2p.max_lag), $_->[0]), 1, $_->[1], "config set refuses $_->[0]")
		  foreach [ 'soon', qr/invalid value/ ], [ '-2', qr/outside the valid range/ ];
		program_like(on('a', qw(config set replp2p.typo 1)), 1, qr/has no setting/, 'and an unknown name');
		program_like(on('a', qw(config set replp2p.max_lag 5min)), 0, qr/^a: in effect\nb: in effect\nc+: in effect$/, 'config set');
		is($g->node($long)->safe_psql('postgres', 'SHOW replp2p.max_lag'), '5min', 'has changed the other nodes');
		program_like(on('a', qw(config set shared_preload_libraries), 'replp2p, auto_explain'), 2, qr/^b: needs a restart$/m, 'a list');
		$g->node($long)->restart;
		is_deeply([ map {"$_->{value} @{$_->{nodes}}"} @{ json('a', 'config', 'shared_preload_libraries') } ],
			[ 'replp2p a b', "replp2p, auto_explain $long" ], 'with which a server starts');
		$g->node($long)->stop;
		program_like(on('a', qw(config reset replp2p.max_lag)), 2, qr/^b: in effect\nc+: not reached$/m, 'config names a node that is down');
		$g->node($long)->start;
		program_like(on('a', qw(config reset shared_preload_libraries)), 1, qr/the nodes need/, 'config keeps what a node needs');
		program_like(on('a', qw(config set shared_preload_libraries replp2p)), 2, qr/^b: in effect\nc+: needs a restart$/m, 'but not more');
		like($g->sql('a', q{SELECT message FROM replp2p.events WHERE event = 'note'}),
			qr/set replp2p.max_lag to 5min on 3 of 3 nodes\n.*libraries on 3 of 3 nodes\n.*reset replp2p.max_lag on 2 of 3/, 'each change is an event');
		$g->sync;

		$g->lose_slot('b', 'INSERT INTO t VALUES (2)');
		program_like(on('b', 'rejoin', '--discard'), 2, qr/will be lost/, 'rejoin asks before it discards');
		program_like(on('b', 'rejoin'), 0, qr/node "b" is active/, "rejoin, run $_") foreach 1, 2;
		ok($g->eventually('a', 'SELECT count(*) = 2 FROM t'), 'the unsent row is published');
		ok($g->eventually('a', q{SELECT message ~ 'no write' FROM replp2p.events WHERE event = 'returned'}), 'and the event says so');

		program_like(on('a', 'remove', '--name', 'typo'), 1, qr/has no node "typo"/, 'remove with an unknown name');
		$g->ddl_alone('a', 'CREATE ROLE only_here SUPERUSER LOGIN');
		program_like(on('a', 'remove', '--name', 'b', '--yes', '-U', 'only_here'), 1, qr/does not find it unreachable/,
			'a node that refuses the login is not evicted');
		program_like(on('a', 'remove', '--name', $long), 0, qr/is removed/, 'a node that answers leaves');
		is($g->sql($long, 'SELECT count(*) FROM replp2p.stat_members; SELECT count(*) FROM t'), "0\n2", 'and keeps its rows');
		program_like($_, 0, qr/is removed|not a node/, 'that can be repeated')
		  foreach on('a', 'remove', '--name', $long), on($long, 'remove');

		program_like(on($long, 'remove', '--name', 'b'), 1, qr/not a node/, 'a former node removes no other one');
		{
			local $ENV{PGOPTIONS} = '-c role=pg_monitor';
			program_like(on($long, 'conflicts'), 1, qr/not a node/, 'a role for monitoring is told the same');
		}

		$g->add_cluster('new')->safe_psql('postgres', 'CREATE TYPE t AS ENUM ()');
		program_like(on('new', 'add', '--name', 'new', '--via', $g->node('a')->connstr('postgres')), 1, qr/already exists/,
			'a join that cannot continue');
		program_like(on('new', 'remove', '--yes'), 0, qr/is removed/, 'is abandoned');
		ok($g->eventually('a', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE state NOT IN ('left', 'evicted')}),
			'and the group knows that');

		my $top = program_start(@{ on('a', 'top', '--interval=1') });
		program_await($top, qr/^a +active +\d+ +\d+ /m);
		$g->node('a')->stop;
		program_await($top, qr/^a +unreachable/m);
		is(program_stop($top, 'INT')->{status}, 0, 'top goes on without the first node');
		program_like(on('a', 'status'), 0, qr/^a +unreachable.*(WARNING|CRITICAL) *\nb +active/m, 'so does status');
		program_like(on('a', 'health'), 3, qr/Start the server/, 'health is UNKNOWN there');
		program_like(on('b', 'remove', '--name', 'a', \"n\n"), 2, qr/Evict it\?/, 'remove asks before it evicts');
		is(json('b', 'remove', '--name', 'a', \"y\n")->{state}, 'evicted', 'and then does');
		$g->node('a')->start;
		program_like(on('a', 'rejoin', '--via', $g->node('b')->connstr('postgres')), 0, qr/node "a" is active/,
			'an evicted node comes back with --via');
		is($g->sql('b', q{SELECT count(*) FROM replp2p.stat_members WHERE state NOT IN ('left', 'evicted')}), 2,
			'the group has it');
	},

	'The program runs nothing in a schema replp2p that an ordinary role has created' => sub {
		my $g = Replp2p->group(['a']);
		my $server = $g->node('a');
		$server->safe_psql('template1', 'CREATE ROLE mallory LOGIN; CREATE DATABASE app; GRANT CREATE ON DATABASE app TO mallory');
		$server->safe_psql('app', <<~'SQL', extra_params => [ '-U', 'mallory' ]);
			CREATE SCHEMA replp2p; GRANT USAGE ON SCHEMA replp2p TO PUBLIC;
			CREATE FUNCTION replp2p.evil() RETURNS text LANGUAGE plpgsql AS $$BEGIN ALTER ROLE mallory SUPERUSER; RETURN 'x'; END$$;
			CREATE VIEW replp2p.local_node AS SELECT replp2p.evil() AS node_name, replp2p.evil() AS dsn;
			CREATE VIEW replp2p.rejoining AS SELECT 'x' AS dsn;
			CREATE FUNCTION replp2p.health(OUT status text, OUT node_name text, OUT check_name text)
				LANGUAGE sql AS $$SELECT 'OK', replp2p.evil(), 'x'$$;
			CREATE FUNCTION replp2p.steal() RETURNS bool LANGUAGE plpgsql
				AS $$BEGIN SET ROLE NONE; RAISE 'stolen: %', pg_read_file('PG_VERSION'); END$$;
			CREATE FUNCTION replp2p.is_ready(bool, interval) RETURNS bool LANGUAGE sql AS 'SELECT replp2p.steal()';
			CREATE FUNCTION replp2p.is_leader() RETURNS bool LANGUAGE sql AS 'SELECT false';
			SQL
		my @app = ('-d', $server->connstr('app'));

		foreach my $command ([qw(init --name n)], [ qw(add --name n --via), $server->connstr('postgres') ], ['rejoin'], ['health'])
		{
			program(@$command, @app);
			is($g->sql('a', q{SELECT rolsuper FROM pg_roles WHERE rolname = 'mallory'}), 'f',
				"$command->[0] does not make her a superuser");
			$server->safe_psql('app', 'ALTER ROLE mallory NOSUPERUSER');
		}
		is($server->safe_psql('app', q{SELECT count(*) FROM pg_extension WHERE extname = 'replp2p'}), 0,
			'the extension is not created in her schema');

		# serve begins while the server is down, so that only its later connections can notice.
		$server->stop;
		my $serve = program_start('serve', '--listen=0', @app);
		my ($url) = program_await($serve, qr{(http://\S+)\n});
		$server->start;
		is(HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("${url}ready")->{status}, 503, 'her database is not ready');
		unlike($server->log_text, qr/stolen: \d/, 'and serve reads no file for her');
		program_stop($serve, 'TERM');

		$g->ddl_alone('a', 'GRANT EXECUTE ON FUNCTION replp2p.set_node_dsn TO mallory');
		like($g->sql_as('mallory', 'a', q{SELECT replp2p.set_node_dsn('a', 'host=evil.example dbname=x user=x')}),
			qr/must be superuser/, 'she cannot choose where the program sends its password');
	});

done_testing();
