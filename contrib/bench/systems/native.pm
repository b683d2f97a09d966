# Built-in logical replication, one way, as it comes: one publication, and a subscription with
# default options on each receiver.
package System::native;

use strict;
use warnings;

use parent -norequire, 'Bench::System';

my $READY = <<'SQL';
SELECT count(*) > 0 AND bool_and(srsubstate = 'r') FROM pg_subscription_rel
SQL

# options of CREATE SUBSCRIPTION
sub options { return '' }

sub set_up
{
	my ($self, $origin) = @_;
	$origin->sql('CREATE PUBLICATION everything FOR ALL TABLES');
	$origin->sql('GRANT pg_read_all_data TO peer');
}

sub add_peer
{
	my ($self, $origin, $receiver) = @_;

	$receiver->schema_from($origin);
	$self->subscribe($origin, $receiver);
}

# The second publisher subscribes to the first only for the initial copy.
sub add_writer
{
	my ($self, $origin, $writer, $receiver) = @_;

	$self->add_peer($origin, $writer);
	$writer->sql('DROP SUBSCRIPTION ' . subscription($writer, $origin));
	$self->set_up($writer);
	$self->subscribe($writer, $receiver, 'copy_data = false');
}

sub add_shop
{
	my ($self, $origin, $shop, $table, $column, $value) = @_;
	my $name = $shop->name;

	$origin->sql("CREATE PUBLICATION $name FOR TABLE $table WHERE ($column = $value)");
	$shop->sql(sprintf("CREATE SUBSCRIPTION $name CONNECTION '%s' PUBLICATION $name", $origin->dsn));
	$shop->poll($READY, 'initial copy');
}

sub subscribe
{
	my ($self, $origin, $receiver, @more) = @_;
	my $options = join ', ', $self->options || (), @more;

	$receiver->sql(sprintf("CREATE SUBSCRIPTION %s CONNECTION '%s' PUBLICATION everything%s",
		subscription($receiver, $origin), $origin->dsn, $options && " WITH ($options)"));
	$receiver->poll($READY, 'initial copy');
}

sub subscription
{
	my ($receiver, $origin) = @_;
	return "from_$origin->{name}_to_$receiver->{name}";
}

sub no_mesh { return 'PostgreSQL 15 has no origin = none: both ways would go round for ever (16 has)' }

sub role
{
	my ($self, $process) = @_;
	return 'walsender' if $process->{type} eq 'walsender';
	return 'launcher' if $process->{type} eq 'logical replication launcher';
	return 'apply' if $process->{type} eq 'logical replication worker';
	return undef;
}

sub ways
{
	return [ '',
		sub { $_[0]->sql('ALTER SUBSCRIPTION ' . subscription(@_) . ' DISABLE'); idle($_[1]) },
		sub { },
		sub { $_[0]->sql('ALTER SUBSCRIPTION ' . subscription(@_) . ' ENABLE') } ];
}

# A disabled subscription's worker ends at its leisure.
sub idle
{
	my ($origin) = @_;
	$origin->poll('SELECT NOT EXISTS (SELECT FROM pg_stat_replication)', 'the walsender goes on');
}

1;
