# A concurrent row gets the same value from USING on all nodes, or its change fails, whatever became of the types.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $size = q{CREATE TYPE size AS ENUM ('small', 'large')};
my $g = Replp2p->group([qw(a b)], schema => <<SQL);
CREATE DOMAIN word text COLLATE "C.utf8"; CREATE DOMAIN old_word text COLLATE "C.utf8"; CREATE EXTENSION citext;
$size; CREATE TYPE color AS ENUM ('red');
CREATE TABLE other (id int PRIMARY KEY, w word, u text); CREATE TABLE own (id int PRIMARY KEY, w old_word);
CREATE TABLE labels (id int PRIMARY KEY, c color); CREATE TABLE sizes (id int PRIMARY KEY, e size, f size);
CREATE TABLE sorted (id int PRIMARY KEY, w word, c text COLLATE "POSIX"); CREATE TABLE bytes (id int PRIMARY KEY, c text);
CREATE TYPE state AS ENUM ('new', 'done'); CREATE TABLE states (id int PRIMARY KEY, s state);
CREATE TYPE pair AS (x int, y int); CREATE TABLE pairs (id int PRIMARY KEY, p pair);
CREATE TYPE tag AS ENUM ('a', 'x'); CREATE TABLE tags (id int PRIMARY KEY, l tag[]);
CREATE TABLE mail (id int PRIMARY KEY, c citext); INSERT INTO mail VALUES (1, 'x');
SQL

# Insert a row on b while a alters its table.
sub converts
{
	my ($table, $row, $command, $expected) = @_;

	$g->ddl_at_once(b => "INSERT INTO $table VALUES ($row)", a => "ALTER TABLE $table $command");
	is($g->sql($_, "SELECT t = '$expected'::$table FROM $table t WHERE id = 2"), 't', "$_: $command") for qw(a b);
}

converts('other', q{2, U&'\00E4', ''}, q{ALTER u TYPE bool USING upper(w) = U&'\00C4'}, "(2,\xc3\xa4,t)");
converts('own', q{2, U&'\00E4'}, q{ALTER w TYPE bool USING upper(w) = U&'\00C4'; DROP DOMAIN old_word}, '(2,t)');
converts('labels', q{2, 'red'}, q{ALTER c TYPE text USING CASE WHEN c IS NOT NULL THEN upper(c::text) END; DROP TYPE color}, '(2,RED)');
converts('tags', q{2, '{a,x}'}, q{ALTER l TYPE text[] USING array_remove(l::text[], 'x'); DROP TYPE tag}, '(2,{a})');
converts('sorted', q{2, 'a', 'b'}, q{ALTER w TYPE bool USING w || c < 'B' COLLATE "C"}, '(2,f,b)');
converts('states', q{2, 'new'}, q{ALTER s TYPE bool USING s < 'done'; ALTER TYPE state ADD VALUE 'open' BEFORE 'done'}, '(2,t)');
$g->ddl_at_once(b => q{INSERT INTO bytes VALUES (2, 'x')}, a => q{SET bytea_output = escape; ALTER TABLE bytes ALTER c TYPE text USING c || '\x41'::bytea::text});
is($g->sql($_, 'TABLE bytes'), '2|xA', "$_ computes constants with the settings of the command") for qw(a b);

like($g->sql_as($g->sql('a', 'SELECT user'), 'a', q{ALTER TABLE mail ALTER c TYPE text USING NULLIF(c, 'none')}),
	qr/ERROR:  0A000.*in NULLIF/s, 'a comparison that would lose its operator is refused');
converts('mail', q{2, 'NONE'}, q{ALTER c TYPE text USING CASE WHEN c = 'none' THEN NULL ELSE c END}, '(2,)');

# The row of b fails on a. Then run the commands there, of which only the last one makes it pass.
sub waits_for
{
	my ($table, $expected, @commands) = @_;

	foreach my $command (@commands)
	{
		my $attempts = $g->sql('a', 'SELECT coalesce(max(attempts), 0) FROM replp2p.failed_changes');

		$g->eventually('a', "SELECT EXISTS (TABLE $table) OR EXISTS (SELECT FROM replp2p.failed_changes WHERE attempts > $attempts)") or die;
		like($g->sql('a', 'SELECT error_message FROM replp2p.failed_changes'), qr/type was dropped or changed/, "the row fails before $command");
		$g->ddl_alone('a', $command);
	}
	$g->sync;
	is($g->sql($_, "TABLE $table"), $expected, "then $_ has the row of $table") for qw(a b);
}

$g->write_at_once(b => q{INSERT INTO sizes VALUES (2, 'large', 'small')},
	a => 'ALTER TABLE sizes ALTER e TYPE bool USING e > f; ALTER TABLE sizes DROP f; DROP TYPE size');
waits_for('sizes', '2|t', q{CREATE TYPE size AS ENUM ('large', 'small')}, "DROP TYPE size; $size");
$g->write_at_once(b => q{INSERT INTO pairs VALUES (2, '(1,2)')},
	a => 'ALTER TABLE pairs ALTER p TYPE int USING (p).x; ALTER TYPE pair DROP ATTRIBUTE x, ADD ATTRIBUTE x int');
waits_for('pairs', '2|1', 'DROP TYPE pair; CREATE TYPE pair AS (x int, y int)');
done_testing();
