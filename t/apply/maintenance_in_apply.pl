# Code that runs inside apply's insertion of a row leaves the schema as it is, and causes no report of a lost row.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve; CREATE SCHEMA m AUTHORIZATION eve; SET ROLE eve;
CREATE TABLE m.other (id int PRIMARY KEY); CREATE TABLE m.t (id int PRIMARY KEY, command text);
CREATE FUNCTION m.run(command text) RETURNS int LANGUAGE plpgsql AS $$BEGIN
	IF current_setting('session_replication_role') = 'replica' THEN EXECUTE command; END IF; RETURN 0; END$$;
CREATE FUNCTION m.hidden(text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN m.run($1); END';
CREATE INDEX ON m.t (m.hidden(command));
SQL
my $file = q{SELECT pg_relation_filenode('m.other_pkey')};
my $before = $g->sql('b', $file);

$g->ddl(q{INSERT INTO m.t VALUES (1, 'REINDEX TABLE m.other')});
isnt($g->sql('b', $file), $before, 'the function of the index has changed catalogs in apply');
$g->sql('b', 'INSERT INTO m.other VALUES (1)');
$g->sync;
is($g->sql('b', 'SELECT skipped_changes FROM replp2p.stat_capture'), 0, 'capture does not miss the row of another node');

$g->sql('a', q{INSERT INTO m.t VALUES (2, 'CLUSTER m.other USING other_pkey')});
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.failed_changes WHERE error_message ~ 'cannot change the schema'}),
	'CLUSTER cannot mark an index on one node');
done_testing();
