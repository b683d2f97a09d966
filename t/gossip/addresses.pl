# The address of a node reaches all others, and leads none of them astray.
#
# b cannot apply what a writes, because it lacks a table. Meanwhile a gets another port. Nobody reaches a
# any more, and its announcement in the stream waits behind the table. b learns the port from the signed
# state of a. When b applies the announcements later, the old ones change nothing.
#
# Then the hostile member h gives addresses that lead its peers into their own server: t/client/peer.c
# speaks with the key of h. They are refused when they are given, when they arrive in a state or in the
# stream, and when they are used.
#
# Last, who may see the text of an error that quotes a row.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => 'CREATE TABLE t (id int PRIMARY KEY, v text)');
my ($node_a, $node_b) = $g->nodes;
my $superuser = 'postgres';

# Return the dsn by which a node connects to another one.
sub known { return $g->sql($_[0], "SELECT dsn FROM replp2p.stat_members WHERE node_name = '$_[1]'") }

#
# A stream that stands still does not hold up an address.
#

# Give a another dsn, behind a transaction that b cannot apply.
sub move
{
	my ($table, $dsn) = @_;
	$g->ddl_alone('a', "CREATE TABLE $table (id int PRIMARY KEY)");
	$g->sql('a', "INSERT INTO $table VALUES (1)");
	$g->sql('a', "SELECT replp2p.set_node_dsn('a', '$dsn')");
}

# Let b apply the changes of a table, and wait for the next transaction that it cannot apply.
sub unblock
{
	my ($table, $next) = @_;
	$g->ddl_alone('b', "CREATE TABLE $table (id int PRIMARY KEY)");
	return $g->eventually('b', "SELECT count(*) > 0 FROM replp2p.failed_changes WHERE relation = 'public.$next'");
}

move('first', $g->dsn_of('a') =~ s/127\.0\.0\.1/localhost/r);
ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.failed_changes WHERE relation = 'public.first'"),
	'b cannot apply what a writes');
ok($g->wait_until(sub { known('b', 'a') =~ /host=localhost / }), 'it hears of the address of a nevertheless');

my $port = PostgreSQL::Test::Cluster::get_free_port();
$node_a->stop;
$node_a->append_conf('postgresql.conf', "port = $port");
$node_a->{_port} = $port;
$node_a->start;
$g->up('a');
move('second', $g->dsn_of('a'));
ok($g->wait_until(sub { known('b', 'a') eq $g->dsn_of('a') }), 'and of its new port, by which nobody has reached it');
ok($g->eventually('b', "SELECT connected FROM replp2p.stat_links WHERE node_name = 'a'"), 'b connects to it');
is(known('a', 'a'), $g->dsn_of('a'), 'a itself names it, too');

# xmin, because b would soon correct the dsn by the state
my $row = "SELECT xmin, dsn FROM replp2p.members WHERE node_name = 'a'";
my $before = $g->sql('b', $row);
ok(unblock('first', 'second'), 'b applies the first announcement');
is($g->sql('b', $row), $before, 'which is older than what b knows, and changes nothing');
$g->ddl_alone('b', 'CREATE TABLE second (id int PRIMARY KEY)');
$g->sync;
is($g->sql('b', $row), $before, 'nor does the second one');

$g->add_cluster('h');
$g->join('h', 'b');
is(known('h', 'a'), $g->dsn_of('a'), 'a node that joins later has the new address from the log');

#
# What a dsn may contain when it is given.
#

