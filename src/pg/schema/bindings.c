/*
 * bindings.c
 *	  Checks that the names in a command denote the same objects as on its origin.
 *
 * A command travels as text, and each node looks its names up again. An object that only one node
 * has can change the result: a table earlier in the search_path, or a function that fits better.
 *
 * So the origin sends the bindings of the command: the objects that it has touched, and those that
 * these use. Another node runs the command, and rolls it back in two cases:
 *
 *	  - It has touched an object in place of another one with the same name.
 *	  - It names an object, and only one of the two nodes has recorded a use of it.
 *
 * All else may differ. For example, DROP can cascade to a view that only this node has, and a new
 * partition gets the triggers that its parent has here.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_statistic_ext.h"
#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/formatting.h"
#include "utils/lsyscache.h"

#include "schema/bindings.h"
#include "support/depend.h"
#include "support/scratch.h"
#include "support/texts.h"

/* In place of a name: other nodes must use this function or operator, too. */
#define REQUIRED "required"

static List *bindings_of_touched(const RpTouched *touched);
static List *bindings_of_used(const RpTouched *touched);
static List *named_uses(const RpTouched *touched, const char *text, CommandId before);
static List *bindings_except(const List *bindings, const List *others);
static void substitutes_check(const List *extra, const List *missing);
static bool is_named(const ObjectAddress *object, const char *text);
static void binding_refuse(const char *identity, bool is_used_here);

/* Unlike getObjectIdentity(), this does not depend on the keywords of a server's version. */
static void
name_append(StringInfo out, Oid class_id, Oid object_id)
{
	const char *schema = get_namespace_name(rp_object_schema(class_id, object_id));
	const char *name = rp_object_name(class_id, object_id);

	if (schema != NULL && name != NULL)
		appendStringInfo(out, "%s.%s", schema, name);
}

static bool
has_arguments(const ObjectAddress *object)
{
	return object->classId == ProcedureRelationId || object->classId == OperatorRelationId;
}

static void
arguments_append(StringInfo out, const ObjectAddress *object)
{
	Oid operands[2];
	Oid *types = operands;
	int n = lengthof(operands);

	if (object->classId == ProcedureRelationId)
		(void) get_func_signature(object->objectId, &types, &n);
	else
		op_input_types(object->objectId, &operands[0], &operands[1]);
	appendStringInfoChar(out, '(');
	for (int i = 0; i < n; i++)
	{
		/* the name of an array type depends on the order in which types were created */
		Oid element = get_element_type(types[i]);

		appendStringInfoString(out, i > 0 ? "," : "");
		name_append(out, TypeRelationId, OidIsValid(element) ? element : types[i]);
		appendStringInfoString(out, OidIsValid(element) ? "[]" : "");
	}
	appendStringInfoChar(out, ')');
}

List *
rp_binding_add(List *bindings, const ObjectAddress *object)
{
	Oid schema = rp_object_schema(object->classId, object->objectId);
	const char *name = rp_object_name(object->classId, object->objectId);
	StringInfoData identity;

	/* a constraint is found through its table or domain */
	if (!OidIsValid(schema) || name == NULL || isAnyTempNamespace(schema) ||
		object->classId == ConstraintRelationId)
		return bindings;
	initStringInfo(&identity);
	appendStringInfo(&identity, "%s ", get_object_class_descr(object->classId));
	name_append(&identity, object->classId, object->objectId);
	if (has_arguments(object))
		arguments_append(&identity, object);
	return lappend(lappend(bindings, psprintf("%u %s", object->classId, name)), identity.data);
}

