/*
 * touched.c
 *	  The objects that a schema change has created, altered or dropped.
 *
 * The server reports most of them to its object access hook while the command runs. It does not
 * report some changes of a relation's properties, comments and privileges, so the relations that
 * the statement names are added.
 *
 * Excluded tables and objects of the whole server count as local. So do objects that end with the
 * session (temporary.c). A command that touches only local objects is not sent.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/catalog.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_policy.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/bindings.h"
#include "schema/command.h"
#include "schema/temporary.h"
#include "schema/touched.h"
#include "server/compat_constraints.h"
#include "support/depend.h"
#include "support/hash_table.h"
#include "support/texts.h"
#include "tables/excluded.h"

/* Where an object exists. */
typedef enum Place
{
	NOWHERE,   /* ours, or made for another object: other nodes are not told */
	PART,      /* part of a relation; the relation counts instead */
	TEMPORARY, /* in this session */
	HERE,      /* on this node */
	EVERYWHERE
} Place;

/* An entry of RpTouched.listed. One command can touch thousands of partitions. */
typedef struct Listed
{
	int32 list; /* IN_* */
	ObjectAddress object;
} Listed;

enum
{
	IN_OBJECTS,
	IN_RELATIONS
};

static RpTouched *watched = NULL; /* where to note what is touched now */

static void object_add(RpTouched *touched, ObjectAccessType access, const ObjectAddress *object,
					   void *arg);
static bool is_listed(RpTouched *touched, int32 list, const ObjectAddress *object,
					  HASHACTION action);
static void relation_list(RpTouched *touched, Oid relation);
static void relation_add(RpTouched *touched, Oid relation, const Node *statement);
static void granted_add(RpTouched *touched, const GrantStmt *statement);
static void named_add(RpTouched *touched, ObjectType type, Node *name);
static void dependent_add(RpTouched *touched, const AlterObjectDependsStmt *statement);
static void members_add(RpTouched *touched, ObjectType type, Oid schema);
static void target_add(RpTouched *touched, const ObjectAddress *object);
static void place_count(RpTouched *touched, Place place);
static Place place_of(const ObjectAddress *object);
static Place place_of_relation(Oid relation);
static bool is_part_of_relation(const ObjectAddress *object);
static bool has_identity(const ObjectAddress *object);
static void name_add(RpTouched *touched, const ObjectAddress *object);
static List *distinct_texts(const List *texts);

void
rp_touched_begin(RpTouched *touched, Node *statement)
{
	List *names;
	ListCell *cell;

	memset(touched, 0, sizeof(*touched));
	touched->memory = CurrentMemoryContext;
	touched->index = "";
	if (statement == NULL)
		return;
	names = rp_command_relations(statement);
	foreach(cell, names)
		relation_add(touched, RangeVarGetRelid(lfirst(cell), NoLock, true), statement);
	touched->names_local = touched->local || (names == NIL && IsA(statement, DropStmt) &&
											  list_length(((DropStmt *) statement)->objects) > 1);
	/* the server reports nothing of what these do; DROP OWNED also takes privileges away */
	touched->permanent |=
		IsA(statement, AlterDefaultPrivilegesStmt) || IsA(statement, DropOwnedStmt);
	touched->names_relation = touched->keys != NIL;
	if (IsA(statement, GrantStmt) && names == NIL)
		granted_add(touched, (GrantStmt *) statement);
	if (IsA(statement, CommentStmt) && names == NIL)
		named_add(touched, ((CommentStmt *) statement)->objtype,
				  ((CommentStmt *) statement)->object);
	if (IsA(statement, SecLabelStmt) && names == NIL)
		named_add(touched, ((SecLabelStmt *) statement)->objtype,
				  ((SecLabelStmt *) statement)->object);
	if (IsA(statement, AlterObjectDependsStmt))
		dependent_add(touched, (AlterObjectDependsStmt *) statement);
	touched->redefined = rp_command_redefined_columns(statement);
	touched->models = rp_command_models(statement);
	foreach(cell, touched->models)
		touched->bindings = rp_binding_add(touched->bindings,
										   &(ObjectAddress) {RelationRelationId, lfirst_oid(cell)});
}

/* Add a relation that the statement names, if it exists. */
static void
relation_add(RpTouched *touched, Oid relation, const Node *statement)
{
	ObjectAddress object = {RelationRelationId, relation, 0};

	if (!OidIsValid(relation))
		return;
	/*
	 * the definition of a system table belongs to each server, but its privileges to the database
	 */
	touched->permanent |= relation < FirstNormalObjectId && rp_command_sets_metadata(statement);
	place_count(touched, place_of_relation(relation));
	relation_list(touched, relation);
	if (IsA(statement, AlterTableStmt) && get_rel_relkind(relation) == RELKIND_RELATION &&
		get_rel_persistence(relation) == RELPERSISTENCE_UNLOGGED)
		touched->unlogged = relation;
	target_add(touched, &object);
}

