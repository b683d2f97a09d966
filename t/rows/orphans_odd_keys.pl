# fk_violations() depends neither on the name nor on the type of a referenced column.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a']);
foreach my $type (qw(int oidvector))
{
	$g->sql('a', "CREATE TABLE p_$type (i $type PRIMARY KEY); CREATE TABLE f_$type (g $type REFERENCES p_$type);"
		  . "INSERT INTO p_$type VALUES ('7'); SET session_replication_role = replica; INSERT INTO f_$type VALUES ('7'), ('8')");
	is($g->sql('a', "SELECT count(*) FROM replp2p.fk_violations('f_$type')"), 1, "$type: one of two rows is an orphan");
}
done_testing();
