/*
 * replay.c
 *	  Runs the schema changes that a database has missed while it was not a member, so that its rows
 *	  can be compared with those of the sponsor (differences.c).
 *
 * replp2p.schema_log has the commands that were run here before, for example until the backup was
 * made. The sponsor sends its own list. The commands that are only in the sponsor's list run here
 * in the same order. Each runs as the local role with the name of its original role.
 *
 * same_schema.c does not see the result of each command. So they also run if the schemas look
 * equal. If a user may have made them so, only those run that set rights.
 *
 * If one fails, the earlier ones are committed: the next attempt may need a new value of an enum,
 * and a user needs the roles and objects that the command has found. But a rewind commits nothing
 * before it has all rows (worker/rewind_schema.c).
 *
 * The commands can grant rights that later ones revoke, or that were not meant for the old rows
 * here. So only superusers can use tables from then on, until the copy is complete (guard.c).
 *
 * If the extension was dropped and created again, for example on a clone of a member, the local
 * list is lost. Then entries_behind() infers from the definitions of the objects which commands
 * have run here.
 *
 * No query of a materialized view runs. The view is marked as empty after the last command, and
 * gets the rows of the sponsor (views.c).
 *
 * The rows here are old, so a new constraint or type may not fit them. Then the table is emptied,
 * and copied as a whole.
 *
 * Schema changes that the group did not replicate are not in the list. An administrator must run
 * them here.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "join/differences/replay.h"
#include "join/differences/unsent.h"
#include "join/progress.h"
#include "join/rewind/layouts.h"
#include "join/schema/guard.h"
#include "join/schema/roles.h"
#include "join/schema/schema.h"
#include "join/schema/views.h"
#include "join/write.h"
#include "node/lifecycle/blockers.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/sql_command.h"
#include "schema/definitions.h"
#include "schema/digest.h"
#include "schema/entry.h"
#include "schema/roles/identities.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/roles.h"
#include "schema/run/adapt.h"
#include "schema/run/failure_cause.h"
#include "schema/run/reloaded.h"
#include "schema/run/run.h"
#include "schema/run/seen.h"
#include "server/compat_version.h"
#include "server/enum_values.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"

/* SQL: the format in the conflict history of a command that only the former member has run. */
#define UNSENT_COMMAND "'the group lacks, as role %I: %s'"

/* SQL: the list here keeps $2 commands, and has no room for a command r that is so old. */
#define IS_TOO_OLD \
	"$2 <= (SELECT count(*) FROM replp2p.schema_log WHERE logical_time >= r.logical_time)"

#define FORGET_STATE "UPDATE replp2p.former_node SET applied = ''"

/* Return the sponsor's commands as an array of json texts. */
static RpArg
entries_array(const RpJoinRows *rows)
{
	List *entries = NIL;

	for (int i = 0; i < rows->nrows; i++)
		entries = lappend(entries, pstrdup(rp_join_text(rows, i, RP_LIST_CHANGE_ROW)));
	return (RpArg) {TEXTARRAYOID, rp_texts_array(entries)};
}

/* Store a command of the sponsor. Returns false if this database has run it, or forgotten it. */
static bool
entry_store(const RpJoinRows *rows, int i)
{
	RpArg args[] = {rp_arg_text(rp_join_text(rows, i, RP_LIST_CHANGE_ROW)),
					rp_arg_int4(RP_KEPT_COMMANDS)};

	return rp_catalog_execute("INSERT INTO replp2p.schema_log SELECT r.*"
							  " FROM jsonb_populate_record(NULL::replp2p.schema_log, $1::jsonb) r"
							  " WHERE CASE WHEN NOT EXISTS (SELECT FROM replp2p.schema_log"
							  "  WHERE (author_id, author_epoch, xid, number) ="
							  "   (r.author_id, r.author_epoch, r.xid, r.number))"
							  " THEN NOT " IS_TOO_OLD " END",
							  SPI_OK_INSERT, args, lengthof(args)) > 0;
}

