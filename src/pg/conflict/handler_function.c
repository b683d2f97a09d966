/*
 * handler_function.c
 *	  Which functions can decide the conflicts of a table.
 *
 *	  f(older T, newer T, conflict replp2p.conflict) RETURNS T, IMMUTABLE
 *
 * T is the row type of the table. The function runs as the owner of the table, so it must belong to
 * that owner or to a superuser. Otherwise another node could choose the function of any local role.
 *
 * Called when a handler is set (sql/set_handler.c), and by handlers.c, because the function may
 * have been dropped or replaced since.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_class.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "parser/parse_func.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "conflict/handler_function.h"
#include "query/catalog.h"
#include "server/compat_rights.h"
#include "server/compat_values.h"

const char *
rp_handler_function_unfit(Oid function, Oid relid)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	HeapTuple class = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	Oid schema = rp_schema_oid();
	Oid conflict = GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, CStringGetDatum("conflict"),
								   ObjectIdGetDatum(schema));
	const char *why = NULL;

	if (!HeapTupleIsValid(tuple) || !HeapTupleIsValid(class))
		why = "It does not exist.";
	else
	{
		Form_pg_proc proc = (Form_pg_proc) GETSTRUCT(tuple);
		Oid row = ((Form_pg_class) GETSTRUCT(class))->reltype;
		Oid owner = ((Form_pg_class) GETSTRUCT(class))->relowner;

		if (proc->prokind != PROKIND_FUNCTION)
			why = "It is not an ordinary function.";
		else if (proc->pronargs != 3 || proc->proargtypes.values[0] != row ||
				 proc->proargtypes.values[1] != row || proc->proargtypes.values[2] != conflict)
			why = "It does not take two rows of the table and a replp2p.conflict.";
		else if (proc->prorettype != row || proc->proretset)
			why = "It does not return a row of the table.";
		else if (proc->provolatile != PROVOLATILE_IMMUTABLE)
			why =
				"It is not IMMUTABLE: all nodes must come to the same row, whenever they call it.";
		else if (proc->proowner != owner && !superuser_arg(proc->proowner))
			why = "It belongs neither to the owner of the table nor to a superuser.";
		else if (proc->prosecdef && proc->proowner != owner)
			why = "It is SECURITY DEFINER, and belongs to another role than the table.";
		else if (!rp_function_is_executable(function, owner))
			why = "The owner of the table may not execute it.";
	}
	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	if (HeapTupleIsValid(class))
		ReleaseSysCache(class);
	return why;
}

Oid
rp_handler_function_find(const char *name, Oid relid)
{
	Oid row = get_rel_type_id(relid);
	Oid schema = rp_schema_oid();
	Oid arguments[3];
	Oid function;

	arguments[0] = arguments[1] = row;
	arguments[2] = GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, CStringGetDatum("conflict"),
								   ObjectIdGetDatum(schema));
	function = LookupFuncName(rp_qualified_name(name), 3, arguments, true);
	if (OidIsValid(function) && rp_handler_function_unfit(function, relid) != NULL)
		return InvalidOid;
	return function;
}
