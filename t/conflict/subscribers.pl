# Apply commits no row that a reader could not see. So a subscriber of a node goes on after each kind of conflict.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Test::More;

my $TABLES = <<'SQL';
CREATE TABLE plain (id int PRIMARY KEY, v text NOT NULL);
CREATE TABLE twice (id int PRIMARY KEY, v text NOT NULL UNIQUE);
CREATE TABLE merged (id int PRIMARY KEY, v text NOT NULL);
SQL

my $g = Replp2p->group([qw(a b)], schema => "$TABLES CREATE PUBLICATION p FOR TABLE plain, twice, merged");
my $s = Replp2p->cluster('s', no_extension => 1, conf => "shared_preload_libraries = ''\n");

$g->sql('a', q{SELECT replp2p.set_conflict_handler('merged', 'by_column')});
$s->safe_psql($Replp2p::DB, "$TABLES CREATE SUBSCRIPTION s CONNECTION '" . $g->node('a')->connstr . " dbname=$Replp2p::DB" . "' PUBLICATION p WITH (copy_data = false)");
$g->sql('a', q{SELECT pg_create_logical_replication_slot('watch', 'test_decoding')});

# Run each pair of a node and SQL in turn, while the nodes do not see each other's changes. Then test that no
# decoded change of a matches the pattern, and that the subscriber equals a.
sub conflict_check
{
	my ($what, $table, $never, @writes) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	my $rows = "SELECT md5(string_agg(t::text, ' ' ORDER BY id)) FROM $table t";

	$g->sync;
	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql(@$_) foreach pairs @writes;
	$g->sql_all('SELECT replp2p.resume_apply()');
	$g->sync;
	$g->sql('a', 'CHECKPOINT');
	unlike($g->sql('a', q{SELECT data FROM pg_logical_slot_get_changes('watch', NULL, NULL) WHERE data ~ '^table public'}),
		$never, "$what is not decoded");
	ok($s->poll_query_until($Replp2p::DB, $rows, $g->sql('a', $rows)), 'the subscriber equals its node');
	return;
}

conflict_check('a losing insert', 'plain', qr/loser|DELETE/,
	b => q{INSERT INTO plain VALUES (1, 'loser')}, a => q{INSERT INTO plain VALUES (1, 'winner')});
$g->sql('b', q{DO $$BEGIN FOR i IN 1..100 LOOP INSERT INTO plain VALUES (-i, 'between'); COMMIT; END LOOP; END$$});
conflict_check('one of many inserts', 'plain', qr/loser|DELETE/,
	b => q{INSERT INTO plain SELECT i, CASE i WHEN 50 THEN 'loser' ELSE '' END FROM generate_series(10, 99) i},
	a => q{INSERT INTO plain VALUES (50, 'winner')});
conflict_check('an insert that has lost to a delete', 'plain', qr/loser/,
	b => q{INSERT INTO plain VALUES (2, 'loser')}, a => q{INSERT INTO plain VALUES (2, 'winner'); DELETE FROM plain WHERE id = 2});

$g->sql('b', q{DO $$BEGIN FOR i IN 1..100 LOOP INSERT INTO twice VALUES (i, i); COMMIT; END LOOP; END$$});
conflict_check('an update that loses a unique value', 'twice', qr/UPDATE: id\[integer\]:1 /,
	b => q{UPDATE twice SET v = 'wanted' WHERE id = 1}, a => q{UPDATE twice SET v = 'wanted' WHERE id = 2});
conflict_check('a unique value in two rows', 'twice', qr/UPDATE: id\[integer\]:4 .*DELETE: id\[integer\]:3$/ms,
	a => q{UPDATE twice SET v = 'taken' WHERE id = 3}, b => q{UPDATE twice SET v = 'taken' WHERE id = 4});

$g->sql('a', q{INSERT INTO merged VALUES (1, 'old')});
conflict_check('the row that reserves a key', 'merged', qr/:null|DELETE.*DELETE/s,
	b => q{UPDATE merged SET v = 'loser'}, a => 'DELETE FROM merged');
unlike($s->log_text, qr/ERROR/, 'the subscriber has had no error');

done_testing();
