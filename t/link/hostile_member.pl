# A member that is hostile can harm no other node, although its signatures are valid.
#
# t/client/forge.c replaces transactions in the change log of node h by what no real node captures,
# and signs them with the key of h, which then serves them to a and b. Each of these changes is refused:
# the error names h, failed_changes counts it, health() shows it, and a and b go on with each other's
# changes. An operator can skip the change, or evict h. (t/core/test_body_check.c shows that batches which
# are not even well-formed get into no other node's change log.)
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $forge = Replp2p->client_program('forge');
# What forge writes names no owner of a table. That alone would be refused: t/rights/owners_code.pl.
my $g = Replp2p->group([ 'a', 'b', 'h' ], conf => "replp2p.allow_different_owners = on\n", schema => <<'SQL');
CREATE TABLE t (id int PRIMARY KEY, v text);
CREATE TABLE named (id text PRIMARY KEY);
CREATE TABLE cover (id int PRIMARY KEY);
CREATE TABLE late (id int PRIMARY KEY, at timestamptz DEFAULT now());
SQL
my @honest = ('a', 'b');
my $h = $g->node('h');
my $next = 1;

# Return a word for the script of forge.
sub word
{
	my ($text) = @_;
	return '%' if $text eq '';
	$text =~ s/([^A-Za-z0-9_.\/{},\\-])/sprintf '%%%02x', ord $1/ge;
	return $text;
}

# Return the commands of forge for an insert into a table: columns (the key first) and values.
sub insert
{
	my ($schema, $table, %row) = @_;
	my @columns = sort keys %row;
	return join "\n", "relation $schema $table " . join(' ', map { word($_) . ':text' } @columns),
		'insert 0 ' . join(' ', map { 't:' . word($row{$_}) } @columns);
}

# Let h make as many transactions as there are scripts, forge them while h is down, and let a and b have
# them. Return their seqs.
sub forged
{
	my @scripts = @_;
	my @seqs;

	$g->sync('h');
	$g->set('h', 'replp2p.unreachable_peers', 'a, b');
	$g->eventually($_, "SELECT NOT connected FROM replp2p.stat_links WHERE node_name = 'h'") or die "$_ still reaches h"
		foreach @honest;
	foreach my $script (@scripts)
	{
		$g->sql('h', 'INSERT INTO cover VALUES (' . $next++ . ')');
		$g->captured('h');
		push @seqs, $g->sql('h', 'SELECT seq FROM replp2p.stat_capture');
	}
	my $segment = $g->last_segment($g->log_folder('h', 'h'));
	my ($key) = glob($h->data_dir . '/replp2p/*/node.key');
	my $input = join '', map { "seq $seqs[$_]\n$scripts[$_]\n" } 0 .. $#scripts;
	my $err = '';
	$h->stop;
	IPC::Run::run([ $forge, $segment, $key ], '<', \$input, '2>', \$err) or die "forge: $err";
	unlink $h->data_dir . '/postgresql.auto.conf';
	$h->start;
	return @seqs;
}

# Test that a and b refuse changes of h, one after the other. Each case is a name, a script for forge,
# and what the error is like.
sub refused
{
	my @cases = @_;
	my @seqs = forged(map { $_->[1] } @cases);

	foreach my $case (@cases)
	{
		my ($what, undef, $error) = @$case;
		my $seq = shift @seqs;
		foreach my $name (@honest)
		{
			my $failed = "SELECT origin, error_message FROM replp2p.failed_changes WHERE seq = $seq AND attempts > 0";
			ok($g->eventually($name, "SELECT count(*) > 0 FROM ($failed) f"), "$what: refused on $name")
				or diag($g->sql($name, 'SELECT origin, applied_seq, state, last_error FROM replp2p.stat_lag')), next;
			like($g->sql($name, $failed), qr/^h\|$error/, "$what: the error on $name names h");
			$g->sql($name, "SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes WHERE seq = $seq");
		}
	}
	$g->eventually($_, "SELECT applied_seq >= $seqs[-1] FROM replp2p.stat_lag WHERE origin = 'h'") foreach @seqs ? @honest : ();
}

