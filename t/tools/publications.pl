# A node can have publications, also one FOR ALL TABLES, as tools for change data capture make it, and can
# join again with it. preflight() has the commands that convert it, so that a plain server can subscribe.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING);

my $tables = <<'SQL';
CREATE TABLE referenced (v text UNIQUE);
CREATE TABLE t (id int PRIMARY KEY, v text, r text REFERENCES referenced (v));
CREATE TABLE keyless (v text);
SQL
my $g = Replp2p->group([ 'a', 'b' ], schema => $tables);
$g->sql_all('CREATE PUBLICATION name FOR ALL TABLES');
is($g->sql('a', <<'SQL'), '', 'all our tables have a replica identity, without which the server refuses changes');
SELECT relname FROM pg_class c WHERE relnamespace = 'replp2p'::regnamespace AND relkind = 'r' AND relreplident <> 'f'
	AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)
SQL

my $finding = "SELECT status, detail, hint FROM replp2p.preflight() WHERE check_name = 'publications'";
my ($status, $detail, $hint) = split /\|/, $g->sql('b', $finding);
like("$status: $detail", qr/^WARNING: publications FOR ALL TABLES .*: name$/, 'preflight() names the publication');
my ($command) = $hint =~ /(BEGIN;.*)/s;
$g->sql('b', $command);
like($g->sql('b', $finding), qr/^OK\|/, 'its commands end that');

my $plain = Replp2p->cluster('plain', no_extension => 1);
$plain->safe_psql('postgres',
	sprintf("$tables CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION name", $g->node('b')->connstr('postgres') =~ s/'//gr));
$g->sql('a', "INSERT INTO t VALUES (1, 'a'); INSERT INTO keyless VALUES ('a'); INSERT INTO referenced VALUES ('a')");
$g->sql('b', "INSERT INTO t VALUES (2, 'b')");
my $rows = 'SELECT ' . join ', ', map { "(SELECT string_agg(v, ',' ORDER BY v) FROM $_)" } qw(t keyless referenced);
ok($plain->poll_query_until('postgres', $rows, 'a,b|a|a'), 'a plain server subscribes to it, and gets the rows of all nodes');

# A join commits with the origin DoNotReplicateId. pgoutput asserts that it never meets that, although it works.
my $asserts = $g->sql('b', 'SHOW debug_assertions') eq 'on';
$plain->safe_psql('postgres', 'DROP SUBSCRIPTION s') if $asserts;

# b loses its slot, and misses changes.
$g->sync;
$g->sql('b', 'CREATE PUBLICATION everything FOR ALL TABLES');
ok($g->wait_until(sub {
		!$g->node('b')->psql('postgres', <<'SQL');
SELECT pg_terminate_backend(pid, 2000) FROM replp2p.stat_capture;
SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE plugin = 'replp2p';
SQL
	}), 'a node loses its slot');
$g->eventually('b', "SELECT bool_or(hint ~ 'rejoin') FROM replp2p.health()");
$g->sql('a', "INSERT INTO t VALUES (3, 'c'); INSERT INTO keyless VALUES ('c'); INSERT INTO referenced VALUES ('c')");
$g->sql('b', 'SELECT replp2p.rejoin()');
$g->ready('b');
$g->sync;
is($g->sql('b', $rows), 'a,b,c|a,c|a,c', 'it joins again');
SKIP:
{
	skip 'the server has assertions', 1 if $asserts;
	ok($plain->poll_query_until('postgres', $rows, 'a,b,c|a,c|a,c'), 'and its subscriber follows');
}

$plain->stop;
$g->stop;
done_testing();
