# Two nodes run the same migration at once, or one runs only its beginning. The result is that of running it once.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl('CREATE ROLE app; CREATE TABLE t (id int PRIMARY KEY)');

# The steps of a migration for object @: Drop, drop in other words, Create, Grant, and eXtend.
my %kinds = (
	view => {
		D => 'DROP VIEW @', d => 'DROP VIEW IF EXISTS @', C => 'CREATE VIEW @ AS SELECT 1',
		G => 'GRANT SELECT ON @ TO app', X => 'GRANT INSERT ON @ TO app',
		state => q{SELECT 'exists ' || coalesce(relacl, '{}')::text FROM pg_class WHERE relname = '@'}},
	policy => {
		D => 'DROP POLICY @ ON t', d => 'DROP POLICY IF EXISTS @ ON t', C => 'CREATE POLICY @ ON t AS RESTRICTIVE USING (false)',
		G => 'ALTER POLICY @ ON t TO app', X => 'ALTER POLICY @ ON t USING (id > 0)',
		state => q{SELECT roles::text || qual FROM pg_policies WHERE policyname = '@'}});

my @pairs = ([qw(DC dC)], [qw(DCG dCG)]);
foreach my $migration (qw(DCD GDCX DCGDC))
{
	push @pairs, map { [ $migration, substr($migration, 0, $_) ] } 1 .. length $migration;
}

foreach my $kind (sort keys %kinds)
{
	my $sql = sub { my ($name, @steps) = @_; join '', map { $kinds{$kind}{$_} =~ s/@/$name/r . ";\n" } @steps };
	my @cases = map { ([ @$_, $_->[0] ], [ reverse(@$_), $_->[0] ]) } @pairs;
	my $script = sub { my ($prefix, $side) = @_; join '', map { $sql->("$prefix$_", split //, $cases[$_][$side]) } 0 .. $#cases };

	$g->ddl(join '', map { $sql->("$kind$_", 'C') . $sql->("once$_", 'C') } 0 .. $#cases);
	$g->ddl($script->('once', 2));
	$g->ddl_at_once(a => $script->($kind, 0), b => $script->($kind, 1));
	ok($g->eventually($_, q{SELECT command FROM replp2p.schema_changes WHERE state = 'failed'}, ''), "$_: no command for a $kind remains failed") foreach qw(a b);
	foreach my $i (0 .. $#cases)
	{
		my $once = $g->sql('a', $sql->("once$i", 'state'));
		is(join('|', $g->sql_all($sql->("$kind$i", 'state'))), "$once|$once", "$kind: $cases[$i][0] and $cases[$i][1]");
	}
}

my $column = 'ALTER TABLE t ADD v int;';
$g->ddl_at_once(a => $column, b => "$column ALTER TABLE t DROP v; $column");
is(join(' ', $g->sql_all(q{SELECT count(*) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'v'})), '1 1', 'one command does not stand for two');
done_testing();
