# A merged value has passed no constraint. So a merge and a constraint that could reject its result
# are refused together, in either order.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

my $SCHEMA = 'CREATE DOMAIN base AS bigint; CREATE DOMAIN amount AS base; CREATE DOMAIN positive AS bigint CHECK (VALUE > 0);
	CREATE TABLE t (id int PRIMARY KEY, n amount NOT NULL, m int, g bigint GENERATED ALWAYS AS (n - m) STORED) PARTITION BY LIST (id);
	CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1);
	CREATE TABLE parent (id int, n bigint NOT NULL); CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent)';
my $REFUSED = qr/0A000.*cannot have both.*HINT/s;

sub merge { return "SELECT replp2p.set_column_merge('$_[0]', 'n', '$_[1]');" }

# table, command, whether a counter is refused beside it, and whether max is
my @COMMANDS = (
	[ 't1', 'ALTER TABLE t1 ADD CHECK (n >= 0)', 1, 0 ],
	[ 't1', 'ALTER TABLE t ADD CHECK (n >= 0) NOT VALID', 1, 0 ],
	[ 't', 'ALTER TABLE t1 ADD CHECK (n <= m)', 1, 1 ],
	[ 't1', 'ALTER TABLE t1 ADD CHECK (length(t1::text) < 99)', 1, 1 ],
	[ 't1', 'ALTER TABLE t ADD CHECK (g >= 0)', 1, 1 ],
	[ 't1', 'ALTER DOMAIN base ADD CHECK (VALUE >= 0)', 1, 0 ],
	[ 't', 'CREATE TABLE t2 PARTITION OF t (CHECK (n >= 0)) DEFAULT', 1, 0 ],
	[ 't', 'CREATE TABLE t2 (LIKE t INCLUDING GENERATED, CHECK (n >= 0)); ALTER TABLE t ATTACH PARTITION t2 DEFAULT', 1, 0 ],
	[ 'child', 'ALTER TABLE parent ADD CHECK (n >= 0)', 1, 0 ],
	[ 'child', 'ALTER TABLE parent ALTER n TYPE positive', 1, undef ],
	[ 'child', 'ALTER TABLE child ADD cap int CHECK (n <= cap)', 1, 1 ],
	[ 'child', 'ALTER TABLE child ADD next positive GENERATED ALWAYS AS (n + id) STORED', 1, 1 ],
	[ 't1', 'ALTER TABLE t ADD CHECK (m >= 0), ADD CHECK (n IS NOT NULL)', 0, 0 ]);

cases([qw(a b)], { schema => $SCHEMA },
	'A merge and a constraint on its result are refused in either order' => sub {
		my ($g) = @_;

		foreach my $row (@COMMANDS)
		{
			my ($table, $command, %refused);
			($table, $command, @refused{qw(counter max)}) = @$row;
			foreach my $kind (grep { defined $refused{$_} } qw(counter max))
			{
				foreach my $sql (merge($table, $kind) . "$command;", "$command;" . merge($table, $kind))
				{
					my $said = refusal($g, 'a', "BEGIN; $sql ROLLBACK");
					$refused{$kind} ? like($said, $REFUSED, "refused: $sql") : unlike($said, qr/ERROR/, "accepted: $sql");
				}
			}
		}
		like(refusal($g, 'a', 'BEGIN;' . merge('t1', 'counter') . 'CREATE TABLE t2 PARTITION OF t (CHECK (n >= 0)) DEFAULT'),
			$REFUSED, 'also if the counter comes from a sibling');
	},

	'A table that has both goes on working, and health() names it' => sub {
		my ($g) = @_;
		my $dump = "$PostgreSQL::Test::Utils::tmp_check/dump";
		my $counters = q{SELECT string_agg(relation::text, ' ' ORDER BY relation::text) FROM replp2p.tables WHERE merges ? 'n'};

		$g->ddl('ALTER TABLE t ADD CONSTRAINT enough CHECK (n >= 0); SET replp2p.replicate_ddl = off;' . merge('t1', 'counter'));
		like($g->findings($_, 'tables'), qr/could violate.*public\.t1\.n/, "health() on $_") foreach $g->names;
		$g->ddl('ALTER TABLE t ADD v text; ALTER TABLE t RENAME CONSTRAINT enough TO sufficient; CREATE TABLE t2 PARTITION OF t DEFAULT');
		is($g->sql('b', $counters), 't1 t2', 'it can be altered, and gets partitions like the others');
		like(refusal($g, 'b', 'ALTER TABLE t ADD CHECK (n < 9)'), $REFUSED, 'but no further limit');

		command_ok([ 'pg_dump', '-Fc', '-f', $dump, $g->node('b')->connstr('postgres') ], 'a dump is made');
		$g->ddl('DROP TABLE t, child, parent; DROP DOMAIN base, amount, positive');
		ok($g->succeeded($g->client('a', '', 'pg_restore', '-e', $dump, '-d')), 'and restored');
		ok($g->eventually('b', $counters, 't1 t2'), 'with its counters');

		$g->ddl('ALTER TABLE t DROP CONSTRAINT sufficient');
		is($g->findings('b', 'tables'), '', 'the finding ends with the constraint');
	});

done_testing();
