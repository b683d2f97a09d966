# A partner that sends crafted messages reads only what is sent to it, and writes only what is received from it.
#
# The test is the partner "evil". It calls replp2p.feed() with the messages of src/core/p2p_feed.h. Each value that it
# must not see contains the word "secret", and the last test looks for that word in all replies.
use strict;
use warnings;

use List::Util qw(pairs);
use Replp2p;
use Replp2p::Feeds;
use Replp2p::Psql;
use Test::More;

use constant { REQUEST => 1, ANSWER => 2, OFFER => 3, REFUSAL => 4 };
use constant { CHECK => 1, LIST => 2, COPY => 3, SUM => 4 };
use constant { NOT_SENT => 0, DESCRIBED => 1, ROWS => 2 };
use constant { MIN_BUDGET => 16 * 1024, MAX_BUDGET => 8 * 1024 * 1024 };

my $g = feed_group(['a'], <<'SQL');
CREATE TABLE price (id text, shop int, cents int, cost text, PRIMARY KEY (id, shop));
INSERT INTO price VALUES ('a', 7, 1, 'secret'), ('secret-b', 8, 2, 'secret'), ('secret-c', 8, 3, 'secret'), ('z', 7, 4, 'secret');
CREATE TABLE wage (id text PRIMARY KEY);
INSERT INTO wage VALUES ('secret');
CREATE TABLE manual (id int PRIMARY KEY, body text);
INSERT INTO manual SELECT i, repeat('x', 100000) FROM generate_series(1, 50) i;
CREATE TABLE sale (id text PRIMARY KEY, shop int, cents int CHECK (cents > 0), code text UNIQUE, note text DEFAULT 'secret');
INSERT INTO sale VALUES ('theirs', 8, 1, 'taken'), ('secret', 9, 1, 'secret');
CREATE FUNCTION tell() RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
	RAISE WARNING 'secret';
	RAISE 'secret' USING ERRCODE = 'object_not_in_prerequisite_state', DETAIL = 'secret';
END $$;
ALTER TABLE sale ADD CHECK (CASE WHEN cents = 666 THEN tell() END);
CREATE ROLE evil LOGIN;
CREATE ROLE other LOGIN;
CREATE ROLE stranger LOGIN;
SQL
$g->ddl(<<'SQL');
SELECT replp2p.add_partner('evil', role => 'evil'), replp2p.add_partner('other', role => 'other');
SELECT replp2p.send_table('evil', 'price', '{"shop": 7}', '{id, shop, cents}'), replp2p.send_table('evil', 'manual');
SELECT replp2p.send_table('other', 'price'), replp2p.send_table('other', 'wage');
SELECT replp2p.receive_table('evil', 'sale', '{"shop": 7}'), replp2p.receive_table('other', 'sale', '{"shop": 8}', replace => true);
SQL

sub login { return Replp2p::Psql->new('psql', '-d', $g->node('a')->connstr('postgres') . " user=$_[0]") }

our $session = login('evil');
our $seen = '';    # all that the partner has got

#
# The format.
#

