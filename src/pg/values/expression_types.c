/*
 * expression_types.c
 *	  What the text of a USING expression does not say about its types and parameters.
 *
 * The text is parsed again when an older row arrives. By then, a type can be gone, or have other
 * labels or attributes under the same name. The expression would then compute something else
 * without an error. For example, an enum does not sort as its labels do.
 *
 * Called by schema/late_rows/using.c and conversion.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_enum.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"
#include "utils/varlena.h"

#include "values/expression_types.h"

typedef struct Description
{
	List *types; /* OIDs, in the order in which they were met */
	List *parts; /* char *; each begins with the position of its type */
} Description;

static void type_describe(Description *description, Oid type);

static int
label_compare(const ListCell *a, const ListCell *b)
{
	float4 left = ((Form_pg_enum) lfirst(a))->enumsortorder;
	float4 right = ((Form_pg_enum) lfirst(b))->enumsortorder;

	return (left > right) - (left < right);
}

static void
labels_describe(Description *description, Oid type, int position)
{
	CatCList *rows = SearchSysCacheList1(ENUMTYPOIDNAME, ObjectIdGetDatum(type));
	List *labels = NIL;
	const ListCell *cell;

	for (int i = 0; i < rows->n_members; i++)
		labels = lappend(labels, GETSTRUCT(&rows->members[i]->tuple));
	list_sort(labels, label_compare);
	foreach(cell, labels)
		description->parts =
			lappend(description->parts,
					psprintf("%d %s", position, NameStr(((Form_pg_enum) lfirst(cell))->enumlabel)));
	ReleaseSysCacheList(rows);
}

static void
attributes_describe(Description *description, Oid type, int position)
{
	TupleDesc desc = lookup_rowtype_tupdesc_copy(type, -1);

	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		Oid base = att->attisdropped ? InvalidOid : getBaseType(att->atttypid);

		if (att->attisdropped)
			continue;
		description->parts =
			lappend(description->parts, psprintf("%d %s %u", position, NameStr(att->attname),
												 base < FirstNormalObjectId ? base : InvalidOid));
		type_describe(description, base);
	}
}

static void
type_describe(Description *description, Oid type)
{
	int position = list_length(description->types);

	check_stack_depth();
	type = type >= FirstNormalObjectId ? getBaseType(type) : type;
	if (type < FirstNormalObjectId || list_member_oid(description->types, type))
		return;
	description->types = lappend_oid(description->types, type);
	description->parts = lappend(description->parts, psprintf("%d%c", position, get_typtype(type)));
	if (type_is_enum(type))
		labels_describe(description, type, position);
	if (type_is_rowtype(type))
		attributes_describe(description, type, position);
	type_describe(description, get_element_type(type));
	type_describe(description, get_range_subtype(type));
	type_describe(description, get_multirange_range(type));
}

/* Return whether a node needs only the text of a parameter. */
static bool
reads_text(const Node *node)
{
	const Expr *argument = NULL;

	if (IsA(node, CoerceViaIO))
		argument = ((const CoerceViaIO *) node)->arg;
	else if (IsA(node, ArrayCoerceExpr) &&
			 IsA(((const ArrayCoerceExpr *) node)->elemexpr, CoerceViaIO))
		argument = ((const ArrayCoerceExpr *) node)->arg;
	else if (IsA(node, RelabelType) && exprType(node) == TEXTOID)
		argument = ((const RelabelType *) node)->arg;
	else if (IsA(node, NullTest) && !((const NullTest *) node)->argisrow)
		argument = ((const NullTest *) node)->arg;
	return argument != NULL && IsA(argument, Param);
}

static bool
node_describe(Node *node, void *description)
{
	if (node == NULL)
		return false;
	if (!IsA(node, List) && !IsA(node, CaseWhen))
		type_describe(description, exprType(node));
	return !reads_text(node) && expression_tree_walker(node, node_describe, description);
}

List *
rp_expression_types(Node *expression)
{
	Description description = {NIL, NIL};

	if (!IsA(expression, Param))
		(void) node_describe(expression, &description);
	return description.parts;
}

/* Further labels change no result for an older value, so they are allowed. */
bool
rp_expression_types_fit(Node *expression, const List *needs)
{
	int found = 0;
	const ListCell *cell;

	foreach(cell, rp_expression_types(expression))
	{
		if (found < list_length(needs) && strcmp(lfirst(cell), list_nth(needs, found)) == 0)
			found++;
	}
	return found == list_length(needs);
}

static bool
node_collate(Node *node, void *names)
{
	Param *parameter = (Param *) node;
	const char *name;

	if (node == NULL || !IsA(node, Param))
		return expression_tree_walker(node, node_collate, names);
	name = parameter->paramid <= list_length(names) ? list_nth(names, parameter->paramid - 1) : "";
	if (name[0] != '\0')
		parameter->paramcollid =
			get_collation_oid(textToQualifiedNameList(cstring_to_text(name)), false);
	return false;
}

void
rp_parameters_collate(Node *expression, List *names)
{
	(void) node_collate(expression, names);
}
