/*
 * twins.c
 *	  Recognizes a command that several nodes have run independently, such as a step of a migration.
 *
 * Such commands are twins, and each node runs only the first one that it gets. The text alone does
 * not identify a twin, since a migration can drop and create one object several times. So a
 * command that arrives is paired with the first equal one that its origin had not seen, and takes
 * the twin_id of that one in this node's schema_log.
 *
 * A node that has seen a command counts as having seen its twins. So these are not concurrent with
 * its later commands, and one command never stands for two of another node.
 *
 * Called by overlap.c and receive.c.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "tcop/utility.h"

#include "schema/twins.h"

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

/* Return whether `later` drops or renames all objects of `line`. */
static bool
takes_objects(const RpSchemaLine *later, const RpSchemaLine *line)
{
	return rp_command_takes_name(later->raw->stmt) && rp_schema_line_covers(later, line);
}

/*
 * Return the commands for the objects of `line` that its origin had seen, in their order:
 * RpSchemaLine *. The list begins with the first command that has a twin.
 */
static List *
history_read(const RpSchemaLine *line, const List *concurrent)
{
	RpArg args[] = {{TEXTARRAYOID, line->subjects, false}};
	List *history = rp_schema_lines_find(
		"SELECT author_id, author_epoch, xid, number FROM replp2p.schema_log"
		" LEFT JOIN replp2p.schema_states USING (author_id, author_epoch, xid, number)"
		" WHERE twin_id <> 0 AND subjects && $1"
		" AND coalesce(state, '') NOT IN ('failed', 'ignored')"
		" AND logical_time >= (SELECT min(logical_time) FROM replp2p.schema_log"
		"  WHERE twin_id <> 0 AND subjects && $1"
		"  GROUP BY twin_id HAVING count(*) > 1 ORDER BY 1 LIMIT 1)"
		" ORDER BY logical_time",
		args, lengthof(args));
	ListCell *cell;

	foreach(cell, history)
	{
		if (has_same_key(lfirst(cell), line) || is_among(lfirst(cell), concurrent))
			history = foreach_delete_current(history, cell);
		else
			rp_schema_line_load(lfirst(cell));
	}
	return history;
}

/* Return where a history (RpSchemaLine *) has a twin of a command, or else its length. */
static int
twin_position(const List *history, const RpSchemaLine *other)
{
	const ListCell *cell;

	foreach(cell, other->twin_id != 0 ? history : NIL)
	{
		if (((RpSchemaLine *) lfirst(cell))->twin_id == other->twin_id)
			return foreach_current_index(cell);
	}
	return list_length(history);
}

/*
 * Return whether a history (RpSchemaLine *) has a twin that stands for a command. If these set a
 * property, their versions matter. So both count as long as their object exists.
 */
static bool
stands_for(const List *history, const RpSchemaLine *other)
{
	const ListCell *cell;

	for_each_from(cell, history, twin_position(history, other))
	{
		if (!rp_command_is_setting(other->raw->stmt) || takes_objects(lfirst(cell), other))
			return true;
	}
	return false;
}

/* Remove the commands of the same node whose objects `later` has taken: RpOtherCommand *. */
static List *
obsolete_remove(List *commands, const RpSchemaLine *later)
{
	ListCell *cell;

	foreach(cell, commands)
	{
		const RpSchemaLine *earlier = &((RpOtherCommand *) lfirst(cell))->line;

		if (p2p_origin_equal(&earlier->author, &later->author) && takes_objects(later, earlier))
			commands = foreach_delete_current(commands, cell);
	}
	return commands;
}

List *
rp_twins_remove_seen(const RpSchemaLine *line, const List *others, const List *concurrent)
{
	const List *history = others != NIL ? history_read(line, concurrent) : NIL;
	List *unseen = NIL;
	List *unseen_lines = NIL;
	const ListCell *cell;

	foreach(cell, others)
	{
		RpOtherCommand *other = lfirst(cell);

		other->is_paired = twin_position(history, &other->line) < list_length(history);
		if (stands_for(history, &other->line))
			unseen = obsolete_remove(unseen, &other->line);
		else if (!stands_for(unseen_lines, &other->line))
		{
			unseen = lappend(unseen, other);
			unseen_lines = lappend(unseen_lines, &other->line);
		}
	}
	return unseen;
}

/* Return whether `line` creates again what another command has dropped. */
static bool
replaces(const RpSchemaLine *line, const RpSchemaLine *drop)
{
	return IsA(drop->raw->stmt, DropStmt) && rp_schema_line_covers(drop, line) &&
		   strncmp(CreateCommandName(line->raw->stmt), "CREATE ", strlen("CREATE ")) == 0;
}

bool
rp_twins_decide(RpSchemaLine *line, const List *others, RpOverlap *overlap)
{
	const RpSchemaLine *twin = NULL;
	bool is_lost = false; /* a DROP without a twin comes before the twin */
	bool is_taken = false;
	List *since = NIL; /* the commands of its node after the twin */
	const ListCell *cell;

	foreach(cell, others)
	{
		RpSchemaLine *other = &((RpOtherCommand *) lfirst(cell))->line;

		if (twin == NULL)
		{
			is_lost |= replaces(line, other);
			if (!((RpOtherCommand *) lfirst(cell))->is_paired && is_alike(other, line))
				twin = other;
			continue;
		}
		is_taken |= takes_objects(other, line);
		if (p2p_origin_equal(&other->author, &twin->author))
		{
			is_lost &= rp_command_is_setting(other->raw->stmt);
			since = lappend(since, other);
		}
	}
	line->twin_id = twin != NULL ? twin->twin_id : 0;
	/* a property is set again as long as its object exists, since it may have been changed */
	if (twin == NULL || (rp_command_is_setting(line->raw->stmt) && !is_taken))
		return false;
	/* the origin has dropped the old object in another way, which has met the new one here */
	*overlap = is_lost ? (RpOverlap) {.later = since} : (RpOverlap) {.overruled = true};
	return true;
}

void
rp_twins_store(const RpSchemaLine *line)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line), rp_arg_int8(line->twin_id)};

	if (line->twin_id != 0)
		(void) rp_catalog_execute("UPDATE replp2p.schema_log SET twin_id = $5" RP_SCHEMA_LINE_WHERE,
								  SPI_OK_UPDATE, args, lengthof(args));
}
