/*
 * changes.c
 *	  Finds the keys of a partner's rows that may have changed since its position.
 *
 * One pass over the logs serves all tables of the partner. It takes only keys from them, the old
 * and the new ones, and keeps those that the filter covers. Two kinds of rows also change without a
 * transaction in a log, so their keys are unsettled, and the receiver asks for them again:
 *
 *	  - a displaced row can come back (conflict/displaced_follow.c);
 *	  - apply can merge the row of a local client again (conflict/tracked_follow.c).
 *
 * If keys cannot describe the changes of a table, or are too many, the table is compared. A table
 * is opened at its first change. It is also compared if too many others are open by then.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "conflict/handlers_catalog.h"
#include "feeds/changes.h"
#include "feeds/read_rows.h"
#include "query/catalog.h"
#include "rows/row_body.h"
#include "schema/command.h"
#include "support/attempt.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"
#include "tables/silent_changes.h"
#include "transfer/changed_keys.h"

#define MAX_KEYS 100000
/* If the logs take longer, comparing is probably cheaper, and it proceeds in pieces. */
#define MAX_READING_US (5 * USECS_PER_SEC)
#define ITEMS_PER_LOOK 1024

typedef struct SentLeaf
{
	Oid relid; /* hash key */
	RpTableChanges *changes;
	int number;
	bool is_tracked;
} SentLeaf;

/* The sent tables that have a name, or a partition with it. */
typedef struct NamedTables
{
	NameData name; /* hash key */
	List *tables;
} NamedTables;

typedef struct Search
{
	RpNode *node;
	List *tables;
	HTAB *leaves; /* of SentLeaf */
	HTAB *names;  /* of NamedTables; NULL until a command needs it */
	Snapshot snapshot;
	RpLockRoom room;
	MemoryContext memory;
	Oid schema_log;
	Oid handler_log;
	Oid notifications;
	int64 bytes_left;
	int keys_left;
	int64 until_us;
	uint64 nitems;
	P2pFeedOrigin *origin; /* whose log is read */
	bool has_changes;
	bool compares_all;
} Search;

/* The argument of command_parse(). */
typedef struct LoggedCommand
{
	const char *text;
	Node *statement;
} LoggedCommand;

static RpChangedKey *
set_search(HTAB *set, P2pBlock key, HASHACTION action, bool *found)
{
	uint8 hash[P2P_FEED_DIGEST_SIZE] = {0};
	uint64 seed = rp_hash_seed();

	memcpy(hash, &seed, sizeof(seed));
	rp_digest_add(hash, key.bytes, key.length);
	return hash_search(set, hash, action, found);
}

bool
rp_changes_have(const RpTableChanges *changes, P2pBlock key)
{
	return changes->set != NULL && set_search(changes->set, key, HASH_FIND, NULL) != NULL;
}

bool
rp_changes_open(RpTableChanges *changes, Snapshot snapshot, RpLockRoom *room)
{
	if (changes->table != NULL || changes->is_altered ||
		!rp_lock_room_take(room, &changes->outline))
		return changes->table != NULL;
	changes->table = rp_outline_open(&changes->outline);
	if (changes->table == NULL)
	{
		changes->is_altered = changes->compares = true;
		return false;
	}
	Assert(changes->ignored.length == (size_t) changes->table->nsent);
	changes->table->snapshot = snapshot;
	for (int i = 0; i < changes->table->nsent; i++)
		changes->table->columns[i].is_ignored = changes->ignored.bytes[i] != P2P_USE_WANTED;
	return true;
}

/* Open the table of a leaf that has a change. If that fails, the table is compared. */
static bool
sent_open(Search *search, const SentLeaf *sent)
{
	MemoryContext old = MemoryContextSwitchTo(search->memory);
	bool is_open = rp_changes_open(sent->changes, search->snapshot, &search->room);

	MemoryContextSwitchTo(old);
	sent->changes->compares |= !is_open;
	return is_open;
}

