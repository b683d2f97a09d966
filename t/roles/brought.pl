# A command brings along the roles that it needs, or its origin refuses it. No other node stops.
#
# The roles are created in another database, from which no command is sent.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

my $schema = 'CREATE TABLE t (id int PRIMARY KEY); GRANT CREATE ON SCHEMA public TO PUBLIC; CREATE ROLE staff';

sub elsewhere { my ($g, $name, $sql) = @_; return $g->node($name)->safe_psql('template1', $sql) }
sub error_of { my ($g, $name, $sql) = @_; return ($g->node($name)->psql('postgres', $sql))[2] }

# Return the attributes, password, memberships and settings of a role, and whether it is adopted.
sub definition
{
	my ($g, $name, $role) = @_;
	return $g->sql($name, "SELECT *, (SELECT rolconfig FROM pg_roles WHERE rolname = shape) FROM replp2p._role_definition('$role')");
}

cases([qw(a b)], { schema => $schema },
	'A command brings along each role that it needs' => sub {
		my ($g) = @_;
		my $n = 0;

		foreach my $command (
			'GRANT SELECT ON t TO R', 'ALTER TABLE t OWNER TO R', 'CREATE POLICY R ON t TO R USING (true)',
			'ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO R', 'CREATE SCHEMA AUTHORIZATION R',
			'GRANT staff TO R', 'GRANT R TO staff', 'ALTER GROUP staff ADD USER R', 'CREATE ROLE of_R IN ROLE R',
			'GRANT TEMPORARY ON DATABASE postgres TO R', 'SET ROLE R; CREATE TABLE R AS SELECT 1 id',
			'SET ROLE R; CREATE ROLE by_R', 'ALTER ROLE R IN DATABASE postgres SET replp2p.adopted = on; GRANT SELECT ON t TO R')
		{
			my $role = 'r' . ++$n;

			elsewhere($g, 'a', qq{CREATE ROLE $role LOGIN CREATEROLE PASSWORD 'secret'; ALTER ROLE $role SET search_path = "\$user", public});
			$g->ddl($command =~ s/(?<![A-Z])R\b/$role/gr);
			is(definition($g, 'b', $role), definition($g, 'a', $role), $command);
		}
		$g->sql('b', 'ALTER ROLE r1 NOLOGIN');
		$g->sync;
		is($g->sql('a', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'r1'}), 'f', 'the role is adopted');

		elsewhere($g, 'a', 'CREATE ROLE team IN ROLE r2, pg_monitor; CREATE ROLE dev IN ROLE team; CREATE ROLE dba SUPERUSER; CREATE ROLE idle');
		$g->ddl('SET ROLE dev; ALTER TABLE t ADD v int; SET ROLE dba; CREATE INDEX CONCURRENTLY ON t (v)');
		is(definition($g, 'b', $_), definition($g, 'a', $_), "an author comes with its rights: $_") foreach qw(dev team dba);
		$g->ddl(<<~'SQL');
			BEGIN; GRANT SELECT ON t TO idle; ROLLBACK;
			REVOKE ALL ON t FROM idle, r1; REASSIGN OWNED BY idle TO staff; DROP OWNED BY idle;
			SET ROLE idle; CREATE TEMP TABLE scratch ();
			SQL
		is(definition($g, 'b', 'idle'), '', 'a role that no other node needs stays here');
	},

	'The origin refuses a command for which a member has no suitable role' => sub {
		my ($g) = @_;
		my $off = 'SET replp2p.replicate_roles = off';

		elsewhere($g, $_, 'CREATE ROLE twin; CREATE ROLE dba SUPERUSER') foreach qw(a b);
		elsewhere($g, 'a', 'CREATE ROLE mine; CREATE ROLE boss; CREATE ROLE child IN ROLE twin');
		elsewhere($g, 'b', 'CREATE ROLE theirs; CREATE ROLE boss SUPERUSER');
		$g->eventually('a', 'SELECT connected FROM replp2p.stat_links') or die;
		# as if b had had the role before it joined
		elsewhere($g, 'b', 'ALTER ROLE staff IN DATABASE postgres RESET replp2p.adopted');
		like(error_of($g, 'a', $_), qr/node "b" has an unrelated role "staff"/, $_) foreach 'ALTER ROLE staff LOGIN', 'DROP ROLE staff';
		elsewhere($g, 'b', 'ALTER ROLE staff IN DATABASE postgres SET replp2p.adopted = on');
		$g->ddl("$off; ALTER TABLE t OWNER TO twin; SET ROLE twin; ALTER TABLE t ADD v int");
		$g->ddl('SET ROLE dba; ALTER TABLE t ADD w int');
		is($g->sql('b', 'SELECT count(v), count(w) FROM t'), '0|0', 'suitable roles need no adoption');
		foreach (
			[ 'GRANT CREATE ON SCHEMA public TO twin', qr/node "b" has an unrelated role "twin"/ ],
			[ 'GRANT SELECT ON t TO child', qr/unrelated role "twin"/ ],
			[ 'SET ROLE twin; CREATE INDEX CONCURRENTLY i ON t (v)', qr/unrelated role "twin"/ ],
			[ 'CREATE ROLE theirs', qr/unrelated role "theirs"/ ],
			[ 'CREATE ROLE theirs IN ROLE staff', qr/unrelated role "theirs"/ ],
			[ 'ALTER ROLE staff RENAME TO theirs', qr/unrelated role "theirs"/ ],
			[ "$off; GRANT SELECT ON t TO mine", qr/"mine" does not exist on node "b"/ ],
			[ "$off; ALTER TABLE t OWNER TO boss", qr/other powers on node "b"/ ],
			[ 'ALTER ROLE mine IN DATABASE postgres SET replp2p.adopted = off; GRANT SELECT ON t TO mine', qr/does not exist on node "b"/ ])
		{
			like(error_of($g, 'a', $_->[0]), qr/ERROR: .*$_->[1].*HINT/s, $_->[0]);
		}
		is($g->sql('a', q{SELECT to_regclass('i'), to_regrole('theirs'), relacl FROM pg_class WHERE relname = 't'}), '||', 'nothing is changed');

		my ($here, $there) = error_of($g, 'a', 'GRANT SELECT ON t TO child') =~ /run: (.*?;)/g;
		$g->sql('a', $here);
		$g->sql('b', $there);
		$g->ddl('GRANT SELECT ON t TO child');
		is(definition($g, 'b', 'child'), definition($g, 'a', 'child'), 'the hint helps');

		$g->set('b', 'replp2p.replicate_roles', 'off');
		like(error_of($g, 'a', 'CREATE ROLE fresh'), qr/"fresh" does not exist on node "b"/, 'a member does not replicate roles');
		$g->ddl('CREATE ROLE theirs; GRANT SELECT ON t TO theirs');
		is($g->sql('b', q{SELECT has_table_privilege('theirs', 't', 'SELECT')}), 't', 'its own role then serves');
	});

