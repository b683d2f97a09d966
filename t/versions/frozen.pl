# Versions of frozen rows. A row that VACUUM has frozen keeps its raw xmin:
#   - While the transaction with this xid is not stable, the row has that transaction's version.
#   - After an xid wraparound another transaction can have the same 32 bits. The row must not get
#     the version of that transaction. Otherwise it would win against changes that have overwritten
#     it, and the nodes would differ.
# pg_resetwal advances the xid counter.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
SQL

# not stable: b is paused, so its acknowledgement does not advance while a continues
$g->sql('b', 'INSERT INTO t VALUES (3, \'fresh\')');
$g->sync;
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', "UPDATE t SET v = 'early' WHERE id = 3");
$g->sql('b', "UPDATE t SET v = 'late' WHERE id = 3");
$g->sql_all('VACUUM (FREEZE) t');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
$g->same('t', 'a frozen row has the version of its transaction');
is($g->sql('a', 'SELECT v FROM t WHERE id = 3'), 'late', 'the later update stands over a frozen row');

# Frozen before capture has read the commit.
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', "UPDATE t SET v = 'earlier' WHERE id = 3");
$g->suspend('a', 'capture');
$g->sql('a', "UPDATE t SET v = 'not captured' WHERE id = 3");
$g->sql('a', 'VACUUM (FREEZE) t');
$g->sql('a', 'SELECT replp2p.resume_apply()');
ok($g->waits_for_capture('a'), 'apply comes to the row');
kill 'CONT', $g->pid('a', 'capture');
$g->sql_all('SELECT replp2p.resume_apply()');
$g->sync;
$g->same('t', 'a row that was frozen early has its version, too');
is($g->sql('a', 'SELECT v FROM t WHERE id = 3'), 'not captured', 'the later update stands');

$g->stop;

# Rows with the xids X and following are frozen. Then pg_resetwal sets the xid counter to shortly
# before X in the next epoch, and the cluster founds a group. While apply is paused on both nodes,
# the other node overwrites the rows, and a new transaction here gets the xid of one of them, with a
# greater stamp. If the row got the version of that transaction, it would win against the update.
# (There are many rows, because the workers also use xids.)
my $h = bless { names => [], nodes => {} }, 'Replp2p';
my $old = $h->add_cluster('old', no_extension => 1);
$h->sql('old', "CREATE TABLE t (id int PRIMARY KEY, v text); CREATE TABLE filler (id int PRIMARY KEY)");
$h->sql('old', join(';', map { "INSERT INTO t VALUES ($_, 'old')" } 1 .. 100));
my $x = $h->sql('old', 'SELECT xmin FROM t WHERE id = 1');
foreach my $db (split /\n/, $h->sql('old', 'SELECT datname FROM pg_database WHERE datallowconn'))
{
	$old->safe_psql($db, 'VACUUM (FREEZE)');
}
my $xmins = $h->sql('old', 'SELECT string_agg(xmin::text, \' \' ORDER BY id) FROM t');
$old->stop('fast');
command_ok([ 'pg_resetwal', '-e', '1', '-x', $x - 60, $old->data_dir ], 'the xid counter is turned on');
$old->start;
Replp2p::create_extension($old);
$h->sql('old', sprintf("SELECT replp2p.create_group('old', '%s')", Replp2p::dsn($old)));
$h->ready('old');
push @{ $h->{names} }, 'old';
$h->add_cluster('new');
$h->join('new', 'old');
is($h->sql('old', 'SELECT string_agg(xmin::text, \' \' ORDER BY id) FROM t'), $xmins, 'the old rows have their raw xmin yet');

$h->sync;
$h->sql_all('SELECT replp2p.pause_apply()');
$h->sql('new', "UPDATE t SET v = 'newer'");
my $n = 0;
my $namesakes = 'SELECT count(*) > 0 FROM t, filler WHERE filler.xmin = t.xmin';
$h->sql('old', 'INSERT INTO filler VALUES (' . $n . ')')
  while $n++ < 200 && $h->sql('old', $namesakes) eq 'f';
is($h->sql('old', $namesakes), 't', 'and so has a new transaction');
$h->sql('old', 'SELECT replp2p.resume_apply()');
ok($h->eventually('old', "SELECT bool_and(v = 'newer') FROM t"),
	'a frozen row is older than everything, not the version of its namesake');
is($h->sql('old', 'SELECT count(*) FROM replp2p.conflicts'), 0, 'and was no conflict');
$h->sql('new', 'SELECT replp2p.resume_apply()');
$h->sync;
$h->same('t');
$h->same('filler');

$h->stop;
done_testing();