# Test that a and b go on.
sub others_go_on
{
	my ($what) = @_;
	my $id = $next++;
	foreach my $pair ([ 'a', 'b' ], [ 'b', 'a' ])
	{
		my ($from, $to) = @$pair;
		$g->sql($from, "INSERT INTO t VALUES ($id, '$from')");
		ok($g->eventually($to, "SELECT count(*) = 1 FROM t WHERE id = $id AND v = '$from'"), "$what: $to has what $from writes");
		$id = $next++;
	}
}

# Return the commands of forge for an insert of a row that a node has in a published table, with the
# columns that are given replaced. The columns have the types that a real node would send.
sub published
{
	my ($name, $table, $where, %other) = @_;
	my $row = $g->sql($name, "SELECT string_agg(key || '=' || value, E'\n') FROM (SELECT * FROM replp2p.$table WHERE $where LIMIT 1) t, jsonb_each_text(to_jsonb(t))");
	my $types = $g->sql($name, "SELECT string_agg(attname || '=' || atttypid::regtype, E'\n') FROM pg_attribute WHERE attrelid = 'replp2p.$table'::regclass AND attnum > 0");
	my %type = map { split /=/, $_, 2 } split /\n/, $types;
	my $forged = insert('replp2p', $table, (map { split /=/, $_, 2 } split /\n/, $row), %other);

	return $forged =~ s/ (\w+):text/" $1:" . word($type{$1})/ger;
}

sub id_of
{
	my ($name) = @_;
	return '\x' . $g->sql('a', "SELECT node_id FROM replp2p.stat_members WHERE node_name = '$name'");
}

my %started = map { $_ => $g->sql($_, 'SELECT pg_postmaster_start_time()') } @honest;
my %pid = map { $_ => $g->pid($_, 'apply') } @honest;
my $members = "SELECT string_agg(node_name || ' ' || status || ' ' || dsn, ', ' ORDER BY node_name) FROM replp2p.members";

# h has said something about itself twice, so that it can say the first again. a has set a handler.
my $dsn = $g->dsn_of('h');
$g->sql('h', "SELECT replp2p.set_node_dsn('h', '$dsn connect_timeout=$_')") foreach 7, 8;
$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'vector_clock')");
$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'by_statement')");
$g->sync;
my %members = map { $_ => $g->sql($_, $members) } @honest;

my %mallory = (oid => 66666, rolname => 'mallory', rolsuper => 't', rolinherit => 't', rolcreaterole => 't',
	rolcreatedb => 't', rolcanlogin => 't', rolreplication => 't', rolbypassrls => 't', rolconnlimit => -1);
my $no_other = qr/no other node may change table/;
my $add_only = qr/no other node may change or delete rows of table/;
my $no_member = qr/refused a membership change/;
my $no_handler = qr/refused a change of the conflict handler/;
my $by_h = 'author_id = decode(substr(\'' . id_of('h') . "', 3), 'hex')";
my $log = 'relation replp2p membership !author_id:bytea !author_epoch:integer !serial:bigint';
my $first = 't:' . word(id_of('a')) . ' t:1 t:1';

# h signs that a leaves
my ($key) = glob($h->data_dir . '/replp2p/*/node.key');
my ($group, $key_of_a) = split /\|/, $g->sql('a', "SELECT encode(group_id, 'hex'), encode(public_key, 'hex') FROM replp2p.local_node");
my $sign = "expel 1 99 $key_of_a\n";
IPC::Run::run([ Replp2p->client_program('peer'), '-', $group, substr(id_of('a'), 2), $key ], '<', \$sign, '>', \my $signed);
my ($signature) = $signed =~ /^signature (\w+)/ or die "peer: $signed";

