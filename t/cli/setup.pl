# The program makes a group of three fresh servers, with passwords and TLS. The test does only what the
# program prints. Bad input changes nothing, and no secret gets into a log or a process list.
use strict;
use warnings;
use File::Spec::Functions qw(rel2abs);
use JSON::PP;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Program;

program_help_ok('replp2p');
program_version_ok('replp2p');
program_options_handling_ok('replp2p');

my (%server, %dsn);
$ENV{PGPASSWORD} = 'admin secret';
foreach my $name ('berlin', 'lisbon', 'oslo')
{
	my $server = $server{$name} = Replp2p::Cluster->new($name);

	$server->init(extra => [ '--locale=C', '--encoding=UTF8', '--auth=trust' ]);
	system_or_bail(qw(openssl req -x509 -nodes -newkey rsa:2048 -subj /CN=test), '-keyout', $server->data_dir . '/server.key', '-out', $server->data_dir . '/server.crt');
	$server->append_conf('postgresql.conf', "listen_addresses = '127.0.0.1'\nssl = on\nlog_statement = all\nshared_preload_libraries = plpgsql\nreplp2p.dead_after = 3\n");
	unlink $server->data_dir . '/pg_hba.conf';
	$server->append_conf('pg_hba.conf', "local all all trust\nhostssl all dba,plain 127.0.0.1/32 scram-sha-256");
	restart($name);
	$server->safe_psql('postgres', "CREATE DATABASE app; CREATE ROLE dba SUPERUSER LOGIN PASSWORD '$ENV{PGPASSWORD}'; CREATE ROLE plain LOGIN PASSWORD '$ENV{PGPASSWORD}'");
	$dsn{$name} = 'host=127.0.0.1 dbname=app user=dba port=' . $server->port;
}

# Each server has a home directory of its own, as on different machines.
sub restart
{
	my $server = $server{ $_[0] };
	local $ENV{HOME} = rel2abs($server->basedir);
	delete local $ENV{PGPASSWORD};

	$server->stop;
	$server->start;
}

# The manual asks for a map if the system user has another name than the superuser.
my $system_user = getpwuid($>);

# Run a command once, and do what it asks for.
sub prepare
{
	my ($name, @command) = @_;

	my ($file, $lines) = program_like(\@command, 2, qr/^pg_ctl restart -D/m, "$name: it asks for a restart")->{err} =~ /top of (.*):\n\n((?:.+\n)+)/;
	is($lines, "hostssl  app  replp2p_peer  all  scram-sha-256\nlocal  replication  postgres  peer\n", 'and for all lines');
	append_to_file($server{$name}->data_dir . '/pg_ident.conf', "own $system_user postgres\n");
	append_to_file($file, $system_user eq 'postgres' ? $lines : $lines =~ s/ peer$/ peer map=own/mr);
	restart($name);
}

sub is_untouched { return unlike(slurp_file($server{ $_[0] }->data_dir . '/postgresql.auto.conf'), qr/=/, 'the server has its own settings') }

