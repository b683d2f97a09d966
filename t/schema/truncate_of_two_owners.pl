# One TRUNCATE can empty the tables of several owners, also if a trigger fires for it on other nodes.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([qw(a b)], schema => <<'SQL');
CREATE ROLE ann; CREATE ROLE bob;
CREATE TABLE cache (id int PRIMARY KEY); ALTER TABLE cache OWNER TO ann;
CREATE TABLE staging (id int PRIMARY KEY); ALTER TABLE staging OWNER TO bob;
CREATE UNLOGGED TABLE log (entry text); GRANT INSERT ON log TO PUBLIC;
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
	AS $$BEGIN INSERT INTO public.log VALUES (concat_ws(' ', TG_OP, TG_TABLE_NAME, current_user)); RETURN NULL; END$$;
CREATE TRIGGER emptied AFTER TRUNCATE ON cache EXECUTE FUNCTION note(); ALTER TABLE cache ENABLE REPLICA TRIGGER emptied;
CREATE TRIGGER emptied AFTER TRUNCATE ON staging EXECUTE FUNCTION note(); ALTER TABLE staging ENABLE REPLICA TRIGGER emptied;
CREATE TRIGGER deleted AFTER DELETE ON cache FOR EACH ROW EXECUTE FUNCTION note(); ALTER TABLE cache ENABLE REPLICA TRIGGER deleted;
SQL

# Fill and truncate both tables. Return the number of rows that remain on b, and what its triggers have noted.
sub outcome
{
	$g->sql('b', 'TRUNCATE log');
	$g->ddl('INSERT INTO cache VALUES (1); INSERT INTO staging VALUES (1)');
	$g->ddl('TRUNCATE cache, staging');
	return $g->sql('b', q{SELECT (SELECT count(*) FROM (TABLE cache UNION TABLE staging) r), string_agg(entry, ', ' ORDER BY entry) FROM log});
}

is(outcome(), '0|TRUNCATE cache ann, TRUNCATE staging bob', 'each trigger fires as the owner of its table');
$g->ddl('ALTER TABLE staging ADD FOREIGN KEY (id) REFERENCES cache');
is(outcome(), '0|DELETE cache ann', 'with a foreign key between them, the rows are deleted');
done_testing();
