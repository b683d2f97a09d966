# The program looks before it acts: a wrong value, a copy for staging, and an old backup do no harm.
use strict;
use warnings;
use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Ends;
use Replp2p::Program;

may_end($SLOT_IS_MISSING);
may_end(qr/no_such_library/);

sub on { my ($g, $name, @command) = @_; return [ @command, '-d', $g->node($name)->connstr('postgres') ] }
sub password_file { return rel2abs("$PostgreSQL::Test::Utils::tmp_check/$_[0].pgpass") }

# Return the nodes on which ALTER SYSTEM has stored a text.
sub having
{
	my ($g, $text) = @_;
	return join ' ', grep { slurp_file($g->node($_)->data_dir . '/postgresql.auto.conf') =~ /$text/ } $g->names;
}

# Start a server with a password file of its own.
sub start
{
	my ($g, $name) = @_;
	local $ENV{PGPASSFILE} = password_file($name);

	$g->node($name)->start;
}

# Make a group whose peers need a password.
sub group_with_password
{
	my $g = Replp2p->group([qw(a b)], conf => "max_wal_senders = 6\n", schema => <<~'SQL');
		CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT generate_series(1, 10);
		CREATE TABLE log (v text); INSERT INTO log VALUES ('x');
		SQL

	foreach my $name ($g->names)
	{
		my $hba = $g->node($name)->data_dir . '/pg_hba.conf';
		my $rules = slurp_file($hba);

		$g->sql($name, q{SET replp2p.replicate_roles = off; ALTER ROLE peer PASSWORD 'first'});
		unlink $hba;
		append_to_file($hba, "host all peer 127.0.0.1/32 scram-sha-256\n$rules");
		password_store($name, 'first');
		$g->node($name)->stop;
		start($g, $name);
	}
	$g->up($_) foreach $g->names;
	$g->sync;
	return $g;
}

sub password_store
{
	my ($name, $password) = @_;

	unlink password_file($name);
	append_to_file(password_file($name), "*:*:*:peer:$password\n");
	chmod 0600, password_file($name);
}

# Make a server from a base backup of another one, and do not start it.
sub backup
{
	my ($g, $name, $source) = @_;
	my $copy = $g->{nodes}{$name} = Replp2p::Cluster->new($name);

	system_or_bail('pg_basebackup', '--no-sync', '--checkpoint=fast', '-d', $g->node($source)->connstr, '-D', $copy->data_dir);
	$copy->append_conf('postgresql.conf', 'port = ' . $copy->port);
	password_store($name, 'first');
}

