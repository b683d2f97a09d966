/*
 * undumped.c
 *	  Describes the parts of a schema that pg_dump omits, but that a new node needs.
 *
 * pg_dump omits what was changed in the objects of an extension. Such commands are replicated, so a
 * new node needs their results. For owners and privileges, see join/schema/rights.c.
 *
 * The statements describe a state, and not what has changed since CREATE EXTENSION. Other changes
 * of these objects cannot be told from what another version of the extension does.
 * join/tables/extensions.c only checks these.
 *
 * pg_dump does not say that an object lacks what a new one inherits, such as the NOT NULL of a
 * parent table, or that schema public was dropped: see replp2p._undumped_changes().
 *
 * pg_dump also omits an index that a schema worker has not built yet. It is described with the very
 * lines that pg_dump writes afterwards, so the dumps of two nodes are equal meanwhile.
 *
 * Called by dump.c.
 */
#include "postgres.h"

#include "query/catalog.h"
#include "query/search_path.h"
#include "transfer/undumped.h"

/* pg_dump does this in the post-data section, but code of users runs as soon as there are rows. */
static const char row_security_sql[] =
	"SELECT format('ALTER TABLE %I.%I ENABLE ROW LEVEL SECURITY;', nspname, relname)"
	" FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
	" WHERE relrowsecurity AND nspname !~ '^pg_'"
	" AND nspname NOT IN ('information_schema', 'replp2p')";

static const char forced_sql[] =
	"SELECT format('ALTER TABLE %s FORCE ROW LEVEL SECURITY;', c.oid::regclass)"
	" FROM replp2p._extension_members() JOIN pg_class c ON (c.tableoid, c.oid) = (classid, objid)"
	" WHERE relforcerowsecurity";

/*
 * If the NOT NULL of a parent is not valid, pg_dump writes a valid one of a child as the child's
 * own. It would then outlive that of the parent. No command changes this.
 */
static const char inherited_not_null_sql[] =
	"SELECT format('UPDATE pg_catalog.pg_constraint SET conislocal = false"
	" WHERE conrelid = pg_catalog.to_regclass(%L) AND conname = %L;', conrelid::regclass, conname)"
	" FROM pg_constraint WHERE contype = 'n' AND convalidated AND NOT conislocal"
	" AND conrelid IN (SELECT inhrelid FROM pg_inherits"
	"  JOIN pg_constraint p ON p.conrelid = inhparent"
	"  JOIN pg_class c ON c.oid = inhrelid"
	"  WHERE p.contype = 'n' AND NOT p.convalidated AND relpersistence <> 't')";

/* Where a table is placed, and whether each node may write to it. */
static const char labels_sql[] =
	"SELECT format('SECURITY LABEL FOR %I ON TABLE %s IS %L;', provider, objid::regclass, label)"
	" FROM replp2p._extension_members()"
	" JOIN pg_seclabel ON (classoid, objoid, objsubid) = (classid, objid, 0)"
	" WHERE classid = 'pg_class'::regclass AND provider ^@ 'replp2p'";

/*
 * The replica identities that create_group() has chosen (schema/send/key_index.c). If a user has
 * added the index, the new node lacks it, and join/tables/extensions.c reports that.
 */
static const char identities_sql[] =
	"SELECT format('DO %L;', format('BEGIN IF pg_catalog.to_regclass(%L) IS NOT NULL THEN"
	" ALTER TABLE %s REPLICA IDENTITY USING INDEX %I; END IF; END',"
	" indexrelid::regclass, indrelid::regclass, relname))"
	" FROM replp2p._extension_members() JOIN replp2p.chosen_keys ON relation = objid"
	" JOIN pg_index ON indrelid = objid JOIN pg_class c ON c.oid = indexrelid"
	" WHERE classid = 'pg_class'::regclass AND indisreplident";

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
	return psprintf("%s%s%s%s%s%s%s", statements("SELECT * FROM replp2p._undumped_changes()"),
					statements(inherited_not_null_sql), statements(identities_sql),
					statements(labels_sql), statements(row_security_sql), statements(forced_sql),
					rp_search_path_commands());
}

char *
rp_undumped_post_data(void)
{
	return psprintf("%s%s", statements("SELECT * FROM replp2p._extension_policies()"),
					statements("SELECT * FROM replp2p._unbuilt_index_dumps()"));
}
