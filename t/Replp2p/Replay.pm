# Replp2p::Replay: runs an application's migrations on a group and on a plain server, and compares them.
#
# Each step of a migration (History.pm) runs on node a, and then on the plain server. Before and during a
# migration, node b inserts, updates and deletes invented rows in the tables that it names
# (t/replay/writer.sql). If a step fails on a, the plain server shows why:
#
#   it cannot run in a transaction block   its statements run one by one
#   the plain server refuses it, too       the statement is left out, and the replay is incomplete
#   the invented rows do not suit it       the group gets the rows of the plain server, and repeats it
#                                          without the writer
#   otherwise                              the replay has failed. It goes on in the same way, if necessary
#                                          without the statement, to find the other refusals
#
# These are failures, too: 40001, a drop that waits for late rows, a constraint that these leave NOT VALID,
# and a lost value. They are only listed as exceptions if the migration writes or locks rows before its
# first schema change.
#
# To find lost values, the plain server gets the rows that b had before a step. It runs the step and the
# very statements of the writer, and rolls back. Nobody knows which writes came before the step, so it
# tries each possible order. A value is lost if the group has an empty field that no order leaves empty.
# Values are not compared, so ids and times may differ. A row is compared only if the step keeps its
# primary key and the name of its table.
#
# At the end, node c joins. All nodes must have the same rows, and the schema of the plain server. The
# plain server lacks the invented rows, and has other times and ids. So its rows are only counted.
package Replp2p::Replay;

use strict;
use warnings;

use List::Util qw(sum0 uniq);
use PostgreSQL::Test::Utils qw(slurp_file);
use Replp2p;
use Replp2p::History;

my $MAX_LEFT_OUT = 50;
my $MAX_ATTEMPTS = 8;    # of apply, before a change counts as stuck
my $STATEMENT_TIMEOUT_S = 30;    # with invented rows, a loop in a migration may never end
my $VALIDATION_TIMEOUT_S = 40;    # a node tries every 10 s to validate a relaxed constraint
my $KEEPS_VALUES = qr/^(?:CREATE|DROP|COMMENT|GRANT|REVOKE|SET)\b|^ALTER TABLE \S+ DROP CONSTRAINT \S+(?:, DROP CONSTRAINT \S+)*$/i;
my $NEEDS_NO_BLOCK = qr/^(?:25001|2D000|55P04|55006)/;
my $BAD_ROWS = qr/^2[123]|^55000.*displaced rows/;    # also duplicates that have arrived late
my $ADVICE = qr/^WARNING on \w: (?:tables: tables that are not replicated|sequences:)/;    # about the application

my $TABLES = q{FROM pg_class WHERE relkind = 'r' AND relpersistence = 'p' AND oid >= 16384 AND relnamespace::regnamespace::text <> 'replp2p'};

# Replay a folder, and print a report to a file handle. Return PASSED, INCOMPLETE or FAILED.
sub run
{
	my ($class, $folder, $report) = @_;
	my $self = bless { report => $report, exceptions => [], map { $_ => 0 } qw(failures left_out resets compared uncompared) }, $class;
	my @migrations = Replp2p::History::migrations($folder) or die "there are no SQL files\n";
	my $statements = sum0(map { scalar @{ $_->{statements} } } map { @{ $_->{steps} } } @migrations);
	local $Replp2p::DB = 'app';

	$self->_servers_start(-f "$folder/superuser.sql" ? slurp_file("$folder/superuser.sql") : '');
	$self->_say(@migrations . " migrations with $statements statements, on PostgreSQL " . Replp2p::major());
	eval {
		$self->_migrate($_) foreach @migrations;
		$self->_join;
		$self->_compare;
		1;
	} or $self->_fail("stopped at $self->{place}", $@);

	my $result = $self->{failures} ? 'FAILED' : $self->{left_out} ? 'INCOMPLETE' : 'PASSED';
	my @exceptions = uniq @{ $self->{exceptions} };

	$self->_say("the values of $self->{compared} steps were compared; the plain server could not repeat $self->{uncompared} more with the same writes");
	$self->_say('exceptions, which write or lock rows before their first schema change:', @exceptions) if @exceptions;
	$self->_say("$result: $self->{failures} failures, " . @exceptions . " exceptions, $self->{left_out} statements left out, "
		  . "$self->{resets} repeats without the invented rows");
	return $result;
}

