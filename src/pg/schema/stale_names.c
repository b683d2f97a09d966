/*
 * stale_names.c
 *	  Names that still denote a former object here, because a command has failed.
 *
 * Commands refer to objects by name. If DROP FUNCTION f has failed here, a later policy would call
 * the former f. So such a command fails, too, and is retried after the earlier one (pending.c).
 * For the names of roles, see generations.c.
 *
 * Called by receive.c and pending.c, in the apply worker.
 */
#include "postgres.h"

#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"

#include "query/catalog.h"
#include "schema/command.h"
#include "schema/stale_names.h"
#include "support/depend.h"
#include "support/texts.h"

/* Return whether a command can make an object use another one. Other commands must not wait. */
static bool
adds_uses(const Node *statement)
{
	return IsA(statement, ViewStmt) || IsA(statement, CreateTableAsStmt) ||
		   IsA(statement, RuleStmt) || IsA(statement, CreateFunctionStmt) ||
		   IsA(statement, CreateTrigStmt) || IsA(statement, CreateEventTrigStmt) ||
		   IsA(statement, CreatePolicyStmt) || IsA(statement, AlterPolicyStmt) ||
		   IsA(statement, IndexStmt) || IsA(statement, CreateStatsStmt);
}

/*
 * Return the names of the relations that a CREATE TABLE names after LIKE. No dependency shows them.
 */
static List *
like_names(const RpTouched *touched)
{
	List *names = NIL;
	ListCell *cell;

	foreach(cell, touched->models)
		names = lappend(names,
						getObjectIdentity(&(ObjectAddress) {RelationRelationId, lfirst_oid(cell)},
										  false));
	return names;
}

static bool
creates_relation(const Node *statement)
{
	return IsA(statement, CreateStmt) || IsA(statement, CreateForeignTableStmt) ||
		   IsA(statement, CreateSeqStmt) || IsA(statement, IndexStmt) ||
		   IsA(statement, CreateTableAsStmt);
}

void
rp_failed_objects_check(const RpSchemaLine *line, const RpTouched *touched)
{
	RpArg args[] = {{TEXTARRAYOID},
					rp_arg_int8(line->stamp),
					rp_arg_int8(line->position != 0 ? line->position : PG_INT64_MAX)};
	RpCatalog catalog;

	if (line->kind != RP_COMMAND_STRICT && !adds_uses(line->raw->stmt))
		return;
	if (touched->objects == NIL && creates_relation(line->raw->stmt))
		args[0].value = line->subjects; /* IF NOT EXISTS has found the name free on its own node */
	else
		args[0].value =
			rp_texts_array(list_concat(rp_used_names(touched->objects), like_names(touched)));
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT command FROM replp2p.schema_states s"
					   " JOIN replp2p.schema_log USING (author_id, author_epoch, xid, number)"
					   " WHERE state = 'failed' AND definitions <> '{}' AND subjects && $1"
					   " AND (s.stamp, position) < ($2, $3) AND NOT is_raise"
					   " ORDER BY s.stamp, position LIMIT 1",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a schema change waits for an earlier one of an object that it uses"),
				errdetail("The earlier command is: %s", TextDatumGetCString(rp_column(0, 1))),
				errhint("See replp2p.schema_changes. Replication continues automatically when that "
						"command has succeeded."));
	rp_catalog_close(&catalog);
}
