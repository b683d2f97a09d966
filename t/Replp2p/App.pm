# Replp2p::App: three instances of an application on a group with a leader, for "make check-apps".
#
# Both scenarios take two functions:
#   instance(NAME, PORT)  returns the command of an instance. With a port, it uses only that node
#   faults(NAME)          returns what is wrong with the application's data on a node
#
# An instance prints "confirmed UUID" for each write that has succeeded. It goes on after an error, and ends
# when the file $RP_STOP exists. The application's role is no superuser.
package Replp2p::App;

use strict;
use warnings;

use File::Spec::Functions qw(rel2abs);
use IO::Socket::INET;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Leader;
use Test::More;

our $KILLS = 2;

my @processes;
END { local $?; $_->{handle}->kill_kill(grace => 1) foreach @processes }

sub new
{
	my ($class) = @_;

	$ENV{RP_APPS} or BAIL_OUT('RP_APPS is not set: use "make check-apps"');
	my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF);
	my $self = bless { group => $g, instances => [] }, $class;

	leader_set($g, 'a');
	all_follow($g);
	$g->ddl('CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app');
	$g->ddl('GRANT CREATE ON DATABASE postgres TO app');
	$ENV{RP_STOP} = $self->path('stop');
	return $self;
}

sub group { return $_[0]{group} }
sub path { return rel2abs("$PostgreSQL::Test::Utils::tmp_check/$_[1]") }

# Return the start of a command that gets DB_HOST and DB_PORT: those of all nodes, unless there is a port.
sub hosts
{
	my ($self, $port) = @_;
	my @ports = $port // map { $_->port } $self->group->nodes;

	return ('env', 'DB_HOST=' . join(',', ('127.0.0.1') x @ports), 'DB_PORT=' . join(',', @ports));
}

# Start a process that ends with the test at the latest. Its output is beside the logs of the servers.
sub start
{
	my ($self, $name, @command) = @_;
	my $log = "$PostgreSQL::Test::Utils::log_path/" . @processes . "_$name.out";

	push @processes, { log => $log, handle => IPC::Run::start(\@command, '<', '/dev/null', '>', $log, '2>&1') };
	return $processes[-1];
}

# Start a process, and wait until it listens on a port.
sub serve
{
	my ($self, $port, @arguments) = @_;
	my $process = $self->start(@arguments);

	$self->group->wait_until(sub { IO::Socket::INET->new("127.0.0.1:$port") }) or die slurp_file($process->{log});
}

# Start HAProxy, and return the port on which it leads to the leader.
sub proxy
{
	my ($self) = @_;
	my $g = $self->group;
	my $port = PostgreSQL::Test::Cluster::get_free_port();
	my $file = $self->path('haproxy.cfg');

	append_to_file($file, <<"CFG");
global
	maxconn 100
listen leader
	bind 127.0.0.1:$port
	timeout connect 2s
	timeout check 2s
	timeout client 1d
	timeout server 1d
	option httpchk GET /leader
	default-server inter 500ms rise 1 fall 2 on-marked-down shutdown-sessions
CFG
	foreach my $name ($g->names)
	{
		my $http = PostgreSQL::Test::Cluster::get_free_port();

		$self->serve($http, "serve_$name", 'replp2p', 'serve', '--listen', "127.0.0.1:$http", '-d', $g->node($name)->connstr('postgres'));
		append_to_file($file, "\tserver $name 127.0.0.1:" . $g->node($name)->port . " check port $http\n");
	}
	# HAProxy uses all servers until it has checked them.
	my $proxy = $self->start('haproxy', "$ENV{RP_APPS}/usr/sbin/haproxy", '-db', '-f', $file);
	$g->wait_until(sub { 2 == grep { slurp_file($proxy->{log}) =~ m{leader/$_ is DOWN} } 'b', 'c' }) or die slurp_file($proxy->{log});
	return $port;
}

