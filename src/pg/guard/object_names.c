/*
 * object_names.c
 *	  Values that are sent as the name of an object, such as regclass.
 *
 * The meaning of a name depends on the role and on the node. Other nodes look it up as the
 * owner of the table. A round trip in the session of the writer does not show whether they can.
 *
 * Called by row_values.c.
 */
#include "postgres.h"

#include "catalog/catalog.h"
#include "catalog/namespace.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_ts_config.h"
#include "catalog/pg_ts_dict.h"
#include "catalog/pg_type.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "guard/object_names.h"
#include "support/compat.h"
#include "support/depend.h"

#define NOT_THERE "It names an object that other nodes do not have."

/* Return the catalog of the objects that a type names, if these are in schemas. */
static Oid
catalog_of(Oid type)
{
	static const Oid catalogs[][2] = {
		{REGCLASSOID, RelationRelationId},      {REGTYPEOID, TypeRelationId},
		{REGPROCOID, ProcedureRelationId},      {REGPROCEDUREOID, ProcedureRelationId},
		{REGOPEROID, OperatorRelationId},       {REGOPERATOROID, OperatorRelationId},
		{REGCONFIGOID, TSConfigRelationId},     {REGDICTIONARYOID, TSDictionaryRelationId},
		{REGCOLLATIONOID, CollationRelationId},
	};

	for (size_t i = 0; i < lengthof(catalogs); i++)
	{
		if (catalogs[i][0] == type)
			return catalogs[i][1];
	}
	return InvalidOid;
}

/* Return the schemas in the name of an object: its own, and those of the types of its arguments. */
static List *
schemas_of(Oid type, Oid object)
{
	Oid schema =
		OidIsValid(catalog_of(type)) ? rp_object_schema(catalog_of(type), object) : InvalidOid;
	List *schemas;
	Oid operands[2] = {InvalidOid, InvalidOid};
	Oid *types = operands;
	int n = lengthof(operands);

	if (!OidIsValid(schema))
		return NIL; /* an OID without an object is sent as a number */
	if (type == REGPROCEDUREOID)
		(void) get_func_signature(object, &types, &n);
	else if (type == REGOPERATOROID)
		op_input_types(object, &operands[0], &operands[1]);
	schemas = list_make1_oid(schema);
	for (int i = 0; i < n; i++)
	{
		if (OidIsValid(types[i]))
			schemas = list_concat(schemas, schemas_of(REGTYPEOID, types[i]));
	}
	return schemas;
}

/* Return whether a schema has several functions or operators with the name of this one. */
static bool
is_overloaded(Oid catalog, Oid object, Oid schema)
{
	const char *name = rp_object_name(catalog, object);
	bool is_function = catalog == ProcedureRelationId;
	CatCList *all;
	int n = 0;

	if (name == NULL)
		return false;
	all = SearchSysCacheList1(is_function ? PROCNAMEARGSNSP : OPERNAMENSP, CStringGetDatum(name));
	for (int i = 0; i < all->n_members; i++)
	{
		const void *row = GETSTRUCT(&all->members[i]->tuple);

		n += schema == (is_function ? ((const FormData_pg_proc *) row)->pronamespace
									: ((const FormData_pg_operator *) row)->oprnamespace);
	}
	ReleaseSysCacheList(all);
	return n > 1;
}

const char *
rp_object_name_obstacle(Oid type, Datum value, Oid reader)
{
	Oid object = DatumGetObjectId(value);
	const List *schemas = schemas_of(type, object);
	const ListCell *cell;

	if (type == REGNAMESPACEOID && isAnyTempNamespace(object))
		return NOT_THERE;
	foreach(cell, schemas)
	{
		if (isAnyTempNamespace(lfirst_oid(cell)) || IsToastNamespace(lfirst_oid(cell)))
			return NOT_THERE;
		if (!rp_schema_is_usable(lfirst_oid(cell), reader))
			return "It names an object in a schema that the owner of the table cannot use.";
	}
	if (schemas != NIL && (type == REGPROCOID || type == REGOPEROID) &&
		is_overloaded(catalog_of(type), object, linitial_oid(schemas)))
		return "Several objects have this name.";
	return NULL;
}
