# A displaced row that cannot be read any more does not stop a failover.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . $FAILOVER_CONF . "replp2p.change_timeout = 1000\n", schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE TABLE other (id int PRIMARY KEY);
CREATE TABLE m.t (id int PRIMARY KEY, u text UNIQUE, v regclass); GRANT INSERT ON m.t TO mallory;
SQL
my $standby = standby_add($g, 'standby');

sends_nothing($g);
my $session = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'mallory' ]);
$session->query_safe(q{CREATE TEMP TABLE x (); INSERT INTO m.t VALUES (1, 'x', 'x'), (2, 'y', NULL)});
$g->sql('b', q{INSERT INTO m.t VALUES (3, 'x'), (4, 'y')});
$g->sync('b');
is($g->sql('a', 'SELECT count(*) FROM replp2p.displaced_rows'), 2, 'her unsent rows are displaced');
$session->query_safe('DROP TABLE x');
$session->quit;
$g->sql('a', 'INSERT INTO other VALUES (1)');    # waits for the standby
$g->node('a')->stop('immediate');
ok(eval { takes_over($g, $standby); 1 }, 'the standby takes over') or diag $@;
done_testing();
