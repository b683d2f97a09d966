/*
 * decode_rules.c
 *	  Reads the exclusions, handlers and counters of tables, as the historic snapshot shows them.
 *
 * replp2p.excluded_tables and replp2p.table_handlers are user catalog tables. So capture can read
 * them with the same snapshot as the columns, as they were when the change was made.
 *
 * Called by decode_relation.c inside decoding callbacks.
 */
#include "postgres.h"

#include "access/genam.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "p2p_stamp.h"

#include "capture/decode_rules.h"
#include "query/catalog.h"
#include "server/compat_values.h"
#include "tables/replicated.h"

/* Columns of table_handlers. */
#define ANUM_HANDLER_AUTHOR 1
#define ANUM_HANDLER_SERIAL 3
#define ANUM_HANDLER_COLUMN_NAME 7
#define ANUM_HANDLER_SETTING 8
#define ANUM_HANDLER_RELATION 10
#define ANUM_HANDLER_COLUMN 11
#define ANUM_HANDLER_STAMP 13

/* Further subjects, for the other handlers. */
#define RULE_BY_STATEMENT (-2)
#define RULE_OTHER_HANDLER (-3)

/* A row of one of the two tables. */
typedef struct Rule
{
	Oid relid;
	AttrNumber subject;
	/* These order the handlers of a table, as in conflict/handlers_catalog.c. */
	P2pStamp stamp;
	P2pId author;
	int64 serial;
} Rule;

static bool rules_valid = false;
static Rule *rules = NULL;
static int nrules = 0;
static int max_rules = 0;

/* Read a rule from a row of excluded_tables. */
static bool
exclusion_rule(HeapTuple tuple, TupleDesc desc, Rule *rule)
{
	bool isnull;

	*rule = (Rule) {DatumGetObjectId(rp_tuple_column(tuple, 1, desc, &isnull)), RP_RULE_EXCLUDED};
	return !isnull;
}

/* Read a rule from a row of table_handlers. Return false for a merge that is no counter. */
static bool
handler_rule(HeapTuple tuple, TupleDesc desc, Rule *rule)
{
	bool isnull;
	const char *name =
		TextDatumGetCString(rp_tuple_column(tuple, ANUM_HANDLER_SETTING, desc, &isnull));
	const char *column =
		DatumGetPointer(rp_tuple_column(tuple, ANUM_HANDLER_COLUMN_NAME, desc, &isnull));
	const bytea *author =
		DatumGetByteaPP(rp_tuple_column(tuple, ANUM_HANDLER_AUTHOR, desc, &isnull));
	Datum stamp;

	rule->relid = DatumGetObjectId(rp_tuple_column(tuple, ANUM_HANDLER_RELATION, desc, &isnull));
	rule->subject = DatumGetInt16(rp_tuple_column(tuple, ANUM_HANDLER_COLUMN, desc, &isnull));
	if (column[0] != '\0')
		return strcmp(name, "counter") == 0 && rule->subject > 0;
	if (strcmp(name, "by_column") == 0)
		rule->subject = RP_RULE_BY_COLUMN;
	else
		rule->subject = strcmp(name, "by_statement") == 0 ? RULE_BY_STATEMENT : RULE_OTHER_HANDLER;
	memcpy(&rule->author, VARDATA_ANY(author), Min(VARSIZE_ANY_EXHDR(author), sizeof(P2pId)));
	rule->serial = DatumGetInt64(rp_tuple_column(tuple, ANUM_HANDLER_SERIAL, desc, &isnull));
	stamp = rp_tuple_column(tuple, ANUM_HANDLER_STAMP, desc, &isnull);
	rule->stamp = isnull ? PG_INT64_MAX : DatumGetInt64(stamp);
	return true;
}

/* Add the rules of one table. Like all tables in decoding, it is opened without a lock. */
static void
list_read(const char *list_name, bool (*rule_of)(HeapTuple tuple, TupleDesc desc, Rule *rule))
{
	Oid schema = rp_schema_oid();
	Oid relid = OidIsValid(schema) ? get_relname_relid(list_name, schema) : InvalidOid;
	Relation list = OidIsValid(relid) ? RelationIdGetRelation(relid) : NULL;
	SysScanDesc scan;
	HeapTuple tuple;

	if (!RelationIsValid(list))
		return;
	scan = systable_beginscan(list, InvalidOid, false, NULL, 0, NULL);
	while ((tuple = systable_getnext(scan)) != NULL)
	{
		if (nrules == max_rules)
		{
			max_rules = Max(64, max_rules * 2);
			if (rules == NULL)
				rules = MemoryContextAlloc(TopMemoryContext, max_rules * sizeof(Rule));
			else
				rules = repalloc_huge(rules, max_rules * sizeof(Rule));
		}
		if (rule_of(tuple, RelationGetDescr(list), &rules[nrules]))
			nrules++;
	}
	systable_endscan(scan);
	RelationClose(list);
}

static void
rules_read(void)
{
	if (rules_valid)
		return;
	nrules = 0;
	rules_valid = true;
	list_read(RP_EXCLUSION_LIST, exclusion_rule);
	list_read(RP_HANDLER_LIST, handler_rule);
}

bool
rp_decode_rules_have(Oid relid, AttrNumber subject)
{
	rules_read();
	for (int i = 0; i < nrules; i++)
	{
		if (rules[i].relid == relid && rules[i].subject == subject)
			return true;
	}
	return false;
}

static bool
is_later(const Rule *a, const Rule *b)
{
	int order = memcmp(&a->author, &b->author, sizeof(P2pId));

	if (a->stamp != b->stamp)
		return a->stamp > b->stamp;
	return order != 0 ? order > 0 : a->serial > b->serial;
}

bool
rp_decode_rules_by_statement(Oid relid)
{
	const Rule *latest = NULL;

	rules_read();
	for (const Rule *rule = rules; rule < rules + nrules; rule++)
	{
		if (rule->relid == relid && rule->subject < 0 && (latest == NULL || is_later(rule, latest)))
			latest = rule;
	}
	return latest == NULL || latest->subject == RULE_BY_STATEMENT;
}

void
rp_decode_rules_forget(void)
{
	rules_valid = false;
}
