# join_group(copy => 'differences'): a node that was restored from a backup joins again with its old rows.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backup;
use Replp2p::Ends;

may_end(qr/^rejoin: (?:there is nothing to do|this node cannot automatically choose)/);

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "max_wal_senders = 6\nrestart_after_crash = on\n",
	schema => slurp_file('t/rejoin/schema.sql'));
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->sql($_, q{INSERT INTO numbered (v) VALUES ('before')}) foreach $g->names;
$g->sync;

my $c = $g->node('c');
back_up($g, 'c');

my $script = $g->node('a')->basedir . '/load.sql';
append_to_file($script, <<'SQL');
\set id random(1, 300)
\set counter random(1, 50)
\set new random(30000, 30100)
UPDATE t SET v = v + 1 WHERE id = :id;
BEGIN;
UPDATE counted SET n = n + 1 WHERE id = :counter;
INSERT INTO increments DEFAULT VALUES;
COMMIT;
DELETE FROM t WHERE id = :new;
INSERT INTO t VALUES (:new, 0) ON CONFLICT DO NOTHING;
INSERT INTO numbered (v) VALUES ('after');
SQL
$g->sql('a', q{UPDATE named SET name = 'm' || (id + 1) % 1000 WHERE id <= 100; DELETE FROM named WHERE id = 500;
	INSERT INTO keyless VALUES (1), (1)});
$g->sql('a', q{SET replp2p.replicate_ddl = off; ALTER TABLE child DISABLE TRIGGER forbid; DELETE FROM child WHERE id = 1;
	INSERT INTO child VALUES (11, 11); ALTER TABLE child ENABLE TRIGGER forbid});
my @clients = map { $g->load($_, $script, 20) } $g->names;
$g->sql('a', $FILL_SEGMENT);
$g->eventually('a', 'SELECT count(*) > 100 FROM increments');
$g->halt($clients[2]);

# Writes go on elsewhere. What has changed since the backup is in the logs, although it has been trimmed.
$g->sync;
ok($g->wait_until(sub { kept_segments($g, 'a') > 0 }), 'trimmed logs are kept');
my $offset = -s $c->logfile;
restore($g, 'c');
$g->set('c', 'replp2p.apply_ddl', 'off');
my ($rc, $out, $err) = $c->psql('postgres', 'SELECT replp2p.rejoin()');
like($err, qr/cannot automatically choose.*replp2p\.apply_ddl forbids/s,
	'a node that trusts the members less joins by none that its superuser has not chosen');
$g->set('c', 'replp2p.apply_ddl', undef);
$g->sql('c', 'SELECT replp2p.rejoin()');
$g->ready('c');
my $log = slurp_file($c->logfile, $offset);
unlike($log, qr/reading all rows of table "public.same"/, 'no table that is equal is read');
my %different = reverse $log =~ /(\d+) rows of table "public\.(\w+)" were different/g;
cmp_ok($different{t}, '<=', 1000, 'only the rows that were different are copied');
ok(!exists $different{same}, 'nothing of a table that is equal');
push @clients, $g->load('c', $script, 20);
$g->eventually('c', 'SELECT count(*) > 200 + ' . $g->sql('a', 'SELECT count(*) FROM increments') . ' FROM increments');
$g->halt(grep { $_ != $clients[2] } @clients);
$g->sync;
is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'all nodes are equal');
is($g->sql('c', 'SELECT sum(n) FROM counted'), $g->sql('a', 'SELECT count(*) FROM increments'),
	'no increment is lost or counted twice');
is($g->sql('c', 'SELECT count(*) FROM keyless'), 2, 'a table without a key is copied');
is($g->sql('c', 'SELECT count(*) FROM child'), 10, 'triggers did not fire');

$g->ddl('DELETE FROM archive');    # verify() would read it each time

# Another schema, and other bad input.
(undef, undef, $err) = $c->psql('postgres', q{SELECT replp2p.rejoin('replp2p1:secret')});
like($err, qr/there is nothing to do/, 'a healthy node does not join again');
unlike(slurp_file($c->logfile), qr/replp2p1:/, 'no invite is in the log');
$g->sql('c', 'SELECT replp2p.leave_group()');
$g->eventually('c', q{SELECT count(*) = 0 FROM replp2p.stat_members});
$g->ddl_alone('c', 'ALTER TABLE named ADD extra int; ALTER TABLE t ALTER v TYPE bigint');
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
(undef, undef, $err) = $c->psql('postgres', "SELECT replp2p.join_group('c', '" . $g->dsn_of('c') . "', '$invite', copy => 'half')");
like($err, qr/a join cannot copy "half"/, 'an unknown value');
$g->sql('c', "SELECT replp2p.join_group('c', '" . $g->dsn_of('c') . "', '$invite', copy => 'differences')");
(undef, undef, $err) = $c->psql('postgres', q{SELECT replp2p.wait_for_ready('1 day')});
like($err, qr/another schema than the sponsor.*Only this database has table column public.named.extra/s, 'another schema is no silent difference') or diag($err);
(undef, undef, $err) = $c->psql('postgres', 'UPDATE t SET v = -5 WHERE id = 5');
like($err, qr/does not accept writes, because it is joining/, 'clients cannot write meanwhile');
$g->ddl_alone('c', 'ALTER TABLE named DROP extra; ALTER TABLE t ALTER v TYPE int');
$g->ready('c');
is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'it goes on when the schema is the same');

# The way back of a node that has left or was evicted.
sub join_again
{
	if ($g->sql('a', q{SELECT count(*) FROM replp2p.stat_members WHERE node_name = 'c' AND state NOT IN ('evicted', 'left')}) > 0)
	{
		$g->sql('a', q{SELECT replp2p.evict_node('c')});
		# leave_group() fails if the news arrives while it announces the departure
		$g->eventually('c', q{SELECT status = 'evicted' AND replp2p._is_cut_off() FROM replp2p.local_node}) or die;
	}
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql('c', 'SELECT replp2p.leave_group(force => true)');
	$g->eventually('c', q{SELECT count(*) = 0 FROM replp2p.stat_members});
	$g->sql('c', "SELECT replp2p.join_group('c', '" . $g->dsn_of('c') . "', '$invite', copy => 'differences')");
}

# A row that stays has the version that its last writer gave it: a lesser write, which arrives later, does not win.
$g->set('b', 'replp2p.unreachable_peers', 'a, c');
$g->eventually('a', q{SELECT NOT bool_or(connected) FROM replp2p.stat_links WHERE node_name = 'b'});
$g->sql('b', 'UPDATE t SET v = -1 WHERE id = 1500');
$g->sql('a', 'UPDATE t SET v = -2 WHERE id = 1500');
$g->eventually('c', 'SELECT v = -2 FROM t WHERE id = 1500');
# the server dies in the middle
$g->set('c', 'replp2p.crash_point', 'join_before_differences');
join_again();
$g->crashed_at('c', 'join_before_differences');
$g->up('c');
$g->set('c', 'replp2p.crash_point', undef);
$g->ready('c');
is($g->sql('c', 'SELECT v FROM t WHERE id = 1500'), -2, 'the row is here');
$g->set('b', 'replp2p.unreachable_peers', undef);
$g->sync;
is($g->sql($_, 'SELECT v FROM t WHERE id = 1500'), -2, "$_ keeps the greater version") foreach $g->names;

done_testing();