static void
key_store(Search *search, const SentLeaf *sent, P2pBlock key, bool is_unsettled)
{
	RpTableChanges *changes = sent->changes;
	MemoryContext old = MemoryContextSwitchTo(search->memory);
	RpChangedKey *entry;
	bool found;

	if (changes->set == NULL)
		changes->set = rp_hash_make("replp2p feed keys", search->memory, 256, P2P_FEED_DIGEST_SIZE,
									sizeof(RpChangedKey));
	entry = set_search(changes->set, key, HASH_ENTER, &found);
	if (!found)
	{
		entry->key = rp_block_copy(key);
		entry->leaf = sent->number;
		entry->is_unsettled = false;
		changes->keys = lappend(changes->keys, entry);
		search->bytes_left -= (int64) key.length;
		search->keys_left--;
	}
	entry->is_unsettled |= is_unsettled;
	MemoryContextSwitchTo(old);
}

/* Add the key of a row, which may be NULL. Returns whether it concerns the partner. */
static bool
key_add(Search *search, const SentLeaf *sent, TupleTableSlot *row, bool is_unsettled)
{
	RpTableChanges *changes = sent->changes;
	const RpLeaf *leaf = list_nth(changes->table->leaves, sent->number);

	if (row == NULL)
		return false;
	/* the table has had another key */
	for (int i = 0; i < changes->table->nkeys; i++)
	{
		if (slot_attisnull(row, leaf->attnums[i]))
			return changes->compares = true;
	}
	if (!rp_filter_covers(leaf->filter, row))
		return false;
	if (search->bytes_left <= 0 || search->keys_left <= 0)
		return changes->compares = true;
	key_store(search, sent, rp_feed_key_encode(changes->table, leaf, row), is_unsettled);
	return true;
}

static bool
all_compare(Search *search)
{
	return search->compares_all = true;
}

/* Callback of rp_attempt_catch_lasting(). */
static void
command_parse(void *arg)
{
	LoggedCommand *command = arg;

	command->statement = rp_command_parse(command->text)->stmt;
}

static NamedTables *
names_search(const Search *search, const char *name, HASHACTION action)
{
	NameData key;
	bool found;
	NamedTables *named;

	namestrcpy(&key, name);
	named = hash_search(search->names, &key, action, &found);
	if (named != NULL && !found)
		named->tables = NIL;
	return named;
}

static void
name_add(const Search *search, Oid relid, RpTableChanges *changes)
{
	const char *name = get_rel_name(relid);
	NamedTables *named = name != NULL ? names_search(search, name, HASH_ENTER) : NULL;

	if (named != NULL)
		named->tables = lappend(named->tables, changes);
}

static void
names_index(Search *search)
{
	MemoryContext old = MemoryContextSwitchTo(search->memory);
	const ListCell *cell;
	const ListCell *leaf;

	search->names = rp_hash_make("replp2p names of sent tables", search->memory, 16,
								 sizeof(NameData), sizeof(NamedTables));
	foreach(cell, search->tables)
	{
		RpTableChanges *changes = lfirst(cell);

		name_add(search, changes->outline.feed->table, changes);
		foreach(leaf, changes->outline.leaves)
			name_add(search, lfirst_oid(leaf), changes);
	}
	MemoryContextSwitchTo(old);
}

/*
 * Let the tables with a name be compared, and return whether there are any. The schema is not worth
 * the trouble: a needless comparison does no harm.
 */
static bool
named_compare(Search *search, const char *name)
{
	const NamedTables *named;
	const ListCell *cell;

	if (search->names == NULL)
		names_index(search);
	if ((named = names_search(search, name, HASH_FIND)) == NULL)
		return false;
	foreach(cell, named->tables)
		((RpTableChanges *) lfirst(cell))->compares = true;
	return true;
}

/* Return the relations whose rows a command may change, although their digest stays the same. */
static List *
relations_altered(Node *statement)
{
	if (IsA(statement, CreateStmt))
		return ((CreateStmt *) statement)->partbound != NULL
				   ? ((CreateStmt *) statement)->inhRelations
				   : NIL;
	return IsA(statement, AlterTableStmt) || IsA(statement, RenameStmt)
			   ? rp_command_relations(statement)
			   : NIL;
}

/* Return whether a command can change the text of stored values in any table. */
static bool
alters_values(const Node *statement)
{
	return (IsA(statement, AlterEnumStmt) && ((const AlterEnumStmt *) statement)->oldVal != NULL) ||
		   (IsA(statement, AlterTableStmt) &&
			((const AlterTableStmt *) statement)->objtype == OBJECT_TYPE);
}

