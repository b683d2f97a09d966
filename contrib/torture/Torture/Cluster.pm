# Torture::Cluster: one PostgreSQL cluster, which may be dead at any moment.
#
# Everything is asked of the operating system and nothing of the server, since that may
# be stopped, starting or gone: a process belongs to a cluster if it works in its data
# directory, and its title says what it is. What the processes of a run must know of it, and what
# can change, is in small files beside that directory (noted).
#
# Several processes handle the same clusters. Who stops one, or kills its postmaster,
# holds its lock until it runs again (locked); killing a worker needs no lock.
package Torture::Cluster;

use strict;
use warnings;

use Fcntl qw(LOCK_EX LOCK_NB);
use Time::HiRes qw(sleep time);

use PgSession;
use Program;

our $USER = 'torture';
our $DATABASE = 'torture';
our $PEER = 'peer';

# What the title of a process says, by kind. Kinds that are not here are never killed
# alone: without its startup process a server gives up for good, as it should.
our %KIND = (
	capture => qr/^postgres: replp2p capture/,
	gossip => qr/^postgres: replp2p gossip/,
	apply => qr/^postgres: replp2p (?:parallel )?apply/,
	launcher => qr/^postgres: replp2p launcher/,
	exchange => qr/^postgres: $PEER $DATABASE /,
	client => qr/^postgres: $USER $DATABASE /,
	server => qr/^postgres: (?:checkpointer|background writer|walwriter|autovacuum)/);

# The same for the processes that only a group with a leader has.
our %LEADER_KIND = (
	leader => qr/^postgres: replp2p leader/,
	sync => qr/^postgres: replp2p sync/,
	join => qr/^postgres: replp2p (?:join|rejoin|takeover)/);

# Options: work (folder), bin, name, fsync, environment (hash ref).
sub new
{
	my ($class, %option) = @_;
	my $self = bless {%option}, $class;

	$self->{data} = "$self->{work}/nodes/$self->{name}";
	$self->{log} = "$self->{data}.log";
	$self->{environment} //= {};
	return $self;
}

sub name { return $_[0]{name} }
sub port { return $_[0]->noted('port') }

