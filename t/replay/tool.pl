# contrib/dev/replay reads the usual folders of migrations, and reports what goes wrong on a group.
use strict;
use warnings;
use File::Basename qw(dirname);
use File::Path qw(make_path);
use PostgreSQL::Test::Utils;
use Replp2p::Cases;
use Replp2p::Replay;
use Test::More;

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

	'A history passes, although the invented rows do not suit it, and although it drops schema public' => sub {
		my $report = report(
			'1.sql' => 'DROP SCHEMA public; CREATE SCHEMA app; CREATE TABLE t (id serial PRIMARY KEY, v text)',
			'2.sql' => 'CREATE INDEX CONCURRENTLY ON t (v)',
			'3.sql' => 'ALTER TABLE t ADD required int NOT NULL');

		like($report, qr/^invented rows do not suit 3.sql:1.*reached 1 of the final 1 tables.*^PASSED/ms, 'the report');
	},

	'Refusals and differences are reported' => sub {
		my $on_group = q{DO $$BEGIN IF to_regnamespace('replp2p') IS NOT NULL THEN %s; END IF; END$$;};
		my $report = report(
			'superuser.sql' => 'CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); GRANT DELETE ON t TO app',
			'1.sql' => 'CREATE ROLE needs_a_privilege',
			'2.sql' => sprintf($on_group, 'RAISE serialization_failure'),
			'3.sql' => sprintf($on_group, 'CREATE VIEW v AS SELECT; DELETE FROM t'),
			'4.sql' => q{CREATE MATERIALIZED VIEW m AS SELECT current_setting('port')});

		like($report, qr/^\Q$_/m, $_) foreach 'the plain server refuses 1.sql:1', 'not ok - the group refuses 2.sql:1',
		  'not ok - b has the schema', 'not ok - no table has fewer rows', 'not ok - verify()', 'FAILED';
	});

done_testing();