/* Add the objects of a GRANT or REVOKE that names no relations. */
static void
granted_add(RpTouched *touched, const GrantStmt *statement)
{
	ListCell *cell;

	foreach(cell, statement->objects)
	{
		bool is_type = statement->objtype == OBJECT_TYPE || statement->objtype == OBJECT_DOMAIN;
		Node *name = lfirst(cell);

		if (statement->targtype == ACL_TARGET_ALL_IN_SCHEMA)
			members_add(touched, statement->objtype, LookupNamespaceNoError(strVal(name)));
		else
			named_add(touched, statement->objtype,
					  is_type ? (Node *) makeTypeNameFromNameList((List *) name) : name);
	}
}

/* Return where a named object exists. An array or a row type is where its element or table is. */
static Place
place_of_named(ObjectAddress object)
{
	Oid relation = InvalidOid;

	if (object.classId == TypeRelationId)
	{
		if (type_is_array(object.objectId))
			object.objectId = get_element_type(object.objectId);
		relation = get_typ_typrelid(object.objectId);
	}
	if (OidIsValid(relation) && rp_touched_is_here_only(relation))
		return place_of_relation(relation);
	/* the extension's own objects exist on all nodes */
	return place_of(&object) == TEMPORARY ? TEMPORARY : EVERYWHERE;
}

/*
 * Add an object that is no relation and belongs to none, by its name in a statement. ERROR if it
 * is missing: it could appear before the server looks for it.
 */
static void
named_add(RpTouched *touched, ObjectType type, Node *name)
{
	Relation none = NULL;
	ObjectAddress object = get_object_address(type, name, &none, AccessShareLock, false);

	place_count(touched, place_of_named(object));
	target_add(touched, &object);
}

/* Add the object of ALTER ... DEPENDS ON EXTENSION. */
static void
dependent_add(RpTouched *touched, const AlterObjectDependsStmt *statement)
{
	if (statement->relation != NULL)
		place_count(touched,
					place_of_relation(RangeVarGetRelid(statement->relation, NoLock, true)));
	else
		named_add(touched, statement->objectType, statement->object);
}

/* Return what GRANT ... ON ALL ... IN SCHEMA concerns in one schema: ObjectAddress *. */
static List *
schema_objects(ObjectType type, Oid schema)
{
	bool are_relations = type == OBJECT_TABLE || type == OBJECT_SEQUENCE;
	const char *kinds = type == OBJECT_TABLE       ? "rpvmf"
						: type == OBJECT_SEQUENCE  ? "S"
						: type == OBJECT_FUNCTION  ? "faw"
						: type == OBJECT_PROCEDURE ? "p"
												   : "fawp";
	RpArg args[] = {rp_arg_oid(schema), rp_arg_text(kinds)};
	MemoryContext caller = CurrentMemoryContext;
	List *objects = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		are_relations
			? "SELECT oid FROM pg_class WHERE relnamespace = $1 AND strpos($2, relkind::text) > 0"
			: "SELECT oid FROM pg_proc WHERE pronamespace = $1 AND strpos($2, prokind::text) > 0",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(caller);
		ObjectAddress *object = palloc_object(ObjectAddress);

		ObjectAddressSet(*object, are_relations ? RelationRelationId : ProcedureRelationId,
						 DatumGetObjectId(rp_column(i, 1)));
		objects = lappend(objects, object);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return objects;
}

/* Add the functions, sequences or other relations of a schema. */
static void
members_add(RpTouched *touched, ObjectType type, Oid schema)
{
	ListCell *cell;

	place_count(touched, isAnyTempNamespace(schema) ? TEMPORARY : EVERYWHERE);
	foreach(cell, schema_objects(type, schema))
		target_add(touched, lfirst(cell));
}

/* Add an object that the statement names. */
static void
target_add(RpTouched *touched, const ObjectAddress *object)
{
	ObjectAddress *copy = palloc_object(ObjectAddress);

	*copy = *object;
	touched->targets = lappend(touched->targets, copy);
	touched->bindings = rp_binding_add(touched->bindings, object);
	name_add(touched, object);
}

RpTouched *
rp_touched_watch(RpTouched *touched)
{
	RpTouched *before = watched;

	watched = touched;
	return before;
}