/* Load a command that entry_store() has stored. */
static RpSchemaEntry *
entry_load(const RpJoinRows *rows, int i)
{
	RpSchemaEntry *entry = palloc0_object(RpSchemaEntry);

	rp_join_id(rp_join_text(rows, i, RP_LIST_CHANGE_AUTHOR_ID), &entry->author.id);
	entry->author.epoch = (uint32) rp_join_number(rows, i, RP_LIST_CHANGE_AUTHOR_EPOCH);
	entry->xid = rp_join_number(rows, i, RP_LIST_CHANGE_XID);
	entry->number = (int32) rp_join_number(rows, i, RP_LIST_CHANGE_NUMBER);
	rp_schema_entry_load(entry);
	return entry;
}

/* Callback of rp_attempt_on_rows(). */
static void
entry_run(void *arg)
{
	RpSchemaEntry *entry = arg;
	RpTouched touched;
	int level;

	rp_identities_require(entry);
	if (IsA(entry->raw->stmt, RefreshMatViewStmt))
	{
		entry->to_build = rp_command_relation(((RefreshMatViewStmt *) entry->raw->stmt)->relation,
											  &entry->context);
		return;
	}
	rp_join_guard_pass_next();
	level = NewGUCNestLevel();
	rp_setting_override("row_security", "on"); /* as in apply */
	rp_schema_entry_run(entry, &touched);
	AtEOXact_GUC(false, level);
	if (IsA(entry->raw->stmt, AlterTableStmt))
		rp_layouts_check_values((AlterTableStmt *) entry->raw->stmt, touched.relations);
	if (get_rel_relkind(entry->to_build) == RELKIND_INDEX)
		rp_join_reindex(entry->to_build);
}

/* Empty a table or a materialized view. The join then copies it as a whole. */
static void
relation_empty(RpJoin *join, Oid relation)
{
	if (get_rel_relkind(relation) == RELKIND_MATVIEW)
	{
		rp_join_table_clear(relation);
		rp_join_view_outdate(relation);
	}
	else
		rp_join_table_empty(join, relation);
	CommandCounterIncrement();
}

/*
 * Empty the table whose rows may keep a command from succeeding. Returns false if the command
 * concerns no table.
 */
static bool
table_empty(RpJoin *join, const RpSchemaEntry *entry)
{
	Node *statement = entry->raw->stmt;
	Oid table;

	/* a new partition gets rows of the default one */
	if (IsA(statement, CreateStmt) && ((CreateStmt *) statement)->partbound != NULL)
		table = rp_command_relation(linitial(((CreateStmt *) statement)->inhRelations),
									&entry->context);
	else if (IsA(statement, AlterTableStmt) || IsA(statement, IndexStmt))
		table = rp_command_table(statement, &entry->context, AccessExclusiveLock);
	else
		return false;
	relation_empty(join, table);
	return true;
}

/* A command that a join runs. */
typedef struct Replay
{
	RpJoin *join;
	RpSchemaEntry *entry;
} Replay;

/*
 * Callback of rp_schema_entry_ensure_done(): run a command, and if existing rows make it fail,
 * empty the table and run it again.
 */
static void
replay_run(void *arg)
{
	Replay *replay = arg;
	const ListCell *cell;

	foreach(cell, rp_reloaded_tables(replay->entry))
		relation_empty(replay->join, lfirst_oid(cell));
	if (rp_attempt_on_rows(entry_run, replay->entry))
		return;
	if (!rp_schema_entry_has_result(replay->entry))
		(void) table_empty(replay->join, replay->entry);
	entry_run(replay->entry);
}

static void
replay_complete(void *replay)
{
	RpSchemaEntry *entry = ((Replay *) replay)->entry;
	const char *layouts =
		rp_layouts_are_followed(((Replay *) replay)->join) ? rp_layouts_read() : NULL;

	rp_schema_entry_ensure_done(entry, replay_run, replay);
	if (layouts != NULL)
		rp_layouts_compare(layouts);
}

