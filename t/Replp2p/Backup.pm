# A node goes back to a backup of its server.
package Replp2p::Backup;
use strict;
use warnings;
use Exporter 'import';
use PostgreSQL::Test::Utils;

our @EXPORT = qw(back_up back_up_online restore restore_files kept_segments $FILL_SEGMENT);

# 18 MB, which fill a segment of the change log. The table is in t/rejoin/schema.sql.
our $FILL_SEGMENT = q{INSERT INTO archive (v)
	SELECT (SELECT string_agg(md5(i || ' ' || j), '') FROM generate_series(1, 320) j) FROM generate_series(1, 1800) i};

sub _folder { return $_[0]->basedir . '/old_data' }

# Copy the files of a node while it is stopped.
sub back_up
{
	my ($g, $name) = @_;
	my $node = $g->node($name);

	$node->stop;
	system_or_bail('cp', '-a', $node->data_dir, _folder($node));
	$node->start;
	$g->sync;
}

# The same without a stop, and so without the replication slot.
sub back_up_online
{
	my ($g, $name) = @_;
	my $node = $g->node($name);

	$node->backup('online');
	system_or_bail('mv', $node->backup_dir . '/online', _folder($node));
}

# Let a node be lost, and come back as it was.
sub restore_files
{
	my ($g, $name) = @_;
	my $node = $g->node($name);

	$node->stop('immediate');
	system_or_bail('rm', '-rf', $node->data_dir);
	system_or_bail('mv', _folder($node), $node->data_dir);
	$node->start;
}

# The same, and wait until the node has noticed it.
sub restore
{
	my ($g, $name) = @_;

	restore_files($g, $name);
	$g->eventually($name,
		q{SELECT count(*) > 0 FROM replp2p.health() WHERE status = 'CRITICAL' AND check_name IN ('own_log', 'slot', 'capture')});
}

# Return the files of a node with changes that no member needs any more.
sub kept_segments
{
	my ($g, $name) = @_;
	my @files = glob($g->node($name)->data_dir . '/replp2p/*/log/*/kept/*');

	return @files;
}

1;
