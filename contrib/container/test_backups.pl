# Backups of containers. The group of a and b writes to a repository that fails at first. New groups
# start from its backups while it still runs, and b loses its volume.
use strict;
use warnings;
use List::Util qw(any);
use Test::More;
use Containers;

my $network = "${PREFIX}_net";
my $repository = "$WORK/repository";
my $secret = 'key-of-the-repository';
my ($A, $B, $X, $Y) = map { "${PREFIX}_$_" } qw(a b x y);

podman(qw(network create --internal), $network);
mkdir $_ or die $! foreach $repository, "$WORK/scripts";
chmod 0755, $repository, "$WORK/scripts";
write_file('scripts/1.sql', <<~'END');
	CREATE TABLE t (id serial PRIMARY KEY, what text);
	CREATE TABLE counted (id int PRIMARY KEY, n int NOT NULL);
	CREATE TABLE person (id int PRIMARY KEY, email text UNIQUE);
	CREATE TABLE placed (id int PRIMARY KEY);
	INSERT INTO placed VALUES (1);
	SELECT replp2p.set_column_merge('counted', 'n', 'counter');
	END

sub start
{
	my ($host, %options) = @_;
	my %env = (POSTGRES_USER => 'admin', POSTGRES_PASSWORD => 'secret', POSTGRES_DB => 'app', REPLP2P_SEEDS => 'a,b',
		REPLP2P_BACKUP_INTERVAL => 24, PGBACKREST_REPO1_CIPHER_TYPE => 'aes-256-cbc', PGBACKREST_REPO1_CIPHER_PASS => $secret,
		PGBACKREST_COMPRESS_TYPE => 'lz4', PGBACKREST_REPO1_BUNDLE => 'y', %options);

	podman(qw(run --detach --name), "${PREFIX}_$host", '--hostname', $host, '--network', $network, '--network-alias', $host,
		'--volume', "${PREFIX}_$host:/var/lib/postgresql", '--volume', "$repository:/backups",
		'--volume', "$WORK/scripts:/docker-entrypoint-initdb.d:ro", (map { ('--env', "$_=$env{$_}") } keys %env), $IMAGE);
	return "${PREFIX}_$host";
}

sub lost
{
	removed($_), podman(qw(volume rm), $_) foreach @_;
}

sub has_exited { return inspect($_[0], '.State.Status') =~ /exited|stopped/ }

# Start x as the first seed of a new group, and wait until it is a member or has failed.
sub restore
{
	my ($from, $time, %options) = @_;
	start('x', REPLP2P_SEEDS => 'x', REPLP2P_BACKUP_INTERVAL => '', REPLP2P_RESTORE_FROM => $from, REPLP2P_RESTORE_TIME => $time, %options);
	wait_until('x decides', sub { has_exited($X) || logs($X) =~ /node \w+ is a member$/m });
}

sub refused
{
	my ($from, $time, $pattern, $what, %options) = @_;
	restore($from, $time, %options);
	ok(has_exited($X) && inspect($X, '.State.ExitCode') != 0 && logs($X) =~ $pattern, $what) or BAIL_OUT(logs($X));
	removed($X);
}

sub backups_await
{
	my ($container, $count) = @_;
	wait_until("$container has $count backups", sub { (() = logs($container) =~ /took a backup/g) >= $count });
}

sub archive
{
	my ($container) = @_;
	podman('exec', $container, qw(entrypoint bash -c), 'pgbackrest --stanza=$(cat $PGDATA/container.stanza) --pg1-user=admin check');
}

sub stanzas { return map { s{.*/}{}r } glob("$repository/backup/$_[0]-*") }
sub files_of { return run('sh', '-c', "cd $repository && find backup/$_[0] archive/$_[0] -type f | sort | xargs cksum") }
sub rows { return sql($_[0], "SELECT string_agg(what, ',' ORDER BY what) FROM t") }
sub group_of { return sql($_[0], 'SELECT group_id FROM replp2p.local_node') }
sub members_of { return sql($_[0], "SELECT string_agg(node_name || ' ' || state, ',' ORDER BY node_name) FROM replp2p.stat_members") }

# Write on the first node that accepts it. On a busy machine, the leader can move.
sub write_old
{
	my ($statement) = @_;
	wait_until('a node writes', sub { any { sql("${PREFIX}_$_", $statement) eq '' } qw(a b c) });
}

# Insert a row into the old group, wait until a and b have it, and return a time after that.
sub written
{
	my ($what) = @_;
	write_old("INSERT INTO t (what) VALUES ('$what')");
	wait_until("a and b have $what", sub { rows($A) =~ /$what/ && rows($B) =~ /$what/ });
	return sql($A, 'SELECT now()');
}

#
# The repository belongs to root at first. Then b takes backups on a schedule, and a on demand.
#

refused('', '', qr/must be a number of hours/, 'an interval is a number', REPLP2P_BACKUP_INTERVAL => 'daily');
start('a');
start('b', REPLP2P_BACKUP_INTERVAL => 0.001);
healthy_await($A, $B);
wait_until('a backup fails', sub { logs($A) =~ /backup has failed/ });
run('podman', 'exec', $A, qw(entrypoint backup));
isnt($?, 0, 'the nodes run although the repository fails, and the command reports that');
chown 999, 999, $repository;
backups_await($B, 2);
removed($B);
healthy_await(start('b'));
my $output = podman(qw(exec --env PGBACKREST_LOG_LEVEL_CONSOLE=info), $A, qw(entrypoint backup));
like($output, qr/took a backup in stanza a-/, 'the command takes a backup');
unlike($output . logs($A), qr/$secret/, 'no output has the key');
is(scalar(stanzas($_)), 1, "$_ has one stanza") foreach qw(a b);
unlike(logs($B), qr/took a backup/, 'a restart takes no backup before its time');

