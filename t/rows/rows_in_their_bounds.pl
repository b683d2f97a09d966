# If each partition has its own key, a column outside of the key decides where a row belongs. No row is stored elsewhere.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE p (id int, n int NOT NULL, m int NOT NULL DEFAULT 0) PARTITION BY RANGE (n);
CREATE TABLE low PARTITION OF p (PRIMARY KEY (id)) FOR VALUES FROM (0) TO (10);
CREATE TABLE loose (LIKE low INCLUDING ALL);
CREATE FUNCTION total(a low, b low, replp2p.conflict) RETURNS low IMMUTABLE RETURN ROW(a.id, a.n + b.n, 0)::low;
CREATE TABLE whole (id int, n int) PARTITION BY LIST ((whole));
CREATE TABLE pair PARTITION OF whole (PRIMARY KEY (id)) FOR VALUES IN ('(1,2)');
CREATE TABLE others PARTITION OF whole (PRIMARY KEY (id)) DEFAULT;
SQL

like(refusal($g, 'a', q{BEGIN; SELECT replp2p.set_column_merge('low', 'n', 'counter')}), qr/partition key/, 'such a column cannot be merged');
$g->sql('a', "SELECT replp2p.set_column_merge('loose', '$_', 'counter')") foreach qw(n m);
my $attach = 'ALTER TABLE p ATTACH PARTITION loose DEFAULT';
like(refusal($g, 'a', "BEGIN; $attach"), qr/"n" of table "loose" has a merge/, 'nor can a merged column become one');
$g->sql('a', "SELECT replp2p.set_column_merge('loose', 'n', 'none'); $attach");

$g->sql('a', 'INSERT INTO whole VALUES (1, 2), (1, 3); DELETE FROM pair');
$g->sync;
is($g->sql('b', 'TABLE whole'), '1|3', 'the key alone does not decide about a bound on the whole row');

$g->ddl(q{SELECT replp2p.set_conflict_handler('low', 'custom', 'total(low, low, replp2p.conflict)')});
$g->write_at_once(map { $_ => 'INSERT INTO p VALUES (1, 6)' } qw(a b));
ok($g->eventually($_, q{SELECT error_message ~ 'partition bound' FROM replp2p.failed_changes}), "$_ stores no merged row outside of the bound")
  foreach qw(a b);
$g->ddl_alone($_, 'CREATE OR REPLACE FUNCTION total(a low, b low, replp2p.conflict) RETURNS low IMMUTABLE RETURN b') foreach qw(a b);
$g->sync;
$g->same('p', 'both go on with a corrected function');
done_testing();
