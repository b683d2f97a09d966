/*
 * key_scan.c
 *	  Looks up the rows of a key in the unique index of a table.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "rows/key_scan.h"
#include "tables/replica_identity.h"

void
rp_table_key(Relation rel, RpTableKey *key)
{
	Relation index;

	key->index = rp_relation_key_index(rel);
	if (!OidIsValid(key->index))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" has no primary key", RelationGetRelationName(rel)),
				errdetail("A table that is on some nodes only needs one."));
	index = index_open(key->index, AccessShareLock);
	key->n = IndexRelationGetNumberOfKeyAttributes(index);
	for (int k = 0; k < key->n; k++)
	{
		key->columns[k] = index->rd_index->indkey.values[k];
		rp_scan_key_equal(&key->equal[k], index, k, (Datum) 0);
	}
	index_close(index, AccessShareLock);
}

void
rp_key_scan_restart(IndexScanDesc scan, RpTableKey *key, const Datum *values)
{
	for (int k = 0; k < key->n; k++)
		key->equal[k].sk_argument = values[k];
	index_rescan(scan, key->equal, key->n, NULL, 0);
}

Oid
rp_index_equality(Relation index, int column)
{
	Oid type = index->rd_opcintype[column];
	Oid equal = get_opfamily_member(index->rd_opfamily[column], type, type, BTEqualStrategyNumber);

	if (!OidIsValid(equal))
		ereport(
			ERROR, errcode(ERRCODE_UNDEFINED_FUNCTION),
			errmsg("column %d of index \"%s\" has no equality operator", column + 1,
				   RelationGetRelationName(index)),
			errhint(
				"Add one to its operator class, or use another index as the replica identity."));
	return equal;
}

bool
rp_equality_hashes(Oid equal, RegProcedure *left, RegProcedure *right)
{
	Oid type;
	Oid other;

	op_input_types(equal, &type, &other);
	/* the elements of a container may have no hash function */
	return type != RECORDOID && (!IsPolymorphicType(type) || type == ANYENUMOID) &&
		   get_op_hash_functions(equal, left, right);
}

void
rp_scan_key_equal(ScanKey key, Relation index, int column, Datum value)
{
	Oid equal = rp_index_equality(index, column);

	ScanKeyEntryInitialize(key, 0, (AttrNumber) (column + 1), BTEqualStrategyNumber, InvalidOid,
						   index->rd_indcollation[column], get_opcode(equal), value);
}
