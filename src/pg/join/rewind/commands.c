/*
 * commands.c
 *	  What the void and the missed schema changes of a node that rewinds can have done.
 *
 * A table can look the same here and on the sponsor although a command has changed its rows, for
 * example after ALTER COLUMN ... USING, or after DROP and CREATE. The change logs do not name these
 * rows. A comparison of schemas also leaves out what can differ on purpose
 * (schema/facts/objects.c). This file finds both from the statements. An unknown kind of statement
 * can change any row.
 *
 * Called by worker/copy.c.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "join/rewind/commands.h"
#include "schema/command.h"
#include "schema/run/seen.h"
#include "support/attempt.h"
#include "support/texts.h"
#include "tables/replicated.h"
#include "transfer/list_columns.h"
#include "versions/log_pass.h"

/* SQL: a row of the schema log is void, given the xids in $2. */
#define IS_VOID \
	"(xid = ANY ($2::bigint[]) AND author_id = (SELECT node_id FROM replp2p.local_node))"

/* $1: the sponsor's commands. Each rewind copies the values of all sequences. */
/* clang-format off */
static const char commands_sql[] =
	"SELECT command, ARRAY(SELECT jsonb_object_keys(definitions)), reloaded <> '{}' FROM ("
	" SELECT * FROM replp2p.schema_log WHERE " IS_VOID
	" UNION ALL SELECT * FROM replp2p._sent_commands($1) s WHERE NOT EXISTS ("
	"  SELECT FROM replp2p.schema_log l WHERE (l.author_id, l.author_epoch, l.xid, l.number) ="
	"   (s.author_id, s.author_epoch, s.xid, s.number))) c WHERE kind <> 's'";

/* Returns a row if the sponsor has lost a command that follows the last chosen one here. */
static const char forgotten_sql[] =
	"SELECT FROM replp2p._sent_commands($1), (SELECT coalesce(max(logical_time), 0)"
	"  FROM replp2p.schema_log WHERE NOT " IS_VOID ") l (here)"
	" WHERE logical_time > here GROUP BY here"
	" HAVING count(DISTINCT logical_time) < max(logical_time) - here";
/* clang-format on */

typedef struct Reading
{
	RpRewindCommands *commands;
	StringInfo xids;
	const char *text; /* of the present command */
} Reading;

/* Callback of rp_own_voids_visit(). */
static bool
void_note(const RpPassItem *item, void *arg)
{
	Reading *reading = arg;

	if (reading->commands->first_xid == 0 || item->xid < reading->commands->first_xid)
		reading->commands->first_xid = item->xid;
	if (item->tag == P2P_TAG_INSERT &&
		rp_pass_relid(item->table) == rp_catalog_table(RP_SCHEMA_LOG))
		appendStringInfo(reading->xids, "," UINT64_FORMAT, item->xid);
	return true;
}

static void
relation_note(RpRewindCommands *commands, const RangeVar *relation)
{
	commands->relations = lappend(commands->relations, relation->relname);
}

static void
alteration_note(Reading *reading, const AlterTableStmt *alter)
{
	const ListCell *cell;

	relation_note(reading->commands, alter->relation);
	foreach(cell, alter->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_SetIdentity)
			reading->commands->hidden = reading->text;
		else if (part->def != NULL && IsA(part->def, PartitionCmd))
			relation_note(reading->commands, ((PartitionCmd *) part->def)->name);
	}
}

static bool
only_sets_owning_column(const AlterSeqStmt *alter)
{
	return list_length(alter->options) == 1 &&
		   strcmp(linitial_node(DefElem, alter->options)->defname, "owned_by") == 0;
}

/* Return whether a statement leaves the rows of each table that still exists, under its name. */
static bool
keeps_rows(const Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_AlterDefaultPrivilegesStmt:
		case T_AlterFunctionStmt:
		case T_AlterOwnerStmt:
		case T_AlterPolicyStmt:
		case T_CompositeTypeStmt:
		case T_CreateDomainStmt:
		case T_CreateEnumStmt:
		case T_CreateFunctionStmt:
		case T_CreatePolicyStmt:
		case T_CreateSeqStmt:
		case T_CreateStatsStmt:
		case T_CreateTrigStmt:
		case T_DropStmt:
		case T_IndexStmt:
		case T_RuleStmt:
		case T_ViewStmt:
			return true;
		case T_CreateSchemaStmt:
			return ((const CreateSchemaStmt *) statement)->schemaElts == NIL;
		default:
			return rp_command_sets_metadata(statement) || rp_command_is_about_roles(statement);
	}
}

