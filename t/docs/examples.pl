# The documentation is correct:
#   - Every SQL example of README.md and contrib/docs runs on two nodes. They are set up as
#     setup-in-sql.md says, with its lines for postgresql.conf and pg_hba.conf, and its five steps.
#     Those of feeds.md need several groups, and run in feeds.pl.
#   - The reference has every function, view, column and setting that exists, and no other.
#     Each function has a heading and an example. These examples run in a second group.
#     Each column has its description as its comment.
#   - Concurrent writes end as applications.md says.
#   - monitoring.md describes every check of health().
#   - Links lead to pages and headings that exist, and the index has every page.
#
# Examples are blocks marked ```sql, and SELECT statements in running text. The test replaces only
# what depends on the reader's environment: hosts, tokens, invites and ids.
use strict;
use warnings;
use File::Basename qw(basename dirname);
use File::Path qw(rmtree);
use List::Util qw(uniq);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Ends;

# In the order in which their examples run: the first page forms the group, and later pages may use
# the tables of earlier ones.
my $SETUP = 'contrib/docs/setup-in-sql.md';
my @names = uniq($SETUP, 'README.md',
	(map { "contrib/docs/$_.md" } qw(applications conflicts placement operations)),
	glob('contrib/docs/*.md'));
my %page = map { $_ => slurp_file($_) } @names;

#
# Links.
#

