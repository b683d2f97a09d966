# Any role can leave thousands of temporary objects, or of commands that are set aside. Neither makes
# each further command slow.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => 'CREATE ROLE nobody; CREATE MATERIALIZED VIEW v AS SELECT 1');

# Compare the best times of 30 runs: of a command, and of a query that identifies each object once.
my ($command_ms, $identify_ms) = split /\n/, $g->sql('a', <<'SQL');
BEGIN; SET LOCAL ROLE nobody;
CREATE FUNCTION pg_temp.best_ms(statement text) RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE best interval; began timestamptz;
BEGIN
	FOR i IN 1..30 LOOP
		began := clock_timestamp();
		EXECUTE statement;
		best := least(best, clock_timestamp() - began);
	END LOOP;
	RETURN extract(epoch FROM best) * 1000;
END $$;
DO $$BEGIN FOR i IN 1..2000 LOOP EXECUTE format('CREATE TEMP TABLE t%s ()', i); END LOOP; END$$;
SELECT pg_temp.best_ms('CREATE OR REPLACE TEMP VIEW one AS SELECT');
SELECT pg_temp.best_ms('SELECT count((SELECT identity FROM pg_identify_object(classid, objid, 0))) FROM pg_shdepend');
ROLLBACK;
SQL
Replp2p::figure("with 2000 temporary tables: $command_ms ms for a command, $identify_ms ms to identify them");
cmp_ok($command_ms, '<', $identify_ms, 'a command does not identify each temporary object of its role');

# A search that compares each command with all others takes more than ten seconds for each of these.
$g->sql('a', <<'SQL');
WITH line AS (
	INSERT INTO replp2p.schema_log (author_id, author_epoch, xid, number, command, role_name, settings, began_at,
		subjects, definitions, added_values, index_name, on_request, role_power)
	SELECT node_id, epoch, 0, i, 'REFRESH MATERIALIZED VIEW public.v', 'nobody', '{}', now(),
		ARRAY['public.v' || i], '{}', '{}', '', false, 0
	FROM replp2p.local_node, generate_series(1, 3000) i RETURNING *)
INSERT INTO replp2p.schema_states (author_id, author_epoch, xid, number, state)
SELECT author_id, author_epoch, xid, number, 'waiting' FROM line
SQL
$g->node('a')->restart;
ok($g->eventually('a', 'SELECT count(*) <= 2950 FROM replp2p.schema_states WHERE attempts = 0'),
	'the next of 3000 commands is found quickly');
done_testing();
