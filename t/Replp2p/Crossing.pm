# Replp2p::Crossing: a group and a plain server with the same tables, for t/crossing/features.pl.
#
# A cell is [ table, change ]: one transaction. In a pass, node a writes some cells, and they reach another node in
# one way. If there is a second writer, it is node b. Node c only receives, and has no replica of placed tables.
package Replp2p::Crossing;
use strict;
use warnings;
use List::Util qw(any shuffle uniq);
use PostgreSQL::Test::Utils qw(append_to_file);
use Replp2p;
use Replp2p::Crossing::Changes;
use Replp2p::Crossing::Tables;
use Replp2p::Feeds;

our $CONF = "max_locks_per_transaction = 1024\nmax_prepared_transactions = 5\nmax_wal_senders = 6\n";
my $scripts = 0;

# Make the servers and these tables. refusals() says which tables were left out.
sub new
{
	my ($class, @tables) = @_;
	my $g = Replp2p->group([qw(a b c)], conf => $CONF);
	my $self = bless { g => $g, tables => \@tables, refusals => {}, round => 0 }, $class;

	$g->add_cluster('plain', no_extension => 1, conf => "${CONF}shared_preload_libraries = ''\nwal_level = replica\n");
	$g->sql($_, $Replp2p::Crossing::Tables::COMMON) foreach 'plain', 'a';
	$self->_commands_try('plain', 'definition');
	$self->_commands_try('a', $_) foreach 'definition', 'on_node';
	$self->settle;
	return $self;
}

sub group { return $_[0]{g} }
sub tables { return @{ $_[0]{tables} } }

# Return a hash: the label of a table => [ 'PostgreSQL' or 'replp2p', the message ].
sub refusals { return $_[0]{refusals} }

# Set the conflict handlers and merges, unless that is done.
sub rules_set
{
	my ($self) = @_;

	return if $self->{has_rules}++;
	$self->_commands_try('a', 'rule');
	$self->settle;
}

sub _commands_try
{
	my ($self, $name, $kind) = @_;

	foreach my $table ($self->tables)
	{
		my $sql = $table->commands($kind) or next;

		next if eval { $self->{g}->sql($name, "BEGIN;\n${sql}COMMIT"); 1 };
		my ($message) = $@ =~ /ERROR:  (.*?)'?$/m or die $@;
		$self->{refusals}{ $table->label } = [ $name eq 'plain' ? 'PostgreSQL' : 'replp2p', $message =~ s/"[^"]*x__[^"]*"/"t"/gr ];
		$self->{tables} = [ grep { $_ != $table } $self->tables ];
	}
}

# Let these cells take a way, with one or two writers. Return the way's proof and a list of what is wrong:
# [ table, change, text ]. Die if the way is not taken, or if the group cannot go on.
sub pass
{
	my ($self, $way, $writers, @cells) = @_;
	my $g = $self->{g};
	my $empties = Replp2p::Crossing::Changes::empties($cells[0][1]);
	my $has_rival = $writers == 2 || $way->{discards};

	$self->_refill if !$self->{is_filled} && (!$empties || $has_rival);
	$self->{round}++;
	$self->{rivals} = $has_rival ? { map { $_->name => [ _rival_cells($_, $empties) ] } Replp2p::Crossing::Ways::tables_of(@cells) } : {};
	@$self{qw(writers receiver is_filled)} = ($writers, 'b', 0);
	$g->sql('b', 'BEGIN READ WRITE; DELETE FROM fired; COMMIT') if $way->{fires};
	if ($writers == 2)
	{
		$g->sql('a', q{SELECT replp2p.pause_apply('b')});
		$g->sql('b', q{SELECT replp2p.pause_apply('a')});
	}
	my $proof = $way->{take}->($self, @cells);

	$g->sql_all('SELECT replp2p.resume_apply()');
	$self->settle;
	my @wrong = ($self->_differences($way, @cells), $way->{fires} && $writers == 1 ? $self->_silent_triggers(@cells) : ());
	push @wrong, $self->partner_differences(@cells) if $way->{feeds};
	$self->_soundness_check;
	$way->{undo}->($self, @cells) if $way->{undo};
	$self->{is_filled} = $empties && !$has_rival && !@wrong && @cells == $self->tables;
	return ($proof, @wrong);
}

