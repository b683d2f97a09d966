# The dump of a sponsor has the same meaning whatever its configuration is, and an old pg_dump is refused.
use strict;
use warnings;
use File::Basename qw(dirname);
use File::Spec::Functions qw(rel2abs);
use PostgreSQL::Test::Utils;
use Test::More;
use Replp2p;

# An installation of our own, whose pg_dump can be replaced.
chomp(my $bin = qx{pg_config --bindir});
my $tree = rel2abs("$PostgreSQL::Test::Utils::tmp_check/tree");
system_or_bail('cp', '-a', $ENV{RP_ASSERT_TREE}, $tree);
$bin =~ s/^\Q$ENV{RP_ASSERT_TREE}\E/$tree/ or plan skip_all => 'the server is not in the tree of the tests';
rename("$bin/pg_dump", "$bin/real_pg_dump") or die $!;
append_to_file("$bin/pg_dump", "#!/bin/sh\n$bin/real_pg_dump \"\$@\" | grep -v '^.\\(un\\)\\?restrict '; exit 0\n");
chmod(0755, "$bin/pg_dump");

my $g = Replp2p->group(['a'], install_path => dirname($bin), schema => <<'SQL');
CREATE ROLE eve LOGIN; CREATE EXTENSION citext; CREATE FUNCTION secret() RETURNS citext RETURN 'Secret';
CREATE VIEW hidden AS SELECT NULLIF(secret(), 'secret');
CREATE TABLE users (id int PRIMARY KEY, name text); CREATE UNIQUE INDEX ON users (regexp_replace(name, '\s', '', 'g'));
CREATE POLICY p ON users TO eve USING (name <> 'a\' AND name <> '))); ALTER ROLE eve SUPERUSER; --');
SQL
$g->set('a', 'standard_conforming_strings', 'off') if Replp2p::major() < 19;
$g->set('a', 'quote_all_identifiers', 'on');

$g->add_cluster('b');
$g->sql('b', sprintf q{SELECT replp2p.join_group('b', '%s', '%s')}, $g->dsn_of('b'), $g->sql('a', 'SELECT replp2p.create_invite()'));
ok($g->eventually('b', q{SELECT last_error ~ 'pg_dump is older' FROM replp2p.stat_join}), 'an old pg_dump is refused');

rename("$bin/real_pg_dump", "$bin/pg_dump") or die $!;
$g->node('b')->restart;    # instead of waiting for the next attempt
$g->ready('b');
my $definitions = q{SET standard_conforming_strings = on; SET quote_all_identifiers = off; SELECT qual, indexdef FROM pg_policies, pg_indexes WHERE indexname ~ '^users_reg' AND policyname = 'p'};
is($g->sql('b', $definitions), $g->sql('a', $definitions), 'backslashes keep their meaning');
is($g->sql('b', q{SELECT rolsuper FROM pg_roles WHERE rolname = 'eve'}), 'f', 'and end no literal');
is($g->sql('b', 'TABLE hidden'), '', 'operators are found by their names');
done_testing();
