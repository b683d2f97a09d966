/*
 * layouts.c
 *	  Finds the tables that a join must compare because of a schema change.
 *
 * since.c copies the rows whose keys the change logs name. That is right across schema changes if
 *
 *	  - the name of the table, and the names and types of its key, have meant the same all the time;
 *	  - the commands have done to all other rows here what they have done on the sponsor.
 *
 * The layout of a table has these names and types, and its file (replp2p._table_shapes()). So a
 * command that keeps the layout has computed no row again. It can only have added a column with one
 * value for all rows.
 *
 * Called by replay.c and take_back.c, for each command.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_class.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/lsyscache.h"

#include "join/rewind/layouts.h"
#include "query/catalog.h"

bool
rp_layouts_are_followed(const RpJoin *join)
{
	return join->rewinds ||
		   rp_catalog_execute("SELECT FROM replp2p.former_node"
							  " WHERE (discards OR is_all_sent) AND is_known AND NOT needs_help",
							  SPI_OK_SELECT, NULL, 0) > 0;
}

const char *
rp_layouts_read(void)
{
	return rp_catalog_text("SELECT ARRAY(SELECT shape FROM replp2p._table_shapes())::text", NULL,
						   0);
}

void
rp_layouts_compare(const char *before)
{
	RpArg layouts = rp_arg_text(before);

	(void) rp_catalog_execute(
		"UPDATE replp2p.former_node SET unclear = ARRAY(SELECT unnest(unclear) UNION SELECT "
		"relation"
		" FROM replp2p._table_shapes() WHERE shape NOT IN (SELECT unnest($1::text[])))",
		SPI_OK_UPDATE, &layouts, 1);
}

void
rp_layouts_record_changed(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	(void) rp_catalog_execute("UPDATE replp2p.former_node SET unclear = unclear || $1",
							  SPI_OK_UPDATE, &arg, 1);
}

static bool
default_is_mutable(Oid table, const char *column)
{
	Relation rel = table_open(table, AccessShareLock);
	AttrNumber attnum = get_attnum(table, column);
	bool is_mutable = attnum > 0 && contain_mutable_functions(build_column_default(rel, attnum));

	table_close(rel, NoLock);
	return is_mutable;
}

static bool
adds_unknown_values(const AlterTableStmt *alter, Oid table)
{
	bool adds = false;
	bool is_unknown = false;
	const ListCell *cell;

	foreach(cell, alter->cmds)
	{
		const AlterTableCmd *command = lfirst(cell);

		adds |= command->subtype == AT_AddColumn;
		/* the same statement can replace the default that the rows have got */
		is_unknown |= command->subtype == AT_AddColumn
						  ? default_is_mutable(table, castNode(ColumnDef, command->def)->colname)
						  : command->subtype == AT_ColumnDefault;
	}
	return adds && is_unknown;
}

void
rp_layouts_check_values(const AlterTableStmt *alter, const List *relations)
{
	const ListCell *cell;

	foreach(cell, relations)
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION &&
			adds_unknown_values(alter, lfirst_oid(cell)))
			rp_layouts_record_changed(lfirst_oid(cell));
	}
}