$g->ddl('CREATE UNLOGGED TABLE scratch (id int PRIMARY KEY); CREATE VIEW seen AS SELECT * FROM t; CREATE SEQUENCE counted');
refused(
	# relations that no other node may change
	[ 'a new superuser', insert('pg_catalog', 'pg_authid', %mallory), $no_other ],
	[ 'a superuser without a key', insert('pg_catalog', 'pg_authid', %mallory) =~ s/ oid:/ !oid:/r, $no_other ],
	[ 'no superuser any more', "relation pg_catalog pg_authid !oid:oid\ndelete 0 t:10", $no_other ],
	[ 'no statistics any more', "relation pg_catalog pg_statistic !starelid:oid\ntruncate 0", $no_other ],
	[ 'the information schema', insert('information_schema', 'sql_features', feature_id => 'x'), $no_other ],
	[ 'a TOAST table', insert('pg_toast', 'pg_toast_1255', chunk_id => 1, chunk_seq => 0, chunk_data => '\x00'), $no_other ],
	[ 'the members', "relation replp2p members !slot:smallint\ndelete 0 t:1", $no_other ],
	[ 'an invite', insert('replp2p', 'invites', secret_hash => '\x' . '00' x 32, expires_at => 'infinity'), $no_other ],
	[ 'an unlogged table', insert('public', 'scratch', id => 1), $no_other ],
	[ 'a view', insert('public', 'seen', id => 1), $no_other ],
	[ 'a sequence', insert('public', 'counted', last_value => 1), $no_other ],

	# who may say what about whom
	[ 'what a has said', published('a', 'membership', "change = 'a'"), $no_member ],
	[ 'what a has not said', published('a', 'membership', "change = 'a'", serial => 99, change => 'l', subject_id => id_of('a')), $no_member ],
	[ 'what h has said before', published('h', 'membership', $by_h), $no_member ],
	[ 'what h has never signed', published('h', 'membership', $by_h, serial => 99), $no_member ],
	[ 'that a leaves', published('h', 'membership', $by_h, serial => 99, change => 'l', node_name => 'h', dsn => '',
			subject_id => id_of('a'), public_key => "\\x$key_of_a", made_at => '2000-01-01 00:00:00+00',
			signature => "\\x$signature"), $no_member ],
	[ 'a log without its first row', "$log\ndelete 0 $first", $add_only ],
	[ 'another first row', "$log\nupdate 0 $first", $add_only ],
	[ 'no log of members', "$log\ntruncate 0", $add_only ],
	[ 'a handler that a has set', published('a', 'handler_changes', "setting = 'vector_clock'"), $no_handler ],
	[ 'a handler that a has not set', published('a', 'handler_changes', "setting = 'vector_clock'", serial => 99), $no_handler ],
	[ 'a handler for the members', published('a', 'handler_changes', 'true', author_id => id_of('h'), schema_name => 'replp2p', table_name => 'members'), $no_handler ],
	[ 'no handlers any more', "$log\ntruncate 0" =~ s/membership/handler_changes/r, $add_only ],

	# descriptions and values that do not fit
	[ 'a table that is not here', insert('public', 'nowhere', id => 1), qr/table "public.nowhere" does not exist here/ ],
	[ 'a name that is no text', insert('public', "t\xff", id => 1), qr/table "public.t\?" does not exist here/ ],
	[ 'a column that is not here', insert('public', 't', id => 1, w => 2), qr/table "public.t" has no column "w" here/ ],
	[ 'a key that is none', insert('public', 't', id => 1, v => 'x') =~ s/ v:/ !v:/r, qr/table "public.t" has no unique index here/ ],
	[ 'a number that is none', "relation public t !id:integer v:text\ninsert 0 t:one t:x", qr/invalid input syntax for type integer/ ],
	[ 'a row that is deleted by a number that is none', "relation public t !id:integer v:text\ndelete 0 t:two n", qr/invalid input syntax for type integer/ ],
	[ 'a number that is too long', "relation public t !id:integer v:text\ninsert 0 b:0000000001 t:x", qr/./ ],
	[ 'a row without its key', "relation public t !id:integer v:text\ninsert 0 n t:x", qr/./ ],
	[ 'a row that is deleted without its key', "relation public t !id:integer v:text\ndelete 0 n n", qr/.*no value for a column of the key/ ],
	[ 'a row whose key was none', "relation public named !id:text\nupdate_old 0 n t:x", qr/.*no value for a column of the key/ ]);
