# Errors after which rows could be lost, or could differ: a node cannot use one of its files, a row has no
# value for a new column, or a command would take away what a rule needs. Each is reported, and all
# acknowledged rows are on both nodes in the end.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], conf => "max_prepared_transactions = 1\n", schema => <<'SQL');
CREATE TABLE t (id serial PRIMARY KEY, node text);
CREATE TABLE counted (id int PRIMARY KEY, other int NOT NULL, n int NOT NULL);
CREATE TABLE empty (id int);
CREATE TABLE placed (id int PRIMARY KEY);
SQL
my $b = $g->node('b');

# Test that a statement fails on a node with this error.
sub refused
{
	my ($name, $sql, $error, $what) = @_;
	my (undef, undef, $message) = $g->node($name)->psql('postgres', $sql);
	like($message, $error, $what);
}

#
# b starts with a file or folder that it may not use. Clients write on both nodes.
#

my $acknowledged = 0;
$acknowledged += $g->sql_all('INSERT INTO t DEFAULT VALUES');
$g->sync;
my ($folder) = map { s{/node\.key$}{}r } glob($b->data_dir . '/replp2p/*/node.key');
foreach my $case (
	[ 'the key file', "$folder/node.key" ],
	[ 'its own change log', Replp2p->last_segment($g->log_folder('b', 'b')) ],
	[ 'the change log of a', Replp2p->last_segment($g->log_folder('b', 'a')) ],
	[ 'the version index', "$folder/versions" ])
{
	my ($what, $path) = @$case;
	my $mode = (stat $path)[2] // die "$path: $!";

	$b->stop;
	my $offset = -s $b->logfile;
	chmod 0, $path;
	$b->start;
	ok($g->wait_until(sub { slurp_file($b->logfile, $offset) =~ /ERROR: .*(Permission denied|wrong owner or permissions)/ }),
		"$what: the log has the error");
	ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.health() WHERE status <> 'OK'"), "$what: health() reports it");
	$acknowledged += grep { $g->node($_)->psql('postgres', "INSERT INTO t (node) VALUES ('$_')") == 0 } $g->names;
	chmod $mode & 0777, $path;
	$g->restart('b', 'fast');
	$g->up('b');
	$g->sync;
	is($g->sql($_, 'SELECT count(*) FROM t'), $acknowledged, "$what: $_ has each acknowledged row once") foreach $g->names;
}

#
# Commands that would take away what a rule needs.
#

$g->ddl("SELECT replp2p.set_column_merge('counted', 'n', 'counter'); INSERT INTO counted VALUES (1, 1, 0)");
refused('a', 'ALTER TABLE counted DROP CONSTRAINT counted_pkey, ADD PRIMARY KEY (other)',
	qr/cannot replace the key of table "counted"/, 'a counter keeps its key');
refused('a', 'ALTER TABLE counted ALTER other TYPE bigint', qr/cannot rewrite table "counted"/, 'and the versions of its rows');
refused('b', "BEGIN; SELECT replp2p.leave_group(force => true); PREPARE TRANSACTION 'p'",
	qr/cannot PREPARE a transaction that has changed the node/, 'a departure cannot be prepared');

$g->ddl('CREATE ROLE app');
$g->ddl('ALTER TABLE placed OWNER TO app');
$g->ddl("INSERT INTO placed VALUES (1); SELECT replp2p.set_placement('placed', 1); SELECT replp2p.drain_node('b')");
refused('a', "SELECT replp2p.drain_node('a')", qr/no other node can have a replica of table "placed"/,
	'the last node that can have a replica is not drained');
$g->ddl('DROP TABLE placed');

#
# a adds a column whose default differs for each row, to a table without a key that has rows only on b.
#

$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('b', 'INSERT INTO empty VALUES (1), (2)');
$g->sql('a', 'ALTER TABLE empty ADD r float8 DEFAULT random()');
$g->sql_all('SELECT replp2p.resume_apply()');
ok($g->eventually('a', "SELECT error_message ~ 'has no value for new column' FROM replp2p.failed_changes"),
	'a invents no value for the rows');
ok($g->eventually('b', "SELECT error_message ~ 'no common value for new column' FROM replp2p.failed_changes"), 'nor does b');
is($g->sql('b', 'SELECT count(*) FROM empty'), 2, 'which keeps them');

$g->stop;
done_testing();
