# Every role can lock an index or a TOAST table. That delays the drop of a replica, but no rows.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a', 'b' ], schema => join '', map { "CREATE TABLE $_ (id int PRIMARY KEY, v text);" } 't', 'u');
my %part = (t => q{SELECT 't_pkey'::regclass::oid}, u => q{SELECT indexrelid FROM pg_index, pg_class WHERE indrelid = reltoastrelid AND relname = 'u'});

$g->ddl('CREATE ROLE eve');
$g->set('b', 'replp2p.blocker_timeout', 0);
foreach my $table (sort keys %part)
{
	my $eve = $g->node('b')->background_psql('postgres');
	my $pid = $eve->query_safe('SET SESSION AUTHORIZATION eve; BEGIN; SELECT pg_backend_pid()');

	$eve->query_safe("DO \$\$BEGIN PERFORM nextval(($part{$table})); EXCEPTION WHEN wrong_object_type THEN END\$\$");
	$g->sql('a', "SELECT replp2p.set_placement('$table', nodes => '{a}')");
	ok($g->eventually('b', "SELECT count(*) = 1 FROM replp2p.health() WHERE detail ~ 'cannot complete or drop.* PID $pid '"),
		"$table: the node backs off, and health() names her session");
	$eve->quit;
	ok($g->eventually('b', "SELECT count(*) = 1 FROM replp2p.aside_tables WHERE relation = '$table'::regclass"), 'then it drops the replica');
}
done_testing();
