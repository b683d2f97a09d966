# A new partner needs TLS, unless its dsn says sslmode=disable. One of release 0.2.0 gets TLS if the server has it, and
# otherwise a finding in both groups. The environment of the shop's server asks for no TLS, which must not count.
use strict;
use warnings;

use Test::More;
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Program;

my $SCHEMA = 'CREATE TABLE price (id int PRIMARY KEY)';
my $hq = feed_group(['a'], $SCHEMA);
my $shop = feed_group(['s'], $SCHEMA, env => { PGSSLMODE => 'disable', PGPASSFILE => PostgreSQL::Test::Utils::tempdir_short() . '/pgpass' });
my $plain = partner_dsn($hq, 'shop', '');
my $uri = 'postgresql://shop@127.0.0.1:' . $hq->node('a')->port . '/postgres';
my $ENCRYPTED = q{SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'shop'};
my $FINDING = q{SELECT count(*) FROM replp2p.health() WHERE check_name = 'feeds' AND status = 'WARNING' AND detail ~ 'without TLS'};

# Call add_partner(), and return the dsn that it has stored, or its error.
sub stored
{
	my ($dsn, $name) = ($_[0], $_[1] // 'hq');

	eval { $shop->sql('s', "SELECT replp2p.add_partner('$name', dsn => \$\$$dsn\$\$)"); 1 } or return $@;
	return $shop->sql('s', "SELECT dsn FROM replp2p.partners WHERE partner = '$name'");
}

# Give the partner a dsn as release 0.2.0 has stored it.
sub dsn_of_0_2_0
{
	my ($dsn) = @_;
	my $label = qq({"handover": "0", "node": "s", "former_nodes": [], "partners": [{"id": "45", "name": "hq", "dsn": "$dsn"}]});

	$shop->ddl("SECURITY LABEL FOR replp2p_partners ON TABLE replp2p_feeds.positions IS '$label'");
}

my @feed = ('feed', 'hq', '--name', 'shop', '-d', Replp2p::dsn($shop->node('s'), undef, 'postgres'),
	'--via', Replp2p::dsn($hq->node('a'), undef, 'postgres'));

program_like(\@feed, 1, qr/no TLS.*ssl = on.*sslmode=disable/s, 'the program refuses a partner without TLS');
program_like([ @feed, '--peer-dsn', 'port=' . $hq->node('a')->port ], 1, qr/no TLS/, 'also at another address');
program_like([ @feed, '--peer-dsn', 'sslmode=prefer' ], 1, qr/TLS.*sslmode=disable/s, 'and a dsn that does not insist');
is(first_sql($_, q{SELECT count(*), to_regrole('replp2p_shop_at_hq'), replp2p.peer_password('replp2p_shop_at_hq') FROM replp2p.partners}), '0||',
	'it has left nothing') foreach $hq, $shop;

is(stored($plain), "$plain sslmode=require", 'add_partner() stores that a new partner needs TLS');
is(stored("$plain sslmode=''"), "$plain sslmode='' sslmode=require", 'an empty sslmode is none');
is(stored($uri), "$uri?sslmode=require", 'a URI');
is(stored("$uri?connect_timeout=5"), "$uri?connect_timeout=5&sslmode=require", 'a URI with a parameter');
is(stored("$plain sslmode=$_"), "$plain sslmode=$_", "sslmode=$_ stays") foreach qw(verify-full verify-ca require disable);
like(stored("$plain sslmode=$_"), qr/needs TLS.*sslmode=disable/s, "sslmode=$_ is refused") foreach qw(prefer allow off);
like(stored("$plain connect_timeout="), qr/needs TLS/, 'and so is a dsn to which nothing can be added');
is(stored($plain), "$plain sslmode=require", 'a later call does not inherit sslmode=disable');

$hq->ddl(q{CREATE ROLE shop LOGIN; SELECT replp2p.add_partner('shop', role => 'shop'); INSERT INTO price VALUES (1)});
flow($hq, 'shop', $shop, 'hq', 'price');
ok(feed_state($shop, 's', 'failing', q{error_message ~ 'no TLS.*ssl = on.*sslmode=disable'}), 'the feed fails, and names both ways out');
is($shop->sql('s', rows_query('price')), 'none', 'no row has crossed');

dsn_of_0_2_0($plain);
arrives($shop, 'price', '(1)', 'a partner of 0.2.0 goes on without TLS');
ok($shop->eventually('s', $FINDING, 1), 'with a finding');
ok($hq->eventually('a', $FINDING, 1), 'in both groups');
is(stored($plain), $plain, 'a script that runs again does not stop it');

stored("$plain sslmode=disable");
ok($_->eventually(($_->names)[0], $FINDING, 0), 'sslmode=disable ends the finding') foreach $shop, $hq;

dsn_of_0_2_0("$plain sslmode=allow");
ok($hq->eventually('a', $FINDING, 1), 'sslmode=allow is no such consent');
tls_enable($hq);
ok($hq->eventually('a', $ENCRYPTED), 'the partner gets TLS once the server has it');
ok($_->eventually(($_->names)[0], $FINDING, 0), 'which ends the finding') foreach $shop, $hq;

my @second = (@feed, '--name', 'second');
$second[1] = 'other';
program_like(\@second, 0, qr/connects to partner .* sslmode=require"/, 'the program connects to a partner with TLS');
program_like([ @second, '--peer-dsn', 'sslmode=disable' ], 0, qr/ sslmode=disable"/, 'or without, if it is told so');
program_like(\@second, 0, qr/ sslmode=disable"/, 'a further run keeps the sslmode');

done_testing();
