# A shop in Django sells under select_for_update(), and never more than it has. It finds the leader among three hosts.
# Only one instance migrates, because Django takes no lock for that.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p::App;

my $app = Replp2p::App->new;
my $g = $app->group;
@ENV{qw(PYTHONPATH DJANGO_SETTINGS_MODULE PYTHONDONTWRITEBYTECODE)} = ('t/apps/django', 'settings', 1);

sub instance
{
	my ($name, $port) = @_;
	return ($app->hosts($port), '/usr/bin/python3', 't/apps/django/sell.py');
}

sub faults
{
	my ($name) = @_;

	return $app->lost($name, 'SELECT receipt FROM shop_sale'), split /\n/, $g->sql($name, <<'SQL');
SELECT format('of 50 pieces, %s are sold and %s in stock', count(s.id), stock)
FROM shop_item i LEFT JOIN shop_sale s ON item_id = i.id GROUP BY i.id HAVING count(s.id) + stock <> 50 LIMIT 3
SQL
}

command_ok([ $app->hosts, qw(/usr/bin/python3 -m django migrate --run-syncdb) ], 'Django creates its tables');
$g->sql('a', 'INSERT INTO shop_item (stock) SELECT 50 FROM generate_series(1, 10000)');

$app->survives_kills(\&instance, \&faults);
$app->fails_without_leader(\&instance, \&faults);

done_testing();
