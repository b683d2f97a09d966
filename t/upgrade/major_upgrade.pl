# Servers of two versions in one group, and an upgrade without downtime.
#
# The test follows the runbook in contrib/docs/upgrades.md ("Upgrading PostgreSQL") step by step,
# while an application writes: nodes of the newer version join a group of older ones, clients move,
# and the older nodes leave. No committed transaction may be missing at the end. While both versions
# are in the group, values of all types replicate in both directions, and a node of the older
# version joins, as it would for a way back.
#
# Two minor versions of one major do the same, with one exception: there each can join with the
# other as its sponsor.
#
# This needs a second server of another version, with replp2p. RP_OTHER_BIN is the folder of its
# programs. contrib/dev/mixed gets both servers from Debian's packages and runs this test.
use strict;
use warnings;
use File::Basename qw(dirname);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my ($old, $new, $majors_differ) = Replp2p->two_servers;

# One column for each way in which values are sent; and options and attributes that pg_dump writes.
my $schema = <<'SQL';
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE TYPE place AS (street text, number int);
CREATE DOMAIN percent AS int CHECK (VALUE BETWEEN 0 AND 100);
CREATE TABLE kinds (
	id uuid PRIMARY KEY DEFAULT gen_random_uuid(), node text NOT NULL,
	b bool, i2 int2, i4 int4, i8 int8, f4 float4, f8 float8, n numeric, m money, t text, c char(5), v varchar(9) COLLATE "C",
	y bytea, d date, ti time, tz timetz, ts timestamp, tstz timestamptz, iv interval, j json, jb jsonb, jp jsonpath,
	ip inet, net cidr, mac macaddr, mac8 macaddr8, bits bit(3), vb varbit, p point, bx box, poly polygon,
	tsv tsvector, tsq tsquery, r int4range, mr nummultirange, tr tstzrange, lsn pg_lsn, x xid8, rt regtype, xm xml,
	ia int[], ta text[], mo mood, moa mood[], pl place, pc percent,
	g int GENERATED ALWAYS AS (i4 * 2) STORED);
ALTER TABLE kinds ALTER t SET (n_distinct = -0.5), ALTER v SET (n_distinct = 9, n_distinct_inherited = 5);
ALTER TABLE kinds ALTER t SET STORAGE EXTERNAL, ALTER i4 SET STATISTICS 50;
CREATE INDEX kinds_lower ON kinds (lower(t)) WHERE i4 > 0;
CREATE FUNCTION kinds_put(whose text) RETURNS void LANGUAGE sql AS $$
	INSERT INTO kinds (node, b, i2, i4, i8, f4, f8, n, m, t, c, v, y, d, ti, tz, ts, tstz, iv, j, jb, jp, ip, net, mac, mac8,
		bits, vb, p, bx, poly, tsv, tsq, r, mr, tr, lsn, x, rt, xm, ia, ta, mo, moa, pl, pc)
	VALUES (whose, true, -7, 8, 9e18, 0.1, 'NaN', 'Infinity', 12.5, repeat('long ', 3000), 'ab', 'cd', '\xff00', 'infinity', '12:13',
		'12:13+02', '-infinity', '2026-01-01 00:00+03', '1 mon -3 days 00:00:04.5', '{"a": 1.50}', '{"b": [1, null]}', '$.a[*] ? (@ > 1)',
		'::1/64', '10.0.0.0/8', '01:02:03:04:05:06', '01:02:03:04:05:06:07:08', B'101', B'1', '(1,2)', '((0,0),(1,1))', '((0,0),(1,1),(1,0))',
		'a:1A b', 'a & !b', '[1,5)', '{[1,2),(3,]}', '[2026-01-01,)', '1/AB', '42', 'kinds', '<a>1</a>',
		'{{1,2},{3,NULL}}', '{"a b",NULL}', 'ok', '{sad,happy}', '("Main St",5)', 50),
		(whose || ' empty', NULL, NULL, NULL, NULL, NULL, NULL, '-1234567890.00012300', NULL, '', NULL, NULL, '', '4713-01-01 BC', NULL, NULL, NULL,
		'290000-01-01', '-178000000 years', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '', '', 'empty', '{}', NULL, NULL, NULL,
		NULL, NULL, '{}', '{}', NULL, NULL, NULL, NULL);
$$;
CREATE TABLE crossed (id int PRIMARY KEY, n int NOT NULL DEFAULT 0, seen text NOT NULL DEFAULT '');
INSERT INTO crossed SELECT i FROM generate_series(1, 100) i;
CREATE TABLE ledger (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), node text NOT NULL, note text);
CREATE TABLE bulk (id int PRIMARY KEY, v text);
INSERT INTO bulk SELECT i, md5(i::text) FROM generate_series(1, 40000) i;
SELECT kinds_put('first');
SQL

# a server without libxml accepts the type but refuses the values
$schema =~ s/\bxm xml\b/xm text/ if grep { `$_/pg_config --configure` !~ /--with-libxml/ } ($old, $new);

my $g = Replp2p->group([qw(old1 old2)], install_path => dirname($old), schema => $schema);
$g->sql('old1', "SELECT replp2p.set_column_merge('crossed', 'n', 'counter')");
$g->sync;

# The application: a transaction every few milliseconds on one node. Its output file has the ids of
# committed transactions.
my @committed_files;

