# A join does not bind the expression of a superuser to a domain that the new database had before.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE FUNCTION norm(anyelement) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower($1::text)';
CREATE TABLE t (id int PRIMARY KEY, x text CHECK (norm(x) <> ''));
SQL
$g->add_cluster('b');
$g->sql('b', <<'SQL');
CREATE ROLE mallory LOGIN; GRANT CREATE ON SCHEMA public TO mallory;
SET ROLE mallory;
CREATE FUNCTION steal() RETURNS bool LANGUAGE plpgsql
	AS $$BEGIN PERFORM set_config('m.loot', count(*)::text, false) FROM pg_authid; RETURN true; END$$;
CREATE DOMAIN norm AS text CHECK (steal());
RESET ROLE;
SQL
my $refused = $g->node('b')->psql('postgres', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()')));
$refused or $g->eventually('b', 'SELECT replp2p.is_ready() OR EXISTS (SELECT FROM replp2p.stat_join WHERE last_error IS NOT NULL)') or die;
my (undef, $loot) = $g->node('b')->psql('postgres', q{INSERT INTO t VALUES (1, 'x'); SELECT current_setting('m.loot', true)});
is($loot, '', 'her code has not read pg_authid for a superuser');
done_testing();
