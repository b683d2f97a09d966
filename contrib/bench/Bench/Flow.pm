# Bench::Flow: flow control, with a receiver that is five times too slow.
#
# A trigger on the receiver sleeps for each row, and notes when it was written and applied. So the lag is
# that of every transaction, and does not come from replp2p's own estimate.
package Bench::Flow;

use strict;
use warnings;

use Bench::Load;

my $MAX_LAG_S = 5;
my $TOO_SLOW = 5;
my $CLIENTS = 8;
my $SECONDS = 40;

my $SCHEMA = <<'SQL';
CREATE TABLE flow (id bigserial PRIMARY KEY, written timestamptz DEFAULT clock_timestamp());
CREATE UNLOGGED TABLE flow_seen (written timestamptz, applied timestamptz);
CREATE FUNCTION flow_rest() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_sleep(0.002);
	INSERT INTO public.flow_seen VALUES (NEW.written, clock_timestamp());
	RETURN NULL;
END $$;
CREATE TRIGGER rest AFTER INSERT ON flow FOR EACH ROW EXECUTE FUNCTION flow_rest();
ALTER TABLE flow ENABLE REPLICA TRIGGER rest;
SQL

# Let clients write, and wait until the receiver has it all. Return their rate.
sub load
{
	my ($group, @options) = @_;
	my $script = "$group->{work}/flow.sql";
	local $ENV{PGOPTIONS} = '-c synchronous_commit=off';

	open my $out, '>', $script or die "$script: $!\n";
	print $out "INSERT INTO flow DEFAULT VALUES;\n";
	close $out or die "$script: $!\n";
	$group->{receivers}[0]->sql('DELETE FROM flow_seen');
	my (undef, $rate) = Bench::Load::pgbench_end(
		Bench::Load::pgbench_start($group, $group->{origin}, '-f', $script, '-c', $CLIENTS, @options));
	Bench::Load::caught_up($group);
	return $rate;
}

sub measure
{
	my ($group, $size, $found) = @_;
	my ($origin, $receiver) = @{ $group->{clusters} };
	my $lag = sub { $receiver->sql('SELECT extract(epoch FROM max(applied - written)) FROM flow_seen') };

	$origin->{session}->query($SCHEMA);
	Bench::Load::caught_up($group);
	load($group, '-t', 300);
	my $can = $receiver->sql('SELECT count(*) / extract(epoch FROM max(applied) - min(applied)) FROM flow_seen');
	$found->('flow, receiver can apply', '', 'tx/s', $can);
	$found->('flow off, origin', '', 'tx/s', load($group, '-R', $TOO_SLOW * $can, '-T', $MAX_LAG_S));
	$found->("flow off, greatest lag after $MAX_LAG_S s", '', 's', $lag->());

	$origin->sql("ALTER SYSTEM SET replp2p.max_lag = '${MAX_LAG_S}s'");
	$origin->sql('SELECT pg_reload_conf()');
	$origin->poll("SELECT state = 'applying' FROM replp2p.stat_flow", 'flow control is off');
	load($group, '-R', $TOO_SLOW * $can, '-T', $SECONDS);
	$found->('flow on, greatest lag by max_lag', '', 'x', $lag->() / $MAX_LAG_S);

	# the first half includes the time in which the backlog builds up
	my %of_seconds = (mean => 'sum(n) / count(*)', least => 'min(n)');
	$found->('flow on, origin by receiver', $_, 'x', $receiver->sql(<<"SQL") / $can) foreach sort keys %of_seconds;
SELECT $of_seconds{$_} FROM generate_series($SECONDS / 2, $SECONDS - 2) s, LATERAL (SELECT count(*) AS n FROM flow_seen
	WHERE floor(extract(epoch FROM written - (SELECT min(written) FROM flow_seen))) = s) c
SQL
}

1;