sub varint { return $_[0] < 128 ? chr $_[0] : chr(128 | $_[0] & 127) . varint($_[0] >> 7) }
sub block { return join '', map { varint(length($_ // '')) . ($_ // '') } @_ }
sub tuple { return join '', map { defined ? varint(1 + length) . $_ : "\0" } @_ }

sub take { return substr(${ $_[0] }, 0, $_[1], '') }
sub take_varint { my $byte = ord take($_[0], 1); return $byte < 128 ? $byte : $byte - 128 + 128 * take_varint($_[0]) }
sub take_block { return take($_[0], take_varint($_[0])) }
sub take_tuple { my ($bytes, @values) = @_; push @values, take(\$bytes, (take_varint(\$bytes) || 1) - 1) while length $bytes; return join ',', @values }

# Decode fields, each with its size, or with 0 for a block.
sub take_fields
{
	my ($bytes, @fields) = @_;
	return { map { $_->key => $_->value == 0 ? take_block($bytes) : $_->value == 1 ? ord take($bytes, 1) : take($bytes, $_->value) } pairs @fields };
}

sub take_part
{
	my $part = take_fields($_[0], schema => 0, table => 0, outcome => 1, digest => 16, columns => 0, compares => 1, entries => 0, step => 1);

	take_varint($_[0]);
	return { %$part, %{ take_fields($_[0], listed => 0, cursor => 0, is_last => 1) } };
}

sub take_ask { return take_fields($_[0], schema => 0, table => 0, digest => 16, ignored => 0, waiting => 0, step => 1, piece => 0) }

sub ask
{
	my ($table, %ask) = @_;
	return block($ask{schema} // 'public', $table) . ($ask{digest} // "\0" x 16) . block(@ask{qw(ignored waiting)}) . chr($ask{step} // 0) . block($ask{piece});
}

sub part
{
	my ($table, %part) = @_;
	return block($part{schema} // 'public', $table) . chr($part{outcome} // ROWS) . 'd' x 16 . block($part{columns}) . "\0"
	  . block($part{entries}) . chr($part{step} // 0) . varint($part{checked} // 0) . block(@part{qw(listed cursor)}) . chr($part{is_last} // 0);
}

sub request { return pack('CCCV', 1, REQUEST, 0, $_[2] // MAX_BUDGET) . block($_[1], $_[0]) }
sub answer { return pack('CCCCCV', 1, ANSWER, 1, 0, 0, MAX_BUDGET) . block('position', join '', @_) }
sub offer { return pack('CC', 1, OFFER) }
sub row { return "\1\0" . block(tuple($_[0]), tuple(@_)) }
sub no_row { return "\0\0" . block(tuple(@_), '') }
sub columns { my $keys = shift; return join '', map { block($_) . chr($keys-- > 0 ? 1 : 0) . "\0" } @_ }

sub sum_ask { return varint(2**32) . "\0" x 16 . varint($_[0]) . block('') }

sub statement { return 'CALL replp2p.feed(' . (defined $_[0] ? q{'\x} . unpack('H*', $_[0]) . q{'} : 'NULL') . ')' }

# Send a message, and return the decoded reply. `text` is that of a refusal, or empty.
sub call
{
	my $hex = $session->run(statement($_[0])) // die $session->messages;
	my $bytes = pack('H*', substr($hex, 2));
	my $kind = ord substr($bytes, 1, 1);

	$seen .= $bytes . $session->messages;
	return take_fields(\$bytes, head => 2, reason => 1, text => 0) if $kind == REFUSAL;
	my $reply = take_fields(\$bytes, head => $kind == ANSWER ? 9 : 7, position => 0, tables => 0);
	push @{ $reply->{of} }, ($kind == ANSWER ? \&take_part : \&take_ask)->(\$reply->{tables}) while length $reply->{tables};
	return { %$reply, text => '' };
}

# Return the entries of a part as text: a row, or "no" and a key.
sub entries
{
	my ($bytes, @entries) = ($_[0]{entries});

	while (length $bytes)
	{
		my $entry = take_fields(\$bytes, has_row => 1, is_unsettled => 1, key => 0, row => 0);
		push @entries, $entry->{has_row} ? take_tuple($entry->{row}) : 'no ' . take_tuple($entry->{key});
	}
	return join '; ', @entries;
}

#
# The partner reads.
#

my $first = call(request(ask('price') . ask('manual')));
my %price = (digest => $first->{of}[0]{digest}, ignored => "\0" x 3);
my %manual = (digest => $first->{of}[1]{digest}, ignored => "\0" x 2);

sub price { return call(request(ask('price', %price, @_), $first->{position}))->{of}[0] }

# The session's own statistics tell how many rows and pages a scan has visited.
sub visits
{
	my $count = q{SELECT sum(pg_stat_get_xact_tuples_returned(r) + pg_stat_get_xact_tuples_fetched(r) + pg_stat_get_xact_blocks_fetched(r))
		FROM unnest('{price, price_pkey}'::regclass[]) r};

	$session->run('BEGIN');
	my $before = $session->run($count);
	price(@_);
	my $visits = $session->run($count) - $before;
	$session->run('COMMIT');
	return $visits;
}

subtest 'A partner reads nothing beyond its filter and its columns' => sub {
	is($first->{of}[0]{columns}, block('id') . "\1\0" . block('shop') . "\1\1" . block('cents') . "\0\0", 'only its columns are described');
	is(entries(price(step => COPY)), 'a,7,1; z,7,4', 'a piece has only its rows');
	is(price(step => LIST)->{listed}, block(tuple('a', 7), tuple('z', 7)), 'and only its keys');
	like(call(request(ask('price', %price, ignored => "\0" x 4)))->{text}, qr/malformed/, 'it cannot ask for another column');
	is(entries(price(step => COPY, ignored => "\1\1\0")), ',,1; ,,4', 'nor ignore the filter with its column');

	my $sum = price(step => LIST, piece => sum_ask(2**62));
	$g->sql('a', q{UPDATE price SET cost = 'another secret', cents = cents + (shop <> 7)::int});
	$first->{position} = call(request(''))->{position};
	is_deeply([ @{ price(step => LIST, piece => sum_ask(9)) }{qw(step listed)} ], [ SUM, $sum->{listed} ], 'a sum tells nothing about other rows or columns');
	$g->sql('a', q{UPDATE price SET cents = cents - 1 WHERE shop <> 7});

	my $foreign = do { local ($session, $seen) = login('other'); call(request(ask('wage') . ask('price')))->{of} };
	is(call(request(ask('wage', digest => $foreign->[0]{digest}, ignored => "\0", step => COPY)))->{of}[0]{outcome}, NOT_SENT, 'nor read the table of another partner');
	is(price(digest => $foreign->[1]{digest}, ignored => "\0" x 4, step => COPY)->{outcome}, DESCRIBED, 'nor its rows');
	is(call(request(ask($_->key, schema => $_->value, step => COPY)))->{of}[0]{outcome}, NOT_SENT, 'nor table ' . $_->key)
	  foreach pairs(sale => 'public', pg_authid => 'pg_catalog', positions => 'replp2p_feeds', local_node => 'replp2p');

	$g->sql('a', q{INSERT INTO price VALUES ('guess', 8, 5, 'secret')});
	my @keys = (tuple('guess', 8), tuple('wrong', 8));
	is(entries(price(waiting => block(@keys, tuple('a', 7)))), 'no guess,8; no wrong,8; a,7,1', 'a waiting key does not tell whether it has a row');
	is(entries(price(step => CHECK, piece => join '', map { block($_) . pack('Q', 0) } @keys)), '', 'nor does the hash of no row');
	is(entries(price(step => CHECK, piece => join '', map { block($_) . pack('Q', 1) } @keys)), 'no guess,8; no wrong,8', 'nor another hash');
	is(visits(waiting => block($keys[0])), visits(waiting => block($keys[1])), 'nor do the statistics');

	$g->sql('a', q{INSERT INTO price SELECT 'y' || i, 7, 1 FROM generate_series(1000, 2000) i});
	my $order = substr(call(request(ask('price', %price, step => LIST), undef, MIN_BUDGET))->{of}[0]{cursor}, 1, 16);
	$g->sql('a', q{DELETE FROM price WHERE id LIKE 'y%'});
	$first->{position} = call(request(''))->{position};
	my @cursors = map { "\0" . $order . tuple($_, 8) } 'secret-a', 'secret-d';
	is(entries(price(step => COPY, piece => $_)), 'z,7,4', 'a cursor outside of the filter leads to its next row') foreach @cursors;
	is(visits(step => COPY, piece => $cursors[0]), visits(step => COPY, piece => $cursors[1]), 'and the statistics do not count the keys on the way');

	$g->sql('a', <<~'SQL');
		UPDATE price SET shop = 8, id = 'secret-moved' WHERE id = 'a';
		UPDATE price SET shop = 7, id = 'b' WHERE id = 'secret-b';
		DELETE FROM price WHERE id = 'secret-c';
		INSERT INTO wage VALUES ('secret 2');
		SQL
	is(entries(price()), 'no a,7; b,7,2', 'changes show only the keys inside the filter');
	my $oldest = substr($first->{position}, 0, 20) . "\0";
	like(entries(call(request(ask('price', %price), $oldest))->{of}[0]), qr/no y1000,7.*b,7,2/, 'also from the start of the log');
};

subtest 'A reply stays within its budget' => sub {
	my $many = call(request(ask('manual', %manual, waiting => block(map { tuple(1) } 1 .. 20000), step => COPY) x 100));

	cmp_ok(length $many->{of}[0]{entries}, '<', MAX_BUDGET, 'although the partner asks for a large row again and again');
	is(scalar(grep { $_->{outcome} == ROWS } @{ $many->{of} }), 1, 'or for its table');
	like(call(request(ask('price') x 10001))->{text}, qr/malformed/, 'the tables of a request are limited');
	like(call(request(ask('price'), undef, MAX_BUDGET + 1))->{text}, qr/malformed/, 'and so is its budget');
};

#
# The partner writes.
#

my @SALE = qw(id shop cents code);
my $THEIRS = '(secret,9,1,secret,secret) (theirs,8,1,taken,secret)';

sub deliver { call(offer()); return call(answer(@_)) }
sub describe { return deliver(part('sale', outcome => DESCRIBED, columns => columns(@_))) }
sub sell { return deliver(part('sale', entries => join '', @_)) }
sub sales { return $g->sql('a', rows_query("(SELECT * FROM sale WHERE $_[0])")) }
sub waiting { return $g->sql('a', q{SELECT string_agg(concat(key ->> 'id', ' ', reason), ', ' ORDER BY key) FROM replp2p.waiting_rows}) }
sub everything { return join ' ', map { $g->digest('a', $_) } qw(price wage sale), map { "replp2p_feeds.$_" } qw(positions tables waiting) }

subtest 'A partner writes nothing beyond its filter' => sub {
	ok($g->wait_until(sub { describe(1, @SALE)->{text} eq '' }), 'it describes its table');
	is(sell(row('a', 7, 1, 'a'), row('b', 7, 1, 'b'), row('c', 8, 1, 'c'), row('d', undef, 1, 'd'))->{text}, '', 'and sends rows');
	sell(row('b', 8, 1, 'b'), row('theirs', 7, 2, 'x'), row('e', 7, 1, 'taken'));
	is(waiting(), 'b filter, c filter, d filter, e duplicate, theirs duplicate', 'those that reach beyond the filter wait');
	sell(row('theirs', 8, 2, 'x'));
	sell(no_row('theirs'));
	sell("\1\0" . block(tuple('a'), tuple('theirs', 7, 3, 'y')), "\1\0" . block(tuple('theirs'), tuple('a', 7, 3, 'a')));
	describe(2, qw(id shop cents));
	sell(no_row('theirs', 8), no_row('theirs', 7), "\1\0" . block(tuple('theirs', 8), tuple('theirs', 8, 4)));
	describe(1, qw(id cents));
	sell(row('theirs', 5), no_row('theirs'), row('f', 5));
	is(sales('shop IS DISTINCT FROM 7'), $THEIRS, 'the rows of others stay, whichever key and columns it describes');
	is(sales('shop = 7'), '(a,7,3,a,secret) (f,7,5,,secret)', 'and its own are written');

	my $before = join ' ', map { $g->digest('a', $_) } qw(price wage pg_authid);
	deliver(map { (part($_->key, schema => $_->value, outcome => DESCRIBED, columns => columns(1, 'id')), part($_->key, schema => $_->value, entries => row('x'))) }
		  pairs(price => 'public', wage => 'public', pg_authid => 'pg_catalog', positions => 'replp2p_feeds'));
	is(join(' ', map { $g->digest('a', $_) } qw(price wage pg_authid)), $before, 'it writes no other table');
	is($g->sql('a', 'SELECT count(*) FROM replp2p_feeds.tables'), 0, 'and leaves no state for one');
};

subtest 'Bad input changes nothing' => sub {
	describe(1, @SALE);
	sell(row('a', 7, 9, 'a'));
	my $before = everything();
	my $good = row('new', 7, 1, 'new') . no_row('a');
	my @bad = (
		'a key that is null' => [ qr/malformed/, part('sale', entries => $good . row(undef, 7, 1, 'x')) ],
		'too few values after one that does not fit' => [ qr/malformed/, part('sale', entries => $good . row('x', 7, 'x')) ],
		'a zero byte' => [ qr/error 22021/, part('sale', entries => $good . row("x\0y", 7, 1, 'x')) ],
		'invalid UTF-8' => [ qr/error 22021/, part('sale', entries => $good . row('x', 7, 1, "\xff")) ],
		'too few values' => [ qr/malformed/, part('sale', entries => $good . row('x', 7)) ],
		'half an entry' => [ qr/malformed/, part('sale', entries => $good . "\1\0\x7f") ],
		'half a second part' => [ qr/malformed/, part('sale', entries => $good) . block('public') ],
		'a step that was not asked for' => [ qr/malformed/, part('sale', entries => $good, step => COPY) ],
		'more checked keys than were sent' => [ qr/malformed/, part('sale', entries => $good, step => CHECK, checked => 2**62) ],
		'too many entries' => [ qr/malformed/, part('sale', entries => $good . no_row('x') x 200000) ],
		'no key' => [ qr/malformed/, part('sale', outcome => DESCRIBED, columns => columns(0, @SALE)) ],
		'a column twice' => [ qr/malformed/, part('sale', outcome => DESCRIBED, columns => columns(1, @SALE, 'shop')) ],
		'a name that is no UTF-8' => [ qr/error 22021/, part('sale', outcome => DESCRIBED, columns => columns(1, 'ctid', "\xff")) ],
		'a sum that was not asked for' => [ qr/malformed/, part('sale', entries => $good, step => SUM, checked => 2**62) ],
		'too many columns' => [ qr/malformed/, part('sale', outcome => DESCRIBED, columns => columns(1, @SALE, 1 .. 1600)) ]);

	like(deliver($_->value->[1])->{text}, $_->value->[0], $_->key) foreach pairs @bad;
	my $whole = answer(part('sale', entries => $good));
	is(scalar(grep { call(substr($whole, 0, $_))->{text} !~ /malformed/ } 0 .. length($whole) - 1), 0, 'each beginning of a message');
	like(call("$whole ")->{text}, qr/malformed/, 'a byte after it');
	like(call(undef)->{text}, qr/malformed/, 'no message');
	like(call("\2" . substr($whole, 1))->{text}, qr/no common version/, 'another version');
	{
		local $session = login('evil');
		call($whole);
	}
	is(everything(), $before, 'none of these has changed anything, nor has an answer without a request');

	call(pack('CCC', 1, REFUSAL, 1) . block("one\nPANIC: \xff\0two"));
	like($g->sql('a', q{SELECT error_message FROM replp2p.feeds WHERE partner = 'evil' AND direction = 'receive'}), qr/one\?PANIC: /, 'its texts are made printable');
	call(offer());
	call($whole);
	is(sales('shop = 7'), '(f,7,5,,secret) (new,7,1,new,secret)', 'the whole message is written');

	is(sell(row('x', 7, 0, 'x'), row('y', 7, 666, 'y'), row('z', 7, 'z', 'z'))->{text}, '', 'rows that do not fit tell the partner nothing');
	like(waiting(), qr/x unfit: .*23514.*, y unfit: .*55000.*, z unfit: .*22P02/, 'and wait');
	sell(map { no_row($_) } qw(x y z));

	foreach my $key ('ctid', 'code')
	{
		is(describe(1, $key, 'id')->{of}[0]{ignored}, "\2\2", "the key $key does not determine a row, so the table is declined");
		sell(row('x', 'x'), no_row('new'));
	}
	is(sales('shop = 7'), '(f,7,5,,secret) (new,7,1,new,secret)', 'and gets no rows');
	describe(1, @SALE);
};

subtest 'A partner cannot make the receiver use much memory or time' => sub {
	my sub peak_mb { return (PostgreSQL::Test::Utils::slurp_file("/proc/$_[0]/status") =~ /VmHWM:\s*(\d+)/)[0] / 1024 }

	is(sell("\0\1" . block(tuple('k' x 30000), ''))->{text}, '', 'a long key waits');
	$g->sql('a', <<~'SQL');
		INSERT INTO replp2p_feeds.waiting SELECT partner_id, schema_name, table_name, int4send(i), long, '{}', reason, since
		FROM replp2p_feeds.waiting, generate_series(1, 150) i, convert_to(repeat('x', 1000000), 'UTF8') long WHERE length(key) > 30000
		SQL
	$session = login('evil');
	my $pid = $session->run('SELECT pg_backend_pid()');
	my $before = peak_mb($pid);
	cmp_ok(length call(offer())->{of}[0]{waiting}, '>', 30000, 'and many longer ones');
	cmp_ok(peak_mb($pid) - $before, '<', 75, 'but a request reads only those that it has room for');

	describe(1, @SALE);
	is(deliver(part('sale', step => LIST, is_last => 1))->{of}[0]{step}, CHECK, 'if the sender has no sums, the receiver sends its keys');
	is(deliver(part('sale', step => CHECK, checked => $g->sql('a', 'SELECT count(*) FROM sale WHERE shop = 7')))->{of}[0]{step}, LIST,
		'the receiver asks for a list of keys');
	like(deliver(part('sale', step => LIST, listed => block(tuple('x')) x 10001))->{text}, qr/malformed/, 'which is limited');
};

subtest 'A role cannot pose as a partner' => sub {
	my $call = statement(request(ask('wage')));

	like($g->sql_as('stranger', 'a', $call), qr/42501: role "stranger" is not that of a partner/, 'another role is refused');
	like($g->sql_as('evil', 'a', $_), qr/42501/, "a partner cannot run $_")
	  foreach 'SET ROLE other', 'TABLE price', 'TABLE sale', 'TABLE replp2p_feeds.waiting', 'DELETE FROM replp2p_feeds.positions', 'TABLE replp2p.partners',
	  q{SELECT replp2p.send_table('evil', 'wage')}, q{SELECT replp2p.add_partner('other', role => 'evil')}, q{CALL replp2p.exchange('')};

	{
		local ($session, $seen) = login('postgres');
		$session->run('SET ROLE other');
		call(offer());
		$session->run('SET ROLE evil');
		call(answer(part('sale', outcome => DESCRIBED, columns => columns(1, @SALE))));
	}
	is($g->sql('a', 'SELECT count(*) FROM replp2p_feeds.positions'), 1, 'nor answer the request that another partner has got in its session');

	$g->ddl('DROP OWNED BY other; DROP ROLE other; CREATE ROLE other LOGIN');
	like($g->sql_as('other', 'a', $call), qr/is not that of a partner/, 'a later role of the same name is no partner');
};

unlike($seen =~ s/[^ -~]/./gr, qr/secret/, 'no reply and no message has had a private value');
is(sales('shop IS DISTINCT FROM 7'), $THEIRS, 'the rows of others are as they were');
undef $session;
$g->stop;
done_testing();
