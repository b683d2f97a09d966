# join_group(copy => 'differences'): a node that was restored from a backup joins again with its old rows.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b', 'c' ], conf => "max_wal_senders = 6\nrestart_after_crash = on\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL, filler text DEFAULT repeat('x', 100));
INSERT INTO t SELECT i, 0 FROM generate_series(1, 20000) i;
CREATE TABLE named (id int PRIMARY KEY, name text UNIQUE, double int GENERATED ALWAYS AS (id * 2) STORED);
INSERT INTO named SELECT i, 'n' || i FROM generate_series(1, 1000) i;
CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
INSERT INTO counted SELECT i, 0 FROM generate_series(1, 50) i;
CREATE TABLE increments (id uuid PRIMARY KEY DEFAULT gen_random_uuid());
CREATE TABLE keyless (v int);
CREATE TABLE numbered (id serial PRIMARY KEY, v text);
CREATE TABLE archive (id serial PRIMARY KEY, v text);
CREATE TABLE same (id int PRIMARY KEY);
INSERT INTO same SELECT generate_series(1, 100);
CREATE TABLE anew (id int PRIMARY KEY);
INSERT INTO anew VALUES (1);
CREATE TABLE child (id int PRIMARY KEY, t int REFERENCES t);
INSERT INTO child SELECT i, i FROM generate_series(1, 10) i;
CREATE FUNCTION forbid() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION $$a join fires no triggers$$; END';
CREATE TRIGGER forbid AFTER INSERT OR DELETE ON child FOR EACH ROW EXECUTE FUNCTION forbid();
SQL
$g->ddl(<<'SQL');
CREATE ROLE staff; CREATE ROLE fired LOGIN; CREATE ROLE old_name LOGIN;
CREATE ROLE demoted LOGIN IN ROLE staff, pg_monitor; GRANT staff TO old_name WITH ADMIN OPTION;
ALTER ROLE demoted SET work_mem = '5MB'; GRANT CREATE ON DATABASE postgres TO demoted;
SQL
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->sql($_, q{INSERT INTO numbered (v) VALUES ('before')}) foreach $g->names;
$g->sync;

my $c = $g->node('c');
my $backup = $c->basedir . '/old_data';

sub back_up
{
	$c->stop;
	PostgreSQL::Test::Utils::system_or_bail('cp', '-a', $c->data_dir, $backup);
	$c->start;
	$g->sync;
	return;
}

# The same without a stop, and so without the replication slot.
sub back_up_online
{
	$c->backup('online');
	PostgreSQL::Test::Utils::system_or_bail('mv', $c->backup_dir . '/online', $backup);
	chmod 0600, glob("$backup/replp2p/*/node.key");
	return;
}

# Let c be lost, and come back as it was.
sub restore
{
	$c->stop('immediate');
	PostgreSQL::Test::Utils::system_or_bail('rm', '-rf', $c->data_dir);
	PostgreSQL::Test::Utils::system_or_bail('mv', $backup, $c->data_dir);
	$c->start;
	$g->eventually('c', q{SELECT count(*) > 0 FROM replp2p.health() WHERE status = 'CRITICAL' AND check_name IN ('own_log', 'slot', 'capture')});
	return;
}

back_up();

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
$g->sql('a', q{UPDATE named SET name = 'm' || (id + 1) % 1000 WHERE id <= 100; DELETE FROM named WHERE id = 500; INSERT INTO keyless VALUES (1), (1)});
$g->sql('a', q{SET replp2p.replicate_ddl = off; ALTER TABLE child DISABLE TRIGGER forbid; DELETE FROM child WHERE id = 1;
	INSERT INTO child VALUES (11, 11); ALTER TABLE child ENABLE TRIGGER forbid});
my @clients = map { $g->load($_, $script, 60) } $g->names;
my $much = q{INSERT INTO archive (v) SELECT (SELECT string_agg(md5(i || ' ' || j), '') FROM generate_series(1, 320) j) FROM generate_series(1, 4000) i};
$g->sql('a', $much);
$g->eventually('a', 'SELECT count(*) > 200 FROM increments');
$g->halt($clients[2]);

# Return the files of a node with changes that no member needs any more.
sub kept
{
	my @files = glob($g->node($_[0])->data_dir . '/replp2p/*/log/*/kept/*');
	return @files;
}

