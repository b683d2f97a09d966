# When two rows have the same key.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

cases([qw(a b)],
	'A key is refused if its type does not tell which values are equal' => sub {
		my ($g) = @_;

		my sub said { return $g->sql_as('postgres', 'a', "BEGIN; $_[0]") }

		$g->ddl(join '', (map { "CREATE EXTENSION $_;" } qw(cube seg ltree isn citext hstore)), <<~'SQL');
			CREATE DOMAIN place AS cube; CREATE TYPE search AS (n int, q tsquery[]); CREATE TYPE span AS RANGE (subtype = cube);
			CREATE TYPE mood AS ENUM ('sad');
			SQL
		like(said("CREATE TABLE t (id int, k $_, PRIMARY KEY (id, k))"), qr/0A000: cannot replicate the key of table "t".*HINT/s, $_)
		  foreach qw(cube tsquery seg place place[] search span span_multirange);
		like(said($_), qr/cannot replicate the key/, $_)
		  foreach 'CREATE TABLE t (k cube); ALTER TABLE t ADD PRIMARY KEY (k)',
		  'CREATE TABLE t (k cube NOT NULL UNIQUE)',
		  'CREATE TABLE t (k cube NOT NULL); CREATE UNIQUE INDEX ON t (k)',
		  'CREATE TABLE t (id int PRIMARY KEY, k cube NOT NULL CONSTRAINT u UNIQUE); ALTER TABLE t REPLICA IDENTITY USING INDEX u',
		  'CREATE TABLE t (k text PRIMARY KEY); ALTER TABLE t ALTER k TYPE tsquery USING k::tsquery',
		  'CREATE TABLE t (id int, k cube, PRIMARY KEY (id, k)) PARTITION BY LIST (id)',
		  'CREATE UNLOGGED TABLE t (k cube PRIMARY KEY); ALTER TABLE t SET LOGGED';
		unlike(said("CREATE TABLE t (k $_ PRIMARY KEY)"), qr/ERROR/, "$_ is accepted")
		  foreach qw(ltree isbn ean13 citext hstore tsvector mood regclass varbit money pg_lsn xid8 tid name "char" macaddr8 oidvector);
		unlike(said('CREATE TABLE t (id int, k cube UNIQUE, PRIMARY KEY (id) INCLUDE (k))'), qr/ERROR/, 'and so is cube outside of the key');

		$g->ddl_alone($_, 'CREATE TABLE older (id int, k cube, PRIMARY KEY (id, k)) PARTITION BY LIST (id)') foreach $g->names;
		$g->ddl(q{ALTER TABLE older ADD v text; CREATE TABLE part PARTITION OF older DEFAULT; INSERT INTO older VALUES (1, '(1)')});
		$g->same('older', 'a table that has such a key goes on working');
		like($g->findings('b', 'tables'), qr/key.*public\.older/, 'and health() names it');
	},

	# The hash functions of the server cannot decide that: they give 2 and 2 << 32 the same hash, and 5.0 and
	# -5.0.
	'Apply takes two keys for the same one exactly if they are equal' => sub {
		my ($g) = @_;

		# The hash function of citext gives these texts the same result, even with two different seeds.
		my @colliding = map { pack 'H*', $_ }
		  qw(6a6c7d64747f7f60737d65687c251b365e062906301e7668 6a6c6e64747f7f60737d66687d2519365e061e06011e0f68);

		# type, a key, a different key, an equal key
		my @cases = (
			[ 'bigint', 2, 2 << 32, 2 ],
			[ 'oid', 4000000000, 1, 4000000000 ],
			[ 'float4', 0, 1, '-0' ],
			[ 'float8', 'NaN', 'Infinity', '-NaN' ],
			[ 'numeric', 5, -5, '5.000000' ],
			[ 'amount', 5, -5, '5.0' ],
			[ 'timestamp', '2000-01-01 00:00:00.000001', '2000-01-01 01:11:34.967296', '2000-01-01 00:00:00.000001' ],
			[ 'interval', '1 us', '4294967296 us', '1 mon -29 days -23:59:59.999999' ],
			[ 'timetz', '00:00:00.000001+0', '01:11:34.967296+0', '00:00:00.000001+0' ],
			[ 'text', 'x' x 3000, 'y' . 'x' x 2999, 'x' x 3000 ],
			[ 'bpchar', 'a', ' a', 'a  ' ],
			[ 'name', 'a', 'b', 'a' ],
			[ 'citext', 'a', 'b', 'A' ],
			[ 'citext', @colliding, uc $colliding[0] ],
			[ 'hstore', 'a=>1', 'a=>2', 'a=>1,a=>1' ],
			[ 'inet', '10.0.0.1/8', '10.0.0.1/9', '10.0.0.1/8' ],
			[ 'tsvector', 'a b', 'a', 'b a' ],
			[ 'tsquery', 'a & (b & c)', 'a & b & c', '(a & (b & c))' ],
			[ 'tsquery[]', '{"a:*B | (!b <2> c | d)",""}', '{"a:*B | !b <2> c | d",""}', '{"a:*B|(!b<2>c|d)",""}' ],
			[ 'tsquery', map { '!(' x $_ . '(a | b) & c' . ')' x $_ } 40, 41, 40 ],
			[ 'mood', 'sad', 'glad', 'sad' ],
			[ 'numeric[]', '{1,NULL}', '{{1,NULL}}', '{1.0,NULL}' ],
			[ 'int[]', '{1}', '[2:2]={1}', '{1}' ],
			[ 'text[]', '{ab,c}', '{a,bc}', '{ab,c}' ],
			[ 'pair', '(5,)', '(-5,)', '(5.0,)' ],
			[ 'numrange', '[5,)', '[-5,)', '[5.0,)' ],
			[ 'nummultirange', '{[5,6]}', '{[-5,6]}', '{[5.0,6]}' ],
			[ 'jsonb', '{"a": [5, true]}', '{"a": [-5, true]}', '{"a": [5.0, true]}' ],
			[ 'jsonb', '1', '[1]', '1.0' ]);

		my sub for_all { my ($sql) = @_; return join('', map { $sql->($_, @{ $cases[$_] }) } 0 .. $#cases) }

		$g->ddl(<<~'SQL');
			CREATE EXTENSION citext;
			CREATE EXTENSION hstore;
			CREATE DOMAIN amount AS numeric;
			CREATE TYPE mood AS ENUM ('sad', 'glad');
			CREATE TYPE pair AS (x amount, y text);
			CREATE TABLE wide (id int PRIMARY KEY, x int[]);
			SQL
		# a group refuses a new key of type tsquery, but can have an older one
		$g->ddl_alone($_, for_all(sub { "CREATE TABLE d$_[0] (k $_[1] PRIMARY KEY); CREATE TABLE e$_[0] (k $_[1] PRIMARY KEY);" }))
		  foreach $g->names;

		# The later delete on b removes the row of a only if it has the same key.
		$g->ddl_at_once(
			a => for_all(sub { "INSERT INTO d$_[0] VALUES ('$_[2]'); INSERT INTO e$_[0] VALUES ('$_[2]');" }),
			b => for_all(sub { "INSERT INTO d$_[0] VALUES ('$_[3]'); DELETE FROM d$_[0]; INSERT INTO e$_[0] VALUES ('$_[4]');
				DELETE FROM e$_[0];" }));
		foreach my $i (0 .. $#cases)
		{
			is(join(' ', map { $g->sql($_, "SELECT count(*), (SELECT count(*) FROM e$i) FROM d$i") } qw(a b)), '1|0 1|0',
				$cases[$i][0]);
		}

		# A NULL takes one bit in an array, but much more in the history.
		$g->ddl_at_once(a => q{INSERT INTO wide VALUES (1, array_fill(NULL::int, '{17000000}'))},
			b => 'INSERT INTO wide VALUES (1)');
		is($g->sql('a', 'TABLE wide'), '1|', 'a conflict with very many elements is resolved');
	},

	# A row changes while a replica moves, and between two attempts of a join.
	'A key is compared as its index does, which can differ from its column' => sub {
		my ($g) = @_;

		$g->ddl(<<~'SQL');
			CREATE EXTENSION citext;
			CREATE TABLE t (k citext NOT NULL, v int);
			INSERT INTO t VALUES ('a', 1), ('A', 100);
			CREATE UNIQUE INDEX i ON t (k text_ops);
			ALTER TABLE t REPLICA IDENTITY USING INDEX i;
			CREATE FUNCTION waits(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
				AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN 1; END';
			CREATE INDEX ON t (waits(v));
			SQL
		my $is_shell = 'SELECT count(*) = 1 FROM replp2p.aside_tables WHERE emptied';
		my $blocker = $g->node('b')->background_psql('postgres');

		$g->eventually('a', q{SELECT bool_and(state = 'active') FROM replp2p.stat_members}) or die;
		$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{a}')});
		$g->eventually('b', $is_shell) or die;
		$blocker->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
		$g->sql('a', q{SELECT replp2p.set_placement('t', nodes => '{b}')});
		$g->eventually('b', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
		$g->sql('a', 'UPDATE t SET v = v + 1 WHERE v < 100') foreach 1, 2;
		$blocker->quit;
		$g->eventually('a', $is_shell) or die;
		is($g->sql('b', 'TABLE t ORDER BY v'), "a|3\nA|100", 'the new replica has both rows');

		$g->ddl(q{CREATE TABLE u (LIKE t); INSERT INTO u VALUES ('a', 1), ('A', 100);
			INSERT INTO u SELECT i, i FROM generate_series(101, 999) i;
			CREATE UNIQUE INDEX j ON u (k text_ops); ALTER TABLE u REPLICA IDENTITY USING INDEX j; CREATE INDEX ON u (waits(v))});
		$blocker = $g->add_cluster('c')->background_psql('postgres');
		$blocker->query_safe('SET replp2p.advisory_locks = local; SELECT pg_advisory_lock(1)');
		$g->sql('c', sprintf(q{SELECT replp2p.join_group('c', '%s', '%s')}, $g->dsn_of('c'),
			$g->sql('a', 'SELECT replp2p.create_invite()')));
		$g->eventually('c', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'advisory'}) or die;
		$g->ddl('UPDATE u SET v = v + 1 WHERE v < 100');
		$g->node('c')->restart;
		$g->ready('c');
		is($g->sql('c', 'TABLE u ORDER BY v LIMIT 2'), "a|2\nA|100", 'so has the new node');

		$g->last_writer_wins('u');
		$g->ddl_at_once(a => 'DELETE FROM u WHERE v = 2', b => 'UPDATE u SET v = 3 WHERE v = 2');
		$g->sql('b', q{SELECT replp2p.revert_conflict(max(id)) FROM replp2p.conflicts});
		is($g->sql('b', 'TABLE u ORDER BY v LIMIT 1'), 'A|100', 'revert_conflict() deletes only its own row');
	});

done_testing();
