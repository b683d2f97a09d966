# A join creates whatever the schema of the sponsor contains, and can begin again.
#   - Roles have no more rights than they need. In particular, an owner may lack the rights by which his
#     own objects were made.
#   - If the schema changes during the join, at the sponsor or by hand on the joining node, the join
#     begins again, and finds nothing in its way that it has left.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE ann;
-- objects that depend on nothing but the server itself
CREATE FOREIGN DATA WRAPPER files;
CREATE SERVER disk FOREIGN DATA WRAPPER files;
CREATE ACCESS METHOD pile TYPE TABLE HANDLER heap_tableam_handler;
CREATE CAST (box AS date) WITH INOUT;
CREATE TRANSFORM FOR int LANGUAGE sql (FROM SQL WITH FUNCTION prsd_lextype(internal), TO SQL WITH FUNCTION int4recv(internal));
CREATE SCHEMA shop; GRANT USAGE ON SCHEMA shop TO ann;
CREATE FUNCTION shop.rate() RETURNS numeric LANGUAGE sql IMMUTABLE AS 'SELECT 1.2';
-- the server calls net(1) when it creates the table
CREATE FUNCTION net(numeric) RETURNS numeric LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN $1 * shop.rate(); END';
ALTER FUNCTION net OWNER TO ann;
CREATE TABLE priced (id int PRIMARY KEY, p numeric, n numeric GENERATED ALWAYS AS (p * net(1)) STORED);
INSERT INTO priced SELECT i, i FROM generate_series(1, 100) i;
-- ann has no right on this schema
CREATE SCHEMA closed;
CREATE FUNCTION closed.is_fine(int) RETURNS boolean LANGUAGE sql IMMUTABLE AS 'SELECT $1 > 0';
CREATE DOMAIN fine AS int; ALTER DOMAIN fine ADD CONSTRAINT is_fine CHECK (closed.is_fine(VALUE)) NOT VALID;
ALTER DOMAIN fine OWNER TO ann;
CREATE TABLE closed.t (id int PRIMARY KEY, f fine); INSERT INTO closed.t VALUES (1, 1);
CREATE VIEW seen AS SELECT * FROM closed.t; ALTER VIEW seen OWNER TO ann;
CREATE MATERIALIZED VIEW kept AS SELECT * FROM closed.t; ALTER MATERIALIZED VIEW kept OWNER TO ann;
SQL

# Let a node join until it is killed after it has copied the tables; change something, and start it again.
sub join_again
{
	my ($name, $change, $what) = @_;
	# the join does not wait until its commits are durable, but what it has created must survive the crash here
	my $node = $g->add_cluster($name, conf => "replp2p.crash_point = 'join_before_index'\nwal_writer_delay = 1ms\n");
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, $g->dsn_of($name), $g->sql('a', 'SELECT replp2p.create_invite()')));
	my $postmaster = $node->{_pid};
	ok($g->wait_until(sub { -e $node->data_dir . '/replp2p/crashed_at_join_before_index' && !kill(0, $postmaster) }), "$what: interrupted");
	delete $node->{_pid};
	$change->();
	$g->ready($name);
	push @{ $g->{names} }, $name;
	like(slurp_file($node->logfile), qr/restarting the join from the beginning/, "$what: the join has begun again");
	equal($name, $what);
}

# Test that a node has the schema and the rows of a.
sub equal
{
	my ($name, $what) = @_;
	$g->sync;
	is($g->schema($name), $g->schema('a'), "$what: the same schema");
	is($g->digest($name, $_), $g->digest('a', $_), "$what: the same rows in $_") foreach qw(priced closed.t);
}

$g->add_cluster('b');
$g->join('b', 'a');
equal('b', 'all kinds of objects');
$g->same('kept', 'a view that its owner could not refresh has its rows');

join_again('c', sub {
	$g->sql('a', 'ALTER TABLE priced ADD late int DEFAULT 1');
	$g->node('c')->start;
}, 'changed at the sponsor');

# On the joining node only, the table gets another column. No client can be faster than the worker, so
# the sponsor is down meanwhile.
join_again('d', sub {
	$g->node('a')->stop;
	$g->node('d')->start;
	$g->ddl_alone('d', 'ALTER TABLE priced DROP p CASCADE; ALTER TABLE closed.t ADD mine int');
	$g->node('a')->start;
	$g->up('a');
}, 'changed on the joining node');

done_testing();
