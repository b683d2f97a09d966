# Whatever kind of backup a node is restored from, rejoin() finds the rows that differ, and no value of a
# sequence comes again.
use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;
use Replp2p::Backup;

my $g = Replp2p->group([ 'a', 'c' ], conf => "max_wal_senders = 6\nreplp2p.dead_after = 2\n", schema => slurp_file('t/rejoin/schema.sql'));
my $c = $g->node('c');

$g->ddl(<<'SQL');
CREATE ROLE staff; CREATE ROLE fired LOGIN; CREATE ROLE old_name LOGIN;
CREATE ROLE demoted LOGIN IN ROLE staff, pg_monitor; GRANT staff TO old_name WITH ADMIN OPTION;
ALTER ROLE demoted SET work_mem = '5MB'; GRANT CREATE ON DATABASE postgres TO demoted;
SQL
$g->sql('a', q{SELECT replp2p.set_column_merge('counted', 'n', 'counter')});
$g->sql($_, q{INSERT INTO numbered (v) VALUES ('before')}) foreach $g->names;
$g->sync;

# Let a lose the logs of what it has changed since the backup.
sub lose_logs
{
	my $id = $g->sql('a', 'SELECT node_id FROM replp2p.stat_members WHERE self');
	my $last = (sort glob($g->node('a')->data_dir . "/replp2p/*/log/$id.1/*.*"))[-1];
	$g->sql('a', $FILL_SEGMENT);
	$g->sql('a', q{INSERT INTO numbered (v) VALUES ('in the next file')}) foreach 1 .. 2;
	$g->wait_until(sub { !-e $last }) or die 'the logs are not trimmed';
	return unlink kept_segments($g, 'a');
}

my $nothing = sub { };
foreach my $case (
	[ 'without the logs since then', \&back_up, \&lose_logs, 'SELECT', qr/comparing all tables/ ],
	[ 'with a table that was made anew since', \&back_up, $nothing, 'SELECT', qr/reading all rows of table "public.anew"/ ],
	[ 'from pg_basebackup', \&back_up_online, $nothing, 'SELECT', qr/the group has made \d+ changes/ ],
	[ 'with excluded tables', \&back_up, $nothing, q{SELECT replp2p.include_table('same')},
		qr/1 rows of table "public.same" were different/ ],
	[ 'with rows from before a table was included', \&back_up, $nothing, 'SELECT', qr/1 rows of table "public.same" were different/ ])
{
	my ($what, $back_up, $do, $do_again, $how) = @$case;
	$g->ddl('DELETE FROM archive');    # verify() would read it each time
	$g->change_alone('c', 'same', 'INSERT INTO same VALUES (998)') if $what =~ /included/;
	$g->sql('c', q{SELECT replp2p.exclude_table('same'); INSERT INTO same VALUES (999)}) if $do_again =~ /include_table/;
	my $used = $g->sql('c', q{SELECT max(nextval('numbered_id_seq')) FROM generate_series(1, 5)});
	$back_up->($g, 'c');
	# more transactions than the restored server uses until it joins again
	$g->sql('c', "DO 'BEGIN FOR i IN 1 .. 100 LOOP INSERT INTO numbered (v) VALUES (\$\$$what\$\$); COMMIT; END LOOP; END'");
	$g->sql('c', <<'SQL') if $what =~ /anew/;
DROP TABLE anew; CREATE TABLE anew (id int PRIMARY KEY);
DROP ROLE fired; ALTER ROLE old_name RENAME TO new_name; REVOKE ADMIN OPTION FOR staff FROM new_name;
REVOKE pg_monitor FROM demoted; ALTER ROLE demoted RESET work_mem; REVOKE CREATE ON DATABASE postgres FROM demoted;
SQL
	$g->sync;
	$do->();
	my $offset = -s $c->logfile;
	restore($g, 'c');
	$g->sql('c', 'SELECT replp2p.rejoin()');
	$g->sql('c', $do_again);
	$g->ready('c');
	like(slurp_file($c->logfile, $offset), $how, "a backup $what: how it comes back");
	is($g->sql('c', 'SELECT * FROM replp2p.verify()'), '', 'and are equal again');
	cmp_ok($g->sql('c', q{SELECT nextval('numbered_id_seq')}), '>', $used, 'and no value of a sequence comes again');
}

is($g->sql('c', q{SELECT key->>'id' FROM replp2p.conflicts WHERE relation = 'same'::regclass ORDER BY 1}), "998\n999",
	'rows that were written while their table was excluded are kept');
my $logins = <<'SQL';
SELECT rolname, rolconfig, has_database_privilege(r.oid, current_database(), 'CREATE'),
	ARRAY(SELECT roleid::regrole || ' ' || admin_option FROM pg_auth_members WHERE member = r.oid)
FROM pg_roles r WHERE rolcanlogin AND rolname ~ 'fired|_name|demoted' ORDER BY 1
SQL
is($g->sql('c', $logins), qq(demoted||f|{"staff false"}\nnew_name||f|{"staff false"}), 'roles lose what the group has taken away');

done_testing();
