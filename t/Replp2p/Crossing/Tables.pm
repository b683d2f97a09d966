# The features of tables that t/crossing/features.pl crosses, and the table for a pair of them.
package Replp2p::Crossing::Tables;
use strict;
use warnings;
use List::Util qw(any pairkeys);
use Replp2p;

# Each feature adds to a plain table. In SQL, {t} is the table, {i} the number of a row, and {w} its writer: 0 for
# the rows that exist before, 1 or 2. {u} is a number that is unique for one writer, but not for two.
#
#   levels        how it is partitioned
#   columns       [ name, definition, value ]. A column without a value is never written.
#   large         the same for columns that most updates leave unchanged
#   key           further columns of the primary key
#   sql           commands for the table. {key} is its key, and {by} what a unique index of it must end with.
#   each          commands for each table that stores its rows: {leaf}
#   on_node       like each, but not on the plain server
#   rule          like on_node, for a conflict handler or a merge
#   since         the first version of PostgreSQL that has it
#   refuses       the features beside which replp2p refuses this one
my @FEATURES = (
	range => { levels => ['range'] },
	list => { levels => ['list'] },
	hash => { levels => ['hash'] },
	two_levels => { levels => [ 'list', 'range' ] },
	reordered => {},    # its partitions, or its child, have the columns in another order
	inherited => {},
	no_key => {},
	composite_key => { columns => [ [ 'k', 'text', q{'k' || {i} % 3} ] ], key => ['k'] },
	text_key => {},
	unique => { columns => [ [ 'u', 'int', '{u}' ] ], sql => 'CREATE UNIQUE INDEX ON {t} (u{by})' },
	partial_index => { sql => 'CREATE INDEX ON {t} (v) WHERE n % 2 = 0' },
	expression_index => { sql => 'CREATE INDEX ON {t} (public.loud(v))' },
	exclusion => { columns => [ [ 'span', 'int4range', 'int4range({u}, {u} + 1)' ] ],
		each => 'ALTER TABLE {leaf} ADD EXCLUDE USING gist (span WITH &&)' },
	temporal => { since => 18, columns => [ [ 'room', 'int4range', q{'[1,2)'::int4range} ], [ 'during', 'int4range', 'int4range({u}, {u} + 1)' ] ],
		each => 'ALTER TABLE {leaf} ADD UNIQUE (room, during WITHOUT OVERLAPS)' },
	not_valid => { since => 18, sql => 'ALTER TABLE {t} ADD CONSTRAINT required NOT NULL v NOT VALID' },
	not_enforced => { since => 18, sql => 'ALTER TABLE {t} ADD CHECK (w < 0) NOT ENFORCED' },
	virtual => { since => 18, columns => [ [ 'vg', 'text NOT NULL GENERATED ALWAYS AS (n::text || v) VIRTUAL' ] ] },
	foreign_key => {},    # another table references it, and follows its updates and deletes
	generated => { columns => [ [ 'g', 'text GENERATED ALWAYS AS (n::text || v) STORED' ] ] },
	dropped => { columns => [ [ 'gone', 'int' ], [ 'kept', 'int', '{i}' ] ], sql => 'ALTER TABLE {t} DROP gone' },
	toast => { large => [ [ 'big', 'text', q{repeat(md5({i} || ' ' || {w}), 70)} ] ],
		each => 'ALTER TABLE {leaf} ALTER big SET STORAGE EXTERNAL' },
	domain => { columns => [ [ 'd', 'positive', '{u} + 1' ] ] },
	enum => { columns => [ [ 'e', 'mood', '(enum_range(NULL::mood))[({i} + {w}) % 3 + 1]' ] ] },
	array => { columns => [ [ 'a', 'mood[]', q{ARRAY[NULL, (enum_range(NULL::mood))[{w} + 1]]} ] ] },
	composite => { columns => [ [ 'c', 'pair', q{ROW({i} + 1, 'w' || {w})::pair} ] ] },
	trigger => { each => q{CREATE TRIGGER fire AFTER INSERT OR UPDATE OR DELETE ON {leaf}
		FOR EACH ROW EXECUTE FUNCTION fire('{t}'); ALTER TABLE {leaf} ENABLE REPLICA TRIGGER fire} },
	row_security => { each => 'ALTER TABLE {leaf} ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE POLICY even ON {leaf} USING (id::int % 2 = 0)' },
	counter => { rule => q{SELECT replp2p.set_column_merge('{leaf}', 'n', 'counter')}, refuses => ['no_key'] },
	vector_clock => { rule => q{SELECT replp2p.set_conflict_handler('{leaf}', 'vector_clock')}, refuses => ['no_key'] },
	by_column => { rule => q{SELECT replp2p.set_conflict_handler('{leaf}', 'by_column')}, refuses => ['no_key'] },
	custom => { refuses => [qw(no_key counter)], rule => q{
		CREATE FUNCTION {leaf}_older({leaf}, {leaf}, replp2p.conflict) RETURNS {leaf} IMMUTABLE LANGUAGE sql
			AS 'SELECT coalesce($1, $2)';
		SELECT replp2p.set_conflict_handler('{leaf}', 'custom', '{leaf}_older({leaf}, {leaf}, replp2p.conflict)')} },
	placed => { on_node => q{SELECT replp2p.set_placement('{leaf}', nodes => '{a,b}')},
		refuses => [qw(no_key unique exclusion temporal foreign_key counter vector_clock by_column custom)] },
);
my %FEATURES = @FEATURES;

