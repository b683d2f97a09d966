# What PostgreSQL 16 and later have added has the same effect on a group as on a plain server, also on a node that
# joins afterwards. Features of rows and tables are in t/Replp2p/Crossing.
use strict;
use warnings;
use Test::More;
use Replp2p;
use Replp2p::Placement;

my $major = Replp2p->major;

plan skip_all => 'needs PostgreSQL 16 or later' if $major < 16;

my $MEMBERS = q{SELECT roleid::regrole, member::regrole, grantor::regrole, admin_option, inherit_option, set_option
	FROM pg_auth_members WHERE roleid::regrole::text ~ '%s' ORDER BY roleid::regrole::text, member::regrole::text, grantor::regrole::text};

# [ version, feature, commands, a query for what a dump of the schema does not show ]
my @COMMANDS = (
	[ 16, 'options of a membership', q{CREATE ROLE team; CREATE ROLE ann; CREATE ROLE bob;
		GRANT team TO ann WITH ADMIN TRUE, INHERIT FALSE, SET FALSE; GRANT team TO bob WITH SET FALSE GRANTED BY ann;
		GRANT team TO bob; REVOKE INHERIT OPTION FOR team FROM bob}, sprintf($MEMBERS, '^team$') ],
	[ 16, 'createrole_self_grant', q{CREATE ROLE chief CREATEROLE; SET ROLE chief; SET createrole_self_grant = 'set'; CREATE ROLE hired},
		sprintf($MEMBERS, '^hired$') ],
	[ 16, 'scram_iterations', q{SET scram_iterations = 77; CREATE ROLE brief PASSWORD 'secret'},
		q{SELECT left(rolpassword, 17) FROM pg_authid WHERE rolname = 'brief'} ],
	[ 16, 'new predefined roles', 'CREATE ROLE subscriber IN ROLE pg_create_subscription, pg_use_reserved_connections',
		sprintf($MEMBERS, '^pg_(create_sub|use_res)') ],
	[ 16, 'STORAGE in CREATE TABLE, and statistics without a name', q{CREATE TABLE stored (id int PRIMARY KEY, v text STORAGE EXTERNAL);
		CREATE STATISTICS ON id, v FROM stored; CREATE STATISTICS ON id, v FROM stored; REINDEX DATABASE} ],
	[ 17, 'SET EXPRESSION', q{CREATE TABLE computed (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id * 2) STORED UNIQUE);
		INSERT INTO computed VALUES (1), (2); ALTER TABLE computed ALTER g SET EXPRESSION AS (id * 3); INSERT INTO computed VALUES (3)},
		'TABLE computed ORDER BY id' ],
	[ 17, 'access methods of partitioned tables, and DEFAULT', q{CREATE ACCESS METHOD other TYPE TABLE HANDLER heap_tableam_handler;
		CREATE TABLE methods (id int PRIMARY KEY) PARTITION BY LIST (id) USING other;
		CREATE TABLE method_1 PARTITION OF methods FOR VALUES IN (1); CREATE TABLE method_2 PARTITION OF methods DEFAULT;
		INSERT INTO methods VALUES (1), (2); ALTER TABLE method_2 SET ACCESS METHOD DEFAULT, ALTER id SET STATISTICS DEFAULT},
		'TABLE methods ORDER BY id' ],
	[ 17, 'an exclusion constraint of a partitioned table', q{CREATE TABLE rooms (id int, room int, PRIMARY KEY (id, room),
		EXCLUDE (room WITH =)) PARTITION BY HASH (room); CREATE TABLE room_0 PARTITION OF rooms FOR VALUES WITH (MODULUS 1, REMAINDER 0);
		INSERT INTO rooms VALUES (1, 1), (2, 2)}, 'TABLE rooms ORDER BY id' ],
	[ 17, 'a value that is added to a new enum', q{BEGIN; CREATE TYPE size AS ENUM ('s'); ALTER TYPE size ADD VALUE 'm';
		CREATE TABLE sized (v size PRIMARY KEY); INSERT INTO sized VALUES ('m'); COMMIT}, 'TABLE sized' ],
	[ 17, 'MAINTAIN', q{CREATE TABLE kept (id int PRIMARY KEY); CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM kept;
		CREATE ROLE janitor; GRANT MAINTAIN ON kept, counted TO janitor; INSERT INTO kept VALUES (1);
		SET ROLE janitor; REFRESH MATERIALIZED VIEW counted; CLUSTER kept USING kept_pkey; REINDEX TABLE kept}, 'TABLE counted' ],
	[ 17, 'MERGE into a view', q{CREATE TABLE under (id int PRIMARY KEY, n int); CREATE VIEW above AS TABLE under; INSERT INTO under VALUES (1, 0);
		MERGE INTO above USING generate_series(1, 2) i ON id = i WHEN MATCHED THEN UPDATE SET n = 1 WHEN NOT MATCHED THEN INSERT VALUES (i, 2)},
		'TABLE under ORDER BY id' ],
	[ 18, 'a foreign table LIKE a table', q{CREATE FOREIGN DATA WRAPPER nothing; CREATE SERVER nowhere FOREIGN DATA WRAPPER nothing;
		CREATE TABLE model (id int PRIMARY KEY, n int DEFAULT 1); CREATE FOREIGN TABLE remote (LIKE model INCLUDING ALL) SERVER nowhere} ],
	[ 18, 'default privileges of large objects', 'ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC' ],
	[ 18, 'constraints of partitioned tables: NOT VALID and ONLY', q{CREATE TABLE target (id int PRIMARY KEY);
		CREATE TABLE parted (id int PRIMARY KEY CONSTRAINT small CHECK (id < 9)) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parted DEFAULT;
		INSERT INTO parted VALUES (1); ALTER TABLE parted ADD FOREIGN KEY (id) REFERENCES target NOT VALID; ALTER TABLE ONLY parted DROP CONSTRAINT small},
		'TABLE parted' ],
	[ 19, 'GRANTED BY another role', q{CREATE TABLE granted (id int PRIMARY KEY); CREATE ROLE giver; CREATE ROLE taker;
		GRANT SELECT ON granted TO giver WITH GRANT OPTION; GRANT SELECT ON granted TO taker GRANTED BY giver} ],
	[ 19, 'a forward reference in CREATE SCHEMA', q{CREATE SCHEMA forward CREATE TABLE child (id serial PRIMARY KEY REFERENCES parent)
		CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO forward.parent VALUES (1); INSERT INTO forward.child VALUES (1)}, 'TABLE forward.child' ],
	[ 19, 'an empty list as a setting', q{CREATE ROLE pathless; ALTER ROLE pathless SET search_path TO NULL;
		CREATE FUNCTION pathless() RETURNS int LANGUAGE sql SET search_path TO NULL AS 'SELECT 1';
		SET search_path TO NULL; CREATE TABLE public.pathless (id int PRIMARY KEY)},
		q{SELECT setconfig FROM pg_db_role_setting WHERE setrole = 'pathless'::regrole AND setdatabase = 0} ],
	[ 19, 'WAIT', q{CREATE TABLE awaited (id int PRIMARY KEY); WAIT FOR LSN '0/1' WITH (MODE 'primary_flush')} ]);

