# Bench::Differences: how long verify() and repair() take on three full nodes, and what clients notice. And how long a node
# needs that was restored from a backup.
#
# Clients write on all nodes, together $RATE transactions a second, from the begin to the end. Rows are made
# different on one node, so that replication does not see it. verify() must find exactly these, repair() mend them, and
# verify() then find nothing.
package Bench::Differences;

use strict;
use warnings;

use List::Util qw(sum0);
use Time::HiRes qw(sleep time);

use Bench::Load;
use Bench::Measures;

our $RATE = 500;
my $EACH = 100;    # differences of each kind

# What is planted, and the rows that verify() shows for it: on the node itself, or on the other ones.
my %PLANTED = (
	missing => 'DELETE FROM document WHERE id BETWEEN 1 AND 100',
	extra => "INSERT INTO document SELECT -i, 'extra' || i, 0, '' FROM generate_series(1, 100) i",
	'other value' => 'UPDATE document SET v = -1 WHERE id BETWEEN 201 AND 300',
	'TOAST value' => "UPDATE document SET body = body || 'x' WHERE id BETWEEN 301 AND 400",
	'row that displaces another' => "UPDATE document SET v = -1 WHERE name LIKE 'same%'",
	'displaced row' => 'DELETE FROM replp2p.displaced_rows');

# The tables of a join, and one with TOAST and a second unique key.
sub fill
{
	my ($origin, $mb) = @_;

	Bench::Measures::join_data($origin, $mb * 0.9);
	$origin->sql(<<"SQL");
CREATE TABLE document (id bigint PRIMARY KEY, name text UNIQUE, v int, body text);
ALTER TABLE document ALTER body SET STORAGE EXTERNAL;
INSERT INTO document SELECT i, 'name' || i, i, repeat(md5(i::text), 125) FROM generate_series(1, $mb * 20) i;
SQL
	$origin->sql('VACUUM ANALYZE');
	$origin->sql('CHECKPOINT');
}

# Two nodes insert rows with the same names at the same time, so that half of them are displaced.
sub displace
{
	my ($group) = @_;
	my @writers = @{ $group->{clusters} }[ 0, 1 ];

	$_->sql('SELECT replp2p.pause_apply()') foreach @writers;
	foreach my $i (0, 1)
	{
		my $first = 1e9 * (1 + $i);
		$writers[$i]->sql("INSERT INTO document SELECT $first + i, 'same' || i, 0, 'y' FROM generate_series(1, $EACH) i");
	}
	$_->sql('SELECT replp2p.resume_apply()') foreach @writers;
	$_->poll("SELECT count(*) = $EACH FROM replp2p.displaced", 'no rows are displaced') foreach @{ $group->{clusters} };
}

# Start pgbench on a node. It leaves the planted rows alone. Its progress goes to a file.
sub clients_start
{
	my ($group, $cluster) = @_;
	my %script = (
		orders => "\\set id random(1, 1000000)\nUPDATE orders SET customer = customer + 1 WHERE id = :id;\n",
		lines => "\\set id random(1000000000, 9000000000000000000)\nINSERT INTO lines VALUES (:id, 1, 1, 'new');\n",
		document => "\\set id random(401, 20000)\nUPDATE document SET v = v + 1 WHERE id = :id;\n");
	my $output = "$group->{work}/clients-$cluster->{name}.log";
	my @files;

	foreach my $table (sort keys %script)
	{
		push @files, '-f', "$group->{work}/write-$table.sql";
		open my $file, '>', $files[-1] or die "$files[-1]: $!\n";
		print $file $script{$table};
		close $file or die "$files[-1]: $!\n";
	}
	my $pid = fork() // die "fork: $!\n";
	if ($pid == 0)
	{
		open STDOUT, '>', $output or POSIX::_exit(127);
		open STDERR, '>&', \*STDOUT;
		{ no warnings 'exec'; exec "$group->{bin}/pgbench", '-n', @files, '-c', 4, '-T', 36000, '-R', $RATE / 3, '-P', 1,
			'--progress-timestamp', $cluster->target; }
		POSIX::_exit(127);
	}
	return { pid => $pid, output => $output };
}

# What the clients have noticed between two times: transactions a second, and the mean latency in ms.
sub noticed
{
	my ($from, $to, @clients) = @_;
	my ($tps, $ms, $n) = (0, 0, 0);

	foreach my $client (@clients)
	{
		open my $file, '<', $client->{output} or die "$client->{output}: $!\n";
		while (<$file>)
		{
			my ($at, $rate, $latency) = /^progress: ([\d.]+) s, ([\d.]+) tps, lat ([\d.]+) ms/ or next;
			next if $at < $from || $at > $to;
			$n++;
			$tps += $rate;
			$ms += $rate * $latency;
		}
	}
	return $n ? ($tps / $n * @clients, $tps ? $ms / $tps : 0) : (0, 0);
}

# Plant the differences on the third node while clients write on the others. Its own must not write while the table is
# excluded.
sub plant
{
	my ($group) = @_;
	my ($first, $second, $wrong) = @{ $group->{clusters} };
	my @clients = map { clients_start($group, $_) } $first, $second;

	$wrong->sql("SELECT replp2p.exclude_table('document')");
	$wrong->sql($PLANTED{$_}) foreach sort keys %PLANTED;
	$wrong->sql("SET replp2p.replicate_ddl = off; SELECT replp2p.include_table('document')");
	return (@clients, clients_start($group, $wrong));
}

sub measure
{
	my ($group, $size, $found) = @_;

	displace($group);
	find_and_repair($group, $size, $found, plant($group));
}

