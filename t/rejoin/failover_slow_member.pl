# A failover publishes the unsent writes also if a running member is slow to apply.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b c)], conf => $FAILOVER_CONF, schema => 'CREATE TABLE item (id text PRIMARY KEY); CREATE TABLE busy (id serial PRIMARY KEY)');

foreach my $pair ([qw(b c)], [qw(c b)])
{
	my ($slow, $other) = @$pair;
	my $standby = standby_add($g, "standby_$slow");
	my $session = $g->node($slow)->background_psql('postgres');

	# a lock like that of REINDEX, which the server ends after 18 s
	$session->query_safe(q{SET idle_in_transaction_session_timeout = '18s'; BEGIN; LOCK busy IN SHARE MODE});
	my $id = $g->sql($other, 'INSERT INTO busy DEFAULT VALUES RETURNING id');
	$g->eventually('a', "SELECT count(*) = 1 FROM busy WHERE id = $id") or die 'not applied';
	sends_nothing($g);
	$g->sql('a', "INSERT INTO item VALUES ('$slow')");
	$g->node('a')->stop('immediate');
	takes_over($g, $standby);
	$session->quit;
	$g->sync;
	is(join(' ', $g->sql_all("SELECT count(*) FROM item WHERE id = '$slow'")), '1 1 1', "$slow is slow: the acknowledged row is on all nodes") or diag unsent_report($g);
}
done_testing();