# Return what the second writer does to a table. A TRUNCATE meets another one, or all other changes.
sub _rival_cells
{
	my ($table, $empties) = @_;
	my $also_empties = $empties && rand() < 0.5;

	return map { [ $table, $_ ] }
	  grep { !Replp2p::Crossing::Changes::empties($_) == !$also_empties } Replp2p::Crossing::Changes::names();
}

sub _refill
{
	my ($self) = @_;

	$self->{round}++;
	$self->run([ 'a', 'plain' ], 1, [ map { [ $_, 'truncate' ] } $self->tables ], unprepared => 1);
	$self->settle;
	# The next updates of half of the rows then only refer to their large values.
	my $sql = join '', map { 'UPDATE ' . $_->name . " SET w = w WHERE id::int % 2 = 0;\n" } grep { $_->has('toast') } $self->tables;
	foreach my $name ($sql ? grep { $self->{g}->sql($_, 'SHOW transaction_read_only') eq 'off' } 'a', 'b' : ())
	{
		$self->{g}->sql($name, $sql);
		$self->settle;
	}
}

#
# For the ways.
#

sub writers { return $_[0]{writers} }

# Name the node at the end of the way, if that is not b.
sub receiver_set { $_[0]{receiver} = $_[1] }

# Return what the second writer has yet to do to these tables, which is then up to the caller.
sub rival_cells_take
{
	my ($self, @tables) = @_;
	return map { @{ delete $self->{rivals}{ $_->name } // [] } } @tables;
}

# Write cells on a and on the plain server. A second writer changes half of their tables before, and the others
# afterwards, so each writer wins some conflicts. The options are those of script().
sub write
{
	my ($self, $cells, %opt) = @_;
	my @tables = $self->{writers} == 2 ? shuffle(Replp2p::Crossing::Ways::tables_of(@$cells)) : ();

	$self->run(['b'], 2, [ $self->rival_cells_take(splice @tables, 0, @tables / 2) ]);
	$self->run([ 'a', $self->{writers} == 1 ? 'plain' : () ], 1, $cells, %opt);
	$self->run(['b'], 2, [ $self->rival_cells_take(@tables) ]);
}

# Run cells on some servers at the same time, as the first or the second writer.
sub run
{
	my ($self, $names, $writer, $cells, %opt) = @_;

	$self->finish(map { $self->start($_, $self->script($writer, $cells, %opt)) } @$names) if @$cells;
}

# Return a script for psql. Options:
#   together     all cells are one transaction, which ends with this SQL
#   unprepared   no transaction is prepared
#   open         with together: the caller begins and ends the transaction
sub script
{
	my ($self, $writer, $cells, %opt) = @_;
	my $file = "$PostgreSQL::Test::Utils::tmp_check/rows." . ++$scripts;
	my $statements = sub { join '', map { Replp2p::Crossing::Changes::statements($_->[1], $_->[0], $writer, $self->{round}, $file) } @_ };
	my $end = sub {
		!$opt{unprepared} && (any { Replp2p::Crossing::Changes::is_prepared($_->[1]) } @_)
		  ? "PREPARE TRANSACTION 'cell'; COMMIT PREPARED 'cell';\n" : "COMMIT;\n";
	};

	return $statements->(@$cells) if $opt{open};
	return "BEGIN;\n" . $statements->(@$cells) . "$opt{together};\n" . $end->(@$cells) if defined $opt{together};
	return join '', map { "BEGIN;\n" . $statements->($_) . $end->($_) } @$cells;
}

# Start psql with a script. Further arguments are its options.
sub start
{
	my ($self, $name, $script, @options) = @_;
	my $file = "$PostgreSQL::Test::Utils::tmp_check/script." . ++$scripts;

	append_to_file($file, "SET client_min_messages = warning;\n$script");
	return $self->{g}->client($name, '', qw(psql -XAtq -v ON_ERROR_STOP=1 -v VERBOSITY=verbose), @options, '-f', $file);
}

sub finish
{
	my ($self, @clients) = @_;

	$_->{handle}->finish or die "a client of $_->{name} has failed: $_->{output}" foreach @clients;
}

# Wait until a Perl condition is true. Die as soon as a server is down, or a change fails.
sub await
{
	my ($self, $what, $condition) = @_;
	my $g = $self->{g};

	$g->wait_until(sub {
		return 1 if $condition->();
		foreach my $name (grep { $g->node($_)->{_pid} } $g->names)
		{
			my $failed = $g->sql($name, q{SELECT concat_ws(' ', origin, last_error) FROM replp2p.stat_lag
				WHERE state = 'error' AND last_error !~ 'deadlock|serialize|lock'});
			die "apply has stopped on $name: $failed\n" if $failed;
		}
		return 0;
	}) or die "timeout while waiting for $what\n";
}

# Wait until a node has applied all that another one has committed.
sub applied_await
{
	my ($self, $name, $origin) = @_;
	my $g = $self->{g};
	my $seq = $g->seq($origin);

	$self->await("$name to apply the changes of $origin",
		sub { $g->sql($name, "SELECT bool_or(applied_seq >= $seq) FROM replp2p.stat_lag WHERE origin = '$origin'") eq 't' });
}

# Wait until all nodes have applied everything, and no replica is being filled.
sub settle
{
	my ($self) = @_;
	my $g = $self->{g};

	foreach my $origin ($g->names)
	{
		$self->applied_await($_, $origin) foreach grep { $_ ne $origin } $g->names;
	}
	$g->sync;
	$self->await('the replicas of placed tables',
		sub { !any { $_ } $g->sql_all(q{SELECT count(*) FROM replp2p.placements WHERE state <> 'active'}) });
}

# Return another group with the same tables, which is made at the first call. Its only node is "partner".
sub partner
{
	my ($self) = @_;
	my @tables = grep { !Replp2p::Crossing::Ways::feed_detour($_) } $self->tables;

	return $self->{partner} if $self->{partner};
	$self->{partner} = feed_group(['partner'], $Replp2p::Crossing::Tables::COMMON, conf => $CONF);
	$self->{g}{nodes}{partner} = $self->{partner}->node('partner');
	$self->finish($self->start('partner', join '', map { "BEGIN;\n" . $_->commands('definition') . "COMMIT;\n" . $_->commands('rule') } @tables));
	$self->{g}->ddl('CREATE ROLE partner LOGIN');
	return $self->{partner};
}

# Return a further plain server with the same tables, which is made at the first call. Its name is "subscriber".
sub subscriber
{
	my ($self) = @_;

	return $self->{g}->node('subscriber') if $self->{g}->node('subscriber');
	my $node = $self->{g}->add_cluster('subscriber', no_extension => 1,
		conf => "${CONF}shared_preload_libraries = ''\nwal_retrieve_retry_interval = 10ms\n");

	$self->{g}->sql('subscriber', $Replp2p::Crossing::Tables::COMMON);
	$self->finish($self->start('subscriber', join '', map { "BEGIN;\n" . $_->commands('definition') . "COMMIT;\n" } $self->tables));
	return $node;
}

# Wait until the partner has a row that is written now, and compares no table. Die as soon as its rounds fail.
sub partner_await
{
	my ($self) = @_;
	my $marker = $self->{g}->sql('a', 'INSERT INTO marker SELECT count(*) FROM marker RETURNING n');

	$self->await('the feeds of the partner', sub {
		my ($has_marker, $is_current, $error) = split /\|/, first_sql($self->{partner}, <<"SQL"), 3;
SELECT EXISTS (SELECT FROM marker WHERE n = $marker), bool_and(state = 'current'),
	min(error_message) FILTER (WHERE state = 'stopped' OR failing_since < now() - interval '10 s') FROM replp2p.feeds
SQL
		die "the feeds fail: $error\n" if $error;
		return $has_marker eq 't' && $is_current eq 't';
	});
}

#
# Checks.
#

# Return what is wrong in the partner's copies of the tables of some cells.
sub partner_differences
{
	my ($self, @cells) = @_;
	my @fed = grep { !Replp2p::Crossing::Ways::feed_detour(@$_) } @cells;

	return @fed ? $self->_differences({ model => 'a', compares => ['partner'] }, @fed) : ();
}

sub subscriber_differences
{
	my ($self, @cells) = @_;

	return $self->_differences({ model => 'b', compares => ['subscriber'] }, @cells);
}

# Return a hash: "table store place" => a digest of these rows.
sub _digests
{
	my ($self, $name, @tables) = @_;
	my $sql = join '', map {
		my $label = $_->label;
		map { "SELECT '$label $_ ' || $Replp2p::Crossing::Changes::PLACE_OF_ROW, count(*) || ' ' || sum(hashtextextended(t::text, 0))"
			  . " FROM ONLY $_ t GROUP BY 1;\n" } $_->stores
	} @tables;
	my $client = $self->start($name, $sql);

	$self->finish($client);
	return { map { split /\|/ } split /\n/, $client->{output} };
}

# With one writer, each node must equal the plain server. With two, it must equal a. A displaced row returns, and
# a handler runs, a moment after the change that causes it. So nodes may differ while they converge.
sub _differences
{
	my ($self, $way, @cells) = @_;
	my ($model, @names) = ($way->{model} // ($self->{writers} == 1 ? 'plain' : ()), $way->{compares} ? @{ $way->{compares} } : $self->{g}->names);
	my @tables = Replp2p::Crossing::Ways::tables_of(@cells);
	my %by_label = map { $_->label => $_ } @tables;
	my $quiet_s = $self->{writers} == 2 ? $PostgreSQL::Test::Utils::timeout_default / 6 : 0;
	my ($changed_at, $fewest, @wrong);

	Replp2p::Cluster::wait_until(sub {
		my $expected = $self->_digests($model, @tables);

		@wrong = ();
		foreach my $name (@names)
		{
			my $found = $self->_digests($name, @tables);

			foreach my $rows (sort grep { ($found->{$_} // '') ne ($expected->{$_} // '') } uniq(keys %$expected, keys %$found))
			{
				my ($label, $store, $place) = split ' ', $rows;
				my $change = Replp2p::Crossing::Changes::empties($cells[0][1]) ? $cells[0][1] : Replp2p::Crossing::Changes::name_at($place);

				push @wrong, [ $by_label{$label}, $change, "$store on $name differs from $model" ]
				  unless $self->_may_differ($by_label{$label}, $store);
			}
		}
		@tables = Replp2p::Crossing::Ways::tables_of(@wrong);
		($changed_at, $fewest) = (time, scalar @wrong) if !defined $fewest || @wrong < $fewest;
		return !@wrong || time >= $changed_at + $quiet_s;
	});
	return @wrong;
}

# The manual's limit for tables without a key: after conflicts in a unique index, health() asks for a comparison.
sub _may_differ
{
	my ($self, $table, $store) = @_;

	return $self->{writers} == 2 && $table->has('no_key') && $table->has_second_key
	  && any { $_ } $self->{g}->sql_all("SELECT count(*) FROM replp2p.health() WHERE status <> 'OK' AND detail ~ '$store'");
}

sub _silent_triggers
{
	my ($self, @cells) = @_;
	my %fired = map { $_ => 1 } split /\n/, $self->{g}->sql('b', 'TABLE fired');

	return map { [ $_, $cells[0][1], 'its trigger has not fired on b' ] } grep { $_->has('trigger') && !$fired{ $_->name } } Replp2p::Crossing::Ways::tables_of(@cells);
}

# Die if health() has a critical finding, or if an index of the receiver lacks a row.
sub _soundness_check
{
	my ($self) = @_;
	my $g = $self->{g};

	foreach my $name ($g->names)
	{
		my $found = $g->sql($name, q{SELECT string_agg(detail, '; ') FROM replp2p.health() WHERE status = 'CRITICAL' AND heard IS NULL});
		die "health() on $name: $found\n" if $found;
	}
	$g->sql($self->{receiver}, <<'SQL');
SELECT count(bt_index_check(indexrelid, heapallindexed => true)) FROM pg_index JOIN pg_class c ON c.oid = indexrelid
WHERE relkind = 'i' AND relname ~ '^x__' AND relam = (SELECT oid FROM pg_am WHERE amname = 'btree')
	AND indrelid NOT IN (SELECT relation FROM replp2p.aside_tables)
SQL
}

1;
