/*
 * changed_tables.c
 *	  Finds the tables that the transactions between two version vectors have changed.
 *
 * A node that was restored from a backup requests these tables, and copies no others
 * (join/since.c). The change logs name each table as it was called when a row was written. So there
 * is no answer if there is a schema change in between, or a table that does not exist any more.
 *
 * The log of a released member is gone, and new vectors do not name it. But if the first vector
 * lacks any of its transactions, then the members have said in between that they are done with it
 * (membership/release.c). There is no answer in that case either.
 */
#include "postgres.h"

#include "membership/membership.h"
#include "rows/replicated.h"
#include "support/catalog.h"
#include "support/hash_table.h"
#include "transfer/changed_keys.h"
#include "transfer/changed_tables.h"
#include "utils/lsyscache.h"

typedef struct Changes
{
	HTAB *tables; /* Oid */
	int64 total;
	Oid schema_log;
	Oid handler_log;
	Oid membership_log;
	const P2pVector *after;
} Changes;

/* Add a changed table. Returns false if its name does not tell which one it is. */
static bool
table_note(Changes *changes, RpPassTable *table)
{
	Oid relid = rp_pass_relid(table);

	if (!OidIsValid(relid) || relid == changes->schema_log || relid == changes->handler_log)
		return false;
	(void) hash_search(changes->tables, &relid, HASH_ENTER, NULL);
	return true;
}

/* Return whether a row of the membership log shows that some changes may be in no log. */
static bool
hides_changes(const Changes *changes, const RpPassItem *item)
{
	TupleTableSlot *slot = rp_pass_row(item, item->new_values);
	RpMembershipRow row;

	if (slot == NULL)
		return true;
	rp_membership_row_read(slot, &row);
	return row.change == RP_MEMBERSHIP_DONE &&
		   p2p_vector_get(changes->after, &row.subject) < (uint64) row.frozen_seq;
}

/* Callback of rp_changes_visit(). */
static bool
change_visit(const RpPassItem *item, void *arg)
{
	Changes *changes = arg;

	changes->total++;
	if (item->tag == P2P_TAG_INSERT && rp_pass_relid(item->table) == changes->membership_log &&
		hides_changes(changes, item))
		return false;
	if (item->tag != P2P_TAG_TRUNCATE)
		return table_note(changes, item->table);
	for (int i = 0; i < item->ntables; i++)
	{
		if (!table_note(changes, item->tables[i]))
			return false;
	}
	return true;
}

void
rp_changed_tables_send(RpCopyAnswer *answer, const P2pVector *after, const P2pVector *upto)
{
	Changes changes = {.schema_log = rp_catalog_table(RP_SCHEMA_LOG),
					   .handler_log = rp_catalog_table(RP_HANDLER_LOG),
					   .membership_log = rp_catalog_table(RP_MEMBERSHIP_LOG),
					   .after = after};
	HASH_SEQ_STATUS scan;
	const Oid *table;

	changes.tables =
		rp_hash_make("replp2p changed tables", CurrentMemoryContext, 64, sizeof(Oid), sizeof(Oid));
	rp_answer_put_u32(answer, 2);
	if (!rp_changes_visit(answer->node, after, upto, answer, change_visit, &changes))
		return;
	hash_seq_init(&scan, changes.tables);
	while ((table = hash_seq_search(&scan)) != NULL)
	{
		rp_answer_put_value(answer, get_namespace_name(get_rel_namespace(*table)));
		rp_answer_put_value(answer, get_rel_name(*table));
	}
	rp_answer_put_value(answer, NULL);
	rp_answer_put_value(answer, psprintf(INT64_FORMAT, changes.total));
}
