/*
 * undumped.c
 *	  Describes the parts of a schema that pg_dump omits, but on which rights depend.
 *
 * Of an extension's members, pg_dump shows only the privileges. It shows none of row types and of
 * information_schema. Commands for all these are replicated, so a new node needs their results.
 *
 * The statements describe a state, and not what has changed since CREATE EXTENSION. So they are the
 * same on all nodes, and join/differences.c can compare them. Other changes of members cannot be
 * told from what another version of the extension does. join/extensions.c only checks these.
 *
 * Called by dump.c.
 */
#include "postgres.h"

#include "rows/search_path.h"
#include "support/catalog.h"
#include "transfer/undumped.h"

/* The members of all other extensions, as the query "members". */
#define WITH_MEMBERS \
	"WITH members AS (SELECT classid, objid, extname, extversion FROM pg_extension e" \
	"  JOIN pg_depend ON (refclassid, refobjid, deptype) = (e.tableoid, e.oid, 'e')" \
	"  WHERE extname <> 'replp2p')"

/* pg_dump does this in the post-data section, but code of users runs as soon as there are rows. */
static const char row_security_sql[] =
	"SELECT format('ALTER TABLE %I.%I ENABLE ROW LEVEL SECURITY;', nspname, relname)"
	" FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
	" WHERE relrowsecurity AND nspname !~ '^pg_'"
	" AND nspname NOT IN ('information_schema', 'replp2p')";

static const char forced_sql[] =
	WITH_MEMBERS " SELECT format('ALTER TABLE %s FORCE ROW LEVEL SECURITY;', c.oid::regclass)"
				 " FROM members JOIN pg_class c ON (c.tableoid, c.oid) = (classid, objid)"
				 " WHERE relforcerowsecurity";

/* Initially, PUBLIC has at most the privilege "usual", and no other role but the owner has any. */
static const char privileges_sql[] =
	"WITH objects (name, acl, owner, usual) AS ("
	"  SELECT 'TYPE ' || t.oid::regtype, typacl, typowner, 'USAGE' FROM pg_type t"
	"   JOIN pg_class c ON c.oid = typrelid WHERE relkind <> 'c' AND relpersistence <> 't'"
	"   AND typacl IS NOT NULL AND relnamespace <> 'replp2p'::regnamespace"
	"  UNION ALL SELECT 'TABLE ' || oid::regclass, relacl, relowner, 'SELECT' FROM pg_class"
	"   WHERE relnamespace = to_regnamespace('information_schema') AND oid < 16384"
	"  UNION ALL SELECT 'FUNCTION ' || oid::regprocedure, proacl, proowner, 'EXECUTE' FROM pg_proc"
	"   WHERE pronamespace = to_regnamespace('information_schema') AND oid < 16384"
	"  UNION ALL SELECT 'SCHEMA ' || nspname, nspacl, nspowner, 'USAGE' FROM pg_namespace"
	"   WHERE nspname = 'information_schema')"
	" SELECT format('REVOKE %s ON %s FROM PUBLIC;', usual, name) FROM objects"
	"  WHERE NOT acl @> makeaclitem(0, owner, usual, false)"
	" UNION ALL SELECT format('SET SESSION AUTHORIZATION %s; GRANT %s ON %s TO %s%s;"
	" RESET SESSION AUTHORIZATION;', coalesce(nullif(grantor, owner)::regrole::text, 'DEFAULT'),"
	"   privilege_type, name, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'),"
	"   CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)"
	"  FROM objects, aclexplode(acl)"
	"  WHERE grantee <> owner AND (grantee, grantor, privilege_type) <> (0, owner, usual)";

/* Where a table is placed, and whether each node may write to it. */
static const char labels_sql[] = WITH_MEMBERS
	" SELECT format('SECURITY LABEL FOR %I ON TABLE %s IS %L;', provider, objid::regclass, label)"
	" FROM members JOIN pg_seclabel ON (classoid, objoid, objsubid) = (classid, objid, 0)"
	" WHERE classid = 'pg_class'::regclass AND provider ^@ 'replp2p'";

/*
 * The owners of an extension and its members, as far as these are ordinary roles. The statements
 * begin with a second CREATE EXTENSION, which tells join/schema.c when to run them. It names the
 * version if members follow.
 */
static const char owners_sql[] = WITH_MEMBERS
	", owned AS (SELECT extname, string_agg(command, '' ORDER BY command COLLATE \"C\") AS commands"
	"  FROM members d JOIN pg_shdepend s USING (classid, objid)"
	"  JOIN pg_database b ON b.oid = dbid JOIN pg_roles r ON r.oid = refobjid,"
	"  pg_identify_object(classid, objid, 0), format(E'\\nALTER %s %s OWNER TO %I;',"
	"   replace(type, ' object', ''), identity, rolname) command"
	"  WHERE datname = current_database() AND deptype = 'o' AND NOT rolsuper"
	/* no command gives these to an ordinary role, and parts follow the owner of their object */
	"  AND type NOT IN ('foreign-data wrapper', 'event trigger', 'user mapping', 'default acl')"
	"  AND NOT EXISTS (SELECT FROM pg_depend p WHERE (p.classid, p.objid) = (d.classid, d.objid)"
	"   AND (p.deptype = 'i' AND p.objsubid = 0 AND p.refobjid <> p.objid"
	"    OR p.deptype = 'a' AND type = 'sequence')) GROUP BY 1)"
	" SELECT format('SET SESSION AUTHORIZATION %s; CREATE EXTENSION IF NOT EXISTS %I%s;"
	" RESET SESSION AUTHORIZATION;%s',"
	"  CASE WHEN rolsuper THEN 'DEFAULT' ELSE quote_ident(rolname) END, extname,"
	"  CASE WHEN commands IS NOT NULL THEN format(' VERSION %L', extversion) END, commands)"
	" FROM pg_extension JOIN pg_roles r ON r.oid = extowner LEFT JOIN owned USING (extname)"
	" WHERE extname <> 'replp2p' AND (NOT rolsuper OR commands IS NOT NULL)";

