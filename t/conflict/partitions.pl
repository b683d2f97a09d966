# A handler or merge of a partitioned table holds for all its partitions, and a new partition gets the
# rules that its siblings share.
use strict;
use warnings;

use PostgreSQL::Test::Utils;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Leader;
use Test::More;

my $COLUMNS = 'month int NOT NULL, id int NOT NULL, n bigint NOT NULL';
my $TREE = "CREATE TABLE t ($COLUMNS, PRIMARY KEY (month, id)) PARTITION BY LIST (month);
	CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1);";
# the columns are in another order
my $LOOSE = 'CREATE TABLE t3 (gone int, n bigint NOT NULL, id int NOT NULL, month int NOT NULL); ALTER TABLE t3 DROP gone;';
my $RULES = q{SELECT string_agg(concat_ws(':', relation, nullif(handler, 'by_statement'), merges ->> 'n'), ' '
	ORDER BY relation::text) FROM replp2p.tables};

sub counter { return "SELECT replp2p.set_column_merge('$_[0]', 'n', 'counter');" }

sub rules_are
{
	my ($g, $expected, $sentence) = @_;

	$g->sync;
	is($g->sql($_, $RULES), $expected, "$sentence, on $_") foreach $g->names;
	return;
}

# Each month gets one row. a adds 7 to it, and b adds 5 at the same time.
sub results_are
{
	my ($g, $months, $expected, $sentence) = @_;

	$g->ddl("DELETE FROM t; INSERT INTO t SELECT m, 1, 0 FROM generate_series(1, $months) m");
	$g->ddl_at_once(a => 'UPDATE t SET n = n + 7', b => 'UPDATE t SET n = n + 5');
	is($g->sql($_, q{SELECT string_agg(n::text, ' ' ORDER BY month) FROM t}), $expected, "$sentence, on $_") foreach $g->names;
	return;
}