sub _say
{
	my ($self, $line, @details) = @_;
	print { $self->{report} } "$line\n", map { '    ' . substr($_, 0, 400) . "\n" } map { split /\n/ } @details;
}

sub _fail
{
	my ($self, $line, @details) = @_;

	$self->{failures}++;
	$self->_say("not ok - $line", @details);
}

# Report harm that the writer has done to the current migration.
sub _fail_unless_exception
{
	my ($self, $line, @details) = @_;

	return $self->_fail($line, @details) unless $self->{writes_first};
	push @{ $self->{exceptions} }, $self->{place};
	$self->_say("exception - $line", @details);
}

# Report a claim, which holds if nothing was found.
sub _check
{
	my ($self, $claim, @found) = @_;
	(grep { $_ ne '' } @found) ? $self->_fail($claim, @found) : $self->_say("ok - $claim");
}

#
# Servers and sessions.
#

# Conflicts between a backfill and the writer are expected.
my $CONF = "replp2p.conflict_warning = 0\nmax_locks_per_transaction = 256\njit = off\n";

sub _servers_start
{
	my ($self, $setup) = @_;

	$setup = "CREATE ROLE app LOGIN; ALTER DATABASE app OWNER TO app;\n$setup";
	$self->{plain} = Replp2p->cluster('plain', no_extension => 1, conf => "${CONF}shared_preload_libraries = ''\n");
	$self->{plain}->safe_psql('postgres', 'CREATE DATABASE app');
	$self->{plain}->safe_psql('app', $setup);

	my $g = $self->{group} = Replp2p->group([qw(a b)], conf => $CONF, schema => $setup);
	$self->{on_group} = _session($g->node('a'));
	$self->{on_plain} = _session($self->{plain});
	$self->{$_} = _session($g->node('b')) foreach qw(writer switch);
	$self->_writer_run(slurp_file('t/replay/writer.sql'));
	$self->{$_}->run("\\set ON_ERROR_STOP 0\n\\set VERBOSITY verbose\n") foreach qw(on_group on_plain);
}

