# No login trigger keeps a peer, the program or a superuser from a node. On a node that refuses writes, the trigger
# runs for readers and can refuse them. Only its writes are discarded.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Cases;
use Replp2p::Feeds;
use Replp2p::Leader;
use Replp2p::Program;

plan skip_all => 'login triggers came with PostgreSQL 17' if Replp2p->major < 17;

my $SCHEMA = <<'SQL';
CREATE ROLE reader LOGIN; CREATE ROLE stranger LOGIN; CREATE ROLE worker; CREATE ROLE boss; GRANT worker, boss TO reader;
CREATE TABLE users (name name PRIMARY KEY, visits int); INSERT INTO users VALUES ('reader', 0), ('postgres', 0);
CREATE TABLE logins (id serial PRIMARY KEY, name name);
CREATE TABLE details (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, login int NOT NULL REFERENCES logins);
GRANT ALL ON users, logins, details, logins_id_seq TO PUBLIC;
SQL

# It needs the results of its own writes.
my $RECORD = <<'SQL';
INSERT INTO public.logins (name) VALUES (session_user) RETURNING id INTO STRICT login;
INSERT INTO public.details (login) VALUES (login);
UPDATE public.users SET visits = visits + 1 WHERE name = session_user;
IF NOT FOUND THEN RAISE 'unknown user'; END IF;
SET app.greeting = hello
SQL

# Return the commands for a login trigger. Triggers fire in the order of their names.
sub trigger
{
	my ($name, $body, $options) = @_;

	return "CREATE FUNCTION $name() RETURNS event_trigger LANGUAGE plpgsql @{[ $options // '' ]}
		AS \$\$ DECLARE login int; BEGIN $body; END \$\$;
		CREATE EVENT TRIGGER $name ON login EXECUTE FUNCTION $name(); ALTER EVENT TRIGGER $name ENABLE ALWAYS;";
}

sub greeting { my ($g, $role, $name) = @_; return $g->sql_as($role, $name, 'SHOW app.greeting') }
sub visits { my ($g, $name) = @_; return $g->sql($name, q{SELECT visits FROM users WHERE name = 'reader'}) }