/*
 * Commit the first ndone commands. The others are forgotten, so the next attempt runs them.
 * `rights` is the result of rp_join_rights_fingerprint() before the first command.
 */
static void
entries_commit(RpJoin *join, const List *entries, int ndone, const char *rights)
{
	const ListCell *cell;

	rp_join_guard_rights(rights);
	foreach(cell, entries)
	{
		const RpSchemaEntry *entry = lfirst(cell);
		RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry)};

		if (foreach_current_index(cell) < ndone)
			rp_join_view_outdate(entry->to_build);
		else
			(void) rp_catalog_execute("DELETE FROM replp2p.schema_log" RP_SCHEMA_ENTRY_WHERE,
									  SPI_OK_DELETE, args, lengthof(args));
	}
	rp_join_write_commit(join);
}

/* Raise the ERROR of a command. */
pg_noreturn static void
failure_report(const RpSchemaEntry *entry, ErrorData *error, const char *difference)
{
	error->message =
		psprintf("could not run a schema change of the group here: %s", error->message);
	error->detail =
		psprintf("%s%sThe command is: %s. It has run because the schema here is different. %s",
				 error->detail != NULL ? error->detail : "", error->detail != NULL ? " " : "",
				 entry->command,
				 difference != NULL ? difference : "It is not in replp2p.schema_log here.");
	if (error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE)
		error->hint = "End the transactions that use the table. The join then continues.";
	else if (error->hint == NULL)
		error->hint = RP_OTHER_SCHEMA_HINT;
	ReThrowError(error);
}

/*
 * Run a command that may have run here before. Then it changes nothing, or fails, because its
 * object exists. ERROR if it must wait for temporary objects.
 */
static void
entry_try(void *entry)
{
	ErrorData *error = rp_attempt_if(entry_run, entry, rp_error_is_lasting);

	if (error == NULL)
		return;
	if (rp_failure_cause_find(error).kind == RP_CAUSE_TEMPORARY)
		ReThrowError(error);
	ereport(LOG, errmsg("a schema change of the group has failed here: %s", error->message),
			errdetail("The command is: %s", ((RpSchemaEntry *) entry)->command));
}

static void
try_complete(void *entry)
{
	rp_schema_entry_ensure_done(entry, entry_try, entry);
}

/* Name what only this node has in the hint of an error. Return whether that is the cause. */
static bool
cause_explain(ErrorData *error)
{
	RpFailureCause cause = rp_failure_cause_find(error);
	ListCell *cell;

	/* each attempt of a join can be another process, so only the idle time counts */
	foreach(cell, cause.sessions)
		rp_blockers_temporary_wanted(lfirst_int(cell), 0);
	if (cause.hint != NULL)
		error->hint = cause.hint;
	return cause.kind == RP_CAUSE_TEMPORARY || cause.kind == RP_CAUSE_ROWS;
}

/*
 * Find out how many commands of the sponsor's list have run here, judged by the definitions of the
 * objects. All nodes run them in the same order, so the schema here is the one after some command.
 * At least *least commands have run, and at most *most. Those in between change no definition:
 * GRANT and COMMENT, for example.
 */
