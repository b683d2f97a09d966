# PostGIS, with the extensions that its Docker image creates: by a schema change, and by a join.
use strict;
use warnings;
use Test::More;
use Replp2p;

Replp2p->needs_extension('postgis_tiger_geocoder');

my $g = Replp2p->group([ 'a', 'b' ]);

$g->ddl('CREATE SCHEMA gis; CREATE SCHEMA AUTHORIZATION CURRENT_USER; CREATE FUNCTION soundex(varchar) RETURNS text IMMUTABLE RETURN $1');
$g->ddl('ALTER DATABASE postgres SET search_path = gis');
$g->ddl("CREATE EXTENSION $_") foreach qw(postgis postgis_topology fuzzystrmatch postgis_tiger_geocoder);
$_->disconnect foreach $g->nodes;
$g->ddl(q{CREATE TABLE places (id int PRIMARY KEY, at geometry(Point, 4326)); CREATE INDEX ON places USING gist (ST_Transform(at, 3857));
	INSERT INTO places VALUES (1, 'POINT(8 50)'); SELECT CreateTopology('roads', 4326);
	SELECT TopoGeo_AddLineString('roads', 'SRID=4326;LINESTRING(0 0, 2 2)')});
$g->add_cluster('c');
$g->join('c', 'b');
$g->node('c')->disconnect;
is($g->sql($_, 'SHOW search_path'), 'gis, topology, tiger', "clients of $_ find the extensions") foreach $g->names;

$g->sql('c', q{SELECT TopoGeo_AddLineString('roads', 'SRID=4326;LINESTRING(0 2, 2 0)')});
$g->sync;
is($g->sql('a', 'SELECT count(*) FROM roads.edge'), 4, 'the new node splits an edge');
is($g->sql('a', q{SELECT count(*) FROM ValidateTopology('roads')}), 0, 'and the topology is valid');
is($g->sql($_, q{SELECT count(*) FROM pg_depend WHERE refobjid = format('%I.soundex', user)::regproc}), 0,
	"the scripts on $_ have searched no other schema") foreach 'b', 'c';
$g->same_database;
done_testing();