/*
 * What a script has granted as a role that is no superuser. A join runs it as a superuser. pg_dump
 * shows privileges relative to these, so it would describe the new node differently.
 */
static const char initial_privileges_sql[] = WITH_MEMBERS
	" SELECT format('UPDATE pg_catalog.pg_init_privs i SET initprivs = %L"
	" FROM pg_catalog.pg_get_object_address(%L, %L, %L) a"
	" WHERE (classoid, objoid, i.objsubid) = (classid, objid, a.objsubid);',"
	"  initprivs, type, object_names, object_args)"
	" FROM members JOIN pg_init_privs ON (classoid, objoid) = (classid, objid),"
	"  pg_identify_object_as_address(classid, objid, objsubid)"
	" WHERE EXISTS (SELECT FROM aclexplode(initprivs) JOIN pg_roles r ON r.oid = grantor"
	"  WHERE NOT rolsuper)";

/* The script of the extension may have created a policy of the same name. */
static const char policies_sql[] = WITH_MEMBERS
	" SELECT format('DROP POLICY IF EXISTS %1$I ON %2$s; CREATE POLICY %1$I ON %2$s"
	" AS %3$s FOR %4$s TO %5$s%6$s%7$s;', policyname, c.oid::regclass, permissive, cmd,"
	"  (SELECT string_agg(quote_ident(r), ', ') FROM unnest(roles) r),"
	"  ' USING (' || qual || ')', ' WITH CHECK (' || with_check || ')')"
	" FROM members JOIN pg_class c ON (c.tableoid, c.oid) = (classid, objid)"
	" JOIN pg_namespace n ON n.oid = relnamespace,"
	/* OFFSET keeps the server from printing the policies of other tables */
	" LATERAL (SELECT * FROM pg_policies WHERE (schemaname, tablename) = (nspname, relname)"
	"  OFFSET 0) p";

const char *const rp_extension_facts = WITH_MEMBERS
	", parts (relation, fact) AS ("
	"  SELECT tgrelid, format('trigger %I in mode %s', tgname, tgenabled) FROM pg_trigger"
	"   WHERE NOT tgisinternal AND tgparentid = 0"
	"  UNION ALL SELECT ev_class, format('rule %I', rulename) FROM pg_rewrite"
	"  UNION ALL SELECT conrelid, format('constraint %I', conname) FROM pg_constraint"
	"   WHERE contype <> 'n' AND conparentid = 0"
	"  UNION ALL SELECT indrelid, format('%s %I', CASE WHEN indisreplident"
	"   THEN 'replica identity' ELSE 'unique index' END, relname)"
	"   FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE indisunique AND indisvalid"
	"  UNION ALL SELECT polrelid, format('policy %I', polname) FROM pg_policy"
	"  UNION ALL SELECT oid, 'row-level security' FROM pg_class WHERE relrowsecurity"
	"  UNION ALL SELECT oid, 'option ' || unnest(reloptions) FROM pg_class WHERE relkind = 'v')"
	" SELECT extname::text, extversion, '' FROM members"
	" UNION SELECT extname, extversion, fact || ' of ' || relation::regclass"
	"  FROM members JOIN parts ON (classid, objid) = ('pg_class'::regclass, relation)"
	" UNION SELECT extname, extversion, fact || ' of ' || p.oid::regprocedure"
	"  FROM members JOIN pg_proc p ON (p.tableoid, p.oid) = (classid, objid),"
	"  unnest(proconfig || text 'SECURITY DEFINER') fact WHERE prosecdef";

/* Return the statements that a query makes, sorted, each on a new line. */
static char *
statements(const char *query)
{
	return rp_catalog_text(
		psprintf(
			"SELECT concat(string_agg(E'\\n' || s, '' ORDER BY s COLLATE \"C\")) FROM (%s) q (s)",
			query),
		NULL, 0);
}

char *
rp_undumped_pre_data(void)
{
	/* the owners must be last */
	return psprintf("%s%s%s%s%s%s", statements(labels_sql), statements(row_security_sql),
					statements(forced_sql), statements(privileges_sql), rp_search_path_commands(),
					statements(owners_sql));
}

char *
rp_undumped_post_data(void)
{
	return psprintf("%s%s", statements(policies_sql), statements(initial_privileges_sql));
}
