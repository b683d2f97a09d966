# A command that changes a role of a group acts on all nodes of that group, or is refused.
use strict;
use warnings;
use Replp2p;
use Replp2p::Cases;
use Test::More;

my $OFF = 'SET replp2p.replicate_ddl = off';
my $REFUSED = qr/ERROR: .*on only some nodes.*HINT/s;

sub said { my ($g, $name, $database, $sql) = @_; return ($g->node($name)->psql($database, $sql))[2] }
sub can_login { my ($g) = @_; return join '', $g->sql_all(q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'ann'}) }

# Make a node of a second group, in the database shop of a server.
sub shop_add
{
	my ($g, $name, $sponsor) = @_;
	my $server = $g->node($name);
	my $dsn = Replp2p::dsn($server, 'shop');

	$server->safe_psql('postgres', 'CREATE DATABASE shop');
	Replp2p::create_extension($server, 'shop');
	$server->safe_psql('shop', 'ALTER ROLE ann IN DATABASE shop SET replp2p.adopted = on');
	$server->safe_psql('shop', $sponsor
		? sprintf(q{SELECT replp2p.join_group('%s', '%s', '%s')}, $name, $dsn, $g->node($sponsor)->safe_psql('shop', 'SELECT replp2p.create_invite()'))
		: "SELECT replp2p.create_group('$name', '$dsn')");
	$server->safe_psql('shop', q{SELECT replp2p.wait_for_ready('3 minutes')});
	return;
}

cases([qw(a b)], { schema => 'CREATE ROLE ann LOGIN; CREATE ROLE staff ROLE ann' },
	'In another database, a command cannot change a role of the group, or its database' => sub {
		my ($g) = @_;

		is(said($g, 'a', 'template1', $_), '', "allowed: $_")
		  foreach 'CREATE ROLE own IN ROLE staff', 'REVOKE staff FROM own', 'ALTER ROLE own LOGIN',
		  'ALTER ROLE ann IN DATABASE template1 SET work_mem = 999', 'ALTER ROLE own IN DATABASE postgres SET work_mem = 999',
		  'ALTER ROLE ann IN DATABASE postgres SET replp2p.adopted = on', 'ALTER DATABASE postgres RESET temp_tablespaces',
		  'ALTER ROLE postgres PASSWORD NULL', "$OFF; ALTER ROLE ann LOGIN", 'SET replp2p.replicate_roles = off; ALTER ROLE ann LOGIN';
		like(said($g, 'a', 'template1', $_), qr/$REFUSED.*database "postgres"/s, "refused: $_")
		  foreach 'ALTER ROLE ann NOLOGIN', q{SET ROLE ann; ALTER USER CURRENT_USER PASSWORD 'x'}, 'ALTER ROLE ann RENAME TO anna',
		  'ALTER ROLE ann SET work_mem = 999', 'ALTER ROLE ann IN DATABASE postgres SET work_mem = 999', 'DROP ROLE own, ann',
		  'REVOKE staff FROM ann', 'GRANT pg_read_all_data TO ann', 'ALTER GROUP staff DROP USER ann', 'CREATE ROLE club ROLE ann',
		  'DO $$BEGIN ALTER ROLE ann NOLOGIN; END$$', 'REVOKE CONNECT ON DATABASE postgres FROM ann',
		  'ALTER DATABASE postgres OWNER TO ann', 'ALTER DATABASE postgres SET work_mem = 999';
		$g->ddl('GRANT CONNECT ON DATABASE postgres TO ann; ALTER DATABASE postgres OWNER TO staff');
		like(said($g, 'a', 'template1', $_), $REFUSED, "refused: $_") foreach 'DROP OWNED BY ann', 'REASSIGN OWNED BY staff TO ann';
		$g->ddl('DROP OWNED BY ann; REASSIGN OWNED BY staff TO postgres');
		is($g->sql('b', q{SELECT datdba FROM pg_database WHERE datname = 'postgres'}), 10, 'there they are replicated');
		is(said($g, 'a', 'template1', 'DROP OWNED BY ann; REASSIGN OWNED BY staff TO ann'), '', 'and then they are allowed elsewhere');
		$g->node('a')->restart;
		like(said($g, 'a', 'template1', 'ALTER ROLE ann NOLOGIN'), $REFUSED, 'also directly after a start');
		is(can_login($g), 'tt', 'nothing is changed');
		$g->ready('a');
		$g->ddl_alone('a', 'DROP ROLE own');
	},

	'The password of the first superuser is set on all nodes, or the command is refused' => sub {
		my ($g) = @_;
		my $setting = 'replp2p.replicate_superuser_password';

		like(said($g, 'a', 'postgres', $_), qr/$REFUSED.*$setting/s, "refused: $_")
		  foreach q{ALTER ROLE postgres PASSWORD 'x'}, 'ALTER USER CURRENT_USER LOGIN PASSWORD NULL';
		is(said($g, 'a', 'postgres', $_), '', "allowed: $_")
		  foreach 'ALTER ROLE postgres LOGIN', "$OFF; ALTER ROLE postgres PASSWORD 'x'",
		  q{SET application_name = 'Patroni'; DO $$BEGIN ALTER ROLE postgres WITH SUPERUSER LOGIN PASSWORD 'x'; END$$};

		$g->set($_, $setting, 'on') foreach $g->names;
		like(said($g, 'a', 'postgres', q{ALTER ROLE postgres LOGIN PASSWORD 'x'}), $REFUSED, 'with the setting, it must be the only change');
		like(said($g, 'a', 'template1', q{ALTER ROLE postgres PASSWORD 'x'}), $REFUSED, 'and belongs into the database of the node');
		$g->ddl('ALTER ROLE postgres PASSWORD NULL');
		is(join('', $g->sql_all('SELECT rolpassword IS NULL FROM pg_authid WHERE oid = 10')), 'tt', 'there it is replicated');
	});

cases([],
	'A role of two groups is changed only if the command reaches the servers of both' => sub {
		my $g = Replp2p->group([qw(a b)], conf => "max_worker_processes = 20\n");

		$g->ddl('CREATE ROLE ann LOGIN');
		shop_add($g, 'b');
		$g->ddl('ALTER ROLE ann NOLOGIN');
		is(can_login($g), 'ff', 'the second group has no further server');
		like(said($g, 'b', 'shop', 'ALTER ROLE ann LOGIN'), qr/$REFUSED.*replp2p.replicate_ddl\(\)/s, 'but the first one has');

		my $c = $g->add_cluster('c', no_extension => 1);
		$c->safe_psql('postgres', 'CREATE ROLE ann');
		shop_add($g, 'c', 'b');
		like(said($g, 'b', 'postgres', 'ALTER ROLE ann LOGIN'), $REFUSED, 'now both have');
		like(said($g, 'a', 'postgres', 'ALTER ROLE ann LOGIN'), qr/only some nodes.*server of node "b"/s, 'a server with one group learns that from the others');
		$g->node('b')->safe_psql($_, q{SELECT replp2p.replicate_ddl('ALTER ROLE ann LOGIN')}) foreach qw(postgres shop);
		ok($g->node($_)->poll_query_until('postgres', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'ann'}), "the hint helps: $_")
		  foreach qw(a c);
	});

done_testing();