/* Let the tables be compared that a schema change has altered. Returns whether there are any. */
static bool
command_note(Search *search, const RpPassItem *item)
{
	TupleTableSlot *row = rp_pass_row(item, item->new_values);
	int a = get_attnum(search->schema_log, "command") - 1;
	LoggedCommand command;
	bool concerns = false;
	ListCell *name;

	if (row == NULL || row->tts_isnull[a])
		return all_compare(search);
	command.text = TextDatumGetCString(row->tts_values[a]);
	if (rp_logged_command_spares_rows(item))
		return false;
	if (!rp_attempt_catch_lasting(command_parse, &command) || alters_values(command.statement))
		return all_compare(search);
	foreach(name, relations_altered(command.statement))
		concerns |= named_compare(search, lfirst_node(RangeVar, name)->relname);
	return concerns;
}

/* Let the tables be compared whose silent change a member announces. Returns whether there are any.
 */
static bool
notification_note(Search *search, const RpPassItem *item)
{
	TupleTableSlot *row = rp_pass_row(item, item->new_values);
	const char *name;

	if (row == NULL || row->tts_isnull[0] || row->tts_isnull[1] ||
		strcmp(TextDatumGetCString(row->tts_values[0]), RP_SILENT_CHANGE_CHANNEL) != 0)
		return false;
	name = TextDatumGetCString(row->tts_values[1]);
	return name[0] == '\0' ? all_compare(search) : named_compare(search, name);
}

/* Note a change of one table. Returns whether it concerns the partner. */
static bool
table_note(Search *search, const RpPassItem *item, RpPassTable *table)
{
	Oid relid = rp_pass_relid(table);
	const SentLeaf *sent = hash_search(search->leaves, &relid, HASH_FIND, NULL);
	RpPassKeys keys;
	bool concerns;

	/* it may be a late row, which has gone to a table that has another name now */
	if (!OidIsValid(relid))
		return !item->is_led && search->node->nmembers > 1 && all_compare(search);
	if (relid == search->schema_log && item->tag == P2P_TAG_INSERT)
		return command_note(search, item);
	if (relid == search->notifications && item->tag == P2P_TAG_INSERT)
		return notification_note(search, item);
	if (relid == search->handler_log)
		return all_compare(search);
	if (sent == NULL)
		return false;
	if (item->tag == P2P_TAG_TRUNCATE || item->tag == P2P_TAG_VALUES || !sent_open(search, sent) ||
		!rp_pass_keys(item, NULL, &keys))
		return sent->changes->compares = true;
	concerns = (keys.moved || keys.new == NULL) && key_add(search, sent, keys.old, false);
	return key_add(search, sent, keys.new, false) || concerns;
}

/* Callback of rp_log_pass_with_values(). */
static bool
change_visit(const RpPassItem *item, void *arg)
{
	Search *search = arg;
	bool concerns = item->table != NULL && table_note(search, item, item->table);

	for (int i = 0; i < item->ntables; i++)
		concerns |= table_note(search, item, item->tables[i]);
	if (concerns)
	{
		search->origin->needed = (P2pFeedPoint) {item->version.seq, item->version.stamp};
		search->has_changes = true;
	}
	return ++search->nitems % ITEMS_PER_LOOK != 0 || rp_monotonic_us() < search->until_us;
}

/* Returns false if the logs lack some of the transactions, or take too long. */
static bool
logs_read(Search *search, RpSpan *span)
{
	for (uint32 i = 0; i < span->position.count; i++)
	{
		P2pFeedOrigin *origin = &span->position.origins[i];
		uint64 after_seq = p2p_vector_get(&span->after, &origin->origin);
		int slot = rp_member_by_origin(search->node, &origin->origin);

		search->origin = origin;
		if (after_seq < origin->read.seq &&
			(slot < 0 || !rp_log_pass_with_values(search->node, slot, after_seq, origin->read.seq,
												  change_visit, search)))
			return false;
	}
	return true;
}

/* Callback of rp_log_pass_with_values(), for the own transactions that apply has yet to look at. */
static bool
unmerged_visit(const RpPassItem *item, void *arg)
{
	Search *search = arg;
	Oid relid = item->new_values != NULL ? rp_pass_relid(item->table) : InvalidOid;
	const SentLeaf *sent = hash_search(search->leaves, &relid, HASH_FIND, NULL);
	RpPassKeys keys;

	if (sent != NULL && sent->is_tracked && sent_open(search, sent) &&
		rp_pass_keys(item, NULL, &keys))
		(void) key_add(search, sent, keys.new, true);
	return true;
}

