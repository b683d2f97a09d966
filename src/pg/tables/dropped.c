/*
 * dropped.c
 *	  Removes the rows of our tables that name a dropped table or constraint.
 *
 * The server knows nothing of these rows, so they outlive their object. They are not deleted by the
 * dropping transaction: a table can also be dropped while the library is not loaded, and a client
 * must not wait for a worker that has locked one of them. So two rules hold for each table below:
 *
 * - A reader must expect that the object is gone.
 * - The apply worker deletes the row soon, long before the server can use the oid again.
 *
 * conflict_history keeps the rows of dropped tables on purpose. Rows about work in progress, such
 * as a join or a failed transaction, are deleted when that work ends. For merges of dropped
 * columns, see conflict/handlers_follow.c.
 */
#include "postgres.h"

#include "query/catalog.h"
#include "server/callbacks.h"
#include "tables/dropped.h"

/* relation 0: the row waits for a table that this node does not have yet */
#define TABLE_EXISTS \
	"relation::oid = 0 OR EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = relation)"
#define CONSTRAINT_EXISTS \
	"relation::oid = 0 OR EXISTS (SELECT FROM pg_catalog.pg_constraint" \
	" WHERE conrelid = relation AND conname = constraint_name)"
/* class 0: a table that no statement has declared (schema/send/undeclared.c) */
#define UNDECLARED_EXISTS \
	"class <> 0 OR EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = object)"

/* Our tables, each with a condition that is true if the object of a row exists. */
static const struct
{
	const char *table;
	const char *object;
} references[] = {
	{"aside_tables", TABLE_EXISTS},       {"chosen_keys", TABLE_EXISTS},
	{"displaced_rows", TABLE_EXISTS},     {"displacing_rows", TABLE_EXISTS},
	{"doubted_tables", TABLE_EXISTS},     {"excluded_tables", TABLE_EXISTS},
	{"failed_triggers", TABLE_EXISTS}, /* the work of a dropped trigger is still missing */
	{"included_tables", TABLE_EXISTS},    {"relaxed_constraints", CONSTRAINT_EXISTS},
	{"restored_settings", TABLE_EXISTS},  {"sequence_marks", TABLE_EXISTS},
	{"sibling_rows", TABLE_EXISTS},       {"table_handlers", TABLE_EXISTS},
	{"truncated_tables", TABLE_EXISTS},   {"verified_tables", TABLE_EXISTS},
	{"violated_keys", CONSTRAINT_EXISTS}, {"led_sequences", TABLE_EXISTS},
	{"local_objects", UNDECLARED_EXISTS}, {"void_steps", TABLE_EXISTS},
};

static bool is_due = true;

/* Relation cache callback. The drop of a column or constraint changes its table, too. */
static void
relation_changed(Oid relid)
{
	is_due = true;
}

bool
rp_dropped_may_exist(void)
{
	bool was_due = is_due;

	rp_relations_watch(relation_changed);
	is_due = false;
	return was_due;
}

/* The open transaction of a client can have locked a row, for example in verify(). */
static void
rows_delete(const char *table, const char *object)
{
	const char *rows = psprintf("SELECT ctid FROM replp2p.%s WHERE NOT (%s)", table, object);
	uint64 n = rp_catalog_execute(rows, SPI_OK_SELECT, NULL, 0);

	if (n > 0 && rp_catalog_execute(psprintf("DELETE FROM replp2p.%s"
											 " WHERE ctid = ANY (ARRAY(%s FOR UPDATE SKIP LOCKED))",
											 table, rows),
									SPI_OK_DELETE, NULL, 0) < n)
		is_due = true;
}

void
rp_dropped_forget(void)
{
	for (size_t i = 0; i < lengthof(references); i++)
	{
		if (rp_catalog_has_row(references[i].table))
			rows_delete(references[i].table, references[i].object);
	}
}
