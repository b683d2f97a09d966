# ALTER EXTENSION replp2p UPDATE turns every older release into what CREATE EXTENSION makes today:
# the same functions, views, tables, columns, indexes, comments and rights. Until somebody runs it,
# the library works with the older objects, and health() says what to do.
#
# The test uses all older releases that have a script, and one that it makes: today's script without
# some objects, and an update script that adds them.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

my ($current) = slurp_file('replp2p.control') =~ /^default_version = '(.*)'$/m;
my $script = slurp_file("sql/replp2p--$current.sql");
my $install_path = Replp2p->other_release($current, 2, 2);
my $scripts = qx{$install_path/bin/pg_config --sharedir} =~ s/\n//r . '/extension';

# Return the statements of today's script that begin with this text. There must be at least one.
sub statements
{
	my ($begin) = @_;
	my @found = $script =~ /^(\Q$begin\E.*?;)$/msg;
	die "no statement begins with: $begin" unless @found;
	return join "\n", @found;
}

# Remove a text from the script of the older release, or replace it.
my $older = $script;
sub without
{
	my ($text, $instead) = @_;
	die "not in the script: $text" unless $older =~ s/\Q$text\E/$instead \/\/ ''/e;
}

without(",\n\tOUT lag_transactions bigint)", ')');
without(", g.lag_transactions\n", "\n");
without(statements('COMMENT ON COLUMN replp2p.stat_members.lag_transactions'));
without(statements('CREATE FUNCTION replp2p.stat_reset()'));
without(statements('COMMENT ON FUNCTION replp2p.stat_reset()'));
without("\tcopied_at timestamptz\t", "\tcopied_at timestamptz DEFAULT now()\t");
without(statements('CREATE INDEX conflict_history_detected_at'));
without(statements('COMMENT ON INDEX replp2p.conflict_history_detected_at'));
without('COMMENT ON TABLE replp2p.join_steps IS \'', 'COMMENT ON TABLE replp2p.join_steps IS \'formerly ');
without("\treplp2p.health(),\n");
append_to_file("$scripts/replp2p--0.0.9.sql", $older);
append_to_file("$scripts/replp2p--0.0.9--$current.sql", join "\n",
	'DROP VIEW replp2p.stat_members;',
	'DROP FUNCTION replp2p.get_stat_members();',
	(map { statements($_) } 'CREATE FUNCTION replp2p.get_stat_members()' =~ s/\)$//r,
		'COMMENT ON FUNCTION replp2p.get_stat_members()', 'CREATE VIEW replp2p.stat_members',
		'COMMENT ON VIEW replp2p.stat_members', 'COMMENT ON COLUMN replp2p.stat_members.',
		'CREATE FUNCTION replp2p.stat_reset()',
		'COMMENT ON FUNCTION replp2p.stat_reset()', 'CREATE INDEX conflict_history_detected_at',
		'COMMENT ON INDEX replp2p.conflict_history_detected_at', 'COMMENT ON TABLE replp2p.join_steps'),
	'REVOKE ALL ON FUNCTION replp2p.get_stat_members(), replp2p.stat_reset() FROM PUBLIC;',
	'ALTER TABLE replp2p.invites ALTER copied_at DROP DEFAULT;',
	'GRANT EXECUTE ON FUNCTION replp2p.get_stat_members(), replp2p.health() TO pg_monitor;',
	'GRANT SELECT ON replp2p.stat_members TO pg_monitor;');

my $node = Replp2p->cluster('a', install_path => $install_path, no_extension => 1);

