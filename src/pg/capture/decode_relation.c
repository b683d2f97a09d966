/*
 * decode_relation.c
 *	  Decides which tables are replicated, and how their rows are sent. Caches the result for each
 *	  table, as the historic snapshot shows it.
 *
 * Which tables. All tables that can be replicated (tables/replicated.c), except those in
 * replp2p.excluded_tables. decode_rules.c reads that table, and replp2p.table_handlers.
 *
 * The name of the table's owner is sent, too. A receiver compares it with the owner of its own
 * table (rows/relation.c).
 *
 * Validity. An entry is valid until the server invalidates the table, a schema, type or role
 * changes, or a change of one of the two rule tables is decoded. Decoding executes the
 * invalidations of each transaction at their place in the WAL. A backend that changes a rule table
 * also sends a relcache invalidation for the table in question. So the new rule takes effect at the
 * right place also within transactions that were running at that time.
 *
 * Holding. Like any process, capture also receives the invalidations of the present, whenever it
 * takes a lock. An entry that is built again is described again in the body. A batch would then
 * depend on when it was decoded, and could not be repeated (batch.c). So entries stay as they are
 * while a transaction is decoded during which no catalog has changed.
 *
 * tables/replica_identity.c says which columns are the key, and which are sent in binary.
 *
 * Called by decode.c inside decoding callbacks. The invalidation callbacks may run at any time, so
 * they only mark entries as invalid.
 */
#include "postgres.h"

#include "catalog/catalog.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/bitmapset.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "capture/decode_relation.h"
#include "capture/decode_rules.h"
#include "capture/value_sender.h"
#include "query/catalog.h"
#include "server/callbacks.h"
#include "support/hash_table.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"
#include "values/sent_type.h"

/* The cache is emptied when it contains this many tables. */
#define MAX_CACHED_RELATIONS 16384

static HTAB *relations = NULL;                 /* RpDecodeRelation by relid */
static RpDecodeRelation *last_relation = NULL; /* entry that was last returned */
static bool building = false;                  /* an entry is being filled, and incomplete */
static bool holding = false;                   /* see "Holding" above */
static bool forget_is_due = false;             /* an invalidation has arrived while holding */

static void relation_forget(Oid relid);
static void relations_forget(void);
static void relations_empty_if_full(void);
static void relation_build(RpDecodeRelation *entry, Relation relation, uint8 protocol);
static bool relation_is_replicated(RpDecodeRelation *entry, Relation relation);
static void columns_build(RpDecodeRelation *entry, Relation relation, Bitmapset *key);
static void column_build(RpDecodeColumn *column, Form_pg_attribute att, MemoryContext memory);
static RpColumnForm form_of_send(Oid send, Form_pg_attribute att);

/* Create the cache, and register the invalidation callbacks. */
static void
relations_create(void)
{
	relations = rp_hash_make("replp2p decoded relations", TopMemoryContext, 256, sizeof(Oid),
							 sizeof(RpDecodeRelation));
	rp_relations_watch(relation_forget);
	rp_catalogs_watch(RP_WATCH_SCHEMAS | RP_WATCH_TYPES | RP_WATCH_ROLES, relations_forget);
}

/* Return the entry of relation. If it is not valid, build it again. */
RpDecodeRelation *
rp_decode_relation(Relation relation, uint8 protocol)
{
	Oid relid = RelationGetRelid(relation);
	RpDecodeRelation *entry = last_relation;
	bool found;

	Assert(HistoricSnapshotActive());
	if (entry != NULL && entry->relid == relid && entry->valid && entry->protocol == protocol)
		return entry;

	if (relations == NULL)
		relations_create();
	if (!holding)
		relations_empty_if_full();
	entry = hash_search(relations, &relid, HASH_ENTER, &found);
	if (!found)
	{
		entry->valid = false;
		entry->memory = AllocSetContextCreate(TopMemoryContext, "replp2p decoded relation",
											  ALLOCSET_SMALL_SIZES);
	}
	if (!entry->valid || entry->protocol != protocol)
	{
		building = true;
		relation_build(entry, relation, protocol);
		building = false;
	}
	last_relation = entry;
	return entry;
}

void
rp_decode_relations_hold(void)
{
	Assert(!holding);
	relations_empty_if_full();
	holding = true;
}

void
rp_decode_relations_release(void)
{
	holding = false;
	if (forget_is_due)
		relations_forget();
	forget_is_due = false;
}

