# A node accepts the permissions that its server accepts, and gives its own files those of the server.
use strict;
use warnings;

use File::Find;
use PostgreSQL::Test::Utils;
use Replp2p;
use Test::More;

my $password_file = PostgreSQL::Test::Utils::tempdir . '/pgpass';
my $g = Replp2p->group(['a'], schema => 'CREATE TABLE t (id int PRIMARY KEY)');
my $b = $g->add_cluster('b', env => { PGPASSFILE => $password_file });

sub b_restart_after
{
	my (@command) = @_;
	local $ENV{PGPASSFILE} = $password_file;

	$b->stop;
	system_or_bail(@command);
	chmod 0750, $b->data_dir;
	$b->start;
}

# The cluster allows access by the group, as after initdb --allow-group-access.
b_restart_after('chmod', '-R', 'g+rX', $b->data_dir);
$g->join('b', 'a');
$g->sql($_, sprintf('INSERT INTO t VALUES (%d)', ord)) foreach $g->names;
$g->sync;
my @private;
find(sub { push @private, $File::Find::name if -e && ((stat _)[2] & 0077) != (-d _ ? 0050 : 0040) }, $b->data_dir . '/replp2p');
is("@private", '', 'a backup user of that group can read all files of the node');

# Kubernetes does this to all files of a volume. The start script then corrects only the data directory itself.
$g->sql('a', "ALTER ROLE $Replp2p::PEER PASSWORD 'secret'");
$g->sql('b', "SELECT replp2p.set_peer_password('$Replp2p::PEER', 'secret')");
my $hba = $g->node('a')->data_dir . '/pg_hba.conf';
unlink $hba;
append_to_file($hba, "local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n");
$g->node('a')->reload;
b_restart_after('chmod', '-R', 'g+rwX', $b->data_dir, $password_file);
$g->sql($_, sprintf('INSERT INTO t VALUES (%d)', -ord)) foreach $g->names;
$g->sync;
is($g->sql($_, 'SELECT count(*) FROM t'), 4, "$_ has all rows after the group has got write access") foreach $g->names;

done_testing();