# Return the anchors that GitHub makes from the headings of a page.
sub anchors
{
	my ($file) = @_;
	return map { lc s/[^\w\- ]//gr =~ s/ /-/gr } slurp_file($file) =~ /^#+ +(.*?) *$/mg;
}

foreach my $name (@names)
{
	my @broken;
	while ($page{$name} =~ /\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)
	{
		my ($path, $anchor) = ($1, $2);
		my $target = $path eq '' ? $name : dirname($name) . "/$path";
		push @broken, "$path#" . ($anchor // '')
		  if !-e $target || (defined $anchor && !grep { $_ eq $anchor } anchors($target));
	}
	is_deeply(\@broken, [], "$name: links lead somewhere");
}

is_deeply([ grep { $page{'contrib/docs/README.md'} !~ /\]\(\Q$_\E\)/ } grep { !/README/ } map { basename($_) } @names ],
	[], 'the index has every page');

#
# The examples.
#

# an example writes this file
$ENV{PGPASSFILE} = PostgreSQL::Test::Utils::tempdir_short . '/pgpass';

my %cluster;
my $conf = join '', map { "$_\n" } $page{$SETUP} =~ /^    (\w+ = [^\n]*)$/mg;
my ($hba) = $page{$SETUP} =~ /^    (host(?:ssl|nossl|) [^\n]*)$/m;
like($conf, qr/shared_preload_libraries = 'replp2p'/, 'the setup has lines for postgresql.conf');
ok($hba, 'the setup has a line for pg_hba.conf');

foreach my $name ('berlin', 'lisbon')
{
	my $node = $cluster{$name} = Replp2p->cluster($name, no_extension => 1, conf => $conf);
	$node->append_conf('pg_hba.conf', "$hba\n");
	$node->reload;
	$node->safe_psql('postgres', 'CREATE DATABASE app');
	my $faults = $node->safe_psql('postgres',
		"SELECT error FROM pg_hba_file_rules WHERE error IS NOT NULL AND error !~ 'SSL is disabled'");
	is($faults, '', "$name takes the line for pg_hba.conf");
}
$cluster{berlin}->safe_psql('app', 'CREATE TABLE guest (id int PRIMARY KEY, name text); CREATE ROLE reports');

# On which node a statement runs: the first match counts. Other statements run on both nodes.
my @places = (
	[ qr/create_group|create_invite|current_token|replicate_ddl/ => 'berlin' ],
	[ qr/join_group|wait_for_token|leave_group/ => 'lisbon' ],
	[ qr/'lisbon'|^ALTER ROLE/ => 'berlin' ]);
my %remembered;    # results of functions that later statements need

my @last;          # examples after which there is no group of two any more
foreach my $name (grep { !/^README|reference|leader|feeds/ } @names)
{
	foreach my $example (examples($page{$name}))
	{
		if (grep { /leave_group/ } @$example) { push @last, [ $name, $example ] }
		elsif ($name =~ /applications/) { run_statements($name, 'berlin', @$example) }
		# pg_repack may not be installed
		elsif ($example->[0] !~ /repack\./) { run_example($name, $example) }
	}
}
is($cluster{lisbon}->safe_psql('app', 'SELECT name FROM guest'), 'Ana', 'a token brings the row');
is_deeply([ grep { index($page{$SETUP}, $_) < 0 } map { @$_ } examples($page{'README.md'}) ], [], 'the SQL of README.md is part of the setup');

# Run an example, each statement on its node.
sub run_example
{
	my ($page, $example) = @_;
	my $at;
	my @part;

	# consecutive statements for one node run in one session, as if a reader had pasted them
	foreach my $sql (@$example)
	{
		my ($place) = map { $_->[1] } grep { $sql =~ $_->[0] } @places;
		$place = $at // 'both' if !defined $place || $sql =~ /wait_for_ready/;
		if (@part && $place ne $at)
		{
			run_statements($page, $at, @part);
			@part = ();
		}
		$at = $place;
		push @part, $sql;
	}
	run_statements($page, $at, @part);
	return;
}

# Return the examples of a page: its ```sql blocks, and each statement in running text. An example
# is an array of statements.
sub examples
{
	my ($text) = @_;
	my @found;
	while ($text =~ /^ *```sql\n(.*?)^ *```$|`(SELECT [^`]*)`/msg)
	{
		(my $block = $1 // $2) =~ s/--[^\n]*//g;
		push @found, [ map { s/^\s+|\s+$//gr } grep { /\S/ } split /;/, $block ];
	}
	return @found;
}

# Run statements in one session of a node, or of each node, after replacing what a reader would
# replace.
sub run_statements
{
	my ($page, $at, @statements) = @_;
	my $reach = sub { 'host=127.0.0.1 port=' . $cluster{ $_[0] }->port };
	my $text = join ";\n", @statements;

	$cluster{berlin}->safe_psql('app', "INSERT INTO guest VALUES (1, 'Ana') ON CONFLICT DO NOTHING")
	  if $text =~ /current_token/ && $page =~ /consistency/;
	(my $own = $text) =~ s/host=(\w+)\.example/$reach->($1)/ge;
	$own =~ s/'replp2p1:\.\.\.'/'$remembered{create_invite}'/;
	$own =~ s/'t1:\.\.\.'/'$remembered{current_token}'/;
	$own =~ s/\(42\)/($remembered{id})/;
	foreach my $name ($at eq 'both' ? sort keys %cluster : $at)
	{
		my ($out, $err) = ('', '');

		# a schema change runs on one node, and the other one must be able to apply it
		$own = sprintf("SELECT replp2p.wait_for_token('%s', '3 minutes')",
			$cluster{berlin}->safe_psql('app', 'SELECT replp2p.current_token()'))
		  if $at eq 'both' && $name eq 'lisbon' && $page ne $SETUP && $text =~ /^(CREATE|ALTER TABLE) (?!ROLE|PUBLICATION|TABLE IF NOT EXISTS)/m;
		my $status = $cluster{$name}->psql('app', $own, stdout => \$out, stderr => \$err, on_error_stop => 1);
		# all others need the group that the setup forms
		is($status, 0, "$page, on $name: " . $text =~ s/\n/ /gr)
		  or ($page eq $SETUP ? die $err : diag($err));
		$remembered{$1} = (split /\n/, $out)[-1] if $statements[-1] =~ /replp2p\.(\w+)\(/;
	}
}

sub sql { return $cluster{ $_[0] }->safe_psql('app', $_[1]) }

sub await
{
	my ($name, $condition) = @_;
	$cluster{$name}->poll_query_until('app', $condition) or die "timeout on $name: $condition";
}

# Wait until each node has the changes of the other one.
sub sync
{
	foreach my $way ([ 'berlin', 'lisbon' ], [ 'lisbon', 'berlin' ])
	{
		my $token = sql($way->[0], 'SELECT replp2p.current_token()');
		sql($way->[1], "SELECT replp2p.wait_for_token('$token', '3 minutes')");
	}
}

# Run SQL on berlin and then on lisbon, which does not see the first write. Return both results.
sub concurrently
{
	my ($text) = @_;
	sync();
	sql($_, 'SELECT replp2p.pause_apply()') foreach keys %cluster;
	my @results = map { sql($_, $text) } sort keys %cluster;
	sql($_, 'SELECT replp2p.resume_apply()') foreach keys %cluster;
	sync();
	return @results;
}

#
# What applications.md says of concurrent writes.
#

# Return the statement of that page that begins like this.
sub statement
{
	my ($start) = @_;
	my ($found) = grep { /^\Q$start/ } map { @$_ } examples($page{'contrib/docs/applications.md'});
	return $found // die "applications.md has no $start";
}

my @ids = concurrently(statement('INSERT INTO account') =~ s/'ana'/'eva'/r);
isnt($ids[0], $ids[1], 'two nodes accept one login, with different ids');
is(sql('berlin', "SELECT id FROM account WHERE login = 'eva'"), $ids[1], 'the later row stays');
like(sql('berlin', statement('SELECT row, displaced_by')), qr/eva/, 'the other one is displaced');

sql('berlin', 'UPDATE shelf SET stock = 1');
concurrently(statement('UPDATE shelf'));
is(sql('berlin', 'SELECT stock FROM shelf'), -1, 'a counter keeps both sales of the last item');

sql('berlin', 'UPDATE document SET version = 1');
is_deeply([ concurrently(statement('UPDATE document')) ], [ 2, 2 ], 'a version check passes on both nodes');
is(sql('berlin', statement('SELECT row, origin')) =~ tr/\n//, 1, 'both versions are siblings');

sql('berlin', "INSERT INTO job (task) VALUES ('once')");
is(scalar(grep { /once/ } concurrently(statement('DELETE FROM job')), sql('berlin', 'TABLE job')), 1, 'no two nodes take one job');

#
# The reference.
#

my $node = $cluster{berlin};
my $reference = $page{'contrib/docs/reference.md'};

# Test that two lists have the same elements.
sub same_lists
{
	my ($there, $written, $what) = @_;
	my %there = map { $_ => 1 } @$there;
	my %written = map { $_ => 1 } @$written;
	is_deeply([ sort grep { !$written{$_} } keys %there ], [], "the reference has all $what");
	is_deeply([ sort grep { !$there{$_} } keys %written ], [], "the reference has no other $what");
}

my ($functions, $views, $settings) = $reference =~ /^##+ Functions$(.*)^##+ Views$(.*)^##+ Settings$(.*)/ms
  or die 'reference.md needs the headings Functions, Views and Settings, in this order';

# A function for users has a section that begins with its signature. The others are only listed.
my %section = $functions =~ /^#### (\w+)\n(.*?)(?=^#|\z)/msg;
my ($listed) = $functions =~ /^### Internal functions$(.*)/ms;
my @functions = $listed =~ /`(\w+\([^`]*\))`/g;    # name(arguments) without defaults
my %result;
foreach my $name (sort keys %section)
{
	my ($call, $result) = ($section{$name} =~ s/\s+/ /gr) =~ /^ ```text ($name\(.*?\)) → (.*?) ```/
	  or die "the section of $name does not begin with its signature";
	push @functions, $call =~ s/ DEFAULT [^,)]*//gr;
	$result{$name} = $result;
}
my @there = split /\n/, $node->safe_psql('app', <<'SQL');
SELECT proname || '(' || coalesce((
	SELECT string_agg(CASE m WHEN 'b' THEN 'INOUT ' ELSE '' END || n || ' ' || format_type(t, NULL), ', ' ORDER BY i)
	FROM unnest(proargnames, proargmodes, coalesce(proallargtypes, proargtypes::oid[])) WITH ORDINALITY u (n, m, t, i)
	WHERE m IS DISTINCT FROM 'o'), '') || ')'
FROM pg_proc WHERE pronamespace = 'replp2p'::regnamespace AND NOT proname ^@ '_'
SQL
# not for users
my $internal = qr/^(?:get_stat_|get_lost_work|get_displaced_causes|get_events|get_sequence|get_schema_turn|get_placements|get_partners|get_feeds|get_waiting_rows|guard_received_rows|get_dumped_settings|set_sequence|send_notification|(?:try_)?advisory_call|check_copied_row|may_see_conflicts|unpack_row|get_table_handlers|(?:node|group|publisher)_fingerprint|get_protocol_versions|bind_restored_setting|check_prerequisites|refuse_rewrite)/;
same_lists(\@there, \@functions, 'functions');

# results
my %returns = map { split /\|/ } split /\n/, $node->safe_psql('app', <<'SQL');
SELECT proname, CASE WHEN prorettype <> 'record'::regtype THEN pg_get_function_result(p.oid)
	ELSE '(' || (SELECT string_agg(n || ' ' || format_type(proallargtypes[i], NULL), ', ' ORDER BY i)
		FROM unnest(proargnames) WITH ORDINALITY u (n, i) WHERE proargmodes[i] = 'o') || ')' END
FROM pg_proc p WHERE pronamespace = 'replp2p'::regnamespace AND prokind = 'f' AND NOT proname ^@ '_'
SQL
delete $returns{$_} foreach grep { /$internal/ } keys %returns;
same_lists([ keys %returns ], [ keys %section ], 'headings of functions');
is_deeply(\%result, \%returns, 'the reference has the types of results');

# A row of the table of a view can describe several columns.
my %described;
while ($views =~ /^### (\w+)\n(.*?)(?=^#|\z)/msg)
{
	my ($view, $section) = ($1, $2);
	my ($table) = $section =~ /^\| column \| meaning \|\n((?:\|.*\n)+)/m or die "$view has no table of columns";
	while ($table =~ /^\| ((?:`\w+`(?:, )?)+) \| (.*) \|$/mg)
	{
		my ($names, $text) = ($1, $2);
		$text =~ s/\[([^\]]*)\]\([^)]*\)/$1/g;
		$text =~ s/`|: see below//g;
		$described{"$view.$_"} = $text foreach $names =~ /\w+/g;
	}
}
my %comments = map { split /\|/, $_, 2 } split /\n/, $node->safe_psql('app', <<'SQL');
SELECT relname || '.' || attname, col_description(c.oid, attnum) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
WHERE relnamespace = 'replp2p'::regnamespace AND relkind = 'v' AND relname NOT IN ('member_names', 'visible_conflicts', 'lost_work_history') AND attnum > 0
SQL
same_lists([ keys %comments ], [ keys %described ], 'columns of views');
is_deeply(\%comments, \%described, 'each column of a view has its description as its comment');

#
# The content of monitoring.md.
#

my $monitoring = $page{'contrib/docs/monitoring.md'};
my @checks = split /\n/, $node->safe_psql('app', 'SELECT DISTINCT check_name FROM replp2p.health()');
cmp_ok(scalar @checks, '>', 10, 'health() has checks');
is_deeply([ grep { $monitoring !~ /^\| *`?$_`? *\|/m } sort @checks ], [], 'monitoring.md has a row for each check');

#
# Settings.
#

# Convert a default from the reference to the unit that the server uses.
sub in_unit
{
	my ($value, $unit) = @_;
	my %ms = (ms => 1, s => 1000, min => 60000, h => 3600000, d => 86400000);
	my %kb = (kB => 1, MB => 1024, GB => 1048576);
	return '' if $value eq '(empty)';
	return $1 if $value =~ /^`([a-z]+|-1)`$/;
	my ($number, $of) = $value =~ /^`(\d+)(\w*)`$/ or return "not understood: $value";
	return $number if $unit eq '';
	return $number * $ms{$of} / $ms{$unit} if $ms{$of} && $ms{$unit};
	return $number * $kb{$of} / $kb{$unit} if $kb{$of} && $kb{$unit};
	return "not in $unit: $value";
}

my %defaults = $settings =~ /^\| `(replp2p\.\w+)` \| ([^|]+) \|/mg;
my @restart = $settings =~ /^\| `(replp2p\.\w+)` .*\(restart\) \|$/mg;
my @superuser = $settings =~ /^\| `(replp2p\.\w+)` .*\(superuser\) \|$/mg;
my @user = $settings =~ /^\| `(replp2p\.\w+)` .*\(any user\) \|$/mg;
# without settings that exist only in test builds
my @rows = map { [ split /\|/, $_, -1 ] } split /\n/, $node->safe_psql('app', <<'SQL');
SELECT name, boot_val, unit, context FROM pg_settings
WHERE name LIKE 'replp2p.%' AND name NOT IN ('replp2p.crash_point', 'replp2p.raw_stamps', 'replp2p.undelayed_stability',
	'replp2p.unchecked_values', 'replp2p.eager_workers')
SQL
same_lists([ map { $_->[0] } @rows ], [ keys %defaults ], 'settings');
foreach my $row (@rows)
{
	my ($name, $default, $unit, $context) = @$row;
	is(in_unit($defaults{$name} // '', $unit), $default, "$name: the default");
	is($context, (grep { $_ eq $name } @restart) ? 'postmaster' : (grep { $_ eq $name } @superuser) ? 'superuser' :
			(grep { $_ eq $name } @user) ? 'user' : 'sighup', "$name: when it takes effect");
}

#
# The end of the group.
#

ok(scalar @last, 'there is an example of how a node leaves');
run_example(@$_) foreach @last;
$cluster{berlin}->poll_query_until('app',
	"SELECT state = 'left' FROM replp2p.stat_members WHERE node_name = 'lisbon'")
	or die 'lisbon does not leave';

#
# The examples of the reference, from the creation of a group to its end.
#

foreach my $name (sort keys %cluster)
{
	$cluster{$name}->stop;
	$cluster{$name} = Replp2p->cluster("${name}_2", no_extension => 1, conf => "replp2p.dead_after = 2s\n");
	$cluster{$name}->safe_psql('postgres', 'CREATE DATABASE app');
}
run_example($SETUP, grep { $_->[0] =~ /^CREATE EXTENSION/ } examples($page{$SETUP}));
run_statements('reference.md', 'berlin', @$_) foreach examples($reference =~ s/^#### .*?(?=^#)//msgr);

# Run the examples of functions on a node.
sub show
{
	my ($at, @names) = @_;
	foreach my $name (@names)
	{
		my @statements = map { @$_ } examples(delete $section{$name} // '');
		ok(scalar(grep { /replp2p\.$name\(/ } @statements), "$name has an example") or next;
		run_statements('reference.md', $at, @statements);
	}
}

# Restart a node without its replication slot.
sub lose_slot
{
	my ($name) = @_;
	may_end($SLOT_IS_MISSING);
	$cluster{$name}->stop;
	rmtree([ glob($cluster{$name}->data_dir . '/pg_replslot/*') ]);
	$cluster{$name}->start;
	await($name, "SELECT state = 'detected' FROM replp2p.stat_members WHERE self");
}

show('berlin', qw(preflight create_group wait_for_ready create_invite));
show('lisbon', 'join_group');
sql('lisbon', 'SELECT replp2p.wait_for_ready()');

lose_slot('lisbon');
show('lisbon', 'rejoin');
sql('lisbon', 'SELECT replp2p.wait_for_ready()');

await('lisbon', q{SELECT count(*) = 2 FROM replp2p.stat_members WHERE state = 'active'});
show('lisbon', 'prepare_upgrade');
await('berlin', q{SELECT count(*) = 1 FROM replp2p.stat_members WHERE state = 'left'});
sql('lisbon', sprintf('SELECT replp2p.rejoin(%s)', sql('berlin', 'SELECT quote_literal(replp2p.create_invite())')));
sql('lisbon', 'SELECT replp2p.wait_for_ready()');

concurrently('INSERT INTO product SELECT 1, node_name FROM replp2p.stat_members WHERE self');
$remembered{id} = sql('berlin', 'SELECT max(id) FROM replp2p.conflicts');
show('berlin', qw(revert_conflict current_token));
show('lisbon', 'wait_for_token');
is(sql('lisbon', 'SELECT name FROM product'), 'berlin', 'the loser is back');

# A change fails and is skipped, so that there is a row to repair.
my $alter = 'SET replp2p.replicate_ddl = off; ALTER TABLE product ALTER name';
sql('berlin', "$alter SET NOT NULL");
sql('lisbon', 'INSERT INTO product VALUES (2, NULL)');
await('berlin', 'SELECT count(*) = 1 FROM replp2p.failed_changes');
$remembered{id} = sql('berlin', 'SELECT id FROM replp2p.failed_changes');
show('berlin', qw(retry_failed skip_failed));
sync();
sql('berlin', "$alter DROP NOT NULL");
show('berlin', qw(verify repair));
ok($remembered{verify}, 'verify() has found the skipped row');
is(sql('berlin', 'SELECT count(*) FROM product'), 2, 'repair() has copied it');

# These need no special state, and run in the order of the page.
show('berlin', grep { $section{$_} && !/^(?:evict_node|restore_group|leave_group|\w+_leader)$/ } $functions =~ /^#### (\w+)$/mg);

# A node that has a replica of a placed table cannot leave.
sql('berlin', 'DROP TABLE event');
sync();
$cluster{lisbon}->stop;
show('berlin', 'evict_node');
lose_slot('berlin');
show('berlin', 'restore_group');
sql('berlin', 'SELECT replp2p.wait_for_ready()');

# A leader needs three nodes. Then two of them are lost.
foreach my $name ('oslo', 'rome')
{
	my $new = $cluster{$name} = Replp2p->cluster($name, no_extension => 1);

	$new->safe_psql('postgres', 'CREATE DATABASE app; CREATE ROLE replp2p_peer LOGIN');
	sql($name, 'CREATE EXTENSION replp2p; GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) TO replp2p_peer');
	sql($name, sprintf(q{SELECT replp2p.join_group('%s', 'host=127.0.0.1 port=%d dbname=app user=replp2p_peer', '%s', 'relay');
		SELECT replp2p.wait_for_ready()}, $name, $new->port, sql('berlin', 'SELECT replp2p.create_invite()')));
}
sql('berlin', q{ALTER SYSTEM SET synchronous_standby_names = 'replp2p'; SELECT pg_reload_conf()});
await('berlin', q{SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication});
show('berlin', qw(set_leader is_leader));
run_statements('leader.md', 'berlin', @$_) foreach examples($page{'contrib/docs/leader.md'});
$cluster{$_}->stop foreach 'oslo', 'rome';

# is_leader() is false a moment before the node steps down, which ends the sessions that are open then.
$cluster{berlin}->wait_for_log(qr/LOG:  this node has stopped leading its group/);
show('berlin', 'force_leader');
sql('berlin', 'SELECT replp2p.set_leader()');
show('berlin', 'leave_group');
is_deeply([ keys %section ], [], 'the example of each function has run');

done_testing();
