/*
 * undumped.c
 *	  Describes the parts of a schema that pg_dump omits, but on which rights depend.
 *
 * pg_dump omits what was changed in the members of an extension. Such commands are replicated, so a
 * new node needs their results. For owners and privileges, see rights.c.
 *
 * The statements describe a state, and not what has changed since CREATE EXTENSION. So they are the
 * same on all nodes, and join/differences.c can compare them. Other changes of members cannot be
 * told from what another version of the extension does. join/extensions.c only checks these.
 *
 * Called by dump.c.
 */
#include "postgres.h"

#include "query/catalog.h"
#include "query/search_path.h"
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

/* Where a table is placed, and whether each node may write to it. */
static const char labels_sql[] = WITH_MEMBERS
	" SELECT format('SECURITY LABEL FOR %I ON TABLE %s IS %L;', provider, objid::regclass, label)"
	" FROM members JOIN pg_seclabel ON (classoid, objoid, objsubid) = (classid, objid, 0)"
	" WHERE classid = 'pg_class'::regclass AND provider ^@ 'replp2p'";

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
	return psprintf("%s%s%s%s", statements(labels_sql), statements(row_security_sql),
					statements(forced_sql), rp_search_path_commands());
}

char *
rp_undumped_post_data(void)
{
	return statements(policies_sql);
}