static void
entries_behind(const RpJoinRows *rows, int *least, int *most)
{
	static const char keys_sql[] =
		"SELECT coalesce(array_agg(DISTINCT d.key), '{}')"
		" FROM unnest($1::text[]) l, jsonb_each(l::jsonb -> 'definitions') d"
		" WHERE left(d.key, 2) IN ('r:', 't:', 'f:', 'n:', 'e:')";
	static const char place_sql[] =
		"SELECT * FROM replp2p._commands_done($1, $2, " RP_STRUCTURE_LENGTH ")";
	RpArg args[2] = {entries_array(rows)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	(void) rp_catalog_run(keys_sql, SPI_OK_SELECT, args, 1);
	args[1] = (RpArg) {JSONBOID, rp_definitions(rp_column(0, 1)), false};
	if (rp_catalog_run(place_sql, SPI_OK_SELECT, args, lengthof(args)) > 0)
	{
		*least = (int) DatumGetInt64(rp_column(0, 1));
		*most = (int) DatumGetInt64(rp_column(0, 2));
	}
	rp_catalog_close(&catalog);
}

/*
 * Forget which transactions the tables contain: a schema change can empty them, or
 * convert their rows.
 */
static void
state_forget(const RpJoin *join)
{
	if (rp_layouts_are_followed(join))
		return; /* layouts.c records which tables that concerns */
	(void) rp_catalog_execute(FORGET_STATE, SPI_OK_UPDATE, NULL, 0);
}

/* Callback of rp_attempt_on_rows(). */
static void
index_complete(void *index)
{
	rp_join_reindex(*(Oid *) index);
}

void
rp_join_pending_finish(RpJoin *join)
{
	RpCatalog catalog;
	List *relations;
	ListCell *cell;

	rp_join_write_begin(join);
	rp_catalog_open(&catalog);
	relations =
		rp_column_oids(rp_catalog_run("DELETE FROM replp2p.schema_states RETURNING to_build::oid",
									  SPI_OK_DELETE_RETURNING, NULL, 0),
					   join->memory);
	rp_catalog_close(&catalog);
	foreach(cell, relations)
	{
		Oid relation = lfirst_oid(cell);

		if (get_rel_relkind(relation) != RELKIND_INDEX)
			rp_join_view_outdate(relation);
		else if (!get_index_isvalid(relation) && !rp_attempt_on_rows(index_complete, &relation))
		{
			state_forget(join);
			relation_empty(join, IndexGetRelation(relation, false));
			rp_join_reindex(relation);
		}
		CommandCounterIncrement();
	}
	rp_join_write_commit(join);
}

/* Record that the list here no longer says which schema this database has. */
static void
help_expect(const RpJoin *join)
{
	(void) rp_catalog_execute("UPDATE replp2p.former_node SET needs_help = true", SPI_OK_UPDATE,
							  NULL, 0);
	state_forget(join);
}

void
rp_join_replay_failed(RpJoin *join)
{
	rp_join_write_begin(join);
	(void) rp_catalog_execute(FORGET_STATE, SPI_OK_UPDATE, NULL, 0);
	rp_join_write_commit(join);
}

/*
 * Store the old commands again that unsent ones have pushed out of the list here. entry_store() can
 * tell a forgotten command from a missed one only while the list is full.
 */
static const char restore_sql[] =
	"INSERT INTO replp2p.schema_log SELECT * FROM replp2p._sent_commands($1) r"
	" WHERE logical_time < (SELECT min(logical_time) FROM replp2p._unsent_commands($1, $2))"
	" AND " IS_TOO_OLD " ON CONFLICT DO NOTHING";

static const char unsent_sql[] =
	"SELECT FROM replp2p._unsent_commands($1, $2) WHERE NOT spares_rows";

static const char save_sql[] =
	"WITH unsent AS (DELETE FROM replp2p.schema_log WHERE (author_id, author_epoch, xid, number) IN"
	"  (SELECT author_id, author_epoch, xid, number FROM replp2p._unsent_commands($1, $2))"
	" RETURNING xid, number, role_name, command)"
	" INSERT INTO replp2p.conflict_history (relation, conflict_type, resolution, message, unsent)"
	" SELECT 0, 'replaced', 'apply_remote', format(" UNSENT_COMMAND ", role_name, command), ''"
	" FROM unsent ORDER BY xid, number";

void
rp_join_unsent_commands_save(RpJoin *join)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_SCHEMA_CHANGES);
	RpArg args[2] = {[1] = rp_arg_int4(RP_KEPT_COMMANDS)};

	rp_join_write_begin(join);
	args[0] = entries_array(rows);
	(void) rp_catalog_execute(restore_sql, SPI_OK_INSERT, args, lengthof(args));
	if (rp_catalog_execute(unsent_sql, SPI_OK_SELECT, args, lengthof(args)) > 0)
		help_expect(join);
	(void) rp_catalog_execute(save_sql, SPI_OK_INSERT, args, lengthof(args));
	rp_join_write_commit(join);
}

