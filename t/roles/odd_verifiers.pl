# SCRAM verifiers that only some major versions accept stop neither apply nor a join.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE t (id serial PRIMARY KEY)');
$g->ddl('CREATE ROLE eve LOGIN');

# Version 18 stores this as a verifier, and older ones take it for a password.
my $key = 'A' x 43 . '=';
my $unsalted = "ALTER ROLE eve PASSWORD 'SCRAM-SHA-256\$4096:\$$key:$key'";
$g->sql_as('eve', 'a', $unsalted);
$g->sync;
is($g->sql('b', q{SELECT count(*) FROM replp2p.schema_changes WHERE state = 'failed'}), 0, 'a verifier without a salt is not sent');
$g->node('a')->safe_psql('template1', $unsalted, extra_params => [ '-U', 'eve' ]);

# Version 18 refuses this one, and older ones store it.
my $long = "ALTER ROLE wordy PASSWORD 'SCRAM-SHA-256\$4096:@{[ 'A' x 600 ]}\$$key:$key'";
$g->ddl('CREATE ROLE wordy LOGIN');
like($g->sql_as('wordy', 'a', $long), qr/ERROR:  54000/, 'a long verifier is refused');
$g->node('a')->psql('template1', $long, extra_params => [ '-U', 'wordy' ]);

$g->add_cluster('c');
$g->join('c', 'a');
is($g->sql('c', q{SELECT count(*), (SELECT rolpassword FROM pg_authid WHERE rolname = 'wordy') FROM t}), '0|', 'neither stops a join, and the long one is left out');
done_testing();
