# The changes that t/crossing/features.pl makes in each table.
#
# The rows of a table form a square. Row 16 * x + y belongs to change x of the first writer, and to change y of the
# second one. So the id of a wrong row names its change, and each change of one writer meets each of the other one.
# A new row has the id of such a row, plus a multiple of 1000.
package Replp2p::Crossing::Changes;
use strict;
use warnings;
use List::Util qw(pairgrep pairkeys);
use Replp2p;

my $SIDE = 16;
my $MAJOR = Replp2p->major;

# Each change is one transaction. Its function gets an object with the methods at the end, and returns SQL.
#
#   empties       it removes all rows, and would hide the faults of other changes. So it runs apart from them.
#   is_prepared   its transaction is prepared before it commits
#   since         the first version of PostgreSQL that has it
my @CHANGES = pairgrep { ($b->{since} // 0) <= $MAJOR } (
	insert => { sql => sub { $_[0]->insert(1000) } },
	update => { sql => sub { $_[0]->update($_[0]->settings('id::int')) } },
	update_key => { sql => sub { $_[0]->update('id = id::int + 2000') } },
	move => { sql => sub { $_[0]->update('p = 3 - p, q = 3 - q') } },
	delete => { sql => sub { $_[0]->delete } },
	upsert => { sql => \&upsert },
	merge => { sql => \&merge },
	copy => { sql => \&copy },
	savepoint => { sql => \&savepoint },
	prepared => { sql => sub { $_[0]->update($_[0]->settings('id::int')) . $_[0]->insert(7000) }, is_prepared => 1 },
	copy_on_error => { since => 17, sql => \&copy_on_error },
	merge_by_source => { since => 17, sql => \&merge_by_source },
	returning_old => { since => 18, sql => \&returning_old },
	upsert_select => { since => 19, sql => \&upsert_select },
	truncate => { sql => \&truncate_and_fill, empties => 1 },
);
my %CHANGES = @CHANGES;
my @SQUARE = grep { !$CHANGES{$_}{empties} } pairkeys @CHANGES;
my %PLACE = map { $SQUARE[$_] => $_ } 0 .. $#SQUARE;

die 'the square is too small' if @SQUARE > $SIDE;

sub names { return pairkeys @CHANGES }
sub empties { return $CHANGES{ $_[0] }{empties} }
sub is_prepared { return $CHANGES{ $_[0] }{is_prepared} }

# An expression for the place of the change to which a row belongs for the first writer, and the name of that change.
our $PLACE_OF_ROW = "id::int % 1000 / $SIDE";
sub name_at { return $SQUARE[ $_[0] ] }

# Return the statements of a change. `round` gets into the values, and `file` is a path that the writer may use.
sub statements
{
	my ($change, $table, $writer, $round, $file) = @_;
	my $place = $PLACE{$change};
	my @all = map { my $x = $_; map { $SIDE * $x + $_ } 0 .. $#SQUARE } 0 .. $#SQUARE;
	my @ids = grep { !defined $place || ($writer == 1 ? int($_ / $SIDE) : $_ % $SIDE) == $place } @all;

	return $CHANGES{$change}{sql}->(bless { table => $table, writer => $writer, round => $round, file => $file, ids => \@ids });
}

sub upsert
{
	my ($self) = @_;
	my $table = $self->{table};
	my $action = $table->has('no_key') ? 'DO NOTHING'
	  : '(' . $table->key . ') DO UPDATE SET ' . $self->settings('t.id::int', 'with large values');

	return $self->insert(0, 3000) =~ s/;\n/ ON CONFLICT $action;\n/r;
}

sub merge
{
	my ($self) = @_;
	my ($t, $source) = ($self->{table}->name, $self->source(0, 4000));

	return "MERGE INTO $t t USING $source ON t.id::int = i WHEN MATCHED AND i % 5 = 0 THEN DELETE"
	  . ' WHEN MATCHED THEN UPDATE SET ' . $self->settings('i', 'with large values')
	  . ' WHEN NOT MATCHED THEN INSERT (' . $self->column_names . ') VALUES (' . $self->row . ");\n";
}

sub copy
{
	my ($self) = @_;

	return '\copy (SELECT ' . $self->row . ' FROM ' . $self->source(5000) . ") TO '$self->{file}'\n"
	  . '\copy ' . $self->{table}->into . ' (' . $self->column_names . ") FROM '$self->{file}'\n";
}

# The last column is n. A third of the rows have no number there.
sub copy_on_error
{
	my ($self) = @_;
	my $row = $self->row =~ s/, i$/, CASE WHEN i % 3 = 0 THEN 'none' ELSE i::text END/r;

	return "\\copy (SELECT $row FROM " . $self->source(8000) . ") TO '$self->{file}'\n"
	  . '\copy ' . $self->{table}->into . ' (' . $self->column_names . ") FROM '$self->{file}' (ON_ERROR ignore)\n";
}

sub merge_by_source
{
	my ($self) = @_;
	my ($t, $source, $is_own) = ($self->{table}->name, $self->source(9000), $self->condition);

	return "WITH done AS (MERGE INTO $t t USING $source ON t.id::int = i"
	  . " WHEN NOT MATCHED BY SOURCE AND $is_own AND id::int % 5 = 0 THEN DELETE"
	  . " WHEN NOT MATCHED BY SOURCE AND $is_own THEN UPDATE SET " . $self->settings('id::int')
	  . ' WHEN NOT MATCHED THEN INSERT (' . $self->column_names . ') VALUES (' . $self->row . ')'
	  . " RETURNING merge_action(), t.*) SELECT FROM done LIMIT 0;\n";
}

sub returning_old
{
	my ($self) = @_;

	return $self->update($self->settings('id::int')) =~ s/(.*);\n/WITH done AS ($1 RETURNING old, new) SELECT FROM done LIMIT 0;\n/r;
}

sub upsert_select
{
	my ($self) = @_;
	my $action = $self->{table}->has('no_key') ? 'DO NOTHING' : '(' . $self->{table}->key . ') DO SELECT FOR UPDATE';

	return $self->insert(0, 10000) =~ s/(.*);\n/WITH done AS ($1 ON CONFLICT $action RETURNING t.*) SELECT FROM done LIMIT 0;\n/r;
}

sub savepoint
{
	my ($self) = @_;

	return $self->update('n = n + 10') . "SAVEPOINT s;\n" . $self->delete . $self->insert(6000) . "ROLLBACK TO s; RELEASE s;\n"
	  . $self->update($self->settings('id::int'));
}

# Afterwards the table has the rows that all other changes expect. The ways hold apply up, so the TRUNCATE must not
# wait for other nodes.
sub truncate_and_fill
{
	my ($self) = @_;
	my ($t, $key) = ($self->{table}->name, $self->{table}->key);

	local $self->{writer} = 0;
	return "SET LOCAL replp2p.ddl_lock = force; TRUNCATE $t CASCADE;\n" . $self->insert(0)
	  . ($self->{table}->has('foreign_key') ? "INSERT INTO ${t}_ref SELECT id::int, $key FROM $t;\n" : '');
}

#
# Parts of statements, for the rows of one change.
#

sub insert
{
	my ($self, @offsets) = @_;
	return sprintf("INSERT INTO %s AS t (%s) SELECT %s FROM %s;\n", $self->{table}->into, $self->column_names, $self->row,
		$self->source(@offsets));
}

sub update { return 'UPDATE ' . $_[0]{table}->name . " t SET $_[1] WHERE " . $_[0]->condition . ";\n" }
sub delete { return 'DELETE FROM ' . $_[0]{table}->name . ' WHERE ' . $_[0]->condition . ";\n" }

# A key is compared as it is, so that a node without a replica can send the condition to a holder.
sub condition { return "id = ANY ('{" . join(',', @{ $_[0]{ids} }) . "}')" }

# Return a FROM item with the column i: each id plus each offset.
sub source
{
	my ($self, @offsets) = @_;
	return "unnest('{" . join(',', map { my $offset = $_; map { $_ + $offset } @{ $self->{ids} } } @offsets) . "}'::int[]) s (i)";
}

sub column_names { return join ', ', map { $_->[0] } $_[0]{table}->written }
sub row { my ($self) = @_; return join ', ', map { $self->value($_, 'i') } $self->{table}->written }

# Return the SET list of an update. `i` is an expression for the number of the row.
sub settings
{
	my ($self, $i, $with_large) = @_;
	return join ', ', "n = t.n + $self->{writer}", map { "$_->[0] = " . $self->value($_, $i) } $self->{table}->updated($with_large);
}

sub value
{
	my ($self, $column, $i) = @_;
	my %is = (i => $i, w => $self->{writer}, round => $self->{round},
		u => $self->{writer} ? "($i + 100000 + $self->{writer})" : $i);

	return $column->[2] =~ s/\{(\w+)\}/$is{$1}/gr;
}

1;