# Writes go on elsewhere. What has changed since the backup is in the logs, although it has been trimmed.
$g->sync;
ok($g->wait_until(sub { kept('a') > 0 }), 'trimmed logs are kept');
my $offset = -s $c->logfile;
restore();
$g->set('c', 'replp2p.apply_ddl', 'off');
my ($rc, $out, $err) = $c->psql('postgres', 'SELECT replp2p.rejoin()');
like($err, qr/cannot automatically choose.*replp2p\.apply_ddl forbids/s, 'a node that trusts the members less joins by none that its superuser has not chosen');
$g->set('c', 'replp2p.apply_ddl', undef);
$g->sql('c', 'SELECT replp2p.rejoin()');
$g->ready('c');
my $log = slurp_file($c->logfile, $offset);
unlike($log, qr/reading all rows of table "public.same"/, 'no table that is equal is read');
my %different = reverse $log =~ /(\d+) rows of table "public\.(\w+)" were different/g;
cmp_ok($different{t}, '<=', 1000, 'only the rows that were different are copied');
ok(!exists $different{same}, 'nothing of a table that is equal');
push @clients, $g->load('c', $script, 60);
$g->eventually('c', q{SELECT count(*) > 1000 FROM increments});
$g->halt(grep { $_ != $clients[2] } @clients);
$g->sync;
is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'all nodes are equal');
is($g->sql('c', 'SELECT sum(n) FROM counted'), $g->sql('a', 'SELECT count(*) FROM increments'), 'no increment is lost or counted twice');
is($g->sql('c', 'SELECT count(*) FROM keyless'), 2, 'a table without a key is copied');
is($g->sql('c', 'SELECT count(*) FROM child'), 10, 'triggers did not fire');

# The same without these logs, and after a schema change that has given other rows to a name.
sub lose_logs
{
	my $id = $g->sql('a', 'SELECT node_id FROM replp2p.stat_members WHERE self');
	my @last = map { (sort glob($g->node($_)->data_dir . "/replp2p/*/log/$id.1/*.*"))[-1] } 'a', 'b';
	$g->sql('a', $much);
	$g->sql('a', q{INSERT INTO numbered (v) VALUES ('in the next file')}) foreach 1 .. 2;
	$g->wait_until(sub { !grep { -e } @last }) or die 'the logs are not trimmed';
	return unlink kept('a'), kept('b');
}

my $nothing = sub { };
foreach my $case (
	[ 'without these logs', \&back_up, \&lose_logs, 'SELECT', qr/comparing all tables/ ],
	[ 'with a table that was made anew since', \&back_up, $nothing, 'SELECT', qr/reading all rows of table "public.anew"/ ],
	[ 'from pg_basebackup', \&back_up_online, $nothing, 'SELECT', qr/the group has made \d+ changes/ ],
	[ 'with excluded tables', \&back_up, $nothing, q{SELECT replp2p.include_table('same')}, qr/1 rows of table "public.same" were different/ ],
	[ 'with rows from before a table was included', \&back_up, $nothing, 'SELECT', qr/1 rows of table "public.same" were different/ ])
{
	my ($what, $back_up, $do, $do_again, $how) = @$case;
	$g->change_alone('c', 'same', 'INSERT INTO same VALUES (998)') if $what =~ /included/;
	$g->sql('c', q{SELECT replp2p.exclude_table('same'); INSERT INTO same VALUES (999)}) if $do_again =~ /include_table/;
	my $used = $g->sql('c', q{SELECT max(nextval('numbered_id_seq')) FROM generate_series(1, 5)});
	$back_up->();
	# more transactions than the restored server uses until it joins again
	$g->sql('c', "DO 'BEGIN FOR i IN 1 .. 100 LOOP INSERT INTO numbered (v) VALUES (\$\$$what\$\$); COMMIT; END LOOP; END'");
	$g->sql('c', <<'SQL') if $what =~ /anew/;
DROP TABLE anew; CREATE TABLE anew (id int PRIMARY KEY);
DROP ROLE fired; ALTER ROLE old_name RENAME TO new_name; REVOKE ADMIN OPTION FOR staff FROM new_name;
REVOKE pg_monitor FROM demoted; ALTER ROLE demoted RESET work_mem; REVOKE CREATE ON DATABASE postgres FROM demoted;
SQL
	$g->sync;
	$do->();
	$offset = -s $c->logfile;
	restore();
	$g->sql('c', 'SELECT replp2p.rejoin()');
	$g->sql('c', $do_again);
	$g->ready('c');
	like(slurp_file($c->logfile, $offset), $how, "a backup $what: how it comes back");
	is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'and are equal again');
	cmp_ok($g->sql('c', q{SELECT nextval('numbered_id_seq')}), '>', $used, 'and no value of a sequence comes again');
}

