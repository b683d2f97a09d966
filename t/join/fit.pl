# A database joins only if it has the locale of the group. preflight() names all that a join will lack,
# with the value that it needs. A join holds about one lock for each table and sequence.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $TABLES = 200;
my $g = Replp2p->group(['a'], schema => <<"SQL");
DO \$\$ BEGIN FOR i IN 1 .. $TABLES LOOP
	EXECUTE format('CREATE TABLE t%s (id serial PRIMARY KEY, v text, up int REFERENCES t%s)', i, greatest(i - 1, 1));
END LOOP; END \$\$
SQL
my $joiner = $g->add_cluster('b');
my $has_icu = $g->sql('b', q{SELECT count(*) FROM pg_collation WHERE collname = 'en-x-icu'});
my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');

# Return what preflight() on b says against a join, for one check.
sub objection
{
	my ($check, $db, $sponsor_db) = @_;
	my $dsn = Replp2p::dsn($g->node('a'), $sponsor_db // 'postgres');

	return $joiner->safe_psql($db // 'postgres',
		"SELECT status, detail, hint FROM replp2p.preflight('$dsn') WHERE check_name = '$check' AND status <> 'OK'");
}

sub database_create
{
	my ($node, $db, $command) = @_;

	$node->safe_psql('postgres', $command);
	Replp2p::create_extension($node, $db);
}

sub join_errors
{
	my ($db, $more) = @_;
	my $dsn = Replp2p::dsn($joiner, $db);

	$joiner->psql($db, "BEGIN; SELECT replp2p.join_group('b', '$dsn', '$invite' $more); ROLLBACK", stderr => \my $errors);
	return $errors;
}

#
# Locales: the options of the sponsor's database, those of the joining one, and what differs.
#
my $icu = 'LOCALE_PROVIDER icu ICU_LOCALE';
my @locales = (
	[ q{LOCALE 'C'}, q{LOCALE 'POSIX'} ],
	[ q{LOCALE 'C.UTF-8'}, q{LOCALE 'C.utf8'} ],
	[ q{LC_CTYPE 'C.utf8'}, q{LOCALE 'C'}, 'LC_CTYPE' ],
	[ q{LOCALE 'C'}, q{LC_COLLATE 'C.utf8'}, 'LC_COLLATE' ],
	[ q{ENCODING 'LATIN1'}, q{ENCODING 'UTF8'}, 'ENCODING' ],
	$has_icu ? ([ "$icu 'en-US'", "$icu 'en_US'" ], [ "$icu 'tr'", "$icu 'en'", 'ICU_LOCALE' ], [ "$icu 'en'", '', 'LOCALE_PROVIDER' ]) : ());
foreach my $i (0 .. $#locales)
{
	my ($there, $here, $option) = @{ $locales[$i] };

	database_create($g->node('a'), "db$i", "CREATE DATABASE db$i TEMPLATE template0 $there");
	database_create($joiner, "db$i", "CREATE DATABASE db$i TEMPLATE template0 $here");
	my $found = objection('locale', "db$i", "db$i");
	like($found, $option ? qr/^CRITICAL\|.*$option/ : qr/^$/, "$there and $here");
	next unless $option && $found =~ /(CREATE DATABASE (\w+) .*)/;
	my $new = $2;
	database_create($joiner, $new, $1);
	is(objection('locale', $new, "db$i"), '', '... and the command in the hint helps');
}
like(join_errors('db1', ", copy => '$_'"), qr/ERROR: .* locale.*\nDETAIL: .*LC_COLLATE.*\nHINT: .*CREATE DATABASE /,
	"join_group() refuses to copy $_") foreach 'everything', 'differences';
is(join_errors('db1', q{, role => 'relay'}), '', 'a relay can have any locale');

#
# Versions, and what is not installed.
#
$g->sql('a', q{CREATE EXTENSION citext VERSION '1.5'});
like(objection('versions'), qr/^WARNING\|extension citext .*1\.5/, 'preflight() warns of another version of an extension');
like(join_errors('postgres', ''), qr/WARNING:  extension citext /, 'so does join_group()');
$g->sql('a', 'DROP EXTENSION citext');
$g->ddl_alone('a', 'CREATE COLLATION pg_catalog.rare FROM "C"; CREATE DOMAIN word AS text COLLATE rare');
like(objection('versions'), qr/^CRITICAL\|.*collation pg_catalog.rare/, 'preflight() names a collation that is missing');
$g->ddl_alone('a', 'DROP COLLATION rare CASCADE');

#
# Resources. Each hint has a value that satisfies its check.
#
my %check = (
	max_locks_per_transaction => 'max_locks_per_transaction',
	max_connections => 'max_connections',
	Replp2p::major() >= 18 ? 'max_active_replication_origins' : 'max_replication_slots' => 'replication_origins');
$joiner->append_conf('postgresql.conf', "max_locks_per_transaction = 10\nmax_connections = 5\nmax_wal_senders = 0\nmax_worker_processes = 8\n");
$joiner->append_conf('postgresql.conf', "$_ = 1\n") foreach grep { /replication/ } keys %check;
$joiner->restart;
my %hints = map { $_ => objection($check{$_}) } keys %check;
$g->sql('b', q{SELECT pg_create_physical_replication_slot('standby')});
cmp_ok((objection('max_locks_per_transaction') =~ /a join needs (\d+)/)[0], '>', ($hints{max_locks_per_transaction} =~ /a join needs (\d+)/)[0],
	'a standby needs more locks');
$g->sql('b', q{SELECT pg_drop_replication_slot('standby')});
foreach my $setting (sort keys %check)
{
	like($hints{$setting}, qr/^CRITICAL\|.*Set $setting to \d+/, "preflight() asks for more of $setting");
	$joiner->append_conf('postgresql.conf', "$setting = $1\n") if $hints{$setting} =~ /Set $setting to (\d+)/;
}
$joiner->restart;
is(objection($check{$_}), '', "that value of $_ is enough") foreach sort keys %check;

# A sparse file makes the database of the sponsor larger than the disk.
my $file = $g->node('a')->data_dir . '/base/' . $g->sql('a', 'SELECT oid FROM pg_database WHERE datname = current_database()') . '/sparse';
append_to_file($file, '');
like(objection('disk_space'), qr/^WARNING\|.*Provide \d+ MB more/, 'preflight() asks for disk space') if truncate($file, 15 * 2**40);
unlink $file;
is(objection('disk_space') . objection('sponsor'), '', 'otherwise the disk and the sponsor have enough');

#
# The join is stopped at the end of its first and its last transaction.
#
my $locks = q{SELECT count(DISTINCT (relation, classid, objid)) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE backend_type = 'replp2p join'};
my $blocker = $joiner->background_psql('postgres');
$g->set('b', 'replp2p.blocker_timeout', 0);    # the blocker is idle for as long as the schema takes
$g->set('b', 'replp2p.crash_point', 'stop:join_before_commit');
$g->sql('b', "SELECT replp2p.join_group('b', '" . $g->dsn_of('b') . "', '$invite')");
$blocker->query_safe('BEGIN; LOCK replp2p.aside_tables IN SHARE MODE');
ok($g->eventually('b', q{SELECT count(*) > 0 FROM pg_locks WHERE NOT granted AND relation = 'replp2p.aside_tables'::regclass}),
	'the join has created the schema');
cmp_ok($g->sql('b', $locks), '<', $TABLES + 100, '... and needs few locks for that');
$blocker->quit;
my $worker = $g->stopped_at('b', 'join_before_commit');
cmp_ok($g->sql('b', $locks), '<', 2 * $TABLES + 200, 'in the end, it has a lock for each table and sequence');
$g->set('b', 'replp2p.crash_point', undef);
kill 'CONT', $worker;
$g->ready('b');
is($g->sql('b', q{SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND connamespace = 'public'::regnamespace}), $TABLES, 'the node has joined');

done_testing();
