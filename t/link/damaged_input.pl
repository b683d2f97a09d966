# Damaged input causes an error, but no crash, no failed assertion and no internal error, and the
# node goes on afterwards. These are the parsers that need a server; contrib/fuzz has the others.
#
#   - b and c reach a through t/client/garble.c, which damages requests and answers: of FETCH, of
#     COMPARE, and the lists of a join.
#   - a sends rows of replp2p.schema_log and labels that no command has written.
#   - The descriptions of type changes and the images of rows are damaged where they are stored. A
#     join copies both from another node as they are.
#
# Each part has some inputs that were chosen by hand, or many at random. SEED repeats the choices,
# though not the ids and times in the messages. RP_ROUNDS multiplies their number.
use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

may_end(qr/^(?:repair|copier): (?!signal|exit code)/);    # with an error, whose text depends on the damage

my $seed = $ENV{SEED} // int(rand(2**31));
my $rounds = $ENV{RP_ROUNDS} // 1;
Replp2p::seed($seed);
srand $seed;

# Kinds of messages: src/core/p2p_message.h
my ($COPY, $COMPARE, $FETCH) = (9, 13, 17);

my $g = Replp2p->group([]);
$g->add_cluster($_, conf => "log_line_prefix = '%m [%p] %b %e '\n") foreach 'a', 'b', 'c';
my $superuser = $g->sql('a', 'SELECT current_user');
my $order = "$PostgreSQL::Test::Utils::tmp_check/order";
my %checked = map { $_ => 0 } 'a', 'b', 'c';
my $next = 0;

# Tell the proxy what to damage; nothing without arguments.
sub garble
{
	append_to_file("$order.new", @_ ? "@_ " . int(rand(2**31)) : '');
	rename("$order.new", $order) or die "$order: $!";
}