is($g->sql('c', q{SELECT key->>'id' FROM replp2p.conflicts WHERE relation = 'same'::regclass ORDER BY 1}), "998\n999", 'rows that were written while their table was excluded are kept');
my $logins = <<'SQL';
SELECT rolname, rolconfig, has_database_privilege(r.oid, current_database(), 'CREATE'),
	ARRAY(SELECT roleid::regrole || ' ' || admin_option FROM pg_auth_members WHERE member = r.oid)
FROM pg_roles r WHERE rolcanlogin AND rolname ~ 'fired|_name|demoted' ORDER BY 1
SQL
is($g->sql('c', $logins), qq(demoted||f|{"staff false"}\nnew_name||f|{"staff false"}), 'roles lose what the group has taken away');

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
like($err, qr/another schema than the sponsor.*"    extra integer" here/s, 'another schema is no silent difference') or diag($err);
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
		$g->eventually('c', q{SELECT status = 'evicted' FROM replp2p.local_node}) or die;
	}
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql('c', 'SELECT replp2p.leave_group(force => true)');
	$g->eventually('c', q{SELECT count(*) = 0 FROM replp2p.stat_members});
	$g->sql('c', "SELECT replp2p.join_group('c', '" . $g->dsn_of('c') . "', '$invite', copy => 'differences')");
}

# A row that stays has the version that its last writer gave it: a lesser write, which arrives later, does not win.
$g->set('b', 'replp2p.unreachable_peers', 'a, c');
$g->eventually('a', q{SELECT NOT bool_or(connected) FROM replp2p.stat_links WHERE node_name = 'b'});
$g->sql('b', 'UPDATE t SET v = -1 WHERE id = 15000');
$g->sql('a', 'UPDATE t SET v = -2 WHERE id = 15000');
$g->eventually('c', 'SELECT v = -2 FROM t WHERE id = 15000');
# the server dies in the middle
$offset = -s $c->logfile;
$g->set('c', 'replp2p.crash_point', 'join_before_differences');
join_again();
$c->wait_for_log(qr/crash point join_before_differences\n.*reinitializing/s, $offset);
$g->up('c');
$g->set('c', 'replp2p.crash_point', undef);
$g->ready('c');
is($g->sql('c', 'SELECT v FROM t WHERE id = 15000'), -2, 'the row is here');
$g->set('b', 'replp2p.unreachable_peers', undef);
$g->sync;
is($g->sql($_, 'SELECT v FROM t WHERE id = 15000'), -2, "$_ keeps the greater version") foreach $g->names;

# A new node from a base backup of a member, as in the documentation. The schema has a history, and goes on.
$g->ddl('CREATE ROLE app');
$g->sql('a', $_) foreach 'CREATE TABLE grown (id int PRIMARY KEY)', 'ALTER TABLE grown ADD more int', 'CREATE TABLE short_lived (id int PRIMARY KEY)', 'DROP TABLE short_lived';
$g->sql('a', q{ALTER TABLE grown OWNER TO app; SELECT replp2p.set_placement('grown', nodes => '{a,b}')});
$g->sql('a', 'GRANT EXECUTE ON FUNCTION replp2p.verify(regclass) TO app');
$g->sync;
$g->node('a')->backup('base');
my $d = $g->{nodes}{d} = Replp2p::Cluster->new('d');
$d->init_from_backup($g->node('a'), 'base');
chmod 0600, glob($d->data_dir . '/replp2p/*/node.key');
$d->start;
$g->sql('d', 'DROP EXTENSION replp2p');
$g->sql('a', q{UPDATE t SET v = -7 WHERE id = 7});
$g->sql('a', $_) foreach 'GRANT SELECT ON t TO app', 'CREATE TABLE later (id int PRIMARY KEY)', 'ALTER TABLE grown ADD still_more int', 'INSERT INTO later VALUES (1)';
Replp2p::create_extension($d);
$invite = $g->sql('a', 'SELECT replp2p.create_invite()');
$offset = -s $d->logfile;
$g->sql('d', "SELECT replp2p.join_group('d', '" . $g->dsn_of('d') . "', '$invite', copy => 'differences')");
$g->ready('d');
push @{ $g->{names} }, 'd';
like(slurp_file($d->logfile, $offset), qr/missing here: 2\n.*copied 3 rows of/s, 'a node from a base backup runs only two commands, and copies only two rows');
$g->sql('d', q{UPDATE t SET v = 8 WHERE id = 8});
$g->sync;
is($g->sql('d', 'SELECT * FROM replp2p.verify()'), '', 'it is a member like the others');
is($g->sql('d', q{SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'grown'::regclass AND attnum > 0; SELECT count(*) FROM replp2p.placements WHERE relation = 'grown'::regclass AND state = 'active'; SELECT count(*) FROM later}),
	"id more still_more\n2\n1", 'it has run the schema changes that it has missed, and knows where tables are');

