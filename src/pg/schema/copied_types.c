/*
 * copied_types.c
 *	  Types that a command names as column%TYPE.
 *
 * The server records no dependency on the relation of such a column. So the objects of a command do
 * not show that it needs a temporary relation, which other nodes lack. Only its parse tree does.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"

#include "schema/copied_types.h"

static List *parts_of(Node *node);

bool
rp_copies_temporary_type(Node *node)
{
	ListCell *cell;

	if (node == NULL)
		return false;
	check_stack_depth();
	if (IsA(node, TypeName) && ((TypeName *) node)->pct_type)
	{
		List *names = list_delete_last(list_copy(((TypeName *) node)->names));
		Oid relation = RangeVarGetRelid(makeRangeVarFromNameList(names), NoLock, true);

		return isAnyTempNamespace(get_rel_namespace(relation));
	}
	foreach(cell, parts_of(node))
	{
		if (rp_copies_temporary_type(lfirst(cell)))
			return true;
	}
	return false;
}

/* Return the parts of a parse tree in which the grammar allows %TYPE. Some can be NULL. */
static List *
parts_of(Node *node)
{
	switch (nodeTag(node))
	{
		case T_List:
			return (List *) node;
		case T_DefElem:
			return list_make1(((DefElem *) node)->arg);
		case T_FunctionParameter:
			return list_make1(((FunctionParameter *) node)->argType);
		case T_ObjectWithArgs:
			return list_make2(((ObjectWithArgs *) node)->objargs,
							  ((ObjectWithArgs *) node)->objfuncargs);
		case T_CreateFunctionStmt:
			return list_make2(((CreateFunctionStmt *) node)->parameters,
							  ((CreateFunctionStmt *) node)->returnType);
		case T_AlterFunctionStmt:
			return list_make1(((AlterFunctionStmt *) node)->func);
		case T_GrantStmt:
			return ((GrantStmt *) node)->objects;
		case T_DropStmt:
			return ((DropStmt *) node)->objects;
		case T_CommentStmt:
			return list_make1(((CommentStmt *) node)->object);
		case T_SecLabelStmt:
			return list_make1(((SecLabelStmt *) node)->object);
		case T_RenameStmt:
			return list_make1(((RenameStmt *) node)->object);
		case T_AlterOwnerStmt:
			return list_make1(((AlterOwnerStmt *) node)->object);
		case T_AlterObjectSchemaStmt:
			return list_make1(((AlterObjectSchemaStmt *) node)->object);
		case T_AlterObjectDependsStmt:
			return list_make1(((AlterObjectDependsStmt *) node)->object);
		case T_AlterExtensionContentsStmt:
			return list_make1(((AlterExtensionContentsStmt *) node)->object);
		case T_DefineStmt:
			return list_make2(((DefineStmt *) node)->args, ((DefineStmt *) node)->definition);
		case T_CreateRangeStmt:
			return ((CreateRangeStmt *) node)->params;
		case T_CreateCastStmt:
			return list_make1(((CreateCastStmt *) node)->func);
		default:
			return NIL;
	}
}
