/*
 * drop_objects.c
 *	  Drops the objects of a node that rewinds, if they differ from the sponsor's.
 *
 * A dump can create an index or a trigger by itself, but a column only with its table. So a table
 * is dropped if one of its columns differs. A drop can cascade to a column or a default of another
 * table, so the comparison is repeated until it finds nothing to drop.
 *
 * Local objects are those that replp2p._group_objects() spares in a full resync.
 *
 * Called by replace_objects.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_rewrite.h"
#include "utils/lsyscache.h"

#include "join/differences/drop_objects.h"
#include "join/schema/schema.h"
#include "join/schema/subject.h"
#include "support/texts.h"
#include "tables/dropped.h"
#include "transfer/list_columns.h"

/* $1: the sponsor's objects. */
static const char local_sql[] =
	"WITH RECURSIVE local (classid, objid) AS (SELECT classid, objid FROM replp2p._user_objects()"
	"  WHERE object NOT IN (SELECT unnest($1::text[]))"
	"  AND (classid, objid) IN (TABLE replp2p.local_objects)"
	" UNION SELECT 'pg_class'::regclass::oid, relation FROM replp2p.excluded_tables"
	" UNION SELECT d.classid, d.objid FROM local l"
	"  JOIN pg_depend d ON (refclassid, refobjid) = (l.classid, l.objid)"
	"  WHERE deptype IN ('a', 'i', 'e')) TABLE local";

/* A text that changes if a local object, a subscription or a replica loses anything. */
static const char needed_sql[] =
	"SELECT concat_ws(' ', (SELECT count(*) FROM pg_depend"
	"  JOIN json_to_recordset($1::json) l (classid oid, objid oid) USING (classid, objid)),"
	" (SELECT count(*) FROM pg_subscription_rel),"
	" (SELECT count(*) FROM pg_seclabel WHERE provider = 'replp2p' AND label ^@ 'replicas='))";

/* Commands can have made these again, with parameters or versions that are not compared. */
static const char renewed_sql[] =
	"SELECT tableoid, oid FROM pg_class"
	" WHERE relkind = 'S' AND 'r:' || oid::regclass IN (SELECT unnest($1::text[]))"
	" UNION ALL SELECT tableoid, oid FROM pg_extension"
	" WHERE 'e:' || quote_ident(extname) IN (SELECT unnest($1::text[]))";

/* Return the ObjectAddress * that a query finds. */
static List *
objects_find(const char *query, RpArg arg)
{
	MemoryContext caller = CurrentMemoryContext;
	List *objects = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(query, SPI_OK_SELECT, &arg, 1);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress *object = palloc_object(ObjectAddress);

		ObjectAddressSet(*object, DatumGetObjectId(rp_column(i, 1)),
						 DatumGetObjectId(rp_column(i, 2)));
		objects = lappend(objects, object);
	}
	rp_catalog_close(&catalog);
	return objects;
}

RpDropping *
rp_dropping_begin(RpJoin *join)
{
	RpArg there = rp_join_column(rp_join_list(join, P2P_COPY_OBJECTS), RP_LIST_OBJECT_ADDRESS);
	RpDropping *dropping = palloc_object(RpDropping);
	StringInfo text = makeStringInfo();
	const ListCell *cell;

	*dropping =
		(RpDropping) {join, rp_join_list(join, P2P_COPY_SCHEMA_FACTS), new_object_addresses()};
	foreach(cell, objects_find(local_sql, there))
	{
		const ObjectAddress *object = lfirst(cell);

		add_exact_object_address(object, dropping->local);
		appendStringInfo(text, ", {\"classid\": %u, \"objid\": %u}", object->classId,
						 object->objectId);
	}
	dropping->local_text = psprintf("[{}%s]", text->data);
	return dropping;
}