# Return everything that the catalogs have about the extension in a database, as lines without oids.
sub catalog_of
{
	my ($db) = @_;
	return [ split /^(?=\* )/m, $node->safe_psql($db, <<'SQL') ];
SET search_path = pg_catalog;
CREATE FUNCTION pg_temp.rights(acl aclitem[]) RETURNS text LANGUAGE sql AS $$
	SELECT coalesce(string_agg(concat_ws(' ', CASE grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(grantee) END,
		privilege_type, is_grantable), ', ' ORDER BY 1, privilege_type, grantee), 'default') FROM aclexplode(acl) $$;
WITH members AS (
	SELECT d.classid, d.objid, pg_describe_object(d.classid, d.objid, 0) AS name
	FROM pg_depend d JOIN pg_extension e ON e.oid = d.refobjid
	WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e' AND e.extname = 'replp2p'
), relations AS (
	-- indexes and sequences belong to tables, not to the extension
	SELECT c.* FROM pg_class c WHERE c.relnamespace = 'replp2p'::regnamespace
), described AS (
	SELECT concat_ws(' ', 'member', name, coalesce(obj_description(objid, classid::regclass::name), '')) FROM members
	UNION ALL
	SELECT concat_ws(' ', 'extension', extversion, extrelocatable, extnamespace::regnamespace, extconfig::regclass[]::text,
		extcondition::text) FROM pg_extension WHERE extname = 'replp2p'
	UNION ALL
	SELECT concat_ws(' ', 'schema', nspname, pg_temp.rights(nspacl)) FROM pg_namespace WHERE nspname = 'replp2p'
	UNION ALL
	SELECT concat_ws(' ', 'routine', p.oid::regprocedure, pg_get_functiondef(p.oid), 'rights', pg_temp.rights(proacl))
	FROM pg_proc p WHERE pronamespace = 'replp2p'::regnamespace
	UNION ALL
	SELECT concat_ws(' ', 'relation', c.relname, c.relkind, c.relpersistence, c.relreplident, c.reloptions::text,
		c.relrowsecurity, 'rights', pg_temp.rights(c.relacl), obj_description(c.oid, 'pg_class'),
		CASE c.relkind WHEN 'v' THEN pg_get_viewdef(c.oid) WHEN 'i' THEN pg_get_indexdef(c.oid) END)
	FROM relations c
	UNION ALL
	SELECT concat_ws(' ', 'column', c.relname, row_number() OVER (PARTITION BY c.oid ORDER BY a.attnum), a.attname,
		format_type(a.atttypid, a.atttypmod), a.attnotnull, a.attidentity, a.attgenerated, a.attstorage,
		a.attcollation::regcollation,
		-- a version that some minor releases count up by themselves
		ARRAY(SELECT o FROM unnest(a.attoptions) o WHERE o !~ '^pg_attver=')::text, 'rights', pg_temp.rights(a.attacl), pg_get_expr(d.adbin, d.adrelid),
		col_description(c.oid, a.attnum))
	FROM relations c JOIN pg_attribute a ON a.attrelid = c.oid LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
	WHERE a.attnum > 0 AND NOT a.attisdropped
	UNION ALL
	SELECT concat_ws(' ', 'constraint', conrelid::regclass, conname, pg_get_constraintdef(oid))
	FROM pg_constraint WHERE connamespace = 'replp2p'::regnamespace
	UNION ALL
	SELECT concat_ws(' ', 'trigger', tgrelid::regclass, pg_get_triggerdef(t.oid)) FROM pg_trigger t JOIN relations c ON c.oid = tgrelid
	UNION ALL
	SELECT concat_ws(' ', 'event trigger', evtname, evtevent, evtfoid::regproc, evtenabled, evttags::text) FROM pg_event_trigger
	UNION ALL
	-- what pg_dump leaves out as made by the script
	SELECT concat_ws(' ', 'initial rights', pg_describe_object(classoid, objoid, objsubid), pg_temp.rights(initprivs))
	FROM pg_init_privs WHERE privtype = 'e'
)
SELECT '* ' || concat_ws FROM described ORDER BY concat_ws COLLATE "C";
SQL
}

# Return the lines that only one of two lists has.
sub differences
{
	my ($one, $other) = @_;
	my %one = map { $_ => 1 } @$one;
	my %other = map { $_ => 1 } @$other;
	return ((map { "- $_" } grep { !$other{$_} } @$one), (map { "+ $_" } grep { !$one{$_} } @$other));
}

sub versions_say
{
	return $node->safe_psql($_[0], "SELECT concat_ws('; ', status, detail, hint) FROM replp2p.health() WHERE check_name = 'versions'");
}

Replp2p::create_extension($node);
my $fresh = catalog_of('postgres');
cmp_ok(scalar @$fresh, '>', 300, 'the catalogs say a lot of a fresh extension');

my @releases = split /\n/, $node->safe_psql('postgres', <<"SQL");
SELECT v.version FROM pg_available_extension_versions v
JOIN pg_extension_update_paths('replp2p') p ON p.source = v.version AND p.target = '$current' AND p.path IS NOT NULL
WHERE v.name = 'replp2p' AND v.version <> '$current' ORDER BY 1
SQL
ok((grep { $_ eq '0.0.9' } @releases), 'the older release can be updated');

