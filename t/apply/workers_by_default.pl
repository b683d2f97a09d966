# With the default settings, apply starts writers for costly rows, and readers for a slow disk.
use strict;
use warnings;
use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backlog;

my $library = rel2abs("$PostgreSQL::Test::Utils::tmp_check/slow_disk.so");
my $flag = "$library.on";
system_or_bail('gcc', '-shared', '-fPIC', '-o', $library, 'contrib/bench/slow_disk.c', '-ldl');
my $g = Replp2p->group([ 'a', 'b' ], conf => "shared_buffers = 4MB\n", schema => <<'SQL');
CREATE TABLE hot (id int PRIMARY KEY, n int); INSERT INTO hot VALUES (1, 0);
CREATE TABLE costly (id serial PRIMARY KEY, v int); CREATE INDEX ON costly (md5(repeat(v::text, 20000)));
CREATE DOMAIN positive int CHECK (VALUE > 0);
CREATE TABLE large (id positive PRIMARY KEY, v int, pad text) WITH (fillfactor = 10);
INSERT INTO large SELECT i, 0, repeat('x', 700) FROM generate_series(1, 3000) i;
SQL
$g->sync;
pause($g, 'b');

SKIP:
{
	skip 'one processor needs no writers', 1 if `getconf _NPROCESSORS_ONLN` < 2;
	my $commits = 0;
	# on a busy machine, a backlog can be gone before the workers have started
	for (my $round = 0; $round < 20 && $commits == 0; $round++)
	{
		$g->sql('a', "DO 'BEGIN FOR i IN 1..1200 LOOP UPDATE hot SET n = n + 1; INSERT INTO costly (v) VALUES (i); COMMIT; END LOOP; END'");
		$commits = drain($g, 'b', 'a');
	}
	cmp_ok($commits, '>', 0, 'workers apply costly rows, although each transaction updates the same row');
}

{
	local @ENV{qw(LD_PRELOAD SLOW_DISK)} = ($library, $flag);
	$g->node('b')->restart;
}
$g->up('b');
$g->sql('a', 'UPDATE large SET v = 1');
append_to_file($flag, '');
cmp_ok(drain($g, 'b', 'a', 'changes_read_ahead'), '>', 0, 'readers get changes of a large transaction');
unlink $flag;
ok($g->eventually('b', "SELECT count(*) = 0 FROM $WORKERS"), 'the workers end');
ok($g->eventually('b', "SELECT idx_tup_fetch > 3000 FROM pg_stat_user_tables WHERE relname = 'large'"), 'they have read rows');
$g->same($_, "$_ is the same") for qw(hot costly large);
$g->stop;
done_testing();
