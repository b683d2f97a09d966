/*
 * retype.c
 *	  How the type of a column was changed.
 *
 * ALTER TABLE ... TYPE converts the rows that exist. An older row that arrives later must be
 * converted in the same way (values/conversion.c). For that, this file writes down the types
 * through which a value went, and the settings on which their casts can depend, as text[]:
 *
 *	  {setting, value, ..., "", "", old type, modifier, type in USING, modifier, ..., new type,
 *	  modifier, RP_CAST_CODE, the code of the casts}
 *
 * The last setting is RP_CHANGE_TIME, because a cast of the text 'now' depends on it.
 *
 * If USING is more than casts, these pairs replace its types: RP_USING and the expression, or "" if
 * it cannot be repeated; RP_USING_CODE and the code of its functions; RP_USING_ROLE and its author;
 * RP_USING_TYPES and what it needs of its types; RP_USING_COLLATIONS and those of its parameters;
 * RP_USING_INPUT and {column, type} for each other column that it reads.
 *
 * Types are named, because their OIDs differ on each node, and a joining node copies the text.
 *
 * ALTER TYPE ... RENAME VALUE, ADD ATTRIBUTE and DROP ATTRIBUTE change the text of existing values,
 * also in columns of types that contain the changed one. For each such column, this file writes
 * down where in a value the changed type is, and what has changed. values/reshape.c has the format.
 *
 * Called by table_changes.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/parsenodes.h"
#include "parser/parse_type.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "rights/owner.h"
#include "schema/exec_context.h"
#include "schema/late_rows/retype.h"
#include "schema/late_rows/using.h"
#include "support/texts.h"
#include "values/conversion.h"
#include "values/reshape.h"
#include "values/type_change.h"

/* Settings on which the result of a cast can depend. */
static const char *const valued[] = {RP_MEANING_SETTINGS, "default_text_search_config"};

static void pair_append(List **texts, const char *first, const char *second);
static void settings_append(List **texts, Datum settings);
static List *using_append(List **texts, const char *column, const RpTableCommand *command);
static void expression_append(List **texts, const RpUsing *using);
static void type_append(List **texts, const RpColumnType *type);
static bool part_append(List **texts, const List *reshaped, Oid type);
static bool row_append(List **texts, const List *reshaped, Oid type, const RpReshaped *change);

char *
rp_retype_text(const RpTableCommand *command, const RpColumns *before, const RpColumn *column,
			   const RpColumnType *new)
{
	const RpUsing *using = rp_using_read(command, before, column);
	List *texts = NIL;
	List *cast_types;

	settings_append(&texts, command->settings);
	pair_append(&texts, RP_CHANGE_TIME, psprintf(INT64_FORMAT, command->began_at));
	pair_append(&texts, "", "");
	type_append(&texts, &column->type);
	if (using != NULL)
	{
		expression_append(&texts, using);
		cast_types = using->is_repeatable ? list_make1_oid(using->type) : NIL;
	}
	else
		cast_types = lcons_oid(column->type.id, using_append(&texts, column->name, command));
	type_append(&texts, new);
	pair_append(&texts, RP_CAST_CODE, rp_cast_code_of_types(lappend_oid(cast_types, new->id)));
	return rp_texts_join(texts);
}

static void
pair_append(List **texts, const char *first, const char *second)
{
	*texts = lappend(lappend(*texts, pstrdup(first)), pstrdup(second));
}

/* Append those settings on which a value can depend. */
static void
settings_append(List **texts, Datum settings)
{
	Datum *all;
	int n;

	deconstruct_array(DatumGetArrayTypeP(settings), TEXTOID, -1, false, TYPALIGN_INT, &all, NULL,
					  &n);
	for (int i = 0; i + 1 < n; i += 2)
	{
		char *name = TextDatumGetCString(all[i]);

		for (size_t v = 0; v < lengthof(valued); v++)
		{
			if (strcmp(valued[v], name) == 0)
				pair_append(texts, name, TextDatumGetCString(all[i + 1]));
		}
	}
}

/* Append the types to which USING casts the column, in that order. Returns their OIDs. */
static List *
using_append(List **texts, const char *column, const RpTableCommand *command)
{
	const Node *statement = command->statement;
	List *casts = NIL;
	List *types = NIL;
	ListCell *cell;
	RpOwner before;
	int level;

	if (!IsA(statement, AlterTableStmt))
		return NIL;
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);
		Node *expression;

		if (part->subtype != AT_AlterColumnType || strcmp(part->name, column) != 0)
			continue;
		for (expression = castNode(ColumnDef, part->def)->raw_default;
			 expression != NULL && IsA(expression, TypeCast);
			 expression = ((TypeCast *) expression)->arg)
			casts = lcons(((TypeCast *) expression)->typeName, casts);
	}
	if (casts == NIL)
		return NIL;
	level = rp_exec_context_resume(command->role, command->settings, &before);
	foreach(cell, casts)
	{
		RpColumnType type;

		typenameTypeIdAndMod(NULL, lfirst(cell), &type.id, &type.typmod);
		type_append(texts, &type);
		types = lappend_oid(types, type.id);
	}
	rp_exec_context_end(level, &before);
	return types;
}