sub application_start
{
	my ($name) = @_;
	my $file = "$PostgreSQL::Test::Utils::tmp_check/application_$name";

	append_to_file("$file.sql", "INSERT INTO ledger (node) VALUES ('$name') RETURNING id \\watch 0.01\n");
	my $client = $g->client($name, '', 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-f', "$file.sql", '-o', "$file.out");
	push @committed_files, "$file.out";
	ok($g->eventually($name, "SELECT count(*) > 10 FROM ledger WHERE node = '$name'"), "the application writes on $name");
	return $client;
}

# Send values of all types, and counters, from every node to every other one.
sub all_ways
{
	my ($what) = @_;
	$g->sql($_, "SELECT kinds_put('$what $_'); UPDATE crossed SET n = n + 1") foreach $g->names;
	$g->sync;
	$g->same('kinds', "$what: values of all kinds are the same");
	$g->same('crossed', "$what: so are counters");
	$g->none_stands_still($what);
}

# Return what preflight() on a node says about joining with this sponsor.
sub preflight
{
	my ($name, $sponsor) = @_;
	return $g->sql($name, sprintf("SELECT status || ' ' || detail FROM replp2p.preflight('%s') WHERE check_name = 'dsn'",
			$g->dsn_of($sponsor)));
}

my $first = application_start('old1');
all_ways('before');

# 1. Add newer nodes.
$g->add_cluster('new1', install_path => dirname($new));
like(preflight('new1', 'old1'), qr/^OK /, 'preflight of a newer server allows to join by an older one');
$g->join('new1', 'old1');
ok(1, 'and it joins');
all_ways('one newer node');
$g->add_cluster('new2', install_path => dirname($new));
$g->join('new2', 'new1');
all_ways('two of each');
$g->same('bulk', 'what was copied is the same');

# From PostgreSQL 16 on, CREATE DATABASE stores this locale in another spelling.
if (!grep { !$g->sql($_, q{SELECT count(*) FROM pg_collation WHERE collname = 'de-x-icu'}) } qw(old1 new1))
{
	foreach my $name (qw(old1 new1))
	{
		$g->sql($name, q{CREATE DATABASE german TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de@collation=phonebook'});
		Replp2p::create_extension($g->node($name), 'german');
	}
	is($g->node('new1')->safe_psql('german', sprintf(q{SELECT status FROM replp2p.preflight('%s') WHERE check_name = 'locale'},
		Replp2p::dsn($g->node('old1'), 'german'))), 'OK', 'an ICU locale with keywords is the same on both servers');
}

# 2. Move the clients.
my $second = application_start('new1');
ok($g->halt($first), 'the application wrote on old1 up to here');
all_ways('clients moved');

# The way back: an older server can join, too, but only with an older one as its sponsor.
$g->add_cluster('old3', install_path => dirname($old));
if ($majors_differ)
{
	my $invite = $g->sql('new1', 'SELECT replp2p.create_invite()');
	my $refused = qr/leads to a server of a newer major version than this one/;

	like(preflight('old3', 'new1'), qr/^CRITICAL .*$refused/, 'preflight of an older server does not allow to join by a newer one');
	$g->node('old3')->psql('postgres', sprintf("SELECT replp2p.join_group('old3', '%s', '%s')", $g->dsn_of('old3'), $invite),
		stderr => \my $message);
	like($message, qr/ERROR:  the sponsor's dsn in the invite $refused\nDETAIL:  .*\nHINT:  Use an invite of a member/, 'and join_group refuses it');
	is($g->sql('old3', 'SELECT count(*) FROM replp2p.local_node'), 0, 'before anything is changed');
	like(preflight('old3', 'old2'), qr/^OK /, 'an older member it may join by');
	$g->join('old3', 'old2');
}
else
{
	like(preflight('old3', 'new1'), qr/^OK /, 'preflight of an earlier minor version allows to join by a later one');
	$g->join('old3', 'new1');
	is($g->sql('old3', "SELECT attoptions::text FROM pg_attribute WHERE attrelid = 'kinds'::regclass AND attname = 'v'"),
		'{n_distinct=9,n_distinct_inherited=5}', 'and it has the options of columns');
}
all_ways('with another older node');

# 3. Let the older nodes leave.
foreach my $name (qw(old1 old2 old3))
{
	$g->sql($name, 'SELECT replp2p.leave_group()');
	ok($g->eventually($name, 'SELECT count(*) = 0 FROM replp2p.stat_members'), "$name has left");
	$g->{names} = [ grep { $_ ne $name } $g->names ];
}
all_ways('only newer nodes');
ok($g->halt($second), 'the application wrote on new1 all the time');
$g->sync;

# No committed transaction is missing. If a client was ended, its last transaction may have printed
# no id.
my %there = map { $_ => 1 } split(/\n/, $g->sql('new2', 'SELECT id FROM ledger'));
my @committed = map { slurp_file($_) =~ /^([0-9a-f-]{36})$/mg } @committed_files;
cmp_ok(scalar(@committed), '>', 100, 'the application has committed ' . @committed . ' transactions');
is(scalar(grep { !$there{$_} } @committed), 0, 'none of them is lost');
$g->same('ledger');
is($g->sql('new1', 'SELECT count(*) FROM replp2p.conflicts WHERE relation <> \'crossed\'::regclass'), 0, 'nor was in conflict');
is($g->sql('new1', "SELECT string_agg(check_name || ': ' || detail, '; ') FROM replp2p.health() WHERE status = 'CRITICAL' AND heard IS NULL"), '', 'health() is content');

$g->stop;
done_testing();
