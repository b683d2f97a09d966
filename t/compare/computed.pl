# Each node computes some of what its clients see: generated columns, and which rows are displaced.
# verify() finds it if the results differ, and health() warns of versions that can be the cause.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;

# Return the warnings of a statement.
sub warnings_of
{
	my ($g, $name, $sql) = @_;
	$g->node($name)->psql('postgres', $sql, stderr => \my $warnings);
	return $warnings;
}

# Wait until health() on both nodes has a warning about versions that matches, or has none.
sub versions_differ
{
	my ($g, $pattern) = @_;
	my $found = q{SELECT FROM replp2p.health() WHERE check_name = 'versions' AND status = 'WARNING'};
	my $query = $pattern ? "SELECT EXISTS ($found AND detail ~ '$pattern')" : "SELECT NOT EXISTS ($found)";

	ok($g->eventually($_, $query), "health() on $_ says " . ($pattern // 'nothing')) foreach $g->names;
}

cases([qw(a b)],
	'A generated column that differs is found, shown and repaired, also without a key' => sub {
		my ($g) = @_;
		my $generated = 'at timestamptz, day date GENERATED ALWAYS AS (day_of(at)) STORED';

		$g->ddl(qq{CREATE FUNCTION day_of(t timestamptz) RETURNS date IMMUTABLE LANGUAGE sql AS 'SELECT t::date';
			CREATE TABLE t (id int PRIMARY KEY, $generated); CREATE TABLE keyless (id int, $generated)});
		$g->sql('a', "SET TimeZone = 'Pacific/Kiritimati'; INSERT INTO $_ VALUES (1, '2026-03-01 00:00'), (2, NULL)")
		  foreach 't', 'keyless';
		$g->sync;
		is($g->sql('b', q{SELECT key->>'id', node_name, row->>'day' FROM replp2p.verify('t') ORDER BY 2}),
			"1|a|2026-03-01\n1|b|2026-02-28", 'verify() shows both values');
		is($g->sql('b', q{SELECT key->>'id', node_name, row #>> '{generated,day}' FROM replp2p.verify('keyless') ORDER BY 2}),
			"1|a|2026-03-01\n1|b|2026-02-28", '... also without a key');

		$g->ddl(q{ALTER FUNCTION day_of SET TimeZone = 'UTC'});
		$g->sql('a', "SELECT FROM replp2p.repair('$_', dry_run => false)") foreach 't', 'keyless';
		is($g->sql('a', 'SELECT t.day, k.day FROM t JOIN keyless k USING (id) WHERE id = 1'), '2026-02-28|2026-02-28',
			'repair() computes the column again');
		is($g->sql('b', 'SELECT * FROM replp2p.verify()'), '', 'and the nodes are equal');
	},

	'A row that is displaced on one node only is found while others are written' => sub {
		my ($g) = @_;
		my $fold = 'CREATE OR REPLACE FUNCTION fold(name text) RETURNS text IMMUTABLE LANGUAGE plpgsql';
		my $script = "$PostgreSQL::Test::Utils::tmp_check/visits.sql";

		$g->ddl(qq{$fold AS 'BEGIN RETURN name; END';
			CREATE TABLE t (id int PRIMARY KEY, name text, visits int); CREATE UNIQUE INDEX ON t (fold(name))});
		$g->ddl_alone('b', "$fold AS 'BEGIN RETURN lower(name); END'");
		$g->sql('a', "INSERT INTO t VALUES ($_, 0)") foreach "1, 'Ann'", "2, 'ann'", "3, 'bob'";
		$g->sync;
		append_to_file($script, "UPDATE t SET visits = visits + 1 WHERE id = 3;\n");
		my $load = $g->load('a', $script, 20);
		is($g->sql($_, q{SELECT key->>'id', node_name, displaced FROM replp2p.verify('t') ORDER BY 2}),
			"1|a|f\n1|b|t", "verify() on $_ says where") foreach $g->names;
		ok($g->halt($load), 'the writer has gone on');

		$g->sql('a', q{UPDATE t SET name = 'Anna' WHERE id = 1});
		$g->sync;
		is($g->sql($_, q{SELECT * FROM replp2p.verify('t')}), '', "with another value, $_ finds it equal") foreach $g->names;
	},

	'A displaced row that one node has yet to bring back is no difference' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY, name text UNIQUE)');
		$g->turn_is_free('a');
		$g->write_at_once(a => "INSERT INTO t VALUES (1, 'x')", b => "INSERT INTO t VALUES (2, 'x')");
		$g->sync;
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->set('b', 'replp2p.crash_point', 'stop:displaced_before_follow');
		$g->sql('b', 'DELETE FROM t WHERE id = 2');
		my $apply = $g->stopped_at('b', 'displaced_before_follow');
		ok($g->eventually('a', 'SELECT id = 1 FROM t'), 'the row has returned on a');
		like(warnings_of($g, $_, q{SELECT 1 / (1 - sign(count(*))) FROM replp2p.verify('t')}),
			qr/^[^\n]*WARNING: .* could not be compared: 1\nHINT[^\n]*$/, "$_ leaves it undecided") foreach $g->names;
		$g->set('b', 'replp2p.crash_point', undef);
		kill 'CONT', $apply;
		$g->sql('b', 'SELECT replp2p.resume_apply()');
		is(warnings_of($g, 'a', q{SELECT 1 / (1 - sign(count(*))) FROM replp2p.verify('t')}), '', 'then it is equal');
	},

	'health() warns while an extension or a collation has another version on one node' => sub {
		my ($g) = @_;

		Replp2p->needs_extension('citext');
		$g->ddl(q{CREATE EXTENSION citext VERSION '1.5'});
		$g->ddl_alone('b', 'ALTER EXTENSION citext UPDATE');
		versions_differ($g, 'extension citext');
		$g->ddl_alone('a', 'ALTER EXTENSION citext UPDATE');
		if ($g->sql('a', q{SELECT count(*) FROM pg_collation WHERE collname = 'en-x-icu'}))
		{
			# A test cannot install another library, but two providers have different versions, too.
			$g->ddl_alone('a', 'CREATE COLLATION ours FROM "en-x-icu"');
			$g->ddl_alone('b', 'CREATE COLLATION ours FROM "C"');
			$g->ddl_alone($_, 'CREATE TABLE t (name text COLLATE ours PRIMARY KEY)') foreach $g->names;
			versions_differ($g, 'collation public.ours');
			$g->ddl_alone($_, 'DROP TABLE t; DROP COLLATION ours') foreach $g->names;
		}
		versions_differ($g, undef);
	});

done_testing();
