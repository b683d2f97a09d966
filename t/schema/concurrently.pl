# A command with CONCURRENTLY keeps the turn, and lets other sessions of its node change the schema. It is sent
# when it has succeeded, with the names that its objects have then.
use strict;
use warnings;

use Replp2p;
use Replp2p::Cases;
use Test::More;

my $SCHEMA = <<'SQL';
CREATE SCHEMA s;
CREATE FUNCTION s.f(int) RETURNS int IMMUTABLE RETURN $1;
CREATE TABLE s.parent (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
CREATE TABLE s.t PARTITION OF s.parent FOR VALUES FROM (0) TO (9);
CREATE INDEX old ON s.t (v);
INSERT INTO s.t VALUES (1, 1), (2, 1);
SQL
my $CREATE = 'CREATE INDEX CONCURRENTLY i ON s.t (s.f(v))';
my $DROP = 'DROP INDEX CONCURRENTLY s.old';
my $DETACH = 'ALTER TABLE s.parent DETACH PARTITION s.t CONCURRENTLY';
my $WAITS = q{FROM pg_stat_activity WHERE query ~ 'CONCURRENTLY' AND wait_event = 'virtualxid'};

# Begin a command on a. Return its client, and the session whose transaction it waits for.
sub begun
{
	my ($g, $command) = @_;
	my $writer = $g->node('a')->background_psql('postgres');

	$writer->query_safe('BEGIN; LOCK ' . ($command eq $DETACH ? 'ONLY s.parent IN ACCESS SHARE MODE' : 's.t IN ROW EXCLUSIVE MODE'));
	my $client = $g->psql('a', "$command;\n\\q\n");

	$g->eventually('a', "SELECT count(*) = 1 $WAITS") or die 'the command does not wait';
	return ($client, $writer);
}

sub ends_equal
{
	my ($g, $name) = @_;

	$g->sync;
	ok($g->eventually($name, q{SELECT bool_and(state = 'applied') FROM replp2p.schema_changes}), "$name has applied all");
	is($g->schema($name), $g->schema('a'), 'the schemas are equal');
}

sub meanwhile_case
{
	my ($command, $other) = @{ $_[0] };

	return "$command, and meanwhile $other" => sub {
		my ($g) = @_;
		my ($client, $writer) = begun($g, $command);

		$g->sql('a', $other);
		$writer->quit;
		is($g->succeeded($client), 1, 'both succeed');
		ends_equal($g, 'b');
	};
}

sub interrupted_case
{
	my ($name, $mode) = @_;

	return "An interrupted DETACH is completed with $mode on $name" => sub {
		my ($g) = @_;
		my ($client, $writer) = begun($g, $DETACH);

		$g->sql('a', "SELECT pg_cancel_backend(pid) $WAITS");
		$client->{handle}->finish;
		$writer->quit;
		like($g->sql_as($g->sql('a', 'SELECT user'), 'a', 'ALTER TABLE s.parent ADD w int'), qr/is being detached/,
			'until then, its parent cannot be altered');
		$g->sql($name, $DETACH =~ s/CONCURRENTLY/$mode/r);
		ends_equal($g, 'b');
	};
}

cases([qw(a b)], { schema => $SCHEMA },
	(map { meanwhile_case($_) }
		[ $CREATE, 'ALTER FUNCTION s.f RENAME TO g; ALTER SCHEMA s RENAME TO r' ],
		[ $DROP, 'ALTER SCHEMA s RENAME TO r' ],
		[ $DETACH, 'ALTER TABLE s.t RENAME TO u; ALTER SCHEMA s RENAME TO r' ]),

	'A table is renamed just as its index is complete' => sub {
		my ($g) = @_;
		my ($client, $writer) = begun($g, $CREATE);
		my $other = $g->node('a')->background_psql('postgres');

		$other->query_safe('BEGIN; CREATE SCHEMA r');
		$writer->quit;
		ok($g->eventually('a', q{SELECT count(*) = 1 FROM pg_stat_activity WHERE query ~ 'CONCURRENTLY' AND wait_event = 'object'}),
			'the command waits for the schema lock');
		$other->query_safe('ALTER TABLE s.t RENAME TO u; COMMIT');
		$other->quit;
		is($g->succeeded($client), 1, 'both succeed');
		ends_equal($g, 'b');
	},

	'A canceled command has kept the turn, and is not sent' => sub {
		my ($g) = @_;
		my $user = $g->sql('a', 'SELECT user');
		my ($client, $writer) = begun($g, $CREATE);

		like($g->sql_as($user, 'b', q{SET replp2p.ddl_lock_timeout = '1500ms'; CREATE SCHEMA r}), qr/ERROR/, 'b gets no turn');
		$g->sql('a', "SELECT pg_cancel_backend(pid) $WAITS");
		$client->{handle}->finish;
		$writer->quit;
		like($g->sql_as($user, 'a', $_), qr/cannot (alter|attach) invalid index/, "$_ is refused")
		  foreach 'ALTER INDEX s.i RENAME TO j', q{COMMENT ON INDEX s.i IS 'new'}, 'CREATE INDEX ON s.parent (s.f(v))',
		  'BEGIN; CREATE INDEX p ON ONLY s.parent (s.f(v)); ALTER INDEX s.p ATTACH PARTITION s.i';
		$g->sql('a', 'DROP INDEX s.i');
		$g->sql('b', $CREATE);
		ends_equal($g, 'b');
	},

	'The index of a failed command gives way to later commands' => sub {
		my ($g) = @_;
		my $valid = q{SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('s.i')};

		foreach my $case (
			[ a => 'ALTER TABLE s.parent ALTER v TYPE bigint', '' ],
			[ b => 'ALTER TABLE s.parent ALTER v TYPE int', '' ],
			[ b => 'CREATE INDEX IF NOT EXISTS i ON s.t (v)', 't' ])
		{
			my ($name, $command, $expected) = @$case;

			$g->ddl('UPDATE s.t SET v = 1');
			ok(!eval { $g->sql('a', 'CREATE UNIQUE INDEX CONCURRENTLY i ON s.t (v)'); 1 }, 'the command fails');
			$g->ddl('UPDATE s.t SET v = id');
			is($g->sql('a', $valid), 'f', 'and leaves its index');
			$g->sql($name, $command);
			$g->sync;
			is($g->sql($_, $valid), $expected, "$command on $name: result on $_") foreach $g->names;
		}
		ends_equal($g, 'b');
	},

	(map { interrupted_case(@$_) } [ a => 'FINALIZE' ], [ b => 'CONCURRENTLY' ]),

	'A node joins by the origin of an index that is not complete' => sub {
		my ($g) = @_;
		my ($client, $writer) = begun($g, $CREATE);

		$g->add_cluster('c');
		$g->join('c', 'a');
		$writer->quit;
		is($g->succeeded($client), 1, 'the command succeeds');
		ends_equal($g, 'c');
	});

done_testing();
