# A command that has changed a replicated object is sent with its meaning, or fails.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE keeper LOGIN; CREATE TABLE t (id int PRIMARY KEY, x int);
CREATE VIEW v AS SELECT 1 AS i; ALTER VIEW v OWNER TO keeper;
CREATE TABLE p (k text, at timestamptz, f float8) PARTITION BY RANGE (k, at, f); CREATE TABLE p2 (LIKE p);
CREATE TABLE own (id int PRIMARY KEY);
SQL
my $raced = qr/another session has changed the schema/;

# Let a command on a wait for a transaction on some node, which then commits. Returns the errors of the command.
sub after
{
	my ($node, $first, $command) = @_;
	my $open = $g->node($node)->background_psql('postgres');

	$open->query_safe("BEGIN; $first");
	my $client = $g->client('a', '', 'psql', '-X', '-c', "SET replp2p.ddl_lock_timeout = '10min'", '-c', $command);
	$g->eventually('a', "SELECT wait_event_type IN ('Lock', 'Extension') FROM pg_stat_activity WHERE application_name = '$client->{application}'")
	  or die "$command does not wait";
	$open->query_safe('COMMIT');
	$open->quit;
	$client->{handle}->finish;
	$g->sync;
	return $client->{output};
}

# A node asks for the schema lock only when its link is open.
foreach my $node (qw(a b))
{
	$g->wait_until(sub { $g->sql_as('postgres', $node, 'SET replp2p.ddl_lock = "all"; BEGIN; CREATE TABLE n (); ROLLBACK') !~ /ERROR/ }) or die;
}
after(b => 'CREATE TABLE n (id int PRIMARY KEY)', 'ALTER TABLE n ENABLE ROW LEVEL SECURITY');
is($g->sql('b', q{SELECT relrowsecurity FROM pg_class WHERE relname = 'n'}), 't', 'a table arrives while its command waits for the schema lock');
like(after(a => 'CREATE POLICY few ON t USING (true)', 'DROP POLICY IF EXISTS few ON t'), $raced, 'a policy appears after IF EXISTS has missed it');
like(after(a => 'ALTER TABLE t ADD CONSTRAINT c CHECK (x > 0)', 'ALTER TABLE t DROP CONSTRAINT IF EXISTS c'), $raced, 'so does a constraint');
$g->sql_all(q{SELECT replp2p.exclude_table('own')});
$g->sql('b', 'DROP TABLE own');
after(a => 'DROP TABLE own; CREATE TABLE own (id int PRIMARY KEY)', 'ALTER TABLE own ENABLE ROW LEVEL SECURITY');
my $secured = q{SELECT relrowsecurity FROM pg_class WHERE relname = 'own'};
is($g->sql('b', $secured), $g->sql('a', $secured), 'a replicated table takes the place of an excluded one');

like($g->sql_as('keeper', 'b', <<'SQL'), qr/changes the schema in the middle/, 'a command cannot pass for one without an effect while it runs');
CREATE FUNCTION pg_temp.f() RETURNS bool LANGUAGE plpgsql AS $$BEGIN
	EXECUTE format('ALTER TABLESPACE pg_default OWNER TO %s', 10::regrole); DROP TABLE IF EXISTS nothing; RETURN true; END$$;
CREATE DOMAIN pg_temp.d AS int CHECK (pg_temp.f()); CREATE TYPE pg_temp.e AS ();
CREATE RULE r AS ON INSERT TO v DO INSTEAD SELECT x, (CASE WHEN '{1}'::d[] IS NULL THEN NULL::e END).* FROM t;
SQL

my $bounds = 'SELECT pg_get_expr(relpartbound, oid) FROM pg_class WHERE relispartition ORDER BY relname';
$g->ddl(<<'SQL');
SET app.tenant = 'a\b'; SET DateStyle = German; SET TimeZone = 'Asia/Kolkata'; SET extra_float_digits = -9; SET standard_conforming_strings = off;
CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (coalesce(current_setting('app.tenant', true), ''), clock_timestamp(), random()) TO ('c', MAXVALUE, MAXVALUE);
ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM ('d' || pg_backend_pid(), now(), -1) TO ('e', MINVALUE, MINVALUE);
SQL
is($g->sql('b', $bounds), $g->sql('a', $bounds), 'only the origin computes the bounds of partitions');
my $parent = 'CREATE SCHEMA z CREATE TABLE p (k text[]) PARTITION BY LIST (k)';
my $partition = 'CREATE TABLE IF NOT EXISTS p1 PARTITION OF p FOR VALUES IN (ARRAY[NULL])';
like($g->sql_as('postgres', 'a', $_), qr/cannot replicate the computed bound/, 'a bound is refused if other nodes could not read it')
  foreach "SET array_nulls = off; $parent $partition", "$parent $partition $partition";

ok($g->schema('b') eq $g->schema('a'), 'the nodes have the same schema');
done_testing();
