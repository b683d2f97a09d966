/*
 * alterations.c
 *	  Lets the definitions of feeds follow a schema change, or refuses it.
 *
 * A filter decides who may see and write a row. So a client's command fails if a filter would mean
 * something else after it: {"at": "2027-02-01 09:00"} when the column gets a time zone, or
 * {"kind": "food"} when that label of an enum is renamed. Other changes take place, because a
 * migration can need several commands to make a table fit again. problems.c reports them.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/seclabel.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "feeds/alterations.h"
#include "feeds/filter.h"
#include "feeds/former_feeds.h"
#include "feeds/labels.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/send/publish.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "tables/feed_label.h"
#include "tables/tables.h"

#define REDEFINE_HINT \
	"In one transaction, call replp2p.stop_table(), make the change, and define the feed again."

/* A feed, and its filter in the canonical form. */
typedef struct Meaning
{
	const RpFeed *feed;
	Jsonb *filter; /* NULL if it has none, or if that does not fit the table */
} Meaning;

/* Callback of rp_attempt_catch_lasting(). */
static void
filter_read(void *arg)
{
	Meaning *meaning = arg;
	int level = NewGUCNestLevel();

	rp_pinned_settings_set();
	meaning->filter = rp_filter_canonical(meaning->feed->filter, meaning->feed->table);
	AtEOXact_GUC(false, level);
}

static Meaning *
meaning_of(const RpFeed *feed)
{
	Meaning *meaning = palloc0_object(Meaning);

	meaning->feed = feed;
	if (feed != NULL && feed->filter != NULL)
		(void) rp_attempt_catch_lasting(filter_read, meaning);
	return meaning;
}

static Oid
relation_of(const RangeVar *name)
{
	return name != NULL ? RangeVarGetRelid(name, NoLock, true) : InvalidOid;
}

/* Return the feeds whose filters a statement can affect. */
static List *
feeds_affected(const Node *statement)
{
	if (IsA(statement, AlterEnumStmt))
		return ((const AlterEnumStmt *) statement)->oldVal != NULL ? rp_feed_definitions()->feeds
																   : NIL;
	if (IsA(statement, RenameStmt))
		return ((const RenameStmt *) statement)->renameType == OBJECT_COLUMN
				   ? rp_table_feeds(relation_of(((const RenameStmt *) statement)->relation))
				   : NIL;
	return rp_table_feeds(
		relation_of(castNode(AlterTableStmt, unconstify(Node *, statement))->relation));
}

void
rp_feed_filters_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;
	bool renames = IsA(statement, RenameStmt);
	List *meanings = NIL;
	const ListCell *cell;

	foreach(cell, rp_in_worker ? NIL : feeds_affected(statement))
	{
		Meaning *meaning = meaning_of(lfirst(cell));

		if (meaning->filter != NULL)
			meanings = lappend(meanings, meaning);
	}
	rp_utility_continue(call);
	if (meanings != NIL)
		CommandCounterIncrement();
	foreach(cell, meanings)
	{
		const Meaning *before = lfirst(cell);
		const RpFeed *feed = before->feed;
		const Meaning *after =
			meaning_of(renames ? rp_table_feed(feed->table, feed->partner, feed->direction) : feed);

		if (after->filter == NULL ||
			(!renames && !rp_filters_are_equal(before->filter, after->filter)))
			ereport(ERROR, errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
					errmsg("this command would change the meaning of a filter of table \"%s\"",
						   get_rel_name(feed->table)),
					errhint(REDEFINE_HINT));
	}
}

void
rp_feed_names_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;
	const RangeVar *name = IsA(statement, RenameStmt)
							   ? ((const RenameStmt *) statement)->relation
							   : ((const AlterObjectSchemaStmt *) statement)->relation;
	Oid table = rp_publish_is_on() && rp_labels_are_private() ? relation_of(name) : InvalidOid;
	const char *former_name =
		OidIsValid(table) && rp_table_is_replicated(table) ? rp_relation_name(table) : NULL;

	rp_utility_continue(call);
	if (former_name == NULL)
		return;
	CommandCounterIncrement();
	if (strcmp(former_name, rp_relation_name(table)) != 0)
		rp_feed_table_renamed(table, former_name);
}

static void
drop_check(Oid table, const char *column)
{
	const ListCell *cell;

	foreach(cell, rp_table_feeds(table))
	{
		if (rp_texts_contain(rp_texts_sorted(rp_filter_columns(((RpFeed *) lfirst(cell))->filter)),
							 column))
			ereport(ERROR, errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
					errmsg("cannot drop column \"%s\" of table \"%s\", because the filter of a "
						   "feed uses it",
						   column, get_rel_name(table)),
					errhint(REDEFINE_HINT));
	}
}

void
rp_feed_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (class_id != RelationRelationId || sub_id <= 0 ||
		GetSecurityLabel(&(ObjectAddress) {RelationRelationId, object_id, 0}, RP_FEED_PROVIDER) ==
			NULL)
		return;
	if (access == OAT_DROP && !rp_in_worker)
		drop_check(object_id, get_attname(object_id, (AttrNumber) sub_id, false));
	rp_definitions_invalidate();
}