# How many servers of this name were lost with commits that no other node may have.
sub life { return $_[0]->noted('life') // 0 }

# Let all processes know something of this cluster.
sub note
{
	my ($self, $what, $value) = @_;
	my $path = "$self->{data}.$what";

	open my $file, '>', "$path.new" or die "$path.new: $!\n";
	print $file $value;
	close $file or die "$path.new: $!\n";
	rename "$path.new", $path or die "$path: $!\n";
}

sub noted
{
	my ($self, $what) = @_;

	open my $file, '<', "$self->{data}.$what" or return undef;
	return scalar <$file>;
}

# Make it; conf: further lines of its configuration. A new one in the same place has the same port.
sub make
{
	my ($self, $conf) = @_;

	$self->note('port', $self->port // Program::free_port());
	$self->run("$self->{bin}/initdb", '-D', $self->{data}, '-U', $USER, '--auth=trust',
		'--encoding=UTF8', '--locale=C', '--no-sync') or die "initdb failed: see $self->{log}\n";
	open my $file, '>>', "$self->{data}/postgresql.conf" or die "postgresql.conf: $!\n";
	print $file <<"CONF", $conf;
port = @{[ $self->port ]}
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
shared_preload_libraries = 'replp2p'
wal_level = logical
shared_buffers = 32MB
max_connections = 100
max_worker_processes = 24
max_replication_slots = 20
restart_after_crash = on
autovacuum_naptime = 5s
deadlock_timeout = 200ms
log_line_prefix = '%m [%p] %b '
log_min_messages = warning
replp2p.conflict_history_rows = 10000000
include_if_exists = 'crash_point.conf'
CONF
	close $file or die "postgresql.conf: $!\n";
}

# Run a program to its end with output to a log beside the cluster's; did it succeed?
sub run
{
	my ($self, @command) = @_;
	return Program::run("$self->{log}.run", {}, @command);
}

# Start it and wait until it takes connections; did it? Not by pg_ctl: with -w that compares times of day, and
# waits in vain if the server's clock steps back meanwhile; without, it takes away at its end what libfaketime
# in it had made for its children, which may not have opened it yet. So the server alone gets the environment.
#
# Each server calls its data directory by the same name, so that the copy of a disk cannot be told from the original
# by its path (Torture::Nemesis::Clone). All processes of a server work in that directory.
sub start
{
	my ($self) = @_;
	my $begun = time;

	Program::run($self->{log}, {}, 'sh', '-c', 'cd "$0" && setsid env "$@" &', $self->{data},
		(map { "$_=$self->{environment}{$_}" } sort keys %{ $self->{environment} }),
		"$self->{bin}/postgres", '-D', '/proc/self/cwd') or return 0;
	until ($self->is_ready)
	{
		# at first there may be no process yet
		return 0 if time > $begun + 60 || (time > $begun + 5 && !$self->processes);
		sleep 0.05;
	}
	return 1;
}

# Does it take connections, as its postmaster says?
sub is_ready
{
	my ($self) = @_;
	open my $file, '<', "$self->{data}/postmaster.pid" or return 0;
	my @lines = <$file>;
	return defined $self->postmaster && ($lines[7] // '') =~ /^ready/;
}

# Start it though whatever ran before died a violent death; dies if it does not come up.
sub start_again
{
	my ($self) = @_;

	foreach my $try (1 .. 5)
	{
		$self->await_gone;
		# the process id of a dead postmaster may be somebody else's by now
		unlink "$self->{data}/postmaster.pid";
		return if $self->start;
		sleep 0.2;
	}
	die "node $self->{name} does not start: see $self->{log}\n";
}

# Stop it: fast, immediate. One that does not run is no error.
sub stop
{
	my ($self, $mode) = @_;
	$self->run("$self->{bin}/pg_ctl", '-D', $self->{data}, '-m', $mode, '-w', '-t', 60, '-s', 'stop');
}

# End all of its processes at once.
sub kill_all
{
	my ($self) = @_;

	kill 'KILL', $self->postmaster // (), keys %{ { $self->processes } };
	$self->await_gone;
}

# Keep clients of workloads away from it, and end their sessions. The caller has stopped writes.
sub close_to_clients
{
	my ($self) = @_;

	$self->note('closed', 1);
	$self->query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
		. " WHERE usename = '$USER' AND datname = '$DATABASE' AND pid <> pg_backend_pid()");
}

sub open_to_clients
{
	my ($self) = @_;
	unlink "$self->{data}.closed";
}

sub is_closed { return defined $_[0]->noted('closed') }

# Run code while it is stopped.
sub while_stopped
{
	my ($self, $code) = @_;

	locked(sub {
		$self->stop('fast');
		$self->await_gone;
		$code->();
		$self->start_again;
	}, $self);
}

# Have it listen on another port from its next start on.
sub move_to_port
{
	my ($self, $port) = @_;

	open my $file, '>>', "$self->{data}/postgresql.conf" or die "postgresql.conf: $!\n";
	print $file "port = $port\n";
	close $file or die "postgresql.conf: $!\n";
	$self->note('port', $port);
}

# Copy its files while it is stopped; returns the copy as a cluster of this name. whole_disk: the file with the
# node's key has the same inode there, as if the disk had been copied.
sub copy
{
	my ($self, $name, $whole_disk) = @_;
	my $copy = ref($self)->new(%$self, name => $name);
	my $logs = readlink "$self->{data}/replp2p";

	$copy->discard;
	command('cp', '-a', $self->{data}, $copy->{data});
	if (defined $logs)
	{
		# the change logs are on a small file system (Torture::Group), and so is the copy of them
		my $place = "$copy->{data}/replp2p";
		(my $logs_copy = $logs) =~ s{[^/]+$}{$name};
		command('cp', '-a', $logs, $logs_copy);
		unlink $place;
		symlink $logs_copy, $place or die "$place: $!\n";
	}
	foreach my $key ($whole_disk ? glob "$self->{data}/replp2p/*/node.key" : ())
	{
		(my $same = $key) =~ s/^\Q$self->{data}\E/$copy->{data}/;
		unlink $same;
		link $key, $same or die "$same: $!\n";
	}
	return $copy;
}

# Put the files of a copy in the place of its own.
sub replace_by
{
	my ($self, $copy) = @_;
	my $place = "$self->{data}/replp2p";
	my ($logs, $logs_copy) = (readlink $place, readlink "$copy->{data}/replp2p");

	$self->discard;
	rename $copy->{data}, $self->{data} or die "$self->{data}: $!\n";
	return unless defined $logs;
	# else the next copy would have the same place
	rename $logs_copy, $logs or die "$logs: $!\n";
	unlink $place;
	symlink $logs, $place or die "$place: $!\n";
}

# Remove its files.
sub discard
{
	my ($self) = @_;
	command('rm', '-rf', grep { defined } readlink("$self->{data}/replp2p"), $self->{data});
}

sub command
{
	my (@command) = @_;
	system(@command) == 0 or die "failed: @command\n";
}

# Its processes, pid => title.
sub processes
{
	my ($self) = @_;
	my %title;

	opendir my $proc, '/proc' or die "/proc: $!\n";
	foreach my $pid (grep { /^\d+$/ } readdir $proc)
	{
		next unless (readlink("/proc/$pid/cwd") // '') eq $self->{data};
		open my $file, '<', "/proc/$pid/cmdline" or next;
		my $title = <$file> // next;
		$title =~ tr/\0/ /;
		$title{$pid} = $title;
	}
	return %title;
}

# Process ids of one kind.
sub pids
{
	my ($self, $kind) = @_;
	my %title = $self->processes;
	return grep { $title{$_} =~ ($KIND{$kind} // $LEADER_KIND{$kind}) } keys %title;
}

# Process id of its postmaster; undef if it does not run. Titles don't tell: a process that the
# postmaster has just forked still has that of its parent.
sub postmaster
{
	my ($self) = @_;
	open my $file, '<', "$self->{data}/postmaster.pid" or return undef;
	my ($pid) = (<$file> // '') =~ /^(\d+)$/;
	return defined $pid && (readlink("/proc/$pid/cwd") // '') eq $self->{data} ? $pid : undef;
}

# Wait until nothing of it is left; dies if somebody outlives the postmaster by far. The server's startup
# process is killed: at the end of recovery, it tries for a minute to signal a checkpointer that is gone.
# And if a fast shutdown meets the restart after a crash, the postmaster waits for its checkpointer for ever.
sub await_gone
{
	my ($self) = @_;
	my $deadline = time + 60;

	while (my %title = $self->processes)
	{
		die "node $self->{name}: these outlive their postmaster: " . join(', ', %title) . "\n"
			if time > $deadline;
		kill 'KILL', grep { $title{$_} =~ /^postgres: startup/ } keys %title unless $self->postmaster;
		kill 'QUIT', $self->postmaster // ()
			if time > $deadline - 30 && keys %title == 2 && grep { /^postgres: checkpointer/ } values %title;
		sleep 0.05;
	}
}

# Have the lock of these clusters while sub runs, in an order that all keep.
sub locked
{
	my ($code, @clusters) = @_;
	my @held;

	foreach my $cluster (sort { $a->{name} cmp $b->{name} } @clusters)
	{
		push @held, $cluster->lock_file;
		1 until flock($held[-1], LOCK_EX) || !$!{EINTR};
	}
	return $code->();
}

# Run sub with the lock of this one if nobody has it now.
sub locked_now
{
	my ($self, $code) = @_;
	my $file = $self->lock_file;
	return flock($file, LOCK_EX | LOCK_NB) ? $code->() : undef;
}

sub lock_file
{
	my ($self) = @_;
	open my $file, '>>', "$self->{data}.lock" or die "$self->{data}.lock: $!\n";
	return $file;
}

# A session of a client; dies if the server takes none. It is lost if the server is silent for so many seconds.
sub session
{
	my ($self, $seconds) = @_;
	return PgSession->new($self->port, $USER, $DATABASE, $seconds);
}

# Run SQL in a session of its own; the rows.
sub query
{
	my ($self, $sql) = @_;
	return $self->session->query($sql);
}

# Run SQL in the database of administrators.
sub administrate
{
	my ($self, $sql) = @_;
	return PgSession->new($self->port, $USER, 'postgres')->query($sql);
}

sub value
{
	my ($self, $sql) = @_;
	return $self->session->value($sql);
}

# Have the next process that comes by this crash point die there (support/crashpoint.h); undef: none. The
# server need not be up for it.
sub crash_at
{
	my ($self, $point) = @_;
	my $path = "$self->{data}/crash_point.conf";
	my $pid = $self->postmaster;

	unlink $path;
	if (defined $point)
	{
		open my $file, '>', $path or die "$path: $!\n";
		print $file "replp2p.crash_point = '$point'\n";
		close $file or die "$path: $!\n";
	}
	kill 'HUP', $pid if $pid;
}

# How its peers reach it; by way of another port, that of a link.
sub dsn
{
	my ($self, $port) = @_;
	return sprintf('host=127.0.0.1 port=%d dbname=%s user=%s', $port // $self->port, $DATABASE, $PEER);
}

# The folders of the change logs that it keeps: of which origin (node id and epoch) => path.
sub log_folders
{
	my ($self) = @_;
	return map { (m{([^/]+)$})[0] => $_ } glob "$self->{data}/replp2p/*/log/*";
}

1;