# What all tables use. The role app owns them.
our $COMMON = <<'SQL';
CREATE EXTENSION amcheck;
CREATE ROLE app;
GRANT CREATE ON SCHEMA public TO app;
SET ROLE app;
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TYPE mood AS ENUM ('low', 'fair', 'high');
CREATE TYPE pair AS (n positive, word text);
CREATE FUNCTION loud(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN upper($1); END';
CREATE UNLOGGED TABLE fired (name text PRIMARY KEY);
CREATE FUNCTION fire() RETURNS trigger LANGUAGE plpgsql
	AS 'BEGIN INSERT INTO public.fired VALUES (TG_ARGV[0]) ON CONFLICT DO NOTHING; RETURN NULL; END';
CREATE TABLE filler (n int);
CREATE TABLE marker (n int PRIMARY KEY);
CREATE TABLE ballast (v bytea);
SQL

# The first level is partitioned by column p, and the second one by q. Both have the values 0 to 3.
my %BOUNDS = (
	range => [ 'FOR VALUES FROM (0) TO (2)', 'FOR VALUES FROM (2) TO (4)' ],
	list => [ 'FOR VALUES IN (0, 2)', 'DEFAULT' ],
	hash => [ map { "FOR VALUES WITH (MODULUS 2, REMAINDER $_)" } 0, 1 ]);
my @BY = qw(p q);

# Return a table for each feature alone, and for each pair.
sub all
{
	my ($class) = @_;
	my $major = Replp2p->major;
	my @names = grep { ($FEATURES{$_}{since} // 0) <= $major } pairkeys @FEATURES;

	return map {
		my $first = $_;
		map { $class->new($names[$first], $_ == $first ? () : $names[$_]) } $first .. $#names
	} 0 .. $#names;
}

sub new
{
	my ($class, @features) = @_;
	my $self = bless { features => \@features, name => join('__', 'x', @features) }, $class;
	my @levels = $self->_all('levels');

	@levels = ('range') if !@levels && $self->has('reordered') && !$self->has('inherited');
	$self->{levels} = [ grep { defined } @levels[ 0, 1 ] ];
	$self->{by} = [ @BY[ 0 .. $#{ $self->{levels} } ] ];
	$self->{key} = [ 'id', $self->_all('key'), @{ $self->{by} } ];
	$self->{columns} = [
		[ 'id', $self->has('text_key') ? 'text' : 'int', $self->has('text_key') ? '({i})::text' : '{i}' ],
		[ 'p', 'int', '({i} + {i} / 16) % 4' ], [ 'q', 'int', '{i} / 2 % 4' ],
		$self->_all('columns'), $self->_all('large'),
		[ 'v', 'text', q{concat_ws(' ', {i}, {w}, {round})} ], [ 'w', 'int', '{w}' ], [ 'n', 'bigint NOT NULL', '{i}' ] ];
	$self->{leaves} = [];
	$self->{definition} = $self->_definition;
	return $self;
}

sub name { return $_[0]{name} }
sub label { return join '+', @{ $_[0]{features} } }
sub is_partitioned { return scalar @{ $_[0]{levels} } }
sub has_second_key { return $_[0]->has(qw(unique exclusion temporal)) || $_[0]->has('no_key') && $_[0]->has('foreign_key') }
sub has_rule { return scalar $_[0]->_all('rule') }

# Return the table that gets inserts. Updates and deletes name the table itself.
sub into { return $_[0]->has('inherited') ? "$_[0]{name}_child" : $_[0]{name} }

# Return the tables that have rows.
sub stores { return @{ $_[0]{leaves} }, $_[0]->has('foreign_key') ? "$_[0]{name}_ref" : () }

# Return the arguments of send_table() and receive_table() for each of its feeds. The filter covers all rows.
sub feeds
{
	my ($self) = @_;
	my %is_leaf = map { $_ => 1 } @{ $self->{leaves} };

	return map { "'$_'" } $self->stores unless $self->is_partitioned;
	return qq{'$self->{name}', '{"p": [0, 1, 2, 3]}'},
	  map { "'$_'" } grep { !$is_leaf{$_} } $self->stores;
}

# Return whether it has one of these features.
sub has
{
	my ($self, @names) = @_;

	$FEATURES{$_} or die "there is no feature $_" foreach @names;
	return any { my $own = $_; any { $_ eq $own } @names } @{ $self->{features} };
}

# Return whether the manual says that replp2p refuses this pair.
sub is_refused { return $_[0]->has($_[0]->_all('refuses')) }

# Return the commands of one kind: definition, on_node or rule.
sub commands
{
	my ($self, $kind) = @_;
	return $kind eq 'definition' ? $self->{definition} : $self->_for_leaves($kind);
}

# Return the columns of its key, with commas. A table without a key has these columns, too.
sub key { return join ', ', @{ $_[0]{key} } }

# Return the columns that an insert writes: [ name, definition, value ].
sub written { return grep { defined $_->[2] } @{ $_[0]{columns} } }

# Return those that an update sets to their value. The large ones are included if asked for.
sub updated
{
	my ($self, $with_large) = @_;
	my %kept = map { $_ => 1 } @{ $self->{key} }, @BY, 'n', $with_large ? () : map { $_->[0] } $self->_all('large');

	return grep { !$kept{ $_->[0] } } $self->written;
}

# Return the values of one field of its features, as one list.
sub _all
{
	my ($self, $field) = @_;
	my @values = map { ref ? @$_ : $_ } map { $FEATURES{$_}{$field} // () } @{ $self->{features} };
	return @values;
}

sub _for_leaves
{
	my ($self, $field) = @_;

	return join '', map {
		my $sql = $_;
		map { "$sql;\n" =~ s/\{leaf\}/$_/gr =~ s/\{t\}/$self->{name}/gr } @{ $self->{leaves} }
	} $self->_all($field);
}

sub _definition
{
	my ($self) = @_;
	my ($t, $into, $key) = ($self->name, $self->into, $self->key);
	my $by = join '', map { ", $_" } @{ $self->{by} };
	my $sql = "SET LOCAL ROLE app;\n" . $self->_create($t, 0);

	if ($self->has('inherited'))
	{
		$sql .= $self->has('reordered')
		  ? "CREATE TABLE $into (" . $self->_column_list(1) . "); ALTER TABLE $into INHERIT $t;\n"
		  : "CREATE TABLE $into () INHERITS ($t);\n";
		push @{ $self->{leaves} }, $into;
	}
	# a child inherits no index
	foreach my $table ($self->has('inherited') ? ($t, $into) : $t)
	{
		$sql .= "ALTER TABLE $table ADD PRIMARY KEY ($key);\n" unless $self->has('no_key');
		$sql .= "$_;\n" =~ s/\{t\}/$table/gr =~ s/\{by\}/$by/gr foreach grep { $table eq $t || /INDEX/ } $self->_all('sql');
	}
	if ($self->has('foreign_key'))
	{
		# columns that can be NULL are no key for replp2p
		$sql .= "ALTER TABLE $into ADD UNIQUE ($key);\n" if $self->has('no_key');
		$sql .= "CREATE TABLE ${t}_ref AS SELECT 0 AS own, $key FROM $t WITH NO DATA; ALTER TABLE ${t}_ref ADD PRIMARY KEY (own),
			ADD FOREIGN KEY ($key) REFERENCES $into ($key) ON UPDATE CASCADE ON DELETE CASCADE;\n";
	}
	return $sql . $self->_for_leaves('each');
}

sub _column_list
{
	my ($self, $is_reversed) = @_;
	my @columns = map { "$_->[0] $_->[1]" } @{ $self->{columns} };

	return join ', ', $is_reversed ? reverse @columns : @columns;
}

# Return the commands that create a table of some level, with its partitions.
sub _create
{
	my ($self, $name, $level, $parent, $bound) = @_;
	my $method = $self->{levels}[$level];
	my $by = $method ? " PARTITION BY $method ($BY[$level])" : '';
	my $sql = !$parent ? "CREATE TABLE $name (" . $self->_column_list(0) . ")$by;\n"
	  : !$self->has('reordered') ? "CREATE TABLE $name PARTITION OF $parent $bound$by;\n"
	  : "CREATE TABLE $name (" . $self->_column_list($level % 2) . ")$by; ALTER TABLE $parent ATTACH PARTITION $name $bound;\n";

	push @{ $self->{leaves} }, $name unless $method;
	return $sql . join '', map { $self->_create("${name}_$_", $level + 1, $name, $BOUNDS{$method}[$_]) } $method ? (0, 1) : ();
}

1;
