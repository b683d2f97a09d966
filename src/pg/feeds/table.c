/*
 * table.c
 *	  The table of a feed, open for one round: its partitions, and the columns that travel.
 *
 * The two groups match tables and columns by name. Partitions are their own business. The sender's
 * key identifies a row. The receiver's key may differ, if these values and its filter determine it:
 *
 *	  sender's key		receiver's key		receiver's filter
 *	  (id)				(shop_id, id)		{"shop_id": 7}		the receiver fills in 7
 *	  (shop_id, id)		(id)									the receiver compares shop_id, too
 *
 * In the second case, the receiver may even lack shop_id, if the sender's filter has only one value
 * for it.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "feeds/key_hint.h"
#include "feeds/table.h"
#include "query/catalog.h"
#include "support/texts.h"
#include "tables/excluded.h"
#include "tables/placement_label.h"
#include "tables/replica_identity.h"
#include "tables/tables.h"

/* Return the names of the columns of a table's key, sorted. */
static List *
key_names(Relation rel)
{
	Bitmapset *key = rp_relation_key(rel);
	List *names = NIL;

	for (int attnum = -1; (attnum = bms_next_member(key, attnum)) >= 0;)
		names = lappend(names, pstrdup(NameStr(TupleDescAttr(rel->rd_att, attnum - 1)->attname)));
	return rp_texts_sorted(names);
}

static char *
names_text(const List *names)
{
	StringInfo text = makeStringInfo();
	const ListCell *cell;

	foreach(cell, names)
		appendStringInfo(text, "%s%s", text->len > 0 ? ", " : "", quote_identifier(lfirst(cell)));
	return text->data;
}

static void
relation_check(Relation rel, const List *key)
{
	Oid relid = RelationGetRelid(rel);

	if (!rp_table_is_replicated(relid) || rp_table_is_placed(relid))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" cannot have a feed, because not all members have its rows",
					   RelationGetRelationName(rel)),
				errhint("Use a permanent table that is neither excluded nor placed."));
	if (key == NIL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" needs a key for its feed", RelationGetRelationName(rel)),
				errhint("Add a primary key."));
	if (strcmp(names_text(key_names(rel)), names_text(key)) != 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("partition \"%s\" does not have the key of its table",
					   RelationGetRelationName(rel)),
				errhint("Run ALTER TABLE %s REPLICA IDENTITY USING INDEX for its index on (%s).",
						rp_relation_name(relid), names_text(key)));
	if (rp_table_aside(relid) != RP_NOT_ASIDE)
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE),
				errmsg("table \"%s\" is set aside on this node", RelationGetRelationName(rel)),
				errhint("Call replp2p.sync_table()."));
}

/* A table that has a feed can be attached to another one. The feed of that one goes on. */
static void
ancestors_check(const RpFeed *feed)
{
	const ListCell *ancestor;
	const ListCell *cell;

	foreach(ancestor, get_partition_ancestors(feed->table))
		foreach(cell, rp_table_feeds(lfirst_oid(ancestor)))
		{
			const RpFeed *other = lfirst(cell);

			if (other->direction == feed->direction && strcmp(other->partner, feed->partner) == 0)
				ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("table \"%s\" is %s twice", get_rel_name(feed->table),
							   feed->direction == RP_SEND ? "sent" : "received"),
						errhint("Call replp2p.stop_table() for the partition, or for table %s.",
								rp_relation_name(other->table)));
		}
}

static RpLeaf *
leaf_open(const RpFeed *feed, Oid relid, const List *key)
{
	RpLeaf *leaf = palloc0_object(RpLeaf);

	leaf->rel = table_open(relid, NoLock);
	relation_check(leaf->rel, key);
	rp_table_key(leaf->rel, &leaf->key);
	leaf->index = index_open(leaf->key.index, AccessShareLock);
	leaf->filter = rp_filter_make(feed->filter, relid);
	leaf->row = table_slot_create(leaf->rel, NULL);
	return leaf;
}

static int
leaves_compare(const ListCell *a, const ListCell *b)
{
	Relation first = ((RpLeaf *) lfirst(a))->rel;
	Relation second = ((RpLeaf *) lfirst(b))->rel;
	int order = strcmp(RelationGetRelationName(first), RelationGetRelationName(second));

	return order != 0 ? order
					  : strcmp(get_namespace_name(RelationGetNamespace(first)),
							   get_namespace_name(RelationGetNamespace(second)));
}