/* Return whether an object is a column of a lasting relation, and gets a new type or expression. */
static bool
is_redefined(const RpTouched *touched, const ObjectAddress *object)
{
	char *name = object->classId == RelationRelationId && touched->redefined != NIL
					 ? get_attname(object->objectId, (AttrNumber) object->objectSubId, true)
					 : NULL;

	return name != NULL && list_member(touched->redefined, makeString(name)) &&
		   !rp_is_of_a_session(object);
}

void
rp_touched_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	/*
	 * what the script of an extension does belongs to the extension, which is recorded as one
	 * object
	 */
	if (watched != NULL && !creating_extension &&
		(access == OAT_POST_CREATE || access == OAT_POST_ALTER || access == OAT_DROP))
	{
		MemoryContext old = MemoryContextSwitchTo(watched->memory);
		ObjectAddress object = {class_id, object_id, sub_id};

		watched->naccesses++;
		if (access == OAT_POST_ALTER && rp_in_worker && is_redefined(watched, &object))
			rp_temporary_check_rebuilt(&object);
		object_add(watched, access, &object, arg);
		MemoryContextSwitchTo(old);
	}
}

/*
 * Return whether an object is a member of an extension. So is the index of an excluded member, or
 * it would make DROP EXTENSION a command for both replicated and local objects.
 */
static bool
is_of_extension(const ObjectAddress *object)
{
	Oid table = object->classId == RelationRelationId ? IndexGetRelation(object->objectId, true)
													  : InvalidOid;

	if (!OidIsValid(table) || !rp_table_is_excluded(table))
		table = object->objectId;
	return OidIsValid(getExtensionOfObject(object->classId, table));
}

/*
 * List the table of a new NOT NULL constraint. For ADD CONSTRAINT, the server does not report that
 * it alters the column in each child.
 */
static void
not_null_table_list(RpTouched *touched, Oid constraint)
{
	HeapTuple row = rp_accessed_row(ConstraintRelationId, constraint);
	const FormData_pg_constraint *form = row != NULL ? (Form_pg_constraint) GETSTRUCT(row) : NULL;

	if (form != NULL && form->contype == CONSTRAINT_NOTNULL && OidIsValid(form->conrelid))
		relation_list(touched, form->conrelid);
}

/* Add an object that is created, altered, or about to be dropped. */
static void
object_add(RpTouched *touched, ObjectAccessType access, const ObjectAddress *object, void *arg)
{
	ObjectAddress *copy;

	if (object->classId == RelationRelationId)
		relation_list(touched, object->objectId);
	if (RP_NOT_NULL_IS_CONSTRAINT && object->classId == ConstraintRelationId &&
		access == OAT_POST_CREATE)
		not_null_table_list(touched, object->objectId);
	if (object->classId == InheritsRelationId)
		touched->inheriting = lappend_oid(touched->inheriting, object->objectId);
	if (object->classId == NamespaceRelationId && access == OAT_POST_ALTER)
		touched->schemas = list_append_unique_oid(touched->schemas, object->objectId);
	if (access == OAT_DROP)
	{
		/* the table loses its key */
		if (object->classId == RelationRelationId && get_index_isreplident(object->objectId))
			relation_list(touched, IndexGetRelation(object->objectId, false));
		/*
		 * the objects of an extension are dropped with it, and a table that ALTER TABLE made to
		 * rewrite one
		 */
		if (is_of_extension(object) || is_listed(touched, IN_OBJECTS, object, HASH_FIND))
			return;
		/* it still exists; afterwards nobody can tell what it was */
		touched->repeats |=
			arg == NULL || (((ObjectAccessDrop *) arg)->dropflags & PERFORM_DELETION_INTERNAL) == 0;
		place_count(touched, place_of(object));
		name_add(touched, object);
		touched->bindings = rp_binding_add(touched->bindings, object);
		touched->formerly_used =
			list_concat(touched->formerly_used, rp_dependencies(object->classId, object->objectId));
		return;
	}
	touched->repeats |= access == OAT_POST_CREATE &&
						(arg == NULL || !((ObjectAccessPostCreate *) arg)->is_internal);
	copy = palloc_object(ObjectAddress);
	*copy = *object;
	touched->objects = lappend(touched->objects, copy);
	(void) is_listed(touched, IN_OBJECTS, object, HASH_ENTER);
	if (access == OAT_POST_CREATE)
		touched->created = lappend(touched->created, copy);
	/* in this hook, the catalogs still show the former definition */
	if (object->classId != RelationRelationId && place_of(object) == EVERYWHERE)
		touched->replicated = lappend(touched->replicated, copy);
}

