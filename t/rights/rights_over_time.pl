# A role reads no hidden row by an unchecked key, a slow statement or an old snapshot.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE eve LOGIN;
CREATE TABLE projects (id int PRIMARY KEY, owner name); INSERT INTO projects VALUES (1, 'alice');
CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'SECRET');
CREATE VIEW hers WITH (security_barrier) AS SELECT body FROM docs JOIN projects USING (id) WHERE owner = current_user;
CREATE TABLE sealed (id int); INSERT INTO sealed VALUES (1), (2);
CREATE VIEW unsealed WITH (security_barrier) AS SELECT body FROM docs WHERE id NOT IN (TABLE sealed);
CREATE VIEW mine WITH (security_barrier) AS SELECT *, (SELECT body FROM docs d WHERE d.id = p.id) FROM projects p WHERE owner = current_user;
CREATE VIEW guesses AS SELECT * FROM projects WHERE (id, owner::text) NOT IN (TABLE docs) WITH CHECK OPTION;
CREATE FUNCTION harmless() RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM docs);
GRANT SELECT, INSERT ON projects, hers, mine, guesses, unsealed TO eve
SQL

sub session { return $g->node('b')->background_psql('postgres', on_error_stop => 0, extra_params => [ '-U', 'eve' ]) }

$g->ddl_alone('b', 'CREATE PUBLICATION p FOR ALL TABLES');
$g->node('b')->stop;
$g->sql('a', q{SELECT replp2p.evict_node('b'); DELETE FROM sealed WHERE id = 2});
$g->node('b')->start;
my $eve = session();
$eve->query_safe('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
$g->sql('b', 'SELECT replp2p.rejoin(' . $g->sql('a', 'SELECT quote_literal(replp2p.create_invite())') . ')');
$g->ready('b');
is(scalar $eve->query("TABLE unsealed;\n\\echo :SQLSTATE\nROLLBACK"), '40001', 'an old snapshot sees no table that a join has truncated');
$g->ddl_alone('b', 'DROP PUBLICATION p');

$g->sql('a', q{SELECT replp2p.set_placement('projects', nodes => '{a}')});
$g->eventually('b', 'SELECT true FROM replp2p.aside_tables') or die 'no shell';
like($g->sql_as('eve', 'b', sprintf(<<'SQL', $_)), qr/duplicate key/, "a function cannot read $_ after a duplicate in a shell") foreach qw(hers unsealed);
CREATE FUNCTION pg_temp.peek(i int) RETURNS int LANGUAGE plpgsql AS
	$$BEGIN IF i = 2 THEN RAISE 'saw %%', (TABLE %s); END IF; RETURN i; END$$;
INSERT INTO projects SELECT pg_temp.peek(i), 'eve' FROM generate_series(-30, 2) i
SQL
like($g->sql_as('eve', 'b', q{INSERT INTO mine SELECT i, 'eve' FROM generate_series(-30, 1) i RETURNING body::int}),
	qr/duplicate key/, 'nor can RETURNING');
like($g->sql_as('eve', 'b', q{INSERT INTO guesses SELECT i, 'SECRET' FROM generate_series(-30, 1) i}), qr/duplicate key/, 'nor can a check option');
like($g->sql_as('eve', 'b', 'INSERT INTO projects SELECT CASE i WHEN 2 THEN harmless() ELSE i END FROM generate_series(-30, 2) i'),
	qr/duplicate key(?!.*already exists)/s, 'the error shows no key by the rights of a function');
like($g->sql_as('eve', 'b', <<'SQL'), qr/duplicate key/, 'a command that is rolled back does not switch the check off');
CREATE FUNCTION pg_temp.peek(i int) RETURNS int LANGUAGE plpgsql AS $$BEGIN
	BEGIN GRANT SELECT ON projects TO eve; RAISE 'undo'; EXCEPTION WHEN others THEN END;
	IF (SELECT count(*) FROM hers) > 0 THEN RAISE 'saw it'; END IF; RETURN i; END$$;
INSERT INTO projects SELECT pg_temp.peek(i), 'eve' FROM generate_series(0, 2) i
SQL

$eve->{stderr} = '';
$eve->query_safe(<<'SQL');
SET default_transaction_isolation = 'repeatable read';
CREATE FUNCTION pg_temp.delay() RETURNS void LANGUAGE plpgsql AS
	'BEGIN PERFORM (SELECT id FROM projects) FROM pg_advisory_xact_lock(1); EXCEPTION WHEN insufficient_privilege THEN END'
SQL
my $locker = session();
foreach my $query ('SELECT owner FROM projects', 'SELECT owner FROM projects WHERE id = 1', 'SELECT count(*) FROM projects',
	'SELECT id FROM projects WHERE pg_size_bytes(owner) = 1')
{
	$g->ddl('GRANT SELECT ON projects TO eve');
	$locker->query_safe('SELECT pg_advisory_lock(1)');
	$eve->query_until(qr/go\n/, "\\echo go\nSELECT ($query) FROM pg_temp.delay();\n");
	$g->eventually('b', q{SELECT true FROM pg_stat_activity WHERE usename = 'eve' AND wait_event = 'advisory'}) or die 'no wait';
	$g->ddl('REVOKE SELECT ON projects FROM eve');
	$locker->query_safe('SELECT pg_advisory_unlock(1)');
	is(scalar $eve->query('\echo :SQLSTATE'), '42501', "no rows that are newer than a REVOKE: $query");
}
$_->quit foreach $eve, $locker;
done_testing();
