# Replp2p::Cases: a table of small cases that share one group.
#
#   use Replp2p::Cases;
#
#   cases([qw(a b)],
#       'An insert reaches the other node' => sub {
#           my ($g) = @_;
#           $g->ddl('CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)');
#           $g->same('t');
#       },
#       'The next case can have a table t, too' => sub { ... });
#   done_testing();
#
# Each case is a subtest, and its sentence is its name. A case that fails or dies does not keep the next
# one from running. No case depends on another one, so CASE=text can choose those whose sentence has
# that text.
#
# Between two cases, all objects and roles are dropped, settings are reset, and the server logs are
# forgotten (log_text() of a node). The next case gets a new group only if that is not enough: after a
# failure, after a change of the members, or if health() has found something. The output says why.
package Replp2p::Cases;

use strict;
use warnings;

use Exporter 'import';
use List::Util qw(pairs);
use PostgreSQL::Test::Utils qw(slurp_file);
use Replp2p;
use Test::More;

our @EXPORT = qw(cases);

my $MEMBERS = q{SELECT string_agg(concat_ws(' ', node_id, epoch, role, state), ', ' ORDER BY node_id) FROM replp2p.stat_members};

# cases(NAMES, [OPTIONS,] sentence => function, ...)
#
# NAMES and the hash OPTIONS are those of Replp2p->group(). The option schema runs before each case. If
# there are no NAMES, each case makes its own clusters. All clusters are stopped at the end.
sub cases
{
	my ($names, @cases) = @_;
	my %options = ref $cases[0] ? %{ shift @cases } : ();
	my $schema = delete $options{schema};
	my $shared;

	foreach my $case (grep { index($_->key, $ENV{CASE} // '') >= 0 } pairs @cases)
	{
		my ($sentence, $function) = @$case;

		Replp2p::time_limit_start();
		$shared = undef if $shared && !_is_reusable($shared);
		Replp2p::Cluster->remove_all if !$shared && Replp2p::Cluster->count;
		$shared ||= _group_make($names, %options) if @$names;

		my $g = $shared && $shared->{group};
		subtest($sentence => sub {
			eval { $g->ddl($schema) if $schema; $function->($g); 1 } or fail("the case has died: $@");
		}) or $shared = undef;
	}
	Replp2p::Cluster->remove_all;
}

# Make a group, and note what its cases must leave as it is.
sub _group_make
{
	my ($names, %options) = @_;
	my $g = Replp2p->group($names, %options);

	return { group => $g, clusters => Replp2p::Cluster->count, state => _lasting_state($g) };
}

sub _lasting_state
{
	my ($g) = @_;
	my ($first) = $g->names;

	return join "\n", $g->sql($first, $MEMBERS), map {
		slurp_file($g->node($_)->data_dir . '/postgresql.conf'),
		  $g->sql($_, 'SELECT array_agg(datname ORDER BY oid) FROM pg_database; SELECT count(*) FROM pg_prepared_xacts')
	} $g->names;
}

# Remove what a case has left in a group. Return false if the next case needs a new one.
sub _is_reusable
{
	my ($shared) = @_;
	my $g = $shared->{group};

	return 1 if eval {
		die "the case has added clusters\n" if Replp2p::Cluster->count != $shared->{clusters};
		die "the case has changed the members or the servers\n" if _lasting_state($g) ne $shared->{state};
		_sessions_reset($g, $_) foreach $g->names;
		_changes_await($g);
		_objects_drop($g);
		$g->sql_all('SELECT replp2p.acknowledge_conflicts()');
		_health_check($g, $_) foreach $g->names;
		$_->log_forget foreach $g->nodes;
		1;
	};
	note("a new group: $@");
	return 0;
}

# End the sessions of clients, reset the settings, and resume apply.
sub _sessions_reset
{
	my ($g, $name) = @_;

	if (slurp_file($g->node($name)->data_dir . '/postgresql.auto.conf') =~ /^\w/m)
	{
		die "the case has changed a setting that needs a restart\n"
		  if $g->sql($name, q{SELECT count(*) FROM pg_settings WHERE context = 'postmaster' AND sourcefile ~ 'auto\.conf$'});
		$g->sql($name, 'ALTER SYSTEM RESET ALL; SELECT pg_reload_conf()');
	}
	$g->sql($name, <<"SQL");
SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND usename <> '$Replp2p::PEER' AND pid <> pg_backend_pid();
SELECT replp2p.resume_apply();
SQL
}

# Wait until all nodes have applied everything. Die if a change fails, since it may do so for ever.
sub _changes_await
{
	my ($g) = @_;

	die "a change fails\n" if grep { $_ } $g->sql_all('SELECT count(*) FROM replp2p.failed_changes');
	$g->sync;
}

# Drop everything by schema changes, and then what single nodes have besides.
sub _objects_drop
{
	my ($g) = @_;
	my $roles = "FROM pg_roles WHERE oid >= 16384 AND rolname <> '$Replp2p::PEER'";
	my $schemas = "FROM pg_namespace WHERE oid >= 16384 AND nspname !~ '^(pg_.*|replp2p)\$'";
	my $drop = <<"SQL";
SET client_min_messages = error;
SELECT format('DROP EVENT TRIGGER %I', evtname) FROM pg_event_trigger WHERE evtname !~ '^replp2p' \\gexec
SELECT format('DROP EXTENSION IF EXISTS %I CASCADE', extname) FROM pg_extension WHERE extname NOT IN ('plpgsql', 'replp2p') \\gexec
SELECT format('DROP SCHEMA %I CASCADE', nspname) $schemas \\gexec
SELECT format('DROP OWNED BY %I CASCADE', rolname) $roles \\gexec
SELECT format('DROP ROLE %I', rolname) $roles \\gexec
SQL
	my ($first, @others) = $g->names;

	$g->sql($first, "SET client_min_messages = error; DROP SCHEMA IF EXISTS public CASCADE;\n$drop");
	$g->ddl('CREATE SCHEMA public AUTHORIZATION pg_database_owner; GRANT USAGE ON SCHEMA public TO PUBLIC');
	$g->ddl_alone($_, $drop =~ s/replp2p\)/replp2p|public)/r) foreach @others;
	die "the case has stored settings\n" if grep { $_ } $g->sql_all('SELECT count(*) FROM pg_db_role_setting');
}

sub _health_check
{
	my ($g, $name) = @_;
	my $found = $g->sql($name, q{SELECT string_agg(detail, '; ') FROM replp2p.health() WHERE status <> 'OK' AND heard IS NULL});

	die "health() on $name has found: $found\n" if $found ne '';
}

1;
