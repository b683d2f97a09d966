/*
 * changed_tables.c
 *	  Finds the tables that the transactions between two version vectors have changed.
 *
 * A node that was restored from a backup requests these tables, and copies no others
 * (join/differences/since.c). The change logs name each table as it was called when a row was
 * written. So the answer says whether there is a schema change in between. Only a node that follows
 * the names through these changes can use it then (join/rewind/layouts.c). But a change without a
 * leader can be a late row, which has gone to a table of another name. If that is possible, there
 * is no answer.
 *
 * The log of a released member is gone, and new vectors do not name it. But if the first vector
 * lacks any of its transactions, then the members have said in between that they are done with it
 * (membership/release.c). There is no answer in that case either.
 */
#include "postgres.h"

#include "membership/membership.h"
#include "node/progress/leadership.h"
#include "query/catalog.h"
#include "support/hash_table.h"
#include "tables/replicated.h"
#include "transfer/changed_keys.h"
#include "transfer/changed_tables.h"
#include "utils/lsyscache.h"

typedef struct Changed
{
	Oid relid;    /* hash key */
	int64 growth; /* inserts minus deletes */
	bool is_unclear;
} Changed;

typedef struct Changes
{
	HTAB *tables; /* Changed */
	int64 total;
	Oid schema_log;
	Oid handler_log;
	Oid membership_log;
	const P2pVector *after;
	bool has_commands;
	bool has_free_partitions; /* written without a leader */
} Changes;

/* Add a change of a table. Returns false if names in the logs no longer tell the tables. */
static bool
table_note(Changes *changes, Oid relid, int growth, bool is_unclear, bool is_led)
{
	Changed *table;
	bool found;

	if (!OidIsValid(relid))
	{
		changes->has_commands = true;
		return is_led;
	}
	if (relid == changes->schema_log || relid == changes->handler_log)
		return false;
	changes->has_free_partitions |= !is_led && get_rel_relispartition(relid);
	table = hash_search(changes->tables, &relid, HASH_ENTER, &found);
	if (!found)
		*table = (Changed) {relid};
	table->growth += growth;
	table->is_unclear |= is_unclear;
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
	if (item->tag == P2P_TAG_INSERT && rp_pass_relid(item->table) == changes->schema_log)
	{
		changes->has_commands |= !rp_logged_command_spares_rows(item);
		return true;
	}
	if (item->tag != P2P_TAG_TRUNCATE)
		return table_note(changes, rp_pass_relid(item->table),
						  (item->tag == P2P_TAG_INSERT) - (item->tag == P2P_TAG_DELETE), false,
						  item->is_led);
	for (int i = 0; i < item->ntables; i++)
	{
		if (!table_note(changes, rp_pass_relid(item->tables[i]), 0, true, item->is_led))
			return false;
	}
	return true;
}

static void
row_put(RpCopyAnswer *answer, Oid relid, int64 number, bool is_unclear)
{
	rp_answer_put_value(answer, get_namespace_name(get_rel_namespace(relid)));
	rp_answer_put_value(answer, get_rel_name(relid));
	rp_answer_put_value(answer, psprintf(INT64_FORMAT, number));
	rp_answer_put_value(answer, is_unclear ? "t" : "f");
}

/* ERROR if a table has another name than in the snapshot. The logs are read by the present names.
 */
static void
names_unchanged_required(void)
{
	if (rp_catalog_execute(
			"SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
			" WHERE CASE WHEN replp2p._is_user_table(c, n) THEN"
			" to_regclass(format('%I.%I', nspname, relname)) IS DISTINCT FROM c.oid END",
			SPI_OK_SELECT, NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("a table was renamed or dropped during the copy"),
				errhint("The join is retried automatically."));
}

void
rp_changed_tables_send(RpCopyAnswer *answer, const P2pVector *after, const P2pVector *upto)
{
	Changes changes = {.schema_log = rp_catalog_table(RP_SCHEMA_LOG),
					   .handler_log = rp_catalog_table(RP_HANDLER_LOG),
					   .membership_log = rp_catalog_table(RP_MEMBERSHIP_LOG),
					   .after = after};
	HASH_SEQ_STATUS scan;
	const Changed *table;
	RpCatalog catalog;

	changes.tables = rp_hash_make("replp2p changed tables", CurrentMemoryContext, 64, sizeof(Oid),
								  sizeof(Changed));
	rp_answer_put_u32(answer, 4);
	if (!rp_changes_visit(answer->node, after, upto, answer, change_visit, &changes) ||
		(changes.has_commands && changes.has_free_partitions))
		return;
	names_unchanged_required();
	rp_catalog_open(&catalog);
	for (uint64 n = rp_catalog_run(RP_UNCLEAR_TABLES, SPI_OK_SELECT, NULL, 0); n > 0; n--)
		(void) table_note(&changes, DatumGetObjectId(rp_column(n - 1, 1)), 0, true, true);
	rp_catalog_close(&catalog);
	hash_seq_init(&scan, changes.tables);
	while ((table = hash_seq_search(&scan)) != NULL)
		row_put(answer, table->relid, table->growth, table->is_unclear);
	row_put(answer, InvalidOid, changes.total, changes.has_commands);
}

/* Callback of rp_log_pass_as_sent(): send the transaction of the first change. */
static bool
transaction_put(const RpPassItem *item, void *answer)
{
	rp_answer_put_value(answer, psprintf(UINT64_FORMAT, item->xid));
	rp_answer_put_value(answer, psprintf(INT64_FORMAT, item->version.stamp));
	return false;
}

/* Return the slot of the one origin of a vector, or -1. `upto` must cover the vector. */
static int
dot_slot(RpNode *node, const P2pVector *dot, const P2pVector *upto)
{
	return dot->count == 1 && p2p_vector_covers(upto, dot)
			   ? rp_member_by_origin(node, &dot->entries[0].origin)
			   : -1;
}

void
rp_transaction_send(RpCopyAnswer *answer, const P2pVector *dot, const P2pVector *upto)
{
	int slot = dot_slot(answer->node, dot, upto);

	rp_answer_put_u32(answer, 2);
	if (slot >= 0 && dot->entries[0].seq > 0)
		(void) rp_log_pass_as_sent(answer->node, slot, dot->entries[0].seq - 1, dot->entries[0].seq,
								   transaction_put, answer);
}

/* Callback of rp_log_pass_void(). */
static bool
pass_end(const RpPassItem *item, void *arg)
{
	return false;
}

void
rp_voids_send(RpCopyAnswer *answer, const P2pVector *dot, const P2pVector *upto)
{
	int slot = dot_slot(answer->node, dot, upto);

	rp_answer_put_u32(answer, 1);
	if (slot >= 0 && rp_terms_exist(answer->node->dboid) &&
		!rp_log_pass_void(answer->node, slot, dot->entries[0].seq - 1,
						  p2p_vector_get(upto, &dot->entries[0].origin), pass_end, NULL))
		rp_answer_put_value(answer, "t");
}
