# The documentation is correct:
#   - Every SQL example of README.md and contrib/docs runs on two nodes. They are set up as
#     README.md says, with its lines for postgresql.conf and pg_hba.conf, and its five steps.
#   - The reference has every function, view, column and setting that exists, and no other.
#   - monitoring.md describes every check of health().
#   - Links lead to pages and headings that exist.
#
# Examples are blocks marked ```sql, and SELECT statements in running text. The test replaces only
# what depends on the reader's environment: hosts, tokens and invites.
use strict;
use warnings;
use File::Basename qw(dirname);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# In the order in which their examples run: the first page forms the group, and later pages may use
# the tables of earlier ones.
my @names = ('README.md', map { "contrib/docs/$_.md" }
	  qw(conflicts placement operations recovery upgrades errors schema monitoring setup security limits reference glossary));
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

#
# The examples.
#

my %cluster;
my $conf = join '', map { "$_\n" } $page{'README.md'} =~ /^    (\w+ = [^\n]*)$/mg;
my ($hba) = $page{'README.md'} =~ /^    (host(?:ssl|nossl|) [^\n]*)$/m;
like($conf, qr/shared_preload_libraries = 'replp2p'/, 'README has lines for postgresql.conf');
ok($hba, 'README has a line for pg_hba.conf');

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
$cluster{berlin}->safe_psql('app', 'CREATE TABLE guest (id int PRIMARY KEY, name text)');

# On which node a statement runs: the first match counts. Other statements run on both nodes.
my @places = (
	[ qr/create_group|create_invite|current_token|replicate_ddl/ => 'berlin' ],
	[ qr/join_group|wait_for_token|leave_group/ => 'lisbon' ],
	[ qr/'lisbon'/ => 'berlin' ]);
my %remembered;    # results of functions that later statements need

my @last;          # examples after which there is no group of two any more
foreach my $name (@names)
{
	foreach my $example (examples($page{$name}))
	{
		if (grep { /leave_group/ } @$example) { push @last, [ $name, $example ] }
		else { run_example($name, $example) }
	}
}
is($cluster{lisbon}->safe_psql('app', 'SELECT name FROM guest'), 'Ana', 'a token brings the row');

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
	  if $text =~ /current_token/;
	(my $own = $text) =~ s/host=(\w+)\.example/$reach->($1)/ge;
	$own =~ s/'replp2p1:\.\.\.'/'$remembered{create_invite}'/;
	$own =~ s/'t1:\.\.\.'/'$remembered{current_token}'/;
	foreach my $name ($at eq 'both' ? sort keys %cluster : $at)
	{
		my ($out, $err) = ('', '');

		# a schema change runs on one node, and the other one must be able to apply it
		$own = sprintf("SELECT replp2p.wait_for_token('%s', '3 minutes')",
			$cluster{berlin}->safe_psql('app', 'SELECT replp2p.current_token()'))
		  if $at eq 'both' && $name eq 'lisbon' && $page ne 'README.md' && $text =~ /^(CREATE|ALTER TABLE) (?!ROLE|PUBLICATION|TABLE IF NOT EXISTS)/m;
		my $status = $cluster{$name}->psql('app', $own, stdout => \$out, stderr => \$err, on_error_stop => 1);
		# all others need the group that the examples of README.md form
		is($status, 0, "$page, on $name: " . $text =~ s/\n/ /gr)
		  or ($page eq 'README.md' ? die $err : diag($err));
		$remembered{$1} = (split /\n/, $out)[-1] if $statements[-1] =~ /replp2p\.(\w+)\(/;
	}
}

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

# of each row of a table only the first cell counts, because others may mention functions, too
$functions =~ s/^(\|[^|]*\|).*/$1/mg;

# name(arguments) without defaults
my @functions = map { s/ DEFAULT [^,)]*//gr } $functions =~ /`(\w+\([^`]*?\))(?: → [^`]*)?`/g;
my @there = split /\n/, $node->safe_psql('app', <<'SQL');
SELECT proname || '(' || coalesce((
	SELECT string_agg(CASE m WHEN 'b' THEN 'INOUT ' ELSE '' END || n || ' ' || format_type(t, NULL), ', ' ORDER BY i)
	FROM unnest(proargnames, proargmodes, coalesce(proallargtypes, proargtypes::oid[])) WITH ORDINALITY u (n, m, t, i)
	WHERE m IS DISTINCT FROM 'o'), '') || ')'
