/*
 * lookup_race.c
 *	  Commands that have found other objects than we have just before.
 *
 * Whether a command is sent depends on names that we look up before the server locks them. Another
 * session can create or replace the object in between. The command would then change it on this
 * node only, and the server does not report all such changes. So the command fails.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"

#include "schema/command.h"
#include "schema/lookup_race.h"

List *
rp_lookup_relations(Node *statement)
{
	List *relations = NIL;
	ListCell *cell;

	foreach(cell, rp_command_relations(statement))
		relations = lappend_oid(relations, RangeVarGetRelid(lfirst(cell), NoLock, true));
	return relations;
}

/* Return whether a name denotes a replicated relation that it did not denote before the command. */
static bool
has_new_relation(const RpOutgoing *command)
{
	const List *after = rp_lookup_relations(command->statement);

	for (int i = 0; i < list_length(command->looked_up); i++)
	{
		Oid before = list_nth_oid(command->looked_up, i);
		ObjectAddress now = {RelationRelationId, list_nth_oid(after, i), 0};

		/* DROP and RENAME can uncover a relation that is later in the search_path */
		if (now.objectId != before && rp_touched_is_everywhere(&now) &&
			!(OidIsValid(before) && rp_command_takes_name(command->statement)))
			return true;
	}
	return false;
}

bool
rp_lookup_has_raced(const RpOutgoing *command)
{
	const RpTouched *touched = &command->touched;

	if (command->idle && (touched->permanent || touched->parts))
		return true;
	return !touched->permanent && has_new_relation(command);
}
