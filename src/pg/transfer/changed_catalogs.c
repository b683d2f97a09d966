/*
 * changed_catalogs.c
 *	  Refuses a dump if the schema has changed since its snapshot.
 *
 * pg_dump reads the catalogs in the snapshot of the copy. But functions such as format_type() and
 * pg_get_expr() read the present catalogs. If the owner of two types swaps their names meanwhile,
 * ALTER FUNCTION ... OWNER names another function than CREATE FUNCTION did. That one would keep the
 * superuser of the join as its owner.
 *
 * The names can be swapped back, so the present catalogs prove nothing. This file follows each row
 * that the snapshot sees through all its later versions. VACUUM keeps these for the snapshot.
 *
 * Changes of privileges, temporary objects and passwords are frequent, and do not make a join fail.
 *
 * Called by serve.c, and by send_rows.c for materialized views.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relscan.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/transam.h"
#include "catalog/catalog.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_am.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_enum.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_opclass.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_opfamily.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_statistic_ext.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_ts_config.h"
#include "catalog/pg_ts_dict.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "server/compat_values.h"
#include "support/depend.h"
#include "transfer/changed_catalogs.h"
#include "transfer/snapshot.h"

/* A catalog that the server reads when it describes an object as text. */
typedef struct Catalog
{
	Oid id;
	AttrNumber name;
	AttrNumber place; /* the column with the object's schema or parent; 0: it has none */
	Oid parents;      /* the catalog of the parent; 0: `place` is a schema */
	const char *only; /* the columns that count, enclosed in spaces; NULL: all but privileges */
} Catalog;

static const Catalog catalogs[] = {
	{RelationRelationId, Anum_pg_class_relname, Anum_pg_class_relnamespace,
	 .only = " relname relnamespace relnatts "},
	{AuthIdRelationId, Anum_pg_authid_rolname, .only = " rolname "},
	{AccessMethodRelationId, Anum_pg_am_amname},
	{AttributeRelationId, Anum_pg_attribute_attname, Anum_pg_attribute_attrelid,
	 RelationRelationId},
	{CollationRelationId, Anum_pg_collation_collname, Anum_pg_collation_collnamespace},
	{ConstraintRelationId, Anum_pg_constraint_conname, Anum_pg_constraint_connamespace},
	{EnumRelationId, Anum_pg_enum_enumlabel, Anum_pg_enum_enumtypid, TypeRelationId},
	{NamespaceRelationId, Anum_pg_namespace_nspname, Anum_pg_namespace_oid},
	{OperatorClassRelationId, Anum_pg_opclass_opcname, Anum_pg_opclass_opcnamespace},
	{OperatorFamilyRelationId, Anum_pg_opfamily_opfname, Anum_pg_opfamily_opfnamespace},
	{OperatorRelationId, Anum_pg_operator_oprname, Anum_pg_operator_oprnamespace},
	{ProcedureRelationId, Anum_pg_proc_proname, Anum_pg_proc_pronamespace},
	{StatisticExtRelationId, Anum_pg_statistic_ext_stxname, Anum_pg_statistic_ext_stxnamespace},
	{TSConfigRelationId, Anum_pg_ts_config_cfgname, Anum_pg_ts_config_cfgnamespace},
	{TSDictionaryRelationId, Anum_pg_ts_dict_dictname, Anum_pg_ts_dict_dictnamespace},
	{TriggerRelationId, Anum_pg_trigger_tgname, Anum_pg_trigger_tgrelid, RelationRelationId},
	{TypeRelationId, Anum_pg_type_typname, Anum_pg_type_typnamespace},
};

