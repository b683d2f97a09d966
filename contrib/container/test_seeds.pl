# The entry point. Three containers a, b and c find each other, with a as the first seed. Then a client
# with all three hosts writes, while they are stopped, killed, moved and robbed of their volumes.
use strict;
use warnings;
use Test::More;
use Containers;

my $network = "${PREFIX}_net";
my $password = q{a:b\c 'd' $e};
my ($A, $B, $C) = map { "${PREFIX}_$_" } qw(a b c);

podman(qw(network create --internal), $network);
mkdir "$WORK/$_" or die $! foreach qw(secrets scripts failing);
chmod 0755, glob("$WORK/*/");
write_file('secrets/password', "$password\n");
write_file('secrets/db', "app\n");
write_file('scripts/1.sql', <<~'END');
	CREATE TABLE written (id uuid PRIMARY KEY);
	CREATE TABLE ran (id serial PRIMARY KEY, what text);
	CREATE ROLE shop LOGIN PASSWORD 'shop';
	GRANT ALL ON written TO shop;
	END
write_file('scripts/2.sh', q{psql -U "$POSTGRES_USER" -d "$POSTGRES_DB" -c "INSERT INTO ran (what) VALUES ('sh on $HOSTNAME')"});
run('gzip', write_file('scripts/3.sql', q{INSERT INTO ran (what) VALUES ('gz')}));
write_file('failing/1.sql', "CREATE TABLE half (id int);\nSELECT 1 / 0;\nSELECT 1;\n");