Datum
rp_bindings_find(const Node *statement, const char *text, const RpTouched *touched,
				 CommandId before)
{
	List *bindings;
	RpScratch scratch;
	ListCell *cell;

	/* these name only schemas and roles */
	if (IsA(statement, DropOwnedStmt) || IsA(statement, ReassignOwnedStmt) ||
		(IsA(statement, GrantStmt) &&
		 ((const GrantStmt *) statement)->targtype == ACL_TARGET_ALL_IN_SCHEMA))
		return (Datum) 0;
	scratch = rp_scratch_begin();
	bindings = list_concat(bindings_of_touched(touched), bindings_of_used(touched));
	/* a built-in one could take its place, and the server records no use of that */
	foreach(cell, named_uses(touched, text, before))
	{
		const List *binding = rp_binding_add(NIL, lfirst(cell));

		if (binding != NIL && has_arguments(lfirst(cell)))
			bindings = lappend(lappend(bindings, REQUIRED), lsecond(binding));
	}
	return rp_scratch_end_with(scratch, rp_texts_array(bindings));
}

void
rp_bindings_check(Datum bindings, const char *text, const RpTouched *touched, CommandId before)
{
	const List *there = rp_texts_list(bindings);
	const List *here;
	const List *known;
	const List *missing;
	RpScratch scratch;
	ListCell *cell;

	if (there == NIL)
		return;
	scratch = rp_scratch_begin();
	here = bindings_of_touched(touched);
	known = rp_texts_sorted(list_concat_copy(there, here));
	foreach(cell, named_uses(touched, text, before))
	{
		const List *binding = rp_binding_add(NIL, lfirst(cell));

		if (binding != NIL && !rp_texts_contain(known, lsecond(binding)))
			binding_refuse(lsecond(binding), true);
	}
	missing = bindings_except(there, list_concat_copy(here, bindings_of_used(touched)));
	substitutes_check(bindings_except(here, there), missing);
	/* with IF NOT EXISTS, the command may have done nothing */
	for (int i = 0; touched->objects != NIL && i < list_length(missing); i += 2)
	{
		if (strcmp(list_nth(missing, i), REQUIRED) == 0)
			binding_refuse(list_nth(missing, i + 1), false);
	}
	rp_scratch_end(scratch);
}

static List *
bindings_of_touched(const RpTouched *touched)
{
	List *bindings = list_copy(touched->bindings);
	RpWalk seen = {0};
	const ListCell *cell;

	foreach(cell, touched->objects)
	{
		const ObjectAddress *object = lfirst(cell);

		if (rp_walk_add(&seen, object->classId, object->objectId))
			bindings = rp_binding_add(bindings, object);
	}
	rp_walk_end(&seen);
	return bindings;
}

/* Add the objects that some rows of pg_depend refer to. An array type counts as its element. */
static void
uses_add(RpWalk *used, const List *rows)
{
	const ListCell *cell;

	foreach(cell, rows)
	{
		const FormData_pg_depend *row = lfirst(cell);
		bool is_array = row->refclassid == TypeRelationId && type_is_array(row->refobjid);

		(void) rp_walk_add(used, row->refclassid,
						   is_array ? get_element_type(row->refobjid) : row->refobjid);
	}
}

/* Return each object that a command has named, created or altered once: ObjectAddress *. */
static List *
users_of(const RpTouched *touched)
{
	RpWalk users = {0};
	const ListCell *cell;

	foreach(cell, list_concat_copy(touched->objects, touched->targets))
		(void) rp_walk_add(&users, ((ObjectAddress *) lfirst(cell))->classId,
						   rp_accessed_oid(lfirst(cell)));
	return users.waiting;
}

/* Return the bindings of all that the touched objects use. */
static List *
bindings_of_used(const RpTouched *touched)
{
	List *bindings = NIL;
	RpWalk used = {0};
	const ListCell *cell;

	foreach(cell, users_of(touched))
	{
		const ObjectAddress *user = lfirst(cell);

		uses_add(&used, rp_dependencies(user->classId, user->objectId));
	}
	foreach(cell, used.waiting)
		bindings = rp_binding_add(bindings, lfirst(cell));
	return bindings;
}

