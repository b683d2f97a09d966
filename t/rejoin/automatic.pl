# rejoin(): a call that fails changes nothing, and one that is interrupted continues. With replp2p.rejoin = auto, a node joins
# its group again without a call, if that is safe.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(
	$SLOT_IS_MISSING,
	qr/^capture: the change log of this node is missing/,
	qr/^repair: could not read table/,
	qr/^rejoin: (?:cannot join: the group already has|no other member could be reached)/,
	qr/^rejoin: (?:the invite is of another group|this is not a valid invite)/);

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "restart_after_crash = on\nreplp2p.dead_after = '2s'\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t SELECT i, 'old' FROM generate_series(1, 100) i;
CREATE TABLE keyless (v int);
CREATE TABLE named (id int PRIMARY KEY, name text UNIQUE);
INSERT INTO named SELECT i, 'n' || i FROM generate_series(1, 100) i;
CREATE TABLE dropped (id int PRIMARY KEY);
CREATE TABLE few (id int PRIMARY KEY, v text);
INSERT INTO few SELECT i, 'same' FROM generate_series(1, 10) i;
SQL
my ($a, $b, $c) = $g->nodes;
my $state_of = q{SELECT state FROM replp2p.stat_members WHERE node_name = '%s' AND state NOT IN ('evicted', 'left')};

# Remove the replication slot of a node.
sub lose_slot
{
	my ($node) = @_;
	$node->stop('fast');
	PostgreSQL::Test::Utils::system_or_bail('rm', '-r', glob($node->data_dir . '/pg_replslot/replp2p_*'));
	$node->start;
}

sub state_becomes
{
	my ($name, $state) = @_;
	my $query = sprintf($state_of, $name);
	ok($g->eventually($_, "SELECT ($query) = '$state'"), "$_ says that $name is $state") foreach $g->names;
}

#
# Wrong invites.
#

lose_slot($c);
state_becomes('c', 'detected');
$a->safe_psql('postgres', 'CREATE DATABASE other');
Replp2p::create_extension($a, 'other');
$a->safe_psql('other', sprintf(q{SELECT replp2p.create_group('x', '%s')}, Replp2p::dsn($a, 'other')));
$a->safe_psql('other', 'SELECT replp2p.wait_for_ready()');
$c->psql('postgres', q{SELECT replp2p.wait_for_ready('1 day')}, stderr => \my $not_ready);
like($not_ready, qr/does not accept writes, because it has lost its replication slot/, 'wait_for_ready() does not say that it is ready');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
foreach (
	[ 'replp2p1:secret', qr/not a valid invite/ ],
	[ $a->safe_psql('other', 'SELECT replp2p.create_invite()'), qr/the invite is of another group/ ],
	[ $invite, qr/the group already has a member of this name/ ])
{
	my ($text, $expected) = @$_;
	$c->psql('postgres', "SELECT replp2p.rejoin('$text')", stderr => \my $err);
	like($err, $expected, "refused: $expected");
	is($g->sql('c', sprintf($state_of, 'c')), 'detected', 'and nothing is changed');
}
is($g->sql('c', 'SELECT count(*) FROM t'), 100, 'clients can read');

#
# The server dies when the node has left. It continues after its restart.
#

$g->set('c', 'replp2p.crash_point', 'rejoin_has_left,stop:join_before_differences');
$c->psql('postgres', 'SELECT replp2p.rejoin()');
$g->crashed_at('c', 'rejoin_has_left');
$c->poll_query_until('postgres', 'SELECT true');
$c->psql('postgres', q{INSERT INTO t VALUES (1000, 'lost')}, stderr => \my $err);
like($err, qr/does not accept writes|is being copied/, 'clients cannot write meanwhile');
my $join = $g->stopped_at('c', 'join_before_differences');
state_becomes('c', 'joining');
foreach (
	[ q{sync_table('t', 'c')}, qr/could not read table "t" from node "c": this node is not ready/ ],
	[ q{verify('t')}, qr/could not compare the tables on all nodes.*Node "c", table "t": this node is not ready/s ])
{
	my ($call, $expected) = @$_;
	$a->psql('postgres', "SELECT replp2p.$call", stderr => \my $refusal);
	like($refusal, $expected, "while a node joins: $call");
}
kill 'CONT', $join;
state_becomes('c', 'active');

