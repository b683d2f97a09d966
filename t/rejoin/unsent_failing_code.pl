# Code that fails for an unsent row withholds no write of another role, and chooses no message for it.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF, schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE TABLE other (id int PRIMARY KEY);
SET ROLE mallory;
CREATE FUNCTION m.f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
	IF current_setting('m.ok', true) IS NULL THEN RAISE 'her text' USING errcode = '40001'; END IF; RETURN $1; END$$;
CREATE TABLE m.t (id int PRIMARY KEY); CREATE INDEX ON m.t (m.f(id));
RESET ROLE;
SQL
my $standby = standby_add($g, 'standby');

sends_nothing($g);
$g->sql('a', 'SET ROLE mallory; SET m.ok = 1; INSERT INTO m.t VALUES (1)');
$g->sql('a', 'INSERT INTO other VALUES (1)');
$g->node('a')->stop('immediate');
takes_over($g, $standby);
is($g->sql('a', 'TABLE other'), 1, 'the other write stays') or diag unsent_report($g);
unlike($g->sql('a', q{SELECT message FROM replp2p.conflicts WHERE relation::text ~ 'other'}), qr/her text/, 'no message of hers');
done_testing();
