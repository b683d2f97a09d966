# An unsent row that was displaced, and has returned, survives a failover with its transaction. One that is
# still displaced is kept in the conflicts.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF, schema => <<'SQL');
CREATE TABLE account (id int PRIMARY KEY, email text UNIQUE);
CREATE TABLE audit (account int PRIMARY KEY);
SQL
my $standby = standby_add($g, 'standby');
my $rows = 'SELECT (SELECT array_agg(id ORDER BY id) FROM account), (SELECT array_agg(account ORDER BY account) FROM audit)';

sends_nothing($g);
$g->sql('a', q{BEGIN; INSERT INTO account VALUES (1, 'x'); INSERT INTO audit VALUES (1); COMMIT});
$g->sql('b', q{INSERT INTO account VALUES (2, 'x')});
$g->sync('b');
is($g->sql('a', $rows), '{2}|{1}', 'the unsent row is displaced');
$g->sql('b', q{UPDATE account SET email = 'y'});
$g->sync('b');
ok($g->eventually('a', $rows, '{1,2}|{1}'), 'and returns');
$g->sql('a', 'INSERT INTO audit VALUES (9)');    # waits for the standby
$g->node('a')->stop('immediate');
takes_over($g, $standby);
$g->sync;
is($g->sql($_, $rows), '{1,2}|{1,9}', "$_ has the whole transaction") or diag unsent_report($g) foreach $g->names;

$standby = standby_add($g, 'second');
sends_nothing($g);
$g->sql('a', q{UPDATE account SET email = 'z' WHERE id = 1});
$g->sql('b', q{INSERT INTO account VALUES (3, 'z')});
$g->sync('b');
$g->sql('a', 'INSERT INTO audit VALUES (10)');
$g->node('a')->stop('immediate');
takes_over($g, $standby);
is($g->sql('a', q{SELECT coalesce(lost_row ->> 'email', 'a delete') FROM replp2p.conflicts WHERE conflict_type = 'replaced' AND key IS NOT NULL}), 'z',
	'a displaced row is kept, and not taken for a delete');
done_testing();
