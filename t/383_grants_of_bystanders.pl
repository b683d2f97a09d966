# The GRANTs of a role without tables, beside a REVOKE, an owner's command, and rejoin(). security.md lists the cases that remain.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.dead_after = 1\n");
$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE bob; CREATE ROLE carl; CREATE TABLE t (id serial PRIMARY KEY, v int);
CREATE VIEW w AS SELECT 1; ALTER VIEW w OWNER TO bob; GRANT SELECT ON t, t_id_seq, w TO eve WITH GRANT OPTION;
SQL

my $eve = $g->node('b')->background_psql('postgres');
$eve->query_safe('SET ROLE eve; BEGIN; GRANT SELECT ON w TO carl');
$g->ddl('SET ROLE bob; REVOKE ALL ON w FROM eve CASCADE');
$eve->query_safe('COMMIT');
ok($g->eventually('b', q{SELECT has_table_privilege('eve', 'w', 'SELECT'), has_table_privilege('carl', 'w', 'SELECT')}, 'f|f'),
	'a REVOKE that has met her lock takes effect afterwards');
$g->sync;
$g->sql_all(q{SELECT replp2p.skip_failed(id) FROM replp2p.schema_changes WHERE state = 'failed'});

$g->ddl('CREATE ROLE deputy IN ROLE bob; CREATE VIEW x AS SELECT 1; ALTER VIEW x OWNER TO bob; GRANT SELECT ON x TO eve, carl');
$eve->query_safe('SET client_min_messages = error; BEGIN; GRANT SELECT ON x TO carl');
$g->ddl('SET ROLE bob; REVOKE SELECT ON x FROM carl');
$eve->query_safe('SET ROLE deputy; GRANT SELECT, INSERT ON x TO carl; COMMIT');
$eve->quit;
$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state = 'failed' AND error ~ 'lock timeout'}) or die;
is($g->sql('b', q{SELECT has_table_privilege('carl', 'x', 'SELECT')}), 't', 'but it does not undo the later GRANT of another role');
$g->ddl('DROP VIEW x');

$g->ddl_at_once(a => 'GRANT UPDATE ON t TO bob', b => 'SET ROLE eve;' . 'GRANT SELECT ON t TO carl; REVOKE SELECT ON t FROM carl;' x 5);
ok($g->node('b')->log_contains('WARNING:  role "eve" has too many concurrent commands'), q{many of her commands do not run again after an owner's});

# With her grant option, a member of the owner would no longer revoke in the owner's name.
$g->ddl('CREATE ROLE maker LOGIN IN ROLE eve; CREATE SCHEMA AUTHORIZATION maker; ALTER ROLE deputy LOGIN;
	GRANT SELECT ON w TO eve WITH GRANT OPTION; GRANT TEMP ON DATABASE postgres TO eve WITH GRANT OPTION');
foreach my $role (qw(eve maker))
{
	like($g->sql_as($role, 'b', "GRANT $_ TO deputy WITH GRANT OPTION"), qr/42501: .*grant option/, "$role cannot pass on the option for $_")
	  foreach 'SELECT ON w', 'SELECT ON t_id_seq', 'TEMP ON DATABASE postgres';
}
unlike($g->sql_as('deputy', 'b', 'GRANT SELECT ON w TO carl WITH GRANT OPTION'), qr/ERROR|WARNING/, 'a member of the owner can');
$g->sync;

my $privileges = q{SELECT string_agg(i::text, ' ' ORDER BY i::text) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid, unnest(relacl || attacl) i WHERE relnamespace = 2200};
$g->ddl('SET ROLE eve; GRANT SELECT (v) ON t TO bob');
# pg_dump writes this view after the primary key
$g->ddl('CREATE MATERIALIZED VIEW late AS SELECT id, v FROM t GROUP BY id; GRANT SELECT ON late TO eve WITH GRANT OPTION');
$g->lose_slot('a', 'SET ROLE eve; GRANT SELECT (id) ON t TO carl; GRANT SELECT ON t_id_seq, late TO carl; SET ROLE bob; REVOKE ALL ON w FROM bob');
$g->node('a')->stop;
$g->sql('b', q{SELECT replp2p.evict_node('a')});
$g->sql_as('eve', 'b', 'GRANT SELECT ON TABLE t TO carl;' . join('', map { "ALTER ROLE eve SET work_mem = $_;" } 100 .. 160));
$g->eventually('b', q{SELECT count(*) = 0 FROM replp2p.schema_log WHERE command ~ 'ON TABLE t'}) or die 'not forgotten';
$g->node('a')->start;
$g->sql('a', "SELECT replp2p.rejoin('" . $g->sql('b', 'SELECT replp2p.create_invite()') . "')");
is(eval { $g->ready('a'); $g->sql('a', $privileges) } // $@, $g->sql('b', $privileges), 'rejoin() overcomes their unsent and forgotten commands');

$g->sync;
$g->lose_slot('a', 'REVOKE ALL ON w FROM bob');
$g->sql('a', 'SELECT replp2p.rejoin()');
ok($g->eventually('a', q{SELECT last_error ~ 'another schema' FROM replp2p.stat_join}), 'but it does not undo the REVOKE of an administrator');
done_testing();
