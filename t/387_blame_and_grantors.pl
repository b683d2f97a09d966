# No role keeps a right on one node by shifting a failure to another table, or by changing the grantor of a REVOKE.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "replp2p.set_aside_after = 1s\n");
$g->ddl(<<'SQL');
CREATE ROLE eve LOGIN; CREATE ROLE readers ADMIN eve; CREATE ROLE owner; CREATE ROLE deputy IN ROLE owner;
CREATE SCHEMA s AUTHORIZATION owner CREATE TABLE t (id int PRIMARY KEY); CREATE DOMAIN s.d int; ALTER DOMAIN s.d OWNER TO owner;
GRANT SELECT ON s.t TO readers WITH GRANT OPTION; GRANT USAGE ON SCHEMA s TO readers WITH GRANT OPTION;
REVOKE ALL ON TYPE s.d FROM PUBLIC; GRANT USAGE ON TYPE s.d TO readers WITH GRANT OPTION;
GRANT TEMP ON DATABASE postgres TO eve WITH GRANT OPTION;
SQL
$g->ddl_at_once(b => 'SET ROLE eve; GRANT readers TO deputy',
	a => join '', 'SET ROLE deputy;', map { "REVOKE $_ FROM readers;" } 'SELECT ON s.t', 'USAGE ON DOMAIN s.d', 'USAGE ON SCHEMA s');
is($g->sql('b', q{SELECT has_table_privilege('eve', 's.t', 'SELECT'), has_type_privilege('eve', 's.d', 'USAGE'), has_schema_privilege('eve', 's', 'USAGE')}),
	'f|f|f', 'a member of the owner revokes as the owner, despite a new membership');
like($g->sql_as('eve', 'b', "\\c template1\nGRANT TEMP ON DATABASE postgres TO deputy WITH GRANT OPTION"), qr/42501: .*in this database/,
	'she cannot grant from another database');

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
CREATE TABLE acl (id int PRIMARY KEY); CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE raises (id int PRIMARY KEY, p int REFERENCES parent);
CREATE TABLE stays (id int PRIMARY KEY);
CREATE FUNCTION raises() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE SQLSTATE '53400'; END$$;
CREATE FUNCTION stays() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN LOOP BEGIN PERFORM pg_sleep(100); EXCEPTION WHEN query_canceled THEN END; END LOOP; END$$;
SQL
my @aside;
foreach my $table (qw(raises stays))
{
	$g->ddl("CREATE TRIGGER x AFTER INSERT ON $table FOR EACH ROW EXECUTE FUNCTION $table(); ALTER TABLE $table ENABLE REPLICA TRIGGER x");
	$g->set('b', 'replp2p.change_timeout', '500ms') if $table eq 'stays';
	$g->sql('a', "BEGIN; INSERT INTO $table VALUES (1); TRUNCATE acl; COMMIT");
	push @aside, $table;
	ok($g->eventually('b', q{SELECT string_agg(relation::text, ' ' ORDER BY relation::text) FROM replp2p.aside_tables}, "@aside"),
		"a trigger that $table has only its own table set aside");
}
like($g->sql_as($g->sql('b', 'SELECT user'), 'b', 'TRUNCATE parent CASCADE'), qr/was set aside/, 'CASCADE does not empty such a table');
done_testing();
