/*
 * tables.c
 *	  Checks that SQL functions run on a user's table before they work on it.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/tableam.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/rls.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "server/compat_rights.h"
#include "server/compat_tables.h"
#include "support/texts.h"
#include "tables/excluded.h"
#include "tables/replicated.h"
#include "tables/tables.h"

bool
rp_table_is_replicated(Oid relid)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	bool replicated;

	if (!HeapTupleIsValid(tuple))
		return false;
	replicated = rp_never_replicated_reason(relid, (Form_pg_class) GETSTRUCT(tuple)) == NULL &&
				 rp_system_relation_reason(relid, (Form_pg_class) GETSTRUCT(tuple)) == NULL;
	ReleaseSysCache(tuple);
	return replicated && !rp_table_is_excluded(relid);
}

bool
rp_table_allows(Oid relation, AclMode rights)
{
	return pg_class_aclcheck(relation, GetUserId(), rights) == ACLCHECK_OK ||
		   pg_attribute_aclcheck_all(relation, GetUserId(), rights, ACLMASK_ANY) == ACLCHECK_OK;
}

bool
rp_table_has_rows(Oid relid)
{
	ListCell *cell;
	bool found = false;

	LockRelationOid(relid, AccessShareLock); /* the next line locks only the children */
	foreach(cell, find_all_inheritors(relid, AccessShareLock, NULL))
	{
		Relation rel = table_open(lfirst_oid(cell), NoLock);

		if (!found && rel->rd_rel->relkind == RELKIND_RELATION)
		{
			TableScanDesc scan = rp_table_scan_begin(rel, GetActiveSnapshot());
			TupleTableSlot *slot = table_slot_create(rel, NULL);

			found = table_scan_getnextslot(scan, ForwardScanDirection, slot);
			ExecDropSingleTupleTableSlot(slot);
			table_endscan(scan);
		}
		table_close(rel, NoLock);
	}
	return found;
}

bool
rp_table_has_pages(Oid relid)
{
	Relation relation = table_open(relid, AccessShareLock);
	bool any = RelationGetNumberOfBlocks(relation) > 0;

	table_close(relation, AccessShareLock);
	return any;
}

bool
rp_table_is_readable(Oid relation)
{
	return !isOtherTempNamespace(get_rel_namespace(relation)) &&
		   rp_schema_is_usable(get_rel_namespace(relation), GetUserId()) &&
		   pg_class_aclcheck(relation, GetUserId(), ACL_SELECT) == ACLCHECK_OK &&
		   check_enable_rls(relation, InvalidOid, true) != RLS_ENABLED;
}

HeapTuple
rp_owned_relation_required(Oid relid)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relid));
	Form_pg_class class;

	if (!HeapTupleIsValid(tuple))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("relation with OID %u does not exist", relid),
				errhint("Call this function with the name of an existing table."));
	class = (Form_pg_class) GETSTRUCT(tuple);
	if (!has_privs_of_role(GetUserId(), class->relowner))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be owner of table \"%s\"", NameStr(class->relname)),
				errhint("Ask the owner of the table or a superuser to call this function."));
	return tuple;
}

Datum
rp_tables_names(const List *tables)
{
	List *names = NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		char *schema = get_namespace_name(get_rel_namespace(lfirst_oid(cell)));
		char *table = get_rel_name(lfirst_oid(cell));

		if (schema != NULL && table != NULL)
			names = lappend(lappend(names, schema), table);
	}
	return rp_texts_array(names);
}

List *
rp_tables_named(Datum names)
{
	const List *texts = rp_texts_list(names);
	List *tables = NIL;

	for (int i = 0; i + 1 < list_length(texts); i += 2)
		tables = lappend_oid(tables, rp_table_of(list_nth(texts, i), list_nth(texts, i + 1)));
	return tables;
}
