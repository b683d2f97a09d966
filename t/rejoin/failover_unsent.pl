# A failover with unsent rows that are displaced, cannot be read, or make code fail.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Failover;

cases([],
	'A displaced row that has returned survives with its transaction, and one that has not is kept' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF, schema => <<~'SQL');
			CREATE TABLE account (id int PRIMARY KEY, email text UNIQUE);
			CREATE TABLE audit (account int PRIMARY KEY);
			SQL
		my $standby = standby_add($g, 'standby');
		my $rows = 'SELECT (SELECT array_agg(id ORDER BY id) FROM account), (SELECT array_agg(account ORDER BY account) FROM audit)';

		sends_nothing($g);
		$g->sql('a', q{BEGIN; INSERT INTO account VALUES (1, 'x'); INSERT INTO audit VALUES (1); COMMIT});
		$g->sql('b', q{INSERT INTO account VALUES (2, 'x')});
		$g->sync('b');
		is($g->sql('a', $rows), '{2}|{1}', 'the unsent row is displaced');
		$g->sql('b', q{UPDATE account SET email = 'y'});
		$g->sync('b');
		ok($g->eventually('a', $rows, '{1,2}|{1}'), 'and returns');
		$g->sql('a', 'INSERT INTO audit VALUES (9)');    # waits for the standby
		$g->node('a')->stop('immediate');
		takes_over($g, $standby);
		$g->sync;
		is($g->sql($_, $rows), '{1,2}|{1,9}', "$_ has the whole transaction") or diag unsent_report($g) foreach $g->names;

		$standby = standby_add($g, 'second');
		sends_nothing($g);
		$g->sql('a', q{UPDATE account SET email = 'z' WHERE id = 1});
		$g->sql('b', q{INSERT INTO account VALUES (3, 'z')});
		$g->sync('b');
		$g->sql('a', 'INSERT INTO audit VALUES (10)');
		$g->node('a')->stop('immediate');
		takes_over($g, $standby);
		is($g->sql('a', q{SELECT coalesce(lost_row ->> 'email', 'a delete') FROM replp2p.conflicts WHERE conflict_type = 'replaced'
			AND key IS NOT NULL}), 'z', 'a displaced row is kept, and not taken for a delete');
	},

	'A displaced row that cannot be read any more does not stop a failover' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . $FAILOVER_CONF . "replp2p.change_timeout = 1000\n", schema => <<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE other (id int PRIMARY KEY);
			CREATE TABLE m.t (id int PRIMARY KEY, u text UNIQUE, v regclass); GRANT INSERT ON m.t TO mallory;
			SQL
		my $standby = standby_add($g, 'standby');

		sends_nothing($g);
		my $session = $g->node('a')->background_psql('postgres', extra_params => [ '-U', 'mallory' ]);
		$session->query_safe(q{CREATE TEMP TABLE x (); INSERT INTO m.t VALUES (1, 'x', 'x'), (2, 'y', NULL)});
		$g->sql('b', q{INSERT INTO m.t VALUES (3, 'x'), (4, 'y')});
		$g->sync('b');
		is($g->sql('a', 'SELECT count(*) FROM replp2p.displaced_rows'), 2, 'her unsent rows are displaced');
		$session->query_safe('DROP TABLE x');
		$session->quit;
		$g->sql('a', 'INSERT INTO other VALUES (1)');    # waits for the standby
		$g->node('a')->stop('immediate');
		ok(eval { takes_over($g, $standby); 1 }, 'the standby takes over') or diag $@;
	},

	'A value that the server cannot read does not take back the writes of others' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $Replp2p::UNCHECKED . $FAILOVER_CONF,
			schema => 'CREATE TABLE t (id int PRIMARY KEY, c circle)');
		my $standby = standby_add($g, 'standby');

		sends_nothing($g);
		$g->sql('a', 'INSERT INTO t VALUES (1); INSERT INTO t VALUES (2, circle(point(0, 0), -1)); INSERT INTO t VALUES (3)');
		$g->node('a')->stop('immediate');
		takes_over($g, $standby);
		$g->sync;
		is($g->sql($_, 'SELECT array_agg(id ORDER BY id) FROM t'), '{1,3}', "$_ has the other rows") foreach qw(a b);
	},

	'Code that fails for a row withholds no write of another role, and chooses no message for it' => sub {
		my $g = Replp2p->group([qw(a b)], conf => $FAILOVER_CONF, schema => <<~'SQL');
			CREATE ROLE mallory LOGIN;
			CREATE SCHEMA m AUTHORIZATION mallory;
			CREATE TABLE other (id int PRIMARY KEY);
			SET ROLE mallory;
			CREATE FUNCTION m.f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
				IF current_setting('m.ok', true) IS NULL THEN RAISE 'her text' USING errcode = '40001'; END IF; RETURN $1; END$$;
			CREATE TABLE m.t (id int PRIMARY KEY); CREATE INDEX ON m.t (m.f(id));
			RESET ROLE;
			SQL
		my $standby = standby_add($g, 'standby');

		sends_nothing($g);
		$g->sql('a', 'SET ROLE mallory; SET m.ok = 1; INSERT INTO m.t VALUES (1)');
		$g->sql('a', 'INSERT INTO other VALUES (1)');
		$g->node('a')->stop('immediate');
		takes_over($g, $standby);
		is($g->sql('a', 'TABLE other'), 1, 'the other write stays') or diag unsent_report($g);
		unlike($g->sql('a', q{SELECT message FROM replp2p.conflicts WHERE relation::text ~ 'other'}), qr/her text/,
			'no message of hers');
	});

done_testing();
