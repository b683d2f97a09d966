# No role writes past the triggers, rules and keys that a join has not created yet.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN;
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.who = current_user; RETURN NEW; END';
CREATE UNLOGGED TABLE sessions (who text);
CREATE TRIGGER stamp BEFORE INSERT ON sessions FOR EACH ROW EXECUTE FUNCTION stamp();
CREATE TABLE excluded (who text);
CREATE TRIGGER stamp BEFORE INSERT ON excluded FOR EACH ROW EXECUTE FUNCTION stamp();
CREATE UNLOGGED TABLE admins (who text); CREATE VIEW requests AS TABLE admins;
CREATE RULE r AS ON INSERT TO requests DO INSTEAD NOTHING;
CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
GRANT INSERT ON sessions, excluded, requests, cache TO mallory;
SQL
$g->sql('a', q{SELECT replp2p.exclude_table('excluded')});
$g->add_cluster('b');
$g->sql('b', 'CREATE ROLE mallory LOGIN');
$g->set('b', 'replp2p.crash_point', 'stop:join_after_piece');
$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()')));
$g->stopped_at('b', 'join_after_piece');
for my $node (qw(a b))
{
	$g->node($node)->psql('postgres', "INSERT INTO $_ VALUES ('boss')", extra_params => [ '-U', 'mallory' ]) for qw(sessions excluded requests);
	$g->node($node)->psql('postgres', 'INSERT INTO cache VALUES (1), (1)', extra_params => [ '-U', 'mallory' ]);
}
$g->set('b', 'replp2p.crash_point', '');
kill 'CONT', $g->pid('b', 'join');
$g->eventually('b', 'SELECT replp2p.is_ready() OR EXISTS (SELECT FROM replp2p.stat_join WHERE last_error IS NOT NULL)');
is($g->sql('b', 'SELECT last_error FROM replp2p.stat_join'), '', 'she does not stop the join');
$g->sql('b', 'DELETE FROM cache');
$g->ready('b');
for my $node (qw(a b))
{
	is($g->sql($node, "SELECT count(*) FROM $_ WHERE who = 'boss'"), 0, "$node: no forged row in $_") for qw(sessions excluded admins);
}
done_testing();
