# A money constant in a schema change has the same value on all nodes. A node that lacks the locale of
# the command still runs it.
use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

use File::Spec::Functions qw(rel2abs);

# Both servers have the locale "shared". Only a has "private".
my %folder = map { $_ => rel2abs("$PostgreSQL::Test::Utils::tmp_check/locales_$_") } 'a', 'b';

mkdir $_ foreach values %folder;
plan skip_all => 'localedef cannot make a German locale'
  unless run_log([ 'localedef', '-i', 'de_DE', '-f', 'UTF-8', "$folder{a}/shared" ]);
symlink("$folder{a}/shared", $_) or die "$_: $!" foreach "$folder{a}/private", "$folder{b}/shared";

my $g = Replp2p->group([ 'a', 'b' ], options => { map { $_ => { env => { LOCPATH => $folder{$_} } } } 'a', 'b' });

$g->ddl(q{SET lc_monetary = shared; CREATE TABLE t (id int PRIMARY KEY, price money DEFAULT '1,50', v text)});
$g->sql('b', 'INSERT INTO t VALUES (1)');
is($g->sql('b', 'SELECT price::numeric FROM t'), '1.50', 'a default is read with the lc_monetary of its command');

# Change the type of v on a, while b writes a row that still has the former type.
sub retype
{
	my ($locale, $type, $id, $value) = @_;

	$g->sync;
	$g->sql('b', 'SELECT replp2p.pause_apply()');
	$g->sql('a', "SET lc_monetary = $locale; ALTER TABLE t ALTER v TYPE $type USING v::$type");
	$g->sql('b', "INSERT INTO t (id, v) VALUES ($id, '$value'); SELECT replp2p.resume_apply()");
	$g->sync;
}

retype('shared', 'money', 2, '2,50');
is($g->sql($_, 'SELECT v::numeric FROM t WHERE id = 2'), '2.50', "so is an older row converted on $_") foreach 'a', 'b';

$g->ddl('SET lc_monetary = private; ALTER TABLE t DROP v, ADD v int');
is($g->sql('b', 'SELECT count(*) FROM replp2p.failed_changes'), 0, 'a missing locale stops no command');
retype('private', 'bigint', 4, 4);
$g->same('t');
done_testing();