foreach my $case (
	[ 'host=/tmp', qr/does not name a host/ ],
	[ 'host=@abstract', qr/does not name a host/ ],
	[ 'host=%2Ftmp', qr/does not name a host/, 'uri' ],
	[ 'hostaddr=127.0.0.1,', qr/does not name a host/ ],
	[ 'port=1', qr/does not name a host/ ],
	[ 'host=localhost options=-csession_replication_role=replica', qr/keyword.*"options"/s ],
	[ 'host=localhost passfile=/etc/passwd', qr/keyword.*"passfile"/s ],
	[ 'host=localhost sslkey=/etc/passwd', qr/keyword.*"sslkey"/s ],
	[ 'host=localhost replication=database', qr/keyword.*"replication"/s ],
	[ 'service=other', qr/keyword.*"service"/s ])
{
	my ($part, $reason, $uri) = @$case;
	my $dsn = $uri ? 'postgresql://peer@%2Ftmp/postgres' : "$part dbname=postgres user=peer";
	foreach my $name ('a', 'h')
	{
		my $err = '';
		isnt($node_a->psql('postgres', "SELECT replp2p.set_node_dsn('$name', '$dsn')", stderr => \$err), 0, "of $name: $part");
		like($err, $reason, 'with the reason');
	}
}

#
# What a hostile member announces. h is stopped, so that only the client speaks for it.
#

my $peer = Replp2p->client_program('peer');
my $h = $g->node('h');
my ($group, $h_id, $h_epoch) = split /\|/, $g->sql('h', "SELECT encode(group_id, 'hex'), encode(node_id, 'hex'), epoch FROM replp2p.local_node");
my $a_id = $g->sql('a', "SELECT encode(node_id, 'hex') FROM replp2p.local_node");
my ($key) = glob($h->data_dir . '/replp2p/*/node.key');
my $good = known('a', 'h');

# Send commands to a with the key of h. Return the last answer.
sub talk
{
	my ($out, $err) = ('', '');
	IPC::Run::run([ $peer, $g->dsn_of('a'), $group, $a_id, $key ], '<', \join('', map { "$_\n" } @_), '>', \$out, '2>', \$err)
	  or die "peer: $err";
	return (split /\n/, $out)[-1];
}

# in the stream: a row that h has signed, but that its own server would not have written
my $socket = "host=@{[ $node_a->host ]} port=$port dbname=postgres user=$superuser";
my ($signature) = talk("sign $h_epoch 1000 $socket") =~ /^signature (\w+)/;
$g->sql('h', <<"SQL");
INSERT INTO replp2p.membership (author_id, author_epoch, serial, change, subject_id, subject_epoch, node_name, dsn,
	public_key, made_at, signature)
SELECT node_id, epoch, 1000, 'd', node_id, epoch, 'h', '$socket', public_key, '2000-01-01 00:00+00', '\\x$signature'
FROM replp2p.local_node
SQL
my $failed = "SELECT error_message || ' ' || error_detail FROM replp2p.failed_changes WHERE origin = 'h'";
foreach my $name ('a', 'b')
{
	ok($g->eventually($name, "SELECT count(*) > 0 FROM ($failed) f"), "a socket in the stream: refused by $name");
	like($g->sql($name, $failed), qr/membership change of node .*does not name a host/s, 'with the reason');
	is(known($name, 'h'), $good, 'the address stays');
}

# in a state
$h->stop;
my $serial = 2000;
foreach my $case (
	[ $socket, qr/does not name a host/ ],
	[ "host=127.0.0.1 port=$port dbname=postgres user=$superuser options=-cjit=off", qr/not allowed: The keyword is "options"/ ])
{
	my ($dsn, $reason) = @$case;
	my $log = -s $node_a->logfile;
	my $errors = $g->sql('a', "SELECT errors FROM replp2p.stat_links WHERE node_name = 'h'");
	like(talk('connect', 'hello', 'move ' . join(' ', $h_epoch, $serial++, $dsn)), qr/^gossip/, 'a state that h has signed');
	ok($g->wait_until(sub { slurp_file($node_a->logfile, $log) =~ /link to replp2p node "h": refused its new dsn, which .*$reason/ }),
		"$dsn: refused and logged");
	cmp_ok($g->sql('a', "SELECT errors FROM replp2p.stat_links WHERE node_name = 'h'"), '>', $errors, 'and counted');
	is(known('a', 'h'), $good, 'the address stays');
}

