/*
 * passed.c
 *	  Schema changes that were run here although an earlier one of the same object is set aside.
 *
 * Another node has replaced a view, for example, and that fails here because a role is missing.
 * Then a client replaces the view again, and all nodes have the latest definition. When somebody
 * creates the role, the first command succeeds here. Without this file, only this node would then
 * have the earlier definition.
 *
 * So the later commands run again after the earlier one, in the same transaction:
 *
 *	  a later one drops the object		 the earlier one is forgotten
 *	  both set something				 the later one runs again
 *	  anything else						 is an error, which names the later command
 *
 * The command with the greater version counts as the later one, as for concurrent commands
 * (overlap.c). The version index forgets versions, but a role can be missing for months. So before
 * each attempt, the later commands are noted in schema_states, in the state "applied".
 *
 * Called by pending.c.
 */
#include "postgres.h"

#include "catalog/pg_type.h"

#include "schema/command.h"
#include "schema/passed.h"

/* SQL condition: an earlier command that is set aside touches an object of row l of schema_log. */
#define HAS_PASSED(condition) \
	"EXISTS (SELECT FROM replp2p.schema_states s" \
	" JOIN replp2p.schema_log f USING (author_id, author_epoch, xid, number)" \
	"  WHERE s.state = 'failed' AND f.subjects && l.subjects" condition ")"

void
rp_passed_note(RpNode *node)
{
	static RpStatement passers = {
		"SELECT author_id, author_epoch, xid, number, xmin FROM replp2p.schema_log l"
		" WHERE " HAS_PASSED("")
		" AND NOT EXISTS (SELECT FROM replp2p.schema_states s"
		"  WHERE (s.author_id, s.author_epoch, s.xid, s.number)"
		"  = (l.author_id, l.author_epoch, l.xid, l.number))",
		SPI_OK_SELECT};
	ListCell *cell;
	List *others;

	others = rp_overlap_read(node, &passers, NULL, 0);
	foreach(cell, others)
	{
		const RpOtherCommand *other = lfirst(cell);
		RpArg args[] = {RP_SCHEMA_LINE_ARGS(&other->line), rp_arg_int8(other->version.stamp)};

		(void) rp_catalog_execute(
			"INSERT INTO replp2p.schema_states (author_id, author_epoch, xid, number, state, stamp)"
			" SELECT author_id, author_epoch, xid, number, 'applied', $5"
			" FROM replp2p.schema_log l" RP_SCHEMA_LINE_WHERE " AND " HAS_PASSED(
				" AND s.stamp < $5"),
			SPI_OK_INSERT, args, lengthof(args));
	}
}

void
rp_passed_forget(void)
{
	(void) rp_catalog_execute(
		"DELETE FROM replp2p.schema_states p USING replp2p.schema_log l WHERE p.state = 'applied'"
		" AND (p.author_id, p.author_epoch, p.xid, p.number) = (l.author_id, l.author_epoch, l.xid,"
		" l.number)"
		" AND NOT " HAS_PASSED(" AND s.stamp < p.stamp"),
		SPI_OK_DELETE, NULL, 0);
}

/* A later command that was run here. */
typedef struct Later
{
	RpSchemaLine line;
	bool covers; /* it has touched everything that the earlier one touches */
} Later;

/*
 * Return the commands that were run here and are later than the command in line, in order: Later *.
 */
static List *
later_find(const RpSchemaLine *line)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {{TEXTARRAYOID, line->subjects, false}, rp_arg_int8(line->stamp)};
	List *found = NIL;
	ListCell *cell;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT author_id, author_epoch, xid, number, l.subjects @> $1"
		" FROM replp2p.schema_states s JOIN replp2p.schema_log l USING (author_id, author_epoch,"
		" xid, number)"
		" WHERE s.state = 'applied' AND l.subjects && $1 AND s.stamp > $2 ORDER BY s.stamp, number",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		Later *later = MemoryContextAllocZero(caller, sizeof(Later));
		MemoryContext old = MemoryContextSwitchTo(caller);

		rp_schema_line_identify(&later->line, i);
		later->covers = DatumGetBool(rp_column(i, 5));
		found = lappend(found, later);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	foreach(cell, found)
		rp_schema_line_load(&((Later *) lfirst(cell))->line);
	return found;
}

RpOverlap
rp_passed_find(RpNode *node, const RpSchemaLine *line)
{
	Node *statement = line->raw->stmt;
	RpOverlap overlap = {false, NIL};
	ListCell *cell;

	foreach(cell, later_find(line))
	{
		Later *later = lfirst(cell);
		Node *other = later->line.raw->stmt;

		if (!rp_command_order_matters(statement, other))
			continue;
		if ((rp_command_drops(other) && later->covers) ||
			(!rp_command_is_setting(statement) && rp_schema_line_is_same(&later->line, line)))
			return (RpOverlap) {.overruled = true};
		/* a role must not keep itself alive by changing its password or a setting */
		if (IsA(statement, DropRoleStmt) &&
			(IsA(other, AlterRoleStmt) || IsA(other, AlterRoleSetStmt)))
			continue;
		if (!rp_command_is_setting(other) ||
			!(rp_command_is_setting(statement) || IsA(statement, DropStmt)))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("a later schema change of the same object was run here already"),
					errdetail("The later command is: %s", later->line.command),
					errhint("Compare the object on all nodes, and make it the same here, with "
							"replp2p.replicate_ddl set to \"off\". Then call replp2p.skip_failed() "
							"for this command."));
		overlap.later = lappend(overlap.later, &later->line);
	}
	return overlap;
}
