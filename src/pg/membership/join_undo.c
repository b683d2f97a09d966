/*
 * join_undo.c
 *	  Drops what an unfinished join has created in this database.
 *
 * The join worker calls this before it starts over, and members.c calls it when the node leaves.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "executor/spi.h"

#include "membership/join_undo.h"
#include "rows/dropped.h"
#include "support/catalog.h"
#include "support/own_lock.h"

static void objects_drop(void);

/* Drop all objects that a join has created, and its plan. Return false if there is no plan. */
bool
rp_join_plan_drop(void)
{
	RpCatalog catalog;
	bool there;

	rp_catalog_open(&catalog);
	rp_own_lock(RP_LOCK_JOIN, RP_EXCLUSIVE);
	there = rp_catalog_run("SELECT FROM replp2p.join_steps", SPI_OK_SELECT, NULL, 0) > 0;
	objects_drop();
	rp_dropped_forget();
	rp_join_rows_delete();
	rp_catalog_close(&catalog);
	return there;
}

/* Drop the objects in replp2p.join_objects that still exist. Needs an open catalog. */
static void
objects_drop(void)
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

/* Delete the plan's rows. Needs an open catalog. */
void
rp_join_rows_delete(void)
{
	static const char *const tables[] = {"join_objects", "join_steps", "join_pieces",
										 "join_tables"};

	for (size_t i = 0; i < lengthof(tables); i++)
		rp_catalog_run(psprintf("DELETE FROM replp2p.%s", tables[i]), SPI_OK_DELETE, NULL, 0);
}
