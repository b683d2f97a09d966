# Replp2p::CrashPoints: the crash points of the sources, and transactions that must survive a crash at them.
#
# Each RP_CRASH_POINT("name") is a case of t/group/crash_points.pl or t/group/crash_points_of_join.pl, unless it
# is listed here. A point that no process reaches is a failure.
package Replp2p::CrashPoints;

use strict;
use warnings;

use Exporter 'import';
use PostgreSQL::Test::Utils qw(slurp_file);
use Test::More;

our @EXPORT = qw(crash_points crash_marker attempt write_on recovered);

# Table once has no key, so a transaction that is applied twice shows as two rows.
our $SCHEMA = <<'SQL';
CREATE TABLE once (id int);
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t SELECT x, 'start' FROM generate_series(1, 50) x;
SQL

# These are reached in other situations, by tests of their subjects.
my @ELSEWHERE = qw(
  copy_before_snapshot feed_before_commit fill_awaits_donor gossip_after_barrier gossip_before_incarnation gossip_before_question
  ids_before_commit join_before_differences large_written leader_before_round leave_after_row leave_before_row
  parallel_before_write parallel_certified parallel_written placement_drop rejoin_has_asked rejoin_has_invite rejoin_has_left
  release_after_clear release_before_clear repair_before_adopt repair_before_commit table_copied
  turn_before_end);

my $last_id = 0;
my @acknowledged;    # ids in table once

# Return the names of the crash points, sorted.
sub crash_points
{
	my %points = map { $_ => 1 } map { slurp_file($_) =~ /RP_CRASH_POINT\("(\w+)"\)/g } glob('src/pg/*.c src/pg/*/*.c src/pg/*/*/*.c src/core/*.c');

	delete @points{@ELSEWHERE};
	return sort keys %points;
}

# Return the file that a process leaves when it exits at a crash point.
sub crash_marker
{
	my ($g, $name, $point) = @_;
	return $g->node($name)->data_dir . "/replp2p/crashed_at_$point";
}

# Run SQL on a node that may be crashing. Return whether it was acknowledged.
sub attempt
{
	my ($g, $name, $sql) = @_;
	return eval { $g->sql($name, $sql); 1 };
}

# Run some transactions on a node, which may crash in the middle.
sub write_on
{
	my ($g, $name) = @_;

	foreach (1 .. 5)
	{
		my $id = ++$last_id;
		my $row = 1 + $id % 50;

		push @acknowledged, $id if attempt($g, $name, <<~"SQL");
			BEGIN;
			INSERT INTO once VALUES ($id);
			UPDATE t SET v = '$name $id' WHERE id = $row;
			SAVEPOINT s; DELETE FROM t WHERE id = $row + 1; ROLLBACK TO s;
			COMMIT
			SQL
	}
}

# Test that the group continues, that it has each transaction once, and that these tables are equal, too.
sub recovered
{
	my ($g, $point, @tables) = @_;
	my $bad = 0;

	$g->up($_) foreach $g->names;
	write_on($g, $_) foreach $g->names;
	$g->sync;
	foreach my $name ($g->names)
	{
		my %count = map { split /\|/ } split /\n/, $g->sql($name, 'SELECT id, count(*) FROM once GROUP BY id');
		$bad += grep { !$count{$_} } @acknowledged;
		$bad += grep { $_ != 1 } values %count;
	}
	is($bad, 0, "$point: every transaction is there exactly once");
	$g->same($_, "$point: $_ is the same on all nodes") foreach 'once', 't', @tables;
}

1;
