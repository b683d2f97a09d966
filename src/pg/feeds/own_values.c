/*
 * own_values.c
 *	  Keeps the values of the receiver's own columns while their row is out of its table.
 *
 * The old version of a row must leave if its new one has to wait for a unique value. Otherwise it
 * would keep the next row from its value, and a shift of all values could never be written in
 * pieces. So the waiting key stores the values that the sender cannot send again:
 *
 *	  {"shelf": "B7", "checked_on": null}
 *
 * Called by write_rows.c.
 */
#include "postgres.h"

#include "utils/fmgrprotos.h"
#include "utils/json.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"

#include "feeds/own_values.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "values/datum_text.h"

static bool
is_own(const RpOpenRelation *open, int a)
{
	Form_pg_attribute att = TupleDescAttr(open->map->desc, a);

	return !open->given[a] && !att->attisdropped && att->attgenerated == '\0';
}

bool
rp_own_columns_exist(const RpOpenRelation *open)
{
	for (int a = 0; a < open->map->natts; a++)
	{
		if (is_own(open, a))
			return true;
	}
	return false;
}

char *
rp_own_values_save(const RpOpenRelation *open)
{
	StringInfo json = makeStringInfo();
	RpOwner before;

	Assert(rp_own_columns_exist(open) && !TTS_EMPTY(open->local));
	slot_getallattrs(open->local);
	rp_owner_begin(open->map->role, &before); /* for the settings of rp_own_values_restore() */
	for (int a = 0; a < open->map->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(open->map->desc, a);

		if (!is_own(open, a))
			continue;
		appendStringInfoString(json, json->len == 0 ? "{" : ", ");
		escape_json(json, NameStr(att->attname));
		appendStringInfoString(json, open->local->tts_isnull[a] ? ": null" : ": ");
		if (!open->local->tts_isnull[a])
			escape_json(json, rp_datum_text(att->atttypid, open->local->tts_values[a]));
	}
	rp_owner_end(&before);
	appendStringInfoChar(json, '}');
	return json->data;
}

void
rp_own_values_restore(RpOpenRelation *open, const char *json)
{
	Jsonb *saved = DatumGetJsonbP(DirectFunctionCall1(jsonb_in, CStringGetDatum(json)));

	Assert(TTS_IS_VIRTUAL(open->store) && !TTS_EMPTY(open->store));
	for (int a = 0; JB_ROOT_IS_OBJECT(saved) && a < open->map->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(open->map->desc, a);
		const char *name = NameStr(att->attname);
		const JsonbValue *value =
			getKeyJsonValueFromContainer(&saved->root, name, (int) strlen(name), NULL);
		char *text;
		Oid function;
		Oid ioparam;
		RpOwner before;

		if (value == NULL || !is_own(open, a))
			continue;
		text = value->type == jbvString ? pnstrdup(value->val.string.val, value->val.string.len)
										: NULL;
		getTypeInputInfo(att->atttypid, &function, &ioparam);
		rp_owner_begin(rp_input_role(att->atttypid, open->map->owner), &before);
		open->store->tts_values[a] = OidInputFunctionCall(function, text, ioparam, att->atttypmod);
		open->store->tts_isnull[a] = text == NULL;
		rp_owner_end(&before);
	}
}
