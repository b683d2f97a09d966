# Replp2p::Upgrade: what the tests of "make mixed" share.
package Replp2p::Upgrade;

use strict;
use warnings;

use Exporter 'import';
use Cwd qw(getcwd);
use File::Basename qw(dirname);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(mediawiki_schema pg_upgrade);

# Return the SQL with which MediaWiki creates its tables, from Debian's package.
sub mediawiki_schema
{
	$ENV{RP_APPS} or BAIL_OUT('RP_APPS is not set: use "make mixed"');
	my $folder = "$ENV{RP_APPS}/usr/share/mediawiki/maintenance/postgres";

	# the second file begins a transaction
	return slurp_file("$folder/tables-generated.sql") . slurp_file("$folder/tables.sql") . "COMMIT;\n";
}

# Replace a node's cluster, which has data checksums, by the result of pg_upgrade. It gets another port.
sub pg_upgrade
{
	my ($g, $name, $old, $new) = @_;
	my $node = $g->node($name);
	my $lists_plugins = `$new/postgres --describe-config` =~ /^output_plugin_libraries\t/m;
	my $upgraded = Replp2p->cluster("${name}_upgraded", install_path => dirname($new), initdb => ['--data-checksums'],
		no_extension => 1, conf => $lists_plugins ? "output_plugin_libraries = 'pgoutput, replp2p'\n" : '');
	my $folder = getcwd;

	# Some minor versions of PostgreSQL set this option, and earlier releases of a newer major refuse it.
	$g->sql($name, q{UPDATE pg_attribute SET attoptions = (SELECT array_agg(o) FROM unnest(attoptions) o WHERE o !~ '^pg_attver=')
		WHERE attoptions::text ~ 'pg_attver='});
	$_->stop foreach $node, $upgraded;
	chdir $PostgreSQL::Test::Utils::tmp_check or die $!;
	system_or_bail("$new/pg_upgrade", '--no-sync', '--link', '-d', $node->data_dir, '-D', $upgraded->data_dir, '-b', $old, '-B', $new,
		'-s', $node->host, '-p', $node->port, '-P', $upgraded->port);
	chdir $folder or die $!;
	$upgraded->start;
	$g->{nodes}{$name} = $upgraded;
}

1;