/* Return whether an object may be a copy from a parent, or by LIKE. rows: its dependencies. */
static bool
is_cloned(const RpTouched *touched, const ObjectAddress *object, const List *rows)
{
	const ListCell *cell;

	/* an index has no row type. That of a constraint can come from the command itself */
	if (touched->models != NIL &&
		(object->classId == StatisticExtRelationId ||
		 (object->classId == RelationRelationId && !OidIsValid(get_rel_type_id(object->objectId)) &&
		  !OidIsValid(get_index_constraint(object->objectId)))))
		return true;
	foreach(cell, rows)
	{
		if (((Form_pg_depend) lfirst(cell))->deptype == DEPENDENCY_PARTITION_PRI)
			return true;
	}
	return false;
}

/*
 * Return the objects that a command names, and of which it has recorded a use: ObjectAddress *. An
 * index or trigger that the server only clones or builds again does not count.
 */
static List *
named_uses(const RpTouched *touched, const char *text, CommandId before)
{
	RpWalk used = {0};
	List *named = NIL;
	const ListCell *cell;
	int nformer;

	uses_add(&used, touched->formerly_used);
	nformer = list_length(used.waiting);
	foreach(cell, users_of(touched))
	{
		const ObjectAddress *user = lfirst(cell);
		const List *rows = rp_dependencies_since(user->classId, user->objectId, before);

		if (!is_cloned(touched, user, rows))
			uses_add(&used, rows);
	}
	text = asc_tolower(text, strlen(text));
	for_each_from(cell, used.waiting, nformer)
	{
		if (is_named(lfirst(cell), text))
			named = lappend(named, lfirst(cell));
	}
	return named;
}

/* Return the bindings that are not among the others. */
static List *
bindings_except(const List *bindings, const List *others)
{
	const List *sorted = rp_texts_sorted(others);
	List *rest = NIL;

	for (int i = 0; i + 1 < list_length(bindings); i += 2)
	{
		if (!rp_texts_contain(sorted, list_nth(bindings, i + 1)))
			rest = lappend(lappend(rest, list_nth(bindings, i)), list_nth(bindings, i + 1));
	}
	return rest;
}

/* ERROR if an object that only this node has touched has the name of one that it has not. */
static void
substitutes_check(const List *extra, const List *missing)
{
	missing = rp_texts_sorted(missing);
	for (int i = 0; i < list_length(extra); i += 2)
	{
		if (rp_texts_contain(missing, list_nth(extra, i)))
			binding_refuse(list_nth(extra, i + 1), true);
	}
}

static bool
is_letter(char c)
{
	return isalnum((unsigned char) c) || c == '_' || IS_HIGHBIT_SET(c);
}

/* Return whether a text in lower case may have a name as a word, also inside a literal. */
static bool
has_word(const char *text, const char *name)
{
	size_t length = strlen(name);
	bool may_be_truncated = length + MAX_MULTIBYTE_CHAR_LEN >= NAMEDATALEN;

	if (strpbrk(name, "\"'\\") != NULL || strstr(text, "u&") != NULL)
		return true; /* it may be escaped */
	name = asc_tolower(name, length);
	for (const char *at = strstr(text, name); at != NULL; at = strstr(at + 1, name))
	{
		if ((at == text || !is_letter(at[-1])) && (may_be_truncated || !is_letter(at[length])))
			return true;
	}
	return false;
}

/*
 * Return whether a command may have looked up an object of a user. LIKE and IN do not name their
 * operators. The objects of the server and of extensions depend on their versions.
 */
static bool
is_named(const ObjectAddress *object, const char *text)
{
	const char *name = rp_object_name(object->classId, object->objectId);

	return name != NULL && object->objectId >= FirstNormalObjectId &&
		   !OidIsValid(getExtensionOfObject(object->classId, object->objectId)) &&
		   (object->classId == OperatorRelationId || has_word(text, name));
}

static void
binding_refuse(const char *identity, bool is_used_here)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			is_used_here
				? errmsg("a schema change would use %s here, unlike on its own node", identity)
				: errmsg("a schema change would not use %s here, unlike on its own node", identity),
			errdetail("An object of that name exists on only one of the two nodes."),
			errhint("Find out which object the command has used on its own node. Run it here for "
					"that object, with replp2p.replicate_ddl set to \"off\". If it is still listed "
					"then, call replp2p.skip_failed()."));
}
