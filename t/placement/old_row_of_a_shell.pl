# An update on a node without a replica sends the row that it has read, also if the server reads the table's definition again meanwhile.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => q{CREATE TABLE t (id int PRIMARY KEY, v text); ALTER TABLE t ALTER v SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, 'old')});

$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied') or die;

# The writer waits inside heap_update(), where it stores the long value.
my ($holder, $writer) = map { $g->node('b')->background_psql('postgres') } 1 .. 2;
my $toast = $g->sql('b', q{SELECT reltoastrelid::regclass FROM pg_class WHERE relname = 't'});

$holder->query_safe("SET replp2p.replicate_ddl = off; BEGIN; REINDEX TABLE $toast");
$writer->query_until(qr/begun/, "\\echo begun\nUPDATE t SET v = repeat('b', 5000);\n");
$g->eventually('b', "SELECT count(*) > 0 FROM pg_locks WHERE relation = '$toast'::regclass AND NOT granted") or die;
$g->ddl(q{UPDATE t SET v = 'unseen'});
$g->ddl_alone('b', 'GRANT SELECT ON t TO PUBLIC');
$holder->query_safe('ROLLBACK');
$writer->query_safe('SELECT');
$_->quit for $holder, $writer;
$g->sync;
is($g->sql('a', 'SELECT length(v) FROM t'), 5000, 'the later update wins');
is($g->sql('a', 'SELECT count(*) FROM replp2p.conflicts'), 1, 'and the holder reports the update that it has not seen');
done_testing();
