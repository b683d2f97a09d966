/*
 * handler_function.c
 *	  Which functions can decide the conflicts of a table.
 *
 *	  f(older T, newer T, conflict replp2p.conflict) RETURNS T, IMMUTABLE
 *
 * T is the row type of the table, or of a table of which it is a partition. Of several functions
 * with one name, that for the nearest table counts.
 *
 * The function runs as the owner of the table, so it must belong to that owner or to a superuser.
 * Otherwise another node could choose the function of any local role.
 *
 * Called when a handler is set (rules.c), and by handlers.c, because the function may
 * have been dropped or replaced since.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/partition.h"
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

/* Return the row types that a function for a table can take, the nearest one first. */
static List *
row_types(Oid relid)
{
	List *types =
		lcons_oid(relid, get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL);
	ListCell *cell;

	foreach(cell, types)
		lfirst_oid(cell) = get_rel_type_id(lfirst_oid(cell));
	return types;
}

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
		Oid row = proc->pronargs == 3 ? proc->proargtypes.values[0] : InvalidOid;
		Oid owner = ((Form_pg_class) GETSTRUCT(class))->relowner;

		if (proc->prokind != PROKIND_FUNCTION)
			why = "It is not an ordinary function.";
		else if (!OidIsValid(row) || !list_member_oid(row_types(relid), row) ||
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
rp_handler_function_named(const char *name, Oid relid)
{
	Oid conflict = get_rel_type_id(rp_catalog_table("conflict"));
	RpCatalog catalog;
	Oid function = InvalidOid;
	ListCell *cell;

	rp_catalog_open(&catalog); /* a client may have no right to use the schema */
	foreach(cell, row_types(relid))
	{
		Oid arguments[] = {lfirst_oid(cell), lfirst_oid(cell), conflict};

		if (!OidIsValid(function))
			function = LookupFuncName(rp_qualified_name(name), 3, arguments, true);
	}
	rp_catalog_close(&catalog);
	return function;
}

Oid
rp_handler_function_find(const char *name, Oid relid)
{
	Oid function = rp_handler_function_named(name, relid);

	return rp_handler_function_unfit(function, relid) == NULL ? function : InvalidOid;
}