static void rows_check(Oid id, Oid index, AttrNumber column, Oid value, Snapshot snapshot);
static void catalog_check(const Catalog *catalog, Oid index, ScanKey key, Snapshot snapshot);
static bool is_replaced(TupleTableSlot *version, ItemPointer next);
static bool is_dumped(const Catalog *catalog, TupleTableSlot *row, Snapshot snapshot);
static Oid parent_schema(Oid parents, Oid parent, Snapshot snapshot);
static bool has_changed(const Catalog *catalog, Relation rel, TupleTableSlot *row);
static bool are_equal(const Catalog *catalog, TupleTableSlot *a, TupleTableSlot *b);

void
rp_commands_visible_required(void)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT xmin FROM replp2p.schema_log WHERE definitions <> '{}'",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		if (rp_commit_is_waiting(DatumGetTransactionId(rp_column(i, 1))))
			ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("cannot dump the schema while the commit of a schema change waits for "
						   "other nodes"),
					errhint("Cancel that wait, which pg_stat_activity shows as SyncRep. The join "
							"then continues."));
	}
	rp_catalog_close(&catalog);
}

void
rp_catalogs_unchanged_required(Snapshot snapshot)
{
	for (size_t i = 0; i < lengthof(catalogs); i++)
		catalog_check(&catalogs[i], InvalidOid, NULL, snapshot);
}

void
rp_row_type_unchanged_required(Oid relation, Snapshot snapshot)
{
	RpWalk walk = {0};
	const ObjectAddress *object;
	ListCell *cell;

	(void) rp_walk_add(&walk, RelationRelationId, relation);
	while ((object = rp_walk_next(&walk)) != NULL)
	{
		Oid id = object->objectId;

		if (object->classId == RelationRelationId)
		{
			rows_check(RelationRelationId, ClassOidIndexId, Anum_pg_class_oid, id, snapshot);
			rows_check(AttributeRelationId, AttributeRelidNumIndexId, Anum_pg_attribute_attrelid,
					   id, snapshot);
		}
		else
		{
			rows_check(EnumRelationId, EnumTypIdLabelIndexId, Anum_pg_enum_enumtypid, id, snapshot);
			(void) rp_walk_add(&walk, RelationRelationId, get_typ_typrelid(id));
		}
		foreach(cell, rp_dependencies(object->classId, id))
		{
			if (((Form_pg_depend) lfirst(cell))->refclassid == TypeRelationId)
				(void) rp_walk_add(&walk, TypeRelationId,
								   ((Form_pg_depend) lfirst(cell))->refobjid);
		}
	}
	rp_walk_end(&walk);
}

/* Check the rows of a catalog that have an OID in the first column of an index. */
static void
rows_check(Oid id, Oid index, AttrNumber column, Oid value, Snapshot snapshot)
{
	const Catalog *catalog = catalogs;
	ScanKeyData key;

	while (catalog->id != id)
		catalog++;
	ScanKeyInit(&key, column, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(value));
	catalog_check(catalog, index, &key, snapshot);
}

/* Check the rows that match a key, or all rows if key is NULL. */
static void
catalog_check(const Catalog *catalog, Oid index, ScanKey key, Snapshot snapshot)
{
	Relation rel = table_open(catalog->id, AccessShareLock);
	SysScanDesc scan = systable_beginscan(rel, index, key != NULL, snapshot, key != NULL, key);
	TupleTableSlot *row = scan->slot;
	ItemPointerData next;

	while (HeapTupleIsValid(systable_getnext(scan)))
	{
		CHECK_FOR_INTERRUPTS();
		if (!is_replaced(row, &next))
			continue;
		slot_getallattrs(row);
		if (is_dumped(catalog, row, snapshot) && has_changed(catalog, rel, row))
			ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("the schema was changed while it was dumped: \"%s\" in %s",
						   NameStr(*DatumGetName(row->tts_values[catalog->name - 1])),
						   RelationGetRelationName(rel)),
					errhint("The join is retried automatically. It needs a few seconds without "
							"schema changes."));
	}
	systable_endscan(scan);
	table_close(rel, AccessShareLock);
}