# Run a command twice at once. An open transaction with this SQL holds them up, until each waits for a lock or has ended.
# Return the two processes when they have ended, each with its output and whether it has succeeded.
sub together
{
	my ($self, $sql, @command) = @_;
	my $session = $self->group->node('a')->background_psql('postgres');

	$session->query_safe("BEGIN; $sql");
	my @both = map { $self->start('together', @command) } 1, 2;
	$self->group->wait_until(sub {
		my $waiting = $self->group->sql('a', q{SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND wait_event_type = 'Lock'});
		return $waiting && $waiting == grep { $_->{handle}->pumpable } @both;
	}) or die map { slurp_file($_->{log}) } @both;
	$session->quit;
	return map { +{ succeeded => !!$_->{handle}->finish, output => slurp_file($_->{log}) } } @both;
}

# Return the UUIDs that some instances, by default all, have printed after a word.
sub printed
{
	my ($self, $word, @instances) = @_;
	my @tokens = map { slurp_file($_->{log}) =~ /^$word ([0-9a-f-]{36})$/mg } @instances ? @instances : @{ $self->{instances} };

	return @tokens;
}

# Return a fault if the result of a query lacks a confirmed write.
sub lost
{
	my ($self, $name, $sql) = @_;
	my %there = map { $_ => 1 } split ' ', $self->group->sql($name, $sql);
	my $lost = grep { !$there{$_} } $self->printed('confirmed');

	return $lost ? "$lost of " . $self->printed('confirmed') . ' confirmed writes are lost' : ();
}

# Test that the application has no faults after its leader was killed several times.
sub survives_kills
{
	my ($self, $instance, $faults) = @_;
	my $g = $self->group;

	$self->_instances_start($instance);
	foreach my $kill (1 .. $KILLS)
	{
		my $leader = leader_await($g, $g->names);

		$g->kill_postmaster($leader) or die "$leader has not ended";
		$self->_advance("after kill $kill");
		$g->node($leader)->start;
		all_follow($g);
		$self->_advance("after $leader has come back");
	}
	$self->_instances_stop;
	is(join('; ', $faults->($_)), '', "the application's data are correct on $_") foreach $g->names;
	$g->same_database;
	Replp2p::figure('with a leader: ' . $self->printed('confirmed') . ' confirmed writes');
}

# Test that the same check finds a fault if each instance writes on a node of its own.
sub fails_without_leader
{
	my ($self, $instance, $faults) = @_;
	my $g = $self->group;

	$g->sql(leader_await($g, $g->names), 'SELECT replp2p.set_leader()');
	$g->set($_, 'synchronous_standby_names', '') foreach $g->names;
	$g->eventually($_, 'SELECT replp2p.is_ready(true)') or die leader_report($g) foreach $g->names;
	$self->_instances_start(sub { $instance->($_[0], $g->node($_[0])->port) });
	# On one machine, replication can be faster than the application. So it lags for a while.
	$g->sql_all('SELECT replp2p.pause_apply()');
	$self->_advance('while replication lags');
	$g->sql_all('SELECT replp2p.resume_apply()');
	$self->_instances_stop;
	my @found = $faults->('a');
	ok(@found, 'without a leader, the check finds a fault');
	Replp2p::figure('without a leader: ' . join('; ', @found));
}

sub _instances_start
{
	my ($self, $instance) = @_;
	my @commands = map { [ "instance_$_", $instance->($_) ] } $self->group->names;

	unlink $ENV{RP_STOP};
	$self->{instances} = [ map { $self->start(@$_) } @commands ];
	$self->_advance('at the start');
}

sub _instances_stop
{
	my ($self) = @_;

	append_to_file($ENV{RP_STOP}, '');
	$_->{handle}->finish or die "an instance has failed: see $_->{log}" foreach @{ $self->{instances} };
	$self->group->sync;
}

# Test that each instance gets ten more writes confirmed.
sub _advance
{
	my ($self, $when) = @_;
	my @instances = @{ $self->{instances} };
	my %before = map { $_ => scalar $self->printed('confirmed', $_) } @instances;

	ok($self->group->wait_until(sub { !grep { $self->printed('confirmed', $_) < $before{$_} + 10 } @instances }), "all instances write $when")
	  or die leader_report($self->group), map { "\n" . substr(slurp_file($_->{log}), -600) } @instances;
}

1;
