# Replp2p: groups of PostgreSQL servers for the TAP tests.
#
#   my $g = Replp2p->group(['a', 'b', 'c']);   three servers, one group, ready
#   $g->node('a')->safe_psql('postgres', ...)  a Replp2p::Cluster
#   $g->sync;                                  wait until all nodes have applied everything
#   $g->same('pgbench_accounts');              a test: the table is equal on all nodes
#
# t/README.md says how the tests are built, and which test shows which promise.
package Replp2p;

use strict;
use warnings;

use Carp qw(confess);
use IPC::Run;
use File::Basename qw(basename dirname);
use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Replp2p::Cluster;
use Replp2p::Ends;
use Test::More;

# The database that is a node. A test can set another one before it makes clusters.
our $DB = 'postgres';

# Lets clients store values that other nodes cannot read, as a subscription can, or a client before create_group().
our $UNCHECKED = "replp2p.unchecked_values = on\n";

# The role by which peers connect. It can only call exchange().
our $PEER = 'peer';

my $clients = 0;    # that were started in the background

# Servers before 16 write the reason of a death only to their log of the test.
$SIG{__DIE__} ||= sub { diag("died: $_[0]") if defined $^S && !$^S };

# A statement that never returns must not keep the test, and its servers, for ever.
$SIG{ALRM} = sub { confess 'the test takes too long' };
sub time_limit_start { alarm(10 * $PostgreSQL::Test::Utils::timeout_default) }
time_limit_start();

# Return the major version of the server in PATH.
sub major
{
	my ($major) = qx{postgres -V} =~ /(\d+)/ or die 'no postgres in PATH';
	return $major;
}

# Skip the whole test unless the server in PATH has this extension.
sub needs_extension
{
	my ($class, $name) = @_;
	chomp(my $share = qx{pg_config --sharedir});
	plan skip_all => "the server lacks $name" unless -e "$share/extension/$name.control";
}

# Make and start a cluster that is ready for replp2p, and create the extension. Options:
#   durable        fsync is on
#   conf           further lines of postgresql.conf
#   env            a hash: environment of the server
#   no_extension   do not create the extension
#   install_path   of another server, or of another release: other_release()
#   initdb         further options of initdb
#   version        of the SQL objects, if they are to be older than the library
sub cluster
{
	my ($class, $name, %opt) = @_;
	my $node = Replp2p::Cluster->new($name, $opt{install_path} ? (install_path => $opt{install_path}) : ());
	my $is_usual = $DB eq 'postgres' && !$opt{no_extension} && !$opt{version};

	$node->init(extra => ['--locale=C', '--encoding=UTF8', '--auth=trust', @{ $opt{initdb} || [] }],
		prepare => $is_usual && \&_prepare);
	_configure($node) unless $is_usual;
	$node->append_conf('postgresql.conf', "fsync = " . ($opt{durable} ? 'on' : 'off') . "\n");
	$node->append_conf('postgresql.conf', $opt{conf}) if $opt{conf};
	{
		local %ENV = (%ENV, %{ $opt{env} || {} });
		$node->start;
	}
	return $node if $is_usual || $opt{no_extension};

	$node->safe_psql('postgres', "CREATE DATABASE $DB") if $DB ne 'postgres';
	create_extension($node, $DB, $opt{version} && "VERSION '$opt{version}'");
	return $node;
}

# Peers connect over TCP, as they would between machines.
sub _configure
{
	my ($node) = @_;

	$node->append_conf('postgresql.conf', <<"CONF");
shared_preload_libraries = 'replp2p'
wal_level = logical
listen_addresses = '127.0.0.1'
max_connections = 60
max_worker_processes = 24
max_replication_slots = 20
max_wal_senders = 2
log_line_prefix = '%m [%p] %b '
log_statement = none
autovacuum_naptime = 10s
CONF
	$node->append_conf('postgresql.conf', "max_active_replication_origins = 20\n") if $node->pg_version->major >= 18;
}

# Create the extension in a template, and analyze the catalogs. Otherwise autovacuum would do that in each copy.
sub _prepare
{
	my ($node) = @_;

	_configure($node);
	$node->start;
	create_extension($node);
	$node->safe_psql($DB, q{SELECT 'VACUUM ANALYZE ' || oid::regclass FROM pg_class WHERE relkind = 'r' AND relnamespace = 'pg_catalog'::regnamespace \gexec});
	$node->stop;
}

