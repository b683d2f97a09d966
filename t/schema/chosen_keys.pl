# A table without a primary key gets a unique index as its replica identity. No command notices that.
use strict;
use warnings;

use Replp2p;
use Test::More;

# A # stands for the name of the table.
my $plain = 'CREATE TABLE # (k int NOT NULL, n int NOT NULL, v text)';
my $unique = "$plain; ALTER TABLE # ADD CONSTRAINT #_k UNIQUE (k)";
my $index = "$plain; CREATE UNIQUE INDEX #_k ON # (k)";
my $partition = "$plain; ALTER TABLE # ADD CONSTRAINT #_k UNIQUE (k, n);
	CREATE TABLE #_top (LIKE #, UNIQUE (k, n)) PARTITION BY LIST (n); ALTER TABLE #_top ATTACH PARTITION # DEFAULT";

# table, its definition, a command, relreplident and the key afterwards
my @cases = (
	[ nullable => $unique, 'ALTER TABLE # ALTER v SET DEFAULT 1, ALTER k DROP NOT NULL', 'd|none' ],
	[ unrelated => $unique, 'ALTER TABLE # ALTER n DROP NOT NULL', 'i|#_k' ],
	[ second => "$unique, ADD CONSTRAINT #_n UNIQUE (n)", 'ALTER TABLE # ALTER k DROP NOT NULL', 'i|#_n' ],
	[ part => $partition, 'ALTER TABLE #_top ALTER k DROP NOT NULL', 'd|none' ],
	[ part_dropped => $partition, 'ALTER TABLE #_top DROP CONSTRAINT #_top_k_n_key', 'd|none' ],
	[ part_retyped => $partition, 'ALTER TABLE #_top ALTER k TYPE bigint', 'i|#_k_n_key' ],
	[ retyped => $unique, 'ALTER TABLE # ALTER k TYPE bigint; ALTER TABLE # ALTER k DROP NOT NULL', 'd|none' ],
	[ no_constraint => $unique, 'ALTER TABLE # DROP CONSTRAINT #_k', 'd|none' ],
	[ no_index => $index, 'DROP INDEX #_k', 'd|none' ],
	[ concurrent => $index, 'DROP INDEX CONCURRENTLY #_k', 'd|none' ],
	[ replaced => "$index; CREATE UNIQUE INDEX #_n ON # (n)", 'DROP INDEX CONCURRENTLY #_k', 'i|#_n' ],
	[ cascaded => "SET ROLE other; CREATE DOMAIN #_type int; SET ROLE app; $plain; ALTER TABLE # ADD x #_type, ADD UNIQUE (k) INCLUDE (x)",
		'SET ROLE other; DROP DOMAIN #_type CASCADE', 'd|none' ],
	[ deferred => $index, 'ALTER TABLE # ADD UNIQUE USING INDEX #_k DEFERRABLE', 'd|none' ],
	[ promoted => $index, 'ALTER TABLE # ADD PRIMARY KEY USING INDEX #_k', 'd|primary key' ],
	[ exchanged => $unique, 'ALTER TABLE # DROP CONSTRAINT #_k, ADD PRIMARY KEY (n)', 'd|primary key' ],
	[ by_user => "$unique; ALTER TABLE # REPLICA IDENTITY USING INDEX #_k", 'ALTER TABLE # ADD PRIMARY KEY (n)', 'i|#_k' ],
	[ whole => "$plain; ALTER TABLE # REPLICA IDENTITY FULL", 'CREATE UNIQUE INDEX ON # (k)', 'f|none' ]);

# Return the SQL that a function returns for each case.
sub for_all
{
	my ($sql) = @_;
	return join '', map { "SET ROLE app; " . $sql->() =~ s/#/$_->[0]/gr . ";\n" } @cases;
}

my $g = Replp2p->group([ 'a', 'b' ]);
$g->ddl('CREATE ROLE app; CREATE ROLE other; GRANT CREATE ON SCHEMA public TO app, other;'
	  . for_all(sub { "$_->[1]; INSERT INTO # SELECT i, i, 'old' FROM generate_series(1, 4) i" }));
$g->ddl_at_once(
	b => for_all(sub { q{INSERT INTO # VALUES (5, 5, 'b'); UPDATE # SET v = 'b' WHERE k IN (1, 5);
		DELETE FROM # WHERE k = 2; UPDATE # SET k = 6 WHERE k = 3} }),
	a => 'RESET replp2p.ddl_lock;' . for_all(sub { $_->[2] }));
$g->ddl(for_all(sub { q{UPDATE # SET v = 'a' WHERE k = 5; DELETE FROM # WHERE k = 4} }));
foreach my $case (@cases)
{
	my ($table, undef, undef, $key) = @$case;

	is($g->sql($_, "SELECT relreplident, identity, (SELECT string_agg(k || v, ' ' ORDER BY k) FROM $table)
			FROM replp2p.tables JOIN pg_class ON oid = relation WHERE relname = '$table'"),
		$key =~ s/#/$table/r . '|1b 5a 6old', "$table on $_") foreach $g->names;
}

$g->ddl(($unique =~ s/#/met/gr) . q{; INSERT INTO met SELECT i, i, 'old' FROM generate_series(1, 4) i;
	CREATE TABLE required (k int UNIQUE, v text)});
$g->ddl_at_once(
	b => q{UPDATE met SET v = 'b'; INSERT INTO met VALUES (5, 5, 'b');
		INSERT INTO required VALUES (NULL, 'b')},
	a => q{RESET replp2p.ddl_lock; UPDATE met SET v = 'a' WHERE k = 1; ALTER TABLE met DROP CONSTRAINT met_k;
		UPDATE met SET v = 'a' WHERE k = 2; DELETE FROM met WHERE k = 3; INSERT INTO met VALUES (4, 4, 'a'), (5, 5, 'a');
		ALTER TABLE required ALTER k SET NOT NULL; INSERT INTO required VALUES (1, 'a')});
is($g->sql($_, q{SELECT string_agg(k || v, ' ' ORDER BY k, v) FROM met}), '1a 2a 2b 3b 4a 4b 5a 5b',
	"writes with and without the key meet on $_") foreach $g->names;
$g->same('required', 'a NULL is inserted while its column becomes the key');

$g->add_cluster('c');
$g->join('c', 'b');
is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'a node that joins is equal');
like($g->sql_as('postgres', 'c', 'ALTER TABLE by_user ALTER k DROP NOT NULL'), qr/is in index used as replica identity/,
	'it knows which identity a user has set');
unlike($g->sql_as('postgres', 'c', 'ALTER TABLE unrelated ALTER k DROP NOT NULL'), qr/ERROR/, 'and which not');
$g->sync;

my $said = $g->sql_as('postgres', 'c', q{BEGIN;
	CREATE FUNCTION tell() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE WARNING 'ran %', tg_tag; END$$;
	CREATE EVENT TRIGGER tell ON ddl_command_end EXECUTE FUNCTION tell();
	CREATE UNIQUE INDEX i ON no_index (k); DROP INDEX i; ROLLBACK});
is(join(', ', $said =~ /(?:ran|ERROR:) (.*)/g), 'CREATE INDEX, DROP INDEX', 'an event trigger sees only the commands of the user');

done_testing();