foreach my $release (@releases)
{
	my $db = "from_$release";

	$node->safe_psql('postgres', qq(CREATE DATABASE "$db"));
	Replp2p::create_extension($node, $db, "VERSION '$release'");
	if ($release eq '0.0.9')
	{
		my $found = join '', differences(catalog_of($db), $fresh);

		like($found, $_, "the comparison sees: $_")
			foreach qr/^\+ \* column stat_members \d+ lag_transactions /m, qr/^\+ \* member function replp2p\.stat_reset\(\)/m,
			qr/^- \* column invites \d+ copied_at .* now\(\)/m, qr/^\+ \* relation conflict_history_detected_at i /m,
			qr/^- \* member table replp2p\.join_steps formerly/m, qr/^- \* routine replp2p\.health\(\)/m,
			qr/^\+ \* initial rights function replp2p\.health\(\)/m;
	}

	# the newer library works with the older objects
	$node->safe_psql($db, 'CREATE TABLE t (id int PRIMARY KEY)');
	$node->safe_psql($db, sprintf("SELECT replp2p.create_group('a', '%s')", Replp2p::dsn($node, $db)));
	$node->safe_psql($db, "SELECT replp2p.wait_for_ready('1 minute')");
	is($node->safe_psql($db, 'SELECT node_name, state FROM replp2p.stat_members'), 'a|active',
		"a node of release $release works with the library of $current");
	is(versions_say($db), "WARNING; the extension in this database has release $release, the loaded library has release $current; " .
			'Run ALTER EXTENSION replp2p UPDATE in this database.', 'it is told what to do');

	$node->safe_psql($db, 'ALTER EXTENSION replp2p UPDATE');
	is_deeply([ differences(catalog_of($db), $fresh) ], [], "release $release is updated to what a fresh one is");
	like(versions_say($db), qr/^OK/, 'and has nothing left to do');
	$node->safe_psql($db, 'INSERT INTO t VALUES (1); SELECT replp2p.wait_for_token(replp2p.current_token())');
	is($node->safe_psql($db, 'SELECT captured_changes > 0 FROM replp2p.stat_capture'), 't', 'the node goes on');
}

$node->safe_psql('postgres', 'CREATE DATABASE pooled');
Replp2p::create_extension($node, 'pooled', "VERSION '0.2.0'");
my $pooled = $node->background_psql('pooled');
$pooled->query_safe('PREPARE p AS SELECT pg_advisory_xact_lock(1); EXECUTE p');
$node->safe_psql('pooled', 'ALTER EXTENSION replp2p UPDATE');
like($pooled->query_safe('EXPLAIN VERBOSE EXECUTE p'), qr/advisory_call/, 'an open session takes its advisory locks for the group after the update');
$pooled->quit;

# health() has got a column since 0.1.0.
$node->safe_psql('postgres', 'CREATE DATABASE used; CREATE ROLE watcher');
Replp2p::create_extension($node, 'used', "VERSION '0.1.0'");
$node->safe_psql('used', sprintf(<<'SQL', Replp2p::dsn($node, 'used')));
SELECT replp2p.create_group('a', '%s');
SELECT replp2p.wait_for_ready('1 minute');
SELECT replp2p.set_maintenance(true);
CREATE VIEW findings AS SELECT * FROM replp2p.health();
GRANT EXECUTE ON FUNCTION replp2p.health() TO watcher;
SQL
my @health = ('replp2p', 'health', '--json', '-d', $node->connstr('used'));
is($node->safe_psql('used', <<'SQL'), "WARNING\nWARNING|95", 'the views of users work after the update, also in its session');
SET client_min_messages = warning;
CREATE TEMP TABLE before AS SELECT * FROM replp2p.health();
ALTER EXTENSION replp2p UPDATE;
SELECT status FROM findings WHERE check_name = 'ready';
SELECT status, hint_code FROM replp2p.health() WHERE check_name = 'ready';
SQL
like((run_command([ 'pg_dump', '--schema-only', $node->connstr('used') ]))[0], qr/^GRANT ALL ON FUNCTION replp2p\.health\(.* TO watcher;/m,
	'their privileges are kept, and dumped');
like((run_command(\@health))[0], qr/run \\"replp2p maintenance off/, 'the program chooses its own hint by the code');

done_testing();
