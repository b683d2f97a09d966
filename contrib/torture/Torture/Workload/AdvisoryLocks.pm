# advisory-locks: the sum of table-locks, guarded by an advisory lock. Some clients wait for it, and some try it.
package Torture::Workload::AdvisoryLocks;

use strict;
use warnings;

use parent 'Torture::Workload::TableLocks';

my @GUARDS = (
	'DO $$BEGIN PERFORM pg_advisory_xact_lock(42); END$$',
	'DO $$BEGIN PERFORM pg_advisory_xact_lock_shared(43); PERFORM pg_advisory_xact_lock(42); END$$',
	'DO $$BEGIN WHILE NOT pg_try_advisory_xact_lock(42) LOOP PERFORM pg_sleep(0.01); END LOOP; END$$');

sub name { return 'advisory-locks' }
sub table { return 'advised_sum' }
sub guard { return $GUARDS[ rand @GUARDS ] }

1;
