# Code of a table's owner cannot forge our WAL records.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory');

sub mallory { return $g->sql('a', "SET SESSION AUTHORIZATION mallory; $_[0]") }

# The first attempt fails, so that the second one can read its seq and stamp. It then lists 60 transactions that end with its own.
mallory(<<'SQL');
CREATE TABLE m.t (id int PRIMARY KEY);
CREATE FUNCTION m.bytes(v bigint, n int) RETURNS bytea
	RETURN (SELECT string_agg(substr(int8send(v), 9 - i, 1), '' ORDER BY i) FROM generate_series(1, n) i);
CREATE FUNCTION m.forge() RETURNS int LANGUAGE plpgsql AS $$
DECLARE f record; stamp bytea; x bigint = txid_current();
BEGIN
	SELECT * INTO STRICT f FROM replp2p.failed_changes;
	stamp = m.bytes((extract(epoch FROM f.stamp - '2000-01-01 00:00+00') * 1000000)::bigint, 8);
	BEGIN PERFORM pg_logical_emit_message(true, 'in a subtransaction', ''); EXCEPTION WHEN OTHERS THEN END;
	PERFORM pg_logical_emit_message(true, 'replp2p group', '\x013c'::bytea || m.bytes(f.seq - 59, 8)
		|| (SELECT string_agg(m.bytes(x + i * 1000, 4) || stamp, '' ORDER BY i) FROM generate_series(0, 59) i));
	RETURN 0;
END $$;
CREATE FUNCTION m.f(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql
	AS $$BEGIN RETURN CASE current_setting('session_replication_role') WHEN 'replica' THEN m.forge() END; END$$;
CREATE UNIQUE INDEX ON m.t (m.f(id));
SQL
$g->sync;
mallory('INSERT INTO m.t VALUES (1)');
ok($g->eventually('b', 'SELECT count(*) = 1 FROM m.t'), 'a function writes a message like our list of transactions');
$g->sql('b', q{SET statement_timeout = '1 min'; DELETE FROM m.t});
ok($g->eventually('a', 'SELECT count(*) = 0 FROM m.t'), 'capture goes on');
done_testing();
