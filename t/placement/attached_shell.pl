# A statement routes no row to a shell that is attached while it runs. Nothing would check its key, and it would replace a row.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE copied (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
CREATE TABLE moved (LIKE copied INCLUDING ALL) PARTITION BY RANGE (id);
CREATE TABLE moved_0 PARTITION OF moved FOR VALUES FROM (10) TO (20); INSERT INTO moved VALUES (10, 'writer');
CREATE TABLE copied_1 (LIKE copied INCLUDING ALL); INSERT INTO copied_1 VALUES (1, 'owner');
CREATE TABLE moved_1 (LIKE copied INCLUDING ALL); INSERT INTO moved_1 VALUES (1, 'owner');
CREATE FUNCTION waits() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); PERFORM FROM pg_am; RETURN 1; END';
CREATE FUNCTION waits_later() RETURNS int VOLATILE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); PERFORM FROM pg_am; RETURN 1; END';
SQL
$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die;
$g->sql('a', "SELECT replp2p.set_placement('${_}_1', nodes => '{a}')") foreach qw(copied moved);
$g->eventually('b', 'SELECT count(*) = 2 FROM replp2p.aside_tables WHERE emptied') or die;
my ($gate, $writer) = map { $g->node('b')->background_psql('postgres', on_error_stop => 0) } 1, 2;

foreach my $case ([ copied => "COPY copied FROM STDIN WHERE waits() = 1;\n1\twriter\n\\.\n" ], [ moved => "UPDATE moved SET id = waits_later();\n" ])
{
	my ($table, $statement) = @$case;

	$gate->query_safe('BEGIN; SELECT pg_advisory_xact_lock(1)');
	$writer->{stderr} = '';
	$writer->query_until(qr/go/, "\\echo go\n$statement");
	$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
	$g->ddl("ALTER TABLE $table ATTACH PARTITION ${table}_1 FOR VALUES FROM (0) TO (10)");
	$gate->query_safe('COMMIT');
	$writer->query('SELECT 1');
	like($writer->{stderr}, qr/was attached during this statement/, "a row that is $table is refused");
	$g->sync;
	is($g->sql('a', "TABLE ${table}_1"), '1|owner', 'and the existing row stays');
}
$_->quit foreach $gate, $writer;
done_testing();
