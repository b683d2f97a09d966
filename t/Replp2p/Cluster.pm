# Replp2p::Cluster: a PostgreSQL::Test::Cluster that starts fewer processes.
#
# init() copies a folder that initdb has made before. safe_psql() and poll_query_until() keep their
# session. psql() always has a new one: use it where the start or end of a session is the subject.
package Replp2p::Cluster;

use strict;
use warnings;

use parent 'PostgreSQL::Test::Cluster';

use Carp qw(confess);
use Digest::MD5 qw(md5_hex);
use Fcntl qw(:flock);
use List::Util qw(min);
use PostgreSQL::Test::Utils qw(slurp_file system_or_bail);
use Replp2p::Ends;
use Replp2p::Psql;
use Test::More import => ['diag'];
use Time::HiRes qw(sleep time);

# After these, a kept session would differ from a new one. A new one begins with the settings of its
# role and database, and after the server has read its configuration again.
my $CHANGES_NEW_SESSIONS = qr/\bpg_reload_conf\b|\bALTER\s+(?:ROLE|USER|DATABASE)\b/i;

# These functions read cached catalog rows without a lock. A commit is visible a moment before it
# invalidates the caches. So a kept session could return an old answer after it has seen the commit.
my $READS_CACHES = qr/\b(?:has_\w+_privilege|pg_has_role|pg_relation_file\w+|to_reg\w+)\(/i;

# The superuser has this name, whichever user runs the tests.
my $SUPERUSER = $ENV{PGUSER} = 'postgres';

my @clusters;       # since the last remove_all()
my $removals = 0;
my $copies = 0;     # of templates, since the last remove_all()

# After remove_all(), a name can be used again.
sub new
{
	my ($class, $name, @params) = @_;
	my $self = $class->SUPER::new($removals ? "$name.$removals" : $name, @params);

	$self->{_name} = $name;
	push @clusters, $self;
	return $self;
}

# Return the number of clusters that were made since the last remove_all().
sub count { return scalar @clusters }

# The parent calls this at the end of a test. Its own version bails out if a server has crashed, and leaves
# the other servers running.
sub teardown_node { return $_[0]->stop('immediate', fail_ok => 1) }

# Stop all clusters. Their logs stay.
sub remove_all
{
	$_->teardown_node foreach splice @clusters;
	$removals++;
	$copies = 0;
}

# The nth cluster of each test is a copy of the nth template. So the clusters of one test have
# different system identifiers, as those of a user have.
#
# The parameter prepare is a function that does to a new cluster what all tests would do first. It is
# called only for the template, and must be the same in all tests.
sub init
{
	my ($self, %params) = @_;
	my $prepare = delete $params{prepare};
	my $make = sub {
		$self->SUPER::init(%params, extra => [ "--username=$SUPERUSER", @{ $params{extra} || [] } ]);
		$prepare->($self) if $prepare;
	};
	my $templates = $ENV{RP_TEMPLATES};
	return $make->() if !$templates || $self->{_install_path} || grep { $_ ne 'extra' } keys %params;

	my $template = "$templates/" . md5_hex("@{ $params{extra} || [] }") . ($prepare ? '.prepared.' : '.') . $copies++;
	open(my $lock, '>', "$template.lock") or die "$template.lock: $!";
	until (flock($lock, LOCK_EX))
	{
		die "$template.lock: $!" unless $!{EINTR};	# a client of the test has ended
	}
	if (!-d $template)
	{
		$make->();
		system_or_bail('cp', '-a', '--sparse=always', $self->data_dir, "$template.new");
		rename("$template.new", $template) or die "$template: $!";
		return;
	}
	close $lock;

	mkdir $_ foreach $self->backup_dir, $self->archive_dir;
	system_or_bail('cp', '-a', $template, $self->data_dir);
	$self->append_conf('postgresql.conf',
		sprintf("port = %d\nunix_socket_directories = '%s'", $self->port, $self->host));
	return;
}

# A base backup has no replication slot.
sub backup
{
	may_end($SLOT_IS_MISSING);
	goto &{ PostgreSQL::Test::Cluster->can('backup') };
}

# Return what the server has written to its log since log_forget(), or since it was made.
sub log_text
{
	my ($self) = @_;
	return slurp_file($self->logfile, $self->{_log_start} // 0);
}

sub log_forget
{
	my ($self) = @_;
	$self->{_log_start} = -s $self->logfile;
}

sub safe_psql
{
	my ($self, $db, $sql, %params) = @_;
	return $self->SUPER::safe_psql($db, $sql, %params) if %params || $sql =~ $CHANGES_NEW_SESSIONS || $sql =~ $READS_CACHES;

	my $psql = $self->_session($db);
	my $output = $psql->run($sql);
	my $messages = $psql->messages;

	confess "error running SQL: '$messages'\non " . $self->name . " with sql '$sql'" unless defined $output;
	print "#### Begin standard error\n$messages\n#### End standard error\n" if $messages ne '';
	$psql->discard;
	return $output;
}

sub psql
{
	my ($self, $db, $sql, @params) = @_;

	$self->disconnect if $db ne ($self->{_session_db} // $db) || $sql =~ $CHANGES_NEW_SESSIONS;
	return $self->SUPER::psql($db, $sql, @params);
}

# The timeout is for each query, not for the life of the session.
sub background_psql
{
	my ($self, @params) = @_;
	my $session = $self->SUPER::background_psql(@params);

	$session->set_query_timer_restart;
	return $session;
}

# Wait until a query returns true (or the expected text). The server may be starting. Return false
# after a timeout.
sub poll_query_until
{
	my ($self, $db, $query, $expected) = @_;
	my $answer;

	$expected //= 't';
	return 1 if wait_until(sub {
		$answer = eval { $self->safe_psql($db, $query) };
		return defined $answer && $answer eq $expected;
	});
	diag($self->name . ": waited for \"$expected\" from $query\n" . (defined $answer ? "last answer: $answer" : $@));
	return 0;
}

# Wait until a Perl condition is true. Return false after a timeout. It is tried soon at first, and
# then less and less often.
sub wait_until
{
	my ($condition) = @_;
	my $start = time;

	until ($condition->())
	{
		my $waited = time - $start;
		return 0 if $waited > $PostgreSQL::Test::Utils::timeout_default;
		sleep(min(0.01 + $waited / 10, 0.5));
	}
	return 1;
}

# Wait until a process has stopped at a crash point, and return its pid. Die after a timeout.
sub stopped_at
{
	my ($self, $point) = @_;
	return $self->_pid_in_marker("stopped_at_$point");
}

# Wait until a process has exited at a crash point, and then as crashed() does.
sub crashed_at
{
	my ($self, $point) = @_;
	$self->crashed($self->_pid_in_marker("crashed_at_$point"));
}

# Wait until the postmaster has noticed the crash of a process. Until then, the server still answers, and
# seems to have recovered. The kept session could answer even later, so it ends.
sub crashed
{
	my ($self, $pid) = @_;

	wait_until(sub { !kill(0, $pid) }) or confess "process $pid of " . $self->name . ' does not end';
	$self->disconnect;
}

# End the kept session.
sub disconnect
{
	my ($self) = @_;
	delete @$self{qw(_session _session_db)};
}

foreach my $method (qw(stop kill9 restart reload))
{
	no strict 'refs';
	*$method = sub {
		$_[0]->disconnect;
		goto &{ PostgreSQL::Test::Cluster->can($method) };
	};
}

# Wait until a process has left this marker at a crash point, and return its pid.
sub _pid_in_marker
{
	my ($self, $name) = @_;
	my $marker = $self->data_dir . "/replp2p/$name";
	my $pid;

	wait_until(sub { -e $marker && (($pid) = slurp_file($marker) =~ /^(\d+)\n/) })
	  or confess 'no process of ' . $self->name . " leaves the marker $name";
	return $pid;
}

# Return the kept session, or a new one if that has ended or is in another database.
sub _session
{
	my ($self, $db) = @_;
	return $self->{_session} if $self->{_session} && $self->{_session_db} eq $db && $self->{_session}->is_connected;

	local %ENV = $self->_get_env;
	$self->disconnect;
	$self->{_session_db} = $db;
	return $self->{_session} = Replp2p::Psql->new($self->installed_command('psql'), '-d', $self->connstr($db));
}

1;
