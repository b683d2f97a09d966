# A new node begins with a base backup of a member. Later it is evicted because the logs that are kept for it
# become too large, and it joins again with its old rows.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "max_wal_senders = 6\n", schema => slurp_file('t/rejoin/schema.sql'));

$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->sql($_, q{INSERT INTO numbered (v) VALUES ('before'); UPDATE counted SET n = n + 1}) foreach $g->names;

# A new node from a base backup of a member, in which the extension was dropped. The schema has a history, and goes on.
$g->ddl('CREATE ROLE app');
$g->sql('a', $_) foreach 'CREATE TABLE grown (id int PRIMARY KEY)', 'ALTER TABLE grown ADD more int',
	'CREATE TABLE short_lived (id int PRIMARY KEY)', 'DROP TABLE short_lived';
$g->sql('a', q{ALTER TABLE grown OWNER TO app; SELECT replp2p.set_placement('grown', nodes => '{a,b}')});
$g->sql('a', 'GRANT EXECUTE ON FUNCTION replp2p.verify(regclass) TO app');
$g->sync;
$g->node('a')->backup('base');
my $d = $g->{nodes}{d} = Replp2p::Cluster->new('d');
$d->init_from_backup($g->node('a'), 'base');
$d->start;
$g->sql('d', 'DROP EXTENSION replp2p');
$g->sql('a', q{UPDATE t SET v = -7 WHERE id = 7});
$g->sql('a', $_) foreach 'GRANT SELECT ON t TO app', 'CREATE TABLE later (id int PRIMARY KEY)', 'ALTER TABLE grown ADD still_more int',
	'INSERT INTO later VALUES (1)';
Replp2p::create_extension($d);
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
my $offset = -s $d->logfile;
$g->sql('d', "SELECT replp2p.join_group('d', '" . $g->dsn_of('d') . "', '$invite', copy => 'differences')");
$g->ready('d');
push @{ $g->{names} }, 'd';
like(slurp_file($d->logfile, $offset), qr/missing here: 2\n.*copied 3 rows of/s,
	'a node from a base backup runs only two commands, and copies only two rows');
$g->sql('d', q{UPDATE t SET v = 8 WHERE id = 8});
$g->sync;
is($g->sql('d', 'SELECT * FROM replp2p.verify()'), '', 'it is a member like the others');
is($g->sql('d', q{SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'grown'::regclass AND attnum > 0;
	SELECT count(*) FROM replp2p.placements WHERE relation = 'grown'::regclass AND state = 'active'; SELECT count(*) FROM later}),
	"id more still_more\n2\n1", 'it has run the schema changes that it has missed, and knows where tables are');

# It is down for so long that the logs of the others become too large. They evict it, and it comes back with its rows.
$d->stop;
$g->set($_, 'replp2p.max_log_size', '16MB') foreach qw(a b);
$g->set('a', 'replp2p.keep_logs', 0);    # otherwise trimmed segments stay for up to a minute
$g->set($_, 'replp2p.dead_after', '2s') foreach qw(a b);
$g->sql('a', q{INSERT INTO t SELECT i, 0, (SELECT string_agg(md5(i || ' ' || j), '') FROM generate_series(1, 100) j)
	FROM generate_series(40000, 46000) i});
ok($g->eventually('b', q{SELECT detail ~ 'kept for node "d"' FROM replp2p.health() WHERE check_name = 'log_size' AND node_name = 'b'}),
	'health() warns when the change logs are too large, and says why');
$g->set('a', 'replp2p.log_limit_action', 'drop_member');
ok($g->eventually('b', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE node_name = 'd'}),
	'a member that is down too long is evicted');
ok($g->eventually('a', q{SELECT sum(log_bytes) < 16e6 FROM replp2p.stat_log}), 'and the logs are trimmed');
my $dropped = q{SELECT count(*) FROM replp2p.health() WHERE check_name = 'evictions' AND detail ~ 'node "d" was evicted automatically'};
ok($g->eventually($_, $dropped, 1), "health() on $_ says so") foreach qw(a b);
is($g->sql('a', "BEGIN; SELECT FROM replp2p.stat_reset(); $dropped; ROLLBACK"), 0, 'until somebody has read it');
$d->start;
ok($g->eventually('d', q{SELECT hint ~ 'replp2p.rejoin.. with an invite' FROM replp2p.health() WHERE check_name = 'ready'
	AND status = 'CRITICAL'}), 'it says what to do');
my $write = 'UPDATE t SET v = -5 WHERE id = 5';
my (undef, undef, $err) = $d->psql('postgres', $write);
like($err, qr/does not accept writes, because it was evicted/, 'clients cannot write what would be replaced');
$g->sql('d', q{SET replp2p.allow_lost_writes = on; INSERT INTO t VALUES (60000, 1, 'only here'); UPDATE t SET v = 99 WHERE id = 9});

$g->set('d', 'replp2p.crash_point', 'stop:join_before_differences');
$g->sql('d', sprintf(q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()')));
$g->stopped_at('d', 'join_before_differences');
ok($g->eventually($_, q{SELECT detail ~ 'being completed' FROM replp2p.health() WHERE check_name = 'evictions'}), "$_ waits for it")
  foreach 'a', 'b';
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.health() WHERE hint ~ 'evict_node'}),
	"$_ does not advise to evict a node that is joining") foreach 'a', 'b';
kill 'CONT', $g->pid('d', 'join');
$g->ready('d');
is($g->sql('a', $dropped), 0, 'its eviction is not news any more');
$g->sync;
is($g->sql('d', 'SELECT * FROM replp2p.verify()'), '', 'it has what it has missed');
is($g->sql('d', q{SELECT string_agg(key->>'id', ' ' ORDER BY key->>'id') FROM replp2p.conflicts WHERE conflict_type = 'replaced'}),
	'60000 7 9', 'the rows that only it had are kept, as is the one that its first join has replaced');
is($g->sql('a', 'SELECT id, v = 99 FROM t WHERE id IN (9, 60000)'), '9|f', 'they are not published without a proof');

done_testing();
