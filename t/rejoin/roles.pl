# rejoin() brings the roles up to date. No role gets a right to old rows, or the rights of another role.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;

cases([],
	'A membership that is taken from the list of roles does not apply to old rows' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n", schema => <<~'SQL');
			CREATE ROLE mallory LOGIN; CREATE ROLE readers; GRANT CREATE ON SCHEMA public TO mallory;
			CREATE TABLE secret (v text PRIMARY KEY);
			INSERT INTO secret VALUES ('hunter2');
			GRANT SELECT ON secret TO readers;
			SET ROLE mallory; CREATE TABLE t (x int PRIMARY KEY);
			SQL
		my $port = $g->node('a')->port;
		$g->ddl(<<~"SQL");
			SET ROLE mallory;
			CREATE FUNCTION f(x int) RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS 'BEGIN RETURN x / (current_setting(''port'')::int - $port); END';
			ALTER TABLE t ADD UNIQUE (x); CREATE INDEX ON t (f(x));
			SQL
		$g->eventually($_, 'SELECT bool_and(indisvalid) FROM pg_index') foreach 'a', 'b';
		$g->sql('a', 'SELECT replp2p.pause_apply()');
		$g->sql('b', 'DELETE FROM secret; GRANT readers TO mallory');
		$g->sql_as('mallory', 'b',
			'INSERT INTO t VALUES (1);' . 'ALTER TABLE t SET (fillfactor = 50); ALTER TABLE t RESET (fillfactor);' x 30);
		$g->lose_slot('a');
		$g->node('a')->stop;
		$g->sql('b', q{SELECT replp2p.evict_node('a')});
		$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_log WHERE command ~ 'GRANT readers'}) or die 'not forgotten';
		my $invite = $g->sql('b', 'SELECT replp2p.create_invite()');
		$g->node('a')->start;
		$g->sql('a', "SELECT replp2p.rejoin('$invite')");
		eval { $g->ready('a') };
		like($@, qr/division by zero/, 'her index holds up the copy');
		unlike($g->sql_as('mallory', 'a', 'TABLE secret'), qr/hunter2/, 'she cannot read the deleted row');
	},

	'Old rows stay hidden from roles with new rights, however the join ends' => sub {
		my $g = Replp2p->group([ 'a', 'b' ], schema => q{CREATE TABLE t (v text PRIMARY KEY);
			INSERT INTO t VALUES ('secret'), ('public')});

		my sub invite { return $g->sql('a', 'SELECT quote_literal(replp2p.create_invite())') }
		my sub is_hidden { like($g->sql_as('eve', 'b', 'TABLE t'), qr/cannot use "t"/, "the rows are hidden $_[0]") }
		my sub join_stops { $g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.stat_join j WHERE j::text ~ 'obstacle'}) or die }

		$g->ddl('CREATE ROLE eve LOGIN');
		$g->node('b')->stop;
		$g->sql('a', q{SELECT replp2p.evict_node('b'); DELETE FROM t WHERE v = 'secret'; GRANT SELECT ON t TO eve});
		$g->node('b')->start;
		$g->eventually('b', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self}) or die;
		$g->ddl_alone('b', 'CREATE INDEX obstacle ON t (v)');
		$g->sql('b', 'SELECT replp2p.rejoin(' . invite() . ')');
		join_stops();
		is_hidden('while the join cannot go on');

		$g->sql('a', q{SELECT replp2p.evict_node('b')});
		is(eval { $g->sql('b', 'SELECT replp2p.rejoin(' . invite() . ')'); '' } // $@, '',
			'a node that is evicted during its join can start again');
		join_stops();
		is_hidden('in the second join');

		$g->sql('b', 'SELECT replp2p.leave_group(force => true)');
		$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
		is_hidden('after that join is given up');
		$g->restart('b');
		is_hidden('after a restart');
		is($g->sql('b', 'SELECT count(*) FROM t'), 2, 'but not from superusers');

		$g->sql('a', q{SELECT replp2p.evict_node('b')});
		$g->ddl_alone('b', 'DROP INDEX obstacle');
		$g->sql('b', sprintf(q{SELECT replp2p.join_group('b2', '%s', %s, copy => 'differences')}, Replp2p::dsn($g->node('b')),
			invite()));
		$g->ready('b');
		is($g->sql_as('eve', 'b', 'TABLE t'), "public\n", 'a complete join shows the rows of the group');
		$g->sql('b', 'SELECT replp2p.leave_group(force => true)');
		$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
		is($g->sql_as('eve', 'b', 'TABLE t'), "public\n", 'for good');
	},

	'The join waits for temporary objects, and gives no dropped role the rights of its successor' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "replp2p.dead_after = 1\n", schema => 'CREATE TABLE t (id int PRIMARY KEY)');
		$g->ddl('CREATE ROLE nobody LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE carl LOGIN; CREATE ROLE keeper;
			CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f OWNER TO keeper; GRANT CREATE ON SCHEMA public TO keeper');

		# Run statements on a, and return the client when it has reached pg_sleep().
		my sub sleeper
		{
			my ($role, @statements) = @_;
			my $client = $g->client('a', '', 'psql', '-XAtq', '-U', $role, map { ('-c', $_) } @statements, 'SELECT pg_sleep(1000)');

			$g->eventually('a', "SELECT wait_event = 'PgSleep' FROM pg_stat_activity WHERE application_name = '$client->{application}'")
			  or die;
			return $client;
		}

		my sub clients_end
		{
			$g->sql('a', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = '$_->{application}'")
			  foreach @_;
			$_->{handle}->finish foreach @_;
		}

		my sub rejoin_after
		{
			my ($missed, $local) = @_;

			$g->sql('a', 'SELECT replp2p.pause_apply()');
			$g->sql('b', $missed);
			$g->node('a')->safe_psql('template1', $local) if defined $local;
			$g->lose_slot('a');
			$g->sql('a', 'SELECT replp2p.rejoin()');
		}

		my $renew = 'DROP ROLE %1$s; CREATE ROLE %1$s; GRANT EXECUTE ON FUNCTION pg_read_file(text) TO %1$s';
		my @clients = (sleeper('bob', 'CREATE TEMP TABLE x ()'), sleeper('nobody', 'CREATE TEMP VIEW x AS SELECT f()'));
		rejoin_after(sprintf($renew, 'bob') . '; SET ROLE keeper; DROP FUNCTION f');
		foreach my $client (@clients)
		{
			ok($g->eventually('a', "SELECT count(*) > 0 FROM replp2p.health(), pg_stat_activity WHERE application_name = '$client->{application}'
				AND hint ~ ('PID ' || pid || ' has')"), 'health() names a session whose temporary object prevents a missed command') or die;
			clients_end($client);
		}
		ok($g->eventually('a', 'SELECT replp2p.is_ready()'), 'the join then continues') or die;

		my $carl = $g->sql('a', q{SELECT 'carl'::regrole::oid});
		$g->node('a')->safe_psql('template1', 'SET ROLE carl; SELECT lo_create(0)');
		rejoin_after(sprintf($renew, 'carl'));
		$g->eventually('a', "SELECT replp2p.is_ready() AND 'carl'::regrole <> $carl") or die;
		is($g->sql('a', "SELECT rolcanlogin, has_function_privilege(oid, 'pg_read_file(text)', 'EXECUTE') FROM pg_roles
			WHERE oid = $carl"), 'f|f', 'a role that cannot be dropped loses its login, and gets nothing of its successor');
		is($g->sql('a', "SELECT has_function_privilege(oid, 'pg_read_file(text)', 'EXECUTE') FROM pg_roles WHERE rolname ~ 'carl'
			ORDER BY rolname"),
			"t\nf", 'the join creates the successor');

		my $former = $g->sql('a', q{SELECT 'nobody'::regrole::oid});
		rejoin_after('ALTER ROLE nobody RENAME TO taken; CREATE ROLE nobody; GRANT EXECUTE ON FUNCTION pg_read_file(text) TO nobody',
			'CREATE ROLE taken');
		$g->eventually('a', q{SELECT last_error ~ 'schema' FROM replp2p.stat_join}) or die;
		is($g->sql('a', "SELECT has_function_privilege($former, 'pg_read_file(text)', 'EXECUTE')"), 'f',
			'nor does one that cannot be renamed');
	},

	'A stored setting that the server refuses to reset does not prevent the join' => sub {
		plan skip_all => 'this server can reset each setting' if Replp2p::major() < 16;

		my $g = Replp2p->group([qw(a b)]);

		$g->ddl('CREATE ROLE eve LOGIN');
		$g->ddl_alone('b', 'ALTER ROLE eve SET seed = 0.5; ALTER ROLE eve SET work_mem = 100');
		$g->node('b')->stop;
		$g->sql('a', q{SELECT replp2p.evict_node('b')});
		$g->node('b')->start;
		$g->eventually('b', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE self}) or die;
		$g->sql('b', sprintf(q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()')));
		ok($g->eventually('b', 'SELECT replp2p.is_ready()'), 'the node joins again');
		like($g->node('b')->log_text, qr/WARNING:  could not remove a setting.*\n.*seed/, 'the log names the setting');
		unlike($g->sql('b', q{SELECT rolconfig FROM pg_roles WHERE rolname = 'eve'}), qr/work_mem/, 'other settings are removed');
	});

done_testing();