List *
rp_dropping_differences(const RpDropping *dropping)
{
	List *differences = rp_join_schema_differences(dropping->join, dropping->facts, INT_MAX);
	ListCell *cell;

	foreach(cell, differences)
	{
		const RpSchemaObject *object = ((RpDifferingObject *) lfirst(cell))->object;

		if (object != NULL && object_address_present(&object->address, dropping->local))
			differences = foreach_delete_current(differences, cell);
	}
	return differences;
}

/* Return the smallest object that contains this one, and that a dump can create. */
static ObjectAddress
whole_of(const ObjectAddress *object, Oid relation)
{
	char kind = object->classId == RelationRelationId ? get_rel_relkind(object->objectId) : '\0';
	ObjectAddress whole = {object->classId, object->objectId};
	int32 column;

	if (kind == RELKIND_SEQUENCE)
		(void) sequenceIsOwned(object->objectId, DEPENDENCY_INTERNAL, &whole.objectId, &column);
	else if ((kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX) &&
			 OidIsValid(get_index_constraint(object->objectId)))
		ObjectAddressSet(whole, ConstraintRelationId, get_index_constraint(object->objectId));
	else if (object->classId == RewriteRelationId && get_rel_relkind(relation) != RELKIND_RELATION)
		ObjectAddressSet(whole, RelationRelationId, relation);
	return whole;
}

/* Add an object to those that go, unless it is local. Returns whether it was added. */
static bool
going_add(const RpDropping *dropping, ObjectAddress object, ObjectAddresses *going)
{
	if (!OidIsValid(object.objectId) || object_address_present(&object, dropping->local))
		return false;
	if (!object_address_present(&object, going))
		add_exact_object_address(&object, going);
	return true;
}

/* Return the table of a CREATE TABLE if it lacks a CHECK constraint here. */
static ObjectAddress
incomplete_table(Node *statement)
{
	ObjectAddress table;
	const ListCell *cell;

	if (!IsA(statement, CreateStmt) || !rp_statement_subject(statement, &table) ||
		!OidIsValid(table.objectId))
		return InvalidObjectAddress;
	foreach(cell, ((CreateStmt *) statement)->tableElts)
	{
		const Constraint *check = lfirst(cell);

		if (IsA(check, Constraint) && check->contype == CONSTR_CHECK &&
			!rp_has_constraint(table.objectId, check->conname))
			return table;
	}
	return InvalidObjectAddress;
}

/* Drop the objects that differ, and the ObjectAddress * in `further`. False if there is none. */
static bool
round_run(const RpDropping *dropping, const List *further, const List *pre_data)
{
	ObjectAddresses *going = new_object_addresses();
	bool found = false;
	const ListCell *cell;

	foreach(cell, rp_dropping_differences(dropping))
	{
		const RpSchemaObject *object = ((RpDifferingObject *) lfirst(cell))->object;

		if (object != NULL)
			found |= going_add(dropping, whole_of(&object->address, object->relation), going);
	}
	foreach(cell, further)
		found |= going_add(dropping, whole_of(lfirst(cell), InvalidOid), going);
	foreach(cell, pre_data)
		found |=
			going_add(dropping, incomplete_table(((RpJoinStatement *) lfirst(cell))->tree), going);
	performMultipleDeletions(going, DROP_CASCADE,
							 PERFORM_DELETION_INTERNAL | PERFORM_DELETION_QUIETLY);
	CommandCounterIncrement();
	return found;
}

void
rp_dropping_run(const RpDropping *dropping, const RpRewindCommands *commands, const List *pre_data)
{
	const List *renewed = objects_find(renewed_sql, rp_arg_text(rp_texts_join(commands->keys)));
	RpArg local = rp_arg_text(dropping->local_text);
	const char *needed = rp_catalog_text(needed_sql, &local, 1);

	while (round_run(dropping, renewed, pre_data))
		renewed = NIL;
	if (strcmp(needed, rp_catalog_text(needed_sql, &local, 1)) != 0)
		ereport(ERROR, errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
				errmsg("a local object, a subscription or a placed table is in the way"));
	rp_dropped_forget();
}