# It is down for so long that the logs of the others become too large. They evict it, and it comes back with its rows.
$d->stop;
$g->set($_, 'replp2p.max_log_size', '16MB') foreach qw(a b c);
$g->set('a', 'replp2p.keep_logs', 0);    # otherwise trimmed segments stay for up to a minute
$g->set($_, 'replp2p.dead_after', '2s') foreach qw(a b c);
$g->sql('a', q{INSERT INTO t SELECT i, 0, (SELECT string_agg(md5(i || ' ' || j), '') FROM generate_series(1, 100) j) FROM generate_series(40000, 58000) i});
ok($g->eventually('b', q{SELECT detail ~ 'kept for node "d"' FROM replp2p.health() WHERE check_name = 'log_size' AND node_name = 'b'}),
	'health() warns when the change logs are too large, and says why');
$g->set('a', 'replp2p.log_limit_action', 'drop_member');
ok($g->eventually('b', q{SELECT state = 'evicted' FROM replp2p.stat_members WHERE node_name = 'd'}), 'a member that is down too long is evicted');
ok($g->eventually('a', q{SELECT sum(log_bytes) < 16e6 FROM replp2p.stat_log}), 'and the logs are trimmed');
my $dropped = q{SELECT count(*) FROM replp2p.health() WHERE check_name = 'evictions' AND detail ~ 'node "d" was evicted automatically'};
ok($g->eventually($_, $dropped, 1), "health() on $_ says so") foreach qw(a b c);
is($g->sql('a', "BEGIN; SELECT FROM replp2p.stat_reset(); $dropped; ROLLBACK"), 0, 'until somebody has read it');
$d->start;
ok($g->eventually('d', q{SELECT hint ~ 'replp2p.rejoin.. with an invite' FROM replp2p.health() WHERE check_name = 'ready' AND status = 'CRITICAL'}), 'it says what to do');
my $write = 'UPDATE t SET v = -5 WHERE id = 5';
(undef, undef, $err) = $d->psql('postgres', $write);
like($err, qr/does not accept writes, because it was evicted/, 'clients cannot write what would be replaced');
$g->sql('d', q{SET replp2p.allow_lost_writes = on; INSERT INTO t VALUES (60000, 1, 'only here'); UPDATE t SET v = 99 WHERE id = 9});

$g->set('d', 'replp2p.crash_point', 'stop:join_before_differences');
$g->sql('d', sprintf(q{SELECT replp2p.rejoin('%s')}, $g->sql('a', 'SELECT replp2p.create_invite()')));
$g->stopped_at('d', 'join_before_differences');
ok($g->eventually($_, q{SELECT detail ~ 'being completed' FROM replp2p.health() WHERE check_name = 'evictions'}), "$_ waits for it") foreach 'a', 'b';
ok($g->eventually($_, q{SELECT count(*) = 0 FROM replp2p.health() WHERE hint ~ 'evict_node'}), "$_ does not advise to evict a node that is joining") foreach 'a', 'b';
kill 'CONT', $g->pid('d', 'join');
$g->ready('d');
is($g->sql('a', $dropped), 0, 'its eviction is not news any more');
$g->sync;
is($g->sql('d', 'SELECT * FROM replp2p.verify()'), '', 'it has what it has missed');
is($g->sql('d', q{SELECT string_agg(key->>'id', ' ' ORDER BY key->>'id') FROM replp2p.conflicts WHERE conflict_type = 'replaced'}), '60000 7 9',
	'the rows that only it had are kept, as is the one that its first join has replaced');
is($g->sql('a', 'SELECT id, v = 99 FROM t WHERE id IN (9, 60000)'), '9|f', 'they are not published without a proof');

done_testing();