cases([],
	'config set takes back a value with which nobody can log in' => sub {
		my $g = Replp2p->group([qw(a b)]);
		my @set = qw(config set session_preload_libraries);

		program_like(on($g, 'a', @set, 'auto_explain, plpgsql'), 0, qr/b: in effect/, 'a right value');
		program_like(on($g, 'a', @set, 'no_such_library'), 1, qr/failed on node "a".*no_such_library/s, 'a wrong one');
		program(@{ on($g, 'a', @set, '') });    # only some versions of the server can store an empty list
		program_like(on($g, 'a', @set, 'auto_explain, plpgsql'), 0, qr/b: in effect/, 'an empty one locks nobody out');

		$g->sql('a', q{SET replp2p.replicate_roles = off; ALTER ROLE postgres SET session_preload_libraries = plpgsql});
		program_like(on($g, 'a', @set, 'no_such_library'), 1, qr/failed on node "a"/, 'a value that only the superuser overrides');
		$g->sql('a', q{SET replp2p.replicate_roles = off; ALTER ROLE peer SET session_preload_libraries = plpgsql});
		program_like(on($g, 'a', @set, 'no_such_library'), 1, qr/failed on node "b"/, 'a value that fails only on the second node');
		is(having($g, "= 'auto_explain, plpgsql'"), 'a b', 'both nodes have the former value');

		program_like(on($g, 'a', qw(config set statement_timeout 30)), 1, qr/failed on node "a".*timeout/s, 'a timeout without its unit');
		$g->sql('a', 'ALTER SYSTEM SET statement_timeout = 1; SET statement_timeout = 0; SELECT pg_reload_conf()');
		program_like(on($g, 'a', qw(config reset statement_timeout)), 0, qr/b: in effect/, 'the program can undo one that was set by hand');
		program_like(on($g, 'a', qw(config set ssl_ciphers HIGH)), 0, qr/cannot be tried without a restart/, 'a setting of TLS');
		program_like(on($g, 'a', qw(config set ssl on)), 1, qr/failed on node "a".*server\.crt/s, 'a file for TLS that is missing');
		program_like(on($g, 'a', qw(config set shared_buffers 20MB)), 2, qr/cannot be tried without a restart/, 'a value that needs a restart');

		# The lock holds the program until it has logged in. It then waits for the stopped postmaster to reload.
		$g->set('b', 'replp2p.connect_timeout', '2s');
		my $postmaster = $g->node('b')->{_pid};
		my $lock = $g->node('b')->background_psql('postgres');
		$lock->query_safe('BEGIN; LOCK pg_catalog.pg_file_settings');
		my $run = program_start(@{ on($g, 'b', @set, 'no_such_library') });
		$g->eventually('b', q{SELECT bool_or(wait_event_type = 'Lock' AND query ~ 'pg_file_settings') FROM pg_stat_activity}) or die;
		kill 'STOP', $postmaster;
		$lock->query_safe('COMMIT');
		ok($g->wait_until(sub { having($g, 'no_such_library') eq 'b' }), 'a trial has begun');
		kill 'INT', $run->{pid};
		kill 'CONT', $postmaster;
		program_stop($run);
		$lock->quit;
		is(having($g, 'no_such_library'), '', 'Ctrl-C does not leave its value');
	},

	'add and rejoin give a node what config has changed, and no other setting' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "max_wal_senders = 6\n");
		my $values = q{SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings
			WHERE name IN ('geqo_effort', 'geqo_threshold', 'replp2p.minority_writes', 'synchronous_standby_names')};

		$g->set('a', 'geqo_threshold', 20);
		program_like(on($g, 'a', qw(config set geqo_effort 7)), 0, qr/b:\ in\ effect/x, 'a setting from before the backup');
		backup($g, 'restored', 'b');
		program_like(on($g, 'a', 'config', @$_), 0, qr/b:\ in\ effect/x, "@$_")
		  foreach [qw(reset geqo_effort)], [qw(set replp2p.minority_writes reject)], [qw(set synchronous_standby_names replp2p)];

		$g->add_cluster('c', conf => "max_wal_senders = 6\n");
		program_like(on($g, 'c', qw(add --name c --via), $g->node('a')->connstr('postgres'), '--peer-dsn', $g->dsn_of('c')),
			0, qr/minority_writes.*synchronous_standby_names.*active/sx, 'add names the settings');
		is($g->sql('c', $values), '5 12 reject replp2p', 'the new node has them');

		$g->node('b')->stop;
		$g->{nodes}{b} = delete $g->{nodes}{restored};
		start($g, 'b');
		program_like(on($g, 'b', 'rejoin', '--peer-dsn', 'port=' . $g->node('b')->port), 0, qr/"b"\ is\ active/x, 'rejoin');
		is($g->sql('b', $values), '5 12 reject replp2p', 'so has a node from a backup, which loses what was reset');
	},

	'The password for peers counts before others that are not meant for their role' => sub {
		my $g = group_with_password();

		unlink password_file('a');
		append_to_file(password_file('a'), "127.0.0.1:*:*:*:admin\r\n*:*:*:peer:first");
		chmod 0600, password_file('a');
		$g->node('b')->stop;
		{
			local $ENV{PGPASSWORD} = 'admin';
			start($g, 'b');
		}
		$g->up('b');
		is($g->sql($_, 'SELECT * FROM replp2p.verify()'), '', "$_ logs in to the other node") foreach $g->names;
	},

	'status keeps long names distinct' => sub {
		my @names = map { "postgres$_.example.com" } 1, 2;
		my $g = Replp2p->group(\@names);

		program_like(on($g, $names[0], 'status'), 0, qr/postgres1[.]exa~.*postgres2[.]exa~/sx, 'they lose their common end');
	},

	'No command changes another node from a copy for staging' => sub {
		my $g = group_with_password();

		backup($g, 'staging', 'a');
		start($g, 'staging');
		foreach my $command ([qw(config set work_mem 9MB)], ['rotate-password'], [qw(remove --name b --yes)], [qw(leader b)], [qw(leader --off)])
		{
			program_like(on($g, 'staging', @$command), 1, qr/is a clone of node "a"/, "@$command");
		}
		program_like(on($g, 'b', qw(add --name b --via), $g->node('staging')->connstr('postgres')), 1, qr/is a clone/, 'add --via');
		program(@{ on($g, 'staging', qw(remove --name b --evict --yes)) });
		is(having($g, 'work_mem'), '', 'the nodes have their settings');
		is($g->sql($_, q{SELECT replp2p.peer_password('peer'), replp2p.is_ready(true)}), 'first|t', "$_ is as it was") foreach $g->names;
		is($g->sql('a', q{SELECT count(*) FROM replp2p.members WHERE status = 'admitted'}), 2, 'and none is evicted');
		program_like(on($g, 'staging', 'config'), 0, qr/wal_level/, 'a command that only reads');
	},

	'add and rejoin take a backup that is older than the password for peers, and count rows first' => sub {
		my $g = group_with_password();
		my @add = (qw(add --name new --via), $g->node('a')->connstr('postgres'));

		backup($g, 'new', 'a');
		backup($g, 'restored', 'b');
		program_like(on($g, 'a', 'rotate-password'), 0, qr/new password/, 'the password changes');
		$g->sql('a', q{DELETE FROM t WHERE id <= 3; UPDATE t SET v = 'later' WHERE id = 4; INSERT INTO t VALUES (11); INSERT INTO log VALUES ('x')});
		$g->sync;

		start($g, 'new');
		program_like(on($g, 'new', @add), 2, qr/removes 3 rows .* replaces 1\n +public.t: 3 removed and 1 replaced, of 10\nContinue/, 'the plan of add');
		password_store('new', 'of another group');
		program_like(on($g, 'new', @add, '--yes'), 1, qr/has another password/, 'a password that did not come with the backup');
		like(slurp_file(password_file('new')), qr/of another group/, 'stays');
		password_store('new', 'first');
		program_like(on($g, 'new', @add, '--yes'), 0, qr/removes 3 rows.*"new" is active/s, 'add, which also counts if it does not ask');

		$g->node('b')->stop;
		$g->{nodes}{b} = delete $g->{nodes}{restored};
		start($g, 'b');
		password_store('b', 'between the two');
		program_like(on($g, 'b', qw(rejoin --discard)), 2, qr/removes 3 rows .*Continue/s, 'the plan of rejoin --discard');
		program_like(on($g, 'b', 'rejoin', '--peer-dsn', 'port=' . $g->node('b')->port), 0, qr/"b" is active/, 'rejoin');
		push @{ $g->{names} }, 'new';
		$g->sql($_, "INSERT INTO log VALUES ('$_')") foreach $g->names;
		$g->sync;
		$g->same($_) foreach qw(t log);

		$g->change_alone('b', 't', 'INSERT INTO t VALUES (20), (21); DELETE FROM t WHERE id = 5');
		program_like(on($g, 'b', qw(repair -t t --from a)), 2, qr/removes 2 rows that node "a" lacks/, 'the plan of repair');
	});

done_testing();
