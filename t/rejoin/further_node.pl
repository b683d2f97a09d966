# "replp2p add" turns a standby or a backup of a member into a further node, which fetches only what has changed.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Replp2p::Ledger;
use Replp2p::Placement;
use Replp2p::Program;
use Replp2p::Ends;

may_end($SLOT_IS_MISSING);

sub group
{
	my ($names, $conf) = @_;

	return Replp2p->group($names, conf => "max_wal_senders = 6\n" . ($conf // ''), schema => Replp2p::Ledger->schema . <<'SQL');
CREATE TABLE large (id int PRIMARY KEY, v text);
INSERT INTO large SELECT generate_series(1, 50000);
CREATE TABLE log (v text);
ANALYZE large;
SQL
}

# Start the server "new" from a base backup of a.
sub copy_start
{
	my ($g, @options) = @_;
	my $copy = $g->{nodes}{new} = Replp2p::Cluster->new('new');

	system_or_bail('pg_basebackup', '--no-sync', '--checkpoint=fast', '-d', $g->node('a')->connstr . ' application_name=new', '-D', $copy->data_dir, @options);
	$copy->append_conf('postgresql.conf', 'port = ' . $copy->port);
	$copy->start;
}

# Return the command of the manual.
sub add
{
	my ($g, @options) = @_;
	my ($command) = slurp_file('contrib/docs/migrate.md') =~ /^## From a standby.*?^replp2p (.*?) --yes$/ms;
	my %ours = (oslo => 'new', 'host=oslo.example' => $g->node('new')->connstr('postgres'),
		'host=berlin.example' => $g->node(($g->names)[-1])->connstr('postgres'));

	return [ map({ $ours{$_} // $_ } split ' ', $command), @options ];
}

sub added
{
	my ($g, $ledger) = @_;

	program_like(add($g, '--yes'), 0, qr/"new" is active/, $_) foreach 'it becomes a node', 'a second run changes nothing';
	push @{ $g->{names} }, 'new';
	ok($ledger->advances, 'clients write on');
	$ledger->stop;
	$ledger->kept($g, 'in the end');
	is($g->sql('new', 'SELECT * FROM replp2p.verify()'), '', 'rows and schemas are equal');
	is($g->sql('a', q{SELECT count(*) FROM replp2p.stat_members WHERE state IN ('evicted', 'left')}), 0, 'its source is the same member');
}

sub read_little
{
	my ($g) = @_;

	unlike($g->node('new')->log_text, qr/comparing all|all rows of table "public.large/, 'it has not read the large table');
	is($g->sql('new', 'SELECT count(*) FROM replp2p.conflicts'), 0, 'it has no unsent writes');
}

cases([],
	'A standby is promoted after the checks, and leaves no slot' => sub {
		my $g = group(['a']);
		my $ledger = Replp2p::Ledger->start(a => $g->node('a')->connstr('postgres'));

		copy_start($g, '-R', '--create-slot', '--slot=for_new');
		$g->set('a', 'synchronous_standby_names', 'new');
		$g->eventually('a', q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication}) or die;
		program_like(add($g, '--yes'), 1, qr/wait for this standby/, 'commits must not wait for it');
		$g->set('a', 'synchronous_standby_names', undef);
		$g->eventually('a', q{SELECT bool_and(sync_state = 'async') FROM pg_stat_replication}) or die;
		program_like(add($g, '--yes', '--name=a'), 1, qr/already has a node/, 'it needs a name of its own');
		program_like(add($g, '--yes', '--peer-dsn=port=1'), 1, qr/--peer-dsn/, 'and an address');
		program_like(add($g), 2, qr/standby of node "a".*promote.*"for_new".*nothing was changed/s, 'the plan');
		program_like(add($g, '--dry-run'), 0, qr/pg_promote.*pg_drop_replication_slot.*rejoin/s, '--dry-run');
		is($g->sql('new', 'SELECT pg_is_in_recovery()'), 't', 'it is still a standby');
		$g->sql('new', 'SELECT pg_wal_replay_pause()');
		$g->sql('a', q{UPDATE large SET v = 'later' WHERE id < 10; INSERT INTO log VALUES ('later')});
		$g->sql('a', 'VACUUM large');    # its replay conflicts with a query that waits for the promotion
		$g->set('new', 'max_standby_streaming_delay', 0);
		added($g, $ledger);
		read_little($g);
		is($g->sql('a', q{SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical'}), 0, 'the slot is gone');
	},
	'A backup of an idle member has missed schema changes, and is interrupted' => sub {
		my $g = group([qw(a b)], "restart_after_crash = on\n");
		my $ledger = Replp2p::Ledger->start(b => $g->node('b')->connstr('postgres'));

		$g->ddl('CREATE TABLE placed (id int PRIMARY KEY); CREATE TABLE converted (id int PRIMARY KEY, v int)');
		$g->sql('a', q{INSERT INTO placed VALUES (1); INSERT INTO converted VALUES (1, 1); INSERT INTO log VALUES ('before')});
		place($g, 'a', 'placed');
		copy_start($g);
		$g->sql('b', $_) foreach 'ALTER TABLE large ADD more int', 'UPDATE large SET more = 1 WHERE id < 10',
		  'ALTER TABLE converted ADD r float DEFAULT random()', 'INSERT INTO placed VALUES (2)';
		$g->set('new', 'replp2p.crash_point', 'rejoin_has_left');
		program_like(add($g, '--yes'), 1, qr/copy of node "a"/, 'its server crashes');
		$g->crashed_at('new', 'rejoin_has_left');
		$g->eventually('new', 'SELECT true') or die;
		like(refusal($g, 'new', 'DELETE FROM large'), qr/does not accept writes/, 'it refuses writes');
		added($g, $ledger);
		read_little($g);
		settled($g, 'placed', 1);
		is($g->sql('new', 'SELECT count(*) FROM placed'), 2, 'it does not use the replica of its source');
	},
	'What was written to the copy itself is replaced' => sub {
		my $g = group(['a']);

		copy_start($g);
		$g->sql('new', q{SET replp2p.allow_lost_writes = on; UPDATE large SET v = 'trial' WHERE id = 1});
		added($g, Replp2p::Ledger->start(a => $g->node('a')->connstr('postgres')));
		is($g->sql('a', 'SELECT count(v) FROM large'), 0, 'the group does not get it');
	},
	'A restored dump compares its tables' => sub {
		my $g = group(['a']);

		$g->add_cluster('new', no_extension => 1)->safe_psql('postgres', 'CREATE ROLE peer LOGIN');
		IPC::Run::run([ 'pg_dump', $g->node('a')->connstr('postgres') ], '|', [ 'psql', '-Xq', $g->node('new')->connstr('postgres') ]) or die;
		$g->sql('new', q{UPDATE large SET v = 'writable' WHERE id = 1});
		program_like(add($g), 2, qr/restored dump.*nothing was changed/s, 'the plan');
		added($g, Replp2p::Ledger->start(a => $g->node('a')->connstr('postgres')));
	},
	'A standby of the leader becomes a node that can lead' => sub {
		my $g = group([qw(a b c)], $LEADER_CONF);

		leader_set($g, 'a');
		my $ledger = Replp2p::Ledger->start(any => all_hosts($g));
		copy_start($g, '-R');
		added($g, $ledger);
		read_little($g);
		all_follow($g);
		leader_set($g, 'new');
		is($g->sql('new', 'INSERT INTO ledger DEFAULT VALUES RETURNING id > (SELECT max(id) FROM ledger)'), 't', 'ids go on');
	});
done_testing();
