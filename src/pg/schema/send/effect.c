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
 * Among several roles with a grant option, the server chooses the grantor by OID. Another node
 * could choose another one, and keep the privilege after a REVOKE. So such a command is refused.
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
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "schema/command.h"
#include "schema/send/effect.h"
#include "server/compat_values.h"
#include "support/depend.h"

static bool privileges_are_same(const ObjectAddress *object, CommandId before);
static List *granted_objects(const GrantStmt *grant, const RpTouched *touched);
static List *privileges_read(const ObjectAddress *object, Oid *owner);
static List *columns_read(Oid relation, Snapshot snapshot);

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
	ListCell *cell;

	if (now.transaction != effect->transaction || IsA(statement, AlterTableStmt))
		return false;
	/* RESET also removes a setting that only other nodes have */
	if (now.command == effect->command && rp_command_database_setting(statement) == NULL)
		return true;
	if (!IsA(statement, GrantStmt))
		return false;
	foreach(cell, granted_objects((const GrantStmt *) statement, touched))
	{
		if (!privileges_are_same(lfirst(cell), effect->command))
			return false;
	}
	return true;
}

/* Return the privileges that a GRANT or REVOKE names. It must have succeeded. */
static AclMode
named_privileges(const GrantStmt *grant)
{
	AclMode named = grant->privileges == NIL ? ACLITEM_ALL_PRIV_BITS : ACL_NO_RIGHTS;
	const ListCell *cell;

	foreach(cell, grant->privileges)
	{
		const char *name = lfirst_node(AccessPriv, cell)->priv_name;
		const AclItem *item;

		if (name == NULL)
			return ACLITEM_ALL_PRIV_BITS;
		item = DatumGetAclItemP(
			DirectFunctionCall4(makeaclitem, 0, 0, CStringGetTextDatum(name), BoolGetDatum(false)));
		named |= ACLITEM_GET_PRIVS(*item);
	}
	return named;
}

/* Return the grant options that a role has in an ACL, without those that it inherits. */
static AclMode
own_options(const Acl *acl, Oid role)
{
	AclMode options = ACL_NO_RIGHTS;

	for (int i = 0; i < ACL_NUM(acl); i++)
	{
		if (ACL_DAT(acl)[i].ai_grantee == role)
			options |= ACLITEM_GET_GOPTIONS(ACL_DAT(acl)[i]);
	}
	return options;
}

/*
 * Return the roles that the server could prefer to `role` as the grantor of these privileges. They
 * have a grant option that `role` lacks.
 */
static List *
grantors_find(Oid role, const ObjectAddress *object, AclMode privileges)
{
	Oid owner = InvalidOid;
	const List *acls = privileges_read(object, &owner);
	List *grantors = has_privs_of_role(role, owner) ? list_make1_oid(owner) : NIL;
	const ListCell *cell;

	foreach(cell, role != owner ? acls : NIL)
	{
		const Acl *acl = lfirst(cell);
		AclMode lacking = privileges & ~own_options(linitial(acls), role) & ~own_options(acl, role);

		for (int i = 0; i < ACL_NUM(acl); i++)
		{
			const AclItem *item = &ACL_DAT(acl)[i];

			if ((ACLITEM_GET_GOPTIONS(*item) & lacking) != 0 &&
				has_privs_of_role(role, item->ai_grantee))
				grantors = list_append_unique_oid(grantors, item->ai_grantee);
		}
	}
	return grantors;
}

void
rp_effect_check_grantor(const RpEffect *effect, const Node *statement, const RpTouched *touched)
{
	AclMode privileges;
	ListCell *cell;

	if (!IsA(statement, GrantStmt) || superuser())
		return;
	privileges = named_privileges((const GrantStmt *) statement);
	PushCopiedSnapshot(GetLatestSnapshot());
	GetActiveSnapshot()->curcid = effect->command;
	foreach(cell, granted_objects((const GrantStmt *) statement, touched))
	{
		const ObjectAddress *object = lfirst(cell);
		const List *grantors = grantors_find(GetUserId(), object, privileges);

		if (list_length(grantors) > 1)
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot replicate a change of privileges on %s with several possible "
						   "grantors",
						   getObjectDescription(object, false)),
					errdetail("Other nodes could record role \"%s\" or role \"%s\".",
							  GetUserNameFromId(linitial_oid(grantors), false),
							  GetUserNameFromId(lsecond_oid(grantors), false)),
					errhint("Choose one by SET ROLE."));
	}
	PopActiveSnapshot();
}

/* Return the objects of a GRANT or REVOKE: ObjectAddress *. */
static List *
granted_objects(const GrantStmt *grant, const RpTouched *touched)
{
	ObjectAddress *database;

	if (grant->objtype != OBJECT_DATABASE)
		return touched->targets;
	database = palloc_object(ObjectAddress);
	ObjectAddressSet(*database, DatabaseRelationId, MyDatabaseId);
	return list_make1(database);
}

/*
 * Return whether an object has the privileges that it had before a command of this transaction.
 * Both are read afterwards, so that no other transaction can change them in between.
 */
static bool
privileges_are_same(const ObjectAddress *object, CommandId before)
{
	Oid owner;
	const List *after;
	const List *earlier;
	bool are_same;

	PushCopiedSnapshot(GetLatestSnapshot());
	after = privileges_read(object, &owner);
	GetActiveSnapshot()->curcid = before;
	earlier = privileges_read(object, &owner);
	PopActiveSnapshot();
	are_same = list_length(after) == list_length(earlier);
	for (int i = 0; are_same && i < list_length(after); i++)
		are_same = aclequal(list_nth(after, i), list_nth(earlier, i));
	return are_same;
}

/*
 * Return the privileges on an object and on each of its columns, in the active snapshot: Acl *.
 * Sets *owner, unless the object is gone.
 */
static List *
privileges_read(const ObjectAddress *object, Oid *owner)
{
	Oid class_id = object->classId;
	Relation catalog = table_open(class_id, AccessShareLock);
	ObjectType type = get_object_type(class_id, object->objectId);
	List *acls = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	if (class_id == RelationRelationId && type != OBJECT_SEQUENCE)
		type = OBJECT_TABLE;
	ScanKeyInit(&key, get_object_attnum_oid(class_id), BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object->objectId));
	scan = systable_beginscan(catalog, get_object_oid_index(class_id), true, GetActiveSnapshot(), 1,
							  &key);
	if (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool isnull;
		Datum acl;

		*owner = DatumGetObjectId(
			rp_tuple_column(tuple, get_object_attnum_owner(class_id), catalog->rd_att, &isnull));
		acl = rp_tuple_column(tuple, get_object_attnum_acl(class_id), catalog->rd_att, &isnull);
		acls = list_make1(isnull ? acldefault(type, *owner) : DatumGetAclPCopy(acl));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	if (class_id == RelationRelationId)
		acls = list_concat(acls, columns_read(object->objectId, GetActiveSnapshot()));
	return acls;
}

/* Return the privileges on each column of a relation: Acl *. */
static List *
columns_read(Oid relation, Snapshot snapshot)
{
	Relation catalog = table_open(AttributeRelationId, AccessShareLock);
	List *acls = NIL;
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

		acls = lappend(acls, isnull ? make_empty_acl() : DatumGetAclPCopy(acl));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return acls;
}
