# Every role can update a catalog row by a GRANT that grants nothing. That counts as a lock, and lets no change fail.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => "log_error_verbosity = verbose\n",
	schema => 'CREATE ROLE eve; CREATE TABLE t (id int PRIMARY KEY); GRANT SELECT ON t TO eve');
my $eve = $g->node('b')->background_psql('postgres');

foreach my $command ('TRUNCATE t', 'ALTER TABLE t ADD v text')
{
	$eve->query_safe('SET client_min_messages = error; SET ROLE eve; BEGIN; GRANT SELECT ON t TO eve');
	$g->sql('a', $command);
	$eve->query_safe(q{DO 'BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP END LOOP; END'; COMMIT});
	$g->sync;
	ok(slurp_file($g->node('b')->logfile) !~ /XX000/, "$command does not fail if she commits while it waits");
}
$eve->quit;
done_testing();
