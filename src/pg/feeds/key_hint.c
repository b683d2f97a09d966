/*
 * key_hint.c
 *	  The commands that add the columns of a sender's filter to the key of its table.
 *
 * They must work as they are printed. The primary key stays, so the application notices nothing. A
 * counter or by_column keeps its old rows (schema/send/full_identity.c).
 *
 * Called by table.c.
 */
#include "postgres.h"

#include "catalog/pg_inherits.h"
#include "commands/defrem.h"
#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "feeds/key_hint.h"
#include "query/catalog.h"

static bool
is_not_null(Oid table, const char *column)
{
	HeapTuple tuple = SearchSysCacheCopyAttName(table, column);

	Assert(tuple != NULL);
	return ((Form_pg_attribute) GETSTRUCT(tuple))->attnotnull;
}

char *
rp_key_commands(Oid table, const List *added, const char *columns)
{
	const List *tree = get_rel_relkind(table) == RELKIND_PARTITIONED_TABLE
						   ? find_all_inheritors(table, NoLock, NULL)
						   : list_make1_oid(table);
	StringInfo commands = makeStringInfo();
	const ListCell *cell;

	Assert(added != NIL);
	foreach(cell, added)
	{
		if (!is_not_null(table, lfirst(cell)))
			appendStringInfo(commands, "ALTER TABLE %s ALTER %s SET NOT NULL; ",
							 rp_relation_name(table), quote_identifier(lfirst(cell)));
	}
	/* partitions first, so that the index of their parent adopts indexes with known names */
	for (int i = list_length(tree) - 1; i >= 0; i--)
	{
		Oid relid = list_nth_oid(tree, i);
		const char *name = rp_relation_name(relid);
		const char *index =
			quote_identifier(ChooseRelationName(get_rel_name(relid), NULL, "feed_key",
												get_rel_namespace(relid), false));

		appendStringInfo(commands,
						 "CREATE UNIQUE INDEX %s ON %s (%s); "
						 "ALTER TABLE %s REPLICA IDENTITY USING INDEX %s%s",
						 index, name, columns, name, index, i > 0 ? "; " : "");
	}
	return commands->data;
}