/*
 * Return whether a command repeats an unsent one, as a client does that has got no answer. The
 * group then no longer lacks that one.
 */
static bool
repetition_take(const RpSchemaEntry *entry)
{
	RpArg args[] = {rp_arg_text(entry->context.role), rp_arg_text(entry->command)};

	return rp_catalog_execute(
			   "DELETE FROM replp2p.conflict_history WHERE id = (SELECT min(id)"
			   " FROM replp2p.conflict_history WHERE relation = 0 AND " RP_UNSENT_ENTRIES
			   " AND message = format(" UNSENT_COMMAND ", $1, $2))",
			   SPI_OK_DELETE, args, lengthof(args)) > 0;
}

/*
 * Store the commands that are missing here, and return those that may have to run. The first
 * *nuncertain of them may have run before. Also creates the missing roles that none of them
 * creates.
 */
static List *
entries_take(RpJoin *join, int *nuncertain)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_SCHEMA_CHANGES);
	List *entries = NIL;
	List *new_roles = NIL;
	int least = 0;
	int most = 0;

	/* rejoin() keeps the list, so then an empty one is right */
	if (!rp_catalog_has_row("schema_log") && !rp_catalog_has_row("former_node"))
		entries_behind(rows, &least, &most);
	*nuncertain = most - least;
	for (int i = 0; i < rows->nrows; i++)
	{
		const char *role;

		if (!entry_store(rows, i) || i < least)
			continue;
		entries = lappend(entries, entry_load(rows, i));
		role = rp_command_new_role_name(((RpSchemaEntry *) llast(entries))->raw->stmt);
		if (role != NULL)
			new_roles = lappend(new_roles, makeString(pstrdup(role)));
	}
	if (entries != NIL)
		rp_join_roles_add(join, new_roles);
	return entries;
}

/* Which missed commands run. Each level includes the earlier ones. */
typedef enum Scope
{
	SCOPE_CONTENTS, /* roles, and the rows of materialized views */
	SCOPE_RIGHTS,   /* commands that can take a right away, and do no harm if they run twice */
	SCOPE_ALL
} Scope;

static Scope
entry_scope(const RpSchemaEntry *entry)
{
	if (rp_command_is_about_roles(entry->raw->stmt))
		return SCOPE_CONTENTS;
	switch (nodeTag(entry->raw->stmt))
	{
		case T_RefreshMatViewStmt:
			return SCOPE_CONTENTS;
		case T_GrantStmt:
		case T_AlterOwnerStmt:
		case T_AlterFunctionStmt:
		case T_AlterPolicyStmt:
		case T_AlterExtensionStmt:
			return SCOPE_RIGHTS;
		default:
			return SCOPE_ALL;
	}
}

/* Return whether this is a former node whose list of commands says which schema it has. */
static bool
commands_are_known(void)
{
	return rp_catalog_execute("SELECT FROM replp2p.former_node WHERE is_known AND NOT needs_help",
							  SPI_OK_SELECT, NULL, 0) > 0;
}

/* Return which of these commands must run although the schemas are equal. */
static Scope
equal_scope(const List *entries)
{
	bool is_behind = false;
	const ListCell *cell;

	/* the join copies all sequences */
	foreach(cell, entries)
		is_behind |= entry_scope(lfirst(cell)) > SCOPE_CONTENTS &&
					 ((RpSchemaEntry *) lfirst(cell))->kind != RP_COMMAND_RAISE;
	if (!is_behind || !rp_catalog_has_row("former_node"))
		return SCOPE_CONTENTS;
	return commands_are_known() ? SCOPE_ALL : SCOPE_RIGHTS;
}