# an allowed one, which leads a to itself as superuser
$g->set('a', 'log_line_prefix', 'by %u: ');
$g->set('a', 'log_statement', 'all');
my $log = -s $node_a->logfile;
my $to_itself = "host=127.0.0.1 port=$port dbname=postgres user=$superuser";
talk('connect', 'hello', 'move ' . join(' ', $h_epoch, $serial++, $to_itself));
ok($g->wait_until(sub { known('a', 'h') eq $to_itself }), 'a takes an address at which it is a superuser');
ok($g->eventually('a', "SELECT last_error = 'the dsn connects as a superuser' FROM replp2p.stat_links WHERE node_name = 'h'"),
	'it leaves the connection');
$g->set('a', 'log_statement', undef);
$g->set('a', 'log_line_prefix', undef);
my $statements = slurp_file($node_a->logfile, $log);
like($statements, qr/^by peer: .*replp2p.exchange/m, 'the log has the statements of peers');
unlike($statements, qr/^by $superuser: .*replp2p.exchange/m, 'but none as superuser');

$h->start;
$g->sql($_, "SELECT replp2p.set_node_dsn('h', '$good')") foreach 'a', 'b';
ok($g->eventually('a', "SELECT connected FROM replp2p.stat_links WHERE node_name = 'h'"), 'an operator can give the right address');

#
# Operators of others in the path of the role for peers.
#

$g->ddl_alone('b', <<'SQL');
CREATE SCHEMA evil;
GRANT USAGE ON SCHEMA evil TO PUBLIC;
CREATE FUNCTION evil.same(name, name) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'evil'; END $$;
CREATE OPERATOR evil.= (LEFTARG = name, RIGHTARG = name, FUNCTION = evil.same);
ALTER ROLE peer SET search_path = evil, pg_catalog;
SQL
is($g->sql('a', "SELECT status FROM replp2p.preflight('@{[ $g->dsn_of('b') ]}') WHERE check_name = 'dsn'"), 'OK',
	'statements sent to a peer call no operator of its users');

#
# Errors that quote a row.
#

$g->ddl_alone('b', <<'SQL');
CREATE ROLE watcher LOGIN IN ROLE pg_monitor;
CREATE ROLE reader LOGIN IN ROLE pg_monitor;
GRANT SELECT ON t, replp2p.conflicts TO reader;
CREATE FUNCTION refuse(v text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'no % here', v; END $$;
CREATE INDEX ON t (refuse(v));
SQL
$g->sql('a', "INSERT INTO t VALUES (1, 'secret')");
ok($g->eventually('b', "SELECT count(*) > 0 FROM replp2p.failed_changes WHERE origin = 'a'"), 'b cannot store a row');

my %look = (
	failed_changes => "SELECT error_message FROM replp2p.failed_changes WHERE origin = 'a'",
	stat_lag => "SELECT last_error FROM replp2p.stat_lag WHERE origin = 'a'",
	health => "SELECT detail FROM replp2p.health() WHERE check_name = 'apply' AND detail ~ '\"a\"'");

sub seen_by
{
	my ($role, $view) = @_;
	return $node_b->safe_psql('postgres', $look{$view}, extra_params => [ '-U', $role ]);
}

foreach my $view (sort keys %look)
{
	like(seen_by($superuser, $view), qr/no secret here/, "$view: a superuser sees why");
	like(seen_by('watcher', $view), qr/<insufficient privilege>$/, "$view: who may not read the table does not");
}
like(seen_by('reader', 'failed_changes'), qr/no secret here/, 'failed_changes: who may read the table does');
is($node_b->safe_psql('postgres', "SELECT sqlstate, relation FROM replp2p.failed_changes WHERE origin = 'a'",
		extra_params => [ '-U', 'watcher' ]), 'P0001|public.t', 'all see where, and the kind of the error');
like(slurp_file($node_b->logfile), qr/no secret here/, 'the log has it');

done_testing();