# Create and start the container of a node. Later options override earlier ones.
sub start
{
	my ($name, %options) = @_;
	my %env = (POSTGRES_USER => 'admin', POSTGRES_PASSWORD_FILE => '/secrets/password', POSTGRES_DB_FILE => '/secrets/db',
		REPLP2P_SEEDS => 'a,b,c', REPLP2P_LEADER => 'on', map { $_ => $options{$_} } grep { /^[A-Z]/ } keys %options);
	my $host = $options{host} // $name;

	podman(qw(run --detach --name), "${PREFIX}_$name", '--hostname', $host,
		($options{network} ? ('--network', $options{network}) : ('--network', $network, map { ('--network-alias', $_) } $host, "$host.db")),
		'--volume', ($options{folder} // "${PREFIX}_" . ($options{volume} // $name)) . ':/var/lib/postgresql' . ($name eq 'b' ? '/data' : ''),
		'--volume', "$WORK/secrets:/secrets:ro",
		'--volume', "$WORK/" . ($options{scripts} // 'scripts') . ':/docker-entrypoint-initdb.d:ro',
		(map { ('--env', "$_=$env{$_}") } keys %env), $IMAGE, @{ $options{arguments} // [] });
	return "${PREFIX}_$name";
}

sub lost
{
	removed($_[0]);
	podman(qw(volume rm), $_[0]);
}

sub exits_with
{
	my ($container, $pattern, $what) = @_;
	wait_until("$container exits", sub { inspect($container, '.State.Status') =~ /exited|stopped/ });
	ok(inspect($container, '.State.ExitCode') != 0 && logs($container) =~ $pattern, $what) or diag(logs($container));
}

# The first seed must say this. It must not decide to create a group instead.
sub waits_with
{
	my ($pattern, $what) = @_;
	wait_until("a decides: $what", sub { logs($A) =~ /$pattern|creating one/ });
	unlike(logs($A), qr/creating one/, $what) or die "a has created a group\n";
}

# Return the output of a write over the network.
sub write_at
{
	my ($host) = @_;
	return run(qw(podman exec), $A, qw(psql -X -U admin -d app -h), $host, '-c', 'CREATE TABLE stray ()');
}

sub group_of { return sql($_[0], 'SELECT group_id FROM replp2p.local_node') }
sub id_of { return sql($_[0], 'SELECT node_id FROM replp2p.local_node') }
sub members_of { return sql($_[0], "SELECT string_agg(node_name, ',' ORDER BY node_name) FROM replp2p.stat_members WHERE state NOT IN ('left', 'evicted')") }

#
# Wrong variables.
#

foreach (
	[ { POSTGRES_PASSWORD_FILE => '' }, qr/set POSTGRES_PASSWORD/, 'a container needs a password' ],
	[ { POSTGRES_PASSWORD => 'x' }, qr/both POSTGRES_PASSWORD and/, 'a variable and its file exclude each other' ],
	[ { POSTGRES_DB_FILE => '/missing' }, qr/No such file/, 'a missing file is an error' ],
	[ { REPLP2P_SEEDS => '' }, qr/set REPLP2P_SEEDS/, 'a container needs seeds' ],
	[ { REPLP2P_SEEDS => 'a' }, qr/a single seed/, 'a node does not rely on a single seed' ],
	[ { REPLP2P_SEEDS => 'a.east,b.west' }, qr/several domains: set REPLP2P_HOST/, 'a node does not guess its site' ],
	[ { REPLP2P_TOKEN => 'short' }, qr/at least 16 characters/, 'a token must be long' ],
	[ { REPLP2P_REPLACE => 'no' }, qr/must be on or off/, 'only "on" allows a replacement' ])
{
	my ($env, $pattern, $what) = @$_;
	exits_with(start('x', %$env), $pattern, $what);
	removed("${PREFIX}_x");
}

#
# A first script fails.
#

my $X = start('x', REPLP2P_SEEDS => 'x', scripts => 'failing');
exits_with($X, qr/division by zero/, 'a first script that fails stops the container');
podman('start', $X);
exits_with($X, qr/first scripts did not finish/, 'it does not go on with half of a schema');
removed($X);
exits_with(start('x', REPLP2P_SEEDS => 'x', arguments => [qw(-c nonsense=1)]), qr/unrecognized configuration/, 'the container ends with its server');
lost($X);

#
# The group forms. b starts before the first seed, and c after it.
#

start('b', arguments => [qw(-c work_mem=7MB)]);
wait_until('b waits', sub { logs($B) =~ /waiting for a seed that is a member/ });
start('a');
waits_with(qr/waiting for seed c/, 'the first seed waits for one that does not answer');
ok(!is_healthy($_), "$_ is not healthy without a group") foreach $A, $B;
like(write_at($_), qr/no pg_hba.conf entry/, "$_ lets no client in") foreach qw(a b);

start('c', REPLP2P_SEEDS => 'c,a,b');
waits_with(qr/waiting for seed c: it has another/, 'it waits for a seed that has another list');
wait_until('c decides', sub { logs($C) =~ /waiting for seed a: it has another|creating one/ });
unlike(logs($C), qr/creating one/, 'so does that one, which is the first in its own list');
podman(qw(stop --time 120), $C);
is(inspect($C, '.State.ExitCode'), 0, 'a container that waits stops on its signal');
removed($C);

start('c');
healthy_await($A, $B, $C);
my $group = group_of($A);
like($group, qr/^\\x[0-9a-f]{32}$/, 'there is a group');
is(group_of($_), $group, "$_ is in it") foreach $B, $C;
is_deeply([ grep { logs($_) =~ /creating one|first script/ } $A, $B, $C ], [$A], 'only the first seed has created it, and has run scripts');
is(sql($B, 'SHOW work_mem'), '7MB', 'arguments reach the server');
like(podman('exec', $A, qw(cat /proc/1/status)), qr/^Uid:(\t999){4}$/m, 'not even the first process runs as root');
like(podman('exec', $A, qw(replp2p status -U admin -d app)), qr/^(?=.*^a )(?=.*^b )(?=.*^c )(?!.*unreachable)/ms, 'the program works in a container');
like(run(qw(podman exec --env PGPASSWORD=wrong), $A, qw(psql -U admin -d app -h b -c), ''), qr/password authentication failed/, 'a client needs the password');
is(run(qw(podman exec --env), "PGPASSWORD=$password", $A, qw(psql -XAt -U admin -d app -h b -c), 'SELECT 1'), 1, 'it is the one in the file');

exits_with(start('x', volume => 'a'), qr/another container uses this volume/, 'two containers cannot share a volume');
removed($X);

writer_start($network, 'host=a,b,b2,c user=shop target_session_attrs=read-write', 'shop');
writes_await('as a role of the first scripts');

#
# The leader stops, and is created again with its volume.
#

my $id = id_of($A);
my $address = address($A);
is(leader_await($A, $B, $C), $A, 'the first seed leads');
podman(qw(stop --time 120), $A);
is(inspect($A, '.State.ExitCode'), 0, 'it stops on its signal');
like(podman(qw(run --rm --network none --volume), "$A:/var/lib/postgresql", $IMAGE, 'pg_controldata'), qr/cluster state: +shut down$/m, 'that is a clean shutdown');
writes_await('after the leader has stopped');
removed($A);
start('a');
healthy_await($A);
isnt(address($A), $address, 'the new container has a new address');
is(id_of($A), $id, 'it is the same node');
unlike(logs($A), qr/first script/, 'it does not run the scripts again');
isnt(leader_await($A, $B, $C), $A, 'it does not take the lead back');

#
# Another node is killed, and comes back with its volume under a new host name.
#

$id = id_of($B);
removed($B);
writes_await('on the two others');
start('b', host => 'b2', REPLP2P_NAME => 'b', REPLP2P_HOST => 'b2');
healthy_await($B);
wait_until('a knows the new name', sub { sql($A, "SELECT dsn FROM replp2p.stat_members WHERE node_name = 'b'") =~ /host=b2 / });
is(id_of($B), $id, 'a node with a new host name is the same node');
# While a container comes or goes, Podman's DNS can take 10 seconds for any name, also for getent.
wait_until('the leader reaches it', sub { sql($B, 'SELECT bool_or(leader) FROM replp2p.stat_members') eq 't' });
my @moved = (REPLP2P_SEEDS => 'a,b2,c');
podman('exec', $B, qw(replp2p leader -U admin -d app b));
podman('exec', $B, qw(replp2p leader -U admin -d app a));
is(leader_await($A, $B, $C), $A, 'it can lead, and hand over to the first seed');
writes_await('there');

#
# The first seed is killed as the leader, and loses its volume.
#

$id = id_of($A);
lost($A);
writes_await('after the leader was killed');

podman('pause', $B, $C);
start('a', @moved);
waits_with(qr/waiting for seed b2/, 'without its volume, the first seed creates no group while the others are silent');
podman('unpause', $B, $C);
exits_with($A, qr/\A(?!.*creating one).*set REPLP2P_REPLACE=on/s, 'nor when they answer: it stops, and names the variable');
is(sql($C, "SELECT '\\x' || node_id FROM replp2p.stat_members WHERE node_name = 'a' AND state <> 'evicted'"), $id, 'its former self is still a member');
writes_await('meanwhile');

removed($A);
start('a', @moved, REPLP2P_REPLACE => 'on');
healthy_await($A);
is(group_of($A), $group, 'with the variable, it joins the same group');
isnt(id_of($A), $id, 'it is a new node');
is(members_of($A), 'a,b,c', 'its former self is gone');
unlike(logs($A), qr/creating one|first script/, 'it has run no scripts');
podman('exec', $A, qw(replp2p leader -U admin -d app a));
writes_await('on the new node as the leader');

#
# A container with the name of a running node, and one that is no seed.
#

$id = id_of($C);
start('x', @moved, REPLP2P_NAME => 'c', REPLP2P_HOST => 'x', REPLP2P_REPLACE => 'on');
wait_until('x decides', sub { logs($X) =~ /could not join|is a member$/m });
like(logs($X), qr/already has a node "c"/, 'the variable does not replace a node that runs');
ok(!is_healthy($X), 'that container is not healthy');
like(write_at('x'), qr/read-only transaction/, 'it accepts no write');
lost($X);

#
# A node beyond the seeds, as in Kubernetes: its volume is an empty folder of root, and the seeds have a domain.
#

my $token = 'sixteen characters';
my @in_domain = (REPLP2P_SEEDS => 'a.db,b2.db,c.db');
mkdir "$WORK/volume" or die $!;
exits_with(start('x', @moved, folder => "$WORK/volume"), qr/cannot write the volume/, 'a volume must be writable');
removed($X);

# Start x after the changes that Kubernetes makes for fsGroup at each mount.
sub pod_start
{
	run('sh', '-c', 'chgrp -R 999 "$0" && chmod -R ug+rwX "$0" && find "$0" -type d -exec chmod g+s {} +', "$WORK/volume");
	die "could not change the volume\n" if $?;
	return start('x', @in_domain, folder => "$WORK/volume", REPLP2P_TOKEN => $token, @_);
}

sub http_get { return run(qw(curl --silent --insecure --noproxy * --max-time 20), @_) }

pod_start(REPLP2P_NAME => 'unknown');
wait_until('x decides', sub { logs($X) =~ /REPLP2P_HOST|node \w+ is a member$/m });
like(logs($X), qr/waiting until this node's host name "unknown.db" resolves/, 'a node says that its host name does not resolve');
removed($X);

healthy_await(pod_start());
is(members_of($X), 'a,b,c,x', 'a container that is no seed joins, too');
like(sql($X, 'SELECT dsn FROM replp2p.local_node'), qr/host=x\.db /, 'its host name has the domain of the seeds');
my $metrics = 'https://' . address($X) . ':8433/metrics';
wait_until('x serves metrics', sub { http_get($metrics, '--header', "Authorization: Bearer $token") =~ /^pg_up 1$/m });
like(http_get($metrics), qr/send the token/, 'the metrics need the token');
wait_until('x answers load balancers without TLS', sub { http_get('http://' . address($X) . ':8432/leader') =~ /not the leader/ });

$id = id_of($X);
removed($X);
healthy_await(pod_start());
wait_until('x decides', sub { logs($X) =~ /joining again|node \w+ is a member$/m });
is(id_of($X), $id, 'it is the same node after another mount');

#
# That node is removed, and later evicted. Each time, it comes back with its volume.
#

podman('exec', $A, qw(replp2p remove -U admin -d app --name x));
is(sql($A, 'CREATE TABLE missed AS SELECT 1 AS id'), '', 'the schema changes without the removed node');
writes_await('without it');
ok(!is_healthy($X) && logs($X) !~ /joining again/, 'it stays out while it runs');

removed($X);
healthy_await(start('y', REPLP2P_SEEDS => 'y', REPLP2P_LEADER => 'off'));
pod_start(REPLP2P_SEEDS => 'y.db,z.db');
wait_until('x decides', sub { logs($X) =~ /joining again|y.db: it is in another group/ });
unlike(logs($X), qr/joining again|node \w+ is a member$/m, 'it does not join another group');
lost("${PREFIX}_y");

removed($X);
healthy_await(pod_start());
is(members_of($A), 'a,b,c,x', 'after a start, it joins its own group again');
is(sql($X, 'TABLE missed'), 1, 'it has the table that it has missed');

is(sql($A, "CREATE TABLE cart (id int PRIMARY KEY); SELECT replp2p.set_writable('cart', 'anywhere')"), '', 'all nodes can write a table');
wait_until('x knows that', sub { sql($X, "SET default_transaction_read_only = off; COMMIT; DELETE FROM cart") !~ /ERROR/ });
removed($X);
pod_start(network => 'none');
wait_until('x writes alone', sub { sql($X, "SET default_transaction_read_only = off; COMMIT; INSERT INTO cart VALUES (1)") !~ /error/i });
removed($X);
podman('exec', $A, qw(replp2p remove -U admin -d app --evict --yes --name x));
pod_start();
wait_until('x is back', sub { logs($X) =~ /was evicted: joining again.*node \w+ is a member$/ms });
healthy_await($X);
is(members_of($A), 'a,b,c,x', 'a node that was evicted while it was off joins again');
# in a group with a leader, rejoin() publishes no unsent writes
like(sql($X, "SELECT lost_row FROM replp2p.conflicts WHERE conflict_type = 'replaced'"), qr/"id": 1\b/, 'it lists the write that only it had');

writes_check($A, $B, $C, $X);
is(sql($_, "SELECT string_agg(what, ', ' ORDER BY id) FROM ran"), 'sh on a, gz', "$_ has the rows of the first scripts once") foreach $A, $B, $C, $X;

done_testing();
