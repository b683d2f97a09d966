/*
 * replica_identity.c
 *	  The key of a table, and which types have the same binary form on every server.
 *
 * Keys. The key of a table is its replica identity index, or its primary key under REPLICA
 * IDENTITY FULL. A key with a generated column is not usable, because generated columns are not
 * sent. A key WITHOUT OVERLAPS is not usable either, since its index has no order. Without a usable
 * key, all values of a row identify it (apply/write/keyless.c).
 *
 * A table can have FULL and also a *second key*: an index that is still marked as its replica
 * identity. That index is then the key. No command gives this state, and the server ignores the
 * mark (schema/send/full_identity.c).
 *
 * Types. A column is sent in binary if its type (the base type of a domain, the element type of an
 * array) is a base type that has the same oid on every server, and whose bytes mean the same
 * everywhere. Types that contain oids, transaction ids or node trees do not. All other columns are
 * sent as text.
 *
 * Called by capture with a historic snapshot of the catalogs, and by other workers and backends
 * with a current one.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_cast.h"
#include "catalog/pg_class.h"
#include "catalog/pg_index.h"
#include "catalog/pg_type.h"
#include "nodes/bitmapset.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "tables/replica_identity.h"

bool
rp_index_is_temporal(Oid index)
{
	HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	bool excludes = tuple != NULL && ((Form_pg_index) GETSTRUCT(tuple))->indisexclusion;

	if (tuple != NULL)
		ReleaseSysCache(tuple);
	return excludes;
}

bool
rp_has_constraint_index(Relation relation)
{
	List *indexes = RelationGetIndexList(relation);
	const ListCell *cell;
	bool has = false;

	foreach(cell, indexes)
	{
		HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));
		const FormData_pg_index *index;

		if (tuple == NULL)
			continue;
		index = (const FormData_pg_index *) GETSTRUCT(tuple);
		has |= index->indisunique || index->indisexclusion;
		ReleaseSysCache(tuple);
	}
	list_free(indexes);
	return has;
}

/* With FULL, newer servers let a column of a marked index become nullable. */
static bool
is_marked(Relation relation, Oid index)
{
	HeapTuple tuple = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(index));
	const FormData_pg_index *form;
	bool marked;

	if (tuple == NULL)
		return false;
	form = (const FormData_pg_index *) GETSTRUCT(tuple);
	marked = form->indisreplident && form->indisvalid;
	for (int i = 0; marked && i < form->indnkeyatts; i++)
		marked = TupleDescAttr(RelationGetDescr(relation), form->indkey.values[i] - 1)->attnotnull;
	ReleaseSysCache(tuple);
	return marked;
}

Oid
rp_relation_key_index(Relation relation)
{
	List *indexes = RelationGetIndexList(relation); /* sets rd_pkindex and rd_replidindex */
	bool is_full = relation->rd_rel->relreplident == REPLICA_IDENTITY_FULL;
	Oid index = is_full ? relation->rd_pkindex : relation->rd_replidindex;
	const ListCell *cell;

	foreach(cell, is_full ? indexes : NIL)
	{
		if (lfirst_oid(cell) != index && is_marked(relation, lfirst_oid(cell)))
			index = lfirst_oid(cell);
	}
	list_free(indexes);
	return OidIsValid(index) && !rp_index_is_temporal(index) ? index : InvalidOid;
}

bool
rp_relation_has_second_key(Relation relation)
{
	Oid index = rp_relation_key_index(relation);

	return OidIsValid(index) && OidIsValid(relation->rd_pkindex) && index != relation->rd_pkindex;
}

/* Return the attribute numbers (from 1) of the table's key; empty if it has no usable one. */
Bitmapset *
rp_relation_key(Relation relation)
{
	TupleDesc desc = RelationGetDescr(relation);
	Bitmapset *key = NULL;
	Oid index_oid = rp_relation_key_index(relation);
	Relation index = OidIsValid(index_oid) ? RelationIdGetRelation(index_oid) : NULL;

	if (!RelationIsValid(index))
		return NULL;
	/* the server never uses such an index as a replica identity */
	if (!index->rd_index->indimmediate)
	{
		RelationClose(index);
		return NULL;
	}

	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		AttrNumber attnum = index->rd_index->indkey.values[i];

		if (attnum <= 0 || TupleDescAttr(desc, attnum - 1)->attgenerated != '\0')
		{
			RelationClose(index);
			return NULL;
		}
		key = bms_add_member(key, attnum);
	}
	RelationClose(index);
	return key;
}

/* Return whether a type is an alias of oid, as regclass is. The server takes an oid for it as it
 * is. */
static bool
is_oid_alias(Oid type)
{
	HeapTuple tuple =
		SearchSysCache2(CASTSOURCETARGET, ObjectIdGetDatum(OIDOID), ObjectIdGetDatum(type));
	const FormData_pg_cast *cast;
	bool is_alias;

	if (!HeapTupleIsValid(tuple))
		return false;
	cast = (const FormData_pg_cast *) GETSTRUCT(tuple);
	is_alias = cast->oid < FirstNormalObjectId && cast->castmethod == COERCION_METHOD_BINARY &&
			   cast->castcontext == COERCION_CODE_IMPLICIT;
	ReleaseSysCache(tuple);
	return is_alias;
}

/* Return whether the binary form of a type means the same on every server. */
bool
rp_type_is_portable(Oid type)
{
	Oid element = get_element_type(type);
	HeapTuple tuple;
	bool portable;

	if (OidIsValid(element))
		type = element;
	if (type >= FirstGenbkiObjectId)
		return false;
	switch (type)
	{
		case OIDOID:
		case OIDVECTOROID:
		case XIDOID:
		case CIDOID:
		case TIDOID:
		case XMLOID:     /* its binary form names an encoding */
		case TSQUERYOID: /* some minor versions refuse the binary form of an empty one */
		case PG_NODE_TREEOID:
		case PG_NDISTINCTOID:
		case PG_DEPENDENCIESOID:
		case PG_MCV_LISTOID:
			return false;
		default:
			break;
	}

	tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for type %u", type);
	portable = ((Form_pg_type) GETSTRUCT(tuple))->typtype == TYPTYPE_BASE &&
			   OidIsValid(((Form_pg_type) GETSTRUCT(tuple))->typsend) &&
			   OidIsValid(((Form_pg_type) GETSTRUCT(tuple))->typreceive) &&
			   (((Form_pg_type) GETSTRUCT(tuple))->typlen != sizeof(Oid) || !is_oid_alias(type));
	ReleaseSysCache(tuple);
	return portable;
}
