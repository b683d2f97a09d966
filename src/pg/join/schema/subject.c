/*
 * subject.c
 *	  Finds the object that a statement of pg_dump creates or completes.
 *
 * For example, the subject of CREATE INDEX and of ALTER TABLE ... CLUSTER ON is the index. To
 * create a missing object, a rewind runs all statements that have it as their subject. pg_dump
 * qualifies all names, and writes one action for each statement.
 *
 * Called by differences/replace_objects.c.
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"

#include "join/schema/acl.h"
#include "join/schema/subject.h"
#include "query/catalog.h"

static ObjectAddress
relation_named(const char *schema, const char *name)
{
	return (ObjectAddress) {RelationRelationId, rp_table_of(schema, name)};
}

static ObjectAddress
relation_of(const RangeVar *name)
{
	return relation_named(name->schemaname, name->relname);
}

/* A column counts as its relation. A schema can have more objects than a transaction can lock. */
static ObjectAddress
object_named(ObjectType type, void *name)
{
	ObjectAddress object;
	Relation rel = NULL;

	if (type == OBJECT_TABLE || type == OBJECT_VIEW || type == OBJECT_MATVIEW ||
		type == OBJECT_FOREIGN_TABLE || type == OBJECT_SEQUENCE || type == OBJECT_INDEX ||
		type == OBJECT_COLUMN)
		return relation_named(strVal(linitial((List *) name)), strVal(lsecond((List *) name)));
	object = get_object_address(type, name, &rel, AccessShareLock, true);
	if (OidIsValid(object.objectId))
		UnlockDatabaseObject(object.classId, object.objectId, 0, AccessShareLock);
	if (rel != NULL)
		relation_close(rel, AccessShareLock);
	return object;
}

static ObjectAddress
part_named(ObjectType type, const RangeVar *relation, char *name)
{
	return object_named(type, list_make3(makeString(relation->schemaname),
										 makeString(relation->relname), makeString(name)));
}

static ObjectAddress
type_named(List *name)
{
	return object_named(OBJECT_TYPE, makeTypeNameFromNameList(name));
}

static ObjectAddress
function_of(const CreateFunctionStmt *create)
{
	ObjectWithArgs *name = makeNode(ObjectWithArgs);
	const ListCell *cell;

	name->objname = create->funcname;
	foreach(cell, create->parameters)
	{
		const FunctionParameter *parameter = lfirst(cell);

		if (parameter->mode != FUNC_PARAM_OUT && parameter->mode != FUNC_PARAM_TABLE)
			name->objargs = lappend(name->objargs, parameter->argType);
	}
	return object_named(OBJECT_ROUTINE, name);
}

static ObjectAddress
alteration_subject(const AlterTableStmt *alter)
{
	const AlterTableCmd *action = linitial(alter->cmds);
	const ReplicaIdentityStmt *identity = (ReplicaIdentityStmt *) action->def;

	switch (action->subtype)
	{
		case AT_AddConstraint:
			return part_named(OBJECT_TABCONSTRAINT, alter->relation,
							  castNode(Constraint, action->def)->conname);
		case AT_AttachPartition:
			return relation_of(castNode(PartitionCmd, action->def)->name);
		case AT_ClusterOn:
			return relation_named(alter->relation->schemaname, action->name);
		case AT_ReplicaIdentity:
			return relation_named(alter->relation->schemaname,
								  identity->name ? identity->name : alter->relation->relname);
		case AT_DisableTrig:
		case AT_EnableAlwaysTrig:
		case AT_EnableReplicaTrig:
			return part_named(OBJECT_TRIGGER, alter->relation, action->name);
		default:
			return relation_of(alter->relation);
	}
}

/* The same for a statement that is about a relation or a part of one. classId 0: another kind. */
static ObjectAddress
relation_subject(Node *node)
{
	switch (nodeTag(node))
	{
		case T_CreateStmt:
		case T_CreateForeignTableStmt:
			return relation_of(((CreateStmt *) node)->relation);
		case T_ViewStmt:
			return relation_of(((ViewStmt *) node)->view);
		case T_CreateTableAsStmt:
			return relation_of(((CreateTableAsStmt *) node)->into->rel);
		case T_CreateSeqStmt:
			return relation_of(((CreateSeqStmt *) node)->sequence);
		case T_AlterSeqStmt:
			return relation_of(((AlterSeqStmt *) node)->sequence);
		case T_AlterTableStmt:
			return alteration_subject((AlterTableStmt *) node);
		case T_IndexStmt:
			return relation_named(((IndexStmt *) node)->relation->schemaname,
								  ((IndexStmt *) node)->idxname);
		case T_CreateTrigStmt:
			return part_named(OBJECT_TRIGGER, ((CreateTrigStmt *) node)->relation,
							  ((CreateTrigStmt *) node)->trigname);
		case T_CreatePolicyStmt:
			return part_named(OBJECT_POLICY, ((CreatePolicyStmt *) node)->table,
							  ((CreatePolicyStmt *) node)->policy_name);
		case T_RuleStmt:
			return part_named(OBJECT_RULE, ((RuleStmt *) node)->relation,
							  ((RuleStmt *) node)->rulename);
		default:
			return InvalidObjectAddress;
	}
}

static ObjectAddress
subject_find(Node *node)
{
	switch (nodeTag(node))
	{
		case T_CreateSchemaStmt:
			return object_named(OBJECT_SCHEMA, makeString(((CreateSchemaStmt *) node)->schemaname));
		case T_CreateFunctionStmt:
			return function_of((CreateFunctionStmt *) node);
		case T_CreateEnumStmt:
			return type_named(((CreateEnumStmt *) node)->typeName);
		case T_CreateDomainStmt:
			return type_named(((CreateDomainStmt *) node)->domainname);
		case T_AlterDomainStmt:
			return type_named(((AlterDomainStmt *) node)->typeName);
		case T_CompositeTypeStmt:
			return relation_of(((CompositeTypeStmt *) node)->typevar);
		case T_CreateStatsStmt:
			return object_named(OBJECT_STATISTIC_EXT, ((CreateStatsStmt *) node)->defnames);
		case T_AlterOwnerStmt:
			if (((AlterOwnerStmt *) node)->objectType == OBJECT_TYPE ||
				((AlterOwnerStmt *) node)->objectType == OBJECT_DOMAIN)
				return type_named((List *) ((AlterOwnerStmt *) node)->object);
			return object_named(((AlterOwnerStmt *) node)->objectType,
								((AlterOwnerStmt *) node)->object);
		case T_CommentStmt:
			return object_named(((CommentStmt *) node)->objtype, ((CommentStmt *) node)->object);
		case T_SecLabelStmt:
			return object_named(((SecLabelStmt *) node)->objtype, ((SecLabelStmt *) node)->object);
		default:
			return relation_subject(node);
	}
}

bool
rp_statement_subject(Node *statement, ObjectAddress *subject)
{
	if (IsA(statement, GrantStmt))
	{
		*subject = rp_granted_object((GrantStmt *) statement, true);
		return true;
	}
	*subject = subject_find(statement);
	return OidIsValid(subject->classId);
}

bool
rp_has_constraint(Oid relation, const char *name)
{
	return OidIsValid(get_relation_constraint_oid(relation, name, true));
}