sub _session
{
	my ($node, $role) = @_;
	local $ENV{PGOPTIONS} = "-c statement_timeout=${STATEMENT_TIMEOUT_S}s";

	return Replp2p::Psql->new('psql', '-U', $role // 'app', '-d', $node->connstr('app'));
}

sub _writer_run
{
	my ($self, $sql) = @_;
	return $self->{writer}->run($sql) // die 'the writer has ended: ' . $self->{writer}->messages . "\n";
}

# Call a function while b writes to some tables, and return its result. names: an SQL array.
sub _with_writer
{
	my ($self, $names, $function) = @_;

	$self->{switch}->run('SELECT pg_advisory_lock(1)');
	$self->{writer}->start("CALL pg_temp.write($names)");
	my $result = $function->();
	$self->{switch}->run('SELECT pg_advisory_unlock(1)');
	$self->{writer}->finish // die 'the writer has ended: ' . $self->{writer}->messages . "\n";
	return $result;
}

# Run a step. A block ends with the command `end`. Return undef, or the error: { statement, text }, where the
# text begins with the SQLSTATE.
sub _execute
{
	my ($session, $step, $end) = @_;
	my @statements = @{ $step->{statements} };

	@statements = ({ %{ $statements[0] }, sql => 'BEGIN' }, @statements, { %{ $statements[-1] }, sql => $end // 'COMMIT' })
	  if $step->{is_block};
	foreach my $statement (@statements)
	{
		defined $session->run($statement->{sql}) or die "the session has ended in $statement->{place}: " . $session->messages . "\n";
		my ($text) = $session->messages =~ /^psql:\S+ ERROR:  (.*)/ms or next;

		$session->run('ROLLBACK');
		return { statement => $statement, text => join "\n", $text =~ /(\A.*|^(?:DETAIL|HINT):.*)/mg };
	}
	return undef;
}

# Wait until all nodes have applied everything. Die if one is stuck.
sub _sync
{
	my ($self) = @_;
	my $g = $self->{group};
	my $wait = join '', map { "SELECT replp2p.wait_for_token('$_', '2 s');" } $g->sql_all('SELECT replp2p.current_token()');

	foreach my $name ($g->names)
	{
		my $has_arrived;

		$g->wait_until(sub {
			($has_arrived = eval { $g->sql($name, $wait); 1 })
			  || $g->sql($name, "SELECT count(*) FROM replp2p.failed_changes WHERE attempts >= $MAX_ATTEMPTS");
		});
		$has_arrived or die "$name is stuck\n" . $self->_health($name) . "\n";
	}
}

sub _health
{
	my ($self, $name) = @_;
	return $self->{group}->sql($name, q{SELECT format('%s on %s: %s: %s', status, node_name, check_name, detail)
		FROM replp2p.health() WHERE status <> 'OK' AND heard IS NULL});
}

#
# Migrations.
#

sub _migrate
{
	my ($self, $migration) = @_;
	my @words = uniq map { lc($_->{sql}) =~ /\w+/g } map { @{ $_->{statements} } } @{ $migration->{steps} };

	return if $self->{left_out} >= $MAX_LEFT_OUT;
	Replp2p::time_limit_start();
	$self->{place} = $migration->{name};
	$self->{writes_first} = Replp2p::History::writes_first($migration);
	$self->{names} = "'{" . join(',', @words) . "}'";
	$self->_writer_run("CALL pg_temp.fill($self->{names})");
	$self->_step_run($_) foreach @{ $migration->{steps} };
	$self->_say("too many statements are left out: the history ends with $self->{place}") if $self->{left_out} >= $MAX_LEFT_OUT;
}

sub _step_run
{
	my ($self, $step) = @_;
	my $rows = (grep { $_->{sql} !~ $KEEPS_VALUES } @{ $step->{statements} }) && _rows_dump($self->{group}->node('b'));
	my $writes_before = $self->_writer_run('SELECT coalesce(max(n), 0) FROM pg_temp.written');
	my $error = $self->_with_writer($self->{names}, sub { _execute($self->{on_group}, $step) });

	$self->_sync;
	if (!$error)
	{
		$self->_values_compare($step, $rows, $writes_before) if $rows;
	}
	else
	{
		my $plain = _trial($self->{on_plain}, $step);

		if ($plain && $plain->{text} =~ $NEEDS_NO_BLOCK)
		{
			$self->_step_run({ statements => [$_] }) foreach @{ $step->{statements} };
			return;
		}
		$self->_say(_described('the plain server refuses', $plain)) if $plain;
		$error = $plain || $self->_repeat_with_plain_rows($step, $error);
		return $self->_step_run_without($step, $error->{statement}) if $error;
	}
	$error = _execute($self->{on_plain}, $step);
	$self->_fail(_described('only the plain server refuses', $error)) if $error;
	$self->_constraints_check($step);
}

# If the commit has failed, nothing of the step runs.
sub _step_run_without
{
	my ($self, $step, $statement) = @_;
	my @rest = grep { $_ != $statement } @{ $step->{statements} };

	$self->{left_out}++;
	$self->_step_run({ %$step, statements => \@rest }) if @rest && @rest < @{ $step->{statements} } && $self->{left_out} < $MAX_LEFT_OUT;
}

sub _described
{
	my ($what, $error) = @_;
	return ("$what $error->{statement}{place}", $error->{statement}{sql} =~ s/\s+/ /gr, $error->{text});
}

# Run a step, roll it back, and return its error. A single statement is tried without CONCURRENTLY.
sub _trial
{
	my ($session, $step) = @_;
	my ($first) = @{ $step->{statements} };
	local $first->{sql} = $step->{is_block} ? $first->{sql} : $first->{sql} =~ s/\bCONCURRENTLY\b//ir;
	my $error = _execute($session, { %$step, is_block => 1 }, 'SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK');

	return $error && ($step->{is_block} || $error->{text} !~ $NEEDS_NO_BLOCK) ? $error : undef;
}

# Report an error that only the group has, and try again. Return the error of that attempt.
sub _repeat_with_plain_rows
{
	my ($self, $step, $error) = @_;
	my $is_excused = $error->{text} =~ $BAD_ROWS || $self->_plain_fails_with_rows($step, $error);
	my $fail = $error->{text} =~ /^40001|^55000: cannot drop a column/ ? \&_fail_unless_exception : \&_fail;

	$self->$fail(_described('the group refuses', $error)) unless $is_excused;
	$self->_rows_reset;
	$self->{resets}++;

	my $again = _execute($self->{on_group}, $step);
	$self->_sync;
	$self->_fail(_described('the group refuses', $again)) if $again && ($is_excused || $again->{statement} != $error->{statement});
	$self->_say("invented rows do not suit $error->{statement}{place}: " . $error->{text} =~ s/\n.*//sr) if $is_excused && !$again;
	return $again;
}

# Return whether the plain server has the same error if it has the rows of the group.
sub _plain_fails_with_rows
{
	my ($self, $step, $error) = @_;
	my $plain = _trial($self->_plain_with(_rows_dump($self->{group}->node('a'))), $step);

	return $plain && $plain->{statement} == $error->{statement} && substr($plain->{text}, 0, 5) eq substr($error->{text}, 0, 5);
}

# Return a session of the plain server, in a transaction that has loaded a dump. After a restart of a
# sequence, the rollback also undoes setval() and nextval().
sub _plain_with
{
	my ($self, $rows) = @_;
	my $session = _session($self->{plain}, 'postgres');
	my $path = $self->{on_plain}->run(q{SELECT quote_literal(current_setting('search_path'))});

	$session->run(slurp_file('t/replay/writer.sql') . <<"SQL");
\\set ON_ERROR_STOP 0
\\set ON_ERROR_ROLLBACK 1
\\set VERBOSITY verbose
BEGIN;
SELECT format('ALTER SEQUENCE %s RESTART', seqrelid::regclass) FROM pg_sequence JOIN pg_class ON oid = seqrelid WHERE relpersistence <> 't' \\gexec
$rows
RESET ALL; SET SESSION AUTHORIZATION app; SELECT set_config('search_path', $path, true);
\\set ON_ERROR_ROLLBACK 0
SQL
	$session->messages;
	return $session;
}

# Return a script that replaces all rows by those of a server, without triggers.
sub _rows_dump
{
	my ($from) = @_;
	my ($rows, $errors) = ('', '');

	IPC::Run::run([ 'pg_dump', '--data-only', '--no-unlogged-table-data', '-N', 'replp2p', '-e', 'plpgsql', $from->connstr('app') ],
		'>', \$rows, '2>', \$errors) or die $errors;
	return "SET session_replication_role = replica;\n"
	  . "SELECT 'TRUNCATE ' || string_agg(oid::regclass::text, ', ') || ' CASCADE' $TABLES \\gexec\n$rows";
}

# Give the group the rows of the plain server, and drop what a failed CREATE INDEX CONCURRENTLY has left.
sub _rows_reset
{
	my ($self) = @_;
	my $g = $self->{group};

	$self->_sync;
	$g->sql('a', q{SELECT 'DROP INDEX ' || oid::regclass FROM pg_index JOIN pg_class ON oid = indexrelid WHERE NOT indisvalid AND relkind = 'i' \gexec});
	$g->sql('a', 'BEGIN;' . _rows_dump($self->{plain}) =~ s/^SELECT pg_catalog\.setval\(.*//mgr . 'COMMIT');
	$self->_sync;
}

#
# What the writer has done to a step.
#

# Report the values that only the group has lost. The plain server has not run the step yet.
# rows: those of b before the step. writes_before: the number of the last write before the step.
sub _values_compare
{
	my ($self, $step, $rows, $writes_before) = @_;
	my @lost = split /\n/, $self->_writer_run(qq{SELECT "row", name FROM pg_temp.fields($self->{names}) WHERE is_empty});

	return if !@lost;

	# ADD COLUMN locks its table, so a write that has not met the new column is certainly before the step
	my @writes = map { { is_early => scalar(/^t/), sql => substr($_, 2) } } split /\n/, $self->_writer_run(<<"SQL");
SELECT coalesce(columns_ever < relnatts, false), format('CALL pg_temp.repeat(%s);', replace('E' || ltrim(quote_literal(statement), 'E'), E'\\n', '\\n'))
FROM pg_temp.written LEFT JOIN pg_class ON oid = relation WHERE n > $writes_before ORDER BY n
SQL
	my $session = $self->_plain_with($rows);
	my ($was_repeated, @later);

	while (@lost)
	{
		if (my $filled = $self->_filled_on_plain($session, \@writes, $step, \@later))
		{
			$was_repeated = 1;
			@lost = grep { $filled->{$_} } @lost;
		}
		my ($last) = grep { !$writes[$_]{is_early} } reverse 0 .. $#writes or last;
		unshift @later, splice(@writes, $last, 1);
	}
	$session->run('ROLLBACK');
	$self->{ $was_repeated ? 'compared' : 'uncompared' }++;
	return if !$was_repeated || !@lost;
	$self->_fail_unless_exception('only the group has lost ' . @lost . " values in $step->{statements}[0]{place}", grep { defined } (sort @lost)[ 0 .. 9 ]);
}

# Run writes, a step, and more writes, and undo all. Return the set of fields that are not empty in the
# end, of the rows that were there before the step. Return undef if the step fails.
sub _filled_on_plain
{
	my ($self, $session, $before, $step, $after) = @_;
	my @scripts = map { join "\n;\n", map { $_->{sql} } @$_ } $before, $step->{statements}, $after;
	my $output = $session->run(<<"SQL");
SAVEPOINT attempt;
\\o /dev/null
SET CONSTRAINTS ALL IMMEDIATE;
$scripts[0]
SET CONSTRAINTS ALL DEFERRED;
CREATE TEMP TABLE rows_before AS SELECT DISTINCT "row" FROM pg_temp.fields($self->{names});
$scripts[1]
;
$scripts[2]
\\o
SELECT "row", name FROM pg_temp.fields($self->{names}) JOIN pg_temp.rows_before USING ("row") WHERE NOT is_empty;
ROLLBACK TO attempt;
SQL
	my $messages = $session->messages;

	defined $output or die "the session of the plain server has ended: $messages\n";
	return $messages =~ /^psql:\S+ ERROR:/m ? undef : { map { $_ => 1 } split /\n/, $output };
}

# Report the constraints that late rows violate. As an operator would, remove these rows.
sub _constraints_check
{
	my ($self, $step) = @_;
	my $find = sub {
		$self->{group}->sql($_[0], q{SELECT relation || '.' || conname FROM replp2p.relaxed_constraints
			JOIN pg_constraint ON (conrelid, conname) = (relation, constraint_name) WHERE NOT convalidated});
	};
	my @relaxed = $self->_lasting($find, $VALIDATION_TIMEOUT_S) or return;

	$self->_fail_unless_exception("$step->{statements}[0]{place} leaves constraints NOT VALID", uniq map { split /\n/ } @relaxed);
	$self->_rows_reset;
	$self->_lasting($find) and die "the constraints stay NOT VALID without the invented rows\n";
}

#
# The end.
#

sub _join
{
	my ($self) = @_;
	my $g = $self->{group};

	$self->{place} = 'the join';
	$self->_writer_run('CALL pg_temp.fill(NULL)');
	$g->add_cluster('c', conf => $CONF);
	$self->_with_writer('NULL', sub { $g->join('c', 'a') });
	$self->_sync;
	$self->_say($self->_writer_run(<<'SQL'));
SELECT format('b has written %s rows, %s of them during a migration or the join; it has reached %s of the final %s tables',
	count(*), count(*) FILTER (WHERE is_concurrent), count(DISTINCT t), (SELECT count(*) FROM pg_temp.tables(NULL)))
FROM pg_temp.written LEFT JOIN pg_temp.tables(NULL) t ON t = relation
SQL
}

sub _compare
{
	my ($self) = @_;
	my $g = $self->{group};
	my $displaced = 'SELECT DISTINCT relation FROM replp2p.displaced';
	my $relaxed = q{SELECT relation || '.' || constraint_name FROM replp2p.relaxed_constraints};

	$self->{place} = 'the comparison';
	$self->_nodes_compare;
	$self->_counts_compare;
	$self->_check('no constraint is left NOT VALID', $self->_lasting(sub { $g->sql($_[0], $relaxed) }));

	# A row of b can have the same unique value as one of a migration. As an operator would, remove it.
	if (my @tables = uniq map { split /\n/ } $g->sql_all($displaced))
	{
		$self->_say("there are displaced rows of @tables: removing the invented rows");
		$self->_rows_reset;
		$self->_check('no row is displaced any more', $self->_lasting(sub { $g->sql($_[0], $displaced) }));
		$self->_nodes_compare;
	}
	$self->_schemas_compare;
	$self->_check('health() finds no fault', $self->_lasting(sub { grep { !/$ADVICE/ } split /\n/, $self->_health($_[0]) }));
	$self->_say($_) foreach grep { /$ADVICE/ } split /\n/, $self->_health('a');
}

# Wait until a function finds nothing on any node. Return what it finds after a timeout.
sub _lasting
{
	my ($self, $find, $timeout_s) = @_;
	my @found;
	local $PostgreSQL::Test::Utils::timeout_default = $timeout_s // $PostgreSQL::Test::Utils::timeout_default / 2;

	$self->{group}->wait_until(sub { !(@found = grep { $_ ne '' } map { $find->($_) } $self->{group}->names) });
	return @found;
}

# Return a line for each table: its name, the number of its rows, and their digest.
sub _digests
{
	my ($node) = @_;
	return split /\n/, $node->safe_psql('app', <<"SQL");
SELECT format('SELECT %L, count(*), sum(hashtextextended(ROW(t.*)::text, 0)) FROM ONLY %1\$s t', oid::regclass) $TABLES \\gexec
SQL
}

# Return what only one of two lists has. Each list comes after its name.
sub _differences
{
	my (%lists) = @_;
	my %nodes_with;

	foreach my $name (keys %lists)
	{
		push @{ $nodes_with{$_} }, $name foreach uniq @{ $lists{$name} };
	}
	return map { "only on @{ $nodes_with{$_} }: $_" } grep { @{ $nodes_with{$_} } == 1 } sort keys %nodes_with;
}

sub _nodes_compare
{
	my ($self) = @_;
	my $g = $self->{group};
	my @digests = _digests($g->node('a'));
	my $waiting = q{SELECT concat_ws(': ', state, command, error) FROM replp2p.schema_changes WHERE state <> 'applied'};

	# each node has filled its materialized views at another time
	$self->{on_group}->run(q{SELECT 'REFRESH MATERIALIZED VIEW ' || oid::regclass FROM pg_class WHERE relkind = 'm' ORDER BY oid \gexec});
	$self->_sync;
	$self->_check('nothing is stuck', $self->_lasting(sub { $g->sql($_[0], $waiting) }));
	$self->_check('verify() finds nothing', uniq map { split /\n/ } $g->sql_all('SELECT relation, key, node_name, "row" FROM replp2p.verify() LIMIT 30'));
	$self->_check("$_ has the rows of a", _differences(a => \@digests, $_ => [ _digests($g->node($_)) ])) foreach qw(b c);
}

sub _counts_compare
{
	my ($self) = @_;
	my ($plain, $group) = map { +{ map { /(.*)\|(\d+)\|/ } _digests($_) } } $self->{plain}, $self->{group}->node('a');

	$self->_check('no table has fewer rows than on the plain server', grep { ($group->{$_} // 0) < $plain->{$_} } sort keys %$plain);
}

# A restore changes the text of some expressions. So c is compared with a restored dump of the plain server.
# Some applications create a table or a sequence for a row, with its id in the name. These do not count.
sub _schemas_compare
{
	my ($self) = @_;
	my $dump = _dump($self->{plain}, 'app');
	my $numbered = q{SELECT format('%s.%I', relnamespace::regnamespace, relname) FROM pg_class
		WHERE relkind IN ('r', 'S') AND relpersistence <> 't' AND relname ~ '_\d+$'};
	my %on_plain = map { $_ => 1 } split /\n/, $self->{plain}->safe_psql('app', $numbered);
	my @of_rows = grep { !$on_plain{$_} } split /\n/, $self->{group}->sql('a', $numbered);

	$self->_say(@of_rows . " relations such as $of_rows[0] belong to invented rows") if @of_rows;
	$self->{plain}->safe_psql('postgres', 'CREATE DATABASE restored');
	$self->{plain}->safe_psql('restored', $dump);
	foreach my $name (qw(a b c))
	{
		$dump = _dump($self->{plain}, 'restored') if $name eq 'c';
		$self->_check("$name has the schema of the plain server",
			_differences(plain => _definitions($dump), $name => _definitions(_dump($self->{group}->node($name), 'app', map { "-T$_" } @of_rows))));
	}
}

sub _dump
{
	my ($node, $db, @options) = @_;
	my ($dump, $errors) = ('', '');

	IPC::Run::run([ 'pg_dump', '--schema-only', '-N', 'replp2p', @options, $node->connstr($db) ], '>', \$dump, '2>', \$errors) or die $errors;
	return $dump;
}

# Return the statements of a dump, without the extension, the values that sequences generate, and the
# replica identities, which a group chooses.
sub _definitions
{
	my ($dump) = @_;

	$dump =~ s/^(?:--|\\|    (?:START WITH|INCREMENT BY|(?:NO )?M..VALUE)).*//mg;
	$dump =~ s/^ALTER TABLE .* REPLICA IDENTITY USING INDEX .*//mg;
	return [ grep { !/^(?:CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION|GRANT ALL ON PROCEDURE|SECURITY LABEL FOR) replp2p/ } map { join ' ', split ' ' } split /;$/m, $dump ];
}

1;
