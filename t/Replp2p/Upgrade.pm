# Replp2p::Upgrade: what the tests of "make mixed" share.
package Replp2p::Upgrade;

use strict;
use warnings;

use Exporter 'import';
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(mediawiki_schema);

# Return the SQL with which MediaWiki creates its tables, from Debian's package.
sub mediawiki_schema
{
	$ENV{RP_APPS} or BAIL_OUT('RP_APPS is not set: use "make mixed"');
	my $folder = "$ENV{RP_APPS}/usr/share/mediawiki/maintenance/postgres";

	# the second file begins a transaction
	return slurp_file("$folder/tables-generated.sql") . slurp_file("$folder/tables.sql") . "COMMIT;\n";
}

1;
