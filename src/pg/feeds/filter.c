/*
 * filter.c
 *	  Which rows of a table a feed covers.
 *
 * The filter {"region": ["eu", "uk"], "is_public": true} covers the rows for which
 *
 *	  region IN ('eu', 'uk') AND is_public = 'true'
 *
 * There are no expressions. So a filter runs no code of users, and it can be decided whether two
 * filters overlap.
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/json.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

#include "feeds/filter.h"
#include "server/compat_version.h"
#include "support/pinned_settings.h"
#include "values/datum_parse.h"
#include "values/datum_text.h"

pg_noreturn static void
filter_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("invalid filter"),
			errhint("Give a value or a list of values for some columns, such as "
					"'{\"shop_id\": 7, \"region\": [\"eu\", \"uk\"]}'. A value cannot be null."));
}

static char *
scalar_text(const JsonbValue *value)
{
	if (value->type == jbvString)
		return pnstrdup(value->val.string.val, value->val.string.len);
	if (value->type == jbvNumeric)
		return DatumGetCString(
			DirectFunctionCall1(numeric_out, NumericGetDatum(value->val.numeric)));
	if (value->type != jbvBool)
		filter_refuse();
	return pstrdup(value->val.boolean ? "true" : "false");
}

static List *
texts_of(const JsonbValue *value)
{
	List *texts = NIL;

	if (value->type != jbvBinary)
		return list_make1(scalar_text(value));
	if (!JsonContainerIsArray(value->val.binary.data) ||
		JsonContainerSize(value->val.binary.data) == 0)
		filter_refuse();
	for (uint32 i = 0; i < JsonContainerSize(value->val.binary.data); i++)
		texts =
			lappend(texts, scalar_text(getIthJsonbValueFromContainer(value->val.binary.data, i)));
	return texts;
}

static RpCondition *
condition_make(Oid table, const char *column, List *texts)
{
	RpCondition *condition = palloc_object(RpCondition);
	TypeCacheEntry *type;
	int32 typmod;
	ListCell *cell;

	*condition = (RpCondition) {column, get_attnum(table, column), .texts = texts};
	if (condition->attnum <= 0 || get_attgenerated(table, condition->attnum) != '\0')
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" has no column \"%s\" that a filter can use",
					   get_rel_name(table), column),
				errhint("Name a column that exists, and is not generated."));
	get_atttypetypmodcoll(table, condition->attnum, &condition->type, &typmod,
						  &condition->collation);
	type = lookup_type_cache(condition->type, TYPECACHE_EQ_OPR);
	if (!OidIsValid(type->eq_opr))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("column \"%s\" has no equality operator", column),
				errhint("Use another column in the filter."));
	condition->equal = type->eq_opr;
	condition->equal_function = palloc_object(FmgrInfo);
	fmgr_info(get_opcode(condition->equal), condition->equal_function);
	condition->values = palloc_array(Datum, list_length(texts));
	foreach(cell, texts)
		condition->values[foreach_current_index(cell)] =
			rp_datum_parse(condition->type, lfirst(cell));
	return condition;
}

List *
rp_filter_columns(Jsonb *filter)
{
	List *names = NIL;
	JsonbIterator *members;
	JsonbIteratorToken token;
	JsonbValue key;

	if (filter == NULL)
		return NIL;
	if (!JB_ROOT_IS_OBJECT(filter))
		filter_refuse();
	members = JsonbIteratorInit(&filter->root);
	while ((token = JsonbIteratorNext(&members, &key, true)) != WJB_DONE)
	{
		if (token == WJB_KEY)
			names = lappend(names, scalar_text(&key));
	}
	return names;
}

static JsonbValue *
allowed_of(Jsonb *filter, const char *column)
{
	return getKeyJsonValueFromContainer(&filter->root, column, (int) strlen(column), NULL);
}

/* Read the values with the present settings. */
static List *
conditions_make(Jsonb *filter, Oid table)
{
	List *conditions = NIL;
	const ListCell *cell;

	foreach(cell, rp_filter_columns(filter))
		conditions =
			lappend(conditions, condition_make(table, lfirst(cell),
											   texts_of(allowed_of(filter, lfirst(cell)))));
	return conditions;
}

List *
rp_filter_make(Jsonb *filter, Oid table)
{
	List *conditions;
	int level;

	if (filter == NULL)
		return NIL;
	level = NewGUCNestLevel();
	rp_pinned_settings_set(); /* a date means the same in each session */
	conditions = conditions_make(filter, table);
	AtEOXact_GUC(false, level);
	return conditions;
}

static void
name_append(StringInfo json, const char *column)
{
	appendStringInfoString(json, json->len > 0 ? ", " : "");
	escape_json(json, column);
	appendStringInfoChar(json, ':');
}