RpFeedTable *
rp_feed_table_open(const RpFeed *feed, LOCKMODE lock)
{
	Relation rel = try_table_open(feed->table, lock);
	RpFeedTable *table;
	const List *key;
	ListCell *cell;

	if (rel == NULL)
		return NULL;
	key = key_names(rel);
	relation_check(rel, key);
	if (rel->rd_rel->relispartition)
		ancestors_check(feed);
	table = palloc0_object(RpFeedTable);
	table->feed = feed;
	table->rel = rel;
	table->schema = rp_wire_text(get_namespace_name(RelationGetNamespace(rel)));
	table->name = rp_wire_text(pstrdup(RelationGetRelationName(rel)));
	table->filter = rp_filter_make(feed->filter, feed->table);
	foreach(cell, rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE
					  ? find_all_inheritors(feed->table, lock, NULL)
					  : list_make1_oid(feed->table))
	{
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_PARTITIONED_TABLE)
			table->leaves = lappend(table->leaves, leaf_open(feed, lfirst_oid(cell), key));
	}
	list_sort(table->leaves, leaves_compare);
	return table;
}

void
rp_feed_table_close(RpFeedTable *table)
{
	ListCell *cell;

	foreach(cell, table->leaves)
	{
		RpLeaf *leaf = lfirst(cell);

		ExecDropSingleTupleTableSlot(leaf->row);
		if (leaf->lookups != NULL)
			index_endscan(leaf->lookups);
		index_close(leaf->index, NoLock);
		table_close(leaf->rel, NoLock);
	}
	table_close(table->rel, NoLock);
}

static int
column_find(const RpFeedTable *table, const char *name)
{
	for (int i = 0; i < table->ncolumns; i++)
	{
		if (strcmp(table->columns[i].name, name) == 0)
			return i;
	}
	return -1;
}

/* The filter of a receiver limits the values of its columns, so these need not be listed. */
static bool
is_writable(const RpFeedTable *table, const char *name)
{
	return table->feed->columns == NIL || rp_texts_contain(table->feed->columns, name) ||
		   rp_filter_find(table->filter, name) != NULL;
}

void
rp_feed_writable_check(const RpFeedTable *table)
{
	const ListCell *cell;

	foreach(cell, key_names(table->rel))
	{
		if (!is_writable(table, lfirst(cell)))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("the received columns of table \"%s\" lack column \"%s\" of its key",
						   RelationGetRelationName(table->rel), (char *) lfirst(cell)),
					errhint("Name it in the argument columns of replp2p.receive_table()."));
	}
}

static RpFeedColumn *
column_add(RpFeedTable *table, const char *name)
{
	RpFeedColumn *column = &table->columns[table->ncolumns++];
	const RpCondition *condition = rp_filter_find(table->filter, name);
	Oid relid = RelationGetRelid(table->rel);
	AttrNumber attnum = strlen(name) < NAMEDATALEN ? get_attnum(relid, name) : InvalidAttrNumber;

	*column = (RpFeedColumn) {name};
	column->is_ignored =
		attnum <= 0 || (table->feed->direction == RP_RECEIVE &&
						(get_attgenerated(relid, attnum) != '\0' || !is_writable(table, name)));
	if (!column->is_ignored)
		get_atttypetypmodcoll(relid, attnum, &column->type, &column->typmod, &column->collation);
	if (condition != NULL && list_length(condition->texts) == 1)
		column->one = condition;
	return column;
}

static void
leaves_bind(RpFeedTable *table)
{
	ListCell *cell;

	foreach(cell, table->leaves)
	{
		RpLeaf *leaf = lfirst(cell);
		Oid relid = RelationGetRelid(leaf->rel);

		leaf->attnums = palloc0_array(AttrNumber, table->ncolumns);
		for (int i = 0; i < table->ncolumns; i++)
		{
			if (!table->columns[i].is_ignored &&
				!(table->columns[i].is_withdrawn && table->feed->direction == RP_SEND))
				leaf->attnums[i] = get_attnum(relid, table->columns[i].name);
		}
		for (int k = 0; k < leaf->key.n; k++)
			leaf->indexed[k] = column_find(table, get_attname(relid, leaf->key.columns[k], false));
	}
}

/* With another column in the filter, a delete would not tell which partner has the row. */
static void
filter_key_check(const RpFeedTable *table, const List *key)
{
	List *lacking = NIL;
	const ListCell *cell;

	foreach(cell, table->filter)
	{
		if (!rp_texts_contain(key, ((RpCondition *) lfirst(cell))->column))
			lacking = lappend(lacking, unconstify(char *, ((RpCondition *) lfirst(cell))->column));
	}
	if (lacking == NIL)
		return;
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("the key of table \"%s\" lacks columns of the filter: %s",
				   RelationGetRelationName(table->rel), names_text(lacking)),
			errhint("To add them, run: %s",
					rp_key_commands(RelationGetRelid(table->rel), lacking,
									names_text(list_concat_copy(lacking, key)))));
}