cases([qw(a b)],
	'The rules of a partitioned table hold for its present and later partitions' => sub {
		my ($g) = @_;

		$g->ddl($TREE . counter('t') . q{SELECT replp2p.set_conflict_handler('t', 'vector_clock')});
		$g->sql('b', "CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2); $LOOSE
			ALTER TABLE t3 ADD PRIMARY KEY (month, id); SELECT replp2p.set_column_merge('t3', 'n', 'max');
			ALTER TABLE t ATTACH PARTITION t3 FOR VALUES IN (3);
			CREATE TABLE t4 PARTITION OF t FOR VALUES IN (4) PARTITION BY LIST (id); CREATE TABLE t41 PARTITION OF t4 DEFAULT;
			CREATE TABLE t5 (LIKE t) PARTITION BY LIST (id); CREATE TABLE t51 PARTITION OF t5 DEFAULT;
			ALTER TABLE t ATTACH PARTITION t5 FOR VALUES IN (5);
			CREATE UNLOGGED TABLE t6 PARTITION OF t FOR VALUES IN (6); ALTER TABLE t6 SET LOGGED");
		my @all = qw(t t1 t2 t3 t4 t41 t5 t51 t6);
		rules_are($g, join(' ', map { "$_:vector_clock:counter" } @all), 'all levels have them');
		results_are($g, 6, '12 12 12 12 12 12', 'each partition counts');
		is($g->findings('a', 'tables'), '', 'health() finds nothing');

		like(refusal($g, 'a', q{SELECT replp2p.set_column_merge('t41', 'n', 'none')}), qr/42P16.*follows.*"t4"/s,
			'a partition cannot differ');
		$g->sql('a', q{ALTER TABLE t DETACH PARTITION t1 CONCURRENTLY; SELECT replp2p.set_column_merge('t', 'n', 'none');
			SELECT replp2p.set_conflict_handler('t', 'by_statement'); CREATE TABLE t7 PARTITION OF t DEFAULT});
		rules_are($g, 't t1:vector_clock:counter t2 t3 t4 t41 t5 t51 t6 t7', 'only a detached table keeps removed rules');
	},

	'A rule is refused if it cannot hold for all partitions' => sub {
		my ($g) = @_;

		$g->ddl("CREATE TABLE t ($COLUMNS) PARTITION BY LIST (month)");
		like(refusal($g, 'a', q{SELECT replp2p.set_column_merge('t', 'month', 'max')}), qr/partition key/, 'in the partition key');
		$g->ddl('CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1)');
		like(refusal($g, 'a', counter('t')), qr/"t1" has no key/, 'if a partition has no key');
		$g->ddl('ALTER TABLE t1 ADD PRIMARY KEY (id); CREATE ROLE app LOGIN; ALTER TABLE t OWNER TO app;
			GRANT EXECUTE ON FUNCTION replp2p.set_column_merge TO app');
		like($g->sql_as('app', 'a', counter('t')), qr/42501.*"t1"/, 'if another role owns a partition');
		$g->ddl(counter('t'));
		like(refusal($g, 'b', 'CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2)'), qr/"t2" has no key/, 'a new one needs a key, too');
		like(refusal($g, 'b', 'CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2) PARTITION BY LIST (n)'), qr/partition key/,
			'and cannot be partitioned by the counter');
	},

	'A rule and a new partition cannot miss each other' => sub {
		my ($g) = @_;

		$g->ddl($TREE);
		$g->sql('b', 'SELECT replp2p.pause_apply()');
		$g->sql('a', counter('t'));
		like(refusal($g, 'b', q{SET replp2p.ddl_lock_timeout = '1s'; CREATE TABLE t2 PARTITION OF t DEFAULT}), qr/ERROR/,
			'the partition waits for the rule');
		$g->sql('b', 'SELECT replp2p.resume_apply(); CREATE TABLE t2 PARTITION OF t DEFAULT');
		rules_are($g, 't:counter t1:counter t2:counter', 'and then gets it');
	},

	'A new partition gets the rules that all its siblings share' => sub {
		my ($g) = @_;

		$g->ddl("CREATE TABLE t ($COLUMNS) PARTITION BY LIST (month);"
			  . join('', map { "CREATE TABLE t$_ PARTITION OF t (PRIMARY KEY (id)) FOR VALUES IN ($_);" } 1, 2)
			  . counter('t1') . counter('t2') . q{SELECT replp2p.set_conflict_handler('t1', 'vector_clock')});
		$g->ddl("$LOOSE ALTER TABLE t3 ADD PRIMARY KEY (id); ALTER TABLE t ATTACH PARTITION t3 FOR VALUES IN (3);
			CREATE TABLE t4 PARTITION OF t FOR VALUES IN (4) PARTITION BY LIST (id);
			CREATE TABLE t41 PARTITION OF t4 (PRIMARY KEY (id)) DEFAULT;
			CREATE TABLE t5 PARTITION OF t FOR VALUES IN (5); ALTER TABLE t5 ADD PRIMARY KEY (id)");
		rules_are($g, 't t1:vector_clock:counter t2:counter t3:counter t4 t41:counter t5:counter', 'and no others');
		results_are($g, 5, '12 12 12 12 12', 'each partition counts');

		$g->ddl(q{CREATE TABLE t6 (LIKE t, PRIMARY KEY (id)); SELECT replp2p.set_column_merge('t6', 'n', 'max');
			ALTER TABLE t ATTACH PARTITION t6 FOR VALUES IN (6); CREATE TABLE t7 PARTITION OF t (PRIMARY KEY (id)) DEFAULT});
		like($g->sql('b', $RULES), qr/ t6:max t7$/, 'an attached table keeps its own rule, and then the siblings share none');
	},

	'A function for the rows of a partitioned table decides in each partition' => sub {
		my ($g) = @_;

		$g->ddl($TREE . q{CREATE FUNCTION total(a t, b t, replp2p.conflict) RETURNS t IMMUTABLE RETURN (a.month, a.id, a.n + b.n)::t;
			SELECT replp2p.set_conflict_handler('t', 'custom', 'total(t, t, replp2p.conflict)');
			ALTER FUNCTION total RENAME TO sum_up; CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2);}
			  . "$LOOSE ALTER TABLE t ATTACH PARTITION t3 FOR VALUES IN (3)");
		results_are($g, 3, '12 12 12', 'whatever the order of its columns');
		is($g->findings('b', 'tables'), '', 'health() finds nothing');

		$g->ddl('ALTER TABLE t DETACH PARTITION t2');
		rules_are($g, 't:custom t1:custom t2 t3:custom', 'a detached table has no such function');
	},

	'A dump and a new node keep the rules of a partitioned table' => sub {
		my ($g) = @_;
		my $dump = "$PostgreSQL::Test::Utils::tmp_check/dump";
		my $rules = 't:counter t1:counter u:custom u1:custom v v1:counter v2';

		$g->ddl($TREE . counter('t') . q{
			CREATE TABLE u (LIKE t) PARTITION BY LIST (month); CREATE TABLE u1 PARTITION OF u (PRIMARY KEY (id)) FOR VALUES IN (1);
			CREATE FUNCTION pick(a u, b u, replp2p.conflict) RETURNS u IMMUTABLE RETURN a;
			SELECT replp2p.set_conflict_handler('u', 'custom', 'pick(u, u, replp2p.conflict)');
			CREATE TABLE v (LIKE t) PARTITION BY LIST (month); CREATE TABLE v1 PARTITION OF v (PRIMARY KEY (id)) FOR VALUES IN (1);
			CREATE TABLE v2 PARTITION OF v (PRIMARY KEY (id)) DEFAULT;} . counter('v1'));
		command_ok([ 'pg_dump', '-Fc', '-f', $dump, $g->node('b')->connstr('postgres') ], 'a dump is made');
		$g->ddl('DROP TABLE t, u, v CASCADE');
		ok($g->succeeded($g->client('a', '', 'pg_restore', '-e', $dump, '-d')), 'and restored');
		ok($g->eventually('b', $RULES, $rules), 'with the same rules') or diag($g->sql('a', "$RULES; TABLE replp2p.restored_settings"));

		$g->add_cluster('c');
		$g->join('c', 'b');
		$g->sql('c', 'DROP TABLE t1; CREATE TABLE t1 PARTITION OF t DEFAULT');
		rules_are($g, $rules, 'a partition that the new node creates has them');
	});

cases([qw(a b c)], { conf => $LEADER_CONF, schema => $TREE },
	'A leader sets the rules of a partitioned table and of its new partitions' => sub {
		my ($g) = @_;

		leader_set($g, 'b');
		all_follow($g);
		like(refusal($g, 'a', counter('t')), qr/25006/, 'a follower does not');
		$g->sql('b', counter('t') . 'CREATE TABLE t2 PARTITION OF t DEFAULT');
		rules_are($g, 't:counter t1:counter t2:counter', 'all tables have them');
	});

done_testing();