/* Invalidate all entries if one is incomplete: it is marked as valid while it is being built. */
void
rp_decode_relations_recover(void)
{
	if (building)
		relations_forget();
	building = false;
}

/* Invalidate all entries, because a rule has changed. */
void
rp_decode_rules_changed(void)
{
	relations_forget();
}

/* Relcache callback: a table has changed; InvalidOid: any table may have. */
static void
relation_forget(Oid relid)
{
	RpDecodeRelation *entry;

	if (!OidIsValid(relid) || holding)
	{
		relations_forget();
		return;
	}
	entry = hash_search(relations, &relid, HASH_FIND, NULL);
	if (entry != NULL)
		entry->valid = false;
	/* A rule for the table may have changed: read the rules again, too. */
	rp_decode_rules_forget();
}

/* Syscache callback: a schema, type or role has changed, so any entry may be stale. */
static void
relations_forget(void)
{
	HASH_SEQ_STATUS status;
	RpDecodeRelation *entry;

	if (relations == NULL)
		return;
	if (holding)
	{
		forget_is_due = true;
		return;
	}
	hash_seq_init(&status, relations);
	while ((entry = hash_seq_search(&status)) != NULL)
		entry->valid = false;
	rp_decode_rules_forget();
}

/* If the cache is full, remove all entries, and free their memory. */
static void
relations_empty_if_full(void)
{
	HASH_SEQ_STATUS status;
	RpDecodeRelation *entry;

	if (relations == NULL || hash_get_num_entries(relations) < MAX_CACHED_RELATIONS)
		return;
	last_relation = NULL;
	hash_seq_init(&status, relations);
	while ((entry = hash_seq_search(&status)) != NULL)
	{
		MemoryContextDelete(entry->memory);
		hash_search(relations, &entry->relid, HASH_REMOVE, NULL);
	}
}

/*
 * Fill an entry from the catalogs. It is marked as valid first: if an invalidation arrives
 * meanwhile, the entry is then built again at its next use.
 */
static void
relation_build(RpDecodeRelation *entry, Relation relation, uint8 protocol)
{
	Oid relid = entry->relid;
	MemoryContext memory = entry->memory;
	MemoryContext old;
	Bitmapset *key;
	bool has_default;

	MemoryContextReset(memory);
	memset(entry, 0, sizeof(*entry));
	entry->relid = relid;
	entry->memory = memory;
	entry->valid = true;
	entry->protocol = protocol;
	entry->replicated = relation_is_replicated(entry, relation);
	if (!entry->replicated)
		return;

	old = MemoryContextSwitchTo(memory);
	key = rp_relation_key(relation);
	entry->has_key = !bms_is_empty(key);
	entry->full = relation->rd_rel->relreplident == REPLICA_IDENTITY_FULL || !entry->has_key;
	entry->by_column =
		entry->full && entry->has_key && rp_decode_rules_have(relid, RP_RULE_BY_COLUMN);
	has_default = protocol >= P2P_PROTOCOL_SHAPES &&
				  RelationGetNamespace(relation) != rp_schema_oid() &&
				  rp_decode_rules_by_statement(relid);
	entry->by_statement = has_default && entry->has_key;
	/* the later row wins a unique value, so to take it back would leave no row */
	entry->is_voidable = has_default && !entry->has_key && !rp_has_constraint_index(relation);
	entry->is_shell = rp_table_is_elsewhere(relid);
	columns_build(entry, relation, key);
	MemoryContextSwitchTo(old);
}

/* Is the table replicated? Also sets which of our own tables it is. */
static bool
relation_is_replicated(RpDecodeRelation *entry, Relation relation)
{
	const char *name = RelationGetRelationName(relation);
	const char *schema = get_namespace_name(RelationGetNamespace(relation));
	bool ours = schema != NULL && strcmp(schema, RP_SCHEMA) == 0;

	entry->is_ours = ours;
	entry->is_rule =
		ours && (strcmp(name, RP_EXCLUSION_LIST) == 0 || strcmp(name, RP_HANDLER_LIST) == 0);
	entry->is_sent_values = ours && strcmp(name, RP_SENT_VALUES) == 0;
	entry->keeps_no_rows =
		ours && (strcmp(name, RP_SENT_SEQUENCE_MARKS) == 0 || strcmp(name, RP_SENT_CLOSURES) == 0 ||
				 strcmp(name, RP_SENT_NOTIFICATIONS) == 0 || strcmp(name, RP_SENT_EXEMPTIONS) == 0);
	entry->is_schema_log = ours && strcmp(name, RP_SCHEMA_LOG) == 0;
	return relation->rd_rel->relkind == RELKIND_RELATION &&
		   rp_never_replicated_reason(entry->relid, relation->rd_rel) == NULL &&
		   (ours || !rp_decode_rules_have(entry->relid, RP_RULE_EXCLUDED));
}

