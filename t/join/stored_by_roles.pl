# What an ordinary role has stored holds up neither apply nor a join, and a join does not run its
# queries in the name of a superuser.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => <<'SQL');
CREATE ROLE nobody LOGIN; CREATE ROLE mallory LOGIN; CREATE SCHEMA m AUTHORIZATION mallory;
CREATE TABLE mail (id int PRIMARY KEY, login name, body text);
INSERT INTO mail VALUES (1, current_user, 'secret'), (2, 'mallory', 'hers');
CREATE VIEW my_mail WITH (security_barrier) AS SELECT body FROM mail WHERE login = session_user;
GRANT SELECT ON my_mail, mail TO nobody; GRANT SELECT ON my_mail TO mallory;
SQL
$g->add_cluster('b');

# Let b leave, run a function, and let b join again with its tables. Run another function while
# it joins, if there is one. Return the error of the join.
sub join_again
{
	my ($meanwhile, $joining) = @_;

	$g->sql('b', 'SELECT replp2p.leave_group()');
	$g->eventually('b', 'SELECT count(*) = 0 FROM replp2p.stat_members') or die;
	$meanwhile->();
	my $invite = $g->sql('a', 'SELECT replp2p.create_invite()');
	$g->sql('b', "SELECT replp2p.join_group('b', '" . $g->dsn_of('b') . "', '$invite', copy => 'differences')");
	$joining->() if $joining;
	return eval { $g->ready('b'); '' } // $@;
}

$g->join('b', 'a');

#
# session_user in materialized views and indexes
#

$g->sql_as('mallory', 'a', <<'SQL') =~ /^\s*$/ or die;
CREATE MATERIALIZED VIEW m.v AS TABLE public.my_mail;
CREATE FUNCTION m.note(name) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'built for %.', $1; RETURN true; END $$;
CREATE DOMAIN m.noted AS int CHECK (m.note(session_user));
CREATE TABLE m.t (id int PRIMARY KEY, EXCLUDE ((id::m.noted) WITH =));
CREATE INDEX ON m.t ((id::m.noted));
INSERT INTO m.t VALUES (1);
SQL

# Return the values of session_user that the indexes have seen on a node, after an offset in its log.
sub built_for
{
	my ($name, $offset) = @_;
	my %seen = map { $_ => 1 } slurp_file($g->node($name)->logfile, $offset) =~ /LOG:.* built for (\w+)\./g;
	return join ' ', sort keys %seen;
}

$g->add_cluster('c');
$g->join('c', 'a');
is($g->sql('c', 'TABLE m.v'), 'hers', 'a join does not fill her materialized view as another role');
is(built_for('c', 0), 'mallory', 'and builds indexes in the same way');
$g->sync;
$g->sql('c', 'SELECT replp2p.leave_group()');
$g->eventually('c', 'SELECT count(*) = 0 FROM replp2p.stat_members') or die;
$g->node('c')->stop;
pop @{ $g->{names} };

my $offset = -s $g->node('b')->logfile;
is(join_again(sub { $g->sql('a', 'CREATE INDEX CONCURRENTLY ON m.t ((id::m.noted + 1))') }), '', 'a node has missed an index');
is(built_for('b', $offset), 'mallory', 'it builds the index with the owner as session_user');

#
# Texts from a database of another encoding
#

$g->sql('a', q{CREATE DATABASE raw ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0});
is($g->sql('a', 'SHOW server_encoding'), 'UTF8', 'not all bytes are valid in the database of the node');
$g->node('a')->safe_psql('raw', q{SET replp2p.replicate_ddl = off; SET ROLE nobody; ALTER ROLE nobody SET search_path = E'\xe9'; ALTER ROLE nobody SET work_mem = '5MB'});
$g->sql('b', q{CREATE DATABASE raw ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0});
$g->node('b')->safe_psql('raw', q{SET replp2p.replicate_ddl = off; ALTER ROLE mallory SET search_path = E'\xe8'});
is(join_again(sub { }), '', 'a setting that is invalid in this encoding stops no join');
is($g->sql('b', q{SELECT rolconfig FROM pg_roles WHERE rolname = 'nobody'}), '{work_mem=5MB}', 'only that setting is left out');
like(slurp_file($g->node('a')->logfile), qr/WARNING: .* a setting of role "nobody"/, 'the sponsor names the role');

$g->node('a')->safe_psql('raw', qq{SET replp2p.replicate_ddl = off; CREATE ROLE "\xe9" ROLE nobody});
is( join_again(
		sub { },
		sub {
			ok($g->eventually('b', q{SELECT last_error ~ 'role with OID \d+ must be renamed' FROM replp2p.stat_join}),
				'an invalid name is an error that says what to do');
			$g->node('a')->safe_psql('raw', qq{SET replp2p.replicate_ddl = off; ALTER ROLE "\xe9" RENAME TO e});
		}),
	'',
	'the join continues when the role has a valid name');
$g->node('a')->safe_psql('raw', 'SET replp2p.replicate_ddl = off; ALTER ROLE nobody RESET search_path');
$g->node('b')->safe_psql('raw', 'SET replp2p.replicate_ddl = off; ALTER ROLE mallory RESET search_path');

#
# Passwords
#

my $key = 'A' x 43 . '=';
my $stored = q{SELECT rolpassword FROM pg_authid WHERE rolname = 'nobody'};

# Send the last command that has set a password again, with other values.
sub send_again
{
	$g->sql('a', <<"SQL");
INSERT INTO replp2p.schema_log SELECT r.*
FROM (SELECT l FROM replp2p.schema_log l WHERE verifier <> '' ORDER BY xid DESC LIMIT 1) last,
	jsonb_populate_record(l, jsonb_build_object('xid', txid_current(), 'role_name', '$_[0]', 'verifier', '$_[1]')) r
SQL
}

$g->sql_as('nobody', 'a', q{ALTER ROLE nobody PASSWORD 'first'}) =~ /^\s*$/ or die;
send_again('mallory', "SCRAM-SHA-256\$4096:c2FsdA==\$$key:$key");
ok($g->eventually('b', q{SELECT count(*) = 1 FROM replp2p.schema_changes WHERE error LIKE '%permission denied%'}),
	'a role cannot set the password of another one');
is($g->sql('b', $stored), $g->sql('a', $stored), 'the password remains');

$g->stop;
done_testing();
