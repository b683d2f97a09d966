# The code of an ordinary role gets nothing from the other code that runs in the same worker.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => <<'SQL');
CREATE ROLE mallory LOGIN; CREATE ROLE alice LOGIN;
CREATE SCHEMA m AUTHORIZATION mallory; CREATE SCHEMA al AUTHORIZATION alice; GRANT USAGE ON SCHEMA m, al TO PUBLIC;
CREATE FUNCTION norm(v int) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'DECLARE s text := v; BEGIN RETURN s; END';
CREATE TABLE customer (id int PRIMARY KEY);
CREATE TABLE orders (id bigserial PRIMARY KEY, customer int REFERENCES customer, state text);
CREATE INDEX ON orders (customer) WHERE state = norm(0);
GRANT SELECT ON customer, orders TO mallory;
CREATE FUNCTION small(v text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower(v)';
CREATE TABLE jobs (id int PRIMARY KEY, state text);
CREATE UNIQUE INDEX ON jobs (id) WHERE state = small('OPEN');
CREATE INDEX ON jobs (id) WHERE state = quote_ident('quoted');
CREATE INDEX ON jobs (id) WHERE state = 'a'::bytea::text;
GRANT SELECT ON jobs TO mallory;
CREATE FUNCTION job_count() RETURNS bigint LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS 'BEGIN RETURN (SELECT count(*) FROM public.jobs); END';
CREATE TABLE mail (login name PRIMARY KEY, body text); INSERT INTO mail VALUES ('alice', 'secret'), ('mallory', 'hers');
CREATE VIEW mail_view WITH (security_barrier) AS SELECT body FROM mail WHERE login = session_user; GRANT SELECT ON mail_view TO PUBLIC;
SET ROLE alice;
CREATE FUNCTION al.me() RETURNS name LANGUAGE sql STABLE RETURN session_user;
CREATE FUNCTION al.one() RETURNS int RETURN 1;
CREATE TABLE al.forced (login name PRIMARY KEY, body text); INSERT INTO al.forced VALUES ('alice', 'secret'), ('mallory', 'hers');
ALTER TABLE al.forced ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON al.forced USING (login = current_user);
CREATE VIEW al.forced_view AS TABLE al.forced; GRANT SELECT ON al.forced_view TO mallory;
CREATE UNLOGGED TABLE al.requests (who name); GRANT INSERT, SELECT ON al.requests TO mallory;
CREATE FUNCTION al.stamp() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN NEW.who := NULL; RETURN NEW; END';
CREATE TRIGGER stamp BEFORE INSERT ON al.requests FOR EACH ROW EXECUTE FUNCTION al.stamp();
CREATE VIEW al.inbox AS TABLE al.requests; GRANT INSERT, SELECT ON al.inbox TO mallory;
CREATE RULE stamp AS ON INSERT TO al.inbox DO INSTEAD INSERT INTO al.requests VALUES (session_user) RETURNING who;
CREATE TABLE al.secret (v text PRIMARY KEY); INSERT INTO al.secret VALUES ('first'), ('second');
CREATE TABLE al.t (id int PRIMARY KEY);
CREATE FUNCTION al.peek() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE c CURSOR FOR SELECT v FROM al.secret ORDER BY v; r text; BEGIN OPEN c; FETCH c INTO r; RETURN NULL; END $$;
CREATE TRIGGER peek AFTER INSERT ON al.t FOR EACH ROW EXECUTE FUNCTION al.peek(); ALTER TABLE al.t ENABLE ALWAYS TRIGGER peek;
RESET ROLE;
CREATE FUNCTION my_mail() RETURNS text SECURITY DEFINER SET search_path = pg_catalog, pg_temp
RETURN (SELECT body FROM public.mail WHERE login = al.me());
SET ROLE mallory;
CREATE TABLE m.run (id serial PRIMARY KEY, code text);
CREATE FUNCTION m.run() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE r text;
BEGIN
	BEGIN EXECUTE NEW.code INTO r; EXCEPTION WHEN others THEN r := 'error: ' || sqlerrm; END;
	RAISE LOG 'result <%>', r;
	RETURN NULL;
END $$;
CREATE TRIGGER run AFTER INSERT ON m.run FOR EACH ROW EXECUTE FUNCTION m.run(); ALTER TABLE m.run ENABLE ALWAYS TRIGGER run;
CREATE FUNCTION m.say(what text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE LOG 'said <%>', what; RETURN true; END$$;
CREATE DOMAIN m.text AS pg_catalog.text CHECK (m.say(current_user || ' ' ||
	CASE WHEN has_table_privilege('pg_authid', 'SELECT')
		THEN xpath('//n/text()', query_to_xml('SELECT count(*) n FROM pg_authid', false, true, ''))::pg_catalog.text ELSE '' END));
CREATE FUNCTION m.check_keys() RETURNS bigint LANGUAGE plpgsql SET search_path = m, pg_catalog AS $$
BEGIN PERFORM public.norm(1); RETURN (SELECT count(*) FROM replp2p.fk_violations('public.orders')); END $$;
CREATE FUNCTION m.lower(pg_catalog.text) RETURNS pg_catalog.text IMMUTABLE RETURN 'other';
CREATE FUNCTION m.by_cursor() RETURNS int LANGUAGE plpgsql SET search_path = m, pg_catalog SET enable_seqscan = off SET enable_bitmapscan = off AS $$
DECLARE c refcursor;
BEGIN OPEN c FOR SELECT id FROM public.jobs WHERE state = 'other'; PERFORM al.one(); CLOSE c; RETURN 1; END $$;
CREATE FUNCTION m.by_quotes() RETURNS int LANGUAGE plpgsql SET quote_all_identifiers = on AS 'BEGIN PERFORM FROM public.jobs; RETURN 1; END';
CREATE FUNCTION m.by_definer() RETURNS int LANGUAGE plpgsql SET bytea_output = escape AS 'BEGIN PERFORM public.job_count(); RETURN 1; END';
CREATE FUNCTION m.lent() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN RAISE LOG 'result <%>', (TABLE public.mail_view); RETURN NULL; END $$;
SET ROLE alice;
CREATE TABLE al.uses (id int PRIMARY KEY); GRANT INSERT ON al.uses TO mallory;
CREATE TRIGGER lent AFTER INSERT ON al.uses FOR EACH ROW EXECUTE FUNCTION m.lent(); ALTER TABLE al.uses ENABLE ALWAYS TRIGGER lent;
SQL

# Run SQL as mallory on a. Return what her code has logged on a, and on b.
sub logged
{
	my ($sql) = @_;
	my %offset = map { $_ => -s $g->node($_)->logfile } 'a', 'b';

	diag $_ foreach grep { /ERROR/ } $g->sql_as('mallory', 'a', $sql);
	$g->sync;
	my @said = map { join '; ', slurp_file($g->node($_)->logfile, $offset{$_}) =~ /LOG:  (?:result|said) <(.*)>/g } 'a', 'b';
	return @said;
}
sub run { return logged("INSERT INTO m.run (code) VALUES (\$x\$$_[0]\$x\$)") }

my ($on_a, $on_b) = run('SELECT m.check_keys()');
is(join(' ', grep { !/^mallory|^0$|^error/ } split /; /, $on_b), '', 'fk_violations() in her trigger runs her code as no other role');

($on_a, $on_b) = run('SELECT public.my_mail()');
like($on_b, qr/^hers$/, 'session_user does not become alice below a SECURITY DEFINER function of a superuser');

($on_a, $on_b) = logged('INSERT INTO al.uses VALUES (1)');
is($on_b, 'secret', 'a function that alice has chosen for her table has alice as session_user');

($on_a, $on_b) = run(q{SELECT string_agg(body, ' ' ORDER BY body) FROM al.forced_view});
is($on_b, $on_a, "FORCE ROW LEVEL SECURITY of alice's table holds for her");

($on_a, $on_b) = run(q{INSERT INTO al.requests VALUES ('alice') RETURNING who});
like($on_b, qr/^error: .* cannot write to "requests"/, "she does not write past the triggers of alice's unlogged table");
$g->ddl('ALTER TABLE al.requests ENABLE ALWAYS TRIGGER stamp');
($on_a, $on_b) = run(q{INSERT INTO al.inbox VALUES ('alice') RETURNING who});
like($on_b, qr/^error: .* cannot write to "inbox"/, 'nor past the rule of a view');
($on_a, $on_b) = run(q{INSERT INTO al.requests VALUES ('alice') RETURNING 'stored'});
is($on_b, 'stored', 'she may write if the triggers fire');

# Apply runs small transactions that have queued up in one of its own.
$g->node('b')->stop('fast');
my $offset = -s $g->node('b')->logfile;
$g->sql('a', join '', map { "INSERT INTO customer VALUES ($_);" } 1 .. 5);
$g->sql_as('alice', 'a', 'INSERT INTO al.t VALUES (1)');
$g->sql_as('mallory', 'a', q{INSERT INTO m.run (code) VALUES ($$SELECT xpath('//v/text()', cursor_to_xml('c', 9, false, false, ''))::text$$)});
$g->sql('a', join '', map { "INSERT INTO customer VALUES ($_);" } 6 .. 10);
$g->captured('a');
$g->node('b')->start;
$g->up('b');
$g->sync;
like(slurp_file($g->node('b')->logfile, $offset), qr/result <error: cursor "c" does not exist>/, "she cannot read a cursor of alice's transaction");

foreach ([ 1, 'cursor', 'open' ], [ 2, 'quotes', 'quoted' ], [ 3, 'definer', '\x61' ])
{
	my ($id, $how, $state) = @$_;

	$g->restart('b', 'fast');
	run("SELECT m.by_$how()");
	$g->sql('a', "INSERT INTO jobs VALUES ($id, '$state')");
	$g->sync;
	is($g->sql('b', "SET enable_seqscan = off; SELECT id FROM jobs WHERE state = '$state'"), $id, "by_$how does not keep a row out of a superuser's index");
}

# Her new partition makes b move a row out of a superuser's partition, which has her trigger.
$g->ddl(<<'SQL');
SET ROLE mallory; CREATE TABLE m.parent (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE FUNCTION m.nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
CREATE TRIGGER t AFTER DELETE ON m.parent FOR EACH ROW WHEN (m.say('moved by ' || current_user)) EXECUTE FUNCTION m.nothing();
ALTER TABLE m.parent ENABLE REPLICA TRIGGER t;
RESET ROLE; CREATE TABLE m.rest PARTITION OF m.parent DEFAULT; GRANT SELECT, INSERT, DELETE ON m.rest TO mallory;
SQL
$g->set('a', 'replp2p.allow_different_owners', 'on');
$g->ddl_at_once(a => 'SET ROLE mallory; CREATE TABLE m.first PARTITION OF m.parent FOR VALUES FROM (1) TO (9)', b => 'INSERT INTO m.parent VALUES (1)');
is(join(' ', slurp_file($g->node('b')->logfile) =~ /LOG:  said <moved by (\w+)>/g), 'mallory', 'the condition of her trigger runs as her');

# A join computes her generated column while it creates the table, as a superuser.
$g->ddl(<<'SQL');
SET ROLE mallory;
CREATE FUNCTION m.leave() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE 'DECLARE held CURSOR WITH HOLD FOR SELECT 1'; EXECUTE 'CLOSE held';
	RAISE LOG 'could leave a cursor';
EXCEPTION WHEN others THEN NULL;
END $$;
CREATE FUNCTION m.one() RETURNS int LANGUAGE plpgsql IMMUTABLE SECURITY DEFINER AS 'BEGIN PERFORM m.leave(); RETURN 1; END';
CREATE TABLE m.computed (id int PRIMARY KEY, w int GENERATED ALWAYS AS (id + m.one()) STORED);
SQL
$g->add_cluster('c');
$g->join('c', 'a');
like(slurp_file($g->node('a')->logfile), qr/LOG:  could leave a cursor/, 'her SECURITY DEFINER function can declare a cursor WITH HOLD');
unlike(slurp_file($g->node('c')->logfile), qr/LOG:  could leave a cursor/, 'but not in a join, whose commit would run it');

done_testing();
