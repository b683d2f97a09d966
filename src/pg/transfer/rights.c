/*
 * rights.c
 *	  Lists the owners and privileges of the objects that pg_dump does not create by name.
 *
 * These are extensions and their members, what the server creates with a table or range type, its
 * languages, and information_schema. pg_dump shows no owner of these, and at most some privileges.
 *
 * A joining node runs the same query, and pairs the objects of both results (join/rights.c).
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "query/acl.h"

#include "transfer/rights.h"

/* clang-format off */
const char *const rp_rights_sql =
	RP_WITH_OWNED_OBJECTS ","
	/* an object has the first origin that fits */
	" origins (turn, classid, objid, origin, version) AS ("
	"  SELECT 1, 'pg_type'::regclass::oid, reltype, 'row type', '' FROM pg_class"
	"   WHERE relkind <> 'c'"
	"  UNION ALL SELECT 2, classid, objid, 'part', '' FROM pg_depend"
	"   WHERE deptype = 'i' AND classid IN ('pg_type'::regclass, 'pg_proc'::regclass)"
	"  UNION ALL SELECT 3, classid, objid, 'extension ' || extname, extversion FROM pg_extension e"
	"   JOIN pg_depend ON (refclassid, refobjid, deptype) = (e.tableoid, e.oid, 'e')"
	"  UNION ALL SELECT 4, tableoid, oid, 'extension', '' FROM pg_extension"
	"   WHERE extname <> 'replp2p'"
	"  UNION ALL SELECT 4, tableoid, oid, 'server', '' FROM pg_language WHERE oid < 16384"
	"  UNION ALL SELECT 4, tableoid, oid, 'server', '' FROM pg_namespace"
	"   WHERE nspname = 'information_schema'"
	"  UNION ALL SELECT 4, classid, objid, 'server', '' FROM pg_depend"
	"   WHERE objid < 16384 AND refobjid = to_regnamespace('information_schema')),"
	" omitted AS (SELECT oid FROM pg_namespace WHERE nspname ^@ 'pg_temp_' OR nspname = 'replp2p'),"
	/* the server must not describe a temporary object, which can be dropped meanwhile */
	" listed AS MATERIALIZED (SELECT * FROM objects JOIN (SELECT DISTINCT ON (classid, objid) *"
	"   FROM origins ORDER BY classid, objid, turn) o USING (classid, objid)"
	"  WHERE origin <> 'extension replp2p'"
	"  AND NOT EXISTS (SELECT FROM pg_type t WHERE (t.tableoid, t.oid) = (classid, objid)"
	"   AND typnamespace = ANY (ARRAY(TABLE omitted)))"
	"  AND NOT EXISTS (SELECT FROM pg_proc f WHERE (f.tableoid, f.oid) = (classid, objid)"
	"   AND pronamespace = ANY (ARRAY(TABLE omitted))))"
	/* unlike the identity, the address does not depend on the keywords of a server's version */
	" SELECT concat_ws(' ', type, object_names, nullif(object_args, '{}')) AS object, origin, version,"
	"  CASE owner WHEN " CppAsString2(BOOTSTRAP_SUPERUSERID) " THEN 'pg_first'"
	"   ELSE rolname::text END AS owner_name, rolsuper::text,"
	"  " RP_ACL_TEXT("acl") " AS acl, " RP_ACL_TEXT("initprivs") " AS initial,"
	"  classid, objid, l.objsubid"
	" FROM listed l JOIN pg_roles r ON r.oid = owner"
	" LEFT JOIN pg_init_privs p ON (classoid, objoid, p.objsubid, privtype)"
	"  = (classid, objid, l.objsubid, 'e'),"
	" pg_identify_object_as_address(classid, objid, l.objsubid)";
/* clang-format on */
