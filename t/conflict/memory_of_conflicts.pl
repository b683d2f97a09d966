# A role that can only write rows must not make apply use many times their size in memory, or repeat its work.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . "replp2p.change_timeout = 0\n", schema => <<'SQL');
CREATE TABLE u (id int PRIMARY KEY, u int UNIQUE, v text);
CREATE TABLE d (id int PRIMARY KEY, u int UNIQUE DEFERRABLE, v text);
CREATE TABLE x (id int PRIMARY KEY, r int4range, v text, EXCLUDE USING gist (r WITH &&));
CREATE TABLE c (id int PRIMARY KEY, n numeric NOT NULL);
CREATE TABLE odd (id int PRIMARY KEY, p jsonpath, f real[]);
CREATE TABLE noted (id int PRIMARY KEY, u int UNIQUE, n int NOT NULL DEFAULT 0);
SQL

sub peak_mb
{
	return (PostgreSQL::Test::Utils::slurp_file('/proc/' . $g->pid($_[0], 'apply') . '/status') =~ /VmHWM:\s*(\d+)/)[0] / 1024;
}

sub stays_small
{
	my ($what, $work) = @_;

	PostgreSQL::Test::Utils::append_to_file('/proc/' . $g->pid($_, 'apply') . '/clear_refs', "5\n") foreach $g->names;
	my %before = map { $_ => peak_mb($_) } $g->names;
	$work->();
	$g->sync;
	cmp_ok(peak_mb($_) - $before{$_}, '<', 100, "$what, on $_") foreach $g->names;
}

$g->sql('a', q{SELECT replp2p.set_column_merge('c', 'n', 'counter'), replp2p.set_column_merge('noted', 'n', 'max')});
$g->ddl_at_once(
	a => q{INSERT INTO u SELECT i, i, repeat('x', 100000) FROM generate_series(1, 100) i},
	b => 'INSERT INTO u SELECT -i, i FROM generate_series(1, 100) i');
stays_small('displaced rows return', sub {
	$g->sql('b', 'DELETE FROM u WHERE id < 0');
	$g->eventually($_, 'SELECT count(*) = 100 FROM u WHERE id > 0') or die 'rows are missing' foreach $g->names;
});
stays_small('a row displaces many', sub {
	$g->ddl_at_once(
		a => 'INSERT INTO x SELECT i, int4range(i, i + 1) FROM generate_series(1, 100) i',
		b => q{INSERT INTO x VALUES (0, '(,)', repeat('x', 300000))});
});
stays_small('deferred conflicts', sub {
	$g->ddl_at_once(
		a => 'INSERT INTO d SELECT i, i FROM generate_series(1, 200) i',
		b => q{INSERT INTO d SELECT -i, i, repeat('x', 100000) FROM generate_series(1, 200) i});
});
stays_small('counters with many digits', sub { $g->sql('a', 'INSERT INTO c SELECT i, 1e131071 FROM generate_series(1, 1200) i') });
stays_small('many truncates of many keys', sub {
	$g->sql('a', 'BEGIN;' . ('TRUNCATE c;' x 200 . 'INSERT INTO c SELECT generate_series(1, 5000), 1;') x 2 . 'COMMIT');
});
stays_small('a long array', sub {
	$g->ddl_at_once(map { $_ => q{INSERT INTO odd VALUES (1, NULL, array_fill(1, '{500000}'))} } $g->names);
});

# A client writes the keys of displaced rows, while apply is in a long transaction.
my $scans = q{SELECT idx_scan + seq_scan FROM pg_stat_all_tables WHERE relname = 'displaced_rows'};
$g->ddl_at_once(map { $_->[0] => "INSERT INTO noted SELECT $_->[1], i FROM generate_series(1, 200) i" } [ a => 'i' ], [ b => '-i' ]);
$g->ddl_alone('b', <<'SQL');
CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN
	WHILE NOT EXISTS (SELECT FROM public.noted WHERE id = 1) LOOP PERFORM pg_sleep(0.01); END LOOP; RETURN NEW; END';
CREATE TRIGGER pause AFTER INSERT ON noted FOR EACH ROW EXECUTE FUNCTION pause();
ALTER TABLE noted ENABLE REPLICA TRIGGER pause;
SQL
$g->restart('b', 'fast');
my $before = $g->sql('b', $scans);
$g->sql('a', 'INSERT INTO noted SELECT generate_series(1001, 2000)');
$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'}) or die 'apply does not pause';
$g->sql('b', 'INSERT INTO noted SELECT generate_series(1, 200)');
$g->sync;
$g->restart('b', 'fast');
cmp_ok($g->sql('b', $scans) - $before, '<', 10000, 'a change does not look at the displaced rows of other keys');

# Node b could not read this value.
$g->sql('b', 'SELECT replp2p.pause_apply()');
$g->sql('a', q{INSERT INTO odd VALUES (2, ('$[' || repeat('1e131071,', 2100) || '1]')::jsonpath)});
$g->sql('b', 'INSERT INTO odd VALUES (2)');
ok($g->eventually('a', 'SELECT p IS NULL FROM odd WHERE id = 2'), 'a small value with a huge text loses a conflict');
done_testing();
