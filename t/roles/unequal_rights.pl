# No role gains a right on one node only, and no stored password stops another node.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'SCRAM verifiers that only some major versions accept stop neither apply nor a join' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id serial PRIMARY KEY)');
		$g->ddl('CREATE ROLE eve LOGIN');

		# Version 18 stores this as a verifier, and older ones take it for a password.
		my $key = 'A' x 43 . '=';
		my $unsalted = "ALTER ROLE eve PASSWORD 'SCRAM-SHA-256\$4096:\$$key:$key'";
		$g->sql_as('eve', 'a', $unsalted);
		$g->sync;
		is($g->sql('b', 'SELECT count(*) FROM replp2p.failed_changes'), 0,
			'a verifier without a salt is not sent');
		$g->node('a')->safe_psql('template1', "SET replp2p.replicate_ddl = off; $unsalted");

		# Version 18 refuses this one, and older ones store it.
		my $long = "ALTER ROLE wordy PASSWORD 'SCRAM-SHA-256\$4096:@{[ 'A' x 600 ]}\$$key:$key'";
		$g->ddl('CREATE ROLE wordy LOGIN');
		like($g->sql_as('wordy', 'a', $long), qr/ERROR:  54000/, 'a long verifier is refused');
		$g->node('a')->psql('template1', "SET replp2p.replicate_ddl = off; $long");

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
		$g->sql('b', 'SET replp2p.replicate_roles = off; GRANT boss TO ops, ops2;
			ALTER ROLE boss IN DATABASE postgres SET replp2p.adopted = on');

		foreach my $case ([ 'mallory', 'ALTER GROUP ops ADD USER mallory' ], [ 'eve', 'ALTER GROUP boss ADD USER eve' ],
			[ 'trudy', 'GRANT ops2 TO trudy' ])
		{
			my ($role, $command) = @$case;

			$g->sql('a', $command);
			$g->eventually('b', "SELECT count(*) = 1 FROM replp2p.failed_changes") or die "$command does not stop b";
			$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
			$g->sync;
			unlike($g->sql_as($role, 'b', q{SET ROLE boss; SELECT ('read ' || count(*))::int FROM pg_authid}), qr/read \d/,
				$command);
		}
	});

done_testing();
