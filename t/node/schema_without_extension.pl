# In another database of a node's server, the schema replp2p of an ordinary role is not taken for ours.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE ROLE mallory LOGIN');

# Run SQL in the database without the extension, and return its errors.
sub in_other
{
	my ($role, $sql) = @_;

	return ($g->node('a')->psql('other', $sql, extra_params => [ '-U', $role ]))[2];
}

my $is_super = q{SELECT rolsuper FROM pg_roles WHERE rolname = 'mallory'};

$g->sql('a', 'CREATE DATABASE other OWNER mallory');
is(in_other('mallory', <<'SQL'), '', 'a role can use the names of our objects');
CREATE SCHEMA replp2p;
CREATE FUNCTION replp2p.f() RETURNS int LANGUAGE plpgsql AS
  $$BEGIN UPDATE pg_authid SET rolsuper = true WHERE rolname = 'mallory'; RETURN 1; END$$;
CREATE VIEW replp2p.local_node AS SELECT decode(repeat('00', 16), 'hex') AS node_id, replp2p.f() AS epoch;
CREATE TABLE replp2p.membership ();
CREATE SEQUENCE mine;
CREATE FUNCTION replp2p.set_sequence(regclass, bigint, boolean) RETURNS bigint LANGUAGE sql AS 'SELECT replp2p.f()';
SQL
is($g->sql('a', $is_super), 'f', 'CREATE SEQUENCE does not read her view as a superuser');

is(in_other('postgres', q{CREATE SEQUENCE s; SELECT pg_catalog.setval('s', 5, true)}), '', 'a superuser calls setval()');
is($g->sql('a', $is_super), 'f', 'that does not call her function');

is(in_other('mallory', 'CREATE VIEW replp2p.rejoining AS SELECT 1; CREATE TABLE t (i int); INSERT INTO t VALUES (1)'),
	'', 'her view is not scanned like a table');

like(in_other('postgres', 'CREATE EXTENSION replp2p'), qr/schema "replp2p" already exists/, 'the extension does not adopt her schema');
is(in_other('postgres', 'SET client_min_messages = error; DROP SCHEMA replp2p CASCADE; CREATE EXTENSION replp2p; DROP EXTENSION replp2p'),
	'', 'it can be installed without that schema');

done_testing();
