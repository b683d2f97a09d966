# Schemas compare equal across major versions and pg_upgrade, and real differences are named.
#
# A database joins again after pg_upgrade: by an older node, by a new one that has copied the schema,
# and by another upgraded one. This needs a second major version: see t/upgrade/major_upgrade.pl.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Placement;
use Replp2p::Upgrade;

Replp2p->two_servers;
my $g = Replp2p->group([qw(a b)], old_server,
	schema => join ";\n", map({ slurp_file("t/$_.sql") } qw(upgrade/schemas migrations/rental)),
	'CREATE SCHEMA wiki; SET search_path = wiki', mediawiki_schema());

sub leave
{
	my ($name) = @_;

	$g->sync;
	$g->sql($name, 'SELECT replp2p.leave_group()');
	$g->eventually($name, 'SELECT NOT EXISTS (TABLE replp2p.stat_members) AND NOT EXISTS (TABLE pg_replication_slots)') or die;
}

sub join_begin
{
	my ($name, $sponsor) = @_;

	$g->sql($sponsor, "INSERT INTO s.item (name) VALUES ('missed')");
	$g->sql($name, sprintf("SELECT replp2p.join_group('$name', '%s', '%s', copy => 'differences')",
		$g->dsn_of($name), $g->sql($sponsor, 'SELECT replp2p.create_invite()')));
}

sub joined
{
	my ($name, $what) = @_;

	$g->ready($name);
	$g->sql_all("INSERT INTO s.item (name) VALUES ('after')");
	$g->sync;
	$g->same('s.item', $what);
	is($g->sql($name, 'SELECT * FROM replp2p.verify()'), '', 'and verify() agrees');
}

$g->sql_all("SELECT replp2p.exclude_table('s.excluded')");
$g->ddl(<<'SQL');
SELECT replp2p.set_column_merge('s.parent', 'm', 'counter'), replp2p.set_writable('s.anywhere', 'anywhere');
SELECT replp2p.set_conflict_handler('s.handled', 'custom', 's.pick(s.handled, s.handled, replp2p.conflict)');
SQL
$g->add_cluster('fresh', new_server);
$g->join('fresh', 'a');
$g->ddl("SELECT replp2p.set_placement('s.placed', nodes => '{fresh}')");
settled($g, 's.placed', 1);

# From PostgreSQL 18 on, NOT NULL constraints have names. They stay, but pg_upgrade chooses new ones.
$g->ddl('ALTER TABLE s.child RENAME TO heir');

my $commands = q{CREATE TABLE s.twice (json json, k varchar CHECK (k IN ('a', 'b'))); CREATE VIEW s.again AS SELECT json FROM s.twice};
$g->ddl_alone('fresh', $commands);
$g->sql('a', "$commands; INSERT INTO s.item (name) VALUES ('behind')");
$g->eventually('fresh', "SELECT EXISTS (TABLE s.item) OR EXISTS (TABLE replp2p.failed_changes)");
is($g->sql('fresh', 'SELECT error_message FROM replp2p.failed_changes'), '', 'a command counts as done if a newer node has its result')
  or die;

leave('b');
is(pg_upgrade($g, 'b', unprepared_conf), '', 'pg_upgrade');

# A change, what takes it back, and how the error names it.
my @changes = (
	[ 'CREATE OR REPLACE VIEW s.named AS SELECT id, name, json FROM s.item WHERE id > 0',
		'CREATE OR REPLACE VIEW s.named AS SELECT id, name, json FROM s.item WHERE n > 0', qr/on s\.named has definition .*\(id > 0\)/s ],
	[ 'ALTER TABLE s.item ALTER n SET DEFAULT 2', 'ALTER TABLE s.item ALTER n SET DEFAULT 1', qr/s\.item\.n has adbin "2" here, and "1"/ ],
	[ 'ALTER TABLE s.heir ALTER n DROP NOT NULL', 'ALTER TABLE s.heir ALTER n SET NOT NULL', qr/s\.heir\.n has attnotnull/ ],
	[ 'REVOKE DELETE ON s.item FROM app', 'GRANT DELETE ON s.item TO app', qr/table s\.item has privileges/ ],
	[ 'CREATE UNIQUE INDEX one ON s.doc (t)', 'DROP INDEX s.one', qr/Only this database has index s\.one/ ],
	[ 'GRANT SELECT ON pg_authid TO app', 'REVOKE SELECT ON pg_authid FROM app', qr/change of table pg_authid/ ],
	[ 'REVOKE SELECT ON pg_buffercache FROM app', 'GRANT SELECT ON pg_buffercache TO app', qr/pg_buffercache has grant "" here, and "SELECT for app"/ ],
	[ 'CREATE OR REPLACE FUNCTION s.plain(x xml) RETURNS text RETURN xmlserialize(document x AS text)',
		'CREATE OR REPLACE FUNCTION s.plain(x xml) RETURNS text RETURN xmlserialize(content x AS text)', qr/s\.plain\(xml\) has definition/ ],
	[ 'ALTER TABLE s.doc DISABLE TRIGGER changed', 'ALTER TABLE s.doc ENABLE TRIGGER changed', qr/changed on s\.doc has tgenabled/ ],
);
my $undo = '';
foreach my $change (@changes)
{
	$g->ddl_alone('b', "BEGIN; $undo; $change->[0]; COMMIT");
	join_begin('b', 'a') unless $undo;
	my $error;
	$g->wait_until(sub {
		$g->node('b')->psql('postgres', "SELECT replp2p.wait_for_ready('1 s')");    # starts the next attempt
		($error = $g->sql('b', 'SELECT last_error FROM replp2p.stat_join')) =~ $change->[2];
	});
	like($error, $change->[2], "the join finds: $change->[0]") or die;
	$undo = $change->[1];
}
$g->ddl_alone('b', $undo);
$g->node('b')->psql('postgres', 'SELECT replp2p.wait_for_ready()');    # an attempt under way can still fail
joined('b', 'an upgraded database joins by an older node');

leave('b');
join_begin('b', 'fresh');
joined('b', 'it joins by a node that has copied the schema');

leave('a');
is(pg_upgrade($g, 'a', unprepared_conf), '', 'pg_upgrade');
$g->sql('b', 'CREATE VIEW s.missed AS SELECT id FROM s.item');
join_begin('a', 'b');
joined('a', 'it joins by another upgraded node, and runs a missed command');

$g->stop;
done_testing();
