/*
 * remainder.c
 *	  What remains of a command after some of its tables were dropped at the same time.
 *
 * A command for a dropped table does not run, even if there is a new table of that name. But GRANT,
 * REVOKE and DROP ... CASCADE can concern the objects of many owners, and need no schema lock. An
 * owner must not keep a right by dropping a table of its own. So these run for their other objects.
 *
 * A command that holds the schema lock meets such a DROP only if the network was divided.
 *
 * Called by overlap.c.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "schema/command.h"
#include "schema/remainder.h"
#include "schema/translate.h"
#include "support/texts.h"

/* The subjects of a command, as char *. */
typedef struct Subjects
{
	List *dropped;
	List *remaining;
} Subjects;

/* Return whether a name, perhaps without a schema, can stand for one of the subjects. */
static bool
can_denote(const RangeVar *name, const List *subjects)
{
	const char *full = quote_qualified_identifier(name->schemaname, name->relname);
	const ListCell *cell;

	foreach(cell, subjects)
	{
		const char *subject = lfirst(cell);
		int at = (int) strlen(subject) - (int) strlen(full);

		if (at >= 0 && strcmp(subject + at, full) == 0 &&
			(name->schemaname != NULL ? at == 0 : at > 0 && subject[at - 1] == '.'))
			return true;
	}
	return false;
}

static bool
is_dropped(const RangeVar *name, const Subjects *subjects)
{
	return can_denote(name, subjects->dropped) && !can_denote(name, subjects->remaining);
}

/* granted.c limits a command for a whole schema to its subjects. */
static void
grant_narrow(GrantStmt *grant, const Subjects *subjects)
{
	ListCell *cell;

	foreach(cell, grant->objects)
	{
		if (IsA(lfirst(cell), RangeVar) && is_dropped(lfirst(cell), subjects))
			grant->objects = foreach_delete_current(grant->objects, cell);
	}
}

/* Return whether a DROP has reached the dropped tables only by CASCADE. */
static bool
only_cascades(Node *drop, const Subjects *subjects)
{
	const ListCell *cell;

	foreach(cell, rp_command_relations(drop))
	{
		if (is_dropped(lfirst(cell), subjects))
			return false;
	}
	return true;
}

bool
rp_remainder_keep(const RpApplyTransaction *txn, RpSchemaLine *line)
{
	Node *statement = line->raw->stmt;
	Subjects subjects = {NIL, NIL};
	const ListCell *cell;

	foreach(cell, rp_texts_list(line->subjects))
	{
		if (rp_translate_was_dropped(lfirst(cell), &txn->slot_version, txn->deps))
			subjects.dropped = lappend(subjects.dropped, lfirst(cell));
		else
			subjects.remaining = lappend(subjects.remaining, lfirst(cell));
	}
	if (subjects.dropped == NIL)
		return true;
	if (subjects.remaining == NIL || line->kind != RP_COMMAND_LOOSE)
		return false;
	if (IsA(statement, GrantStmt))
		grant_narrow((GrantStmt *) statement, &subjects);
	else if (!IsA(statement, DropStmt) || !only_cascades(statement, &subjects))
		return false;
	line->subjects = rp_texts_array(subjects.remaining);
	return true;
}
