/*
 * publications.c
 *	  Keeps tables in their publications while a rewind drops and creates them.
 *
 * A publication belongs to one server, so the node keeps its own definition. It takes the sponsor's
 * only for a table that it lacks, and for a table or a publication that a void or missed command
 * has replaced or changed.
 *
 * The tables return to a publication before they get their rows. A subscriber then receives these
 * rows, and cannot miss a change in silence.
 *
 * A table or column can be gone, because it was void or the group has dropped it. That must not
 * stop the rewind. health() compares the publications of all nodes.
 *
 * Called by full_resync.c and differences/replace_objects.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "utils/builtins.h"

#include "join/rewind/publications.h"
#include "join/schema/schema.h"
#include "query/catalog.h"
#include "support/attempt.h"
#include "support/texts.h"
#include "transfer/list_columns.h"
#include "transfer/lists.h"

/*
 * $1: the sponsor's objects. $2: the publications that commands have changed. $3: the keys of the
 * objects that they have created, dropped or renamed.
 */
/* clang-format off */
static const char commands_sql[] =
	"WITH there (pubname, relation, command) AS MATERIALIZED (SELECT j ->> 0, j ->> 1, j ->> 2"
	"  FROM (SELECT substr(o, length('" RP_LIST_PUBLICATION "') + 1)::json"
	"   FROM unnest($1::text[]) o WHERE o ^@ '" RP_LIST_PUBLICATION "' OFFSET 0) l (j)),"
	" changed AS (SELECT unnest($2::text[]) AS pubname)"
	" SELECT ARRAY(SELECT command FROM ("
	"  SELECT 1, format('DROP PUBLICATION IF EXISTS %I', pubname) FROM changed"
	"  UNION ALL SELECT 2 + (relation IS NOT NULL)::int, command FROM there"
	"   WHERE pubname IN (TABLE changed) OR pubname IN (SELECT pubname FROM pg_publication)"
	"    AND relation <> '' AND (to_regclass(nullif(relation, '')) IS NULL"
	"     OR 'r:' || relation = ANY ($3::text[])"
	"      AND (pubname, relation) NOT IN (SELECT pubname, relation FROM " RP_PUBLISHED "))"
	"  UNION ALL SELECT 3, command FROM " RP_PUBLISHED " WHERE pubname NOT IN (TABLE changed)"
	" ) c (step, command) ORDER BY step)::text";
/* clang-format on */

List *
rp_publications_clear(RpJoin *join, const RpRewindCommands *commands)
{
	RpArg args[] = {rp_join_column(rp_join_list(join, P2P_COPY_OBJECTS), RP_LIST_OBJECT_ADDRESS),
					rp_arg_text(rp_texts_join(commands->publications)),
					rp_arg_text(rp_texts_join(commands->keys))};
	List *restoring = rp_texts_split(rp_catalog_text(commands_sql, args, lengthof(args)));
	ObjectAddresses *members = new_object_addresses();
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT classid, objid FROM " RP_PUBLISHED, SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress member = {DatumGetObjectId(rp_column(i, 1)),
								DatumGetObjectId(rp_column(i, 2))};

		add_exact_object_address(&member, members);
	}
	rp_catalog_close(&catalog);
	performMultipleDeletions(members, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	CommandCounterIncrement();
	return restoring;
}

/* Callback of rp_attempt_if(). */
static void
command_run(void *command)
{
	rp_join_run(command);
}

void
rp_publications_restore(const List *commands)
{
	const ListCell *cell;

	foreach(cell, commands)
	{
		const ErrorData *error = rp_attempt_if(command_run, lfirst(cell), rp_error_is_lasting);

		if (error != NULL)
			ereport(WARNING, errcode(error->sqlerrcode),
					errmsg("could not restore a part of a publication: %s", error->message),
					errdetail("The command is: %s", (char *) lfirst(cell)),
					errhint("Compare the publication with that on the leader."));
	}
}