# Create the extension in a database, and let peers connect to it. options: of CREATE EXTENSION.
sub create_extension
{
	my ($node, $db, $options) = @_;
	$node->safe_psql($db // $DB, <<"SQL");
SELECT 'CREATE ROLE $PEER LOGIN' WHERE to_regrole('$PEER') IS NULL \\gexec
CREATE EXTENSION replp2p @{[ $options // '' ]};
GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) TO $PEER;
SQL
}

# Make an installation with another release of replp2p, which speaks the protocol versions oldest to
# newest. Return its install_path.
sub other_release
{
	my ($class, $release, $oldest, $newest) = @_;
	my $dir = rel2abs("$PostgreSQL::Test::Utils::tmp_check/release_$release");
	my @command = ('contrib/dev/other-release', $ENV{RP_ASSERT_TREE}, $dir, $release, $oldest, $newest);
	my ($bin, $err) = ('', '');

	IPC::Run::run(\@command, '>', \$bin, '2>', \$err) or die "@command: $err";
	chomp $bin;
	return dirname($bin);
}

# Return the folders of the programs of two servers, the older one first, and whether their majors
# differ. Skip the whole test if there is only one server.
sub two_servers
{
	my $other = $ENV{RP_OTHER_BIN};
	plan skip_all => 'RP_OTHER_BIN names no second server: contrib/dev/mixed runs this test with two' unless $other;
	chomp(my $here = `pg_config --bindir`);
	my %version = map { $_ => server_version($_) } $here, $other;
	my ($old, $new) = sort { $version{$a} <=> $version{$b} } $here, $other;

	isnt($version{$old}, $version{$new}, 'the servers are of two versions');
	figure("versions $version{$old} and $version{$new}");
	return ($old, $new, int($version{$old} / 10000) != int($version{$new} / 10000));
}

# Return the version of a server as a number, such as 150020.
sub server_version
{
	my ($bin) = @_;
	my ($major, $minor) = `$bin/postgres --version` =~ /PostgreSQL\) (\d+)(?:\.(\d+))?/
	  or die "no version of $bin/postgres";
	return $major * 10000 + ($minor // 0);
}

# Return the dsn with which peers reach a cluster.
sub dsn
{
	my ($node, $db, $role) = @_;
	$db //= $DB;
	$role //= $PEER;
	return sprintf("host=127.0.0.1 port=%d dbname=%s user=%s", $node->port, $db, $role);
}

# Make clusters with these names, form a group, and wait until it is ready. Options are those of
# cluster(), and:
#   schema         SQL that runs on the first node before the others join
#   options        a hash: node name => options for this node
#   hubs           a hash: node name => its hubs, as "a,b". That node joins as a spoke, by its first hub.
sub group
{
	my ($class, $names, %opt) = @_;
	my $self = bless { names => [], nodes => {}, hubs => { %{ delete $opt{hubs} || {} } } }, $class;
	my $per_node = delete $opt{options} || {};
	my $schema = delete $opt{schema};

	foreach my $name (@$names)
	{
		my $node = $class->cluster($name, %opt, %{ $per_node->{$name} || {} });
		$self->{nodes}{$name} = $node;
		if (!@{ $self->{names} })
		{
			$node->safe_psql($DB, $schema) if $schema;
			$node->safe_psql($DB,
				sprintf("SELECT replp2p.create_group('%s', '%s')", $name, $self->dsn_of($name)));
			$self->ready($name);
			push @{ $self->{names} }, $name;
		}
		else
		{
			$self->join($name, ($self->{hubs}{$name} // $self->{names}[0]) =~ s/,.*//r);
		}
	}
	# on each node, or one that pauses apply now could lack what the others' changes depend on
	if (@$names > 1)
	{
		$self->turn_is_free($_) foreach @$names;
	}
	# a link to a node that was still joining opens only after its backoff
	foreach my $name (@$names > 2 ? @$names : ())
	{
		$self->eventually($name, 'SELECT count(*) = 0 FROM replp2p.stat_links WHERE NOT (connected OR cut)')
		  or confess "$name lacks a link";
	}
	# so that each node can lose its state at once, and each other one can be its sponsor
	foreach my $name (@$names[ 1 .. $#$names ])
	{
		my $begins = $self->sql($name, 'SELECT origin, oldest_seq FROM replp2p.stat_log WHERE oldest_seq > 1');

		$self->position_is_current(split /\|/) foreach split /\n/, $begins;
	}
	return $self;
}

# Wait until a node knows that no node has the turn for schema changes, and that all members vote.
# Each turn ends with a transaction of its owner, a second after its last command.
sub turn_is_free
{
	my ($self, $name) = @_;
	$self->eventually($name, q{SELECT holder IS NULL AND voters::text[] @> members AND voters::text[] <@ members
		FROM replp2p.schema_turn, (SELECT array_agg(node_name::text) FROM replp2p.stat_members
			WHERE state NOT IN ('left', 'evicted') AND dsn NOT LIKE '%hubs=%') m (members)})
	  or confess "the turn does not end on $name";
}

# Let a cluster that is already in nodes join the group by an invite of sponsor, and wait until it
# is ready, and the sponsor knows that.
sub join
{
	my ($self, $name, $sponsor, %opt) = @_;
	my $node = $self->{nodes}{$name};
	my $invite = $self->{nodes}{$sponsor}->safe_psql($DB, 'SELECT replp2p.create_invite()');
	my $id = $node->safe_psql($DB,
		sprintf("SELECT replp2p.join_group('%s', '%s', '%s', '%s')", $name, $self->dsn_of($name), $invite, $opt{role} // 'peer'));
	$self->ready($name);
	$self->eventually($sponsor, "SELECT state NOT IN ('joining', 'syncing') FROM replp2p.stat_members WHERE node_id = '$id'")
	  or die "$sponsor has not learned that $name is ready";
	push @{ $self->{names} }, $name;
}

# Return the dsn with which the other nodes reach a node.
sub dsn_of
{
	my ($self, $name) = @_;
	return dsn($self->{nodes}{$name}) . ($self->{hubs}{$name} ? " hubs=$self->{hubs}{$name}" : '');
}

sub add_cluster
{
	my ($self, $name, %opt) = @_;
	return $self->{nodes}{$name} = ref($self)->cluster($name, %opt);
}

sub ready
{
	my ($self, $name) = @_;
	$self->{nodes}{$name}->safe_psql($DB, "SELECT replp2p.wait_for_ready('${PostgreSQL::Test::Utils::timeout_default} s')");
}

sub node { return $_[0]{nodes}{ $_[1] } }
sub names { return @{ $_[0]{names} } }
sub nodes { my $self = shift; return map { $self->{nodes}{$_} } $self->names }

# Run SQL on one node, or on all nodes, and return the result.
sub sql
{
	my ($self, $name, $sql) = @_;
	return $self->node($name)->safe_psql($DB, $sql);
}

sub sql_all
{
	my ($self, $sql) = @_;
	return map { $self->sql($_, $sql) } $self->names;
}

# Change the schema on the first node, and wait until all nodes have the change. They build some
# indexes in the background. Wait for those, too, unless the command says CONCURRENTLY.
sub ddl
{
	my ($self, $sql) = @_;
	my ($first, @others) = $self->names;
	my $built = q{SELECT count(*) = 0 FROM replp2p.schema_changes
		WHERE state IN ('waiting', 'running') AND error IS NULL AND command ~* 'CREATE INDEX (?!CONCURRENTLY)'};

	$self->sql($first, $sql);
	$self->sync($first);
	return if $sql !~ /CREATE INDEX (?!CONCURRENTLY)/i;
	$self->eventually($_, $built) or confess "$_ does not build an index" foreach @others;
}

# Change the schema of one node only, for tests of nodes whose schemas differ.
sub ddl_alone
{
	my ($self, $name, $sql) = @_;
	return $self->sql($name, "SET replp2p.replicate_ddl = off;\n$sql");
}

# Give tables the handler last_writer_wins, and wait until apply needs no key sets for that change.
sub last_writer_wins
{
	my ($self, @tables) = @_;

	$self->sql(($self->names)[0], "SELECT replp2p.set_conflict_handler('$_', 'last_writer_wins')") foreach @tables;
	$self->sync;
	$self->eventually($_, 'SELECT bool_and(settled) FROM replp2p.table_handlers') or die foreach $self->names;
}

# Run pairs of a node and its SQL, so that none of them has seen another one. Do not wait for apply.
# Only one of them may change the schema.
sub write_at_once
{
	my ($self, @commands) = @_;

	$self->sql_all('SELECT replp2p.pause_apply()');
	while (my ($name, $sql) = splice @commands, 0, 2)
	{
		$self->sql($name, "SET replp2p.ddl_lock = force;\n$sql");
	}
	$self->sql_all('SELECT replp2p.resume_apply()');
}

# Run commands on several nodes, none of which sees those of the others: name => SQL, ... Then wait for all nodes.
sub ddl_at_once
{
	my ($self, @commands) = @_;

	$self->write_at_once(@commands);
	$self->sync;
}

# Run SQL as a role. Return the result and the errors with their codes.
sub sql_as
{
	my ($self, $role, $name, $sql) = @_;
	my ($rc, $out, $err) = $self->node($name)->psql($DB, $sql, extra_params => [ '-U', $role, '-v', 'VERBOSITY=verbose', '-v', 'SHOW_CONTEXT=never', '-v', 'ON_ERROR_STOP=0' ]);
	$err =~ s/^(LOCATION|LINE|\s*\^).*\n?//mg;
	$err =~ s/^psql:<stdin>:\d+: //mg;
	return "$out\n$err";
}

# Return a COPY command that inserts one row, with the result of an expression in column v. A trigger sets it, so
# a row that is too large is not refused.
sub copy_of
{
	my ($self, $table, $value) = @_;
	$self->ddl(qq{
		CREATE FUNCTION ${table}_fill() RETURNS trigger LANGUAGE plpgsql AS \$\$BEGIN NEW.v = $value; RETURN NEW; END\$\$;
		CREATE TRIGGER fill BEFORE INSERT ON $table FOR EACH ROW WHEN (NEW.v IS NULL) EXECUTE FUNCTION ${table}_fill()});
	return "COPY $table (v) FROM PROGRAM 'echo' CSV";
}

# Wait until every node has applied everything that the named nodes (default: all) have committed, and
# until the displaced rows that this frees have come back.
sub sync
{
	my ($self, @from) = @_;
	@from = $self->names unless @from;
	my @tokens = map { $self->sql($_, 'SELECT replp2p.current_token()') } @from;
	foreach my $name ($self->names)
	{
		foreach my $token (@tokens)
		{
			$self->sql($name, "SELECT replp2p.wait_for_token('$token', '${PostgreSQL::Test::Utils::timeout_default} s')");
		}
		$self->_displaced_judged($name, @tokens);
	}
}

# Wait until a node has judged its displaced rows after the transactions of some tokens. Release 0.1.0 cannot tell.
sub _displaced_judged
{
	my ($self, $name, @tokens) = @_;
	my $judged = CORE::join ' AND ', map { "replp2p._is_judged('$_')" } @tokens;

	return if $self->sql($name, q{SELECT to_regproc('replp2p._is_judged') FROM replp2p.displaced_rows LIMIT 1}) eq '';
	$self->eventually($name, "SELECT $judged") or confess "$name does not judge its displaced rows";
}

# Return a digest of the content of a table, independent of the order of rows.
sub digest
{
	my ($self, $name, $table) = @_;
	return $self->sql($name,
		"SELECT count(*) || ' ' || coalesce(sum(hashtextextended(t::text, 0)), 0) FROM $table t");
}

# Test that a table is equal on all nodes.
sub same
{
	my ($self, $table, $what) = @_;
	my ($first, @rest) = $self->names;
	my $expected = $self->digest($first, $table);
	my @different = grep { $self->digest($_, $table) ne $expected } @rest;
	$what //= "$table is the same on all nodes";
	ok(!@different, $what) or diag("different from $first: @different");
	return !@different;
}

# Return the schema of a node as pg_dump writes it, without what differs between nodes: the values
# that their sequences generate. options: of pg_dump.
sub schema
{
	my ($self, $name, @options) = @_;
	my @command = ('pg_dump', '-s', '-N', 'replp2p', @options, '-d', $self->node($name)->connstr($DB));
	my ($dump, $err) = ('', '');

	IPC::Run::run(\@command, '>', \$dump, '2>', \$err) or die "@command: $err";
	$dump =~ s/^(    INCREMENT BY -?)(16|32|64|128|256|512)$/${1}1/mg;
	return CORE::join "\n", grep { !/^\\(un)?restrict |^    (START WITH|MINVALUE|NO MINVALUE|MAXVALUE|NO MAXVALUE)/ } split /\n/, $dump;
}

# Return the lines that only one of two texts has, marked with - and +.
sub _line_diff
{
	my ($left, $right) = map { [ split /\n/ ] } @_;
	my %left = map { $_ => 1 } @$left;
	my %right = map { $_ => 1 } @$right;
	return CORE::join "\n", (map { "- $_" } grep { !$right{$_} } @$left), (map { "+ $_" } grep { !$left{$_} } @$right),
	  'or the order of the lines';
}

# Test that the schema and all tables are equal on all nodes.
sub same_database
{
	my ($self, $what) = @_;
	my ($first, @rest) = $self->names;
	my $schema = $self->schema($first);

	$what = $what ? "$what: " : '';
	foreach my $name (@rest)
	{
		my $other = $self->schema($name);
		ok($other eq $schema, "${what}the schema of $name is that of $first") or diag(_line_diff($schema, $other));
	}
	my @tables = split /\n/, $self->sql($first, <<'SQL');
SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relpersistence = 'p' AND oid >= 16384
	AND relnamespace NOT IN ('replp2p'::regnamespace, 'pg_toast'::regnamespace)
SQL
	my @different = grep {
		my $table = $_;
		my $digest = $self->digest($first, $table);
		grep { $self->digest($_, $table) ne $digest } @rest
	} @tables;
	is("@different", '', $what . @tables . ' tables have the same rows on all nodes');
}

# Start pgbench on a node in the background. End it with succeeded() or halt().
sub pgbench
{
	my ($self, $name, @options) = @_;
	return $self->client($name, '', 'pgbench', '-n', '--max-tries=100', @options);
}

# Let pgbench run a script on a node until halt(), at first `rate` times a second. A client slows down
# after 1000 runs. At a constant rate, apply on a busy machine could fall behind for ever, and the
# logs would grow with the time that the test takes.
sub load
{
	my ($self, $name, $script, $rate, @options) = @_;
	my $slowing = "$script.$clients";

	PostgreSQL::Test::Utils::append_to_file($slowing, <<"SCRIPT" . PostgreSQL::Test::Utils::slurp_file($script));
\\set runs :runs + 1
\\set rest greatest(:runs - 1000, 0) / 4
\\sleep :rest ms
SCRIPT
	return $self->pgbench($name, '-f', $slowing, '-D', 'runs=0', '-R', $rate, '-T', 3600, @options);
}

# Start psql on a node with a script in the background. End it with succeeded() or halt().
sub psql
{
	my ($self, $name, $script) = @_;
	return $self->client($name, $script, 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1');
}

sub client
{
	my ($self, $name, $input, @command) = @_;
	my %run = (name => $name, command => $command[0], output => '', application => "$command[0] " . ++$clients);
	local $ENV{PGAPPNAME} = $run{application};
	$run{handle} = IPC::Run::start([ @command, $self->node($name)->connstr($DB) ],
		'<', \$input, '>', \$run{output}, '2>&1');
	$run{handle}->pump while length $input;	# else it begins only when it is waited for
	return \%run;
}

# Wait until clients end, and return how many have succeeded.
sub succeeded
{
	my ($self, @runs) = @_;
	my $good = 0;
	foreach my $run (@runs)
	{
		if ($run->{handle}->finish) { $good++ }
		else { diag("$run->{command} on $run->{name}: $run->{output}") }
	}
	return $good;
}

# Change a table on one node, so that replication does not see it.
sub change_alone
{
	my ($self, $name, $table, $sql) = @_;

	$self->sql($name, "SELECT replp2p.exclude_table('$table')");
	$self->sql($name, $sql);
	$self->sql($name, "SET replp2p.replicate_ddl = off; SELECT replp2p.include_table('$table')");
}

# End clients that are still running. Return true if all of them were. The sessions of pgbench have ended
# afterwards, so no transaction of theirs commits later.
sub halt
{
	my ($self, @runs) = @_;
	my $running = !grep { !$_->{handle}->pumpable } @runs;
	foreach my $run (@runs)
	{
		diag("$run->{command} on $run->{name}: $run->{output}") unless $run->{handle}->pumpable;
		$run->{handle}->kill_kill;
	}
	$self->eventually($_->{name}, "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = '$_->{application}'")
	  foreach grep { $_->{command} eq 'pgbench' && $self->node($_->{name})->{_pid} } @runs;
	return $running;
}

# Return SQL that makes a table of 100 hot keys, and the function hot_step() for storm_script(). It
# runs one random operation on the keys k and l, and undoes it after a conflict with another local
# client.
sub storm_schema
{
	return <<'SQL';
CREATE TABLE hot (id int PRIMARY KEY, n int, v text, big text, big2 text);
ALTER TABLE hot ALTER big SET STORAGE EXTERNAL, ALTER big2 SET STORAGE EXTERNAL;
INSERT INTO hot SELECT i, 0, 'start', repeat('s', 3000), repeat('t', 3000) FROM generate_series(1, 100) i;
CREATE FUNCTION hot_step(op int, k int, l int, r int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	CASE
		WHEN op <= 20 THEN UPDATE hot SET n = n + 1, v = 'u' || r WHERE id = k;
		WHEN op <= 30 THEN UPDATE hot SET big = repeat(md5(r::text), 100) WHERE id = k;
		WHEN op <= 35 THEN UPDATE hot SET big2 = NULL, big = repeat(md5(r::text), 150) WHERE id = k;
		WHEN op <= 50 THEN DELETE FROM hot WHERE id = k;
		WHEN op <= 65 THEN INSERT INTO hot VALUES (k, 1, 'i' || r, repeat(md5(r::text), 90), repeat(md5(r::text), 80))
			ON CONFLICT DO NOTHING;
		WHEN op <= 75 THEN INSERT INTO hot VALUES (k, 1, 'i' || r, 'short')
			ON CONFLICT (id) DO UPDATE SET v = 'c' || r, n = hot.n + 1;
		WHEN op <= 83 THEN
			DELETE FROM hot WHERE id = k;
			INSERT INTO hot VALUES (k, 0, 'r' || r, repeat(md5(r::text), 70));
			UPDATE hot SET v = v || '!' WHERE id = k;
		WHEN op <= 90 THEN UPDATE hot SET id = l, v = 'k' || r WHERE id = k;
		WHEN op <= 96 THEN
			UPDATE hot SET v = 'w' || r WHERE id = l;
			UPDATE hot SET n = n + 1 WHERE id BETWEEN k AND k + 5;
		ELSE
			DELETE FROM hot WHERE id BETWEEN k AND k + 3;
	END CASE;
EXCEPTION WHEN unique_violation OR deadlock_detected THEN
	NULL;
END $$;
SQL
}

# Return the path of a script for pgbench -f that runs hot_step() with random arguments.
sub storm_script
{
	my $script = "$PostgreSQL::Test::Utils::tmp_check/storm.sql";
	PostgreSQL::Test::Utils::append_to_file($script, <<'SQL') unless -e $script;
\set op random(1, 100)
\set k random(1, 100)
\set l random(1, 100)
\set r random(1, 1000000000)
SELECT hot_step(:op, :k, :l, :r);
SQL
	return $script;
}

# Return SQL that makes a table with three unique indexes besides its key: a plain one, a partial
# one and one on an expression.
sub unique_table
{
	my ($self, $table) = @_;
	return <<"SQL";
CREATE TABLE $table (id int PRIMARY KEY, u int UNIQUE, w int, x text, n int NOT NULL DEFAULT 0);
CREATE UNIQUE INDEX ON $table (w) WHERE n >= 0;
CREATE UNIQUE INDEX ON $table (lower(x)) NULLS NOT DISTINCT;
SQL
}

# Run random operations on all nodes: first on all at once; then, for a number of rounds, while no
# node sees the changes of the others; last while the last node crashes and restarts. Options:
#   steps          SQL that each client repeats, with random :op up to 100, :k and :l up to 60, and :r
#   times          transactions of each client
#   seed, rounds
#   settled        a function that is called with a name after each of these storms
sub unique_storms
{
	my ($self, %opt) = @_;
	my @nodes = $self->names;
	my $last = $nodes[-1];
	my $script = "$PostgreSQL::Test::Utils::tmp_check/" . basename($0, '.pl') . '.sql';
	my $n = 0;
	my $storm = sub {
		return map {
			$self->pgbench($_, '-f', $script, '-c', 2, '-t', $opt{times}, '--random-seed', $opt{seed} + $n++)
		} @_;
	};

	unlink $script;
	PostgreSQL::Test::Utils::append_to_file($script, <<'SQL' . $opt{steps});
\set op random(1, 100)
\set k random(1, 60)
\set l random(1, 60)
\set r random(1, 1000000)
SQL
	is($self->succeeded($storm->(@nodes)), @nodes, 'all nodes at once');
	$opt{settled}->('at once');
	foreach my $round (1 .. $opt{rounds})
	{
		$self->sql_all('SELECT replp2p.pause_apply()');
		is($self->succeeded($storm->(@nodes)), @nodes, 'none seeing another');
		$self->sql_all('SELECT replp2p.resume_apply()');
		$opt{settled}->("apart, round $round");
	}
	my @others = $storm->(@nodes[0 .. $#nodes - 1]);
	$self->node($last)->stop('immediate');
	$self->node($last)->start;
	$self->up($last);
	is($self->succeeded(@others, $storm->($last)), @nodes, 'one is stopped hard and started again');
	$opt{settled}->('after a crash');
}

# Test on each node that every displaced row of a table from unique_table() has a reason: its key is
# not in the table, and a row in the table has one of its unique values. A displaced row may need a
# moment to return.
sub displaced_right
{
	my ($self, $table, $what) = @_;
	foreach my $name ($self->names)
	{
		ok($self->eventually($name, <<"SQL", ''), "$what: every displaced row of $table has one in its way on $name");
SELECT string_agg(d.key ->> 'id', ',') FROM replp2p.displaced d, jsonb_populate_record(NULL::$table, d.row) r
WHERE d.relation = '$table'::regclass AND (EXISTS (SELECT FROM $table s WHERE s.id = r.id) OR
	NOT EXISTS (SELECT FROM $table s WHERE s.u = r.u OR (s.w = r.w AND s.n >= 0 AND r.n >= 0)
		OR lower(s.x) IS NOT DISTINCT FROM lower(r.x)))
SQL
	}
}

# Wait until the change log of a node has everything that the node has committed.
sub captured
{
	my ($self, $name) = @_;
	return $self->sql($name, 'SELECT replp2p.wait_for_token(replp2p.current_token())');
}

# Return the seq of the last transaction that a node has committed.
sub seq
{
	my ($self, $name) = @_;

	$self->captured($name);
	return $self->sql($name, 'SELECT seq FROM replp2p.stat_capture');
}

# Wait until the sent position of a node has reached a seq, by default that of its last commit: see
# sent_position.c. A new member lacks the logs for an earlier position. If it is the sponsor when
# the node joins again, every row that differs counts as a local write, and none is published.
sub position_is_current
{
	my ($self, $name, $seq) = @_;

	$seq //= $self->seq($name);
	$self->wait_until(sub {
		my $mark = $self->sql($name, q{SELECT encode(mark, 'hex') FROM replp2p.sent_mark});
		return $mark ne '' && unpack('Q', pack('H*', $mark)) >= $seq;
	}) or confess "the sent position of $name does not reach $seq";
}

# Return the rows of a table with the columns id, u and n, and its displaced rows.
sub rows_and_displaced
{
	my ($self, $name, $t) = @_;
	return $self->sql($name, <<"SQL");
SELECT coalesce(string_agg(concat_ws(' ', id, u, n), ', ' ORDER BY id), 'none') || ' | ' ||
	(SELECT coalesce(string_agg(concat_ws(' ', row ->> 'id', row ->> 'u', row ->> 'n'), ', ' ORDER BY key), 'none')
	 FROM replp2p.displaced WHERE relation = '$t'::regclass) FROM $t
SQL
}

# Wait until rows_and_displaced() returns the expected text on a node.
sub has
{
	my ($self, $name, $t, $expected) = @_;
	return $self->wait_until(sub { $self->rows_and_displaced($name, $t) eq $expected }) ||
		diag("$name: " . $self->rows_and_displaced($name, $t)) && 0;
}

# Test on each node that rows_and_displaced() finally returns the expected text.
sub ends
{
	my ($self, $t, $what, $expected) = @_;

	$self->sync;
	ok($self->has($_, $t, $expected), "$what: $_") foreach $self->names;
	return;
}

# Wait until apply on a node needs to know what capture there has not read yet. It holds its locks for a
# moment, and then waits without a transaction.
sub waits_for_capture
{
	my ($self, $name) = @_;
	return $self->eventually($name, <<'SQL');
SELECT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'replp2p apply' AND backend_xid IS NOT NULL AND wait_event_type = 'Extension')
	OR EXISTS (SELECT FROM replp2p.stat_lag WHERE state = 'waiting')
SQL
}

# Test on each node that no change of any origin fails.
sub none_stands_still
{
	my ($self, $what) = @_;
	is($self->sql($_, "SELECT string_agg(origin || ': ' || last_error, ' ') FROM replp2p.stat_lag WHERE state = 'error'"),
		'', "$what: no origin stands still on $_") foreach $self->names;
}

# Let pgbench create its tables on a node. Its table pgbench_history gets a key.
sub pgbench_tables
{
	my ($self, $name) = @_;
	$self->node($name)->command_ok(
		[ 'pgbench', '-i', '-I', 'dtGp', '-q', $self->node($name)->connstr($DB) ],
		'pgbench makes its tables');
	$self->sql($name, <<'SQL');
DROP TABLE pgbench_history;
CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22),
	id uuid PRIMARY KEY DEFAULT gen_random_uuid());
SQL
}

# Print a line in the output of the test, also inside a subtest.
sub figure { _say("figure @_") }
sub seed { _say("seed @_") }

sub _say
{
	my ($line) = @_;
	print { Test::More->builder->output } "# $line\n";
}

# Return what a check of health() reports of this node itself, or '' if all is well. Die if there is no check
# of this name.
sub findings
{
	my ($self, $name, $check) = @_;
	my $query = <<"SQL";
SELECT coalesce(string_agg(detail, '; ') FILTER (WHERE check_name = '$check' AND status <> 'OK'), ''),
	count(*) FILTER (WHERE check_name = '$check'), count(*) FROM replp2p.health() WHERE heard IS NULL
SQL
	my ($details, $rows, $all_rows);

	# until its workers have started, a node has only the check "ready"
	$self->wait_until(sub {
		($details, $rows, $all_rows) = $self->sql($name, $query) =~ /^(.*)\|(\d+)\|(\d+)$/s;
		return $rows > 0 || $all_rows > 1;
	});
	die "health() has no check \"$check\"" unless $rows;
	return $details;
}

# Wait until a query returns true (or the expected text) on a node, which may be starting. Return
# false after a timeout.
sub eventually
{
	my ($self, $name, $query, $expected) = @_;
	return $self->node($name)->poll_query_until($DB, $query, $expected);
}

# Wait until a Perl condition is true. Return false after a timeout.
sub wait_until
{
	my ($self, $condition) = @_;
	return Replp2p::Cluster::wait_until($condition);
}

# Stop a node and start it with another installation, or with the one under test if install_path is
# undefined.
sub install
{
	my ($self, $name, $install_path) = @_;
	my $node = $self->node($name);

	$node->stop;
	$node->{_install_path} = $install_path;
	$node->start;
}

# Stop a node (mode: fast, immediate) and start it again.
sub restart
{
	my ($self, $name, $mode) = @_;
	$self->node($name)->stop($mode);
	$self->node($name)->start;
}

# Drop the replication slot of a running node. Capture first misses what `before` writes: SQL, or a function.
# The launcher runs during these writes, because gossip may exit at any time in order to be started again.
sub lose_slot
{
	my ($self, $name, $before) = @_;
	my $running = 'FROM replp2p.stat_capture WHERE pid IS NOT NULL';
	my $capture;

	may_end($SLOT_IS_MISSING);
	if ($before)
	{
		$self->eventually($name, "SELECT EXISTS (SELECT $running)") or confess "capture does not run on $name";
		$capture = $self->suspend($name, $self->sql($name, "SELECT pid $running"));
		ref $before ? $before->() : $self->sql($name, $before);
	}

	my $launcher = $self->suspend($name, 'launcher');

	kill $_, $capture foreach $capture ? ('TERM', 'CONT') : ();
	$self->sql($name, "SELECT pg_terminate_backend(pid, 60000) $running");
	$self->eventually($name, q{SELECT NOT bool_or(active) IS TRUE FROM pg_replication_slots WHERE plugin = 'replp2p'}) or confess "the slot of $name stays in use";
	$self->sql($name, q{SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE plugin = 'replp2p'});
	kill 'CONT', $launcher;
}

# Wait until health() says that capture has stopped at a change which it cannot send, for this reason.
sub capture_stops
{
	my ($self, $name, $reason) = @_;

	may_end(qr/^capture: cannot replicate a /);
	return $self->wait_until(sub { $self->findings($name, 'capture') =~ /fails after each start.*$reason/ });
}

# Let a node that refuses writes correct its rows by this SQL, and join again.
sub rejoin_after
{
	my ($self, $name, $sql) = @_;

	$self->sql($name, "SET replp2p.allow_lost_writes = on; $sql");
	$self->sql($name, 'SELECT replp2p.rejoin()');
	$self->ready($name);
}

# Wait until a node that was started accepts connections and captures changes. After a crash, call crashed_at()
# or crash() first.
sub up
{
	my ($self, $name) = @_;
	return $self->eventually($name, 'SELECT ready FROM replp2p.stat_capture');
}

# Return whether no process with this id is running. A zombie counts as gone.
sub is_gone
{
	my ($self, $pid) = @_;
	return _process_state($pid) =~ /[ZX]/ ? 1 : 0;
}

# Return the state of a process as proc(5) names it: T is stopped, Z is a zombie, and X is gone.
sub _process_state
{
	my ($pid) = @_;
	open(my $stat, '<', "/proc/$pid/stat") or return 'X';
	return (<$stat> // '') =~ /\) (\w) [^)]*$/ ? $1 : 'X';
}

# Kill the postmaster of a node, and wait until it and all its processes are gone.
sub kill_postmaster
{
	my ($self, $name) = @_;
	my $node = $self->node($name);
	my $postmaster = $node->{_pid};
	my @pids = split /\n/, $self->sql($name, 'SELECT pid FROM pg_stat_activity');

	$node->kill9;
	return $self->wait_until(sub { !kill(0, $postmaster) && !grep { !$self->is_gone($_) } @pids });
}

# Return the process id of a worker: launcher, capture, gossip, apply. For exchange, return that of
# a backend that serves a peer.
sub pid
{
	my ($self, $name, $kind) = @_;
	my $query = "SELECT min(pid) FROM pg_stat_activity WHERE " .
		($kind eq 'exchange' ? "backend_type = 'client backend' AND query ~* '^call replp2p.exchange'"
		: "backend_type = 'replp2p $kind'");

	$self->eventually($name, "SELECT ($query) IS NOT NULL");
	return $self->sql($name, $query);
}

# Stop a worker of a node with SIGSTOP while it sleeps, and return its pid. At any other moment it may hold
# an LWLock, and would then stop the other workers, too. process: a kind as for pid(), or a pid.
sub suspend
{
	my ($self, $name, $process) = @_;
	my $pid = $process =~ /^\d+$/ ? $process : $self->pid($name, $process);

	$self->wait_until(sub {
		kill 'STOP', $pid;
		$self->wait_until(sub { _process_state($pid) eq 'T' }) or confess "$process does not stop on $name";
		return 1 if $self->sql($name, "SELECT wait_event_type NOT IN ('LWLock', 'IO') FROM pg_stat_activity WHERE pid = $pid") eq 't';
		kill 'CONT', $pid;
		return 0;
	}) or confess "$process does not sleep on $name";
	return $pid;
}

# Wait until a process of a node has stopped at a crash point, and return its pid.
sub stopped_at
{
	my ($self, $name, $point) = @_;
	return $self->node($name)->stopped_at($point);
}

# Wait until a process of a node has exited at a crash point, and the server has noticed it.
sub crashed_at
{
	my ($self, $name, $point) = @_;
	$self->node($name)->crashed_at($point);
}

# Kill a process of a node, and wait until the server has noticed it.
sub crash
{
	my ($self, $name, $pid) = @_;

	kill 'KILL', $pid;
	$self->node($name)->crashed($pid);
}

# Change a reloadable setting on a node, or reset it if value is undefined. If the setting cuts links, wait until
# they are closed: a busy gossip worker still takes what arrives.
sub set
{
	my ($self, $name, $setting, $value) = @_;
	my $sql = defined $value ? "SET $setting = '$value'" : "RESET $setting";

	$self->node($name)->safe_psql($DB, "ALTER SYSTEM $sql");
	$self->node($name)->safe_psql($DB, 'SELECT pg_reload_conf()');
	# A new session begins only after all older processes were told. A crash point may have ended the server.
	eval { $self->node($name)->safe_psql($DB, 'SELECT') };
	return unless $setting eq 'replp2p.unreachable_peers' && $value;
	$self->eventually($name,
		"SELECT current_setting('$setting') = (SELECT setting FROM pg_file_settings WHERE name = '$setting' AND applied)"
		  . ' AND NOT EXISTS (SELECT FROM replp2p.stat_links WHERE cut AND connected)')
	  or die "$name does not cut its links";
}

# Keep the clock from ending a batch on a node, so that the commits that capture reads at once can share one. On a
# busy machine, a single transaction can take capture longer than the default of replp2p.batch_delay.
sub batches_untimed
{
	my ($self, $name) = @_;

	$self->set($name, 'replp2p.batch_delay', '10s');
}

# Let apply wait on a node where it inserts into a table with a column id, while a client has advisory lock 1.
# The table gets an index for this, NAME_hold. A lock of the table would not do: apply soon gives up, and begins
# again.
sub hold_apply_at
{
	my ($self, $name, $table) = @_;

	$self->set($name, 'replp2p.change_timeout', 0);
	$self->ddl_alone($name, <<"SQL");
CREATE FUNCTION hold(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS \$\$
BEGIN
	WHILE NOT pg_try_advisory_xact_lock(1) LOOP
		PERFORM pg_sleep(0.01);
	END LOOP;
	RETURN id;
END \$\$;
CREATE INDEX ${table}_hold ON $table (hold(id));
SQL
}

# Return options of cluster() for a server with a faked clock, which set_clock() sets for the same
# name. libfaketime runs in the server. Checkpoints are a day apart, so that a step of the clock
# does not cause one.
sub faked_clock
{
	my ($class, $name) = @_;
	my ($library) = glob '/usr/lib/*/faketime/libfaketime.so.1';
	my $waits = rel2abs("$PostgreSQL::Test::Utils::tmp_check/unfaked_waits.so");

	BAIL_OUT('libfaketime is missing: Debian package faketime') unless $library;
	system_or_bail('gcc', '-shared', '-fPIC', '-o', $waits, dirname(__FILE__) . '/unfaked_waits.c')
		unless -e $waits;
	$class->set_clock($name, 0);
	return (
		conf => "checkpoint_timeout = '1d'\n",
		env => {
			LD_PRELOAD => "$waits:$library",
			FAKETIME_TIMESTAMP_FILE => clock_file($name),
			FAKETIME_NO_CACHE => 1,
			FAKETIME_DONT_FAKE_MONOTONIC => 1,
			NO_FAKE_STAT => 1,
		});
}

sub clock_file { return rel2abs("$PostgreSQL::Test::Utils::tmp_check/clock_$_[0]") }

# Set a faked clock to this many seconds after the real one. The file is replaced as a whole, so no
# process reads half of it.
sub set_clock
{
	my ($class, $name, $seconds) = @_;
	my $file = clock_file($name);

	PostgreSQL::Test::Utils::append_to_file("$file.new", sprintf("%+f\n", $seconds));
	rename("$file.new", $file) or die "could not rename $file.new: $!";
}

# Return the path of a program of t/client.
sub client_program
{
	my ($class, $name) = @_;
	return rel2abs("t/client/build/$name");
}

# Return the folder of the change log that a node keeps for an origin.
sub log_folder
{
	my ($self, $name, $origin) = @_;
	my ($id, $epoch) = split /\|/, $self->sql($name,
		"SELECT node_id, epoch FROM replp2p.stat_members WHERE node_name = '$origin'");
	my $db = $self->sql($name, "SELECT oid FROM pg_database WHERE datname = '$DB'");
	return $self->node($name)->data_dir . "/replp2p/$db/log/$id.$epoch";
}

# Return the file of that folder that is being written.
sub last_segment
{
	my ($class, $folder) = @_;
	my @segments = sort grep { m{/[0-9a-f]{16}\.[0-9a-f]{8}$} } glob("$folder/*");
	return $segments[-1];
}

# Return the records of a log file, without the space that its writer has prepared after them: see
# p2p_logrec.h.
sub log_records
{
	my ($class, $bytes) = @_;
	my $end = 0;

	while ($end + 12 <= length $bytes)
	{
		my ($length) = unpack('V', substr($bytes, $end, 4));
		last if $length == 0;
		$end += 12 + $length;
	}
	return substr($bytes, 0, $end);
}

# Return the protocol version of the last batch that a node has of an origin: see p2p_batch.h.
sub log_version
{
	my ($self, $name, $origin) = @_;
	my $records = $self->log_records(PostgreSQL::Test::Utils::slurp_file(
			$self->last_segment($self->log_folder($name, $origin))));
	my $version;

	for (my $at = 0; $at < length $records; $at += 12 + unpack('V', substr($records, $at, 4)))
	{
		$version = unpack('C', substr($records, $at + 12 + 4, 1)) if unpack('C', substr($records, $at + 8, 1)) == 1;
	}
	return $version;
}

sub stop
{
	my ($self) = @_;
	$_->stop('fast') foreach values %{ $self->{nodes} };
}

1;
