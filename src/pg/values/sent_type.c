/*
 * sent_type.c
 *	  The name by which nodes tell each other the type of a column.
 *
 * Any role could take the name of a dropped type, and its casts would run as the owner of the
 * table. So a type counts only if it belongs to that owner or to a superuser.
 *
 * A sender names the base type of a domain. So the owner of the domain cannot choose how a value is
 * read, by giving the domain's name to another type.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "support/attempt.h"
#include "values/sent_type.h"

/* The name of a type, and the type or InvalidOid. */
typedef struct NamedType
{
	const char *name;
	Oid type;
} NamedType;

/* Look up the type of that name. ERROR if it cannot be the name of a type. */
static void
type_find(void *arg)
{
	NamedType *named = arg;
	LOCAL_FCINFO(call, 1);
	Datum type;

	InitFunctionCallInfoData(*call, NULL, 1, InvalidOid, NULL, NULL);
	call->args[0].value = CStringGetTextDatum(named->name);
	call->args[0].isnull = false;
	type = to_regtype(call);
	named->type = call->isnull ? InvalidOid : DatumGetObjectId(type);
}

/* Return the type of that name, or InvalidOid. */
static Oid
type_by_name(const char *name)
{
	NamedType named = {name, InvalidOid};

	(void) rp_attempt(type_find, &named);
	return named.type;
}

/* Return whether a type and its base types belong to the owner of a table, or to superusers. */
static bool
type_is_trusted(Oid type, Oid table)
{
	while (OidIsValid(type))
	{
		HeapTuple tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
		Oid owner;

		if (!HeapTupleIsValid(tuple))
			return false;
		owner = ((Form_pg_type) GETSTRUCT(tuple))->typowner;
		type = ((Form_pg_type) GETSTRUCT(tuple))->typbasetype;
		ReleaseSysCache(tuple);
		if (!superuser_arg(owner) && owner != rp_table_owner(table))
			return false;
	}
	return true;
}

Oid
rp_sent_type(const char *name, Oid table)
{
	Oid type = type_by_name(name);

	return type_is_trusted(type, table) ? type : InvalidOid;
}

Oid
rp_sent_base_type(const char *name, Oid table)
{
	Oid type = rp_sent_type(name, table);

	return OidIsValid(type) ? getBaseType(type) : InvalidOid;
}

void
rp_sent_type_set(P2pColumn *column, Oid type, int32 typmod)
{
	Oid base = getBaseTypeAndTypmod(type, &typmod);
	const char *name = format_type_extended(base, typmod,
											FORMAT_TYPE_FORCE_QUALIFY |
												(typmod >= 0 ? FORMAT_TYPE_TYPEMOD_GIVEN : 0));

	memset(column->type, 0, sizeof(column->type));
	memcpy(column->type, name, pg_mbcliplen(name, strlen(name), P2P_TYPE_NAME_SIZE - 1));
}
