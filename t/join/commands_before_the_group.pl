# A command that is older than the group is not sent. So it must not commit after another node has copied the schema.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([]);

$g->add_cluster($_) foreach 'a', 'b';
$g->sql('a', 'CREATE VIEW early AS SELECT; CREATE VIEW late AS SELECT; CREATE TABLE t (id int)');

# Neither a holder nor a waiter of this lock has a transaction ID, so create_group() does not wait for them.
my (%holders, %commands);
foreach my $name ('early', 'late')
{
	$holders{$name} = $g->node('a')->background_psql('postgres');
	$holders{$name}->query_safe("BEGIN; LOCK $name IN SHARE MODE");
	$commands{$name} = $g->psql('a', "COMMENT ON VIEW $name IS '$name';\n");
}
$holders{late}->query_safe('LOCK t IN SHARE MODE; SET client_min_messages = error; DROP TABLE IF EXISTS t_does_not_exist');
$commands{index} = $g->psql('a', "CREATE UNIQUE INDEX CONCURRENTLY i ON t (id);\n");
$g->eventually('a', 'SELECT count(*) = 3 FROM pg_locks WHERE NOT granted') or die;
$g->sql('a', sprintf(q{SELECT replp2p.create_group('a', '%s')}, $g->dsn_of('a')));
$g->ready('a');

$holders{early}->quit;
ok($g->succeeded($commands{early}), 'it commits while the node is alone');
$g->join('b', 'a');
$holders{late}->query_safe('COMMIT');
$holders{late}->quit;
$commands{$_}{handle}->finish foreach 'late', 'index';
like($commands{late}{output}, qr/began before this database was in its group/, 'and fails afterwards');
is($g->sql($_, q{SELECT obj_description('early'::regclass), obj_description('late'::regclass)}), 'early|', "$_ has only the first result")
  foreach 'a', 'b';
is($g->sql('a', q{SELECT to_regclass('i')}), '', 'CONCURRENTLY fails at its first commit');
done_testing();