/* Return the publications that a statement creates, alters or drops, as String *. */
static List *
publications_of(Node *node)
{
	const RenameStmt *rename = (RenameStmt *) node;

	if (IsA(node, CreatePublicationStmt))
		return list_make1(makeString(((CreatePublicationStmt *) node)->pubname));
	if (IsA(node, AlterPublicationStmt))
		return list_make1(makeString(((AlterPublicationStmt *) node)->pubname));
	if (IsA(node, RenameStmt) && rename->renameType == OBJECT_PUBLICATION)
		return list_make2(rename->object, makeString(rename->newname));
	if (IsA(node, AlterOwnerStmt) && ((AlterOwnerStmt *) node)->objectType == OBJECT_PUBLICATION)
		return list_make1(((AlterOwnerStmt *) node)->object);
	if (IsA(node, DropStmt) && ((DropStmt *) node)->removeType == OBJECT_PUBLICATION)
		return ((DropStmt *) node)->objects;
	return NIL;
}

/* Callback of rp_attempt_catch_lasting(). A command may parse only with its own settings. */
static void
command_note(void *arg)
{
	Reading *reading = arg;
	RpRewindCommands *commands = reading->commands;
	Node *statement = rp_command_parse(reading->text)->stmt;
	const ListCell *cell;

	foreach(cell, publications_of(statement))
		commands->publications = lappend(commands->publications, strVal(lfirst(cell)));
	switch (nodeTag(statement))
	{
		case T_AlterExtensionStmt:
			commands->extensions =
				lappend(commands->extensions, ((AlterExtensionStmt *) statement)->extname);
			commands->hidden = reading->text;
			break;
		case T_AlterExtensionContentsStmt:
		case T_AlterUserMappingStmt:
		case T_CreateUserMappingStmt:
			commands->hidden = reading->text;
			break;
		case T_AlterSeqStmt:
			if (!only_sets_owning_column((AlterSeqStmt *) statement))
				commands->hidden = reading->text;
			break;
		case T_AlterTableStmt:
			alteration_note(reading, (AlterTableStmt *) statement);
			break;
		case T_CreateStmt:
			relation_note(commands, ((CreateStmt *) statement)->relation);
			break;
		case T_CreateTableAsStmt:
			relation_note(commands, ((CreateTableAsStmt *) statement)->into->rel);
			break;
		case T_RefreshMatViewStmt:
			relation_note(commands, ((RefreshMatViewStmt *) statement)->relation);
			break;
		default:
			commands->change_any_rows |=
				!keeps_rows(statement) && publications_of(statement) == NIL;
	}
}

static void
commands_note(Reading *reading, const RpArg *args, int nargs)
{
	MemoryContext caller = CurrentMemoryContext;
	RpRewindCommands *commands = reading->commands;
	List *texts = NIL;
	const ListCell *cell;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(commands_sql, SPI_OK_SELECT, args, nargs);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		texts = lappend(texts, TextDatumGetCString(rp_column(i, 1)));
		commands->keys = list_concat(commands->keys, rp_texts_list(rp_column(i, 2)));
		commands->change_any_rows |= DatumGetBool(rp_column(i, 3));
	}
	rp_catalog_close(&catalog);
	foreach(cell, texts)
	{
		reading->text = lfirst(cell);
		if (!rp_attempt_catch_lasting(command_note, reading))
			commands->hidden = reading->text;
	}
}

RpRewindCommands *
rp_rewind_commands(RpJoin *join)
{
	MemoryContext old = MemoryContextSwitchTo(join->memory);
	RpRewindCommands *commands = palloc0_object(RpRewindCommands);
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_SCHEMA_CHANGES);
	Reading reading = {commands, makeStringInfo()};
	RpArg args[2] = {rp_join_column(rows, RP_LIST_CHANGE_ROW)};

	if (!rp_own_voids_visit(join->node, void_note, &reading))
		commands->gap = "The change log lacks void transactions.";
	commands->void_xids = psprintf("{0%s}", reading.xids->data);
	args[1] = rp_arg_text(commands->void_xids);
	if (rows->nrows >= RP_KEPT_COMMANDS &&
		rp_catalog_execute(forgotten_sql, SPI_OK_SELECT, args, lengthof(args)) > 0)
		commands->gap = "The sponsor has forgotten schema changes.";
	commands_note(&reading, args, lengthof(args));
	MemoryContextSwitchTo(old);
	return commands;
}