#
# A node is restored from a backup, and joins again without a call.
#

my $backup = $b->basedir . '/old_data';
$g->set('b', 'replp2p.rejoin', 'auto');
$b->stop;
PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $b->data_dir, $backup);
$b->start;
$g->up('b');
$g->sql('b', q{UPDATE t SET v = 'new' WHERE id <= 50; INSERT INTO t VALUES (101, 'new'); INSERT INTO keyless VALUES (1)});
$g->sync;
$c->stop('fast');
$b->stop('immediate');
PostgreSQL::Test::Utils::system_or_bail('rm', '-rf', $b->data_dir);
PostgreSQL::Test::Utils::system_or_bail('mv', $backup, $b->data_dir);
$b->start;
ok($g->eventually('b', q{SELECT detail ~ 'joins its group again when that is safe: .*no contact with a majority' FROM replp2p.health()
	WHERE check_name = 'ready' AND status = 'WARNING'}), 'a restored node does not begin in a minority');
is($g->sql('b', sprintf($state_of, 'b')), 'detected', 'it is a member as before');
$c->start;
state_becomes('b', 'active');
$g->sync;
$g->same('t', 'it has the rows of the group');
is($g->sql('b', 'SELECT count(*) FROM replp2p.conflicts'), 0, 'rows that are just old are no conflicts');

# It does not do so again and again.
lose_slot($b);
ok($g->eventually('b', q{SELECT detail ~ 'was evicted at 20.*only a day later' AND hint ~ 'Find out why' FROM replp2p.health() WHERE check_name = 'ready' AND status = 'WARNING'}),
	'a node that loses its state twice waits for an administrator');
is($g->sql('b', 'SELECT count(*) FROM t'), 101, 'and can be read');
$g->set('b', 'replp2p.rejoin', undef);

$_->stop('fast') foreach $a, $c;
$b->psql('postgres', 'SELECT replp2p.rejoin()', stderr => \my $down);
like($down, qr/no other member could be reached\nDETAIL:  Node "[ac]": .*\nNode "[ac]": .*\nHINT:  Start the server of one/s, 'it cannot join while all others are down');
$_->start foreach $a, $c;
$g->up($_) foreach 'a', 'c';

# A client waits while it is no node for a moment.
$g->set('b', 'replp2p.crash_point', 'stop:rejoin_has_left');
my $call = $g->client('b', '', 'psql', '-XAtqc', 'SELECT replp2p.rejoin()');
my $rejoin = $g->stopped_at('b', 'rejoin_has_left');
$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.stat_members');
my $waits = $g->client('b', '', 'psql', '-XAtqc', q{SELECT replp2p.wait_for_ready('3 minutes')});
$g->eventually('b', q{SELECT count(*) > 0 FROM pg_stat_activity WHERE state = 'active' AND query ~ '^SELECT replp2p.wait_for_ready'});
kill 'CONT', $rejoin;
is($g->succeeded($call, $waits), 2, 'wait_for_ready() waits for a node that joins again');
is($g->sql('b', sprintf($state_of, 'b')), 'active', 'until it is active');
$g->set('b', 'replp2p.crash_point', undef);

#
# The replication slot is lost, or the change logs.
#

sub joins_alone
{
	my ($name, $lose) = @_;
	my $evicted = "SELECT count(*) FROM replp2p.stat_members WHERE node_name = '$name' AND state = 'evicted'";
	my $before = $g->sql('b', $evicted);

	$lose->($g->node($name));
	$g->set($name, 'replp2p.rejoin', 'auto');
	ok($g->eventually('b', $evicted, $before + 1), "$name: its former self is evicted");
	state_becomes($name, 'active');
	$g->sync;
	is($g->sql($name, 'SELECT * FROM replp2p.verify()'), '', 'it has the rows of the group');
}

