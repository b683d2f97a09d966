/*
 * granted.c
 *	  Lets GRANT and REVOKE of another node concern the objects that they have concerned there.
 *
 * An object can be created after such a command has run, and arrive here before it. A GRANT for all
 * tables of a schema would then give away a table that nobody has granted. And a REVOKE would fail
 * for a function without an argument list, if there is another one of that name.
 *
 * The command also leaves out some of its subjects, such as tables that were dropped at the same
 * time (overlap.c). Their names can be missing here, or denote new objects.
 *
 * A concurrent membership can give the role of a REVOKE a second possible grantor. Its origin had
 * only one (effect.c). So a member of the owner also revokes in the owner's name then.
 *
 * Called by line.c and overlap.c, and by the files in join that restore privileges.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "schema/effect.h"
#include "schema/granted.h"
#include "schema/touched.h"
#include "server/compat_rights.h"
#include "support/depend.h"
#include "support/texts.h"

static void names_narrow(GrantStmt *grant, const List *subjects, const List *left_out);
static void members_narrow(GrantStmt *grant, const List *subjects, const List *left_out);
static void overloads_narrow(ObjectWithArgs *function, const List *subjects);
static bool is_subject(const ObjectAddress *object, const List *subjects);
static Node *name_of(const ObjectAddress *object);

void
rp_granted_narrow(Node *statement, Datum origin_subjects, const List *left_out)
{
	GrantStmt *grant = (GrantStmt *) statement;
	List *subjects;
	ListCell *cell;

	if (!IsA(statement, GrantStmt))
		return;
	subjects = rp_texts_sorted(rp_texts_list(origin_subjects));
	left_out = rp_texts_sorted(left_out);
	/* the time of the server grows with the square of the repetitions */
	grant->objects = list_concat_unique(NIL, grant->objects);
	grant->grantees = list_concat_unique(NIL, grant->grantees);
	foreach(cell, grant->objects)
	{
		if (IsA(lfirst(cell), ObjectWithArgs) &&
			((ObjectWithArgs *) lfirst(cell))->args_unspecified)
			overloads_narrow(lfirst(cell), subjects);
	}
	if (left_out != NIL)
		names_narrow(grant, subjects, left_out);
	if (grant->targtype == ACL_TARGET_ALL_IN_SCHEMA)
		members_narrow(grant, subjects, left_out);
	/* the server accepts an empty list only of schemas */
	if (grant->objects == NIL)
		grant->targtype = ACL_TARGET_ALL_IN_SCHEMA;
}

ObjectAddress
rp_granted_object(const GrantStmt *grant, Node *name, bool missing_ok)
{
	Relation none = NULL;

	if (grant->targtype == ACL_TARGET_ALL_IN_SCHEMA)
		return (ObjectAddress) {NamespaceRelationId, get_namespace_oid(strVal(name), missing_ok)};
	if (IsA(name, RangeVar))
		return (ObjectAddress) {RelationRelationId,
								RangeVarGetRelid((RangeVar *) name, NoLock, missing_ok)};
	if (IsA(name, List))
		name = (Node *) makeTypeNameFromNameList((List *) name);
	return get_object_address(grant->objtype, name, &none, AccessShareLock, missing_ok);
}

List *
rp_granted_reach(const GrantStmt *grant, Datum origin_subjects)
{
	List *reach = rp_texts_list(origin_subjects);
	const ListCell *cell;

	foreach(cell, grant->targtype == ACL_TARGET_ALL_IN_SCHEMA ? grant->objects : NIL)
	{
		Oid schema = get_namespace_oid(strVal(lfirst(cell)), true);

		reach = list_concat(reach, rp_subjects_of(rp_schema_members(grant->objtype, schema)));
	}
	return reach;
}

void
rp_granted_revoke_as_owner(const Node *statement, const RpTouched *touched, Oid role)
{
	GrantStmt *revoke;
	ListCell *cell;

	if (!IsA(statement, GrantStmt) || ((const GrantStmt *) statement)->is_grant)
		return;
	revoke = (GrantStmt *) copyObject(statement);
	revoke->targtype = ACL_TARGET_OBJECT;
	revoke->grantor = NULL;
	foreach(cell, revoke->grantees)
	{
		RoleSpec *grantee = lfirst(cell);

		if (grantee->roletype == ROLESPEC_CSTRING || grantee->roletype == ROLESPEC_PUBLIC)
			continue;
		grantee->roletype = ROLESPEC_CSTRING;
		grantee->rolename = GetUserNameFromId(role, false);
	}
	foreach(cell, rp_effect_contested(revoke, touched, role))
	{
		Assert(superuser()); /* for whom the server chooses the owner */
		revoke->objects = list_make1(name_of(lfirst(cell)));
		PushActiveSnapshot(GetTransactionSnapshot());
		ExecuteGrantStmt(revoke);
		PopActiveSnapshot();
	}
}