# Commit so many transactions, each of which changes one row.
sub write_rows
{
	my ($cluster, $first, $n) = @_;
	$cluster->{session}->query("DO 'BEGIN FOR i IN 1 .. $n LOOP UPDATE orders SET customer = -i WHERE id = $first + i * 11; COMMIT; END LOOP; END'");
}

# The third node goes back to a backup, and joins again: first by the change logs, and then by comparing its tables, because a
# client has written something there.
sub come_back
{
	my ($group, $size, $found) = @_;
	my ($origin, undef, $lost) = @{ $group->{clusters} };
	my $backup = "$lost->{data}-backup";
	my $rows = q{SELECT sum(customer) || ' ' || count(*) FROM orders};

	foreach my $way ('by the logs', 'by comparing')
	{
		$lost->stop('fast');
		$lost->run('cp', '-a', $lost->{data}, $backup);
		$lost->start;
		$group->{system}->ready($lost);
		write_rows($origin, 1, 8000);
		write_rows($lost, 5, 2000);
		$lost->sql("INSERT INTO marker VALUES (extract(epoch FROM clock_timestamp())::bigint)");
		$origin->poll("SELECT (SELECT count(*) FROM marker) = ${\$lost->sql('SELECT count(*) FROM marker')}", 'the last change is missing');

		$lost->stop('immediate');
		$lost->run('rm', '-rf', $lost->{data});
		$lost->run('mv', $backup, $lost->{data});
		$lost->start;
		$lost->poll(q{SELECT state = 'detected' FROM replp2p.stat_members WHERE self}, 'it has not noticed that it is old');
		$lost->{session}->query('SET replp2p.allow_lost_writes = on; INSERT INTO marker VALUES (0); RESET replp2p.allow_lost_writes')
		  if $way eq 'by comparing';
		my ($begun, $cpu) = (time, sum0(map { Bench::Measures::all_cpu($_) } @{ $group->{clusters} }));
		$lost->sql('SELECT replp2p.rejoin()');
		$group->{system}->ready($lost);
		$found->("restored, $way", 'time', 's', time - $begun);
		$found->("restored, $way", 'cpu of all nodes', 's', (sum0(map { Bench::Measures::all_cpu($_) } @{ $group->{clusters} }) - $cpu) / 1e6);
		my ($here, $there) = map { $_->sql($rows) } $lost, $origin;
		die "the restored node has other rows: $here instead of $there\n" if $here ne $there;
	}
}

# The second cluster joins with an empty database. The third one begins with a base backup of the first.
sub further_node
{
	my ($group, $size, $found) = @_;
	my ($origin, $empty, $copy) = @{ $group->{clusters} };
	my $rows = q{SELECT sum(customer) || ' ' || count(*) FROM orders};
	my $timed = sub {
		my ($way, $work) = @_;
		my $begun = time;
		$work->();
		$found->("further node, $way", 'time', 's', time - $begun);
	};

	$timed->('by a join', sub { $group->{system}->add_peer($origin, $empty) });
	$copy->stop('fast');
	$copy->run('rm', '-rf', $copy->{data});
	$timed->('pg_basebackup', sub { $copy->run("$copy->{bin}/pg_basebackup", '-D', $copy->{data}, '-c', 'fast', '-d', $origin->dsn) });
	$copy->configure;
	write_rows($origin, 1, 8000);
	write_rows($empty, 5, 2000);
	$empty->sql('SELECT replp2p.wait_for_replication()');
	$timed->('from that backup', sub {
		$copy->start;
		$copy->sql(sprintf(q{SELECT replp2p.rejoin('%s', '%s', 'discard', '%s')},
			$origin->sql('SELECT replp2p.create_invite()'), $copy->dsn, $copy->name));
		$group->{system}->ready($copy);
	});
	die "the further node has other rows\n" if $copy->sql($rows) ne $origin->sql($rows);
}

# Take the measures while clients write, and end them.
sub find_and_repair
{
	my ($group, $size, $found, @clients) = @_;
	my ($first, $second, $wrong) = @{ $group->{clusters} };
	my $phase = sub {
		my ($name, $work) = @_;
		my ($begun, $cpu) = (time, sum0(map { Bench::Measures::all_cpu($_) } @{ $group->{clusters} }));
		my $result = $work->();
		my $seconds = time - $begun;
		$cpu = sum0(map { Bench::Measures::all_cpu($_) } @{ $group->{clusters} }) - $cpu;
		my ($tps, $ms) = noticed($begun, time, @clients);
		$found->("differences, $name", 'time', 's', $seconds);
		$found->("differences, $name", 'cpu of all nodes', 's/s', $cpu / 1e6 / $seconds);
		$found->("differences, $name", 'clients', 'tx/s', $tps);
		$found->("differences, $name", 'client latency', 'ms', $ms);
		return $result;
	};

	eval {
		$phase->('nothing else', sub { sleep $size->{idle} });
		my $keys = $phase->('verify', sub { $first->sql('SELECT count(DISTINCT (relation, key)) FROM replp2p.verify()') });
		die "verify() has found $keys differences\n" if $keys != $EACH * keys %PLANTED;
		$phase->('repair', sub { $wrong->sql("SELECT count(*) FROM replp2p.repair('document', 'a', dry_run => false)") });
		$keys = $phase->('verify again', sub { $second->sql('SELECT count(*) FROM replp2p.verify()') });
		die "after repair(), verify() has found $keys rows\n" if $keys != 0;
		1;
	} or my $error = $@;
	foreach my $client (@clients)
	{
		kill 'KILL', $client->{pid};
		waitpid $client->{pid}, 0;
	}
	die $error if $error;
}

1;
