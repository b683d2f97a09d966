/*
 * temporary_types.c
 *	  Refuses a temporary domain, enum or range type that would hide a built-in type.
 *
 * The server looks up the types in the body of a function when it runs, and tries temporary ones
 * first. So after CREATE DOMAIN pg_temp.text, a writer would choose the result of an index or a
 * generated column that casts to text. Other nodes would compute another one. There, the row could
 * displace any row, even if its writer has no right to delete.
 *
 * No catalog says which types a body uses, and the function can be later than the temporary type.
 * So all built-in names are refused, before the command can run any code. Other names need a
 * search_path of the function itself (query/search_path.c), which can put pg_temp last.
 *
 * Row types and their arrays are accepted, because applications have temporary tables with names
 * such as "line" or "path". A cast to a row type fails unless the value is written like a row.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

#include "guard/temporary_types.h"
#include "node/local_node.h"
#include "support/depend.h"

/*
 * Return the name of a type if it is temporary, and neither a row type nor an array. Otherwise
 * return NULL.
 */
static char *
temporary_name(Oid type)
{
	HeapTuple row = rp_accessed_row(TypeRelationId, type);
	Form_pg_type form = row != NULL ? (Form_pg_type) GETSTRUCT(row) : NULL;

	if (form == NULL || !isAnyTempNamespace(form->typnamespace) ||
		form->typtype == TYPTYPE_COMPOSITE || IsTrueArrayType(form))
		return NULL;
	return NameStr(form->typname);
}

void
rp_temporary_types_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	const char *name;

	if (class_id != TypeRelationId || (access != OAT_POST_CREATE && access != OAT_POST_ALTER) ||
		superuser() || !rp_extension_exists() || (name = temporary_name(object)) == NULL)
		return;
	if (SearchSysCacheExists2(TYPENAMENSP, CStringGetDatum(name),
							  ObjectIdGetDatum(PG_CATALOG_NAMESPACE)))
		ereport(ERROR, errcode(ERRCODE_RESERVED_NAME),
				errmsg("a temporary type cannot have the name of built-in type \"%s\"", name),
				errdetail("Functions of indexes and generated columns could compute other results "
						  "than on the other nodes of a replp2p group."),
				errhint("Choose another name."));
}
