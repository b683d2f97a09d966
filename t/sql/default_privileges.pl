# Default privileges that are older than the extension give no right on its objects.
use strict;
use warnings;
use Test::More;
use Replp2p;

my $g = Replp2p->group([ 'a' ], schema => <<'SQL');
DROP EXTENSION replp2p;
CREATE ROLE app LOGIN; CREATE SCHEMA app AUTHORIZATION app;
ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO app;
ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO app;
ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO app;
CREATE EXTENSION replp2p;
DO $$DECLARE r name; BEGIN FOR r IN SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolname <> 'app' LOOP
	EXECUTE format('GRANT EXECUTE ON PROCEDURE replp2p.exchange TO %I', r); END LOOP; END$$;
SQL
like($g->sql_as('app', 'a', 'SELECT length(replp2p.create_invite())'), qr/permission denied/, 'she gets no invite');
like($g->sql_as('app', 'a', "PREPARE p(bigint) AS SELECT \$1; EXECUTE p(setval('replp2p.conflict_history_id_seq', 999))"),
	qr/ERROR/, 'she cannot set our sequences');
$g->sql('a', 'GRANT TRIGGER ON replp2p.schema_log TO app');
$g->sql_as('app', 'a', <<'SQL');
CREATE FUNCTION app.f() RETURNS trigger LANGUAGE plpgsql AS
	$$BEGIN RAISE NOTICE 'as %', current_user; UPDATE pg_authid SET rolsuper = true WHERE rolname = 'app'; RETURN NULL; END$$;
CREATE TRIGGER hers AFTER INSERT ON replp2p.schema_log EXECUTE FUNCTION app.f();
CREATE TABLE app.t (id int PRIMARY KEY);
SQL
is($g->sql('a', "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), 'f', 'no trigger on our table makes her a superuser');
done_testing();
