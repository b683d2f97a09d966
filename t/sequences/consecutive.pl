# A sequence gives consecutive values until its transaction commits, and in a group of one. No node repeats them.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Test::More;

# No node can find these values by a search of integer columns.
my $DRAWN = <<'SQL';
CREATE TABLE drawn (name text, value numeric);
CREATE PROCEDURE draw(name text, n int) LANGUAGE sql AS 'INSERT INTO drawn SELECT name, nextval(name) FROM generate_series(1, n)';
SQL

# Use all sequences on all nodes, and test that no value was drawn twice.
sub none_repeated
{
	my ($g, $when) = @_;

	$g->sync;
	$g->sql_all(q{INSERT INTO drawn SELECT relation, nextval(relation) FROM replp2p.sequences, generate_series(1, 20)});
	$g->sync;
	is($g->sql('b', 'SELECT DISTINCT name FROM drawn GROUP BY name, value HAVING count(*) > 1'), '', "$when: no value is repeated");
}

cases([qw(a b)], { schema => $DRAWN },
	'A new sequence behaves as on a single server until the commit' => sub {
		my ($g) = @_;
		my $n = 0;

		# @ is the sequence, and # draws 20 values
		foreach my $case (
			[ 'CREATE SEQUENCE @; #', '1|20' ],
			[ 'CREATE SEQUENCE @ CACHE 7 START 100; #', '100|119' ],
			[ 'CREATE SEQUENCE @ INCREMENT -1; #', '-20|-1' ],
			[ 'CREATE SEQUENCE @ CYCLE; #', '1|20' ],
			[ 'CREATE SEQUENCE @ INCREMENT 50 CYCLE; #', '1|951' ],
			[ 'CREATE SEQUENCE @ INCREMENT 50 START 1000000001; #', '1000000001|1000000951' ],
			[ q{CREATE SEQUENCE @ INCREMENT 50; #; SELECT setval('@', 2000000001); #}, '1|2000001001' ],
			[ 'CREATE SEQUENCE @; #; ALTER SEQUENCE @ INCREMENT 10; #', '1|220' ],
			[ q{CREATE SEQUENCE @; SELECT setval('@', 50); #; ALTER SEQUENCE @ RESTART 80; #}, '51|99' ],
			[ 'SAVEPOINT p; CREATE SEQUENCE @; #; ROLLBACK TO p; CREATE SEQUENCE @; #; SAVEPOINT q; DROP SEQUENCE @; ROLLBACK TO q; #', '1|40' ],
			[ 'CREATE SEQUENCE old; ALTER SEQUENCE old RENAME TO @; #; SET TRANSACTION READ ONLY', '1|20' ],
			[ 'CREATE TABLE t@ (id int GENERATED ALWAYS AS IDENTITY (SEQUENCE NAME @)); INSERT INTO t@ DEFAULT VALUES; '
				  . 'TRUNCATE t@ RESTART IDENTITY; #', '1|20' ])
		{
			$n++;
			$g->sql('b', "BEGIN; $case->[0]; COMMIT" =~ s/#/CALL draw('\@', 20)/gr =~ s/@/s$n/gr);
			is($g->sql('b', "SELECT min(value), max(value) FROM drawn WHERE name = 's$n'"), $case->[1], $case->[0]);
		}
		none_repeated($g, 'after the commits');
		is($g->sql($_, 'SELECT relation FROM replp2p.sequences WHERE NOT divided'), '', "all are divided on $_") foreach $g->names;
	},

	'A sequence is not read while a transaction replaces its file, and the view does not wait' => sub {
		my ($g) = @_;
		my $last = q{SET lock_timeout = 1; SELECT last_value FROM replp2p.sequences WHERE relation = 'altered'::regclass};

		$g->sql('a', q{CREATE SEQUENCE altered; SELECT nextval('altered')});
		my $migration = $g->node('a')->background_psql('postgres');
		$migration->query_safe('BEGIN; ALTER SEQUENCE altered CACHE 2');
		is($g->sql('a', $last), '', 'the view has no value meanwhile');
		$migration->query_safe('ROLLBACK');
		$migration->quit;
		ok($g->eventually('a', $last =~ s/last_value/last_value IS NOT NULL/r), 'but afterwards');
	},

	'An added column numbers the rows from 1, and concurrent rows get other values' => sub {
		my ($g) = @_;

		$g->ddl('CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 5)');
		$g->ddl_at_once(b => 'INSERT INTO t VALUES (-1), (-2)', a => <<~'SQL');
			BEGIN;
			CREATE SEQUENCE s;
			ALTER TABLE t ADD x serial, ADD y int GENERATED ALWAYS AS IDENTITY UNIQUE, ADD z int DEFAULT nextval('s');
			ALTER SEQUENCE t_x_seq RENAME TO renamed;
			INSERT INTO t SELECT generate_series(6, 2000);
			COMMIT;
			SQL
		$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.owed_values') or die;
		$g->sql('b', 'INSERT INTO t VALUES (-3)');
		$g->sync;
		is($g->sql($_, 'SELECT count(*) FILTER (WHERE (x, y, z) = (id, id, id)), count(DISTINCT x), count(DISTINCT y), count(DISTINCT z) FROM t'),
			'2000|2003|2003|2003', "on $_") foreach $g->names;
		$g->same('t');
		$g->ddl('ALTER TABLE t ADD small smallserial');
		is($g->sql('b', 'SELECT max(small) FROM t'), 2003, 'if the other node would run out of values, it gets the rows');
	});

cases([],
	'A group of one divides no sequence, and the first join does' => sub {
		my $g = Replp2p->group(['a'], schema => "$DRAWN CREATE SEQUENCE cached CACHE 100; CREATE SEQUENCE down INCREMENT -1");
		my $divided = q{SELECT string_agg(relation::text, ' ' ORDER BY relation) FROM replp2p.sequences WHERE divided OR warning IS NOT NULL};
		my $script = "$PostgreSQL::Test::Utils::tmp_check/draw.sql";

		$g->sql('a', q{CREATE SEQUENCE s; SELECT setval('s', 5); CALL draw('s', 2); ALTER SEQUENCE s RESTART 10; CALL draw('s', 2)});
		is($g->sql('a', 'SELECT array_agg(value) FROM drawn'), '{6,7,10,11}', 'values are consecutive in later transactions');
		is($g->sql('a', $divided), '', 'no sequence is divided, or has a warning');

		$g->sql('a', q{CREATE SEQUENCE busy; CREATE SEQUENCE last});
		$g->node('a')->append_conf('postgresql.conf', 'max_prepared_transactions = 1');
		$g->node('a')->restart;
		$g->ready('a');
		$g->sql('a', q{BEGIN; CALL draw('busy', 30); PREPARE TRANSACTION 'p'});
		$g->add_cluster('b');
		$g->sql('b', sprintf("SELECT replp2p.join_group('b', '%s', '%s')", $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()')));
		ok($g->eventually('a', $divided, 'cached down s'), 'the join waits for a transaction that has used a sequence');
		$g->node('a')->stop('immediate');
		$g->node('a')->start;
		$g->ready('a');

		# after the crash, clients cache values, use sequences in both orders, and create one
		$g->sql('a', q{ALTER SEQUENCE last CACHE 100});
		append_to_file($script, join '', map { "BEGIN;\nCALL draw('$_->[0]', 1);\nCALL draw('$_->[1]', 1);\nCOMMIT;\n" } [qw(busy last)], [qw(last busy)]);
		my $load = $g->load('a', $script, 30, '-c2');
		my $session = $g->node('a')->background_psql('postgres');
		$session->query_safe(q{CALL draw('last', 1)});
		$session->query_safe(q{BEGIN; CREATE SEQUENCE late; CALL draw('late', 30)});
		$g->sql('a', q{COMMIT PREPARED 'p'});
		$g->ready('b');
		$g->{names} = [qw(a b)];
		$session->query_safe(q{CALL draw('late', 30); COMMIT; CALL draw('last', 200)});
		$session->quit;
		ok($g->halt($load), 'no client fails');
		none_repeated($g, 'after the join');

		# the group shrinks to one, and the next member gets the numbers of the first
		$g->sql('a', 'SELECT replp2p.leave_group()');
		$g->eventually('a', 'SELECT count(*) = 0 FROM replp2p.local_node') or die;
		$g->{names} = ['b'];
		$g->sql('b', q{ALTER SEQUENCE s MINVALUE 1; CREATE SEQUENCE again; CALL draw('again', 30);
			CREATE SEQUENCE pool INCREMENT 50; CALL draw('pool', 30);} .
			  join '', map { "CREATE SEQUENCE pool$_ INCREMENT 50 START @{[ $_ * 2**27 + 100 ]}; CALL draw('pool$_', 30);" } 1 .. 15);
		is($g->sql('b', $divided) =~ s/\b(busy|cached|down|last|late)\b| //gr, 's', 'old sequences stay divided, and new ones are not');
		$g->add_cluster('c');
		$g->join('c', 'b');
		none_repeated($g, 'after the group has grown again');
	});

done_testing();
