# No client keeps a node from taking over, and no node leads that lacks a confirmed commit.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Leader;

my $g = Replp2p->group([qw(a b c)], conf => "${LEADER_CONF}max_prepared_transactions = 2\nreplp2p.synchronous_nodes = all\nwal_retrieve_retry_interval = 200ms\n",
	schema => 'CREATE TABLE item (id int PRIMARY KEY); CREATE TABLE cart (id serial PRIMARY KEY); INSERT INTO item VALUES (0)');
my $plain = Replp2p->cluster('plain', no_extension => 1);

$plain->safe_psql('postgres', 'CREATE TABLE item (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE item');
$g->sql('b', sprintf('CREATE SUBSCRIPTION s CONNECTION $$%s$$ PUBLICATION p WITH (copy_data = off, disable_on_error)', $plain->connstr('postgres')));
$g->sql('a', q{SELECT replp2p.set_writable('cart', 'anywhere')});
my $listener = $g->node('a')->background_psql('postgres');
my $listener_pid = $listener->query_safe('LISTEN news; SELECT pg_backend_pid()');
leader_set($g, 'a');
all_follow($g);

$plain->safe_psql('postgres', 'TRUNCATE item');
ok($g->eventually('b', 'SELECT NOT subenabled FROM pg_subscription, item'), 'a subscription cannot truncate on a follower');
like(refusal($g, 'b', q{BEGIN; PREPARE TRANSACTION 'p'}), qr/cannot prepare/, 'not even an empty transaction can be prepared');

$g->ddl_alone('b', 'CREATE INDEX failing ON item ((1 / (id - 7)))');
$g->sql('a', 'INSERT INTO item VALUES (7)');
$g->eventually('b', 'SELECT count(*) > 0 FROM replp2p.failed_changes');
$g->sql('b', 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
$g->sync;
like($g->findings('b', 'leader'), qr/lacks a skipped change/, 'health() says that a node cannot take over');
like(refusal($g, 'a', q{SELECT replp2p.set_leader('b')}), qr/does not apply all/, 'so does set_leader()');
$g->ddl_alone('b', 'DROP INDEX failing');
$g->sql('b', q{SELECT replp2p.repair('item', 'a', dry_run => false); SELECT FROM replp2p.verify('item')});
ok($g->wait_until(sub { $g->findings('b', 'leader') eq '' }), 'until it is repaired');
leader_set($g, 'b');
ok($g->eventually('a', "SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $listener_pid"), 'an idle listener ends with the tenure');
all_follow($g);

# On both followers, a reader blocks apply, and a commit waits for the leader that is lost.
my @clients = map { $g->psql($_, "SELECT pg_sleep(3600) FROM item;\n") } 'a', 'c';
$g->eventually($_, q{SELECT bool_or(wait_event = 'PgSleep') FROM pg_stat_activity}) foreach 'a', 'c';
$g->sql('b', 'ALTER TABLE item ADD n int');
$g->node('b')->stop('immediate');
push @clients, map { $g->psql($_, "SET synchronous_commit = on; INSERT INTO cart DEFAULT VALUES;\n") } 'a', 'c';
my $leader = leader_await($g, 'a', 'c');
is($g->sql($leader, 'INSERT INTO item VALUES (8, 8) RETURNING n'), 8, 'one of them takes over all the same');

my $follower = $leader eq 'a' ? 'c' : 'a';
my $idle = $g->node($follower)->background_psql('postgres');
$idle->query_safe('CREATE TEMP TABLE dropped_at_exit ()');
ok($g->node($follower)->stop('fast'), 'a temporary table does not delay a shutdown');
done_testing();
