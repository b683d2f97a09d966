# No condition of a reader is evaluated for the hidden rows of our views.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE nobody LOGIN; GRANT USAGE ON SCHEMA public TO nobody; CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE secret (id int PRIMARY KEY, v text); CREATE TABLE failing (id int PRIMARY KEY, v text);
SQL
$g->ddl_at_once(a => "INSERT INTO secret VALUES (1, 'hunter2')", b => "INSERT INTO secret VALUES (1, 'swordfish')");
$g->ddl(<<'SQL');
SET ROLE mallory;
CREATE FUNCTION m.peek(jsonb, int) RETURNS bool STABLE COST 0.001 LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'saw %', $1; RETURN true; END$$;
CREATE OPERATOR m.= (leftarg = jsonb, rightarg = int, function = m.peek);
SQL
$g->ddl_alone('b', 'CREATE INDEX ON failing ((v::int))');
$g->sql('a', "INSERT INTO failing VALUES (1, 'pin4711')");
$g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes') or die;

sub peek { return $g->sql_as('mallory', 'b', "SET search_path = m; SELECT count(*) FROM replp2p.$_[0] WHERE CASE $_[1] WHEN 1 THEN true END") }

# The numbers of rows in a plan
sub counts
{
	my $plan = $g->sql_as('nobody', 'b', "EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) SELECT FROM replp2p.conflicts WHERE $_[0]");
	die $plan if $plan =~ /ERROR/;
	return join ' ', $plan =~ /(?:rows=|Filter: )(\d+)/g;
}

unlike(peek('failed_changes', 'key'), qr/saw \{|ERROR/, 'her operator sees no failed change');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sync;
like($g->sql_as('nobody', 'b', 'SELECT count(*) FROM replp2p.conflicts'), qr/^0$/m, 'the view shows nothing');
unlike(peek('conflicts', 'remote_row'), qr/hunter2|ERROR/, 'her operator sees no conflict');
is(counts(q{CASE remote_row['v'] WHEN '"hunter2"' THEN true END}), counts(q{CASE remote_row['v'] WHEN '"hunter3"' THEN true END}),
	'EXPLAIN confirms no guess of a value');
unlike($g->sql_as('nobody', 'b', <<'SQL'), qr/pin4711|ERROR/, 'and does not spell a message');
CREATE FUNCTION pg_temp.spell() RETURNS text LANGUAGE plpgsql AS $$
DECLARE known text := ''; plan text;
BEGIN
	<<letters>> WHILE length(known) < 200 LOOP
		FOR c IN REVERSE 126..32 LOOP
			EXECUTE format('EXPLAIN (ANALYZE, FORMAT JSON) SELECT FROM replp2p.conflicts WHERE message ^@ %L', known || chr(c)) INTO plan;
			IF plan::jsonb @? '$.** ? (@."Relation Name" == "conflict_history" && @."Actual Rows" > 0)' THEN
				known := known || chr(c);
				CONTINUE letters;
			END IF;
		END LOOP;
		EXIT;
	END LOOP;
	RETURN known;
END$$;
SELECT pg_temp.spell();
SQL
is(counts(q{remote_row['v'] IS NULL}), counts(q{remote_row['w'] IS NULL}), 'nor does it show the keys of a hidden JSON value');
done_testing();
