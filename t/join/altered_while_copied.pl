# A join copies the schema and the rows as its snapshot shows them, whatever their owners change meanwhile.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory; CREATE ROLE nobody LOGIN;
SET ROLE mallory;
CREATE TYPE m.t1 AS ENUM ('x'); CREATE TYPE m.t2 AS ENUM ('x'); CREATE TYPE m.gate AS (i int);
CREATE FUNCTION m.f(a m.t1, b text DEFAULT '') RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION m.f(a m.t2, b text DEFAULT ('(1)'::m.gate)::text) RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT 2';
CREATE TYPE m.state AS ENUM ('denied', 'approved'); CREATE TYPE m.pair AS (x text, y text);
CREATE TYPE m.mood AS ENUM ('sad', 'glad'); CREATE TYPE m.spare AS (x int); ALTER TYPE m.spare DROP ATTRIBUTE x;
RESET ROLE;
-- large enough to be copied from other members
CREATE TABLE requests (id int PRIMARY KEY, s m.state) WITH (fillfactor = 10); INSERT INTO requests SELECT i, 'denied' FROM generate_series(1, 4000) i;
CREATE TABLE pairs (id int PRIMARY KEY, p m.pair) WITH (fillfactor = 10); INSERT INTO pairs SELECT i, '(x,y)' FROM generate_series(1, 4000) i;
CREATE MATERIALIZED VIEW moods AS SELECT 'sad'::m.mood AS m;
GRANT SELECT ON requests TO nobody;
SQL
my ($session, $gate) = map { $g->node('a')->background_psql('postgres') } 1, 2;

sub swap
{
	my ($command, $one, $two, $third) = @_;

	return join '; ', map { sprintf $command, @$_ } [ $one, $two ], [ $third, $one ], [ $two, $third ];
}
my $swap_types = swap('ALTER TYPE m.%s RENAME TO %s', qw(t1 t0 t2));
my $swap_labels = swap(q{ALTER TYPE m.state RENAME VALUE '%s' TO '%s'}, qw(denied z approved));

sub join_begin
{
	my ($name, $conf) = @_;

	$g->add_cluster($name, conf => "replp2p.join_workers = 1\nreplp2p.join_donors = 1\n" . ($conf // ''));
	$g->sql($name, sprintf("SELECT replp2p.join_group('%s', '%s', '%s')", $name, $g->dsn_of($name), $g->sql('a', 'SELECT replp2p.create_invite()')));
}

# Let a new node join, until pg_dump waits for a transaction that has run $command.
sub join_until_dump
{
	my ($name, $command) = @_;

	$gate->query_safe("BEGIN; $command");
	join_begin($name);
	$g->eventually('a', q{SELECT count(*) > 0 FROM pg_locks JOIN pg_stat_activity USING (pid)
		WHERE relation = 'm.gate'::regclass AND NOT granted AND application_name = 'replp2p join schema'}) or die 'pg_dump does not wait';
}

# Let a new node join, and run a command while its worker is stopped at a crash point. With `ends`, terminate the worker then.
# The node `behind` does not apply the command.
sub join_stopped
{
	my ($name, $point, $command, %opt) = @_;

	join_begin($name, "replp2p.crash_point = 'stop:$point'\n" . ($opt{conf} // ''));
	my $worker = $g->stopped_at($name, $point);
	$g->sql($opt{behind}, 'SELECT replp2p.pause_apply()') if $opt{behind};
	$session->query_safe("BEGIN; SET LOCAL ROLE mallory; $command; COMMIT");
	kill 'TERM', $worker if $opt{ends};
	kill 'CONT', $worker;
}

# Show that the node has what the sponsor has. Returns its log.
sub joined
{
	my ($name, $what) = @_;
	my $query = q{SELECT s, count(*) FROM requests GROUP BY s; SELECT p, count(*) FROM pairs GROUP BY p;
		SELECT oid::regprocedure::text, proowner::regrole, prosrc FROM pg_proc WHERE proname = 'f' ORDER BY 1};

	$g->ready($name);
	push @{ $g->{names} }, $name;
	$g->sync;
	is($g->sql($name, $query), $g->sql('a', $query), $what);
	return slurp_file($g->node($name)->logfile);
}

my $retried = qr/the schema was changed while it was dumped/;
my $hold = 'SET LOCAL replp2p.replicate_ddl = off; ALTER TYPE m.gate RENAME ATTRIBUTE j TO i';

join_until_dump('b', "SET LOCAL ROLE mallory; ALTER TYPE m.gate RENAME ATTRIBUTE i TO j; $swap_types");
$gate->query_safe('COMMIT');
like(joined('b', 'types swap their names during the dump, and each function keeps its owner'), $retried, 'the join says why it is retried');

join_stopped('c', 'join_between_snapshots', "$swap_labels; ALTER TYPE m.pair DROP ATTRIBUTE x, ADD ATTRIBUTE z text",
	behind => 'b', conf => "replp2p.join_donors = 2\nreplp2p.join_workers = 2\n");
$g->node('c')->wait_for_log(qr/copied \d+ rows/);
$g->sql('b', 'SELECT replp2p.resume_apply()');
like(joined('c', 'types change after the snapshot of another donor'), qr/from the sponsor instead/, 'its table is copied again');

join_until_dump('d', $hold);
$session->query_safe("BEGIN; $swap_types; $swap_types; COMMIT");
$gate->query_safe('ROLLBACK');
like(joined('d', 'the names are swapped twice'), $retried, 'which counts, too');

$session->query_safe(q{SET ROLE nobody; CREATE TEMP TABLE x (id serial PRIMARY KEY, v text); CREATE TYPE pg_temp.e AS ENUM ('x')});
join_until_dump('e', $hold);
$session->query_safe(q{SET client_min_messages = error; GRANT SELECT ON requests TO PUBLIC; GRANT EXECUTE ON FUNCTION lower(text) TO PUBLIC;
	ALTER ROLE nobody PASSWORD 'x'; ALTER TABLE x RENAME v TO w; DISCARD TEMP; RESET ROLE});
$gate->query_safe('ROLLBACK');
unlike(joined('e', 'a role that owns nothing changes what it can'), $retried, 'and the join is not retried');

join_stopped('f', 'join_before_piece', $swap_labels);
joined('f', 'labels are swapped before their rows are sent');

$g->ddl(q{UPDATE pairs SET p = '(y,z)'});
join_stopped('g', 'join_after_piece', 'ALTER TYPE m.pair DROP ATTRIBUTE z, ADD ATTRIBUTE z text; DROP TYPE m.spare; CREATE TYPE m.spare AS ()', ends => 1);
joined('g', 'an attribute is replaced between two attempts');

join_stopped('h', 'join_before_index', swap(q{ALTER TYPE m.mood RENAME VALUE '%s' TO '%s'}, qw(sad z glad)));
like(joined('h', 'labels are swapped before a materialized view is sent'), qr/could not copy materialized view "moods"/, 'the view stays empty');

$_->quit foreach $session, $gate;
done_testing();