/* Describe the columns that are sent. The caller has switched to the entry's memory. */
static void
columns_build(RpDecodeRelation *entry, Relation relation, Bitmapset *key)
{
	TupleDesc desc = RelationGetDescr(relation);
	P2pRelation *description = &entry->description;
	uint8 key_flags = P2P_COLUMN_KEY | (entry->by_statement ? P2P_COLUMN_BY_STATEMENT : 0);
	uint8 other_flags = entry->is_voidable ? P2P_COLUMN_VOIDABLE : 0;
	P2pWriter counter;
	int n = 0;

	entry->natts = desc->natts;
	entry->columns = palloc0(desc->natts * sizeof(RpDecodeColumn));
	entry->new_values = palloc0(desc->natts * sizeof(Datum));
	entry->old_values = palloc0(desc->natts * sizeof(Datum));
	entry->new_nulls = palloc0(desc->natts * sizeof(bool));
	entry->old_nulls = palloc0(desc->natts * sizeof(bool));
	description->columns = palloc0(desc->natts * sizeof(P2pColumn));
	strlcpy(description->schema, get_namespace_name(RelationGetNamespace(relation)), P2P_NAME_SIZE);
	strlcpy(description->name, RelationGetRelationName(relation), P2P_NAME_SIZE);
	strlcpy(description->owner, GetUserNameFromId(relation->rd_rel->relowner, false),
			P2P_NAME_SIZE);

	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		P2pColumn *column = &description->columns[n];

		if (att->attisdropped || att->attgenerated != '\0')
			continue;
		strlcpy(column->name, NameStr(att->attname), P2P_NAME_SIZE);
		rp_sent_type_set(column, att->atttypid, att->atttypmod);
		entry->columns[n].attno = i;
		entry->columns[n].key = bms_is_member(i + 1, key);
		entry->columns[n].counter = entry->full && rp_decode_rules_have(entry->relid, i + 1);
		entry->has_counters |= entry->columns[n].counter;
		column->flags = entry->columns[n].key ? key_flags : other_flags;
		column_build(&entry->columns[n], att, entry->memory);
		n++;
	}
	description->ncolumns = n;
	p2p_writer_init(&counter, NULL, 0);
	p2p_body_put_relation(&counter, description);
	entry->description_size = counter.length;
}

/* Choose how the values of a column are sent. */
static void
column_build(RpDecodeColumn *column, Form_pg_attribute att, MemoryContext memory)
{
	Oid base = getBaseType(att->atttypid);
	Oid function;
	bool varlena;

	column->type = att->atttypid;
	column->byval = att->attbyval;
	column->length = att->attlen;
	if (rp_type_is_portable(base))
	{
		getTypeBinaryOutputInfo(base, &function, &varlena);
		column->form = form_of_send(function, att);
	}
	else
	{
		getTypeOutputInfo(att->atttypid, &function, &varlena);
		column->form = RP_FORM_TEXT;
	}
	fmgr_info_cxt(function, &column->function, memory);
}

/* Return how to encode values without a call of their send function, where that is possible. */
static RpColumnForm
form_of_send(Oid send, Form_pg_attribute att)
{
	switch (send)
	{
		case F_BOOLSEND:
		case F_CHARSEND:
		case F_INT2SEND:
		case F_INT4SEND:
		case F_INT8SEND:
		case F_FLOAT4SEND:
		case F_FLOAT8SEND:
		case F_CASH_SEND:
		case F_DATE_SEND:
		case F_TIME_SEND:
		case F_TIMESTAMP_SEND:
		case F_TIMESTAMPTZ_SEND:
			return att->attbyval ? RP_FORM_FIXED : RP_FORM_SEND;
		case F_UUID_SEND:
			return RP_FORM_RAW;
		case F_TEXTSEND:
		case F_VARCHARSEND:
		case F_BPCHARSEND:
		case F_BYTEASEND:
		case F_JSON_SEND:
			return RP_FORM_BYTES;
		default:
			return RP_FORM_SEND;
	}
}
