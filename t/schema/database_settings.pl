# The settings of the database reach each node, and disturb neither its workers nor the sessions of its peers.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

# For each setting: its value in the database, and in the sessions of this test.
my %values = (
	default_transaction_read_only => [qw(on off)],
	default_transaction_isolation => [ 'serializable', 'read\ committed' ],
	default_transaction_deferrable => [qw(on off)],
	role => [qw(nobody none)],
	search_path => [qw(nowhere public)],
	client_encoding => [qw(LATIN1 SQL_ASCII)],
	(map { $_ => [qw(on off)] } qw(quote_all_identifiers exit_on_error transform_null_equals)),
	(map { $_ => [qw(off on)] } qw(row_security array_nulls)),
	(map { ("${_}_timeout" => [ 1, 0 ]) } qw(statement lock idle_session idle_in_transaction_session)));
$ENV{PGOPTIONS} = join ' ', map { "--$_=$values{$_}[1]" } keys %values;

my $g = Replp2p->group([qw(a b)], conf => $LEADER_CONF, schema => 'CREATE TABLE t (id serial PRIMARY KEY)');
my $stored = 'SELECT count(*) FROM pg_db_role_setting, unnest(setconfig) WHERE setrole = 0';

$g->ddl(join '; ', 'BEGIN; CREATE ROLE nobody ROLE postgres', (map { "ALTER DATABASE postgres SET $_ = '$values{$_}[0]'" } sort keys %values), 'COMMIT');
$_->restart foreach $g->nodes;
$g->ready($_) foreach $g->names;
$g->add_cluster('c', conf => $LEADER_CONF);
$g->join('c', 'b');
is($g->sql($_, $stored), keys %values, "$_ has the settings") foreach $g->names;

foreach my $name ($g->names)
{
	leader_set($g, $name);
	$g->sql($name, "ALTER TABLE t ADD $name int; INSERT INTO t DEFAULT VALUES");
	all_follow($g);
}
$g->sync;
$g->same('t', 'each node can lead');
is($g->findings($_, 'worker_errors'), '', "no worker of $_ has failed") foreach $g->names;
unlike($_->log_text, qr/due to [-\w ]+ timeout/, 'no session has timed out') foreach $g->nodes;
like(refusal($g, 'a', 'ALTER DATABASE postgres RESET ALL'), qr/not the leader/, 'a follower refuses the command');
is(refusal($g, 'a', 'ALTER DATABASE postgres RESET temp_tablespaces'), '', 'unless the setting describes the node');
$g->sql('c', 'ALTER DATABASE postgres RESET ALL');
$g->sync;
is($g->sql($_, $stored), 0, "$_ has none after RESET ALL") foreach $g->names;
done_testing();
