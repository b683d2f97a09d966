/*
 * twins.c
 *	  Recognizes a command that several nodes have run independently, such as a step of a migration.
 *
 * Such commands are twins, and each node runs only the first one that it gets. The text alone does
 * not identify a twin, since a migration can drop and create one object several times. So each
 * command carries its occurrence: how often its origin has had that command for these objects.
 *
 * A node that has seen a command counts as having seen its twins. So these are not concurrent with
 * its later commands, and one command never stands for two of another node.
 *
 * Called by overlap.c.
 */
#include "postgres.h"

#include "catalog/pg_type.h"

#include "schema/twins.h"

/* SQL: the commands that have an occurrence, and are not set aside. */
#define COUNTED_COMMANDS \
	"SELECT author_id, author_epoch, xid, number FROM replp2p.schema_log" \
	" LEFT JOIN replp2p.schema_states USING (author_id, author_epoch, xid, number)" \
	" WHERE occurrence > 0 AND coalesce(state, '') NOT IN ('failed', 'ignored')"

static bool
has_same_key(const RpSchemaLine *a, const RpSchemaLine *b)
{
	return p2p_origin_equal(&a->author, &b->author) && a->xid == b->xid && a->number == b->number;
}

static bool
is_among(const RpSchemaLine *line, const List *commands)
{
	const ListCell *cell;

	foreach(cell, commands)
	{
		if (has_same_key(line, &((RpOtherCommand *) lfirst(cell))->line))
			return true;
	}
	return false;
}

/* A DROP that has reached other objects by CASCADE is another command. */
static bool
is_alike(const RpSchemaLine *a, const RpSchemaLine *b)
{
	return rp_schema_line_is_same(a, b) &&
		   (!IsA(a->raw->stmt, DropStmt) ||
			(rp_schema_line_covers(a, b) && rp_schema_line_covers(b, a)));
}

/* Return the commands for objects of `line` that have the text and occurrence of `other`. */
static List *
candidates_find(const RpSchemaLine *line, const RpSchemaLine *other)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(other), {TEXTARRAYOID, line->subjects, false}};

	return rp_schema_lines_find(
		COUNTED_COMMANDS " AND author_id <> $1 AND subjects && $5 AND (command, occurrence) ="
						 " (SELECT command, occurrence FROM replp2p.schema_log" RP_SCHEMA_LINE_WHERE
						 ")",
		args, lengthof(args));
}

/* Return whether `later` drops or renames all objects of `line`. */
static bool
takes_objects(const RpSchemaLine *later, const RpSchemaLine *line)
{
	return rp_command_takes_name(later->raw->stmt) && rp_schema_line_covers(later, line);
}

/* Return those of some commands that the origin of `line` had seen, loaded: RpSchemaLine *. */
static List *
seen_among(List *commands, const RpSchemaLine *line, const List *concurrent)
{
	ListCell *cell;

	foreach(cell, commands)
	{
		if (has_same_key(lfirst(cell), line) || is_among(lfirst(cell), concurrent))
			commands = foreach_delete_current(commands, cell);
		else
			rp_schema_line_load(lfirst(cell));
	}
	return commands;
}

/* Return whether the origin of `line` had dropped or renamed the objects of an earlier command. */
static bool
is_obsolete(const RpSchemaLine *earlier, const RpSchemaLine *line, const List *concurrent)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(earlier),
					{TEXTARRAYOID, earlier->subjects, false},
					rp_arg_int4(RP_SHARE_TABLES)};
	List *later =
		rp_schema_lines_find(COUNTED_COMMANDS
							 " AND subjects @> $5 AND role_share = $6 AND logical_time >"
							 " (SELECT logical_time FROM replp2p.schema_log" RP_SCHEMA_LINE_WHERE
							 ")",
							 args, lengthof(args));
	ListCell *cell;

	foreach(cell, seen_among(later, line, concurrent))
	{
		if (takes_objects(lfirst(cell), earlier))
			return true;
	}
	return false;
}

/*
 * Return whether the origin of `line` had seen a twin of a concurrent command. If these set a
 * property, their versions matter. So both count as long as their object exists.
 */
static bool
has_seen_twin(const RpSchemaLine *line, const RpSchemaLine *other, const List *concurrent)
{
	ListCell *cell;

	foreach(cell, seen_among(candidates_find(line, other), line, concurrent))
	{
		if (is_alike(lfirst(cell), other))
			return !rp_command_is_setting(other->raw->stmt) ||
				   is_obsolete(lfirst(cell), line, concurrent);
	}
	return false;
}

List *
rp_twins_remove_seen(const RpSchemaLine *line, const List *others, const List *concurrent)
{
	List *unseen = NIL;
	const ListCell *cell;
	ListCell *earlier;

	foreach(cell, others)
	{
		RpOtherCommand *other = lfirst(cell);

		if (!has_seen_twin(line, &other->line, concurrent))
		{
			unseen = lappend(unseen, other);
			continue;
		}
		/* these were for former objects of the same names */
		foreach(earlier, unseen)
		{
			if (takes_objects(&other->line, &((RpOtherCommand *) lfirst(earlier))->line))
				unseen = foreach_delete_current(unseen, earlier);
		}
	}
	return unseen;
}

bool
rp_twins_decide(const RpSchemaLine *line, const List *others, RpOverlap *overlap)
{
	bool has_twin = false;
	bool is_replaced = false; /* a DROP without a twin comes before the twin */
	bool is_taken = false;
	bool is_only_set = true;
	List *since = NIL; /* the commands after the twin */
	const ListCell *cell;

	foreach(cell, others)
	{
		RpSchemaLine *other = &((RpOtherCommand *) lfirst(cell))->line;

		if (is_alike(other, line))
			has_twin = true;
		else if (!has_twin)
			is_replaced |= IsA(other->raw->stmt, DropStmt);
		else
		{
			is_taken |= takes_objects(other, line);
			is_only_set &= rp_command_is_setting(other->raw->stmt);
			since = lappend(since, other);
		}
	}
	/* a property is set again as long as its object exists, since it may have been changed */
	if (!has_twin || (rp_command_is_setting(line->raw->stmt) && !is_taken))
		return false;
	/* the origin has then dropped the old object in another way, and that has met the new one here
	 */
	if (is_replaced && is_only_set && !IsA(line->raw->stmt, DropStmt))
		*overlap = (RpOverlap) {.later = since};
	else
		*overlap = (RpOverlap) {.overruled = true};
	return true;
}