/*
 * Return whether a committed transaction has updated or deleted a version of a row. *next is then
 * the next version, or the same one if it was deleted.
 */
static bool
is_replaced(TupleTableSlot *version, ItemPointer next)
{
	const BufferHeapTupleTableSlot *slot = (const BufferHeapTupleTableSlot *) version;
	HeapTupleHeader header = slot->base.tuple->t_data;
	TransactionId xmax = InvalidTransactionId;

	Assert(TTS_IS_BUFFERTUPLE(version));
	LockBuffer(slot->buffer, BUFFER_LOCK_SHARE);
	if ((header->t_infomask & HEAP_XMAX_INVALID) == 0 &&
		!HEAP_XMAX_IS_LOCKED_ONLY(header->t_infomask))
		xmax = HeapTupleHeaderGetUpdateXid(header);
	*next = header->t_ctid;
	LockBuffer(slot->buffer, BUFFER_LOCK_UNLOCK);
	return TransactionIdIsValid(xmax) && TransactionIdDidCommit(xmax);
}

/* Return whether the object of a row is neither temporary nor a part of a TOAST table. */
static bool
is_dumped(const Catalog *catalog, TupleTableSlot *row, Snapshot snapshot)
{
	Oid place;

	if (catalog->place == 0)
		return true;
	place = DatumGetObjectId(row->tts_values[catalog->place - 1]);
	if (OidIsValid(catalog->parents))
		place = parent_schema(catalog->parents, place, snapshot);
	return !IsToastNamespace(place) && !isAnyTempNamespace(place);
}

/* Return the schema that a relation or type has in the snapshot. */
static Oid
parent_schema(Oid parents, Oid parent, Snapshot snapshot)
{
	Relation rel = table_open(parents, AccessShareLock);
	Oid schema = InvalidOid;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	bool isnull;

	ScanKeyInit(&key, get_object_attnum_oid(parents), BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(parent));
	scan = systable_beginscan(rel, get_object_oid_index(parents), true, snapshot, 1, &key);
	if (HeapTupleIsValid(tuple = systable_getnext(scan)))
		schema = DatumGetObjectId(rp_tuple_column(tuple, get_object_attnum_namespace(parents),
												  RelationGetDescr(rel), &isnull));
	systable_endscan(scan);
	table_close(rel, AccessShareLock);
	return schema;
}

/* Return whether a row was deleted, or one of its later versions differs from it. */
static bool
has_changed(const Catalog *catalog, Relation rel, TupleTableSlot *row)
{
	TupleTableSlot *later = table_slot_create(rel, NULL);
	TupleTableSlot *version = row;
	bool changed = false;
	ItemPointerData next;

	while (!changed && is_replaced(version, &next))
	{
		CHECK_FOR_INTERRUPTS();
		changed = ItemPointerEquals(&next, &version->tts_tid) ||
				  !table_tuple_fetch_row_version(rel, &next, SnapshotAny, later) ||
				  !are_equal(catalog, row, later);
		version = later;
	}
	ExecDropSingleTupleTableSlot(later);
	return changed;
}

/* Return whether two versions of a row are equal in the columns that count. */
static bool
are_equal(const Catalog *catalog, TupleTableSlot *a, TupleTableSlot *b)
{
	slot_getallattrs(b);
	for (int i = 0; i < a->tts_tupleDescriptor->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(a->tts_tupleDescriptor, i);
		char word[NAMEDATALEN + 2];

		snprintf(word, sizeof(word), " %s ", NameStr(att->attname));
		if (catalog->only != NULL ? strstr(catalog->only, word) == NULL
								  : att->atttypid == ACLITEMARRAYOID)
			continue;
		if (a->tts_isnull[i] != b->tts_isnull[i] ||
			(!a->tts_isnull[i] &&
			 !datum_image_eq(a->tts_values[i], b->tts_values[i], att->attbyval, att->attlen)))
			return false;
	}
	return true;
}