/* Return whether a missed command must run. Call this once for each. */
static bool
entry_is_due(const RpSchemaEntry *entry, Scope scope)
{
	if (repetition_take(entry) && entry_scope(entry) > SCOPE_CONTENTS)
		return false;
	if (entry_scope(entry) > scope && scope == SCOPE_RIGHTS)
		ereport(LOG, errmsg("skipping a schema change of the group, because the schemas are equal"),
				errdetail("The command is: %s", entry->command));
	return entry_scope(entry) <= scope && !rp_roles_are_switched_off(entry->raw->stmt);
}

/*
 * Let the one transaction of a rewind use the values that it has added to enums. Only an operator
 * class for a pseudo-type, such as anyenum or anyarray, compares such values.
 */
static void
enum_values_allow(bool *is_reindexed)
{
	const ListCell *cell;

	foreach(cell, *is_reindexed
					  ? NIL
					  : rp_catalog_oids("SELECT DISTINCT indexrelid FROM pg_index"
										" JOIN pg_class c ON c.oid = indexrelid"
										" JOIN pg_opclass o ON o.oid = ANY (indclass)"
										" JOIN pg_type t ON t.oid = opcintype"
										" WHERE typtype = 'p' AND relkind = 'i' AND indisready"
										" AND relpersistence <> 't' AND c.oid >= 16384"))
		rp_join_reindex(lfirst_oid(cell));
	*is_reindexed = true;
	rp_enum_values_allow();
}

bool
rp_join_replay(RpJoin *join, const char *difference)
{
	ListCell *cell;
	List *entries;
	ErrorData *error;
	const char *rights;
	Scope scope;
	bool is_reindexed = false;
	int nuncertain;
	int n = 0;

	if (difference == NULL && !rp_apply_ddl)
		return false;
	rp_join_write_begin(join);
	if (difference != NULL)
		state_forget(join);
	rp_join_write_commit(join); /* also if a user must complete the schema */
	rp_join_write_begin(join);
	MemoryContextSwitchTo(join->memory);
	rights = rp_join_rights_fingerprint();
	entries = entries_take(join, &nuncertain);
	scope = difference != NULL ? SCOPE_ALL : equal_scope(entries);
	if (scope > SCOPE_CONTENTS)
		state_forget(join);
	foreach(cell, entries)
	{
		RpSchemaEntry *entry = lfirst(cell);
		bool may_fail;

		if (!entry_is_due(entry, scope) || entry->kind == RP_COMMAND_RAISE)
			continue;
		if (entry_scope(entry) > SCOPE_CONTENTS)
			rp_join_guard_all();
		/* it may have its result already, and roles.c corrects the roles afterwards */
		may_fail = foreach_current_index(cell) < nuncertain ||
				   rp_command_is_about_roles(entry->raw->stmt) || scope < SCOPE_ALL;
		error = may_fail ? rp_attempt_any(try_complete, entry)
						 : rp_attempt_any(replay_complete, &(Replay) {join, entry});
		if (error != NULL)
		{
			if (!cause_explain(error) && !may_fail &&
				error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
				help_expect(join);
			entries_commit(join, entries, foreach_current_index(cell), rights);
			failure_report(entry, error, difference);
		}
		if (join->is_one_write && IsA(entry->raw->stmt, AlterEnumStmt))
			enum_values_allow(&is_reindexed);
		n += !may_fail;
	}
	entries_commit(join, entries, list_length(entries), rights);
	if (n > 0)
		ereport(LOG, errmsg("schema changes of the group that were missing here: %d", n));
	return scope > SCOPE_CONTENTS;
}
