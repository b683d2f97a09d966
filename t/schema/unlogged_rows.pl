# If rows of an unlogged table prevent a command of another node, apply waits. health() names the table, and gives the
# command that clears the way.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE marks (id int PRIMARY KEY)');
my $n = 0;

$g->ddl('CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper');

# Create a schema whose table u has two rows on b. Returns the start of a script for its owner.
sub prepare
{
	my ($more) = @_;
	my $begin = 'SET ROLE keeper; SET search_path = s' . ++$n . ';';

	$g->ddl("$begin CREATE SCHEMA s$n; CREATE DOMAIN word text; CREATE UNLOGGED TABLE u (id int, v word, n int);
		CREATE TABLE p (LIKE u) PARTITION BY LIST (id);" . ($more // ''));
	$g->sql('b', "INSERT INTO s$n.u VALUES (1, 'x'), (1, 'y')");
	return $begin;
}

sub goes_on
{
	$g->sql('a', "INSERT INTO marks VALUES ($n)");
	$g->eventually('b', "SELECT max(id) = $n FROM marks") or die $g->sql('b', 'SELECT error_message FROM replp2p.failed_changes');
}

# Wait until health() on b names the table u, and return the command at the end of its hint.
sub remedy
{
	my $query = "SELECT hint FROM replp2p.health() WHERE heard IS NULL AND hint ~ 'unlogged table.* s$n.u\$'";

	$g->eventually('b', "SELECT EXISTS ($query)") or die $g->sql('b', 'TABLE replp2p.failed_changes');
	return $g->sql('b', $query) =~ s/^.*?: //sr;
}

sub rows { return $g->sql('b', "SELECT count(*) FROM ONLY s$n.u") }

foreach my $case (
	['ALTER TABLE u ADD PRIMARY KEY (id)'], ['ALTER TABLE u ALTER v TYPE int USING v::int'],
	['CREATE UNIQUE INDEX CONCURRENTLY i ON u (id); ALTER TABLE u ADD UNIQUE USING INDEX i'],
	['ALTER TABLE u ADD CHECK (1 / (id - 1) > 0)'], [q{ALTER DOMAIN word ADD CHECK (VALUE <> 'x')}],
	['ALTER TABLE u ALTER n SET NOT NULL; ALTER TABLE u ALTER n ADD GENERATED ALWAYS AS IDENTITY'],
	[ 'ALTER TYPE c ALTER ATTRIBUTE v TYPE nothing CASCADE',
		q{CREATE DOMAIN nothing text CHECK (false); CREATE TYPE c AS (id int, v word, n int); ALTER TABLE u OF c} ],
	[ 'ALTER TABLE p DETACH PARTITION p1',
		'ALTER TABLE p ADD PRIMARY KEY (id); CREATE TABLE p1 PARTITION OF p DEFAULT; INSERT INTO p VALUES (1); ALTER TABLE u ADD FOREIGN KEY (id) REFERENCES p' ],
	[q{ALTER TABLE u ALTER id TYPE bigint USING id * numeric 'NaN'}],
	[ 'CREATE SCHEMA z CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)', 'ALTER TABLE p ATTACH PARTITION u DEFAULT' ],
	[q{ALTER TABLE u ADD CHECK (v <> 'x')}], ['ALTER TABLE u ADD x int NOT NULL; CREATE TABLE copy (LIKE u)'],
	[ 'ALTER TABLE p ALTER n SET NOT NULL; CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)',
		'ALTER TABLE p ATTACH PARTITION u DEFAULT' ],
	['ALTER TABLE u SET LOGGED'], ['ALTER TABLE p ATTACH PARTITION u FOR VALUES IN (2)'],
	[ 'CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)', 'ALTER TABLE p ATTACH PARTITION u DEFAULT' ])
{
	$g->sql('a', prepare($case->[1]) . $case->[0]);
	my $remedy = remedy();
	is(rows(), 2, "the rows stay: $case->[0]");
	$g->sql('b', $remedy);
	goes_on();
}
is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');

$g->sql('a', prepare() . 'ALTER TABLE u ADD UNIQUE (id)');
remedy();
$g->sql('b', "UPDATE s$n.u SET id = 2 WHERE v = 'y'");
goes_on();
is(rows(), 2, 'it is enough to correct the rows');

$g->sql('a', prepare() . 'ALTER TABLE u ALTER id TYPE bigint, ALTER id SET NOT NULL, ADD UNIQUE (v)');
goes_on();
is(rows(), 2, 'nothing waits if the rows allow the command');

my $begin = prepare('CREATE TABLE sent (PRIMARY KEY (id)) INHERITS (u)');
$g->ddl_at_once(b => "INSERT INTO s$n.sent VALUES (6)", a => "$begin ALTER TABLE u ADD CHECK (id < 6)");
is(rows(), 2, 'the constraint is still relaxed for a replicated row');
done_testing();
