# Each node has its own rows in an unlogged table. SET LOGGED must not leave them in a replicated one.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
CREATE TABLE child (PRIMARY KEY (id)) INHERITS (cache); INSERT INTO child VALUES (1);
SQL

$g->sql('b', 'INSERT INTO cache VALUES (2)');
$g->sql('a', 'ALTER TABLE cache SET LOGGED; INSERT INTO cache VALUES (3)');
ok($g->eventually('b', q{SELECT error_hint ~ 'DELETE FROM ONLY public.cache$' FROM replp2p.failed_changes}), 'the command waits for the local row');
$g->sql('b', 'DELETE FROM ONLY cache');
$g->sync;
is($g->sql($_, 'TABLE cache ORDER BY id'), "1\n3", "$_ has only the replicated rows") foreach qw(a b);
$g->ddl('ALTER TABLE cache SET LOGGED');
is($g->sql('b', 'TABLE ONLY cache'), 3, 'a table that is logged already may have rows');
done_testing();
