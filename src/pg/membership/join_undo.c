/*
 * join_undo.c
 *	  Undoes what an unfinished join has done to the schema of this database.
 *
 * The objects that the join has created are dropped. Those that it has only altered get their
 * former owners and privileges. Examples are schema public and the system catalogs. pg_dump
 * describes only how these differ from a new database. So no later attempt would take back a
 * privilege that the group has revoked meanwhile.
 *
 * The join worker calls this before it starts over, and members.c calls it when the node leaves.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_authid.h"
#include "executor/spi.h"
#include "utils/builtins.h"

#include "membership/join_undo.h"
#include "query/acl.h"
#include "query/catalog.h"
#include "support/own_lock.h"
#include "tables/dropped.h"

static const char altered_sql[] =
	"SELECT coalesce(json_agg(a)::text, '[]') FROM ("
	" SELECT classid, objid, objsubid, owner, replp2p._acl_text(acl, owner)"
	" FROM replp2p._owned_objects() WHERE replaced_by <> 0) a (class, object, attnum, owner, acl)";

/* A transaction that has rolled back leaves its xmax, too. */
static const char unaltered_sql[] =
	"DELETE FROM replp2p.join_altered a WHERE EXISTS (SELECT FROM replp2p._owned_objects() o"
	" WHERE (classid, objid, objsubid, o.owner) = (class, object, attnum, a.owner)"
	" AND a.acl = replp2p._acl_text(o.acl, a.owner))";

/* clang-format off */
static const char surviving_sql[] =
	"SELECT class, object, attnum, coalesce(r.oid, " CppAsString2(BOOTSTRAP_SUPERUSERID) "), a.acl"
	" FROM replp2p.join_altered a LEFT JOIN pg_authid r ON r.oid = a.owner"
	" WHERE (class, object, attnum) IN"
	"  (SELECT classid, objid, objsubid FROM replp2p._owned_objects())"
	/* parts follow the owner of their object */
	" ORDER BY attnum, (class, object) IN (SELECT classid, objid FROM pg_depend"
	"  WHERE deptype IN ('a', 'i')), object";
/* clang-format on */

/* Record the objects that have changed since a snapshot, as they were. Needs an open catalog. */
static void
altered_note(Snapshot before)
{
	RpArg rows;

	(void) rp_catalog_run_in(before, altered_sql, SPI_OK_SELECT, NULL, 0);
	rows = rp_arg_text(TextDatumGetCString(rp_column(0, 1)));
	(void) rp_catalog_run(
		"INSERT INTO replp2p.join_altered"
		" SELECT * FROM json_populate_recordset(NULL::replp2p.join_altered, $1::json)",
		SPI_OK_INSERT, &rows, 1);
}

/*
 * Record the objects that this transaction has created. Needs an open catalog. Most are in
 * pg_depend. Objects that depend only on built-in objects are not, so they are looked up in their
 * own catalogs.
 */
static void
created_note(void)
{
	static const char *const catalogs[] = {"pg_namespace",   "pg_foreign_data_wrapper",
										   "pg_cast",        "pg_transform",
										   "pg_am",          "pg_language",
										   "pg_default_acl", "pg_event_trigger",
										   "pg_extension"};
	StringInfoData query;

	initStringInfo(&query);
	appendStringInfoString(
		&query, "INSERT INTO replp2p.join_objects SELECT classid, objid FROM pg_catalog.pg_depend"
				" WHERE xmin = pg_catalog.pg_current_xact_id()::xid AND objid >= 16384");
	for (size_t i = 0; i < lengthof(catalogs); i++)
		appendStringInfo(&query,
						 " UNION SELECT tableoid, oid FROM pg_catalog.%s"
						 " WHERE xmin = pg_catalog.pg_current_xact_id()::xid AND oid >= 16384",
						 catalogs[i]);
	appendStringInfoString(&query, " EXCEPT SELECT class, object FROM replp2p.join_altered");
	rp_catalog_run(query.data, SPI_OK_INSERT, NULL, 0);
}

void
rp_join_undo_note(Snapshot before)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	altered_note(before);
	created_note();
	(void) rp_catalog_run(unaltered_sql, SPI_OK_DELETE, NULL, 0);
	rp_catalog_close(&catalog);
}

/* Drop the objects in replp2p.join_objects that still exist. Needs an open catalog. */
static void
created_drop(void)
{
	ObjectAddresses *objects = new_object_addresses();
	uint64 n = rp_catalog_run(
		"SELECT class, object FROM replp2p.join_objects"
		" WHERE (pg_catalog.pg_identify_object(class, object, 0)).identity IS NOT NULL",
		SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress object;

		ObjectAddressSet(object, DatumGetObjectId(rp_column(i, 1)),
						 DatumGetObjectId(rp_column(i, 2)));
		add_exact_object_address(&object, objects);
	}
	performMultipleDeletions(objects, DROP_CASCADE, PERFORM_DELETION_INTERNAL);
	free_object_addresses(objects);
	CommandCounterIncrement();
}

/* Restore the objects in replp2p.join_altered that still exist. Needs an open catalog. */
static void
altered_restore(void)
{
	uint64 n = rp_catalog_run(surviving_sql, SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress object = {DatumGetObjectId(rp_column(i, 1)),
								DatumGetObjectId(rp_column(i, 2)), DatumGetInt32(rp_column(i, 3))};

		if (object.objectSubId == 0)
			rp_object_owner_set(&object, DatumGetObjectId(rp_column(i, 4)));
		if (get_object_attnum_acl(object.classId) != InvalidAttrNumber)
			rp_acl_store(&object, rp_acl_read(TextDatumGetCString(rp_column(i, 5)), &object));
	}
}

bool
rp_join_plan_drop(void)
{
	RpCatalog catalog;
	bool there;

	rp_catalog_open(&catalog);
	rp_own_lock(RP_LOCK_JOIN, RP_EXCLUSIVE);
	there = rp_catalog_run("SELECT FROM replp2p.join_steps", SPI_OK_SELECT, NULL, 0) > 0;
	created_drop();
	if (there)
		altered_restore();
	rp_dropped_forget();
	rp_join_rows_delete();
	rp_catalog_close(&catalog);
	return there;
}

/* Delete the plan's rows. Needs an open catalog. */
void
rp_join_rows_delete(void)
{
	static const char *const tables[] = {"join_altered", "join_objects", "join_steps",
										 "join_pieces", "join_tables"};

	for (size_t i = 0; i < lengthof(tables); i++)
		rp_catalog_run(psprintf("DELETE FROM replp2p.%s", tables[i]), SPI_OK_DELETE, NULL, 0);
}
