# Orphans that one server would keep stay on all nodes, and their key is enforced again when they are gone.
# Rows that had not seen a foreign key are displaced, and the key stays valid.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my $TABLES = 'CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (id int PRIMARY KEY, p int); INSERT INTO p VALUES (1), (2);';
my $KEY = 'ALTER TABLE c ADD CONSTRAINT k FOREIGN KEY (p) REFERENCES p';

sub all_have
{
	my ($g, $children, $what) = @_;

	$g->sync;
	is($g->sql($_, q{SELECT coalesce(string_agg(c::text, ' ' ORDER BY id), '') FROM c}), $children, "$what on $_") foreach $g->names;
	return;
}

sub all_enforce
{
	my ($g) = @_;

	$g->eventually($_, q{SELECT bool_and(state = 'o') FROM replp2p.exemptions}) or die 'a key stays exempt' foreach $g->names;
	$g->sync;
	return;
}

# Test that the orphan (9,9) stays and is reported, and that the key is enforced again without it.
sub orphan_stays
{
	my ($g) = @_;

	all_have($g, '(9,9)', 'the orphan stays');
	ok($g->wait_until(sub { $g->findings('a', 'orphans') =~ /\bc\.k\b/ }), 'health() names the key');
	$g->sql('b', 'DELETE FROM c');
	all_enforce($g);
	is($g->findings('a', 'orphans'), '', 'until the orphan is gone');
	$g->write_at_once(a => 'DELETE FROM p WHERE id = 1', b => 'INSERT INTO c VALUES (1, 1)');
	all_have($g, '', 'then a conflict displaces its orphan');
	return;
}

my $group = Replp2p->group([qw(a b)], schema => "$TABLES $KEY; SET session_replication_role = replica; INSERT INTO c VALUES (9, 9)");
subtest 'An orphan that is older than the group stays' => sub { orphan_stays($group) };

cases(
	[qw(a b)],
	{ schema => $TABLES },
	'A client writes an orphan with session_replication_role = replica' => sub {
		my ($g) = @_;

		$g->ddl($KEY);
		$g->sql('a', 'BEGIN; SET session_replication_role = replica; INSERT INTO c VALUES (9, 9); RESET session_replication_role; COMMIT');
		orphan_stays($g);
	},
	'A client deletes a parent while the triggers are disabled' => sub {
		my ($g) = @_;

		$g->ddl("$KEY; INSERT INTO p VALUES (9); INSERT INTO c VALUES (9, 9)");
		$g->sql('a', 'BEGIN; ALTER TABLE p DISABLE TRIGGER ALL; DELETE FROM p WHERE id = 9; ALTER TABLE p ENABLE TRIGGER ALL; COMMIT');
		orphan_stays($g);
	},
	'The update of a group hides no orphan of release 0.2.0' => sub {
		my ($g) = @_;

		$g->ddl("$KEY; SET session_replication_role = replica; INSERT INTO c VALUES (9, 9)");
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql_all('TRUNCATE replp2p.exemptions, replp2p.violated_keys');    # as after ALTER EXTENSION
		$g->node($_)->restart foreach $g->names;
		$g->eventually($_, q{SELECT count(*) = 1 FROM replp2p.exemptions WHERE state = 'o'}) or die 'no key is enforced' foreach $g->names;
		$g->sql_all('SELECT replp2p.resume_apply()');
		orphan_stays($g);
	},
	'An orphan of a conflict is visible while its key is exempt, and displaced afterwards' => sub {
		my ($g) = @_;

		$g->ddl($KEY);
		$g->sql_all('SELECT replp2p.pause_apply()');
		$g->sql('b', 'INSERT INTO c VALUES (1, 1)');
		$g->sql('a', 'SET session_replication_role = replica; DELETE FROM p WHERE id = 1');
		$g->eventually('a', q{SELECT bool_and(state = 'o') FROM replp2p.exemptions}) or die 'the key stays exempt';
		$g->sql_all('SELECT replp2p.resume_apply()');
		$g->sync;
		all_enforce($g);
		all_have($g, '', 'no orphan is left');
	},
	'Rows that had not seen a foreign key or its validation are displaced, and return when it is dropped' => sub {
		my ($g) = @_;

		foreach my $commands ([ 'SELECT', $KEY ], [ "$KEY NOT VALID", 'ALTER TABLE c VALIDATE CONSTRAINT k' ])
		{
			$g->ddl("DELETE FROM c; INSERT INTO p VALUES (3); $commands->[0]");
			$g->ddl_at_once(b => 'INSERT INTO c VALUES (1, 1), (3, 3)', a => "DELETE FROM p WHERE id = 3; $commands->[1]");
			all_have($g, '(1,1)', 'the late row is displaced');
			is(join(' ', $g->sql_all(q{SELECT convalidated FROM pg_constraint WHERE conname = 'k'})), 't t', 'the key is valid');
			$g->ddl('ALTER TABLE c DROP CONSTRAINT k');
			all_have($g, '(1,1) (3,3)', 'it returns');
		}
	},
	'A row whose parent is detached meanwhile is displaced' => sub {
		my ($g) = @_;

		$g->ddl(<<"SQL");
DROP TABLE p; CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2);
INSERT INTO p VALUES (1), (2); $KEY
SQL
		$g->ddl_at_once(b => 'INSERT INTO c VALUES (1, 1), (2, 2)', a => 'ALTER TABLE p DETACH PARTITION p2');
		all_have($g, '(1,1)', 'the other row stays');
		$g->ddl('ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)');
		all_have($g, '(1,1) (2,2)', 'it returns with the partition');
	},
	'An orphan in a table without a key stays, and is reported' => sub {
		my ($g) = @_;

		$g->ddl("DROP TABLE c; CREATE TABLE c (id int, p int); $KEY");
		$g->write_at_once(a => 'DELETE FROM p WHERE id = 1', b => 'INSERT INTO c VALUES (1, 1)');
		all_have($g, '(1,1)', 'the orphan stays');
		like($g->findings($_, 'orphans'), qr/\bc\.k\b/, "$_ names the key") foreach $g->names;
	});

done_testing();
