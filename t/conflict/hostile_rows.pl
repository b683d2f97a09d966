# Rows of a client that may only write them get past no constraint, and do not stop apply.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED, schema => <<'SQL');
CREATE TABLE deferred (id int PRIMARY KEY, u text UNIQUE DEFERRABLE, v int);
CREATE DOMAIN moment AS timestamptz(0);
CREATE TABLE times (id int PRIMARY KEY, u int UNIQUE, t timestamp(3), tz moment, z timetz);
CREATE TABLE ranges (id int PRIMARY KEY, m nummultirange);
CREATE TABLE merged (id int PRIMARY KEY, n int NOT NULL, v text);
CREATE TABLE booked (id int PRIMARY KEY, r int4range, EXCLUDE USING gist (r WITH &&), EXCLUDE USING spgist (r WITH &&));
SQL

sub both_have { is(join(' ', map { $g->sql($_, $_[0]) } qw(a b)), "$_[1] $_[1]", $_[2]) }

# Return how many bytes the apply worker of a node has read from files.
sub bytes_read
{
	return (PostgreSQL::Test::Utils::slurp_file('/proc/' . $g->pid($_[0], 'apply') . '/io') =~ /rchar: (\d+)/)[0];
}

$g->ddl_at_once(
	a => q{INSERT INTO deferred VALUES (1, 'x', 0)},
	b => q{BEGIN; INSERT INTO deferred VALUES (2, 'x', 0); UPDATE deferred SET v = 1; COMMIT});
both_have('TABLE deferred', '2|x|1', 'a HOT update does not hide a row from a deferrable constraint');

# Apply checks these rows at the end of the transaction, when their places are gone.
my $n = 0;
foreach my $command ('TRUNCATE %s', 'DELETE FROM %s WHERE id > 1; ALTER TABLE %1$s ALTER v TYPE bigint', 'DROP TABLE %s')
{
	my $table = 'shifted' . ++$n;

	$g->sql('a', "CREATE TABLE $table (id int PRIMARY KEY, u int UNIQUE DEFERRABLE, v int);
		INSERT INTO $table SELECT i, i FROM generate_series(1, 500) i;
		BEGIN; UPDATE $table SET u = u + 1; UPDATE deferred SET v = -$n;" . sprintf($command, $table) . '; COMMIT');
	ok($g->eventually('b', "SELECT v = -$n FROM deferred"), sprintf("a deferred check before $command", $table))
	  or die $g->sql('b', 'SELECT error_message FROM replp2p.failed_changes');
}

# Each conflict needs one row of the other transaction from the log.
$g->sql('a', q{SELECT replp2p.set_column_merge('merged', 'n', 'max')});
$g->sync;
my $before = bytes_read('a');
$g->ddl_at_once(
	b => 'INSERT INTO merged SELECT i, 2 * i FROM generate_series(1, 5000) i ORDER BY md5(i::text)',
	a => 'INSERT INTO merged SELECT i, i, md5(i::text) FROM generate_series(1, 5000) i');
both_have('SELECT count(*) FROM merged WHERE n = 2 * id AND v = md5(id::text)', 5000, 'two large transactions are merged');
cmp_ok(bytes_read('a') - $before, '<', 100e6, 'their log is not read again for each row');

$g->sql('b', q{ALTER SYSTEM SET temp_file_limit = '1kB'; SELECT pg_reload_conf()});
$g->ddl_at_once(b => 'UPDATE merged SET n = 3 * id WHERE id <= 500', a => q{UPDATE merged SET v = 'new' WHERE id <= 500});
both_have(q{SELECT count(*) FROM merged WHERE n = 3 * id AND v = 'new'}, 500, 'also without room for a temporary file');
$g->sql('b', 'ALTER SYSTEM RESET temp_file_limit; SELECT pg_reload_conf()');

$g->ddl_at_once(
	a => 'INSERT INTO booked SELECT i, int4range(i, i + 1) FROM generate_series(1, 2000) i',
	b => q{INSERT INTO booked VALUES (0, '(,)')});
both_have('TABLE booked', '0|(,)', 'one row displaces many that two constraints find');

# The server stores these values, but does not accept them as input.
my $last = q{'294276-12-31 23:59:59.9999+0'};
$g->ddl_at_once(
	a => "INSERT INTO times VALUES (1, 1, $last, $last, timetz '1:00+0' AT TIME ZONE interval '20 hours')",
	b => 'INSERT INTO times VALUES (2, 1)');
$g->sql('b', 'DELETE FROM times WHERE id = 2');
ok($g->eventually($_, 'SELECT t, z FROM times', '294277-01-01 00:00:00|21:00:00+20'), "$_: a displaced row with such times returns")
  foreach qw(a b);

# On a busy machine, capture needs more time for this value than current_token() allows.
$g->write_at_once(
	a => q{INSERT INTO ranges SELECT 1, range_agg(numrange((2 * i || 'e131000')::numeric, (2 * i + 1 || 'e131000')::numeric))
		FROM generate_series(1, 1050) i},
	b => 'INSERT INTO ranges VALUES (1)');
$g->eventually($_, q{SELECT count(*) > 0 FROM replp2p.conflicts WHERE relation = 'ranges'::regclass}) foreach qw(a b);
$g->sync;
both_have('TABLE ranges', '1|', 'a conflict with a small value that has a huge text is resolved');
done_testing();
