# A new constraint does not see displaced rows. So it is not taken as valid before these have come back.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE DOMAIN price AS int; CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, n int);
CREATE TABLE priced (id int PRIMARY KEY, u int UNIQUE, n price);
CREATE TABLE noted (LIKE t INCLUDING ALL, note text); CREATE TABLE two (id int PRIMARY KEY, u int, n int);
SQL

# Let a row of a displace one of b, which the command of a does not allow.
sub displace
{
	my ($table, $command) = @_;

	$g->sql_all('SELECT replp2p.pause_apply()');
	$g->sql('b', "INSERT INTO $table VALUES (1, 1, -1)");
	$g->sql('a', "INSERT INTO $table VALUES (2, 1, 5); SET replp2p.ddl_lock = off; $command");
	$g->sql_all('SELECT replp2p.resume_apply()');
}

my $valid = q{SELECT convalidated FROM pg_constraint WHERE conname = 't_n_check'};
displace('t', 'ALTER TABLE t ADD CHECK (n > 0)');
$g->sync;
is($g->sql('b', $valid), 'f', 'the CHECK of a table is relaxed');
like(eval { $g->sql('a', "ALTER TABLE t $_") } // $@, qr/has displaced rows/, "a node that has the row refuses $_")
  foreach 'ADD CHECK (n <> -1)', 'ALTER n SET NOT NULL', 'ADD z int CHECK (n <> -1)';
like(eval { $g->sql('a', 'CREATE TABLE p (LIKE t) PARTITION BY LIST (id); ALTER TABLE p ATTACH PARTITION t FOR VALUES IN (2)') } // $@,
	qr/has displaced rows/, 'and a partition bound');
is(eval { $g->sql('a', 'BEGIN; ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES t NOT VALID; ALTER TABLE t VALIDATE CONSTRAINT f; ROLLBACK') } // $@,
	'', 'but not a foreign key');
$g->sql('a', 'DELETE FROM t');
$g->eventually($_, 'SELECT n FROM t', -1) foreach qw(a b);
is($g->sql('b', q{SELECT count(*) FROM replp2p.health() h WHERE h::text ~ 't_n_check'}), 1, 'health() names it when the row is back');
$g->sql('a', 'UPDATE t SET n = 1');
ok($g->eventually('b', $valid), 'it is validated after the correction');

displace('two', 'ALTER TABLE two ADD UNIQUE (u), ADD CHECK (n > 0)');
$g->sync;
is($g->sql('b', $valid =~ s/t_n/two_n/r), 'f', 'it is also relaxed if its own command displaces the row');

displace('noted', q{UPDATE noted SET note = ''; ALTER TABLE noted ALTER note SET NOT NULL, ADD z int CHECK (z > 0)});
$g->sync;
$g->sql('a', 'DELETE FROM noted');
ok($g->eventually($_, 'SELECT n FROM noted', -1), "a row with a NULL comes back on $_") foreach qw(a b);

displace('priced', 'ALTER DOMAIN price ADD CHECK (VALUE > 0)');
ok($g->eventually('b', q{SELECT error_message ~ 'has displaced rows' FROM replp2p.failed_changes}), 'the CHECK of a domain waits');
$g->sql('b', 'INSERT INTO priced VALUES (1, 2, 1)');
$g->sync;
$g->same('priced', 'until the row is written again');
done_testing();
