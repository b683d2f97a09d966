# No role keeps a right on one node by changing the grantor of a REVOKE.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE readers ADMIN eve; CREATE ROLE owner; CREATE ROLE deputy IN ROLE owner;
CREATE SCHEMA s AUTHORIZATION owner CREATE TABLE t (id int PRIMARY KEY); CREATE DOMAIN s.d int; ALTER DOMAIN s.d OWNER TO owner;
GRANT SELECT ON s.t TO readers WITH GRANT OPTION; GRANT USAGE ON SCHEMA s TO readers WITH GRANT OPTION;
REVOKE ALL ON TYPE s.d FROM PUBLIC; GRANT USAGE ON TYPE s.d TO readers WITH GRANT OPTION;
SQL
$g->ddl_at_once(b => 'SET ROLE eve; GRANT readers TO deputy',
	a => join '', 'SET ROLE deputy;', map { "REVOKE $_ FROM readers;" } 'SELECT ON s.t', 'USAGE ON DOMAIN s.d', 'USAGE ON SCHEMA s');
is($g->sql('b', q{SELECT has_table_privilege('eve', 's.t', 'SELECT'), has_type_privilege('eve', 's.d', 'USAGE'), has_schema_privilege('eve', 's', 'USAGE')}),
	'f|f|f', 'a member of the owner revokes as the owner, despite a new membership');

$g->ddl(q{CREATE TEXT SEARCH CONFIGURATION mine (COPY = german); SET default_text_search_config = mine;
	CREATE MATERIALIZED VIEW words AS SELECT to_tsvector('die running dogs')});
ok($g->eventually('b', q{SELECT relispopulated FROM pg_class WHERE relname = 'words'}), 'a view is filled');
$g->same('words', 'with the text search configuration of its command');
$g->ddl(<<'SQL');
CREATE SCHEMA closed; CREATE TEXT SEARCH CONFIGURATION closed.c (COPY = simple); ALTER TABLE s.t OWNER TO owner;
SET default_text_search_config = 'closed.c'; SELECT to_tsvector(''); SET ROLE owner; ALTER TABLE s.t ADD CONSTRAINT small CHECK (abs(id) < 9)
SQL
is($g->sql('b', q{SELECT count(*) FROM pg_constraint WHERE conname = 'small'}), 1, 'a configuration that its role cannot use blocks no command');

$g->ddl(<<'SQL');
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY, p int REFERENCES parent)
SQL
$g->sql('b', q{SELECT replp2p.set_aside('child')});
like($g->sql_as($g->sql('b', 'SELECT user'), 'b', 'TRUNCATE parent CASCADE'), qr/was set aside/, 'CASCADE does not empty a table that was set aside');
done_testing();
