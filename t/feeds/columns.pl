# Keys and columns that are unusual reach a partner: by the first comparison, by later rounds, and by a comparison
# that finds other rows. The two servers have different settings for the text of values.
#
# Each case is a table with the key k and the column v. t/crossing/features.pl has the features of whole tables.
use strict;
use warnings;
use List::Util qw(pairkeys);
use PostgreSQL::Test::Utils qw(slurp_file);
use Test::More;
use Replp2p;
use Replp2p::Feeds;

# A comparison continues from a key after 10,000 rows.
my $MANY = 10_100;

# In SQL, i is the number of a row.
#
#   columns    of the table, beside v; `there` if those of the receiver differ
#   k, v       the values. v is text unless `type` says otherwise
#   rows       how many; 6 by default
#   respelt    another value that equals k
#   sql        further commands for the table {t}; `sql_there` for the receiver only
#   icu        the case needs a server with ICU
my @CASES = (
	identity => { columns => 'k int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY', k => 'i' },
	generated_here => { columns => 'k int PRIMARY KEY, g int GENERATED ALWAYS AS (k * 2) STORED', there => 'k int PRIMARY KEY, g int', k => 'i' },
	numeric => { columns => 'k numeric PRIMARY KEY', k => 'i', respelt => 'k * 1.00' },
	float => { columns => 'k float8 PRIMARY KEY', k => q{CASE i WHEN 1 THEN 'NaN' WHEN 2 THEN '-Infinity' ELSE i / 7::float8 END},
		type => 'float4', v => 'i / 3.0' },
	citext => { columns => 'k citext PRIMARY KEY', k => q{'key' || i}, respelt => 'upper(k)' },
	collation => { columns => 'k text COLLATE blind PRIMARY KEY', k => q{'äb' || i}, respelt => 'upper(k)', icu => 1 },
	other_collation => { columns => 'k text COLLATE "und-x-icu" PRIMARY KEY', there => 'k varchar COLLATE "C" PRIMARY KEY',
		k => q{chr(65 + i % 2 * 32) || i}, rows => $MANY, icu => 1 },
	padded => { columns => 'k char(8) PRIMARY KEY', k => 'i', type => 'bit varying', v => 'i::bit(9)' },
	empty_text => { columns => 'k text PRIMARY KEY', k => q{repeat(E'\n"\\\\', i - 1)}, v => q{nullif(repeat(' ', i % 3), ' ')} },
	long_key => { columns => 'k text PRIMARY KEY', k => q{repeat('key', 5000) || i} },
	times => { columns => 'k timestamptz PRIMARY KEY', k => q{'2020-02-03 04:05:06.7+00'::timestamptz + i * interval '25 h'},
		type => 'interval', v => q{i * interval '-1 month 2 days -3 s'} },
	interval => { columns => 'k interval PRIMARY KEY', k => q{i * interval '1 day'}, respelt => q{extract(epoch FROM k) * interval '1 s'},
		type => 'date', v => q{date '0044-03-05 BC' + i} },
	bytes => { columns => 'k bytea PRIMARY KEY', k => 'int4send(i)', type => 'money', v => 'i * 1000.01' },
	array => { columns => 'k int[] PRIMARY KEY', k => q{format('[0:1]={%s,NULL}', i)::int[]}, type => 'point', v => 'point(i, 0.1)' },
	enum => { columns => 'e mood DEFAULT $$high$$, r int4range DEFAULT $$[1,5)$$, k pair, PRIMARY KEY (e, r, k)', k => q{ROW(i, NULL)::pair},
		rows => $MANY },
	jsonb => { columns => 'k jsonb PRIMARY KEY', k => q{jsonb_build_object('n', i)}, type => 'json', v => q{format('{"a":  %s, "a": 0}', i)::json} },
	domain => { columns => 'k positive PRIMARY KEY', k => 'i', type => 'positive[]', v => 'ARRAY[i]' },
	names => { columns => 'k int PRIMARY KEY, "Odd ""name""" regclass DEFAULT $$marker$$', k => 'i', type => 'xml', v => q{xmlelement(name a, i)} },
	descending => { columns => 'k int NOT NULL, half int NOT NULL DEFAULT 0', k => 'i', rows => $MANY,
		sql => 'CREATE UNIQUE INDEX {t}_key ON {t} (half, k DESC) INCLUDE (v); ALTER TABLE {t} REPLICA IDENTITY USING INDEX {t}_key' },
	whole_identity => { columns => 'k int PRIMARY KEY', k => 'i', sql => 'ALTER TABLE {t} REPLICA IDENTITY FULL' },
	large => { columns => 'k int PRIMARY KEY', k => 'i', v => q{repeat(md5(i::text), CASE WHEN i IN (3, 4) THEN 600000 ELSE 100 END)} },
	triggers => { columns => 'k int PRIMARY KEY', k => 'i',
		sql_there => 'CREATE TRIGGER refuse BEFORE INSERT OR UPDATE OR DELETE ON {t} FOR EACH ROW EXECUTE FUNCTION refuse()' },
);
my %CASES = @CASES;
chomp(my $headers = qx{$ENV{PG_CONFIG} --includedir-server});
my $has_icu = slurp_file("$headers/pg_config.h") =~ /^#define USE_ICU 1/m;
my @names = grep { $_ eq ($ENV{CASE} // $_) && ($has_icu || !$CASES{$_}{icu}) } pairkeys @CASES;

my $COMMON = <<'SQL';
CREATE EXTENSION citext;
CREATE TYPE mood AS ENUM ('low', 'high');
CREATE TYPE pair AS (n int, word text);
CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''fired''; END';
CREATE TABLE marker (n int PRIMARY KEY);
SQL
$COMMON .= "CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);\n" if $has_icu;

my $hq = feed_group(['hq'], $COMMON . for_all(sub { definition(@_) . insert(@_, 1, $_[1]{rows} // 6) }),
	conf => "DateStyle = 'SQL, DMY'\nIntervalStyle = sql_standard\nextra_float_digits = -3\nTimeZone = 'Asia/Kolkata'\n");
my $shop = feed_group(['shop'], $COMMON . for_all(sub { definition(@_, 'there') }),
	conf => "DateStyle = 'SQL, MDY'\nbytea_output = escape\narray_nulls = off\nxmloption = document\n");

partners($hq, 'shop', $shop, 'hq');
feeds_define($hq, 'send', 'shop');
feeds_define($shop, 'receive', 'hq');
all_equal('the first comparison');

first_sql($hq, for_all(sub { changes(@_, 1) }));
all_equal('a round');

first_sql($hq, q{SELECT replp2p.stop_table('shop', relation) FROM replp2p.feeds});
first_sql($hq, for_all(sub { changes(@_, 2) }));
feeds_define($hq, 'send', 'shop');
all_equal('a comparison with other rows');
done_testing();

sub for_all { my ($sql) = @_; return join '', map { $sql->("t_$_", $CASES{$_}) } @names }

sub definition
{
	my ($t, $case, $is_there) = @_;
	my @sql = ($case->{sql} // (), $is_there && $case->{sql_there} || ());

	return sprintf("CREATE TABLE $t (%s, v %s);\n", $is_there && $case->{there} || $case->{columns}, $case->{type} // 'text')
	  . join '', map { "$_;\n" =~ s/\{t\}/$t/gr } @sql;
}

sub insert
{
	my ($t, $case, $first, $last) = @_;

	return sprintf("INSERT INTO $t (k, v) OVERRIDING SYSTEM VALUE SELECT %s, %s FROM generate_series($first, $last) i;\n",
		$case->{k}, $case->{v} // 'i');
}

# Return SQL that deletes, updates and inserts rows, and spells keys differently.
sub changes
{
	my ($t, $case, $step) = @_;
	my $row = sub { "ctid = (SELECT ctid FROM $t ORDER BY k OFFSET $_[0] LIMIT 1)" };

	return "DELETE FROM $t WHERE " . $row->(0) . ";\n"
	  . "UPDATE $t SET v = (SELECT v FROM $t WHERE " . $row->(2) . ') WHERE ' . $row->(0) . ";\n"
	  . ($case->{rows} ? insert($t, $case, $MANY + $step, $MANY + $step) : insert($t, $case, 6 + $step, 6 + $step))
	  . ($case->{respelt} ? "UPDATE $t SET k = $case->{respelt};\n" : '');
}

sub feeds_define
{
	my ($g, $verb, $partner) = @_;

	first_sql($g, "SELECT replp2p.${verb}_table('$partner', 'marker');\n"
		  . for_all(sub { "SELECT replp2p.${verb}_table('$partner', '$_[0]');\n" }));
}

sub digests
{
	my ($g) = @_;
	my $settings = join '', map { "SET $_;\n" } 'DateStyle = ISO', 'IntervalStyle = postgres', 'extra_float_digits = 1', 'TimeZone = UTC',
	  'bytea_output = hex';

	return { map { split /\|/ } split /\n/,
		first_sql($g, $settings . for_all(sub { "SELECT '$_[0]', count(*) || ' ' || sum(hashtextextended(t::text, 0)) FROM $_[0] t;\n" })) };
}

sub all_equal
{
	my ($what) = @_;
	my $marker = first_sql($hq, 'INSERT INTO marker SELECT count(*) FROM marker RETURNING n');

	ok($shop->eventually('shop', "SELECT EXISTS (SELECT FROM marker WHERE n = $marker) AND bool_and(state = 'current')"
		  . ' AND NOT EXISTS (TABLE replp2p.waiting_rows) FROM replp2p.feeds'), "$what ends")
	  or diag(first_sql($shop, q{SELECT DISTINCT state, error_message FROM replp2p.feeds; TABLE replp2p.waiting_rows LIMIT 5}));
	my ($sent, $received) = map { digests($_) } $hq, $shop;

	is(join(' ', grep { $sent->{$_} ne ($received->{$_} // '') } sort keys %$sent), '', "no table differs after $what");
}
