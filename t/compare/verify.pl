# verify() finds exactly the rows that differ, while all nodes write.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v int, long text, at timestamptz, n numeric, d float8[]);
ALTER TABLE t ALTER long SET STORAGE EXTERNAL;
INSERT INTO t SELECT i, i, repeat('x', 3000), now(), i / 7.0, ARRAY[i / 3.0] FROM generate_series(1, 3000) i;
CREATE TABLE named (id int PRIMARY KEY, name text UNIQUE);
CREATE TABLE parts (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (100);
CREATE TABLE keyless (v int, w text);
INSERT INTO keyless VALUES (-1, 'twice'), (-1, 'twice'), (NULL, NULL);
CREATE TABLE odd (id int PRIMARY KEY, j jsonb, long text, period tstzrange, words text[]);
INSERT INTO odd SELECT i, NULL, repeat('x', 2000000 * (i - 1)), '[2020-01-02,)', ARRAY[chr(228)] FROM generate_series(1, 2) i;
CREATE TYPE moment AS (at timestamptz);
CREATE TABLE dated (id int PRIMARY KEY, m moment);
INSERT INTO dated VALUES (1, ROW(now()));
CREATE SCHEMA shop; -- in which the peers' role has no rights
CREATE TABLE shop.item (id int PRIMARY KEY, v int);
CREATE TABLE wide (id int PRIMARY KEY, v char(1000));
ALTER TABLE wide ALTER v SET STORAGE PLAIN;
INSERT INTO wide SELECT i, i FROM generate_series(1, 20000) i;
CREATE TABLE divided (shop int, id int, v int, PRIMARY KEY (shop, id));
INSERT INTO divided SELECT i / 1000, i % 1000, i FROM generate_series(1, 8000) i;
CREATE TABLE word (name text COLLATE "C" PRIMARY KEY, v int);
INSERT INTO word SELECT CASE WHEN i % 2 = 0 THEN 'B' ELSE 'a' END || i, i FROM generate_series(1, 3000) i;
INSERT INTO parts SELECT i, i FROM generate_series(1, 99) i;
SQL

# Rows change all the time, some of them again and again, and rows come and go.
my $script = $g->node('a')->basedir . '/load.sql';
append_to_file($script, <<'SQL');
\set id random(301, 3000)
\set hot random(1, 5)
\set new random(5000, 5100)
UPDATE t SET v = v + 1 WHERE id = :id;
UPDATE t SET v = v + 1 WHERE id = :hot;
DELETE FROM t WHERE id = :new;
INSERT INTO t VALUES (:new, 0) ON CONFLICT DO NOTHING;
INSERT INTO named VALUES (:new, :hot) ON CONFLICT DO NOTHING;
DELETE FROM named WHERE id = :new - 1;
INSERT INTO keyless VALUES (:hot);
INSERT INTO shop.item VALUES (:new, 0) ON CONFLICT (id) DO UPDATE SET v = item.v + 1;
SQL
my @clients = map { $g->load($_, $script, 40) } $g->names;

sub verify
{
	my ($name, $args) = @_;
	return $g->sql($name, "SELECT relation, key, node_name, row->>'v' FROM replp2p.verify($args) ORDER BY 1::text, 2, 3");
}

foreach my $round (1 .. 4)
{
	my $name = ($g->names)[ $round % 3 ];
	is(verify($name, "'t'"), '', "no false alarm on $name");
	is(verify($name, "'named'"), '', 'nor for rows that displace one another');
	is(verify($name, "'shop.item'"), '', 'nor in another schema');
	is(verify($name, "'keyless'"), '', 'nor without a key');
}

$g->halt(@clients);
$g->sync;

# On all nodes, row 1 stays, and hundreds of others are displaced.
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach qw(a b);
$g->sql('a', q{INSERT INTO named SELECT i, 'n' || i FROM generate_series(10000, 10300) i});
$g->sql('b', q{INSERT INTO named SELECT i + 1000, 'n' || i FROM generate_series(10000, 10300) i; INSERT INTO named VALUES (1, 'one') ON CONFLICT DO NOTHING});
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach qw(a b);
$g->sync;
cmp_ok($g->sql('a', q{SELECT count(*) FROM replp2p.displaced WHERE relation = 'named'::regclass}), '>=', 301, 'rows are displaced');
$g->change_alone('b', 't', q{DELETE FROM t WHERE id = 100});
$g->change_alone('b', 't', q{INSERT INTO t VALUES (9000, 9)});
$g->change_alone('c', 't', q{UPDATE t SET v = -1 WHERE id = 200});
$g->change_alone('c', 't', q{UPDATE t SET long = long || 'y' WHERE id = 300});
$g->change_alone('c', 'named', q{UPDATE named SET name = 'planted' WHERE id = 1});
$g->change_alone('b', 'keyless', q{INSERT INTO keyless VALUES (-1, 'twice'), (-1, 'twice'), (-2, 'only')});
$g->change_alone('c', 'keyless', q{DELETE FROM keyless WHERE v IS NULL});
@clients = map { $g->load($_, $script, 40) } $g->names;

my $found = $g->sql('a', q{SELECT key->>'id', string_agg(node_name || CASE WHEN row IS NULL THEN ' -' ELSE '' END, ',' ORDER BY node_name) FROM replp2p.verify('t') GROUP BY 1 ORDER BY 1::int});
is($found, "100|a,b -,c\n200|a,b,c\n300|a,b,c\n9000|a -,b,c -", 'exactly the planted differences are found');
is($g->sql('a', q{SELECT differences FROM replp2p.stat_verify WHERE relation = 't'::regclass}), 4, 'stat_verify has their number');
like($g->findings('a', 'equality'), qr/not the same on all nodes: 4 \(in public.t\)/, 'health() names them');
my $counts = q{string_agg(coalesce(row->>'count', '0'), ',' ORDER BY node_name)};
is($g->sql('a', "SELECT key->>'v', $counts FROM replp2p.verify('keyless') GROUP BY key ORDER BY key->'v'"),
	"|1,1,0\n-2|0,1,0\n-1|2,4,2", 'rows without a key are counted');
$g->halt(@clients);
$g->sync;
is($g->sql('a', q{SELECT DISTINCT key->>'id' FROM replp2p.verify('named')}), 1, 'also in a table with displaced rows');

$g->sql('a', 'TRUNCATE keyless');

# Values are compared as they are stored, whatever the json of the result and the settings of the client make of them.
is($g->sql('a', q{SET DateStyle = 'German'; SET TimeZone = 'Asia/Kathmandu'; SET client_encoding = 'LATIN1';
	SELECT count(*) FROM replp2p.verify('odd'); SELECT count(*) FROM replp2p.verify('dated')}), "0\n0", 'settings are no difference');
$g->change_alone('b', 'odd', q{UPDATE odd SET j = 'null' WHERE id = 1; UPDATE odd SET long = long || 'y' WHERE id = 2});
is($g->sql('a', q{SELECT DISTINCT key->>'id' FROM replp2p.verify('odd') ORDER BY 1}), "1\n2",
	'json null beside NULL, and a row that is too large to be shown');
$g->sql('a', 'UPDATE odd SET j = NULL, long = NULL');

# Each node fills a materialized view when it gets to it.
my $filled = q{SELECT count(*) = 0 FROM replp2p.schema_changes WHERE state <> 'applied'};
$g->ddl('CREATE MATERIALIZED VIEW report AS SELECT id, pg_backend_pid() * (id / 99) AS pid FROM parts');
$g->eventually($_, $filled) foreach $g->names;
is($g->sql('a', q{SELECT count(*), count(key), min(key->>'id') FROM replp2p.verify() WHERE relation = 'report'::regclass}), '9|3|99',
	'rows of a materialized view that differ are found, and those of other nodes are not shown');
like($g->findings('a', 'equality'), qr/public.report/, 'health() names it');
$g->ddl('DROP MATERIALIZED VIEW report; CREATE MATERIALIZED VIEW report AS TABLE parts');
is(verify('a', "'report'"), '', 'one that is still to be filled is no difference');
$g->eventually($_, $filled) foreach $g->names;

# A large table is compared in pieces: here after 1000 and 5000 rows. No row is missed or found twice at their borders,
# or before the first one and after the last one of a node.
my @planted = map { [ int($_ / 1000), $_ % 1000 ] } 1, 2, 999, 1000, 1001, 1002, 4999, 5000, 5001, 5002, 7999, 8000;
$g->change_alone('b', 'divided', join ';', map { "UPDATE divided SET v = -1 WHERE shop = $_->[0] AND id = $_->[1]" } @planted);
$g->change_alone('c', 'divided', 'INSERT INTO divided VALUES (-1, 5), (9, 0)');
is($g->sql('a', q{SELECT count(*), count(DISTINCT key), string_agg(DISTINCT key->>'shop', ',') FROM replp2p.verify('divided')}),
	'42|14|-1,0,1,4,5,7,8,9', 'differences at the borders of pieces are found once');

# The nodes sort strings in different ways, and so would divide the table differently, if the server has ICU.
my $collation = $g->sql('c', q{SELECT coalesce(min(collname), 'C') FROM pg_collation WHERE collname = 'en-x-icu'});
$g->ddl_alone('c', qq{ALTER TABLE word ALTER name TYPE text COLLATE "$collation"});
is(verify('a', "'word'"), '', 'no false alarm if the nodes sort the key differently');
is(verify('c', "'word'"), '', '... and none on the other node');
$g->change_alone('c', 'word', 'DELETE FROM word WHERE v = 2999');
is($g->sql('a', q{SELECT count(*) FROM replp2p.verify('word')}), 3, '... but what differs is found');

# Write the right rows again.
$g->sql('b', q{UPDATE divided SET v = shop * 1000 + id WHERE v = -1});
$g->sql('c', q{DELETE FROM divided WHERE shop IN (-1, 9)});
$g->sql('a', q{UPDATE word SET v = v WHERE v = 2999});
$g->sql('a', q{UPDATE t SET v = v WHERE id IN (100, 200, 300)});
$g->sql('a', q{UPDATE named SET name = name WHERE id = 1});
$g->sql('b', q{DELETE FROM t WHERE id = 9000});
$g->sync;
is(verify('b', "'t'"), '', 'after a repair, the table is equal');
$g->ddl_alone('c', 'ALTER TABLE word ALTER name TYPE text COLLATE "C"');
is(verify('a', ''), '', 'all tables are equal');
is($g->findings('a', 'equality'), '', 'health() has forgotten the difference');

# Warnings and errors name what is not compared.
$g->sql('b', q{SELECT replp2p.exclude_table('wide')});
$g->node('b')->psql('postgres', 'SELECT * FROM replp2p.verify()', stderr => \my $warnings);
like($warnings, qr/table "wide" is not compared, because it is excluded here/, 'b warns of table wide');
$g->node('a')->psql('postgres', q{SELECT * FROM replp2p.verify('wide')}, stderr => \$warnings);
like($warnings, qr/ERROR.*Node "b", table "wide": the table is excluded there/s, 'and a says why b does not compare it');
$g->sql('b', q{SELECT replp2p.include_table('wide')});

# b reads 1 MB in a second, so the 20 MB of this table take 20 seconds, in pieces of about 4.
sub slowly
{
	$g->set('b', 'replp2p.verify_rate', '1MB');
	my $verify = $g->psql('a', "SELECT key->>'id' FROM replp2p.verify('wide') WHERE node_name = 'a';\n");
	ok($g->eventually('a', q{SELECT rows_compared >= 1000 FROM replp2p.stat_verify WHERE state = 'running'}), 'stat_verify shows its progress');
	return $verify;
}
sub cancel
{
	my ($verify) = @_;
	$g->sql('a', q{SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE '%verify(''wide'')%' AND pid <> pg_backend_pid()});
	$verify->{handle}->finish;
	like($verify->{output}, qr/canceling statement/, 'it is cancelled');
	$g->set('b', 'replp2p.verify_rate', undef);
}
$g->change_alone('c', 'wide', 'DELETE FROM wide WHERE id = 500');
my $verify = slowly();
my %xid = map { $_ => $g->sql($_, 'SELECT txid_current()') } 'a', 'b';
foreach my $name (sort keys %xid)
{
	ok($g->eventually($name, "SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_xmin::text::bigint <= $xid{$name}"), "$name: no snapshot is held for the whole table");
}
is($g->sql('a', q{SELECT count(*) FROM replp2p.stat_verify WHERE state = 'running'}), 1, '... while it runs');
cancel($verify);
is($g->sql('a', q{SELECT key->>'id' FROM replp2p.verify('wide') WHERE node_name = 'a'}), 500, 'a difference that was found before is found again');
$g->sql('a', 'UPDATE wide SET v = v WHERE id = 500');
$g->sync;
cancel(slowly());
is($g->sql('a', q{SELECT state, rows_compared >= 1000 FROM replp2p.stat_verify WHERE relation = 'wide'::regclass}), 'interrupted|t', 'stat_verify shows where it was');
$g->change_alone('c', 'wide', 'DELETE FROM wide WHERE id IN (1, 20000)');
$g->node('a')->psql('postgres', q{SELECT key->>'id' FROM replp2p.verify('wide') WHERE node_name = 'a'}, stdout => \my $rest, stderr => \$warnings);
is($rest, 20000, 'the next call compares the rest');
like($warnings, qr/NOTICE:  table "wide" is compared from row \d001 on/, '... and says so');
is($g->sql('a', q{SELECT count(*) FROM replp2p.verify('wide') WHERE node_name = 'a'}), 2, 'and the one after that the whole table');

# Bad input.
foreach my $case ([ q{repair('pg_class', 'b')}, qr/"pg_class" is not a replicated table/ ],
	[ q{verify('pg_class')}, qr/is not a replicated table/ ])
{
	my ($rc, $out, $err) = $g->node('a')->psql('postgres', "SELECT * FROM replp2p.$case->[0]");
	like($err, $case->[1], "refused: $case->[0]");
}
$g->node('c')->stop;
my ($rc, $out, $err) = $g->node('a')->psql('postgres', q{SELECT * FROM replp2p.verify('t')});
like($err, qr/could not compare the tables on all nodes.*Node "c"/s, 'a node that is down is no empty result');

done_testing();