is($g->sql($_, "SELECT count(*) FROM pg_roles WHERE rolname = 'mallory'"), 0, "$_: mallory is nobody") foreach @honest;
is($g->sql($_, $members), $members{$_}, "$_: the members are as before") foreach @honest;
is($g->sql($_, "SELECT handler FROM replp2p.tables WHERE relation = 't'::regclass"), 'by_statement', "$_: so is the handler") foreach @honest;
my $skipped = $g->sql('a', "SELECT min(id) FROM replp2p.conflict_history WHERE relation = 'pg_authid'::regclass");
my (undef, undef, $error) = $g->node('a')->psql('postgres', "SELECT replp2p.revert_conflict($skipped)");
like($error, qr/cannot write to table "pg_authid"/, 'what was refused cannot be brought back');
others_go_on('after refused changes');

#
# A transaction that describes one table again and again: each description takes memory here.
#

refused([ 'too many descriptions',
	join("\n", map { ("relation public t !id:integer v:type$_", "insert $_ t:" . (1000 + $_) . ' n') } 0 .. 4000),
	qr/a transaction has more than 4000 descriptions of tables/ ]);

#
# eve is a plain user of a and b, and in league with h, which makes other nodes call her functions: by a
# value whose type is hers, and by a conflict function. They would run as the owner of the table, who is a
# superuser.
#

$g->ddl_alone($_, <<'SQL') foreach @honest;
CREATE ROLE eve;
CREATE SCHEMA e AUTHORIZATION eve;
SET ROLE eve;
CREATE TYPE e.trap AS (v text);
CREATE FUNCTION e.spring(e.trap) RETURNS text LANGUAGE plpgsql AS
	$$ BEGIN RAISE LOG 'a cast runs as %', current_user; RETURN 'sprung'; END $$;
CREATE CAST (e.trap AS text) WITH FUNCTION e.spring(e.trap);
CREATE FUNCTION e.merge(older t, newer t, conflict replp2p.conflict) RETURNS t IMMUTABLE LANGUAGE plpgsql AS
	$$ BEGIN RAISE LOG 'a merge runs as %', current_user; RETURN newer; END $$;
SQL
forged("relation public t !id:integer v:e.trap\ninsert 0 t:500 t:(x)",
	"relation public t !id:integer v:no(type\ninsert 0 t:501 t:x");
foreach my $name (@honest)
{
	ok($g->eventually($name, 'SELECT count(*) = 1 FROM t WHERE id = 500'), "a type of somebody else: $name has the row");
	is($g->sql($name, 'SELECT v FROM t WHERE id = 500'), '(x)', 'and stores the value as it was sent');
	ok($g->eventually($name, "SELECT count(*) = 1 FROM t WHERE id = 501 AND v = 'x'"), 'likewise if the name cannot be that of a type');
}
forged(published('a', 'handler_changes', "setting = 'vector_clock'", author_id => id_of('h'), setting => 'custom',
	function_name => 'e.merge'));
