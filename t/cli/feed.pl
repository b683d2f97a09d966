# The program connects a shop (s, later also t) to headquarters (a and b), shows their feeds, and removes them.
# Each server has its own password file, and headquarters asks partners for their password.
use strict;
use warnings;
use HTTP::Tiny;
use JSON::PP;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Program;

my $ROLE = 'replp2p_shop_at_hq';
my $SCHEMA = 'CREATE TABLE price (id int PRIMARY KEY); CREATE TABLE sale (id int PRIMARY KEY)';
sub home { return (env => { HOME => File::Spec->rel2abs(PostgreSQL::Test::Utils::tempdir()) }) }
my $hq = feed_group([qw(a b)], $SCHEMA, options => { map { $_ => { home() } } qw(a b) });
my $shop = feed_group(['s'], $SCHEMA, home());
tls_enable($hq);

sub dsn { return 'host=127.0.0.1 dbname=postgres port=' . ($hq->node($_[0]) // $shop->node($_[0]))->port }
sub password_of { return $shop->sql($_[0], "SELECT replp2p.peer_password('$ROLE')") }
sub traces { return $_[0]->sql($_[1], q{SELECT (SELECT count(*) FROM pg_seclabel), to_regnamespace('replp2p_feeds'),
	(SELECT count(*) FROM pg_trigger WHERE tgname ~ 'replp2p'), (SELECT count(*) FROM pg_roles WHERE rolname = 'replp2p_shop_at_hq')}) }

sub login_by
{
	my ($method, $refusal) = @_;

	foreach my $node ($hq->nodes)
	{
		my $file = $node->data_dir . '/pg_hba.conf';
		my $rules = slurp_file($file) =~ s/.*$ROLE.*\n//r;

		unlink $file;
		append_to_file($file, "host all $ROLE all $method\n$rules");
		$node->reload;
		$hq->wait_until(sub { qx{psql -Xw -c '' 'host=127.0.0.1 dbname=postgres user=$ROLE port=@{[ $node->port ]}' 2>&1} =~ $refusal }) or die;
	}
}

my @feed = ('feed', 'hq', '--name', 'shop', '-d', dsn('s'), '--via', dsn('a'));
program_like([ 'feed', '-d', dsn('s') ], 0, qr/no tables/, 'a group without feeds');
program_like([ 'feed', 'hq', '-d', dsn('s') ], 1, qr/needs its name, --name and --via/, 'a partner needs both options');
program_like([ @feed, '-d', dsn('b') ], 1, qr/its own partner/, 'and another group');
program_like([ @feed, '--peer-dsn', 'user=peer' ], 1, qr/password for peers/, 'and a role of its own');
program_like([ @feed, '--dry-run' ], 0, qr/add_partner\('hq', dsn.*CREATE ROLE $ROLE LOGIN PASSWORD '...'.*add_partner\('shop', role/s, 'a dry run');
program_like([ @feed, '--peer-dsn', 'user=' . $hq->sql('a', 'SELECT current_user') ], 1, qr/cannot be a superuser/, 'the second group refuses');
is(join(' ', traces($shop, 's'), traces($hq, 'a'), password_of('s')), '0||0|0 0||0|0 ', 'none of these has left anything');

login_by('reject', qr/rejects/);
program_like(\@feed, 2, qr/pg_hba.conf.*hostssl  postgres  $ROLE  127.0.0.1\/32  scram-sha-256/s, 'it prints the line that the partner lacks');
my $password = password_of('s');
login_by('scram-sha-256', qr/no password/);
program_like(\@feed, 0, qr/connects to partner "hq" by "host=127.0.0.1,127.0.0.1 /, 'a second run completes it, with all members');
is(password_of('s'), $password, 'and keeps the password');
unlike(join('', map { slurp_file($_->logfile) . qx{pg_dump '@{[ $_->connstr('postgres') ]}'} } $hq->nodes, $shop->nodes), qr/$password|SCRAM-SHA-256\$/,
	'no log and no dump has it');
like(eval { $shop->sql('s', q{SELECT replp2p.add_partner('x', dsn => 'host=x dbname=x user=x password=x')}) } // $@, qr/contains a password/,
	'and a dsn, which all users can read, cannot have one');
program_like([ @feed, '--name', 'other' ], 1, qr/has a partner "hq" with another role/, 'an existing partner is not replaced');

flow($hq, 'shop', $shop, 'hq', 'price');
flow($shop, 'hq', $hq, 'shop', 'sale');
$hq->ddl(q{INSERT INTO price VALUES (1); SELECT replp2p.set_feed_node('b')});
$shop->sql('s', 'INSERT INTO sale VALUES (1)');
arrives($shop, 'price', '(1)', 'rows go down');
arrives($hq, 'sale', '(1)', 'and up, to a member that the program has not visited');

ok(feed_state($hq, 'b', 'current', q{direction = 'receive'}) && feed_state($shop, 's', 'current'), 'the feeds are current');
program_like([ 'feed', '-d', dsn('a') ], 0, qr/^ ?shop +receive +public.sale +current +\d+\.\d s +b/m, 'the table has the lag from the feed node');
is(join(' ', map { "$_->{direction} $_->{state}" } @{ decode_json(program('feed', '--json', '-d', dsn('s'))->{out}) }), 'receive current send current', 'as JSON');

my $server = program_start('serve', '--listen=0', '-d', dsn('s'));
my ($url) = program_await($server, qr{(http://\S+)\n});
my $metrics = HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("${url}metrics")->{content};
like($metrics, qr/^replp2p_feed_$_\{direction="send",partner="hq",state="current"\} \d/m, "the metric $_") foreach qw(tables lag_seconds);
program_stop($server, 'TERM');

$shop->add_cluster('t', home(), conf => "replp2p.feed_interval = 50ms\n");
program_like([ 'add', '--name', 't', '-d', dsn('t'), '--via', dsn('s') ], 0, qr/is active/, 'a node joins the shop');
push @{ $shop->{names} }, 't';
$shop->ddl(q{SELECT replp2p.set_feed_node('t')});
ok(feed_state($shop, 't', 'current'), 'it has the definitions and the password, and takes over');
$hq->sql('a', 'INSERT INTO price VALUES (2)');
arrives($shop, 'price', '(1) (2)', 'and receives');

$shop->sql($_, "SELECT replp2p.set_peer_password('$ROLE', '$_', true)") foreach qw(s t);
program_like(\@feed, 0, qr/connects to partner/, 'a further run mends the passwords');
is(password_of('t'), password_of('s'), 'on all members');
unlink map { $shop->sql($_, q{CREATE TEMP TABLE h (h text); COPY h FROM PROGRAM 'echo $HOME'; TABLE h}) . '/.pgpass' } qw(s t);
program_like(\@feed, 2, qr/lacks its password/, 'a group without the password must confirm that it takes the role');

program_like([ @feed, '--via', dsn('b') ], 2, qr/lacks its password/, 'another member knows that the program has created the role');

my $LOOKALIKE = 'replp2p_jobs_at_night';
my $lookalike = "SELECT rolpassword FROM pg_authid WHERE rolname = '$LOOKALIKE'";
$hq->ddl("CREATE ROLE $LOOKALIKE LOGIN PASSWORD 'of the user'");
my $verifier = $hq->sql('a', $lookalike) or die;
program_like([ 'feed', 'night', '--name', 'jobs', '-y', '-d', dsn('s'), '--via', dsn('a') ], 0, qr/connects to partner "night"/,
	'a partner can have a role of the user');
is($hq->sql('a', $lookalike), $verifier, 'which keeps its password, although the program would choose the same name');

program_like([ 'uninstall', '--all', '-y', '-d', dsn('a') ], 0, qr/feeds of these partners will end.*: .*shop/, 'uninstall names the partners');
is(traces($hq, $_), '0||0|0', "$_ has no label, schema, trigger or role of feeds") foreach qw(a b);
is($hq->sql($_, $lookalike), $verifier, "$_ keeps the role of the user") foreach qw(a b);
is($hq->sql('a', 'INSERT INTO sale VALUES (2); ' . rows_query('sale')), '(1) (2)', 'received rows stay, and are writable');

done_testing();