static void
expression_append(List **texts, const RpUsing *using)
{
	ListCell *cell;

	pair_append(texts, RP_USING, using->is_repeatable ? using->text : "");
	pair_append(texts, RP_USING_CODE, using->is_repeatable ? using->code : "");
	pair_append(texts, RP_USING_TYPES, rp_texts_join(using->types));
	pair_append(texts, RP_USING_COLLATIONS, rp_texts_join(using->collations));
	pair_append(texts, RP_USING_ROLE, GetUserNameFromId(using->author, false));
	foreach(cell, using->inputs)
	{
		const RpColumn *input = lfirst(cell);

		pair_append(texts, RP_USING_INPUT,
					rp_texts_join(
						list_make2(pstrdup(input->name),
								   format_type_be_qualified(getBaseType(input->type.id)))));
	}
}

static void
type_append(List **texts, const RpColumnType *type)
{
	pair_append(texts, format_type_be_qualified(type->id), psprintf("%d", type->typmod));
}

RpReshaped *
rp_relabelled(const RpTableCommand *command)
{
	const AlterEnumStmt *alter = (const AlterEnumStmt *) command->statement;
	RpReshaped *reshaped;
	RpOwner before;
	Type type;
	int level;

	if (!IsA(alter, AlterEnumStmt) || alter->oldVal == NULL)
		return NULL;
	reshaped = palloc0_object(RpReshaped);
	reshaped->old_label = alter->oldVal;
	reshaped->new_label = alter->newVal;
	level = rp_exec_context_resume(command->role, command->settings, &before);
	type = typenameType(NULL, makeTypeNameFromNameList(alter->typeName), NULL);
	reshaped->type = typeTypeId(type);
	/* another session can have changed what the name means since the server has checked this */
	if (!has_privs_of_role(command->role, ((Form_pg_type) GETSTRUCT(type))->typowner))
		aclcheck_error_type(ACLCHECK_NOT_OWNER, reshaped->type);
	ReleaseSysCache(type);
	rp_exec_context_end(level, &before);
	return reshaped;
}

char *
rp_reshape_text(const List *reshaped, Oid type)
{
	List *texts = list_make1(RP_RESHAPE);

	return part_append(&texts, reshaped, type) ? rp_texts_join(texts) : NULL;
}

/* Append how values of a type are composed. Return whether any component type has changed. */
static bool
part_append(List **texts, const List *reshaped, Oid type)
{
	const RpReshaped *change = NULL;
	ListCell *cell;
	Oid inner;

	check_stack_depth();
	type = getBaseType(type);
	foreach(cell, reshaped)
	{
		if (((RpReshaped *) lfirst(cell))->type == type)
			change = lfirst(cell);
	}
	if (change != NULL && change->old_label != NULL)
	{
		*texts = lappend(lappend(lappend(*texts, "label"), change->old_label), change->new_label);
		return true;
	}
	if (OidIsValid(inner = get_element_type(type)))
	{
		*texts = lappend(*texts, "array");
		return part_append(texts, reshaped, inner);
	}
	if (OidIsValid(inner = get_range_subtype(type)) ||
		(OidIsValid(inner = get_multirange_range(type)) &&
		 OidIsValid(inner = get_range_subtype(inner))))
	{
		*texts = lappend(*texts, "range");
		return part_append(texts, reshaped, inner);
	}
	if (OidIsValid(get_typ_typrelid(type)))
		return row_append(texts, reshaped, type, change);
	*texts = lappend(*texts, "keep");
	return false;
}

/* Like part_append(), for a row type. change: NULL if it has the same attributes as before. */
static bool
row_append(List **texts, const List *reshaped, Oid type, const RpReshaped *change)
{
	List *attributes = change != NULL ? change->attributes : NIL;
	bool changed = change != NULL;
	ListCell *cell;

	if (change == NULL)
	{
		TupleDesc desc = lookup_rowtype_tupdesc(type, -1);

		for (int a = 0; a < desc->natts; a++)
		{
			if (!TupleDescAttr(desc, a)->attisdropped)
				attributes = lappend_oid(attributes, TupleDescAttr(desc, a)->atttypid);
		}
		ReleaseTupleDesc(desc);
	}
	*texts = lappend(lappend(*texts, "row"), psprintf("%d", list_length(attributes)));
	foreach(cell, attributes)
	{
		if (OidIsValid(lfirst_oid(cell)))
			changed |= part_append(texts, reshaped, lfirst_oid(cell));
		else
			*texts = lappend(*texts, "drop");
	}
	*texts = lappend(*texts, psprintf("%d", change != NULL ? change->nadded : 0));
	return changed;
}