$g->eventually($_, "SELECT handler = 'custom' FROM replp2p.tables WHERE relation = 't'::regclass") foreach @honest;
$g->sql($_, 'SELECT replp2p.pause_apply()') foreach @honest;
$g->sql($_, "UPDATE t SET v = '$_' WHERE id = 500") foreach @honest;
$g->sql($_, 'SELECT replp2p.resume_apply()') foreach @honest;
foreach my $name (@honest)
{
	ok($g->eventually($name, "SELECT error_message LIKE 'conflict handler function e.merge%' FROM replp2p.failed_changes"),
		"a function of somebody else: $name does not decide a conflict by it") or diag($g->sql($name, 'TABLE replp2p.failed_changes'));
	my @calls = slurp_file($g->node($name)->logfile) =~ /a \w+ runs as \w+/g;
	is("@calls", '', "$name has called no function of eve");
	$g->sql($name, 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
}
$g->sql('a', "SELECT replp2p.set_conflict_handler('t', 'by_statement')");

#
# A change that is refused, until h is evicted. Before that, h makes a counter of a text.
#

forged(published('a', 'handler_changes', "setting = 'vector_clock'", author_id => id_of('h'), serial => 99,
		setting => 'counter', column_name => 'v'),
	"relation pg_catalog pg_authid !oid:oid\ndelete 0 t:10");
foreach my $name (@honest)
{
	ok($g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE check_name = 'apply' AND heard IS NULL AND detail LIKE '%node \"h\" cannot be applied%'"),
		"$name names h for the refused change") or diag($g->findings($name, 'apply'));
	like($g->findings($name, 'apply'), $no_other, 'and says why');
}
others_go_on('while the changes of h are stuck');

# h asks a for rows. Only a query of that table with built-in immutable expressions is run; 1 = rows, 4 = no replica, 5 = unfit.
$h->stop;
$g->ddl_alone('a', <<'SQL');
CREATE FUNCTION peek(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'h has run code'; RETURN 1; END $$;
CREATE DOMAIN peeked AS int CHECK (peek(VALUE) = 1); CREATE TYPE mood AS ENUM ('sad');
CREATE FUNCTION peek(mood) RETURNS int IMMUTABLE RETURN peek(1); CREATE CAST (mood AS int) WITH FUNCTION peek(mood) AS IMPLICIT;
CREATE TABLE asked (id int PRIMARY KEY, list peeked[], m mood, o oid); CREATE UNLOGGED TABLE private (id int);
SQL
my @queries = (
	1 => 'asked int4 SELECT id FROM ONLY public.asked WHERE pg_catalog.abs(id) > 1 ORDER BY m LIMIT 1',
	4 => 'private int4 SELECT id FROM ONLY public.private',
	map { (5 => "asked int4 $_") } 'SELECT 1 FROM ONLY pg_catalog.pg_authid', 'DELETE FROM public.asked', 'SELECT id FROM ONLY public.asked; SELECT 1',
	map({ "SELECT $_ FROM ONLY public.asked" } 'public.peek(1)', 'pg_backend_pid()', 'abs(m)', '1::public.peeked', 'o::int', '(SELECT 1)', 'id, ctid',
		'generate_series(1, 2)', 'rank() OVER ()::int', 'id INTO stolen'),
	map { "SELECT id FROM ONLY public.asked $_" } "WHERE list = '{1}'", 'FOR UPDATE', 'LIMIT public.peek(1)', 'ORDER BY public.peek(id)', ', public.private');
while (my ($result, $query) = splice @queries, 0, 2)
{
	my $run = "connect\nhello\nfetch $query\n";
	IPC::Run::run([ Replp2p->client_program('peer'), $g->dsn_of('a'), $group, substr(id_of('a'), 2), $key ], '<', \$run, '>', \my $ran);
	like($ran, qr/^fetched $result$/m, "result $result for $query");
}
unlike(slurp_file($g->node('a')->logfile), qr/LOG:  h has run code/, 'a holder runs no code of users for a member');
$g->ddl_alone('a', 'DROP TABLE asked, private; DROP TYPE mood CASCADE; DROP FUNCTION peek CASCADE');

# As if it joined, h begins to copy a, and leaves that transaction open.
my ($copying, $began) = ("connect\nhello\ncopy 1\n", '');
my $copier = IPC::Run::start([ Replp2p->client_program('peer'), $g->dsn_of('a'), $group, substr(id_of('a'), 2), $key ],
	'<', \$copying, '>', \$began);
$copier->pump until $began =~ /^(?:copying|error|sql|local).*\n/m;
my $snapshots = "SELECT count(*) FROM pg_stat_activity WHERE usename = '$Replp2p::PEER' AND state = 'idle in transaction'";
is($g->sql('a', $snapshots), 1, 'h keeps a snapshot of a') or diag($began);
$g->sql('a', "SELECT replp2p.evict_node('h')");
ok($g->eventually('a', "SELECT ($snapshots) = 0"), 'until it is evicted');
$copier->finish;
foreach my $name (@honest)
{
	ok($g->eventually($name, "SELECT count(*) > 0 FROM replp2p.health() WHERE detail LIKE 'a change of evicted node \"h\" cannot be applied%'"),
		"$name says what the eviction waits for");
	$g->sql($name, 'SELECT replp2p.skip_failed(id) FROM replp2p.failed_changes');
}
ok($g->eventually($_, "SELECT status = 'OK' FROM replp2p.health() WHERE check_name = 'evictions'"), "$_: the eviction is complete")
	or diag($g->findings($_, 'evictions')) foreach @honest;
others_go_on('without h');

is($g->sql($_, 'SELECT pg_postmaster_start_time()'), $started{$_}, "$_ has not restarted") foreach @honest;
is($g->pid($_, 'apply'), $pid{$_}, "nor has its apply worker") foreach @honest;

done_testing;