static void
value_append(StringInfo json, JsonbValue *value)
{
	(void) JsonbToCString(json, &JsonbValueToJsonb(value)->root, 0);
}

static Jsonb *
members_parse(const StringInfoData *members)
{
	return DatumGetJsonbP(
		DirectFunctionCall1(jsonb_in, CStringGetDatum(psprintf("{%s}", members->data))));
}

/* Append value i of a condition. A number or a Boolean of JSON depends on no setting. */
static void
canonical_append(StringInfo json, const RpCondition *condition, int i, JsonbValue *given)
{
	if (given->type == jbvString)
		escape_json(json, rp_datum_text(condition->type, condition->values[i]));
	else
		value_append(json, given);
}

Jsonb *
rp_filter_canonical(Jsonb *filter, Oid table)
{
	const List *conditions = conditions_make(filter, table);
	StringInfo json = makeStringInfo();
	int level = NewGUCNestLevel();
	const ListCell *cell;

	rp_pinned_settings_set();
	foreach(cell, conditions)
	{
		const RpCondition *condition = lfirst(cell);
		JsonbValue *allowed = allowed_of(filter, condition->column);

		name_append(json, condition->column);
		if (allowed->type != jbvBinary)
		{
			canonical_append(json, condition, 0, allowed);
			continue;
		}
		for (int i = 0; i < list_length(condition->texts); i++)
		{
			appendStringInfoChar(json, i == 0 ? '[' : ',');
			canonical_append(json, condition, i,
							 getIthJsonbValueFromContainer(allowed->val.binary.data, i));
		}
		appendStringInfoChar(json, ']');
	}
	AtEOXact_GUC(false, level);
	return filter != NULL ? members_parse(json) : NULL;
}

Jsonb *
rp_filter_renamed(Jsonb *filter, RpColumnRename rename, const void *arg)
{
	StringInfo json = makeStringInfo();
	const ListCell *cell;

	foreach(cell, rp_filter_columns(filter))
	{
		name_append(json, rename(lfirst(cell), arg));
		value_append(json, allowed_of(filter, lfirst(cell)));
	}
	return filter != NULL ? members_parse(json) : NULL;
}

bool
rp_filters_are_equal(Jsonb *a, Jsonb *b)
{
	return a == NULL || b == NULL ? a == b : compareJsonbContainers(&a->root, &b->root) == 0;
}

static bool
condition_allows(const RpCondition *condition, Datum value)
{
	for (int i = 0; i < list_length(condition->texts); i++)
	{
		if (DatumGetBool(FunctionCall2Coll(condition->equal_function, condition->collation, value,
										   condition->values[i])))
			return true;
	}
	return false;
}

bool
rp_filter_covers(const List *conditions, TupleTableSlot *row)
{
	const ListCell *cell;

	foreach(cell, conditions)
	{
		const RpCondition *condition = lfirst(cell);
		bool isnull;
		Datum value = slot_getattr(row, condition->attnum, &isnull);

		if (isnull || !condition_allows(condition, value))
			return false;
	}
	return true;
}

const RpCondition *
rp_filter_find(const List *conditions, const char *column)
{
	const ListCell *cell;

	foreach(cell, conditions)
	{
		if (strcmp(((RpCondition *) lfirst(cell))->column, column) == 0)
			return lfirst(cell);
	}
	return NULL;
}

bool
rp_filters_overlap(const List *a, const List *b)
{
	const ListCell *cell;

	foreach(cell, a)
	{
		const RpCondition *one = lfirst(cell);
		const RpCondition *other = rp_filter_find(b, one->column);
		bool share = other == NULL;

		for (int i = 0; !share && i < list_length(one->texts); i++)
			share = condition_allows(other, one->values[i]);
		if (!share)
			return false;
	}
	return true;
}

char *
rp_filter_clause(const List *conditions)
{
	StringInfo clause = makeStringInfo();
	const ListCell *cell;
	const ListCell *text;

	appendStringInfoString(clause, "true");
	foreach(cell, conditions)
	{
		const RpCondition *condition = lfirst(cell);
		Oid base = getBaseType(condition->type);

		appendStringInfoString(clause, " AND (false");
		foreach(text, condition->texts)
		{
			appendStringInfoString(clause, " OR ");
			generate_operator_clause(clause, quote_identifier(condition->column), condition->type,
									 condition->equal,
									 psprintf("%s::%s", quote_literal_cstr(lfirst(text)),
											  format_type_with_typemod(base, -1)),
									 base);
		}
		appendStringInfoChar(clause, ')');
	}
	return clause->data;
}
