# An extreme value of one writer spoils no sequence, counter or other row.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE TABLE big (id bigserial PRIMARY KEY); INSERT INTO big VALUES (9223372036854775700);
CREATE TABLE small (id serial PRIMARY KEY); INSERT INTO small VALUES (DEFAULT), (2147483647);
CREATE TABLE counted (id int PRIMARY KEY, n numeric NOT NULL); INSERT INTO counted VALUES (1, 10)
SQL

foreach my $table (qw(big small))
{
	$g->ddl_at_once(map { $_ => "DELETE FROM $table; INSERT INTO $table SELECT FROM generate_series(1, 20)" } qw(a b));
	is($g->sql('a', "SELECT count(*) FROM $table"), 40, "a node that has joined has ids of its own for $table");
}

$g->ddl(q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
foreach my $value ('1.000', 'NaN', 'Infinity', '9e131071')
{
	$g->ddl("UPDATE counted SET n = '$value'; UPDATE counted SET n = -n; UPDATE counted SET n = 10");
	is($g->sql('b', 'SELECT n FROM counted'), 10, "a counter follows its node after $value");
}
$g->ddl_at_once(a => q{UPDATE counted SET n = 'NaN'; UPDATE counted SET n = 20}, b => 'UPDATE counted SET n = n + 1');
is($g->sql($_, 'SELECT n FROM counted'), 21, "$_ adds a later amount to a correction") foreach qw(a b);
$g->ddl(q{UPDATE counted SET n = 'NaN'});
$g->ddl_at_once(a => 'UPDATE counted SET n = 1', b => 'UPDATE counted SET n = 2');
is($g->sql($_, 'SELECT n FROM counted'), 2, "$_ has the later of two corrections") foreach qw(a b);

# The server does not apply the type modifiers in a column definition list.
$g->ddl(<<'SQL');
CREATE TYPE word AS (s varchar(2));
CREATE TABLE odd (id numeric(9, 0) PRIMARY KEY, s varchar(2), at time(0));
INSERT INTO odd VALUES (1);
INSERT INTO odd SELECT * FROM unnest(ARRAY[ROW(1.1, 'long'::varchar, time '0:0:0.1')]) t (id numeric(9, 0), s varchar(2), at time(0));
CREATE TABLE nested AS SELECT *, ARRAY[ROW(s)::word] FROM odd
SQL
$g->add_cluster('c');
$g->join('c', 'a');
$g->same($_, "apply and a join keep values that exceed their type modifier in $_") foreach qw(odd nested);
$g->ddl_at_once(b => q{UPDATE odd SET at = NULL}, a => 'ALTER TABLE odd ALTER id TYPE numeric(12, 2), ALTER s TYPE text');
$g->same('odd', 'so does the conversion of a late row');

my $beyond = 'FROM unnest(ARRAY[ROW(1.1)]) t (x numeric(9, 0))';
$g->ddl(q{CREATE DOMAIN whole numeric(9, 0); CREATE TABLE keyed (id whole PRIMARY KEY, v text); INSERT INTO keyed VALUES (1, 'victim')});
$g->ddl_at_once(map { $_ => "INSERT INTO keyed SELECT x, '$_' $beyond" } qw(a b));
$g->ddl(q{SELECT replp2p.revert_conflict(max(id)) FROM replp2p.conflicts});
is($g->sql('a', 'SELECT v FROM keyed ORDER BY id'), "victim\na", 'revert_conflict() finds the row with such a key');
$g->ddl_at_once(a => 'ALTER TABLE keyed ALTER id TYPE numeric', b => q{UPDATE keyed SET v = 'late' WHERE id > 1});
$g->same('keyed', 'the modifier of a former domain is not applied');
$g->ddl(q{CREATE TABLE stock (id int PRIMARY KEY, n numeric(9, 0) NOT NULL); SELECT replp2p.set_column_merge('stock', 'n', 'counter')});
$g->ddl("INSERT INTO stock VALUES (1, 1); UPDATE stock SET n = x $beyond");
$g->same('stock', 'nor is that of a counter');
$g->ddl_at_once(a => 'UPDATE stock SET n = x ' . $beyond =~ s/1\.1/1.4/r, b => 'UPDATE stock SET n = 2');
is($g->sql($_, 'SELECT n FROM stock'), 2.3, "$_ does not round the sum") foreach qw(a b);

my $alter = 'ALTER TABLE odd ALTER s TYPE varchar';
$g->ddl("TRUNCATE odd; $alter(4)");
$g->ddl_alone('b', "$alter(8)");
$g->sql('b', q{INSERT INTO odd VALUES (1, 'too long')});
ok($g->eventually('a', q{SELECT error_message ~ 'too long' FROM replp2p.failed_changes}), 'a modifier that the origin lacks is applied');
done_testing();
