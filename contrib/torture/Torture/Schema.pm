# Torture::Schema: what must hold while all nodes change the schema, and afterwards.
package Torture::Schema;

use strict;
use warnings;

use Torture::Cluster;

# The errors that the manual announces, with their SQLSTATE. Each of them says that nothing was changed.
my @ANNOUNCED = (
	qr/^55P03 node "\w*" (is changing|has waited longer to change) the schema/,
	qr/^55P03 cannot change the schema: (earlier changes .* not applied here yet|this node has not got the turn in time)/,
	qr/^55000 cannot change the schema: (node "\w*" has the turn|too few nodes can be reached|this node does not vote now)/,
	qr/^40001 cannot change the schema: this transaction blocks an earlier change/,
	qr/^40001 another session has changed the schema at the same time/,
	qr/^40001 cannot write to table "\w*" while node "\w*" alters or locks it/,    # after a restart, until apply runs
	qr/^40P01 deadlock detected/,
	qr/^25006 /);    # the node is starting, or was evicted

my $ROLES = <<'SQL';
SELECT concat_ws(' ', 'role', rolname, rolconnlimit, rolcanlogin,
	(SELECT setconfig FROM pg_db_role_setting WHERE setrole = r.oid AND setdatabase = 0),
	ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = r.oid ORDER BY 1))
FROM pg_roles r WHERE rolname ~ '^(guest|keeper|swapped)'
SQL

# Count the last error of a client. It is a violation unless it is announced, or has one of the expected SQLSTATEs.
sub error_judge
{
	my ($client, $what, $expected) = @_;
	my $sqlstate = delete $client->{sqlstate} // return;
	my $error = "$sqlstate $client->{error}";

	return if ($expected // '') =~ /$sqlstate/;
	$client->count('error ' . $error =~ s/"[^"]*"/"..."/gr);
	$client->violation("$error, for $what") unless grep { $error =~ $_ } @ANNOUNCED;
}

# Return a line for each error that the clients of a workload have counted.
sub errors_summary
{
	my ($workload, $journal) = @_;
	my $counts = $journal->{counts};

	return map { sprintf '%-12s %8d  %s', $workload->name, $counts->{$_}, s/^error //r } sort grep { /^error / } keys %$counts;
}

# Return what is wrong with the schemas, in words. Nobody writes. Indexes and views get some time to be built.
sub differences
{
	my ($group) = @_;
	my ($first, @others) = $group->clusters;
	my @found;

	eval { $group->retry('the nodes have not come to rest', sub { is_at_rest($group) }, 30) } or push @found, $@;
	my %expected = definitions($first);
	foreach my $cluster (@others)
	{
		my %present = definitions($cluster);

		push @found, map { $first->name . ' has, and ' . $cluster->name . " lacks: $_" } grep { !$present{$_} } sort keys %expected;
		push @found, map { $cluster->name . ' has, and ' . $first->name . " lacks: $_" } grep { !$expected{$_} } sort keys %present;
	}
	return @found;
}

# Die if a command is not applied, or if health() asks for a person.
sub is_at_rest
{
	my ($group) = @_;

	foreach my $cluster ($group->clusters)
	{
		my $left = $cluster->value(q{SELECT concat_ws(': ', state, command, error) FROM replp2p.schema_changes WHERE state <> 'applied'});
		die $cluster->name . " has a command that is $left\n" if $left;
	}
	die "health() has findings\n" if $group->critical || grep { /: \S+ schema\S* WARNING/ } $group->all_findings;
	return 1;
}

# Return the statements of a dump, and the roles, as the keys of a hash. Each node has its own part of a sequence.
sub definitions
{
	my ($cluster) = @_;

	open my $dump, '-|', "$cluster->{bin}/pg_dump", qw(-s -N replp2p -h 127.0.0.1 -p), $cluster->port,
		'-U', $Torture::Cluster::USER, $Torture::Cluster::DATABASE or die "pg_dump: $!\n";
	my $text = join '', grep { !/^(--|\\|    (START WITH|(NO )?M(IN|AX)VALUE))/ } <$dump>;
	close $dump or die 'pg_dump has failed for node ' . $cluster->name . "\n";
	return map { (join(' ', split ' ') => 1) } split(/;\n/, $text), map { @$_ } $cluster->query($ROLES);
}

1;
