# A writer of an unlogged table cannot block a command of another node. The rows move to the conflict history.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => 'CREATE TABLE marks (id int PRIMARY KEY)');
my $n = 0;
my $saved = q{FROM replp2p.conflicts WHERE conflict_type = 'emptied' AND relation =};

$g->ddl('CREATE ROLE keeper LOGIN; CREATE ROLE stranger LOGIN; GRANT CREATE ON DATABASE postgres TO keeper');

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

# Return how many rows b has in a table, and how many it has saved.
sub rows_of { return $g->sql('b', "SELECT (SELECT count(*) FROM ONLY s$n.$_[0]), count(*) $saved 's$n.$_[0]'::regclass") }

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
	['ALTER TABLE p ATTACH PARTITION u FOR VALUES IN (2)'],
	[ 'CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)', 'ALTER TABLE p ATTACH PARTITION u DEFAULT' ])
{
	$g->sql('a', prepare($case->[1]) . $case->[0]);
	goes_on();
	is(rows_of('u'), '0|2', $case->[0]);
}
is($g->schema('b'), $g->schema('a'), 'the nodes have the same schema');

like($g->findings('b', 'conflicts'), qr/unlogged tables.*s1\d?\.u/, 'health() names the tables');
is($g->sql_as('stranger', 'b', 'SELECT count(*) FROM replp2p.conflicts'), "0\n", 'only readers of a table see its rows');
$g->sql_as('keeper', 'b', "SELECT replp2p.revert_conflict(min(id)) $saved 's1.u'::regclass");
is($g->sql('b', 'SELECT id, v FROM s1.u'), '1|x', 'the owner can put a row back');
$g->sql('b', 'SELECT replp2p.acknowledge_conflicts()');
unlike($g->findings('b', 'conflicts'), qr/unlogged/, 'acknowledge_conflicts() ends the warning');

my $begin = prepare();
$g->sql('b', "INSERT INTO s$n.u VALUES (2, repeat('x', 17000000)), (3, 0::\"char\"::bpchar)");
$g->sql('a', "$begin CREATE UNIQUE INDEX ON u (id)");
goes_on();
is(rows_of('u'), '0|4', 'a large row, and one without a text, do not block');
$g->sql('b', "SELECT replp2p.revert_conflict(id) $saved 's$n.u'::regclass AND lost_row->>'id' = '2'");
is($g->sql('b', "SELECT length(v) FROM s$n.u"), 17000000, 'the large one is kept completely');

#
# No table is emptied without need.
#

$g->sql('a', prepare() . 'ALTER TABLE u ALTER id TYPE bigint, ALTER id SET NOT NULL, ADD UNIQUE (v)');
goes_on();
is(rows_of('u'), '2|0', 'rows stay if they allow the command');

$begin = prepare(join '', map { "CREATE UNLOGGED TABLE p$_ PARTITION OF p FOR VALUES IN ($_);" } 1 .. 24);
$g->sql('b', "INSERT INTO s$n.p (id, n) SELECT i, i % 2 FROM generate_series(1, 24) i");
$g->ddl("$begin ALTER TABLE p ADD CHECK (n = 0)");
is($g->sql('b', "SELECT count(*) FROM s$n.p"), 12, 'rows stay although many other partitions must be emptied');

$begin = prepare();
my $client = $g->client('b', '', 'psql', '-X', '-c', "CREATE TEMP VIEW x AS TABLE s$n.u", '-c', 'SELECT pg_sleep(1000)');
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'});
$g->ddl("$begin ALTER TABLE u ALTER id TYPE bigint");
$client->{handle}->finish;
is(rows_of('u'), '2|0', 'rows stay if a temporary view is the cause');

$begin = prepare('CREATE TABLE sent (PRIMARY KEY (id)) INHERITS (u)');
$g->ddl_at_once(b => "INSERT INTO s$n.sent VALUES (6)", a => "$begin ALTER TABLE u ADD CHECK (id < 6)");
is(rows_of('u'), '2|0', 'rows stay if the constraint is relaxed for a replicated one');

$begin = prepare('CREATE UNLOGGED TABLE fine () INHERITS (u); CREATE TABLE sent (PRIMARY KEY (id)) INHERITS (u)');
$g->sql('b', "INSERT INTO s$n.fine VALUES (5, '5')");
$g->write_at_once(b => "INSERT INTO s$n.sent VALUES (6, 'six'); INSERT INTO marks VALUES (0)", a => "$begin ALTER TABLE u ALTER v TYPE int USING v::int");
ok($g->eventually('b', q{SELECT error ~ 'six' FROM replp2p.schema_changes WHERE state = 'blocked'}), 'a replicated row still blocks, and is named');
is(rows_of('u'), '2|0', 'nothing is emptied meanwhile');
$g->sql('b', "DELETE FROM s$n.sent");
goes_on();
is(rows_of('u') . ' ' . rows_of('fine'), '0|2 1|0', 'only the table that prevents the command is emptied');
$g->eventually('a', 'SELECT count(*) = 1 FROM replp2p.failed_changes');
$g->sql('a', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');

$g->sql('a', prepare('RESET ROLE; ALTER TABLE u OWNER TO stranger') . 'ALTER DOMAIN word ADD CHECK (false)');
$g->eventually('b', 'SELECT attempts > 2 FROM replp2p.failed_changes');
is(rows_of('u'), '2|0', "the owner of a domain cannot empty another role's table");
done_testing();