sql($A, "SELECT replp2p.set_placement('placed', 1, '{a}')");
sql($_, 'SELECT replp2p.pause_apply()') foreach $A, $B;
sql($A, "INSERT INTO person VALUES (1, 'same')");
sql($B, "INSERT INTO person VALUES (2, 'same')");
sql($_, 'SELECT replp2p.resume_apply()') foreach $A, $B;
my $without_leader = written('1st');
written('2nd');
archive($B);

#
# b loses its volume. The variables for a restore mean nothing in a group.
#

my ($former) = stanzas('b');
lost($B);
my $files = files_of($former);
start('b', REPLP2P_REPLACE => 'on', REPLP2P_RESTORE_FROM => 'a');
backups_await($B, 1);
is(scalar(stanzas('b')), 2, 'a node with a new volume begins a new stanza');
is(files_of($former), $files, 'its former backups are unchanged');
written('3rd');
archive($B);

restore('b', $without_leader);
is(rows($X), '1st', 'a restore to an earlier time uses the former stanza');
is(sql($X, "SELECT count(*) FROM replp2p.conflicts WHERE conflict_type = 'replaced'"), 1, 'a displaced row is in the history of conflicts');
lost($X);
restore('b', '');
is(rows($X), '1st,2nd,3rd', 'without a time, it uses all of the last one');
lost($X);

#
# A restore that cannot give what was asked for gives nothing. All attempts use one volume.
#

refused('c', '', qr/node c has no backup.*stanzas are: a-/, 'an unknown node is refused');
refused('a', '2001-01-01 00:00:00+00', qr/has no backup from before/, 'so is a time before the first backup');
refused('a', 'yesterday', qr/must be a time/, 'and a vague time');
refused('a', '', qr/could not restore/, 'and a wrong key', PGBACKREST_REPO1_CIPHER_PASS => 'wrong');
refused('a', sql($A, "SELECT now() + '1 day'"), qr/the recovery has failed/, 'and a time after the end of the archive');

#
# The old group gets a leader. A new group of two starts from the leader's backup, under its name.
#

healthy_await(start('c'));
podman('exec', $A, qw(replp2p leader -U admin -d app a));
my $with_leader = written('4th');
write_old('DELETE FROM t');
wait_until('a has the DELETE', sub { rows($A) eq '' });
archive($A);
my $membership = q{SELECT count(*) FROM replp2p.membership WHERE change IN ('a', 'e')};
my $members = sql($A, $membership);
my ($stanza) = stanzas('a');
my @new = (REPLP2P_SEEDS => 'x,y', POSTGRES_PASSWORD => 'other');
start('y', @new, REPLP2P_BACKUP_INTERVAL => '');
restore('a', $with_leader, @new, REPLP2P_NAME => 'a', REPLP2P_HOST => 'x', REPLP2P_BACKUP_INTERVAL => 24);
healthy_await($X, $Y);
is(rows($Y), '1st,2nd,3rd,4th', 'a node that joins the restored one has the rows of that time');
isnt(group_of($X), group_of($A), 'the group is a new one');
is(members_of($X), 'a active,y active', 'it knows none of the old members');
unlike(logs($X), qr/first script/, 'it has run no first scripts');
is(sql($Y, "SELECT setting FROM replp2p.get_dumped_settings() WHERE kind = 'merge'"), 'counter', 'it has the merges');
is(sql($X, 'SELECT count(*) FROM placed'), 1, 'and the rows of a placed table');
is(sql($_, "INSERT INTO t (what) VALUES ('new')"), '', "$_ accepts writes") foreach $X, $Y;
wait_until('the new group replicates', sub { rows($X) =~ /4th,new,new$/ });
my $password = "SELECT md5(replp2p.peer_password('replp2p_peer'))";
isnt(sql($X, $password), sql($A, $password), 'it has its own password for peers');

written('old');
is(rows($B), 'old', 'the old group goes on');
is(sql($A, $membership), $members, 'it has the same members');
is(sql($A, "SELECT count(*) FROM replp2p.health() WHERE check_name = 'clones' AND status <> 'OK'"), 0, 'it has seen no clone');
is_deeply([ grep { !/"isolated"|could not resolve/ } logs($X) =~ /link to replp2p node "[bc]": (.*)/g ], [], 'the restored server has opened no connection to it');

backups_await($X, 1);
my ($own) = grep { $_ ne $stanza } stanzas('a');
ok($own, 'the restored node has a stanza of its own');
archive($X);
sql($X, 'DROP TABLE placed');
wait_until('y needs no replica of x', sub { sql($Y, "SELECT to_regclass('placed')") eq '' });
lost($X);
start('x', @new, REPLP2P_NAME => 'a', REPLP2P_HOST => 'x', REPLP2P_REPLACE => 'on', REPLP2P_RESTORE_FROM => 'a', REPLP2P_BACKUP_INTERVAL => '');
healthy_await($X);
is(group_of($X), group_of($Y), 'a first seed that loses its volume joins its group, and restores nothing');
lost($X, $Y);

refused('a', '', qr/several groups had a node a/, 'a name that two groups have used is refused');
restore($own, '');
is(rows($X), '1st,2nd,3rd,4th,new,new', 'the name of a stanza decides, and a restored node can be restored');

done_testing();