sub garbled { return -s "$order.done" // 0 }
sub pick { return $_[ rand @_ ] }
sub literal { return defined $_[0] ? "'" . $_[0] =~ s/'/''/gr . "'" : 'NULL' }

# Return a list of texts as the text of an array.
sub array_of
{
	return '{' . join(',', map { defined ? '"' . s/(["\\])/\\$1/gr . '"' : 'NULL' } @_) . '}';
}

my @odd = ('', '-1', '0', '2', '2147483647', '99999999999999999999', '(', '"', '\\', '{', 'a.b.c.d');

# Return a text in which a word or a sign is missing, repeated or replaced.
sub damaged_text
{
	my @words = $_[0] =~ /\w+|\W/g;
	my $at = int rand @words;

	splice @words, $at, 1, @{ pick([], [ ($words[$at]) x 2 ], [ pick(@words) ], [ pick(@odd) ]) };
	return join '', @words;
}

# The same for a list, whose elements can also become null.
sub damaged_list
{
	my @list = @_;
	my $at = int rand @list;

	splice @list, $at, 1, @{ pick([], [undef], [ pick(@list) ], [ pick(@odd) ],
			[ damaged_text($list[$at] || 'x') ], [ $list[$at], pick(@odd) ]) };
	return @list;
}

# Run statements on b, one after the other. Test that at least one has an error like this.
sub some_refused
{
	my ($what, $error, @statements) = @_;
	my $out = $g->sql_as($superuser, 'b', join ";\n", @statements, "SELECT 'the end'");

	like($out, qr/^the end$/m, "$what: the session survives") or BAIL_OUT(substr $out, -2000);
	like($out, $error, "$what: there is a clear error");
}

# Let b skip what it cannot apply of the transactions of a. Return the errors.
sub all_skipped
{
	my $seq = $g->seq('a');
	my $failed = q{replp2p.schema_changes WHERE state = 'failed'};

	return $g->sql('b', <<"SQL");
SET statement_timeout = '${PostgreSQL::Test::Utils::timeout_default} s';
SET client_min_messages = warning;
CREATE TEMP TABLE errors (message text);
DO \$\$ BEGIN
	WHILE (SELECT applied_seq < $seq FROM replp2p.stat_lag WHERE origin = 'a') OR
		EXISTS (SELECT FROM $failed) LOOP
		BEGIN
			INSERT INTO errors SELECT error_message FROM replp2p.failed_changes, replp2p.skip_failed(id);
			INSERT INTO errors SELECT error FROM (SELECT * FROM $failed) f, replp2p.skip_failed(id);
		EXCEPTION WHEN OTHERS THEN
			IF SQLERRM !~ 'there is no' THEN RAISE; END IF;	-- it was skipped in the meantime
		END;
		COMMIT;
		PERFORM pg_sleep(0.005);
	END LOOP;
END \$\$;
SELECT DISTINCT * FROM errors
SQL
}

# Test what the servers have logged since the last call, and that a and b still replicate.
sub goes_on
{
	my ($what) = @_;

	garble();
	foreach my $name (sort keys %checked)
	{
		my $log = slurp_file($g->node($name)->logfile, $checked{$name});

		$checked{$name} += length $log;
		is(join("\n", $log =~ /^(.*(?:TRAP:|terminated by signal|PANIC:| XX000 [A-Z]+:).*)/mg), '',
			"$what: no crash and no internal error on $name");
	}
	$g->sql($_, 'INSERT INTO alive VALUES (' . ++$next . ')') foreach 'a', 'b';
	ok($g->eventually($_, "SELECT count(*) = $next FROM alive"), "$what: $_ goes on")
	  foreach 'a', 'b';
}

garble();
my $port = '';
my $proxy = IPC::Run::start([ Replp2p->client_program('garble'), $g->node('a')->port,
		$g->node('a')->data_dir . '/replp2p/*/node.key',
		$g->node('b')->data_dir =~ s/_b_data/_[bc]_data/r . '/replp2p/*/node.key', $order ],
	'<', \undef, '>', \$port);
$proxy->pump until $port =~ s/\n//;

$g->sql('a', <<"SQL");
CREATE ROLE alice;
GRANT CREATE ON SCHEMA public TO alice;
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TYPE pair AS (n positive, m mood);
CREATE TABLE alive (id int PRIMARY KEY);
CREATE TABLE placed (id int, k text, n numeric, at timestamptz, ns positive[], p pair, ps pair[],
	j jsonb, PRIMARY KEY (id, k));
INSERT INTO placed SELECT i, 'k', 1.5 * i, now(), '[2:3][1:1]={{1},{2}}', '(1,sad)', '{"(2,)",NULL}',
	'[1]' FROM generate_series(1, 3) i;
ANALYZE placed;
CREATE TABLE compared (id text PRIMARY KEY, n numeric UNIQUE, p pair);
INSERT INTO compared SELECT i, i, '(1,sad)' FROM generate_series(1, 3) i;
CREATE TABLE counted (id serial PRIMARY KEY, n int NOT NULL);
CREATE TABLE heir (PRIMARY KEY (id)) INHERITS (counted);
SELECT replp2p.create_group('a', '@{[ $g->dsn_of('a') =~ s/port=\d+/port=$port/r ]}');
SQL
$g->ready('a');
push @{ $g->{names} }, 'a';
$g->sql('a', q{SELECT replp2p.set_placement('placed', nodes => '{a}')});
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->join('b', 'a');
$g->eventually('b', 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE placed') or die 'no shell';

#
# FETCH, and values of all forms in it
#

my @queries = (
	q{SELECT * FROM placed WHERE id = 1 AND k = 'k'},
	q{SELECT ns, ps FROM placed WHERE id = 2 AND k = 'k'},
	q{SELECT p, j FROM placed WHERE k COLLATE "C" > 'a' AND n = ANY ('{1.5,3}') ORDER BY k LIMIT 2},
	q{SELECT count(*), max(at) FROM placed WHERE at < now() AND j @> '[1]'},
	'ANALYZE placed');
my $rows = $g->sql('b', $queries[0]);
foreach my $side ([ 0, 'requests' ], [ 1, 'answers' ])
{
	garble($FETCH, 0, $side->[0], 2);
	some_refused("$side->[1] of FETCH", qr/malformed value/, map { pick(@queries) } 1 .. 200 * $rounds);
	goes_on("$side->[1] of FETCH");
}
is($g->sql('b', $queries[0]), $rows, 'rows are fetched again');
Replp2p::figure('damaged messages of FETCH: ' . garbled());

#
# COMPARE
#

unlink "$order.done";
my @comparisons = map {
	(q{SELECT replp2p.exclude_table('compared')}, q{UPDATE compared SET p = NULL},
		q{SET replp2p.replicate_ddl = off; SELECT replp2p.include_table('compared')},
		(q{SELECT count(*) FROM replp2p.verify('compared')}) x 5,
		(q{SELECT replp2p.sync_table('compared', 'a')}) x 2)
} 1 .. 6 * $rounds;
foreach my $side ([ 0, 'requests' ], [ 1, 'answers' ])
{
	garble($COMPARE, 0, $side->[0], 3);
	some_refused("$side->[1] of COMPARE", qr/invalid answer|no replicated table|malformed|message refused/, @comparisons);
	goes_on("$side->[1] of COMPARE");
}
$g->sql('b', q{SELECT replp2p.sync_table('compared', 'a')});
$g->same('compared', 'the table can be repaired');
Replp2p::figure('damaged messages of COMPARE: ' . garbled());

#
# Rows of replp2p.schema_log, and labels
#

# Return SQL that sends a schema change which nobody has run. Lists are given as references.
sub line
{
	my %line = (role_name => $superuser, began_at => 'now', index_name => '', on_request => 'f',
		role_power => 2, owner_name => '', verifier => '', kind => 'o', relation_schema => 'public', relation_name => '', @_);
	my @columns = sort keys %line;

	return 'INSERT INTO replp2p.schema_log (author_id, author_epoch, xid, number, '
	  . join(', ', @columns) . ') SELECT author_id, author_epoch, txid_current(), 1, '
	  . join(', ', map { literal(ref ? array_of(@$_) : $_) } @line{@columns})
	  . " FROM replp2p.membership WHERE change = 'c';\n";
}

my %odd_fields = (
	role_name => [ '', 'none', 'pg_monitor', 'alice' ],
	began_at => [ 'infinity', '-infinity', '4713-01-01 BC' ],
	definitions => [ 'null', '1', '[]', '[{}]', '{"": 1}', '{"r": []}', '{"r:": null}', '{"s:": {}}',
		'{"r:a.b.c.d": ""}', '{"t:(": ""}', '{"f:x(": null}', '{"n:\"": null}', '{"?:x": null}' ],
	index_name => [ 'alive', '"' ],
	on_request => ['t'],
	kind => [ 's', 'r', 'l', '?' ],
	relation_name => [ 'changed', 'counted_id_seq', 'nothing' ],
	role_power => [ -1, 0, 2147483647 ],
	owner_name => [ 'none', 'alice' ],
	verifier => [ 'x', 'SCRAM-SHA-256$0:$:' ],
	command => [ '', ';', 'SELECT', 'COMMIT', 'DROP TABLE nothing; DROP TABLE alive' ]);
my $serial = 0;

# Return the fields of a valid schema change, on which no other one depends.
sub valid_line
{
	my $n = ++$serial;

	return (
		command => pick(
			"ALTER TABLE public.changed ADD c$n int DEFAULT (random() * 0)::int",
			"ALTER TABLE public.changed ADD c$n date DEFAULT now()",
			"ALTER TABLE public.changed ALTER v TYPE varchar($n) USING v || id",
			"ALTER TYPE public.mood ADD VALUE 'm$n'",
			"CREATE FUNCTION public.f$n() RETURNS int RETURN 1",
			"CREATE INDEX ON public.changed (v)",
			"ALTER SEQUENCE public.counted_id_seq RESTART $n",
			"ALTER ROLE alice PASSWORD NULL"),
		settings => [ 'search_path', 'public', 'TimeZone', 'UTC', 'DateStyle', 'ISO, MDY', 'x.y', 1 ],
		added_values => [ 'public', 'changed', "c$n", 'known', '{1}' ],
		definitions => '{"r:public.changed": "0"}');
}

# Return these fields with one of them damaged.
sub damaged_line
{
	my %line = valid_line();
	my $field = pick('command', ('settings', 'added_values') x 2, sort keys %odd_fields);

	$line{$field} = ref $line{$field} ? [ damaged_list(@{ $line{$field} }) ] :
	  $field eq 'command' && rand() < 0.7 ? damaged_text($line{command}) : pick(@{ $odd_fields{$field} });
	return %line;
}

$g->ddl('CREATE TABLE changed (id int PRIMARY KEY, v text); INSERT INTO changed VALUES (1)');
$g->sql('a', join '', map { line(damaged_line()) } 1 .. 80 * $rounds);
note(my $errors = all_skipped());
isnt($errors, '', 'some schema changes are refused');
goes_on('rows of schema_log');

my $label = $g->sql('b', q{SELECT label FROM pg_seclabel WHERE objoid = 'placed'::regclass});
foreach my $wrong ('replicas=4294967297,1, =1 a', 'replicas=1,1, =7fffffffffffffff a', 'replicas=-0,1',
	'replicas=1,1, @', 'replicas=1,1' . ', =1 a' x 2000)
{
	$g->sql('a', line(valid_line(), kind => 'l', relation_name => 'placed', owner_name => $superuser,
		command => "SECURITY LABEL FOR replp2p ON TABLE public.placed IS '$wrong'"));
	like(all_skipped(), qr/invalid security label/, 'refused: ' . substr $wrong, 0, 40);
}
# a label in the catalog that is no list is ignored
$g->sql('b', join ";\n", map {
	('BEGIN', 'UPDATE pg_seclabel SET label = ' . literal(damaged_text($label)),
		'SELECT count(*) FROM replp2p.placements', 'ROLLBACK')
} 1 .. 100 * $rounds);
goes_on('labels');

#
# Descriptions of type changes. Each has a table, into which a writes before it has seen the change.
#

my @shape = qw(reshape row 3 label sad blue array label sad blue range keep 0);
my @retype = ('TimeZone', 'UTC', '=now', 0, '', '', 'public.nest', -1, '=using', '$1::text || $2',
	'=code', '', '=input', '{id,integer}', 'text', -1);
# deep enough to overflow the stack; the server of "make check-cassert" needs minutes for such a List
my $depth = $g->sql('b', 'SHOW debug_assertions') eq 'on' ? 5000 : 100_000;
my @descriptions = (
	array_of(qw(reshape row 0 2147483647)),
	array_of('reshape', ('array') x $depth, 'keep'),
	array_of('reshape', ('row', 1) x 40, 'keep', (0) x 40),
	array_of(map { s/^\$1.*/1) UNION SELECT (2/r } @retype),
	array_of(map { s/^=input/=source/r =~ s/^\{id,/{integer,1000000000,/r } @retype),
	array_of(map { s/^=input/=source/r =~ s/^\{id,/{integer,5,/r } @retype),
	array_of(map { s/^\{id,/{{/r } @retype),
	map { array_of(grep { defined } damaged_list(@{ pick(\@shape, \@retype) })) } 1 .. 40 * $rounds);
my @late = map { "late$_" } 0 .. $#descriptions;
$g->ddl("CREATE TYPE feeling AS ENUM ('sad', '=input'); CREATE TYPE nest AS (f feeling, fs feeling[], r int4range);"
	  . join '', map { "CREATE TABLE $_ (id int PRIMARY KEY, v nest, w feeling, x int);" } @late, 'whole');
$g->sql_all('SELECT replp2p.pause_apply()');
$g->sql('a', join '', map { qq{INSERT INTO $_ VALUES (1, '(sad,"{sad,NULL}","[1,2)")', '=input', 1);} } @late, 'whole');
$g->sql('b', join '', 'SET replp2p.ddl_lock = force; BEGIN;', (map { "ALTER TABLE $_ ALTER x TYPE text USING x + id;" } @late, 'whole'),
	"ALTER TYPE feeling RENAME VALUE '=input' TO 'blue'; COMMIT");
$g->sql('b', join '', map {
	'UPDATE replp2p.table_changes SET value = ' . literal($descriptions[$_])
	  . " WHERE relation = 'late$_'::regclass AND column_name = 'v' AND change = 't';"
} 0 .. $#descriptions);
like($g->sql_as($superuser, 'b', "UPDATE replp2p.table_changes SET value = $_ WHERE change = 't'"),
	qr/violates check constraint|malformed array/, "a description cannot be $_")
  foreach 'NULL', "'{'", "'{NULL}'";
$g->ddl_alone('b', 'GRANT SELECT ON replp2p.table_changes TO alice');    # apply reads it again
$g->sql_all('SELECT replp2p.resume_apply()');
note($errors = all_skipped());
like($errors, qr/malformed description of a type change/, 'a damaged description has a clear error');
is($g->sql('b', 'SELECT w, x FROM whole'), 'blue|2', 'a label is no keyword of a description');
goes_on('descriptions of type changes');

#
# Images of displaced rows
#

$g->ddl(<<'SQL');
CREATE TABLE shown (id text PRIMARY KEY, u int UNIQUE, n numeric, p pair);
INSERT INTO shown SELECT i, i FROM generate_series(10, 3000) i;
SQL

# Let a row of a be displaced. Return its image on b, and that image without a key.
sub displaced_image
{
	my ($u) = @_;

	$g->write_at_once(map { $_ => "INSERT INTO shown VALUES ('key $u of $_', $u, 1.5, '(1,sad)')" } 'a', 'b');
	$g->sync;
	my $image = pack 'H*', $g->sql('b', q{SELECT encode(image, 'hex') FROM replp2p.displaced_rows});
	my $keyless = $image =~ s/[bt]\x0akey $u of a/n/r;
	isnt($keyless, $image, 'a row is displaced');
	return ($image, $keyless);
}

sub image_set
{
	return q{UPDATE replp2p.displaced_rows SET image = '\x} . unpack('H*', $_[0]) . "'";
}

# This comes first: apply can meet any of the images below, and logs the same error only once.
my ($image, $keyless) = displaced_image(1);
my $logged = -s $g->node('b')->logfile;

$g->sql('b', image_set($keyless) . '; DELETE FROM shown WHERE u = 1');
ok($g->node('b')->wait_for_log(qr/Its key is incomplete/, $logged), 'a row without its key does not return');
$g->sql('b', image_set($image));
ok($g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.displaced_rows'), 'with its key, it returns');

($image, $keyless) = displaced_image(2);
my @images = ($keyless, "$image\0", map {
	my $bytes = $image;
	substr($bytes, rand length $bytes, pick(0, 1, 1, 1, 2)) = pick('', 'n', 'u', '-', 't', 'b', chr rand 256);
	$bytes
} 1 .. 40 * $rounds);
some_refused('images', qr/malformed image/, 'SET replp2p.replicate_ddl = off', map {
	(image_set($_), q{SELECT count(*) FROM replp2p.verify('shown')})
} @images);
$g->sql('b', image_set($image));
goes_on('images');

#
# The lists of a join, and the columns of a table, in the order in which a join asks for them:
# src/core/p2p_copy.h. The proxy ends each attempt before it is complete.
#

unlink "$order.done";
garble($COPY, 21, 1, 1);
$g->sql('c', sprintf("SELECT replp2p.join_group('c', '%s', '%s')", $g->dsn_of('c'),
		$g->sql('a', 'SELECT replp2p.create_invite()')));
foreach my $what (21, 1, 5, 22, 13, 12, 18, 11, 10)
{
	my $wanted = garbled() + 2 * $rounds;

	garble($COPY, $what, 1, 1);
	# Each call starts an attempt. After some damage, the join does not get to this list any more.
	for (my $calls = 0; garbled() < $wanted && $calls < 15 * $rounds; $calls++)
	{
		$g->node('c')->psql('postgres', q{SELECT replp2p.wait_for_ready('50 ms')});
	}
}
cmp_ok(garbled(), '>', 0, 'the join has got damaged lists');
Replp2p::figure('damaged lists: ' . garbled());
goes_on('lists of a join');

$proxy->kill_kill;
done_testing();