/*
 * Remove the names of subjects that are left out. A name that denotes nothing is one of those if
 * the other names yield all other subjects. Otherwise it stays, and the command fails.
 */
static void
names_narrow(GrantStmt *grant, const List *subjects, const List *left_out)
{
	bool has_schemas = grant->targtype == ACL_TARGET_ALL_IN_SCHEMA;
	List *explained = list_copy(left_out);
	List *present = NIL;
	List *missing = NIL;
	ListCell *name;

	foreach(name, grant->objects)
	{
		ObjectAddress object = rp_granted_object(grant, lfirst(name), true);

		if (!OidIsValid(object.objectId))
			missing = lappend(missing, lfirst(name));
		else if (has_schemas || !is_subject(&object, left_out))
		{
			List *objects = has_schemas ? rp_schema_members(grant->objtype, object.objectId)
										: list_make1(&object);

			present = lappend(present, lfirst(name));
			explained = list_concat(explained, rp_subjects_of(objects));
		}
	}
	grant->objects =
		rp_texts_except(subjects, explained) == NIL ? present : list_concat(present, missing);
}

/* Return whether a REVOKE of the current role surely does not fail for an object. */
static bool
is_revocable(const ObjectAddress *object)
{
	return has_privs_of_role(GetUserId(), rp_object_owner(object->classId, object->objectId)) ||
		   (object->classId == ProcedureRelationId &&
			rp_function_is_executable(object->objectId, GetUserId()));
}

/*
 * Return whether a command for a whole schema concerns one of its objects. No subject names an
 * excluded table, or a function whose argument type has been renamed. So a REVOKE also concerns
 * objects that may be new: a privilege that is missing does less harm than one that stays.
 */
static bool
is_concerned(const GrantStmt *grant, const ObjectAddress *object, const List *subjects)
{
	return is_subject(object, subjects) || !rp_touched_is_everywhere(object) ||
		   (!grant->is_grant && is_revocable(object));
}

/* Name each object, if the command does not concern all. */
static void
members_narrow(GrantStmt *grant, const List *subjects, const List *left_out)
{
	List *names = NIL;
	bool has_others = false;
	ListCell *schema;
	ListCell *cell;

	foreach(schema, grant->objects)
	{
		foreach(cell, rp_schema_members(grant->objtype,
										LookupExplicitNamespace(strVal(lfirst(schema)), false)))
		{
			const ObjectAddress *object = lfirst(cell);

			if (!is_subject(object, left_out) && is_concerned(grant, object, subjects))
				names = lappend(names, name_of(object));
			else
				has_others = true;
		}
	}
	if (!has_others)
		return;
	grant->targtype = ACL_TARGET_OBJECT;
	grant->objects = names;
}

/* Add the arguments to the name of a function. */
static void
overloads_narrow(ObjectWithArgs *function, const List *subjects)
{
	for (FuncCandidateList candidate =
			 FuncnameGetCandidates(function->objname, -1, NIL, false, false, false, true);
		 candidate != NULL; candidate = candidate->next)
	{
		ObjectAddress object = {ProcedureRelationId, candidate->oid, 0};

		if (OidIsValid(candidate->oid) && is_subject(&object, subjects))
			*function = *castNode(ObjectWithArgs, name_of(&object));
	}
}

static bool
is_subject(const ObjectAddress *object, const List *subjects)
{
	const char *identity = subjects != NIL ? rp_subject_of(object) : NULL;

	return identity != NULL && rp_texts_contain(subjects, identity);
}

/* Return the name of an object, as the parser would in GRANT. */
static Node *
name_of(const ObjectAddress *object)
{
	Oid id = object->objectId;
	ObjectWithArgs *function;
	Oid *types;
	int n;

	if (object->classId == RelationRelationId)
		return (Node *) makeRangeVar(get_namespace_name(get_rel_namespace(id)), get_rel_name(id),
									 -1);
	if (object->classId == TypeRelationId)
	{
		char *schema = get_namespace_name(rp_object_schema(TypeRelationId, id));
		char *name = pstrdup(rp_object_name(TypeRelationId, id));

		return (Node *) list_make2(makeString(schema), makeString(name));
	}
	if (object->classId != ProcedureRelationId)
		return (Node *) makeString(pstrdup(rp_object_name(object->classId, id)));
	(void) get_func_signature(id, &types, &n);
	function = makeNode(ObjectWithArgs);
	function->objname = list_make2(makeString(get_namespace_name(get_func_namespace(id))),
								   makeString(get_func_name(id)));
	for (int i = 0; i < n; i++)
		function->objargs = lappend(function->objargs, makeTypeNameFromOid(types[i], -1));
	return (Node *) function;
}
