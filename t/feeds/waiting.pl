# A row that the receiver cannot store waits alone, and no row loses the values of the receiver's own columns.
#
# Headquarters sends from a database in UTF-8. The shop receives, and a second shop has a database in LATIN1.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Feeds;
use Test::More;

my $hq = feed_group(['a']);
my $shop = feed_group(['s']);
partners($hq, 'shop', $shop, 'hq');

sub down { my @arguments = @_; return flow($hq, 'shop', $shop, 'hq', @arguments) }

# Test that the waiting rows of a table, each as its id and its reason, come to match a pattern.
sub waits
{
	my ($g, $table, $pattern, $what) = @_;

	return ok($g->eventually(($g->names)[0], qq{SELECT coalesce(string_agg(concat(key ->> 'id', ' ', reason), ', ' ORDER BY key), 'none') ~ '^$pattern'
		FROM replp2p.waiting_rows WHERE relation = '$table'::regclass}), $what)
	  || diag feeds_report($g);
}

# Let a table flow to a shop that has rows with own values. Return when the rows are current.
sub down_beside_own
{
	my ($table, $columns, $own_columns, $rows, $own_values) = @_;

	$hq->ddl("CREATE TABLE $table (id int PRIMARY KEY, $columns); INSERT INTO $table $rows");
	$shop->ddl("CREATE TABLE $table (id int PRIMARY KEY, $own_columns)");
	down($table);
	$shop->eventually('s', "SELECT count(*) FROM $table", $hq->sql('a', "SELECT count(*) FROM $table")) or die feeds_report($shop);
	$shop->ddl("BEGIN; SELECT replp2p.stop_table('hq', '$table'); UPDATE $table SET $own_values; COMMIT");
	$shop->ddl("SELECT replp2p.receive_table('hq', '$table', replace => true)");
	return feed_state($shop, 's', 'current', "relation = '$table'::regclass");
}

# The receiver's columns beside id; the text of v that does not fit; the reason; the correction. '5' always fits.
my @UNFIT = (
	label => [ 'v kind', 'secret', 'column "v" does not accept', q{ALTER TYPE kind ADD VALUE 'secret'} ],
	long => [ 'v varchar(2)', 'secret', 'column "v" does not accept', 'ALTER TABLE {t} ALTER v TYPE text' ],
	type => [ 'v int', 'secret', 'column "v" does not accept', 'ALTER TABLE {t} ALTER v TYPE text' ],
	domain => [ 'v short', 'secret', 'column "v" does not accept', 'ALTER DOMAIN short DROP CONSTRAINT c' ],
	check => [ q{v text CONSTRAINT c CHECK (v = '5')}, 'secret', 'constraint "c"', 'ALTER TABLE {t} DROP CONSTRAINT c' ],
	not_null => [ 'v text NOT NULL', undef, 'column "v" is NOT NULL', 'ALTER TABLE {t} ALTER v DROP NOT NULL' ],
	generated => [ 'v text, g int GENERATED ALWAYS AS (v::int) STORED', 'secret', 'expression', 'ALTER TABLE {t} DROP g' ],
	function => [ 'v text CONSTRAINT c CHECK (tell(v))', 'secret', 'expression', 'ALTER TABLE {t} DROP CONSTRAINT c' ],
	index => [ 'v text); CREATE INDEX cast_index ON {t} ((v::int)', 'secret', 'expression', 'DROP INDEX cast_index' ],
	large => [ 'v text); CREATE INDEX large_index ON {t} (v', join('', map { int rand 1e9 } 1 .. 1500), 'too large', 'DROP INDEX large_index' ]);

