# A table that pg_dump has written is restored on a live node. The rows come before the primary key, so other
# nodes get them without one. Schema changes are not replicated here: an operator restores the schema elsewhere.
#
# b has the schema beforehand. c gets it when the rows have failed there. On d, somebody restores all of the dump.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c', 'd' ], conf => "replp2p.replicate_ddl = off\n");

# Write dumps of a table that another database has: all of it, and its schema.
my %dump = map { $_ => "$PostgreSQL::Test::Utils::tmp_check/$_.sql" } 'all', 'schema';
$g->sql('a', 'CREATE DATABASE old');
$g->node('a')->safe_psql('old', <<'SQL');
CREATE TABLE item (id serial PRIMARY KEY, name text UNIQUE, v int);
CREATE TABLE part (id int PRIMARY KEY, item int REFERENCES item);
INSERT INTO item (name, v) SELECT 'n' || i, i FROM generate_series(1, 1000) i;
INSERT INTO part SELECT i, i FROM generate_series(1, 10) i;
SQL
my $old = $g->node('a')->connstr('old');
system_or_bail('pg_dump', '-d', $old, '-f', $dump{all});
system_or_bail('pg_dump', '-d', $old, '-f', $dump{schema}, '--schema-only');

sub restore
{
	my ($name, $what) = @_;
	system_or_bail('psql', '-Xq', '-v', 'ON_ERROR_STOP=1', '-d', $g->node($name)->connstr('postgres'), '-f', $dump{$what});
	return;
}

restore('b', 'schema');
$g->sql('d', 'SELECT replp2p.pause_apply()');	# else rows of a would be in the table before its key
restore('a', 'all');
ok($g->eventually('c', q{SELECT count(*) > 0 FROM replp2p.failed_changes WHERE error_hint LIKE 'Create the table on this node%'}),
	'a node without the table says what to do');
restore('c', 'schema');
restore('d', 'all');
$g->sql('d', 'SELECT replp2p.resume_apply()');
$g->sync;
$g->same($_, "$_: all nodes have the rows, also those that were restored twice") foreach ('item', 'part');

# The rows are like any others.
$g->sql('a', 'DELETE FROM item WHERE id = 500');
$g->sql('b', 'UPDATE item SET v = -v WHERE id <= 100');
$g->sql('c', 'UPDATE item SET id = 2000 WHERE id = 600');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql($_, "UPDATE item SET name = '$_' WHERE id = 700") foreach $g->names;
$g->sql('a', 'DELETE FROM item WHERE id = 800');
$g->sql('d', 'UPDATE item SET v = 0 WHERE id = 800');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
$g->same('item', 'updates, deletes and conflicts');
is($g->sql('c', 'SELECT count(*), min(v), max(id) FROM item'), '999|-100|2000', 'and they are right');
is($g->sql($_, 'SELECT count(*) FROM replp2p.failed_changes'), 0, "nothing has failed on $_") foreach $g->names;

$g->stop;
done_testing();
