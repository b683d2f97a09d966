/*
 * drop_owned.c
 *	  DROP OWNED and REASSIGN OWNED beside what their origin has not seen.
 *
 * GRANT takes no schema lock. So on another node, DROP OWNED can meet a privilege that it has not
 * met on its own. The server then fails if the author has, for example, only a privilege on a
 * column. That would let the owner of any view stop replication. So such a privilege stays, in
 * either order of the two commands (overlap.c).
 *
 * Databases and tablespaces belong to one server. So REASSIGN OWNED can meet one that its author
 * may not reassign. Unless the author is a superuser, they keep their owner, except for this
 * database.
 *
 * The server revokes without a lock, and fails if a temporary object is dropped meanwhile. So a
 * second attempt leaves the privileges on these objects.
 *
 * The server finds all these in pg_shdepend. Their rows there have refclassid = 0 while the
 * command runs, which no other transaction sees.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/memutils.h"

#include "schema/drop_owned.h"
#include "support/attempt.h"
#include "support/catalog.h"

#define PRIVILEGES \
	" WHERE deptype = 'a' AND refclassid <> 0 AND refobjid = $1 AND dbid = $2" \
	" AND classid = 'pg_class'::regclass"

typedef struct Revoke
{
	Oid author;
	Oid role;
	const ObjectAddress *object;
} Revoke;

static void
revoke_run(void *arg)
{
	const Revoke *revoke = arg;
	RpOwner before;

	rp_role_begin(revoke->author, true, &before);
	RemoveRoleFromObjectACL(revoke->role, revoke->object->classId, revoke->object->objectId);
	rp_owner_end(&before);
}

static bool
is_denial(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE;
}

void
rp_drop_owned_revoke(Oid author, Oid role, const ObjectAddress *object)
{
	(void) rp_attempt_if(revoke_run, &(Revoke) {author, role, object}, is_denial);
}

/* Revoke a role's privileges on relations, as far as the author may, and hide those that are left.
 */
static void
role_hide(Oid author, Oid role)
{
	RpArg args[] = {rp_arg_oid(role), rp_arg_oid(MyDatabaseId)};
	RpCatalog catalog;
	List *relations;
	ListCell *cell;

	rp_catalog_open(&catalog);
	relations = rp_column_oids(rp_catalog_run("SELECT DISTINCT objid FROM pg_shdepend" PRIVILEGES,
											  SPI_OK_SELECT, args, lengthof(args)),
							   CurTransactionContext);
	rp_catalog_close(&catalog);
	foreach(cell, relations)
		rp_drop_owned_revoke(author, role, &(ObjectAddress) {RelationRelationId, lfirst_oid(cell)});
	(void) rp_catalog_execute("UPDATE pg_shdepend SET refclassid = 0" PRIVILEGES, SPI_OK_UPDATE,
							  args, lengthof(args));
}

static void
temporary_objects_hide(Oid role)
{
	RpArg args[] = {rp_arg_oid(role), rp_arg_oid(MyDatabaseId)};

	LockSharedObject(AuthIdRelationId, role, 0, AccessExclusiveLock); /* keeps new ones away */
	(void) rp_catalog_execute(
		"UPDATE pg_shdepend s SET refclassid = 0 WHERE deptype = 'a' AND refobjid = $1"
		" AND dbid = $2 AND coalesce("
		"  (SELECT relnamespace FROM pg_class WHERE (tableoid, oid) = (classid, objid)),"
		"  (SELECT pronamespace FROM pg_proc WHERE (tableoid, oid) = (classid, objid)),"
		"  (SELECT typnamespace FROM pg_type WHERE (tableoid, oid) = (classid, objid)))"
		" IN (SELECT oid FROM pg_namespace WHERE nspname ^@ 'pg_temp_')",
		SPI_OK_UPDATE, args, lengthof(args));
}

static void
shared_objects_hide(Oid role)
{
	RpArg args[] = {rp_arg_oid(role), rp_arg_oid(MyDatabaseId)};

	(void) rp_catalog_execute("UPDATE pg_shdepend SET refclassid = 0"
							  " WHERE deptype = 'o' AND refobjid = $1 AND dbid = 0"
							  " AND (classid, objid) <> ('pg_database'::regclass, $2)",
							  SPI_OK_UPDATE, args, lengthof(args));
}

List *
rp_owned_by(const Node *statement, Oid author)
{
	const List *names = IsA(statement, DropOwnedStmt) ? ((const DropOwnedStmt *) statement)->roles
						: IsA(statement, ReassignOwnedStmt)
							? ((const ReassignOwnedStmt *) statement)->roles
							: NIL;
	List *roles = NIL;
	ListCell *cell;

	foreach(cell, names)
	{
		const RoleSpec *name = lfirst(cell);

		roles = lappend_oid(roles, name->roletype == ROLESPEC_CSTRING
									   ? get_role_oid(name->rolename, false)
									   : author);
	}
	return roles;
}

bool
rp_drop_owned_hide(const Node *statement, Oid author, bool has_failed)
{
	List *roles = superuser_arg(author) && !has_failed ? NIL : rp_owned_by(statement, author);
	ListCell *cell;

	foreach(cell, roles)
	{
		if (IsA(statement, DropOwnedStmt) && has_failed &&
			has_privs_of_role(author, lfirst_oid(cell)))
			temporary_objects_hide(lfirst_oid(cell));
		if (superuser_arg(author))
			continue;
		if (IsA(statement, DropOwnedStmt))
			role_hide(author, lfirst_oid(cell));
		else
			shared_objects_hide(lfirst_oid(cell));
	}
	return roles != NIL;
}

void
rp_drop_owned_unhide(void)
{
	(void) rp_catalog_execute(
		"UPDATE pg_shdepend SET refclassid = 'pg_authid'::regclass WHERE refclassid = 0",
		SPI_OK_UPDATE, NULL, 0);
}
