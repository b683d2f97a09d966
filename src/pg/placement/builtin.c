/*
 * builtin.c
 *	  Which expressions a node computes for another one.
 *
 * These expressions run no code of a user, read nothing but their arguments, and depend on no
 * setting. Object identifier types are excluded: OIDs differ between nodes, and some immutable
 * functions call the code that an OID names.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_aggregate.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_coerce.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "placement/builtin.h"

bool
rp_type_is_builtin(Oid type)
{
	Oid element = get_element_type(type);
	char kind = get_typtype(type);

	if (OidIsValid(element))
		return rp_type_is_builtin(element);
	if (kind == TYPTYPE_ENUM || type == INT4OID)
		return true;
	return type < FirstGenbkiObjectId && type != ACLITEMOID && !IsBinaryCoercible(type, OIDOID) &&
		   (kind == TYPTYPE_BASE || kind == TYPTYPE_RANGE || kind == TYPTYPE_MULTIRANGE);
}

/* check_functions_in_node() callback. */
static bool
is_foreign_function(Oid function, void *context)
{
	(void) context;
	return function >= FirstGenbkiObjectId || func_volatile(function) != PROVOLATILE_IMMUTABLE ||
		   get_func_retset(function);
}

/* An aggregate can be marked immutable although its functions are not, as jsonb_object_agg() is. */
static bool
is_foreign_aggregate(Oid aggregate)
{
	Oid transition =
		GetSysCacheOid1(AGGFNOID, Anum_pg_aggregate_aggtransfn, ObjectIdGetDatum(aggregate));
	Oid final =
		GetSysCacheOid1(AGGFNOID, Anum_pg_aggregate_aggfinalfn, ObjectIdGetDatum(aggregate));

	return is_foreign_function(transition, NULL) ||
		   (OidIsValid(final) && is_foreign_function(final, NULL));
}

bool
rp_node_is_builtin(Node *node)
{
	switch (nodeTag(node))
	{
		case T_Var:
			return ((Var *) node)->varattno > 0 && ((Var *) node)->varlevelsup == 0 &&
				   rp_type_is_builtin(getBaseType(exprType(node)));
		case T_Aggref:
			if (((Aggref *) node)->aggkind != AGGKIND_NORMAL ||
				((Aggref *) node)->aggorder != NIL ||
				is_foreign_aggregate(((Aggref *) node)->aggfnoid))
				return false;
			break;
		case T_Const:
		case T_Param:
		case T_FuncExpr:
		case T_OpExpr:
		case T_DistinctExpr:
		case T_ScalarArrayOpExpr:
		case T_BoolExpr:
		case T_NullTest:
		case T_BooleanTest:
		case T_RelabelType:
		case T_CollateExpr:
		case T_CaseExpr:
		case T_CoalesceExpr:
			break;
		default:
			return false;
	}
	return rp_type_is_builtin(getBaseType(exprType(node))) &&
		   !check_functions_in_node(node, is_foreign_function, NULL);
}