/* Look an object up, enter it or remove it. Return whether the list had it before. */
static bool
is_listed(RpTouched *touched, int32 list, const ObjectAddress *object, HASHACTION action)
{
	bool found;

	if (touched->listed == NULL)
		touched->listed = rp_hash_make("replp2p touched objects", touched->memory, 16,
									   sizeof(Listed), sizeof(Listed));
	(void) hash_search(touched->listed, &(Listed) {list, *object}, action, &found);
	return found;
}

static void
relation_list(RpTouched *touched, Oid relation)
{
	if (!is_listed(touched, IN_RELATIONS, &(ObjectAddress) {RelationRelationId, relation},
				   HASH_ENTER))
		touched->relations = lappend_oid(touched->relations, relation);
}

/*
 * Note whether an object needs a temporary one. Only a new object becomes temporary by that. One
 * that all nodes have stays so, with its constraints, and the command is refused.
 */
static void
temporary_use_note(RpTouched *touched, const ObjectAddress *object)
{
	if (rp_temporary(object) != RP_USES_TEMPORARY)
		return;
	touched->uses_temporary = true;
	touched->permanent |= list_member_ptr(touched->replicated, object) ||
						  (object->classId == ConstraintRelationId && !is_part_of_relation(object));
}

void
rp_touched_finish(RpTouched *touched)
{
	MemoryContext old = MemoryContextSwitchTo(touched->memory);
	ListCell *cell;

	foreach(cell, touched->objects)
	{
		ObjectAddress *object = lfirst(cell);

		place_count(touched, place_of(object));
		name_add(touched, object);
		temporary_use_note(touched, object);
		(void) is_listed(touched, IN_OBJECTS, object, HASH_REMOVE);
		/* the server also creates indexes on the partitions of the table */
		if (object->classId == RelationRelationId && touched->names_relation &&
			(get_rel_relkind(object->objectId) == RELKIND_INDEX ||
			 get_rel_relkind(object->objectId) == RELKIND_PARTITIONED_INDEX) &&
			IndexGetRelation(object->objectId, true) == linitial_oid(touched->relations))
			touched->index = get_rel_name(object->objectId);
	}
	touched->keys = distinct_texts(touched->keys);
	touched->objects = NIL;
	MemoryContextSwitchTo(old);
}

Oid
rp_touched_owner(const RpTouched *touched)
{
	ListCell *cell;

	foreach(cell, touched->objects)
	{
		const ObjectAddress *object = lfirst(cell);
		HeapTuple tuple;
		Oid owner;

		if (object->classId == RelationRelationId &&
			get_rel_relkind(object->objectId) == RELKIND_VIEW)
			return rp_table_owner(object->objectId);
		if (object->classId != ProcedureRelationId)
			continue;
		tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(object->objectId));
		if (!HeapTupleIsValid(tuple))
			continue;
		owner = ((Form_pg_proc) GETSTRUCT(tuple))->proowner;
		ReleaseSysCache(tuple);
		return owner;
	}
	return InvalidOid;
}

static void
place_count(RpTouched *touched, Place place)
{
	touched->permanent |= place == EVERYWHERE;
	touched->local |= place == HERE || place == TEMPORARY;
	touched->lasting_local |= place == HERE;
	touched->parts |= place == PART;
}

/* Return where an object exists. */
static Place
place_of(const ObjectAddress *object)
{
	Oid schema;
	int cache;

	if (object->classId == RelationRelationId)
		return place_of_relation(object->objectId);
	if (!is_objectclass_supported(object->classId))
		return NOWHERE;
	cache = get_object_catcache_oid(object->classId);
	if (cache >= 0 && !SearchSysCacheExists1(cache, ObjectIdGetDatum(object->objectId)))
		return NOWHERE; /* the command has dropped it again */
	if (is_part_of_relation(object))
		return object->classId == TypeRelationId ? NOWHERE : PART;
	if (IsSharedRelation(object->classId))
		return HERE;
	schema =
		object->classId == NamespaceRelationId ? object->objectId : get_object_namespace(object);
	if (isAnyTempNamespace(schema) || rp_temporary(object) != RP_NOT_TEMPORARY)
		return TEMPORARY;
	return OidIsValid(schema) && schema == rp_schema_oid() ? NOWHERE : EVERYWHERE;
}

bool
rp_touched_is_everywhere(const ObjectAddress *object)
{
	return place_of(object) == EVERYWHERE;
}

bool
rp_touched_is_here_only(Oid relation)
{
	Place place = place_of_relation(relation);

	return place == HERE || place == TEMPORARY;
}

