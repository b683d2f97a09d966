# A client that asks for debug messages does not get the plans of our own statements, with their parameters.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group(['a'], schema => 'CREATE ROLE mallory LOGIN');
my $said = $g->sql_as('mallory', 'a', 'SET client_min_messages = log; SET debug_print_plan = on; SELECT replp2p.next_id(); SHOW client_min_messages');

is(scalar(() = $said =~ /:commandType 1\b/g), 1, 'the client gets the plan of its own query only');
like($said, qr/^\d+\nlog$/m, 'and keeps its setting');
done_testing();
