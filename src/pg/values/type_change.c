/*
 * type_change.c
 *	  Reads the description of how the type of a column was changed.
 *
 * schema/late_rows/retype.c writes it, and has the format.
 *
 * Called by conversion.c and schema/late_rows/translation.c.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "support/texts.h"
#include "values/sent_type.h"
#include "values/type_change.h"

void
rp_type_change_read(const char *description, Oid table, RpTypeChange *change)
{
	bool in_settings = true;
	List *texts;

	*change = (RpTypeChange) {rp_reshape_parse(description), .cast_code = ""};
	if (change->reshape != NULL)
		return;
	texts = rp_texts_split(description);
	for (int i = 0; i + 1 < list_length(texts); i += 2)
	{
		char *name = list_nth(texts, i);
		char *value = list_nth(texts, i + 1);
		RpChangedType *type;

		if (name[0] == '\0')
			in_settings = false;
		else if (in_settings)
			change->settings = lappend(lappend(change->settings, name), value);
		else if (strcmp(name, RP_USING) == 0)
		{
			change->using = value;
			change->before_using = list_length(change->types);
		}
		else if (strcmp(name, RP_USING_CODE) == 0)
			change->code = value;
		else if (strcmp(name, RP_USING_TYPES) == 0)
			change->needs = rp_texts_split(value);
		else if (strcmp(name, RP_USING_COLLATIONS) == 0)
			change->collations = rp_texts_split(value);
		else if (strcmp(name, RP_CAST_CODE) == 0)
			change->cast_code = value;
		else if (strcmp(name, RP_USING_ROLE) == 0)
			change->author = value;
		else if (strcmp(name, RP_USING_INPUT) == 0 || strcmp(name, RP_USING_SOURCE) == 0)
			change->sources =
				lappend(change->sources, strcmp(name, RP_USING_SOURCE) == 0 ? value : NULL);
		else
		{
			type = palloc0_object(RpChangedType);
			type->id = rp_sent_type(name, table);
			type->typmod = pg_strtoint32(value);
			if (OidIsValid(type->id))
				change->types = lappend(change->types, type);
		}
	}
}

List *
rp_change_pairs(const char *description)
{
	List *texts = rp_texts_split(description);

	return texts != NIL && strcmp(linitial(texts), RP_RESHAPE) != 0 ? texts : NIL;
}

bool
rp_change_calls_functions(const char *description)
{
	List *texts = rp_change_pairs(description);

	for (int i = 0; i + 1 < list_length(texts); i += 2)
	{
		if (strcmp(list_nth(texts, i), RP_USING_CODE) == 0)
			return *(char *) list_nth(texts, i + 1) != '\0';
	}
	return false;
}
