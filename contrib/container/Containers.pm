# What the tests of the image share. Everything that a test creates in Podman has a name that begins
# with $PREFIX, and is removed at its end. After a failure, the logs of the containers stay in $WORK.
package Containers;

use strict;
use warnings;
use Exporter 'import';
use File::Path qw(rmtree);
use File::Temp qw(tempdir);
use JSON::PP;
use Test::More;

our @EXPORT = qw($IMAGE $PREFIX $WORK run podman write_file wait_until logs inspect address sql
  is_healthy healthy_await removed leader_await client_start writer_start writes_await writes_check
  compose passwords console_get console_await);

our $IMAGE = $ENV{REPLP2P_IMAGE} // die "run this by contrib/container/check\n";
our $PREFIX = "replp2pcheck$$";
our $WORK = tempdir('replp2p-container.XXXXXX', TMPDIR => 1);
my $TIMEOUT_S = $ENV{PG_TEST_TIMEOUT_DEFAULT} // 300;

# Podman's default limits are more than some machines allow.
$ENV{CONTAINERS_CONF} = write_file('containers.conf',
	qq{[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n[engine]\nruntime = "runc"\n});
$SIG{INT} = $SIG{TERM} = sub { die "interrupted\n" };

END
{
	my $has_failed = $? != 0 || !Test::More->builder->is_passing;
	local $?;
	my $ours = sub { grep { /^${PREFIX}_/ } split /\n/, run('podman', @_) };

	removed($_) foreach $ours->(qw(ps --all --format {{.Names}}));
	run(qw(podman volume rm), $_) foreach $ours->(qw(volume ls --quiet));
	run(qw(podman network rm), $_) foreach $ours->(qw(network ls --quiet));
	run(qw(podman untag), ("localhost/${PREFIX}_image") x 2);
	if   ($has_failed) { diag("the logs are in $WORK") }
	else               { rmtree($WORK) }
}

# Return the output and the errors of a command. Its status is in $?.
sub run
{
	my $pid = open(my $from, '-|') // die "fork: $!";
	if (!$pid)
	{
		open(STDERR, '>&', \*STDOUT);
		open(STDIN, '<', '/dev/null');
		exec('timeout', $TIMEOUT_S, @_);
	}
	my $output = join '', grep { !/^time=".*level=warning/ } <$from>;
	close $from;
	chomp $output;
	return $output;
}

sub podman
{
	my $output = run('podman', @_);
	die "podman @_: $output\n" if $?;
	return $output;
}

# Write a file of $WORK that containers can read, and return its path.
sub write_file
{
	my ($name, $text) = @_;
	open(my $out, '>', "$WORK/$name") or die "$name: $!";
	print $out $text;
	close $out;
	chmod 0644, "$WORK/$name";
	return "$WORK/$name";
}

sub wait_until
{
	my ($what, $condition) = @_;
	my $deadline = time + $TIMEOUT_S;
	until ($condition->())
	{
		die "timeout while waiting until $what\n" if time > $deadline;
		sleep 1;
	}
}

sub logs { return podman('logs', $_[0]) }
sub inspect { return podman(qw(container inspect --format), "{{$_[1]}}", $_[0]) }
sub address { return inspect($_[0], 'range .NetworkSettings.Networks}}{{.IPAddress}}{{end') }

# Return the result of a statement in database app, or the error.
sub sql
{
	my ($container, $sql) = @_;
	return run(qw(podman exec), $container, 'bash', '-c', 'psql -XAtq -U "${POSTGRES_USER:-postgres}" -d app -c "$0"', $sql);
}

# Run the health check that the image has.
sub is_healthy
{
	run(qw(podman healthcheck run), $_[0]);
	return $? == 0;
}

sub healthy_await
{
	foreach my $container (@_)
	{
		wait_until("$container is healthy", sub { is_healthy($container) });
	}
}

# Kill a container, keep its log, and remove it. Named volumes stay.
sub removed
{
	my ($container) = @_;
	run(qw(podman kill), $container);
	write_file("$container-" . time . '.log', run(qw(podman logs --timestamps), $container));
	run(qw(podman rm --force --volumes --time 0), $container);
}

# Return the one of these containers that leads, as soon as there is one.
sub leader_await
{
	my @containers = @_;
	my $leader;
	wait_until('a node leads', sub { ($leader) = grep { sql($_, 'SELECT replp2p.is_leader()') eq 't' } @containers });
	return $leader;
}

# Start a container that runs a bash script with this password. The arguments begin with $0.
sub client_start
{
	my ($container, $network, $password, $script, @arguments) = @_;
	podman(qw(run --detach --no-healthcheck --name), $container, '--network', $network, '--env', "PGPASSWORD=$password",
		$IMAGE, 'bash', '-c', $script, @arguments);
}

# Start a client that inserts into the table "written" for ever. Its log has the acknowledged keys.
sub writer_start
{
	my ($network, $dsn, $password) = @_;
	client_start("${PREFIX}_writer", $network, $password,
		'while :; do psql -XAtq -v ON_ERROR_STOP=1 "$0" <<<"$1"; sleep 0.5; done',
		"$dsn dbname=app connect_timeout=5", 'INSERT INTO written VALUES (gen_random_uuid()) RETURNING id \watch 0.02');
}

sub acknowledged { return logs("${PREFIX}_writer") =~ /^([0-9a-f-]{36})$/mg }

sub writes_await
{
	my ($when) = @_;
	my $before = () = acknowledged();
	wait_until("the client writes $when", sub { (() = acknowledged()) >= $before + 50 });
	pass("the client writes $when");
}

# Stop the client, and look for its writes on these nodes.
sub writes_check
{
	my @containers = @_;
	podman('kill', "${PREFIX}_writer");
	my @keys = acknowledged();
	is(sql(leader_await(@containers), "DO 'BEGIN PERFORM replp2p.wait_for_replication(); END'"), '', 'all nodes catch up');
	foreach my $container (@containers)
	{
		my %has = map { $_ => 1 } split /\n/, sql($container, 'SELECT id FROM written');
		is(scalar(grep { !$has{$_} } @keys), 0, "$container lacks none of " . @keys . ' acknowledged writes');
	}
}

# Run the script "compose" in $WORK as a new user does: without a configuration of Podman or passwords.
sub compose
{
	delete local @ENV{qw(CONTAINERS_CONF POSTGRES_PASSWORD REPLP2P_TOKEN)};
	my $output = run("$WORK/compose", @_);
	die "compose @_: $output\n" if $?;
}

# Return the variables that its first start has written.
sub passwords { return run('cat', "$WORK/.env") =~ /^(\w+)=(.*)$/mg }

sub console_get
{
	my ($path, @options) = @_;
	return run(qw(curl --silent --insecure --noproxy * --max-time 20), @options,
		"https://127.0.0.1:$ENV{REPLP2P_CONSOLE_PORT}$path");
}

# Wait until the console shows all three nodes, and a leader.
sub console_await
{
	my ($when) = @_;
	my %password = passwords();
	wait_until("the console shows the group $when", sub {
		my $status = eval { decode_json(console_get('/status', '--user', "me:$password{REPLP2P_TOKEN}")) } or return;
		my @healthy = grep { !$_->{error} } @{ $status->{nodes} };
		return @healthy == 3 && grep { $_->{leader} } @healthy;
	});
	pass("the console shows the group $when");
}

1;
