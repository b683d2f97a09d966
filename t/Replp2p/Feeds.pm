# Replp2p::Feeds: groups that are partners.
#
#   my ($hq, $shop) = map { feed_group($_, $schema) } [qw(a b)], ['s'];
#   partners($hq, 'shop', $shop, 'hq');          the shop connects to all nodes of headquarters
#   flow($hq, 'shop', $shop, 'hq', 'price', '{"shop_id": 7}');
#   arrives($shop, 'price', '(7,1,10)', 'the shop has its price');
package Replp2p::Feeds;

use strict;
use warnings;

use Exporter 'import';
use PostgreSQL::Test::Utils;
use Replp2p;
use Test::More;

our @EXPORT = qw(feed_group partners partner_dsn tls_enable flow rows_query arrives first_sql feed_state feeds_report damage);

# Make a group with these nodes and this schema, whose rounds follow each other quickly. Options: of Replp2p->group().
sub feed_group
{
	my ($names, $schema, %opt) = @_;

	return Replp2p->group($names, %opt, schema => $schema, conf => "replp2p.feed_interval = 50ms\n" . ($opt{conf} // ''));
}

# Run SQL on the first node of a group.
sub first_sql { return $_[0]->sql(($_[0]->names)[0], $_[1]) }

# Return the dsn by which a role reaches all nodes of a group. It ends with `tls`, or else needs no TLS.
sub partner_dsn
{
	my ($g, $role, $tls) = @_;

	return sprintf('host=%s port=%s dbname=%s user=%s%s', join(',', ('127.0.0.1') x $g->names),
		join(',', map { $_->port } $g->nodes), $Replp2p::DB, $role, $tls // ' sslmode=disable');
}

# Give each node of a group a certificate, and let it accept TLS.
sub tls_enable
{
	my ($g) = @_;

	foreach my $name ($g->names)
	{
		my $dir = $g->node($name)->data_dir;

		system_or_bail(qw(openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=test),
			'-keyout', "$dir/server.key", '-out', "$dir/server.crt");
		$g->set($name, 'ssl', 'on');
	}
}

# Let the group $client connect to the group $server. Each name is that of the other group, and the first is also a role.
# tls: as for partner_dsn().
sub partners
{
	my ($server, $client_name, $client, $server_name, $tls) = @_;

	$server->ddl("CREATE ROLE $client_name LOGIN; SELECT replp2p.add_partner('$client_name', role => '$client_name')");
	$client->ddl("SELECT replp2p.add_partner('$server_name', dsn => '@{[ partner_dsn($server, $client_name, $tls) ]}')");
}

# Let a table flow, with the filters of the sender and of the receiver, and further arguments of receive_table().
sub flow
{
	my ($sender, $receiver_name, $receiver, $sender_name, $table, @filters) = @_;
	my ($sent, $received) = map { defined $filters[$_] ? "'$filters[$_]'" : 'NULL' } 0, 1;
	my $more = defined $filters[2] ? ", $filters[2]" : '';

	$sender->ddl("SELECT replp2p.send_table('$receiver_name', '$table', $sent)");
	$receiver->ddl("SELECT replp2p.receive_table('$sender_name', '$table', $received$more)");
}

# Return a query for the rows of a table as one text, such as "(1,a) (2,b)".
sub rows_query { return "SELECT coalesce(string_agg(r::text, ' ' ORDER BY r), 'none') FROM $_[0] r" }

# Return the feeds as each running node of a group shows them.
sub feeds_report
{
	my ($g) = @_;

	return join "\n", map { "$_: " . (eval { $g->sql($_, 'TABLE replp2p.feeds; TABLE replp2p.waiting_rows') } // 'down') } $g->names;
}

# Test that a table gets these rows on the named nodes, or on all.
sub arrives
{
	my ($g, $table, $rows, $what, @names) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	return ok(!grep({ !$g->eventually($_, rows_query($table), $rows) } @names ? @names : $g->names), $what)
	  || diag(feeds_report($g)) && 0;
}

# Wait until a node shows this state for all feeds that meet a condition.
sub feed_state
{
	my ($g, $name, $state, $condition) = @_;

	return $g->eventually($name, 'SELECT string_agg(DISTINCT state, \', \') FROM replp2p.feeds WHERE ' . ($condition // 'true'), $state)
	  || diag(feeds_report($g)) && 0;
}

# Update a table on one node, as a fault of its disk would: neither its group nor a feed learns of it.
sub damage
{
	my ($g, $name, $table, $assignments) = @_;
	my $worker = $g->suspend($name, 'feed');
	my sub guard { $g->sql($name, "UPDATE pg_class SET relhastriggers = $_[0] WHERE oid = '$table'::regclass") }

	guard('false');
	$g->change_alone($name, $table, "UPDATE $table SET $assignments");
	guard('true');
	$g->sql($name, 'DELETE FROM replp2p.silent_changes');
	kill 'CONT', $worker;
}

1;
