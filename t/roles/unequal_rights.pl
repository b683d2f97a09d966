# No role keeps or gains a right on one node only, and no stored password stops another node.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'No role keeps a right by changing the grantor of a REVOKE' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE ROLE eve LOGIN; CREATE ROLE readers ADMIN eve; CREATE ROLE owner; CREATE ROLE deputy IN ROLE owner;
			CREATE SCHEMA s AUTHORIZATION owner CREATE TABLE t (id int PRIMARY KEY); CREATE DOMAIN s.d int;
			ALTER DOMAIN s.d OWNER TO owner;
			GRANT SELECT ON s.t TO readers WITH GRANT OPTION; GRANT USAGE ON SCHEMA s TO readers WITH GRANT OPTION;
			REVOKE ALL ON TYPE s.d FROM PUBLIC; GRANT USAGE ON TYPE s.d TO readers WITH GRANT OPTION;
			SQL
		$g->ddl_at_once(b => 'SET ROLE eve; GRANT readers TO deputy',
			a => join '', 'SET ROLE deputy;', map { "REVOKE $_ FROM readers;" } 'SELECT ON s.t', 'USAGE ON DOMAIN s.d',
				'USAGE ON SCHEMA s');
		is($g->sql('b', q{SELECT has_table_privilege('eve', 's.t', 'SELECT'), has_type_privilege('eve', 's.d', 'USAGE'),
			has_schema_privilege('eve', 's', 'USAGE')}),
			'f|f|f', 'a member of the owner revokes as the owner, despite a new membership');
	},

	'No role keeps a right by acting at the same time as a command on another node' => sub {
		my ($g) = @_;

		$g->ddl('CREATE SCHEMA hr; CREATE TABLE t (id int PRIMARY KEY); CREATE FUNCTION f() RETURNS int RETURN 1');
		$g->ddl('CREATE ROLE eve; CREATE ROLE bob; CREATE ROLE staff ROLE eve; CREATE ROLE club ADMIN eve;
			GRANT USAGE ON SCHEMA hr TO staff;
			GRANT SELECT ON t TO eve WITH GRANT OPTION; ALTER FUNCTION f OWNER TO eve; SET ROLE eve; GRANT SELECT ON t TO bob');
		foreach (
			[ 'REVOKE staff FROM eve', q{ALTER ROLE eve SET default_text_search_config = 'hr.x'},
				q{pg_has_role('eve', 'staff', 'MEMBER')} ],
			[ 'REVOKE club FROM eve', 'GRANT club TO bob', q{pg_has_role('eve', 'club', 'MEMBER')} ],
			[ 'REVOKE ALL ON t FROM eve CASCADE', 'REVOKE SELECT ON t FROM bob', q{has_table_privilege('eve', 't', 'SELECT')} ],
			[ 'ALTER FUNCTION f OWNER TO bob', 'REVOKE ALL ON FUNCTION f FROM PUBLIC',
				q{proowner = 'eve'::regrole FROM pg_proc WHERE proname = 'f'} ])
		{
			my ($revoke, $hers, $right) = @$_;

			$g->ddl_at_once(a => $revoke, b => "SET SESSION AUTHORIZATION eve; $hers");
			is($g->sql('b', "SELECT $right"), 'f', "$hers does not undo $revoke");
		}
		$g->sql_all(q{SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = 'failed'});
	},

	'SCRAM verifiers that only some major versions accept stop neither apply nor a join' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id serial PRIMARY KEY)');
		$g->ddl('CREATE ROLE eve LOGIN');

		# Version 18 stores this as a verifier, and older ones take it for a password.
		my $key = 'A' x 43 . '=';
		my $unsalted = "ALTER ROLE eve PASSWORD 'SCRAM-SHA-256\$4096:\$$key:$key'";
		$g->sql_as('eve', 'a', $unsalted);
		$g->sync;
		is($g->sql('b', q{SELECT count(*) FROM replp2p.schema_changes WHERE state = 'failed'}), 0,
			'a verifier without a salt is not sent');
		$g->node('a')->safe_psql('template1', $unsalted, extra_params => [ '-U', 'eve' ]);

		# Version 18 refuses this one, and older ones store it.
		my $long = "ALTER ROLE wordy PASSWORD 'SCRAM-SHA-256\$4096:@{[ 'A' x 600 ]}\$$key:$key'";
		$g->ddl('CREATE ROLE wordy LOGIN');
		like($g->sql_as('wordy', 'a', $long), qr/ERROR:  54000/, 'a long verifier is refused');
		$g->node('a')->psql('template1', $long, extra_params => [ '-U', 'wordy' ]);

		$g->add_cluster('c');
		$g->join('c', 'a');
		is($g->sql('c', q{SELECT count(*), (SELECT rolpassword FROM pg_authid WHERE rolname = 'wordy') FROM t}), '0|',
			'neither stops a join, and the long one is left out');
	});

cases([],
	'No form of a command gives a member to a role that is powerful only on the receiving node' => sub {
		my $g = Replp2p->group(['a'], schema => 'CREATE ROLE trudy LOGIN; CREATE SCHEMA m AUTHORIZATION trudy');
		$g->add_cluster('b');
		$g->sql('b', 'CREATE ROLE boss SUPERUSER');
		$g->sql('a', 'CREATE ROLE mallory LOGIN; CREATE ROLE eve LOGIN; CREATE ROLE boss; CREATE ROLE ops; CREATE ROLE ops2');
		$g->join('b', 'a');
		$g->sql('b', 'SET replp2p.replicate_roles = off; GRANT boss TO ops, ops2');

		foreach my $case ([ 'mallory', 'ALTER GROUP ops ADD USER mallory' ], [ 'eve', 'ALTER GROUP boss ADD USER eve' ],
			[ 'trudy', 'GRANT ops2 TO trudy' ])
		{
			my ($role, $command) = @$case;

			$g->ddl($command);
			unlike($g->sql_as($role, 'b', q{SET ROLE boss; SELECT ('read ' || count(*))::int FROM pg_authid}), qr/read \d/,
				$command);
		}
	});

done_testing();
