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
 * A command that runs again can touch further objects. So the later commands for these run again,
 * too. Otherwise a GRANT for two tables would undo a later REVOKE for one of them.
 *
 * The command with the greater version counts as the later one, as for concurrent commands
 * (overlap.c). The version index forgets versions, but a role can be missing for months. So before
 * each attempt, the later commands are noted in schema_states, in the state "applied".
 *
 * Called by pending.c.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "schema/command.h"
#include "schema/named_roles.h"
#include "schema/passed.h"
#include "schema/raise_apply.h"

/* SQL condition: a command that may run again touches an object of row l of schema_log. */
#define HAS_PASSED(condition) \
	"EXISTS (SELECT FROM replp2p.schema_states s" \
	" JOIN replp2p.schema_log f USING (author_id, author_epoch, xid, number)" \
	"  WHERE " RP_PASSED_MATTERS " AND f.subjects && l.subjects" condition ")"

bool
rp_passed_add(const RpSchemaLine *line)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line), rp_arg_int8(line->stamp)};

	return rp_catalog_execute("INSERT INTO replp2p.schema_states (author_id, author_epoch, xid, "
							  "number, state, stamp)"
							  " SELECT author_id, author_epoch, xid, number, 'applied', $5"
							  " FROM replp2p.schema_log l" RP_SCHEMA_LINE_WHERE " AND " HAS_PASSED(
								  " AND (s.stamp, s.number) < ($5, $4)"),
							  SPI_OK_INSERT, args, lengthof(args)) > 0;
}

/* Note the commands that have passed a failed or a noted one. Return how many there are. */
static uint64
passers_note(RpNode *node)
{
	static RpStatement passers = {"SELECT author_id, author_epoch, xid, number, xmin"
								  " FROM replp2p.schema_log l"
								  " WHERE " HAS_PASSED("")
								  " AND NOT EXISTS (SELECT FROM replp2p.schema_states s"
								  "  WHERE (s.author_id, s.author_epoch, s.xid, s.number)"
								  "  = (l.author_id, l.author_epoch, l.xid, l.number))",
								  SPI_OK_SELECT};
	ListCell *cell;
	List *others;
	uint64 n = 0;

	others = rp_overlap_read(node, &passers, NULL, 0);
	foreach(cell, others)
	{
		RpOtherCommand *other = lfirst(cell);

		other->line.stamp = other->version.stamp;
		n += rp_passed_add(&other->line);
	}
	return n;
}

void
rp_passed_note(RpNode *node)
{
	while (passers_note(node) > 0)
		CHECK_FOR_INTERRUPTS();
}

void
rp_passed_forget(void)
{
	(void) rp_catalog_execute(
		"DELETE FROM replp2p.schema_states WHERE state = 'applied' AND (stamp >= ("
		" SELECT min(stamp) FROM replp2p.schema_states WHERE state = 'failed')) IS NOT TRUE",
		SPI_OK_DELETE, NULL, 0);
}

/*
 * Return the noted commands that are later than the command in line, in order: RpSchemaLine *, not
 * loaded yet.
 */
static List *
later_find(const RpSchemaLine *line)
{
	RpArg args[] = {rp_arg_int8(line->stamp)};

	return rp_schema_lines_find(
		"SELECT author_id, author_epoch, xid, number FROM replp2p.schema_states"
		" WHERE state = 'applied' AND stamp > $1 ORDER BY stamp, number",
		args, lengthof(args));
}

/* Return whether the result depends on the order of a command and any of these: RpSchemaLine *. */
static bool
must_follow(const RpSchemaLine *later, const List *lines)
{
	ListCell *cell;

	foreach(cell, lines)
	{
		const RpSchemaLine *line = lfirst(cell);

		CHECK_FOR_INTERRUPTS();
		if (rp_schema_line_depends_on(line, later) && rp_schema_lines_overlap(line, later))
			return true;
	}
	return false;
}

static bool
is_grant(const Node *statement)
{
	return IsA(statement, GrantStmt) && ((const GrantStmt *) statement)->is_grant;
}

/*
 * Return whether a DROP OWNED for one of its roles has followed a GRANT. The two have no subject in
 * common, so only the GRANT would run again, and give back what the role has lost.
 */
static bool
is_taken_back(const RpSchemaLine *line)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};

	return is_grant(line->raw->stmt) &&
		   rp_catalog_execute("SELECT FROM replp2p.schema_log g, jsonb_object_keys(generations) "
							  "role" RP_SCHEMA_LINE_WHERE
							  " AND EXISTS (SELECT FROM replp2p.schema_log l WHERE l.logical_time "
							  ">= g.logical_time"
							  "  AND 'privileges of ' || role = ANY (l.subjects))",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

RpOverlap
rp_passed_find(RpNode *node, const RpSchemaLine *line)
{
	Node *statement = line->raw->stmt;
	RpOverlap overlap = {false, NIL};
	ListCell *cell;

	foreach(cell, later_find(line))
	{
		RpSchemaLine *later = lfirst(cell);
		Node *other;
		bool can_be_ordered;

		rp_schema_line_load(later);
		other = later->raw->stmt;
		can_be_ordered = rp_command_is_setting(other) &&
						 (rp_command_is_setting(statement) || IsA(statement, DropStmt));
		if (!must_follow(later, list_make1(unconstify(RpSchemaLine *, line))) &&
			!must_follow(later, overlap.later))
			continue;
		if ((rp_command_drops(other) && rp_schema_line_covers(later, line)) ||
			(!rp_command_is_setting(statement) && rp_schema_line_is_same(later, line)))
			return (RpOverlap) {.overruled = true};
		if (line->is_raise)
			rp_raise_refuse(line);
		/* DROP ROLE also ends the memberships that its role has got since */
		if (IsA(statement, DropRoleStmt) && IsA(other, GrantRoleStmt))
			continue;
		/* a role must not keep its name by changing its password or a setting */
		if (rp_command_frees_role_name(statement) &&
			(IsA(other, AlterRoleStmt) || IsA(other, AlterRoleSetStmt)))
			continue;
		/* two GRANTs have the same result in either order */
		if (is_grant(statement) && is_grant(other) && !must_follow(later, overlap.later))
			continue;
		if (!can_be_ordered || is_taken_back(later))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("a later schema change of the same object was run here already"),
					errdetail("The later command is: %s", later->command),
					errhint("Compare the object on all nodes, and make it the same here, with "
							"replp2p.replicate_ddl set to \"off\". Then call replp2p.skip_failed() "
							"for this command."));
		overlap.later = lappend(overlap.later, later);
	}
	return overlap;
}