static void
unmerged_add(Search *search, const RpSpan *span)
{
	uint64 own_seq = p2p_vector_get(&span->upto, &search->node->members[RP_SELF].origin);
	bool any = false;
	ListCell *cell;

	if (search->node->nmembers == 1 || span->remerged_seq >= own_seq ||
		!rp_catalog_has_row("table_handlers"))
		return;
	foreach(cell, rp_catalog_oids("SELECT DISTINCT relation FROM replp2p.table_handlers"
								  " WHERE " RP_SETTING_IS_TRACKED))
	{
		SentLeaf *sent = hash_search(search->leaves, &lfirst_oid(cell), HASH_FIND, NULL);

		if (sent != NULL)
			any = sent->is_tracked = true;
	}
	if (any && !rp_log_pass_with_values(search->node, RP_SELF, span->remerged_seq, own_seq,
										unmerged_visit, search))
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE),
				errmsg("apply has not merged the rows of node \"%s\" yet",
					   rp_member_name(search->node, RP_SELF)));
}

static void
displaced_add(Search *search, const RpSpan *span)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run_in(span->snapshot, "SELECT relation, image FROM replp2p.displaced_rows",
						  SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		Oid relid = DatumGetObjectId(rp_column(i, 1));
		const SentLeaf *sent = hash_search(search->leaves, &relid, HASH_FIND, NULL);
		Relation rel;
		TupleTableSlot *key;

		if (sent == NULL || !sent_open(search, sent))
			continue;
		rel = ((RpLeaf *) list_nth(sent->changes->table->leaves, sent->number))->rel;
		key = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsVirtual);
		rp_rowbody_key_decode(RelationGetDescr(rel), rel->rd_rel->relowner, rp_relation_key(rel),
							  DatumGetByteaPP(rp_column(i, 2)), key);
		(void) key_add(search, sent, key, true);
		ExecDropSingleTupleTableSlot(key);
	}
	rp_catalog_close(&catalog);
}

static HTAB *
leaves_index(const List *tables)
{
	HTAB *leaves = rp_hash_make("replp2p sent tables", CurrentMemoryContext, 16, sizeof(Oid),
								sizeof(SentLeaf));
	const ListCell *changes;
	const ListCell *leaf;

	foreach(changes, tables)
		foreach(leaf, ((RpTableChanges *) lfirst(changes))->outline.leaves)
		{
			bool found;
			SentLeaf *sent = hash_search(leaves, &lfirst_oid(leaf), HASH_ENTER, &found);

			/* it was attached after its outline was made */
			if (found)
				sent->changes->compares = true;
			*sent = (SentLeaf) {lfirst_oid(leaf), lfirst(changes), foreach_current_index(leaf)};
		}
	return leaves;
}

bool
rp_changes_find(RpNode *node, RpSpan *span, List *tables, uint32 budget)
{
	Search search = {.node = node,
					 .tables = tables,
					 .leaves = leaves_index(tables),
					 .snapshot = span->snapshot,
					 .room = rp_lock_room_of_changes(),
					 .memory = CurrentMemoryContext,
					 .schema_log = rp_catalog_table(RP_SCHEMA_LOG),
					 .handler_log = rp_catalog_table(RP_HANDLER_LOG),
					 .notifications = rp_catalog_table(RP_SENT_NOTIFICATIONS),
					 .bytes_left = budget,
					 .keys_left = MAX_KEYS,
					 .until_us = rp_monotonic_us() + MAX_READING_US};
	const ListCell *cell;

	if (tables == NIL)
		return false;
	displaced_add(&search, span);
	unmerged_add(&search, span);
	if (span->is_incomplete || !logs_read(&search, span))
		search.has_changes = all_compare(&search);
	/* the snapshot may see a schema change that the outlines do not show */
	AcceptInvalidationMessages();
	foreach(cell, tables)
	{
		RpTableChanges *changes = lfirst(cell);

		changes->is_altered |= changes->table == NULL && !rp_outline_holds(&changes->outline);
		changes->compares |= changes->is_altered || search.compares_all;
	}
	return search.has_changes;
}
