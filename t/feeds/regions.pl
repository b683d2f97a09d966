# Two regions share tables in both directions, and no file of one has a private value or key of the other.
#
# Europe has the nodes a, b and c, and America has x, y and z. America connects. Between writes on both sides, each region
# gets a leader, crashes in a round, gains a node, and loses its leader. Each private text begins with "private-eu" or
# "private-us".
use strict;
use warnings;

use IPC::Run;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Leader;
use Test::More;

# Only the rows of the regions 'eu' and 'us' are sent, and not the column card.
my $SCHEMA = <<'SQL';
CREATE TABLE customer (region text, id text, name text, card text, PRIMARY KEY (region, id));
CREATE TABLE visits (region text, id int, n int NOT NULL, PRIMARY KEY (region, id));
CREATE TABLE note (region text, id int, body text, PRIMARY KEY (region, id));
CREATE TABLE wage (id text PRIMARY KEY);
CREATE FUNCTION step(own text, k int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	private text = 'private-' || own || '-' || k;
BEGIN
	INSERT INTO customer VALUES (own, k, 'shared-' || own, private), ('home', private, private, private),
		('home', private || '-deleted', private, private), (own, k || '-leaves', 'shared', private), ('home', private || '-comes', private, private);
	INSERT INTO wage VALUES (private);
	UPDATE customer SET card = private WHERE (region, id) = (own, (k - 1)::text);
	UPDATE customer SET region = 'home', id = private || '-left', name = private WHERE (region, id) = (own, k - 1 || '-leaves');
	UPDATE customer SET region = own, id = k || '-came', name = 'shared' WHERE id = 'private-' || own || '-' || k - 1 || '-comes';
	DELETE FROM customer WHERE id IN ('private-' || own || '-' || k - 1 || '-deleted', (k - 3)::text) AND region IN (own, 'home');
	UPDATE visits SET n = n + 1 WHERE region = own;
	UPDATE note SET body = k WHERE region = own;
END $$;
SQL
my %SENT = (customer => 'region, id, name', visits => '*', note => '*');

my %g = (eu => feed_group([qw(a b c)], $SCHEMA, conf => $LEADER_CONF), us => feed_group([qw(x y z)], $SCHEMA, conf => $LEADER_CONF));
my %other = (eu => 'us', us => 'eu');
my %writer = (eu => 'a', us => 'x');
my @regions = sort keys %g;
my $steps = 0;

sub running { my ($g) = @_; return grep { $g->node($_)->{_pid} } $g->names }
sub on_writer { return $g{ $_[0] }->sql($writer{ $_[0] }, $_[1]) }
sub write_in { on_writer($_, "SELECT step('$_', " . ++$steps . ')') foreach map { ($_) x 4 } @_ }
sub comparisons { return join ' ', map { on_writer($_, 'SELECT array_agg(started ORDER BY table_name) FROM replp2p_feeds.tables') } @regions }

sub dsn_set { on_writer('us', "SELECT replp2p.add_partner('eu', dsn => '$_[0]')") }

# Write in both regions, and test that each running node gets all shared rows.
sub exchange
{
	my ($what) = @_;
	my $equal = 1;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	write_in(@regions);
	foreach my $region (@regions)
	{
		my $query = join ' UNION ALL ', map { rows_query("(SELECT $SENT{$_} FROM $_ WHERE region = '$region')") } sort keys %SENT;
		my $rows = on_writer($region, $query);

		foreach my $g (values %g)
		{
			$equal &&= $g->eventually($_, $query, $rows) foreach running($g);
		}
	}
	ok($equal, $what) or die join "\n", map { feeds_report($_) } values %g;
}

# Return the files of a node that contain a text.
sub files_with
{
	my ($node, $text) = @_;

	IPC::Run::run([ 'grep', '-rlaF', $text, $node->data_dir, $node->logfile ], '>', \my $files, '2>', \my $errors);
	die $errors if $errors;
	return $files;
}

partners($g{eu}, 'us', $g{us}, 'eu');
foreach my $region (@regions)
{
	my $other = $other{$region};

	$g{$region}->ddl(<<~"SQL");
		SELECT replp2p.set_column_merge('visits', 'n', 'counter'), replp2p.set_conflict_handler('note', 'vector_clock');
		INSERT INTO visits VALUES ('$region', 1, 0), ('home', 1, 0);
		INSERT INTO note VALUES ('$region', 1, ''), ('home', 1, 'private-$region');
		SELECT step('$region', 0);
		SELECT replp2p.send_table('$other', t, '{"region": "$region"}', CASE WHEN t = 'customer' THEN '{region, id, name}'::text[] END),
			replp2p.receive_table('$other', t, '{"region": "$other"}')
		FROM unnest('{customer, visits, note}'::text[]) t
		SQL
}
exchange('the regions get the shared rows of each other');

foreach my $region (@regions)
{
	my $sql = "UPDATE visits SET n = n + 100 WHERE region IN ('$region', 'home'); UPDATE note SET body = '%s' WHERE region = '$region';"
	  . " UPDATE note SET body = 'private-$region-%1\$s' WHERE region = 'home'";

	$g{$region}->ddl_at_once(map { $_ => sprintf($sql, $_) } $g{$region}->names);
	arrives($g{ $other{$region} }, "(SELECT n FROM visits WHERE region = '$region')", '(305)', "concurrent additions in $region arrive as their sum");
	my $note = "(SELECT body FROM note WHERE region = '$region')";
	arrives($g{ $other{$region} }, $note, on_writer($region, rows_query($note)), 'and concurrent versions as the one that has won');
}

foreach my $region (@regions)
{
	leader_set($g{$region}, $writer{$region});
	all_follow($g{$region});
}
exchange('with leaders');

foreach my $region (@regions)
{
	my ($g, $name) = ($g{$region}, $writer{$region});

	$g->set($name, 'restart_after_crash', 'on');
	$g->set($name, 'replp2p.crash_point', 'feed_before_commit');
	write_in($other{$region});
	ok($g->wait_until(sub { $g->node($name)->log_text =~ /crash point feed_before_commit.*ready to accept connections/s }), "$region crashes before the commit of a round");
	$writer{$region} = leader_await($g, $g->names);
	all_follow($g);
	exchange('and repeats it');
}

foreach my $region (@regions)
{
	my ($g, $name) = ($g{$region}, { eu => 'd', us => 'w' }->{$region});

	$g->add_cluster($name, conf => "replp2p.feed_interval = 50ms\n$LEADER_CONF");
	write_in($other{$region});
	$g->join($name, $writer{$region});
	all_follow($g);
	leader_set($g, $name, $writer{$region});
	$writer{$region} = leader_await($g, $name);
	all_follow($g);
}
dsn_set(Replp2p::dsn($g{eu}->node('d'), undef, 'us') . ' sslmode=disable');
$g{eu}->sql($_, q{SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'us'}) foreach qw(a b c);
exchange('nodes that have joined send and receive');

# a new member may have lacked the logs for the position
feed_state($g{$_}, $writer{$_}, 'current', q{direction = 'receive'}) or die foreach @regions;
my $compared = comparisons();
dsn_set(partner_dsn($g{eu}, 'us'));
foreach my $region (@regions)
{
	my $g = $g{$region};

	write_in(@regions);
	$g->node($writer{$region})->stop('immediate');
	write_in($other{$region});
	$writer{$region} = leader_await($g, running($g));
	exchange("both directions go on after $region has lost its leader");
}
is(comparisons(), $compared, 'each time from the position, without a comparison');

foreach my $region (@regions)
{
	my $g = $g{$region};
	my ($lost) = grep { !$_->{_pid} } $g->nodes;

	$lost->start;
	all_follow($g);
}
exchange('the former leaders catch up');

$_->stop foreach values %g;
foreach my $region (@regions)
{
	my $other = $other{$region};

	foreach my $node ($g{$region}->nodes)
	{
		my $shared = files_with($node, "shared-$other");

		is(scalar(grep { $shared =~ m{/$_/} } qw(base pg_wal replp2p)), 3, $node->name . " has shared values of $other in tables, WAL and change logs");
		is(files_with($node, "private-$other"), '', 'but no private one in any file');
	}
	isnt(files_with(($g{$region}->nodes)[0], "private-$region"), '', "$region itself has them");
}
done_testing();