program_like([ 'check', '-d', $dsn{berlin} ], 0, qr/^Nothing/, 'check finds nothing in an empty database');
$server{berlin}->safe_psql('app', <<'SQL');
CREATE TABLE item (id serial PRIMARY KEY, name text UNIQUE, lock_version int, stock int); INSERT INTO item DEFAULT VALUES;
CREATE TABLE jobs (item int REFERENCES item, data oid); CREATE INDEX ON jobs (item);
CREATE UNLOGGED TABLE scratch (); CREATE TABLE fine (id bigint NOT NULL UNIQUE);
SQL
is_deeply(
	{ map { $_->{check_name} => "@{ $_->{objects} }" =~ s/public\.//r } @{ decode_json(program('check', '--json', '-d', "$dsn{berlin} user=plain")->{out}) } },
	{ qw(no_key jobs unique_keys item_name_key foreign_keys jobs large_objects jobs.data version_columns item.lock_version),
		qw(counters item.stock job_queues jobs small_ids item_id_seq unlogged scratch) },
	'it finds each kind, without the extension and without rights');
program_like([ 'check', '-d', $dsn{berlin} ], 0, qr/Hint: Add a primary key/, 'and says what to do');

my @init = ('init', '--name', 'berlin', '-d', $dsn{berlin});
program_like([ @init, '-d', "$dsn{berlin} $_->[0]" ], 1, $_->[1], "init with $_->[0]")
  foreach [ 'password=wrong', qr/authentication failed.*hint: Check/s ], [ 'port=1', qr/hint: Start the server/ ],
  [ 'user=plain', qr/not a superuser.*hint/s ], [ 'nonsense', qr/invalid connection string/ ];
program_like([ @init, '--peer-dsn', 'password=x' ], 1, qr/without a password/, 'a password for peers is refused');
program_like(['init'], 1, qr/needs the option --name/, 'a missing option');
program_like([ @init, '--evict' ], 1, qr/has no option --evict/, 'an option of another command');
program_like([ @init, '--dry-run' ], 0, qr/ALTER SYSTEM.*CREATE EXTENSION.*CREATE ROLE.*create_group/s, '--dry-run prints the SQL');
program_like([ 'status', '-d', $dsn{berlin} ], 1, qr/not a node.*replp2p init/s, 'status without the extension');
$server{berlin}->safe_psql('postgres', q{SET allow_system_table_mods = on; ALTER VIEW pg_available_extensions RENAME TO hidden;
	CREATE VIEW pg_catalog.pg_available_extensions AS SELECT * FROM hidden WHERE name <> 'replp2p'});
program_like([ @init, '-d', "$dsn{berlin} dbname=postgres" ], 1, qr/not installed.*make install/s, 'a server without the files of the extension');
is_untouched('berlin');

program_like([ @init, '--peer-dsn', 'host=berlin.example' ], 2, qr/listen_addresses include berlin.example/, 'a server that peers could not reach');
prepare('berlin', @init);
is($server{berlin}->safe_psql('app', 'SHOW shared_preload_libraries'), 'plpgsql, replp2p', 'other libraries stay');
program_like([ @init, '--peer-dsn', 'port=1' ], 1, qr/cannot use .*--peer-dsn/s, 'a wrong address for peers');
$server{berlin}->safe_psql('app', 'CREATE ROLE watcher LOGIN IN ROLE pg_monitor');
my ($initialized) = map { program_like(\@init, 0, qr/node "berlin" is active/, "init, run $_") } 1, 2;
like($initialized->{err}, qr/belong to the group;.*\n +ALTER ROLE dba .*\n +ALTER ROLE watcher IN DATABASE app SET replp2p.adopted = off;\n.* alone,/, 'it lists the adopted roles');
like($initialized->{err}, qr/ alone,.*\n +ALTER ROLE plain IN DATABASE app SET replp2p.adopted = on;\n[^ ]/, 'and the others');
program_like([ @init, '--name', 'other' ], 1, qr/already node "berlin"/, 'but not with another name');

program_like([ @init, '--peer-dsn', 'sslmode=verify-full' ], 1, qr/set_node_dsn/, 'nor with another address');

my %add = map { $_ => [ 'add', '--name', $_, '-d', $dsn{$_}, '--via', $dsn{berlin} ] } 'lisbon', 'oslo';
program_like([ @{ $add{lisbon} }, '--name', 'berlin' ], 1, qr/already has a node "berlin"/, 'a name in use');
program_like([ @{ $add{lisbon} }, '--via', $dsn{oslo} ], 1, qr/is not a node/, '--via is no member');
program_like([ @{ $add{lisbon} }, '--role', 'king' ], 1, qr/invalid value/, 'an unknown role');
program_like([ @{ $add{lisbon} }, '-n' ], 0, qr/create_invite.*join_group/s, 'add --dry-run');
$server{lisbon}->safe_psql('postgres', 'CREATE TABLE precious ()');
program_like([ @{ $add{lisbon} }, '-d', "$dsn{lisbon} dbname=postgres" ], 1, qr/not empty.*precious/, 'a database with tables');
is_untouched('lisbon');
prepare('lisbon', @{ $add{lisbon} });
my $hba = $server{berlin}->data_dir . '/pg_hba.conf';
sub hba_prepend { my $rules = slurp_file($hba); unlink $hba; append_to_file($hba, "$_[0]\n$rules"); restart('berlin') }
hba_prepend('local app all scram-sha-256');
my ($local) = program_like($add{lisbon}, 2, qr/node "berlin", add this/, 'the line for pg_dump on the sponsor')->{err} =~ /^(local .*)/m;
hba_prepend($system_user eq 'postgres' ? $local : "$local map=own");
is_deeply(decode_json(program(@{ $add{lisbon} }, '--json')->{out}), { node_name => 'lisbon', state => 'active' }, "add, run $_") foreach 1, 2;

$server{oslo}->append_conf('postgresql.conf', "replp2p.crash_point = 'stop:join_before_piece'\nreplp2p.join_workers = 1\n");
prepare('oslo', @{ $add{oslo} });
my $adding = program_start(@{ $add{oslo} }, '-d', "$dsn{oslo} password='$ENV{PGPASSWORD}'");
program_await($adding, qr{\[[ #]+\] \d/\d tables, .* of \d+ kB});
unlike(slurp_file("/proc/$adding->{pid}/cmdline"), qr/secret/, 'the process list has no password');
is(program_stop($adding, 'INT')->{status}, 130, 'Ctrl-C during the copy');
like($adding->{err}, qr/continues in the background/, 'says what goes on');
kill 'CONT', $server{oslo}->stopped_at('join_before_piece');
like(program_like($add{oslo}, 0, qr/node "oslo" is active/, 'the next run completes it')->{err}, qr/ROLE watcher .* = off/, 'and lists the roles');

$server{oslo}->safe_psql('app', 'INSERT INTO item DEFAULT VALUES');
ok($server{lisbon}->poll_query_until('app', 'SELECT count(*) = 2 FROM item'), 'the group replicates');
is($server{$_}->safe_psql('app', q{SELECT current_setting('reserved_connections'), pg_has_role('replp2p_peer', 'pg_use_reserved_connections', 'USAGE')}),
	'12|t', "$_ reserves connections for peers") foreach Replp2p::major() >= 16 ? sort keys %server : ();
my $password = $server{oslo}->safe_psql('app', q{SELECT replp2p.peer_password('replp2p_peer')});
like(($server{oslo}->psql('app', q{SELECT replp2p.set_peer_password('replp2p_peer', 'x')}))[2], qr/has another password/, 'a stored password is not replaced');

my @rotate = ('rotate-password', '-d', $dsn{lisbon});
my $refusals = q{SELECT count(*) FROM replp2p.health() WHERE detail ~ 'refuses the password' AND heard IS NULL};
my $lisbon_file = $server{lisbon}->basedir . '/.pgpass';
my @passwords = ($password);

# Return for each node whether its stored password is the last known one or new, and opens berlin.
sub passwords
{
	my @stored = map { $server{$_}->safe_psql('app', q{SELECT replp2p.peer_password('replp2p_peer')}) } sort keys %server;
	my $states = join ' ', map {
		my ($status) = $server{berlin}->psql('app', 'SELECT', connstr => "$dsn{berlin} user=replp2p_peer password=$_");
		($_ eq $passwords[-1] ? 'old' : 'new') . ($status == 0 ? '' : '/refused');
	} @stored;

	push @passwords, $stored[0];
	return $states;
}

append_to_file($lisbon_file, "# mine\nelsewhere:*:*:other:a\\:b\n");
program_like([ @rotate, '--dry-run' ], 0, qr/set_peer_password.*\$1.*ALTER ROLE replp2p_peer LOGIN PASSWORD '[.]+'/s, 'rotate-password --dry-run');
$server{oslo}->safe_psql('postgres', 'SET replp2p.replicate_ddl = off; ALTER ROLE dba NOLOGIN');
program_like(\@rotate, 2, qr/could not log in to node "oslo".*nothing was changed/s, 'a node that it cannot reach');
is(passwords(), 'old old old', 'both change nothing');
program_like([ @rotate, '--force' ], 2, qr/node "oslo".*keep the old password/s, '--force names that node');
is(passwords(), 'new new old/refused', 'and changes the others');
# a busy machine can close the link first
ok($server{lisbon}->poll_query_until('app', "SELECT ($refusals) = 1 OR NOT connected FROM replp2p.stat_links WHERE node_name = 'oslo'"),
	'health() finds that the link to it is the last one');
$server{oslo}->safe_psql('postgres', 'SET replp2p.replicate_ddl = off; ALTER ROLE dba LOGIN');
program_like(\@rotate, 0, qr/all nodes have a new password/, 'the next run completes the change');
is(passwords(), 'new new new', 'each node has the password');
ok($server{$_}->poll_query_until('app', "SELECT ($refusals) = 0 AND bool_and(connected) FROM replp2p.stat_links"), "$_ finds nothing")
  foreach sort keys %server;
like(slurp_file($lisbon_file), qr/^# mine\nelsewhere:\*:\*:other:a\\:b$/m, 'other lines of the file stay');
my $secrets = join '|', @passwords;
ok(slurp_file($server{$_}->logfile) !~ /$secrets|replp2p1:|SCRAM-SHA-256\$/, "the log of $_ has no secret") foreach sort keys %server;

program_like([ 'leader', 'berlin', '-d', $dsn{berlin} ], 0, qr/is leading/, 'a leader needs no further edit or restart');
is($server{berlin}->safe_psql('app', q{SELECT part FROM replp2p._profile('{replp2p_before.x=1, app.x=1}') WHERE part ~ '[.]x'}),
	'setting app.x of the server', 'health() does not compare the notes of the program');

$server{oslo}->append_conf('postgresql.conf', "replp2p.crash_point = ''");
$server{oslo}->reload;
$server{oslo}->safe_psql('postgres', 'DROP DATABASE app WITH (FORCE); CREATE DATABASE app');
program_like($add{oslo}, 2, qr/"oslo" is unreachable.*replace it.*nothing was changed/s, 'add offers to replace a dead node');
my $health = [ 'health', '-d', $dsn{berlin} ];
like(program(@$health)->{out} =~ s/\s+/ /gr, qr/Start oslo,.*run "replp2p remove --evict --name oslo"/, 'a hint of health() names a command, and the node');
like(join(' ', map { $_->{hint} // '' } @{ decode_json(program(@$health, '--json')->{out}) }), qr/run "replp2p remove --evict/, 'also in JSON');
program_like([ 'leader', 'oslo', '-d', $dsn{berlin} ], 1, qr/hint: See "replp2p health"/, 'and so does that of an error');
program_like([ @{ $add{oslo} }, '--yes' ], 0, qr/node "oslo" is active/, 'it is replaced');

$server{lisbon}->safe_psql('postgres', q{SELECT pg_create_logical_replication_slot('other', 'pgoutput')});
program_like([ qw(uninstall --all --yes -d), $dsn{berlin} ], 0, qr/wal_level stays.*line \d+ of \S+pg_hba.conf/s, 'uninstall');
is_untouched($_) foreach 'berlin', 'oslo';
program_like([ qw(init --name again -d), $dsn{berlin} ], 0, qr/SET wal_level.*is active/s, 'a new group before the restart');
restart('berlin');
ok($server{berlin}->poll_query_until('app', 'SELECT replp2p.is_ready()'), 'has its settings after it');
restart('lisbon');
is($server{lisbon}->safe_psql('app', q{SELECT current_setting('shared_preload_libraries'), to_regrole('replp2p_peer')}),
	'plpgsql|', 'a server with another slot starts, without the library and the role');

my $manual = slurp_file('src/cli/replp2p.1') =~ s/\\-/-/gr;
my @commands = program('--help')->{out} =~ /^  ([a-z][a-z-]+)  /mg;
is(join(' ', grep { index($manual, $_) < 0 } map { (".B $_", program($_, '--help')->{out} =~ /(--[a-z-]+)/g) } @commands), '', 'the manual page has all commands and options');
command_like([ 'bash', '-c', '. src/cli/replp2p.bash; COMP_CWORD=1; _replp2p replp2p rej; echo $COMPREPLY; COMP_WORDS=(x add) COMP_CWORD=2; _replp2p replp2p --v; echo $COMPREPLY' ],
	qr/^rejoin\n--via$/, 'bash completes both');
done_testing();
