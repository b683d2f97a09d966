# Backlogs for the tests of parallel apply. The group needs a table filler (n int).
package Replp2p::Backlog;
use strict;
use warnings;
use Exporter 'import';

our @EXPORT = qw($WORKERS pause resume filler stored applied drain workers_start);
our $WORKERS = "pg_stat_activity WHERE backend_type = 'replp2p parallel apply'";

sub pause { my ($g, @names) = @_; $g->sql($_, 'SELECT replp2p.pause_apply()') for @names }
sub resume { my ($g, @names) = @_; $g->sql($_, 'SELECT replp2p.resume_apply()') for @names }

# Return SQL for n transactions that depend on nothing. A group has at most 60.
sub filler { return "DO 'BEGIN FOR i IN 1..$_[0] LOOP INSERT INTO filler VALUES (i); COMMIT; END LOOP; END';\n" }

sub last_seq
{
	my ($g, $origin) = @_;
	return $g->sql($origin, 'SELECT replp2p.current_token(); SELECT seq FROM replp2p.stat_capture') =~ s/.*\n//sr;
}

# Wait until a node has stored, or has applied, all that an origin has committed.
sub stored
{
	my ($g, $name, $origin) = @_;
	$g->eventually($name, "SELECT stored_seq >= @{[ last_seq($g, $origin) ]} FROM replp2p.stat_log WHERE origin = '$origin'") or die;
}

sub applied
{
	my ($g, $name, $origin) = @_;
	$g->eventually($name, "SELECT applied_seq >= @{[ last_seq($g, $origin) ]} FROM replp2p.stat_lag WHERE origin = '$origin'") or die;
}

# Let a paused node apply all of one origin, and pause it again. Return by how much a column of stat_apply has grown.
sub drain
{
	my ($g, $name, $origin, $column) = @_;
	my $query = 'SELECT ' . ($column // 'parallel_commits') . ' FROM replp2p.stat_apply';

	stored($g, $name, $origin);
	my $before = $g->sql($name, $query);
	$g->sql($name, "SELECT replp2p.resume_apply('$origin')");
	applied($g, $name, $origin);
	pause($g, $name);
	return $g->sql($name, $query) - $before;
}

# With replp2p.eager_workers, give a paused node backlogs until it has its four writers and its reader.
sub workers_start
{
	my ($g, $name, $origin) = @_;

	for (1 .. 200)
	{
		my $running = $g->sql($name, "SELECT count(*) FROM $WORKERS");
		$g->sql($origin, filler(300));
		return if drain($g, $name, $origin) == 5 && $running == 5;
	}
	die 'the parallel workers have not started';
}

1;
