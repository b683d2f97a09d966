# A group that was started with the image and the compose file of the last release gets this image, one node
# after the other, while a client writes through HAProxy. The steps are those of contrib/docs/container.md.
#
# As after "make container", the name of the image stays, and stands for another one. HAProxy and the
# console are replaced last, so they also meet nodes of the new release.
use strict;
use warnings;
use Test::More;
use Containers;

my $release = qx(../dev/release-source);
die "could not get the sources of the last release\n" if $?;
chomp $release;
plan skip_all => 'there is no release yet' unless $release;
my ($old_version, $version) = map { run('cat', "$_/replp2p.control") =~ /^default_version = '(.*)'/m } $release, '../..';
plan skip_all => "the last release has version $version, too" if $old_version eq $version;

my @names = qw(berlin lisbon oslo);
my @nodes = map { container_of($_) } @names;
my $network = "${PREFIX}_default";
my $name_of_image = "localhost/${PREFIX}_image";

@ENV{qw(COMPOSE_PROJECT_NAME REPLP2P_PORT REPLP2P_CONSOLE_PORT REPLP2P_IMAGE)} = ($PREFIX, 25001, 28433, $name_of_image);

sub container_of { return "${PREFIX}_$_[0]_1" }
sub version_of { return sql($_[0], "SELECT extversion FROM pg_extension WHERE extname = 'replp2p'") }
sub identity_of { return podman('exec', $_[0], qw(psql -XAt -d app -c), 'SELECT node_id, dsn FROM replp2p.local_node') }
sub image_id { return podman(qw(image inspect --format {{.Id}}), $_[0]) }

# Return the image of the release, for our major version. A release never changes, so it is built only once.
sub release_image
{
	local $ENV{PG_MAJOR} = podman(qw(run --rm --no-healthcheck --network none), $IMAGE, qw(printenv PG_MAJOR));
	local $ENV{IMAGE} = "localhost/replp2p-release:$ENV{PG_MAJOR}-" . ($release =~ /([0-9a-f]{12})[0-9a-f]*$/)[0];
	run(qw(podman image exists), $ENV{IMAGE});
	qx("$release/contrib/container/build") if $?;
	die "could not build the image of the last release\n" if $?;
	return $ENV{IMAGE};
}

# Take the compose files and the image of some sources, as a user does after a build.
sub sources_take
{
	my ($folder, $image) = @_;
	run('cp', (map { "$folder/$_" } qw(compose compose.yml haproxy.cfg)), $WORK);
	die "could not copy the files of $folder\n" if $?;
	podman('tag', $image, $name_of_image);
}

sub stopped
{
	my ($container) = @_;
	podman(qw(stop --time 120), $container);
	isnt(inspect($container, '.State.ExitCode'), 137, "$container stops on its signal");
	removed($container);
}

sub health_await
{
	my ($container, $when) = @_;
	my $output;
	eval { wait_until('health() finds nothing', sub { ($output = run(qw(podman exec), $container, qw(replp2p health -d app))) =~ /^REPLP2P OK/ }) };
	like($output, qr/^REPLP2P OK/, "health() finds nothing $when") or die $@;
}

sources_take("$release/contrib/container", release_image());
compose('up');
my %password = passwords();
is(version_of($_), $old_version, "$_ begins with the release") foreach @nodes;
is(sql(leader_await(@nodes), 'CREATE TABLE written (id uuid PRIMARY KEY)'), '', 'the group has a leader');
writer_start($network, 'host=haproxy user=postgres', $password{POSTGRES_PASSWORD});
writes_await('to the release');

#
# A node that is no seed, with seeds in several domains. A new node would need REPLP2P_HOST for these.
#

my $paris = container_of('paris');

sub paris_start
{
	podman(qw(run --detach --hostname paris --network-alias paris --network), $network, '--name', $paris,
		'--volume', "${PREFIX}_paris:/var/lib/postgresql", '--env', "POSTGRES_PASSWORD=$password{POSTGRES_PASSWORD}",
		qw(--env POSTGRES_DB=app --env), 'REPLP2P_SEEDS=berlin,lisbon.dns.podman', @_, $name_of_image);
	healthy_await($paris);
}

paris_start(qw(--env REPLP2P_HOST=paris));
my %identity = map { $_ => identity_of($_) } @nodes, $paris;

sources_take('.', $IMAGE);
stopped($paris);
paris_start();
is(identity_of($paris), $identity{$paris}, 'a node that is no seed keeps its host name');

# HAProxy does not know this node, so it must not win an election.
podman('exec', $nodes[0], qw(replp2p remove -d app --name paris));
removed($paris);

#
# One node after the other. The first one leads when it stops.
#

podman('exec', $nodes[0], qw(replp2p leader -d app), $names[0]);
foreach my $i (0 .. $#nodes)
{
	my ($name, $node) = ($names[$i], $nodes[$i]);

	stopped($node);
	writes_await("without $name");
	compose('up');
	is_deeply([ grep { inspect($_, '.Image') eq image_id($IMAGE) } @nodes ], [ @nodes[ 0 .. $i ] ], "$name has the new image, and no later node");
	is(identity_of($node), $identity{$node}, 'it is the same node');
	is(version_of($node), $old_version, 'it could still return to the old image');

	podman('exec', $node, qw(replp2p leader -d app), $name);
	writes_await("on $name, with the SQL objects of the release");
	wait_until("$name finds itself in its group", sub { logs($node) =~ /node $name is a member$/m });

	podman('exec', $node, qw(psql -X -d app -c), 'ALTER EXTENSION replp2p UPDATE');
	is(version_of($node), $version, "$name has version $version");
	health_await($node, "after the update of $name");
}
console_await('with the old image');

stopped(container_of($_)) foreach qw(haproxy console);
compose('up');
writes_await('through the new HAProxy');
console_await('with the new image');

writes_check(@nodes);
foreach my $node (@nodes)
{
	healthy_await($node);
	health_await($node, "on $node");
}
is(sql($nodes[0], 'SELECT count(*) FROM replp2p.verify()'), 0, 'all nodes have the same rows');

done_testing();