void
rp_feed_columns_choose(RpFeedTable *table)
{
	TupleDesc desc = RelationGetDescr(table->rel);
	const List *key = key_names(table->rel);
	const List *chosen = rp_texts_sorted(table->feed->columns);
	List *others = NIL;
	const ListCell *cell;

	filter_key_check(table, key);
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);
		char *name = pstrdup(NameStr(att->attname));

		if (!att->attisdropped && !rp_texts_contain(key, name) &&
			(att->attgenerated == '\0' || att->attgenerated == ATTRIBUTE_GENERATED_STORED) &&
			(chosen == NIL || rp_texts_contain(chosen, name) ||
			 rp_texts_contain(table->feed->withdrawn, name)))
			others = lappend(others, name);
	}
	table->columns = palloc_array(RpFeedColumn, desc->natts);
	foreach(cell, key)
	{
		if (chosen != NIL && !rp_texts_contain(chosen, lfirst(cell)))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("the sent columns of table \"%s\" lack column \"%s\" of its key",
						   RelationGetRelationName(table->rel), (char *) lfirst(cell)),
					errhint("Name it in the argument columns of replp2p.send_table()."));
		(void) column_add(table, lfirst(cell));
	}
	table->nkeys = table->ncolumns;
	foreach(cell, rp_texts_sorted(others))
		column_add(table, lfirst(cell))->is_withdrawn =
			chosen != NIL && !rp_texts_contain(chosen, lfirst(cell));
	table->nsent = table->ncolumns;
	leaves_bind(table);
}

pg_noreturn static void
match_refuse(const RpFeedTable *table, const char *name, const char *problem)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("cannot receive table \"%s\", because column \"%s\" %s",
				   RelationGetRelationName(table->rel), name, problem),
			errhint("Give the table the same key in both groups. If only the receiver has a "
					"column of its key, its filter must give one value for it."));
}

/* Add the columns that only the receiver's filter has, and check that its key is determined. */
static void
filled_columns_add(RpFeedTable *table)
{
	const ListCell *cell;

	foreach(cell, table->filter)
	{
		const char *name = ((RpCondition *) lfirst(cell))->column;

		if (column_find(table, name) < 0 && column_add(table, name)->one == NULL)
			match_refuse(table, name, "is not sent, and has several values in the filter");
	}
	foreach(cell, key_names(table->rel))
	{
		int i = column_find(table, lfirst(cell));

		if (i < 0 || (i >= table->nkeys && i < table->nsent))
			match_refuse(table, lfirst(cell), "is only in the receiver's key");
	}
}

void
rp_feed_columns_match(RpFeedTable *table, P2pBlock described)
{
	int most = (int) Min(described.length, MaxHeapAttributeNumber);

	table->columns = palloc_array(RpFeedColumn, most + list_length(table->filter) + 1);
	for (P2pReader r = rp_block_reader(described); rp_wire_continues(&r);)
	{
		P2pFeedColumn sent;
		RpFeedColumn *column;
		const char *name;

		p2p_get_feed_column(&r, &sent);
		name = rp_wire_string(sent.name);
		if (table->ncolumns == most || column_find(table, name) >= 0 ||
			(sent.is_key && (table->nkeys < table->ncolumns || table->nkeys == INDEX_MAX_KEYS)))
			rp_wire_refuse();
		table->nkeys += sent.is_key;
		column = column_add(table, name);
		column->is_withdrawn = sent.is_withdrawn;
		if (column->is_ignored && sent.is_key && !sent.is_fixed)
			match_refuse(table, name, "is in the sender's key, and the receiver lacks it");
	}
	if (table->nkeys == 0)
		rp_wire_refuse();
	table->nsent = table->ncolumns;
	rp_feed_writable_check(table);
	filled_columns_add(table);
	leaves_bind(table);
}

P2pBlock
rp_feed_columns_describe(const RpFeedTable *table)
{
	StringInfo described = makeStringInfo();

	for (int i = 0; i < table->nsent; i++)
	{
		P2pFeedColumn column = {rp_wire_text(table->columns[i].name), i < table->nkeys,
								table->columns[i].one != NULL, table->columns[i].is_withdrawn};

		RP_WIRE_PUT(described, p2p_put_feed_column, &column);
	}
	return rp_block_of(described);
}

/* The partitions count, because one can come or go with its rows. */
void
rp_feed_table_digest(const RpFeedTable *table, int64 partner_id, uint8 digest[P2P_FEED_DIGEST_SIZE])
{
	StringInfo text = makeStringInfo();
	const ListCell *cell;

	appendStringInfo(text, INT64_FORMAT " " INT64_FORMAT " %d (%s)", partner_id, table->feed->id,
					 table->nkeys, names_text(key_names(table->rel)));
	for (int i = 0; i < table->ncolumns; i++)
	{
		const RpFeedColumn *column = &table->columns[i];

		if (OidIsValid(column->type))
			appendStringInfo(text, ", %s %s %d", quote_identifier(column->name),
							 format_type_be_qualified(column->type), column->typmod);
	}
	foreach(cell, table->leaves)
		appendStringInfo(text, "; %s", rp_relation_name(((RpLeaf *) lfirst(cell))->rel->rd_id));
	memset(digest, 0, P2P_FEED_DIGEST_SIZE);
	rp_digest_add(digest, text->data, text->len);
}