FROM pg_proc WHERE pronamespace = 'replp2p'::regnamespace
SQL
# not for users
my $internal = qr/^(?:get_stat_|get_sequences|get_placements|get_dumped_settings|set_sequence|get_table_handlers|node_fingerprint|get_protocol_versions|bind_restored_setting|check_prerequisites|refuse_rewrite)/;
my %result = $functions =~ /`(\w+)\([^`]*?\) → ([^`]*)`/g;
same_lists(\@there, \@functions, 'functions');

# results
my %returns = map { split /\|/ } split /\n/, $node->safe_psql('app', <<'SQL');
SELECT proname, CASE WHEN prorettype <> 'record'::regtype THEN pg_get_function_result(p.oid)
	ELSE '(' || (SELECT string_agg(n || ' ' || format_type(proallargtypes[i], NULL), ', ' ORDER BY i)
		FROM unnest(proargnames) WITH ORDINALITY u (n, i) WHERE proargmodes[i] = 'o') || ')' END
FROM pg_proc p WHERE pronamespace = 'replp2p'::regnamespace AND prokind = 'f'
SQL
delete $returns{$_} foreach grep { /$internal/ } keys %returns;
is_deeply(\%result, \%returns, 'the reference has the types of results');

my %columns = $views =~ /^\| `(\w+)` \|.*\| ([^|]*) \|$/mg;
my %real_columns = map { split /\|/ } split /\n/, $node->safe_psql('app', <<'SQL');
SELECT relname, (SELECT string_agg(attname, ', ' ORDER BY attnum) FROM pg_attribute
	WHERE attrelid = c.oid AND attnum > 0)
FROM pg_class c WHERE relnamespace = 'replp2p'::regnamespace AND relkind = 'v' AND relname <> 'member_names'
SQL
is_deeply(\%columns, \%real_columns, 'the reference has all views and their columns');

#
# The content of monitoring.md.
#

my $monitoring = $page{'contrib/docs/monitoring.md'};
my @checks = split /\n/, $node->safe_psql('app', 'SELECT DISTINCT check_name FROM replp2p.health()');
cmp_ok(scalar @checks, '>', 10, 'health() has checks');
is_deeply([ grep { $monitoring !~ /^\| *`?$_`? *\|/m } sort @checks ], [], 'monitoring.md has a row for each check');
my @undescribed;
foreach my $view (sort keys %real_columns)
{
	push @undescribed, map { "$view.$_" } grep { "$monitoring$page{'contrib/docs/conflicts.md'}" !~ /\b$_\b/ }
	  split /, /, $real_columns{$view};
}
is_deeply(\@undescribed, [], 'monitoring.md or conflicts.md describes each column of each view');

# Each column has the text of monitoring.md as its comment. A row of a table there can describe several columns.
my (%described, %comments);
while ($monitoring =~ /^### (\w+)\n(.*?)(?=^#|\z)/msg)
{
	my ($view, $section) = ($1, $2);
	while ($section =~ /^\| ((?:`\w+`(?:, )?)+) \| (.*) \|$/mg)
	{
		my ($names, $text) = ($1, $2);
		$text =~ s/\[([^\]]*)\]\([^)]*\)/$1/g;
		$text =~ s/`|: see below//g;
		$described{"$view.$_"} //= $text foreach $names =~ /\w+/g;
	}
}
%comments = map { split /\|/, $_, 2 } split /\n/, $node->safe_psql('app', <<'SQL');
SELECT relname || '.' || attname, col_description(c.oid, attnum) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
WHERE relnamespace = 'replp2p'::regnamespace AND relkind = 'v' AND relname <> 'member_names' AND attnum > 0
SQL
is_deeply(\%comments, { map { $_ => $described{$_} } keys %comments }, 'each column of a view has that description as its comment');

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
	return $1 if $value =~ /^`([a-z]+)`$/;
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
WHERE name LIKE 'replp2p.%' AND name NOT IN ('replp2p.crash_point', 'replp2p.raw_stamps')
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

done_testing();