cases([], 'A group with a leader admits readers on all nodes, also after a restart' => sub {
		my $g = Replp2p->group([qw(a b c)], conf => $LEADER_CONF);

		leader_set($g, 'a');
		all_follow($g);
		$g->ddl($SCHEMA . trigger('record', $RECORD, 'SECURITY DEFINER SET search_path = pg_catalog'));
		is(greeting($g, 'reader', $_), "hello\n", "the trigger runs on $_") foreach qw(b a a);
		$g->sync;
		is(greeting($g, 'reader', 'b'), "hello\n", 'a follower draws no id that the leader has used');
		like(greeting($g, 'stranger', $_), qr/FATAL: +unknown user/, "its own error refuses a login on $_") foreach qw(a b);
		is(visits($g, $_), 2, "$_ has only the writes on the leader") foreach qw(a b);
		like($g->sql_as('reader', 'b', 'INSERT INTO logins VALUES (0)'), qr/25006/, 'the session itself cannot write');
		like($g->sql_as('reader', 'b', q{SELECT nextval('logins_id_seq')}), qr/25006/, 'or draw an id');

		my $only_reader = q{IF session_user <> 'reader' THEN RETURN; END IF;};
		$g->ddl(trigger('session', q{CREATE TEMP TABLE kept (); ALTER TABLE kept OWNER TO session_user})
			  . trigger('shift', qq{$only_reader GRANT worker TO stranger; CREATE TABLE public.today ()}, 'SECURITY DEFINER')
			  . trigger('switch', qq{$only_reader SET ROLE worker; INSERT INTO public.logins DEFAULT VALUES; SET LOCAL ROLE boss}));
		is($g->sql_as('reader', 'b', q{SELECT current_user, to_regclass('kept'), pg_has_role('stranger', 'worker', 'MEMBER')}),
			"worker|kept|f\n", 'schema changes are discarded, but not the role of the session, or the work of another trigger');
		$g->ddl('DROP FUNCTION session, shift, switch CASCADE');

		$_->stop('immediate') foreach $g->nodes;
		$g->node('a')->start;
		is(greeting($g, 'reader', 'a'), "hello\n", 'a former leader without a majority admits readers');
		like($g->sql_as('reader', 'a', 'TABLE users'), qr/57P03/, 'and still hides its tables from them');
		$g->node($_)->start foreach qw(b c);
		my $leader = leader_await($g, $g->names);
		all_follow($g);
		is(greeting($g, 'reader', $_), "hello\n", "$_ admits readers after the election") foreach $g->names;
		$g->sql($leader, 'DROP EVENT TRIGGER record');
		$g->sync;
		$g->same($_) foreach qw(users logins details);
	},

	'A node that has lost its slot admits readers, and joins again' => sub {
		my $g = Replp2p->group([qw(a b)]);

		$g->ddl($SCHEMA . trigger('record', $RECORD));
		$g->lose_slot('b', 'SELECT');
		$g->eventually('b', 'SHOW transaction_read_only', 'on') or die 'b accepts writes';
		is(greeting($g, 'reader', 'b'), "hello\n", 'a reader gets in');
		like($g->sql_as('postgres', 'b', 'SELECT replp2p.rejoin()'), qr/\A(?!.*(?:ERROR|FATAL))/s, 'a new session calls rejoin()');
		$g->ready('b');
		greeting($g, 'reader', 'b');
		$g->sync;
		is(visits($g, $_), 1, "$_ has only the write after the join") foreach $g->names;
	},

	'A trigger that refuses everybody lets in peers, partners, the program and superusers' => sub {
		my ($g, $shop) = map { feed_group([$_], '') } qw(a shop);

		$_->ddl($SCHEMA) foreach $g, $shop;
		$g->ddl(trigger('closed', q{SET search_path = nowhere; RAISE 'closed'}));
		like($g->sql_as('postgres', 'a', 'SELECT count(*) FROM users'), qr/\A2\n.*WARNING.*closed/s, 'a superuser gets a warning');
		$g->add_cluster('b');
		$g->join('b', 'a');
		$g->sync;
		is(visits($g, 'b'), 0, 'a node joins');

		partners($g, 'shop', $shop, 'hq');
		flow($g, 'shop', $shop, 'hq', 'logins');
		$g->sql('a', q{INSERT INTO logins VALUES (1, 'x')});
		arrives($shop, 'logins', '(1,x)', 'a partner gets its rows');

		delete local $ENV{PGAPPNAME};
		my $run = program('status', '-d', $g->node('b')->connstr('postgres'));
		like("$run->{out}$run->{err}", qr/\A(?!.*closed).*\ba\b.*\bb\b/s, 'the program works, and gets no warning');

		like(greeting($g, $_, 'b'), qr/FATAL: +closed/, "another session of role $_ is refused") foreach $Replp2p::PEER, 'shop';
		my (undef, undef, $error) = $g->node('b')->psql('postgres', 'SELECT',
			connstr => $g->node('b')->connstr('postgres') . ' user=reader application_name=replp2p');
		like($error, qr/FATAL: +closed/, 'the name of the application alone is not enough');

		$g->sql('a', 'CREATE DATABASE plain');
		$g->node('a')->safe_psql('plain', trigger('closed', q{RAISE 'closed'}));
		like(($g->node('a')->psql('plain', 'SELECT'))[2], qr/FATAL: +closed/, 'another database keeps its rules');

		$g->ddl('DROP FUNCTION closed CASCADE;' . trigger('hangs', 'PERFORM pg_sleep(1000)'));
		like($g->sql_as('postgres', 'a', 'SELECT 1'), qr/\A1\n.*WARNING.*timeout/s, 'a superuser does not wait for ever');
	});
done_testing();