# [ version, feature, statements ] for a node that has no replica of table placed.
my @ON_SHELL = (
	[ 16, 'COPY with DEFAULT', "COPY placed FROM STDIN (DEFAULT 'x');\n10\tx\n\\.\n" ],
	[ 17, 'COPY with ON_ERROR', "COPY placed FROM STDIN (ON_ERROR ignore);\n11\tx\n12\t1\n\\.\n" ],
	[ 17, 'NOT MATCHED BY SOURCE', q{MERGE INTO placed USING generate_series(2, 20) i ON id = i
		WHEN NOT MATCHED BY SOURCE THEN UPDATE SET n = n + 1 RETURNING merge_action(), placed.*} ],
	[ 18, 'RETURNING OLD', q{UPDATE placed SET n = n + 1 WHERE id = 2 RETURNING old.n, new.n;
		INSERT INTO placed VALUES (2, 0) ON CONFLICT (id) DO UPDATE SET n = 50 RETURNING old.n, new.n; DELETE FROM placed WHERE id = 3 RETURNING old, new} ],
	[ 19, 'DO SELECT', q{INSERT INTO placed VALUES (2, 0), (13, 0) ON CONFLICT (id) DO SELECT RETURNING *;
		INSERT INTO placed VALUES (1, 0) ON CONFLICT (id) DO SELECT FOR UPDATE RETURNING *} ],
	[ 19, 'COPY with set_null and JSON', "COPY placed FROM STDIN (ON_ERROR set_null);\n14\tx\n\\.\n"
		  . "DELETE FROM placed WHERE id <> 14; COPY placed TO STDOUT (FORMAT json)" ]);

my $g = Replp2p->group([qw(a b)]);
$g->add_cluster('plain', no_extension => 1);
@COMMANDS = grep { $_->[0] <= $major } @COMMANDS;

# Test that a node has the schema of a, and answers like the plain server.
sub follows
{
	my ($name) = @_;

	ok($g->eventually($name, $_->[3], $g->sql('plain', $_->[3])), "$name: $_->[1]") foreach grep { $_->[3] } @COMMANDS;
	$g->same_database($name);
	is($g->sql($name, 'SELECT key FROM replp2p.verify()'), '', "$name: verify() finds nothing");
	return;
}

foreach my $command (@COMMANDS)
{
	$g->sql('plain', $command->[2]);
	unlike($g->sql_as('postgres', 'a', $command->[2]), qr/ERROR/, "$command->[1]: accepted");
}
$g->sync;
follows('b');
$g->add_cluster('c');
$g->join('c', 'a');
$g->sync;
follows('c');

$g->sql($_, 'CREATE TABLE placed (id int PRIMARY KEY, n int DEFAULT 7); INSERT INTO placed VALUES (1), (2), (3)') foreach 'a', 'plain';
$g->sync;
place($g, 'a', 'placed');
foreach my $statement (grep { $_->[0] <= $major } @ON_SHELL)
{
	my ($found, $expected) = map { $g->sql_as('postgres', $_, "$statement->[2];\nTABLE placed ORDER BY id") } 'b', 'plain';

	is($found, $expected =~ /ERROR/ ? 'no error' : $expected, "without a replica: $statement->[1]");
}
done_testing();
