/*
 * effect.c
 *	  Whether a command has changed anything.
 *
 * The server lets every role run some commands that change nothing, such as ALTER ... OWNER TO the
 * present owner, or GRANT without the right to grant. Such a command is not sent: it could fail on
 * another node.
 *
 * A command has changed nothing if it has written no row. Only GRANT and REVOKE always write
 * catalog rows, so for them the old and new privileges are compared.
 *
 * ALTER TABLE always counts as a change. Only the owner can run it, and it can change the table on
 * another node even if it changes nothing here, because constraints are relaxed on single nodes
 * (relax.c).
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "schema/effect.h"
#include "support/compat.h"

static bool privileges_are_same(const ObjectAddress *object, CommandId before);
static StringInfo privileges_read(const ObjectAddress *object, Snapshot snapshot);
static void columns_append(StringInfo out, Oid relation, Snapshot snapshot);
static void acl_append(StringInfo out, const Acl *acl);

RpEffect
rp_effect_begin(void)
{
	VirtualTransactionId vxid;

	CommandCounterIncrement();
	GET_VXID_FROM_PGPROC(vxid, *MyProc);
	return (RpEffect) {vxid.localTransactionId, GetCurrentCommandId(false)};
}

bool
rp_effect_is_none(const RpEffect *effect, const Node *statement, const RpTouched *touched)
{
	RpEffect now = rp_effect_begin();
	ObjectAddress database = {DatabaseRelationId, MyDatabaseId, 0};
	ListCell *cell;

	if (now.transaction != effect->transaction || IsA(statement, AlterTableStmt))
		return false;
	if (now.command == effect->command)
		return true;
	if (!IsA(statement, GrantStmt))
		return false;
	if (((const GrantStmt *) statement)->objtype == OBJECT_DATABASE)
		return privileges_are_same(&database, effect->command);
	foreach(cell, touched->targets)
	{
		if (!privileges_are_same(lfirst(cell), effect->command))
			return false;
	}
	return true;
}

/*
 * Return whether an object has the privileges that it had before a command of this transaction.
 * Both are read afterwards, so that no other transaction can change them in between.
 */
static bool
privileges_are_same(const ObjectAddress *object, CommandId before)
{
	StringInfo after;
	StringInfo earlier;

	PushCopiedSnapshot(GetLatestSnapshot());
	after = privileges_read(object, GetActiveSnapshot());
	GetActiveSnapshot()->curcid = before;
	earlier = privileges_read(object, GetActiveSnapshot());
	PopActiveSnapshot();
	return after->len == earlier->len && memcmp(after->data, earlier->data, after->len) == 0;
}

/* Return the privileges on an object and its columns, as bytes. */
static StringInfo
privileges_read(const ObjectAddress *object, Snapshot snapshot)
{
	Oid class_id = object->classId;
	Relation catalog = table_open(class_id, AccessShareLock);
	StringInfo out = makeStringInfo();
	ObjectType type = get_object_type(class_id, object->objectId);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	if (class_id == RelationRelationId && type != OBJECT_SEQUENCE)
		type = OBJECT_TABLE;
	ScanKeyInit(&key, get_object_attnum_oid(class_id), BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object->objectId));
	scan = systable_beginscan(catalog, get_object_oid_index(class_id), true, snapshot, 1, &key);
	if (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool isnull;
		Datum owner =
			rp_tuple_column(tuple, get_object_attnum_owner(class_id), catalog->rd_att, &isnull);
		Datum acl =
			rp_tuple_column(tuple, get_object_attnum_acl(class_id), catalog->rd_att, &isnull);

		acl_append(out, isnull ? acldefault(type, DatumGetObjectId(owner)) : DatumGetAclP(acl));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	if (class_id == RelationRelationId)
		columns_append(out, object->objectId, snapshot);
	return out;
}

/* Append the privileges on the columns of a relation. */
static void
columns_append(StringInfo out, Oid relation, Snapshot snapshot)
{
	Relation catalog = table_open(AttributeRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_attribute_attrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(relation));
	scan = systable_beginscan(catalog, AttributeRelidNumIndexId, true, snapshot, 1, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool isnull;
		Datum acl = rp_tuple_column(tuple, Anum_pg_attribute_attacl, catalog->rd_att, &isnull);

		acl_append(out, isnull ? NULL : DatumGetAclP(acl));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* Append a list of privileges. NULL: an empty one. */
static void
acl_append(StringInfo out, const Acl *acl)
{
	int n = acl != NULL ? ACL_NUM(acl) : 0;

	appendStringInfo(out, "%d:", n);
	if (n > 0)
		appendBinaryStringInfo(out, (const char *) ACL_DAT(acl), n * (int) sizeof(AclItem));
}
