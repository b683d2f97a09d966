# A session that reads keys from the change logs runs no condition of a domain. It has neither the time limit nor the
# session_user of a worker. And neither a deleted key nor a setting of a role disturbs a failover.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Failover;

my %keys = (
	'd' => 'x', 'd[]' => '[0:1][1:2]={{a,NULL},{"b\\"",""}}', 'pair' => '("a,""",1.5,)', 'pair[]' => '{"(a,1,{b})",NULL}',
	'wrapped' => '(a,2,"{b,c}")', 'drange' => '["a)",)', 'dmultirange' => '{("a""}","a\\\\]"],[b,c)}', 'drange[]' => '{empty,"(,b]"}');
my @types = sort keys %keys;

sub for_all { my ($sql) = @_; return join('', map { $sql->("t$_", $types[$_], $keys{ $types[$_] }) } 0 .. $#types) }

my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . $FAILOVER_CONF, schema => <<'SQL' . for_all(sub { "CREATE TABLE $_[0] (k $_[1] PRIMARY KEY);" }) . 'RESET ROLE');
CREATE ROLE mallory; GRANT CREATE ON SCHEMA public TO mallory;
CREATE DOMAIN one_box AS box; CREATE DOMAIN boxes AS one_box[]; CREATE TABLE keyless (v boxes[]);
CREATE TABLE other (id int PRIMARY KEY);
CREATE TABLE times (t timestamp(3) PRIMARY KEY); INSERT INTO times VALUES ('2020-01-01');
SET ROLE mallory;
CREATE FUNCTION f(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'checked for %', session_user; RETURN true; END$$;
CREATE DOMAIN d AS text COLLATE "C" CHECK (public.f(VALUE));
CREATE TYPE pair AS (x d, gone int, y numeric(3, 1), z d[]); ALTER TYPE pair DROP ATTRIBUTE gone;
CREATE DOMAIN e AS text; CREATE TABLE converted (k varchar PRIMARY KEY); INSERT INTO converted VALUES (1);
CREATE DOMAIN wrapped AS pair;
CREATE TYPE drange AS RANGE (subtype = d);
SQL
my $insert = for_all(sub { "INSERT INTO $_[0] VALUES ('$_[2]');" });
my $convert = 'ALTER TABLE converted ALTER k TYPE e; ALTER DOMAIN e ADD CHECK (public.f(VALUE))';
my $rows = for_all(sub { "TABLE $_[0];" }) . q{SELECT k FROM converted WHERE k = '2'};

# Apply finds the later deletes of b in its log.
$g->ddl_at_once(a => $insert, b => $insert . for_all(sub { "DELETE FROM $_[0];" }));
is($g->sql('b', $rows), '', 'the keys in the log are equal to those that the server reads');

my $boxes = q{INSERT INTO keyless VALUES ('{"{(1,1),(0,0)}";"{(2,2),(0,0)}"}')};
$g->ddl($boxes);
$g->ddl_at_once(a => 'DELETE FROM keyless', b => "DELETE FROM keyless; $boxes");
is($g->sql('b', 'SELECT count(*) FROM keyless'), 1, 'also if an array has another delimiter');

$g->sql('a', 'CREATE ROLE nobody; CREATE ROLE nemo');
$g->ddl_alone('a', $convert);
my $standby = standby_add($g, 'standby');
sends_nothing($g);
$g->sql('a', q{INSERT INTO other VALUES (1); SET replp2p.ddl_lock = off; SET SESSION AUTHORIZATION nemo; ALTER ROLE nemo SET work_mem = '5MB'});
$g->node('a')->stop('immediate');
$g->sql('b', $insert . <<'SQL');
INSERT INTO converted VALUES (2);
INSERT INTO times VALUES ('294276-12-31 23:59:59.9999'); DELETE FROM times WHERE t > '3000-01-01';
SET SESSION AUTHORIZATION nobody; ALTER ROLE nobody SET work_mem = '5MB';
SQL
$g->ddl_alone('b', $convert);
takes_over($g, $standby);
$g->sync;
is($g->sql('b', 'TABLE other'), 1, 'the unsent write is published') or diag unsent_report($g);
is($g->sql('a', $rows), $g->sql('b', $rows), 'the changed keys are copied');
unlike(PostgreSQL::Test::Utils::slurp_file($standby->logfile), qr/reading all rows of table "public.t\d/, 'by the logs');
unlike(PostgreSQL::Test::Utils::slurp_file($g->node('b')->logfile), qr/checked for peer/, 'no condition runs in the session of a peer');
done_testing();