cases([],
	'The question passes through a third node, and waits for no member that is down' => sub {
		my $g = Replp2p->group([qw(a b c)], schema => $schema);

		elsewhere($g, $_, 'CREATE ROLE twin') foreach qw(a c);
		$g->set('a', 'replp2p.unreachable_peers', 'c');
		like(error_of($g, 'a', 'GRANT SELECT ON t TO twin'), qr/node "c" has an unrelated role/, 'b passes the question on');

		$g->node('c')->stop;
		$g->sql('a', 'GRANT SELECT ON t TO twin');
		$g->node('c')->start;
		ok($g->eventually('c', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ '"twin" of this server does not belong'}),
			'a member that was down stops at its own role');
		elsewhere($g, 'c', 'ALTER ROLE twin RENAME TO own');
		$g->sync;
		is($g->sql('c', q{SELECT has_table_privilege('twin', 't', 'SELECT'), has_table_privilege('own', 't', 'SELECT')}), 't|f',
			'until that has another name');

		my $first = $g->sql('a', 'SELECT current_user');
		elsewhere($g, 'a', 'CREATE ROLE other SUPERUSER LOGIN');
		$g->node('a')->safe_psql('template1', "ALTER ROLE $first RENAME TO admin", extra_params => [ '-U', 'other' ]);
		$g->sql_as('admin', 'a', 'CREATE TABLE of_admin (id int PRIMARY KEY); INSERT INTO of_admin VALUES (1)');
		ok($g->eventually('c', q{SELECT count(*) = 1 FROM pg_class c JOIN pg_roles r ON r.oid = relowner
			WHERE relname = 'of_admin' AND rolname = 'admin' AND rolsuper AND NOT rolcanlogin}), 'the first superuser can have another name');
	});

done_testing();
