# contrib/dev/replay reads the usual folders of migrations, and reports what goes wrong on a group.
use strict;
use warnings;
use File::Basename qw(dirname);
use File::Path qw(make_path);
use PostgreSQL::Test::Utils;
use Replp2p::Cases;
use Replp2p::Replay;
use Test::More;

my $ON_GROUP = q{DO $$BEGIN IF to_regnamespace('replp2p') IS NOT NULL THEN %s; END IF; END$$;};

# Make a folder with these files, and return its path.
sub folder
{
	my (%files) = @_;
	my $folder = PostgreSQL::Test::Utils::tempdir;

	foreach my $name (keys %files)
	{
		make_path(dirname("$folder/$name"));
		append_to_file("$folder/$name", $files{$name});
	}
	return $folder;
}

# Return the steps of these files as a text. Transaction blocks are in brackets.
sub steps
{
	return join ' ', map { sprintf($_->{is_block} ? '[%s]' : '%s', join '|', map { $_->{sql} } @{ $_->{statements} }) }
	  map { @{ $_->{steps} } } Replp2p::History::migrations(folder(@_));
}

sub report
{
	open(my $out, '>', \my $report) or die $!;
	Replp2p::Replay->run(folder(@_), $out);
	return $report;
}

cases([],
	'Files are ordered, and split into transactions and statements' => sub {
		is(steps('10.up.sql' => 'b', '9.up.sql' => 'a', '9.down.sql' => 'x', '11/up.sql' => 'c', '11/down.sql' => 'x'), '[a] [b] [c]', 'numbers');
		is(steps('R__r.sql' => 'c', 'V1_1__a.sql' => 'b', 'V1__b.sql' => 'a', 'U1__b.sql' => 'x'), '[a] [b] [c]', 'Flyway');
		is(steps('1.sql' => "-- +goose Up\n-- +goose NO TRANSACTION\na;b;\n-- +goose Down\nx;"), 'a; b;', 'goose');
		is(steps('1.sql' => "-- migrate:up\na;b;\n-- migrate:down transaction:false\nx;"), '[a;|b;]', 'dbmate');
		is(steps('1.sql' => 'BEGIN; a; b; COMMIT; c'), '[a;|b;] [c]', 'own transactions');
		is(steps('1.sql' => "$_ b"), "[$_|b]", 'semicolons inside a statement')
		  foreach q{a ';' ";" E'\';' $x$ $$; $x$ /* /* ; */ ; */ (;);}, 'a BEGIN ATOMIC CASE END; x; END;', "COPY t FROM stdin;\n';\n\\.\n";
	},

	'A migration that writes or locks rows before its first schema change is recognized' => sub {
		my $writes_first = sub { Replp2p::History::writes_first(Replp2p::History::migrations(folder('1.sql' => $_[0]))) };

		ok($writes_first->($_), $_) foreach 'DELETE FROM t; ALTER TABLE t ADD c int', 'SELECT FROM t FOR SHARE', 'LOCK t',
		  'DO $$BEGIN /* ALTER */ UPDATE t SET c = 1; END$$', 'CREATE TEMP TABLE x () ON COMMIT DROP; INSERT INTO t SELECT';
		ok(!$writes_first->($_), $_) foreach 'ALTER TABLE t ADD c int; UPDATE t SET c = 1', q{SELECT 'UPDATE', "lock"; DROP TABLE t}, 'SELECT 1';
	},

	'Values that differ by time, by id or by the order of the writes are not lost' => sub {
		my $report = report(
			'1.sql' => 'CREATE TABLE t (id serial PRIMARY KEY, flag boolean, at timestamptz DEFAULT now(), v text, other uuid)',
			'2.sql' => 'CREATE TABLE u (id int PRIMARY KEY, copy text, at timestamptz); INSERT INTO u SELECT generate_series(1, 50)',
			'3.sql' => q{ALTER TABLE u ADD never text; SELECT pg_sleep(0.5);
				UPDATE u SET at = now(), copy = gen_random_uuid() WHERE id <= (SELECT count(*) FROM t); SELECT pg_sleep(0.5)});

		like($report, qr/^the values of 2 steps were compared.*^PASSED: 0 failures, 0 exceptions/ms, 'the report');
	},

	'40001, lost values and constraints that stay NOT VALID are failures, unless the migration writes first' => sub {
		# a lock of a session outlasts the rollback, so only the first attempt fails
		my $refuse_once = sprintf($ON_GROUP, q{IF NOT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND objid = 777) THEN
			PERFORM pg_advisory_lock(777); RAISE serialization_failure; END IF; PERFORM pg_advisory_unlock(777)});
		my $report = report(
			'1.sql' => q{CREATE TABLE t (id serial PRIMARY KEY, x text); INSERT INTO t VALUES (-1, 'text')},
			'2.sql' => 'ALTER TABLE t ADD y text, ADD n int DEFAULT 0; UPDATE t SET y = x, n = 1; ALTER TABLE t DROP x;'
			  . sprintf($ON_GROUP, 'UPDATE t SET y = NULL, n = 0 WHERE id = -1'),
			# the apply worker has no timeout, so it finds a row that violates the constraint
			'3.sql' => q{CREATE FUNCTION is_client() RETURNS boolean IMMUTABLE RETURN current_setting('statement_timeout') <> '0';
				CREATE TABLE u (id int PRIMARY KEY);} . sprintf($ON_GROUP, 'INSERT INTO u VALUES (1)') . 'ALTER TABLE u ADD CHECK (is_client())',
			'4.sql' => $refuse_once,
			'5.sql' => "DELETE FROM t WHERE false; $refuse_once");

		like($report, $_, $_) foreach qr/^not ok - only the group has lost \d+ values in 2.sql:1/m,
		  qr/^not ok - 3.sql:1 leaves constraints NOT VALID\n +u.u_check$/m, qr/^not ok - the group refuses 4.sql:1/m,
		  qr/^exception - the group refuses 5.sql:1/m, qr/^exceptions, .*\n +5.sql\nFAILED/m;
		like($report, qr/^ +t \{"id": -1\}\|$_$/m, "column $_") foreach qw(y n);
	},

	'A history passes, although the invented rows do not suit it, and although it drops schema public' => sub {
		my $report = report(
			'1.sql' => 'DROP SCHEMA public; CREATE SCHEMA app; CREATE TABLE t (id serial PRIMARY KEY, v text)',
			'2.sql' => 'CREATE INDEX CONCURRENTLY ON t (v)',
			'3.sql' => 'ALTER TABLE t ADD required int NOT NULL');

		like($report, qr/^invented rows do not suit 3.sql:1.*reached 1 of the final 1 tables.*^PASSED/ms, 'the report');
	},

	'Refusals and differences are reported' => sub {
		my $report = report(
			'superuser.sql' => 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); GRANT DELETE ON t TO app',
			'1.sql' => 'CREATE ROLE needs_a_privilege',
			'2.sql' => sprintf($ON_GROUP, 'RAISE serialization_failure'),
			'3.sql' => sprintf($ON_GROUP, 'CREATE VIEW v AS SELECT; DELETE FROM t'),
			'4.sql' => q{CREATE MATERIALIZED VIEW m AS SELECT current_setting('port')});

		like($report, qr/^\Q$_/m, $_) foreach 'the plain server refuses 1.sql:1', 'not ok - the group refuses 2.sql:1',
		  'not ok - b has the schema', 'not ok - no table has fewer rows', 'not ok - verify()', 'FAILED';
	});

done_testing();
