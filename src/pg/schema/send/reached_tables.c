/*
 * reached_tables.c
 *	  The tables that a command locks because they depend on what it drops or converts.
 *
 * For example, the drop of a foreign key from orders to customers also locks customers, because the
 * key has triggers there. pg_depend shows that, as it does for CASCADE.
 *
 * Called by locked_tables.c.
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "schema/send/reached_tables.h"
#include "support/attempt.h"

/* The relations of the object ($1, $2, $3), and of all objects that depend on it. */
static const char reached_sql[] =
	"WITH RECURSIVE d (class, object, part) AS (SELECT $1::oid, $2::oid, $3::int"
	"  UNION SELECT classid, objid, objsubid FROM d JOIN pg_depend"
	"  ON refclassid = class AND refobjid = object AND part IN (0, refobjsubid))"
	" SELECT DISTINCT relation FROM (SELECT CASE class"
	"  WHEN 'pg_class'::regclass"
	"   THEN coalesce((SELECT indrelid FROM pg_index WHERE indexrelid = object), object)"
	"  WHEN 'pg_trigger'::regclass THEN (SELECT tgrelid FROM pg_trigger WHERE oid = object)"
	"  WHEN 'pg_constraint'::regclass THEN (SELECT conrelid FROM pg_constraint WHERE oid = object)"
	"  WHEN 'pg_attrdef'::regclass THEN (SELECT adrelid FROM pg_attrdef WHERE oid = object)"
	"  WHEN 'pg_policy'::regclass THEN (SELECT polrelid FROM pg_policy WHERE oid = object)"
	"  END FROM d) r (relation) WHERE relation <> 0";

/* One object of a DROP command. */
typedef struct Dropped
{
	ObjectType type;
	Node *name;
	ObjectAddress address;
} Dropped;

static List *
tables_reached(ObjectAddress object)
{
	static RpStatement query = {reached_sql, SPI_OK_SELECT, .is_generic = true};
	RpArg args[] = {rp_arg_oid(object.classId), rp_arg_oid(object.objectId),
					rp_arg_int4(object.objectSubId)};
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	List *tables;

	if (!OidIsValid(object.objectId))
		return NIL;
	rp_catalog_open(&catalog);
	tables = rp_column_oids(rp_statement_run(&query, args, lengthof(args)), caller);
	rp_catalog_close(&catalog);
	return tables;
}

/* Callback of rp_attempt_catch_lasting(). The server reports the errors of the command itself. */
static void
dropped_find(void *arg)
{
	Dropped *dropped = arg;
	Relation rel = NULL;

	dropped->address =
		get_object_address(dropped->type, dropped->name, &rel, AccessShareLock, true);
	if (OidIsValid(dropped->address.objectId))
		check_object_ownership(GetUserId(), dropped->type, dropped->address, dropped->name, rel);
	if (rel != NULL)
		relation_close(rel, AccessShareLock);
}

List *
rp_tables_reached_by_drop(const DropStmt *drop)
{
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, drop->objects)
	{
		Dropped dropped = {drop->removeType, lfirst(cell)};

		if (rp_attempt_catch_lasting(dropped_find, &dropped))
			tables = list_concat(tables, tables_reached(dropped.address));
	}
	return tables;
}

List *
rp_tables_reached_by_alter(const AlterTableStmt *alter, Oid table)
{
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, alter->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);
		ObjectAddress object = InvalidObjectAddress;

		if (part->subtype == AT_DropConstraint)
			object = (ObjectAddress) {ConstraintRelationId,
									  get_relation_constraint_oid(table, part->name, true)};
		else if ((part->subtype == AT_DropColumn || part->subtype == AT_AlterColumnType) &&
				 get_attnum(table, part->name) > 0)
			object = (ObjectAddress) {RelationRelationId, table, get_attnum(table, part->name)};
		tables = list_concat(tables, tables_reached(object));
	}
	return tables;
}
