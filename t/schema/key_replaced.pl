# A table gets another primary key while all nodes write to it.
#
# Random changes are made before and after the new key, by nodes that have it and nodes that do not. They arrive
# in several orders, also after a crash. In the end all nodes have the same rows. The environment variable SEED
# repeats the choices.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $seed = $ENV{SEED} // int(rand(1_000_000));
Replp2p::seed($seed);

# stir() makes one random change in about every second group of a table. Rows of different groups do not meet. A row
# with another id also gets another u, or else two nodes could make two rows of one, with the same u.
my $g = Replp2p->group([ 'a', 'b', 'c' ], schema => <<'SQL');
CREATE TABLE wider (g int, id int, n int, u uuid NOT NULL DEFAULT gen_random_uuid(), v text, PRIMARY KEY (g, id));
CREATE TABLE other (LIKE wider INCLUDING ALL);
INSERT INTO wider (g, id, n) SELECT g, id, id FROM generate_series(1, 300) g, generate_series(1, 2) id;
INSERT INTO other SELECT * FROM wider;
CREATE TABLE kept (LIKE wider INCLUDING ALL, UNIQUE (g, id));
INSERT INTO kept SELECT * FROM wider;
CREATE TABLE back (LIKE wider INCLUDING ALL);
INSERT INTO back SELECT * FROM wider;
CREATE TABLE turned (LIKE wider INCLUDING ALL);
INSERT INTO turned SELECT * FROM wider;
CREATE TABLE told (id int PRIMARY KEY, n int NOT NULL, v text);
INSERT INTO told VALUES (1, 1, 'old');
CREATE FUNCTION stir(t regclass, seed int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r record;
BEGIN
	PERFORM setseed(seed / 1e9);
	FOR i IN 1 .. 300 LOOP
		CONTINUE WHEN random() < 0.5;
		EXECUTE format('SELECT g, id, n FROM %s WHERE g = $1 ORDER BY random() LIMIT 1', t) INTO r USING i;
		BEGIN
			EXECUTE format(CASE WHEN r IS NULL OR random() < 0.2 THEN 'INSERT INTO %s (g, id, n, v) VALUES ($1, $4, $5, $6)' ELSE
				(ARRAY['UPDATE %s SET v = $6', 'UPDATE %s SET n = $5, v = $6', 'UPDATE %s SET id = $4, u = gen_random_uuid(), v = $6',
				'UPDATE %s SET u = gen_random_uuid(), v = $6', 'DELETE FROM %s'])[1 + floor(random() * 5)] || ' WHERE g = $1 AND id = $2 AND n = $3' END, t)
				USING i, r.id, r.n, 1 + floor(random() * 3)::int, 1 + floor(random() * 3)::int, current_setting('port') || ' ' || seed;
		EXCEPTION WHEN unique_violation THEN
			NULL;
		END;
	END LOOP;
END $$;
SQL

my @tables = qw(wider other kept back turned);

sub stir
{
	my ($name, $times) = @_;
	foreach (1 .. $times)
	{
		$g->sql($name, join ';', map { "SELECT stir('$_', " . ++$seed . ')' } @tables);
	}
}

# Test that all nodes have the same rows. Displaced ones may need a moment to return.
sub settled
{
	my ($table, $when) = @_;
	$g->wait_until(sub { my %digests = map { $g->digest($_, $table) => 1 } $g->names; return keys %digests == 1 });
	$g->same($table, join ' ', $table, 'is the same', $when // 'at first');
}

$g->sql_all('SELECT replp2p.pause_apply()');
stir($_, 2) foreach $g->names;
$g->sql('b', q{UPDATE told SET v = 'under the former key'});
$g->sql('a', 'ALTER TABLE told DROP CONSTRAINT told_pkey, ADD PRIMARY KEY (id, n)');
$g->sql('a', q{UPDATE told SET v = 'under the new key'});
$g->sql('a', 'ALTER TABLE wider DROP CONSTRAINT wider_pkey, ADD PRIMARY KEY (g, n, id)');
$g->sql('a', 'ALTER TABLE other DROP CONSTRAINT other_pkey; ALTER TABLE other ADD PRIMARY KEY (u)');
$g->sql('a', 'ALTER TABLE kept DROP CONSTRAINT kept_pkey, ADD PRIMARY KEY (g, n, id)');
$g->sql('a', 'ALTER TABLE back DROP CONSTRAINT back_pkey; ALTER TABLE back ADD PRIMARY KEY (g, id)');
$g->sql('a', 'ALTER TABLE turned DROP CONSTRAINT turned_pkey, ADD PRIMARY KEY (id, g)');
stir('a', 2);
stir('b', 1);

# c sees what b has written under the former key, and b sees everything of a
my $token = $g->sql('b', 'SELECT replp2p.current_token()');
$g->sql('c', "SELECT replp2p.resume_apply('b'); SELECT replp2p.wait_for_token('$token', '3 minutes')");
stir('c', 2);
$g->sql('b', "SELECT replp2p.resume_apply('a')");
$g->eventually('b', "SELECT applied_seq >= known_seq FROM replp2p.stat_lag WHERE origin = 'a'");
stir($_, 2) foreach 'a', 'b';
$g->restart('a', 'immediate');
$g->up('a');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
settled($_) foreach @tables;
is($g->sql($_, q{SELECT kept_row ->> 'v', lost_row ->> 'v' FROM replp2p.conflicts WHERE relation = 'told'::regclass}),
	'under the new key|under the former key', "conflicts on $_ shows which row has lost") foreach $g->names;
cmp_ok($g->sql('a', 'SELECT count(*) FROM (SELECT FROM wider GROUP BY g, id HAVING count(*) > 1) d'), '>', 0,
	'several rows have the same former key');
cmp_ok($g->sql('a', q{SELECT count(*) FROM replp2p.displaced WHERE relation = 'kept'::regclass}), '>', 0,
	'or they are displaced, if the former key is still unique');

stir($_, 1) foreach $g->names;
$g->sync;
settled($_, 'after further changes') foreach @tables;
$g->sql('a', 'DELETE FROM kept WHERE tableoid > 0');
$g->sync;
settled('kept', 'when displaced rows are back');

done_testing();