$g->sql('b', 'TRUNCATE keyless');	# whose rows could be lost
$g->sync;
joins_alone('a', \&lose_slot);
joins_alone('c', sub {
	my ($node) = @_;
	$node->stop('fast');
	PostgreSQL::Test::Utils::system_or_bail('rm', '-r', glob($node->data_dir . '/replp2p/*/log/*'));
	$node->start;
	ok($g->eventually('c', q{SELECT count(*) = 1 FROM replp2p.health() WHERE status = 'CRITICAL' AND detail ~ 'change log'}), 'the change log is missing');
	# as if it had joined again on another day
	$g->sql('c', q{SET replp2p.allow_lost_writes = on; UPDATE replp2p.membership SET made_at = made_at - interval '1 day'});
});

#
# The whole disk goes back to a snapshot, which the node cannot see itself. A client writes there before another member tells
# it. The others have other transactions with these numbers. The group has also changed its schema since, and the old rows
# violate two of the new constraints.
#

$b->stop('fast');
PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $b->data_dir, $backup);
my ($key) = glob($b->data_dir . '/replp2p/*/node.key');
(my $same = $key) =~ s/^\Q@{[ $b->data_dir ]}/$backup/;
unlink $same;
link($key, $same) or die $!;
$b->start;
$g->up('b');
$g->sql('b', "INSERT INTO t VALUES ($_, 'lost here')") foreach 201 .. 210;
my $grant = 'GRANT CREATE ON SCHEMA public TO clerk';
$g->ddl('CREATE ROLE clerk');
$g->ddl_alone($_, $grant) foreach $g->names;
$g->sql('a', <<'SQL');
CREATE TYPE mood AS ENUM ('good');
ALTER TYPE mood ADD VALUE 'bad';
CREATE TABLE parts (id int PRIMARY KEY, m mood) PARTITION BY RANGE (id);
CREATE TABLE part PARTITION OF parts FOR VALUES FROM (0) TO (100);
INSERT INTO parts VALUES (1, 'bad');
DROP TABLE dropped;
ALTER TABLE t ALTER id TYPE bigint, ADD extra int NOT NULL DEFAULT 7;
ALTER TABLE named RENAME TO titled;
ALTER TABLE titled RENAME name TO title;
CREATE INDEX CONCURRENTLY titles ON titled (lower(title));
CREATE VIEW all_titles AS SELECT title FROM titled;
DELETE FROM few WHERE id > 5;
ALTER TABLE few ADD CHECK (id <= 5);
UPDATE few SET v = id;
CREATE UNIQUE INDEX ON few (v);
SET ROLE clerk;
CREATE TABLE of_clerk (id int PRIMARY KEY, at timestamptz DEFAULT now());
CREATE FUNCTION of_clerk(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1';
CREATE INDEX ON of_clerk (of_clerk(id));
INSERT INTO of_clerk VALUES (1);
SQL
$g->sync;
$b->stop('immediate');
PostgreSQL::Test::Utils::system_or_bail('rm', '-rf', $b->data_dir);
PostgreSQL::Test::Utils::system_or_bail('mv', $backup, $b->data_dir);
$b->append_conf('postgresql.conf', "replp2p.unreachable_peers = 'a, c'\n");
$b->start;
$g->up('b');
$g->sql('b', q{INSERT INTO t VALUES (300, 'only here')});
$g->set('b', 'replp2p.unreachable_peers', '');
state_becomes('b', 'detected');
$g->sql('b', 'SELECT replp2p.rejoin()');
$b->psql('postgres', 'SELECT replp2p.wait_for_ready()', stderr => \my $lacks);
like($lacks, qr/could not run a schema change .*: permission denied for schema public.*The command is: CREATE TABLE of_clerk/s, 'it runs the schema changes that it lacks, and names what it cannot run');
$g->ddl_alone('b', $grant);
$g->ready('b');
is($g->sql('b', q{SELECT count(*) FROM replp2p.conflicts WHERE conflict_type = 'replaced' AND key->>'id' = '300'}), 1, 'what only this node has is kept');
$g->sync;
$g->same_database('it has the schema and the rows of the others');

$g->stop;
done_testing();