my @cases = (
	'A row that does not fit waits, and arrives when the receiver is corrected' => sub {
		my %unfit = @UNFIT;
		my @names = map { $_->key } pairs @UNFIT;
		my sub for_all { my ($sql) = @_; return join '', map { $sql->(@{ $unfit{$_} }) =~ s/\{t\}/t_$_/gr . ";\n" } @names }

		$hq->ddl(for_all(sub { q{CREATE TABLE {t} (id int PRIMARY KEY, v text); INSERT INTO {t} VALUES (1, '5'), (2, '5')} }));
		$shop->ddl(<<~'SQL' . for_all(sub { "CREATE TABLE {t} (id int PRIMARY KEY, $_[0])" }));
			CREATE TYPE kind AS ENUM ('5');
			CREATE DOMAIN short AS text CONSTRAINT c CHECK (length(VALUE) < 3);
			CREATE FUNCTION tell(v text) RETURNS bool LANGUAGE plpgsql AS $$
				BEGIN IF v <> '5' THEN RAISE check_violation USING MESSAGE = v, CONSTRAINT = v, COLUMN = v; END IF; RETURN true; END $$;
			SQL
		$hq->ddl(for_all(sub { q{SELECT replp2p.send_table('shop', '{t}')} }));
		$shop->ddl(for_all(sub { q{SELECT replp2p.receive_table('hq', '{t}')} }));
		feed_state($shop, 's', 'current') or die;

		$hq->sql('a', 'BEGIN;' . for_all(sub {
			my $bad = defined $_[1] ? "'$_[1]'" : 'NULL';
			"DELETE FROM {t} WHERE id = 1; UPDATE {t} SET v = $bad; INSERT INTO {t} VALUES (3, '5'), (4, $bad), (5, '5')";
		}) . 'COMMIT');
		arrives($shop, '(SELECT id, v::text FROM t_label)', '(2,5) (3,5) (5,5)', 'the other rows arrive, and an old version stays') or die;
		foreach my $name (@names)
		{
			waits($shop, "t_$name", "2 unfit: .*$unfit{$name}[2].*, 4 unfit: .*$unfit{$name}[2]", "$name: the reason is named");
			is($shop->sql('s', "SELECT string_agg(id || ' ' || v, ', ' ORDER BY id) FROM t_$name"), '2 5, 3 5, 5 5', 'and only these rows wait');
		}
		unlike($shop->sql('s', 'TABLE replp2p.waiting_rows; SELECT key_values FROM replp2p_feeds.waiting'), qr/secret/, 'no reason quotes a value');
		like($shop->node('s')->log_text, qr/invalid input value for enum (public\.)?kind: "secret"/, 'the server log does');

		$shop->ddl(for_all(sub { $_[3] }));
		ok($shop->eventually('s', 'SELECT count(*) FROM replp2p.waiting_rows', 0), 'after the corrections, nothing waits') or diag feeds_report($shop);
		arrives($shop, "(SELECT id, v::text FROM t_$_)", $hq->sql('a', rows_query("t_$_")), "$_: the rows have arrived") foreach @names;
	},

	'A key that does not fit, or a default that fails, lets its row wait' => sub {
		$hq->ddl('CREATE TABLE visit (id bigint PRIMARY KEY); INSERT INTO visit VALUES (1), (3000000000);
			CREATE TABLE stamp (id int PRIMARY KEY); INSERT INTO stamp VALUES (1), (2), (3)');
		$shop->ddl(q{CREATE TABLE visit (id int PRIMARY KEY); CREATE SEQUENCE few MAXVALUE 2;
			CREATE TABLE stamp (id int PRIMARY KEY, n int DEFAULT nextval('few'), folded int DEFAULT 1 / 0)});
		down($_) foreach qw(visit stamp);
		waits($shop, 'visit', '3000000000 unfit: column "id"[^,]*', 'the key waits');
		waits($shop, 'stamp', '1 unfit.*, 2 unfit.*, 3 unfit', 'each row waits for the default');
		$shop->ddl('ALTER TABLE visit ALTER id TYPE bigint; ALTER TABLE stamp ALTER folded SET DEFAULT 1');
		arrives($shop, 'visit', '(1) (3000000000)', 'the key arrives');
		ok($shop->eventually('s', q{SELECT bool_and(reason ~ '2200H') FROM replp2p.waiting_rows}), 'rows wait for a sequence that has ended');
		$shop->ddl('ALTER TABLE stamp ALTER n DROP DEFAULT');
		arrives($shop, '(SELECT id FROM stamp)', '(1) (2) (3)', 'and so do the rows');
	},

	'A row with a character that the receiver lacks waits' => sub {
		my $latin = feed_group(['l'], 'CREATE TABLE word (id text PRIMARY KEY, v text)', initdb => ['--encoding=LATIN1']);

		$hq->ddl(q{CREATE TABLE word (id text PRIMARY KEY, v text); INSERT INTO word VALUES ('a', U&'\00E4'), ('b', U&'\20AC'), (U&'c\20AC', 'x')});
		partners($hq, 'latin', $latin, 'hq');
		flow($hq, 'latin', $latin, 'hq', 'word');
		waits($latin, 'word', 'b unfit: [^,]*encoding.*, c.u20AC unfit: [^,]*encoding', 'in a value and in a key');
		arrives($latin, '(SELECT id, ascii(v) FROM word)', '(a,228)', 'the other row arrives');
		$latin->ddl(q{SELECT replp2p.refresh_feed('hq')});
		$hq->sql('a', q{INSERT INTO word VALUES ('d', 'd')});
		arrives($latin, '(SELECT id, ascii(v) FROM word)', '(a,228) (d,100)', 'rounds go on');
		ok(feed_state($latin, 'l', 'current'), 'and a comparison ends');
		$hq->sql('a', q{DELETE FROM word WHERE v = 'x'; UPDATE word SET v = 'e' WHERE id = 'b'});
		waits($latin, 'word', 'none', 'the sender can correct the rows');
		$latin->stop;
	},

	'Own values stay when unique values are shifted' => sub {
		my $long = q{(SELECT string_agg(md5(id || ' ' || i), '') FROM generate_series(1, 300) i)};

		foreach my $case (pairs(immediate => 'UNIQUE (n)', deferrable => 'UNIQUE (n) DEFERRABLE', exclusion => 'EXCLUDE (n WITH =)'))
		{
			my $t = 't_' . $case->key;

			down_beside_own($t, 'n int', "n int, shelf text DEFAULT 'new', serial int GENERATED BY DEFAULT AS IDENTITY, @{[ $case->value ]}",
				'SELECT i, i FROM generate_series(1, 4) i', "shelf = $long, serial = -id");
			$hq->sql('a', "UPDATE $t SET n = n % 4 + 1");
			arrives($shop, "(SELECT id, n, shelf = $long, serial FROM $t)", '(1,2,t,-1) (2,3,t,-2) (3,4,t,-3) (4,1,t,-4)', $case->key);
		}
	},

	'Own values return with a row that has waited' => sub {
		my $long = q{(SELECT string_agg(md5(id || ' ' || i), '') FROM generate_series(1, 300) i)};

		foreach my $case (pairs(immediate => 'UNIQUE (n)', deferrable => 'UNIQUE (n) DEFERRABLE'))
		{
			my $t = 'w_' . $case->key;

			down_beside_own($t, 'n int', "n int, shelf text, none int DEFAULT 1, ratio float8, @{[ $case->value ]}",
				'VALUES (1, 1), (2, 2), (3, 3)', "shelf = $long, none = NULL, ratio = id / 7::float8");
			$hq->sql('a', "UPDATE $t SET n = 3");
			waits($shop, $t, '1 duplicate, 2 duplicate$', $case->key . ': two rows wait');
			is($shop->sql('s', "SELECT min(key::text) FROM replp2p.waiting_rows WHERE relation = '$t'::regclass"), '{"id": "1"}', 'the view shows only keys');
			$hq->ddl("ALTER TABLE $t ADD extra int");
			$shop->ddl("ALTER TABLE $t ADD extra int");
			$shop->ddl(q{SELECT replp2p.refresh_feed('hq')}) if $case->key eq 'deferrable';
			$hq->sql('a', "BEGIN; DELETE FROM $t WHERE id = 2; INSERT INTO $t VALUES (4, 4, 1); COMMIT");
			waits($shop, $t, '1 duplicate$', 'one waits through a schema change');
			$shop->eventually('s', "SELECT count(*) FROM $t WHERE extra = 1", 1) or die;
			$hq->sql('a', "BEGIN; UPDATE $t SET n = 5 WHERE id = 3; INSERT INTO $t VALUES (2, 2); COMMIT");
			arrives($shop, "(SELECT id, n, shelf = $long, none, ratio = id / 7::float8 FROM $t)", '(1,3,t,,t) (2,2,,1,) (3,5,t,,t) (4,4,,1,)',
				'it has its own values again, and a deleted row has not');
		}
	});

subtest($_->key => $_->value) foreach grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases;
done_testing();
