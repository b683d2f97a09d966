# Errors after which rows could be lost, or could differ. Each is reported, and no acknowledged row is lost.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;
use Replp2p::Ends;

# On a full disk, capture cannot log its error.
may_end(qr/^(?:capture|gossip): could not open .*: Permission denied/, qr/^capture: exit code 1/);

cases([qw(a b)], { conf => "max_prepared_transactions = 1\n" },
	'Recovery does not take the bytes of a row for records of the change log, even if they look like that' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY)');

		my sub crc32c
		{
			my $crc = 0xffffffff;
			foreach my $byte (unpack 'C*', shift)
			{
				$crc ^= $byte;
				$crc = ($crc >> 1) ^ ($crc & 1 ? 0x82f63b78 : 0) foreach 1 .. 8;
			}
			return $crc ^ 0xffffffff;
		}

		my $segment = $g->last_segment($g->log_folder('a', 'a'));
		$g->node('a')->stop;
		my $log = slurp_file($segment);

		# The first record is a position. The forger knows all of it, except for the salt in its last eight bytes.
		my ($length, undef, $type, $rest) = unpack 'V3 a*', $log;
		my $payload = substr($rest, 0, $length - 8) . "\0" x 8;
		my $forged = pack('V3', $length, crc32c(pack('V2', $type, $length) . $payload), $type) . $payload;

		# Append the beginning of a batch with such a row, as a full disk leaves it.
		my $end = 0;
		while (my $size = unpack 'V', substr($log, $end)) { $end += 12 + $size }
		truncate $segment, $end or die;
		append_to_file($segment, pack('V3', 1_000_000, 0, 1) . $forged x 2);

		my $offset = -s $g->node('a')->logfile;
		$g->node('a')->start;
		$g->node('a')->wait_for_log(qr/removed \d+ bytes from the end of change log|is damaged at byte/, $offset);
		unlike(slurp_file($g->node('a')->logfile, $offset), qr/is damaged/, 'the torn record is no damage') or die;
		$g->up('a');
		$g->sql('a', 'INSERT INTO t VALUES (1)');
		$g->sync;
		$g->same('t', 'the node goes on');
	},

	'A node that starts with a file that it may not use loses no row of its clients' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id serial PRIMARY KEY, node text)');
		my $b = $g->node('b');
		my $acknowledged = 0;
		$acknowledged += $g->sql_all('INSERT INTO t DEFAULT VALUES');
		$g->sync;
		my ($folder) = map { s{/node\.key$}{}r } glob($b->data_dir . '/replp2p/*/node.key');
		foreach my $case (
			[ 'the key file', "$folder/node.key" ],
			[ 'its own change log', Replp2p->last_segment($g->log_folder('b', 'b')) ],
			[ 'the change log of a', Replp2p->last_segment($g->log_folder('b', 'a')) ],
			[ 'a change log that is only readable', Replp2p->last_segment($g->log_folder('b', 'a')), 0400 ],
			[ 'the version index', "$folder/versions" ])
		{
			my ($what, $path, $wrong_mode) = @$case;
			my $mode = (stat $path)[2] // die "$path: $!";

			$b->stop;
			my $offset = -s $b->logfile;
			# After a clean stop, a log may have no prepared space that recovery would cut off.
			truncate($path, length $g->log_records(slurp_file($path))) or die if $wrong_mode;
			chmod $wrong_mode // 0, $path;
			$b->start;
			my $error = qr/ERROR: .*Permission denied/;
			ok($g->wait_until(sub { slurp_file($b->logfile, $offset) =~ $error }), "$what: the log has the error");
			ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() WHERE status <> 'OK'"), "$what: health() reports it");
			$acknowledged += grep { $g->node($_)->psql('postgres', "INSERT INTO t (node) VALUES ('$_')") == 0 } $g->names;
			chmod $mode & 0777, $path;
			$g->restart('b', 'fast');
			$g->up('b');
			$g->sync;
			is($g->sql($_, 'SELECT count(*) FROM t'), $acknowledged, "$what: $_ has each acknowledged row once") foreach $g->names;
		}
	},

	'A node whose capture worker cuts its log back after an error is not taken for a restored backup' => sub {
		my ($g) = @_;
		my $markers = $g->node('a')->data_dir . '/replp2p/stopped_at';
		my $restored = "SELECT count(*) FROM replp2p.health() WHERE detail LIKE '%older backup%'";

		my sub seq { return $g->sql($_[0], "SELECT $_[1]_seq FROM replp2p.stat_log WHERE origin = 'a'") }

		$g->ddl('CREATE TABLE t (id serial PRIMARY KEY)');

		# A new gossip worker will ask b for the last batch of a. Hold it until that batch is one that a can lose.
		$g->set('a', 'replp2p.crash_point', 'stop:gossip_after_barrier');
		kill 'TERM', $g->pid('a', 'gossip');
		my $gossip = $g->stopped_at('a', 'gossip_after_barrier');
		$g->sql('a', 'SELECT replp2p.current_token()');    # capture has read that barrier
		$g->set('a', 'replp2p.crash_point', 'stop:capture_after_append');
		my $capture;
		$g->wait_until(sub {
			$g->sql('a', 'INSERT INTO t DEFAULT VALUES');
			$capture = $g->stopped_at('a', 'capture_after_append');
			return 1 if seq('a', 'stored') > seq('a', 'durable');
			unlink "${markers}_capture_after_append";
			kill 'CONT', $capture;
			return 0;
		}) or die 'no batch is served before it is durable';
		my $served = seq('a', 'stored');
		$g->wait_until(sub { seq('b', 'durable') == $served }) or die 'b does not get the batch';
		$g->set('a', 'replp2p.crash_point', 'stop:gossip_after_barrier,stop:gossip_before_question,stop:capture_before_round');
		kill 'CONT', $gossip;
		$g->stopped_at('a', 'gossip_before_question');

		# prlimit stands for a full disk.
		system_or_bail('prlimit', '--fsize=0', "--pid=$capture");
		kill 'CONT', $capture;
		$capture = $g->stopped_at('a', 'capture_before_round');
		cmp_ok(seq('a', 'stored'), '<', $served, 'the next capture worker has removed the batch');

		# Gossip inserts its next barrier only when it has dealt with the answer.
		unlink "${markers}_gossip_after_barrier";
		kill 'CONT', $gossip;
		$g->wait_until(sub { -s "${markers}_gossip_after_barrier" || $g->sql('a', $restored) }) or die 'b does not answer';
		is($g->sql('a', $restored), 0, 'the answer of b proves no loss');

		unlink "${markers}_gossip_before_question";
		kill 'CONT', $gossip, $capture;
		ok($g->stopped_at('a', 'gossip_before_question'), 'b is asked again');
		cmp_ok(seq('a', 'stored'), '>=', $served, 'when the batch is back');
		$g->set('a', 'replp2p.crash_point', undef);
		kill 'CONT', $gossip;
		$g->sql('a', 'INSERT INTO t DEFAULT VALUES');
		$g->sync;
		$g->same('t', 'the node goes on');
	},

	'A command that would take away what a rule needs is refused' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE TABLE counted (id int PRIMARY KEY, other int NOT NULL, n int NOT NULL);
			CREATE TABLE placed (id int PRIMARY KEY);
			SQL

		# Test that a statement fails on a node with this error.
		my sub refused
		{
			my ($name, $sql, $error, $what) = @_;
			my (undef, undef, $message) = $g->node($name)->psql('postgres', $sql);
			like($message, $error, $what);
		}

		$g->ddl("SELECT replp2p.set_column_merge('counted', 'n', 'counter'); INSERT INTO counted VALUES (1, 1, 0)");
		refused('a', 'ALTER TABLE counted DROP CONSTRAINT counted_pkey, ADD PRIMARY KEY (other)',
			qr/cannot replace the key of table "counted"/, 'a counter keeps its key');
		refused('b', "BEGIN; SELECT replp2p.leave_group(force => true); PREPARE TRANSACTION 'p'",
			qr/cannot PREPARE a transaction that has changed the node/, 'a departure cannot be prepared');

		$g->ddl('CREATE ROLE app');
		$g->ddl('ALTER TABLE placed OWNER TO app');
		$g->ddl("INSERT INTO placed VALUES (1); SELECT replp2p.set_placement('placed', 1); SELECT replp2p.drain_node('b')");
		refused('a', "SELECT replp2p.drain_node('a')", qr/no other node can have a replica of table "placed"/,
			'the last node that can have a replica is not drained');
		$g->ddl('DROP TABLE placed');
	});

done_testing();