/*
 * Return whether the object belongs to a relation: a trigger, or the type of its rows, for example.
 */
static bool
is_part_of_relation(const ObjectAddress *object)
{
	HeapTuple tuple;
	Oid element;
	bool is_part;

	switch (object->classId)
	{
		case TriggerRelationId:
		case RewriteRelationId:
		case PolicyRelationId:
			return true;
		case TypeRelationId:
			element = get_element_type(object->objectId);
			return OidIsValid(element) ||
				   (OidIsValid(get_typ_typrelid(object->objectId)) &&
					get_rel_relkind(get_typ_typrelid(object->objectId)) != RELKIND_COMPOSITE_TYPE);
		case ConstraintRelationId:
			tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(object->objectId));
			is_part = HeapTupleIsValid(tuple) &&
					  OidIsValid(((Form_pg_constraint) GETSTRUCT(tuple))->conrelid);
			if (HeapTupleIsValid(tuple))
				ReleaseSysCache(tuple);
			return is_part;
		default:
			return false;
	}
}

/* Return where a relation exists. An index or a sequence of a column is where its table is. */
static Place
place_of_relation(Oid relation)
{
	Oid schema = get_rel_namespace(relation);
	char kind = get_rel_relkind(relation);
	Oid table = relation;
	int32 column;

	if (!OidIsValid(schema) || IsToastNamespace(schema) || relation < FirstNormalObjectId ||
		schema == rp_schema_oid())
		return NOWHERE;
	if (kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX)
		table = IndexGetRelation(relation, true);
	else if (kind == RELKIND_SEQUENCE &&
			 !sequenceIsOwned(relation, DEPENDENCY_AUTO, &table, &column) &&
			 !sequenceIsOwned(relation, DEPENDENCY_INTERNAL, &table, &column))
		table = relation;
	if (get_rel_persistence(relation) == RELPERSISTENCE_TEMP)
		return TEMPORARY;
	return rp_table_is_excluded(table) ? HERE : EVERYWHERE;
}

/*
 * Return whether the identity of an object can be found out. It contains the types of a function's
 * arguments. DROP ... CASCADE drops a type before the function that prints its values.
 */
static bool
has_identity(const ObjectAddress *object)
{
	Oid *types;
	int n;

	if (object->classId != ProcedureRelationId)
		return true;
	(void) get_func_signature(object->objectId, &types, &n);
	for (int i = 0; i < n; i++)
	{
		if (!SearchSysCacheExists1(TYPEOID, ObjectIdGetDatum(types[i])))
			return false;
	}
	return true;
}

/* Return the name by which other nodes are told of an object, or NULL if it is gone. */
static char *
identity_of(const ObjectAddress *object)
{
	bool quote = quote_all_identifiers;
	char *identity;

	quote_all_identifiers = false; /* other nodes compare the names */
	identity = getObjectIdentity(object, true);
	quote_all_identifiers = quote;
	return identity;
}

/* Return the letter for the kind of an object in RpTouched.keys, or 0 if it has no definition. */
static char
key_kind(Oid class_id, Place place)
{
	switch (class_id)
	{
		case RelationRelationId:
			return 'r';
		case TypeRelationId:
			return place == PART ? '\0' : 't'; /* nothing sets anything of an array or row type */
		case ProcedureRelationId:
			return 'f';
		case NamespaceRelationId:
			return 'n';
		case ExtensionRelationId:
			return 'e';
		default:
			return '\0';
	}
}

/* Add an object to those whose definitions other nodes are told. */
static void
name_add(RpTouched *touched, const ObjectAddress *object)
{
	MemoryContext old = MemoryContextSwitchTo(touched->memory);
	ObjectAddress whole = {object->classId, object->objectId, 0};
	Place place = place_of(object);
	char kind = key_kind(object->classId, place);
	char *identity;

	if (kind != '\0' && (place == EVERYWHERE || place == PART) && !rp_is_of_a_session(object) &&
		has_identity(object) && (identity = identity_of(&whole)) != NULL)
		touched->keys = lappend(touched->keys, psprintf("%c:%s", kind, identity));
	MemoryContextSwitchTo(old);
}

/* Return each text of a list once. */
static List *
distinct_texts(const List *texts)
{
	List *distinct = NIL;
	const ListCell *cell;

	foreach(cell, rp_texts_sorted(texts))
	{
		if (distinct == NIL || strcmp(llast(distinct), lfirst(cell)) != 0)
			distinct = lappend(distinct, lfirst(cell));
	}
	return distinct;
}
