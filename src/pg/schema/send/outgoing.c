/*
 * outgoing.c
 *	  Writes the row of replp2p.schema_log for a schema change of this node.
 *
 * The row is an entry of the schema log (entry.h). It has all that another node needs to run the
 * command with the same meaning. If alice runs ALTER TABLE orders ADD COLUMN status text DEFAULT
 * 'new', these are some of its columns:
 *
 *	  command		 the text, as alice wrote it
 *	  role_name		 alice
 *	  settings		 search_path and others, which decide what "orders" and the literal mean
 *	  added_values	 that the existing rows of public.orders have got 'new' in status
 *	  bindings		 that "orders" has meant public.orders
 *
 * publish.c decides whether and when a command is sent. run/adapt.c reads the entry.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "capture/value_sender.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/command.h"
#include "schema/computed_bounds.h"
#include "schema/definitions.h"
#include "schema/late_rows/proofs.h"
#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/unseen_rows.h"
#include "schema/roles/identities.h"
#include "schema/send/outgoing.h"
#include "schema/turn/lock.h"
#include "sequences/fill.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "tables/tables.h"

/* The row of a command must be small enough to be sent. */
#define MAX_COMMAND_BYTES (256 * 1024 * 1024)

static int inserted = 0; /* rows, in the current transaction */
static bool has_ordered = false;

/* ERROR if other nodes would reject a text. The server does not check the options of a client. */
static void
encoding_check(const RpArg *arg)
{
	Oid output;
	bool is_varlena;
	const char *text;

	getTypeOutputInfo(arg->type, &output, &is_varlena);
	text = OidOutputFunctionCall(output, arg->value);
	if (!pg_verifymbstr(text, (int) strlen(text), true))
		ereport(ERROR, errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
				errmsg("cannot replicate a command with bytes that are invalid in encoding \"%s\"",
					   GetDatabaseEncodingName()),
				errhint(
					"Check the command, and the settings with which the client has connected."));
}

/*
 * Return the definitions by which another node can tell that it has the result already. Only a
 * command that fails when it is repeated needs them, and they must show its whole result.
 */
static Datum
definitions_of(const RpOutgoing *command)
{
	Node *statement = command->statement;
	bool repeats = command->touched.repeats || IsA(statement, RenameStmt) ||
				   IsA(statement, AlterObjectSchemaStmt) || IsA(statement, AlterEnumStmt);

	return rp_definitions(rp_texts_array(
		repeats && !rp_command_has_hidden_result(statement) ? command->touched.keys : NIL));
}

/*
 * Return whether a command is one of those that applications run all day, and that change neither a
 * table nor its rows. After a failover, such commands must not keep unsent writes from being
 * published.
 */
static bool
leaves_rows_alone(const RpOutgoing *command)
{
	const Node *statement = command->statement;

	return command->kind == RP_COMMAND_RAISE || IsA(statement, AlterRoleStmt) ||
		   IsA(statement, AlterRoleSetStmt) || IsA(statement, AlterDatabaseSetStmt) ||
		   (IsA(statement, RefreshMatViewStmt) &&
			!((const RefreshMatViewStmt *) statement)->skipData);
}

/* Insert the row of a command. Returns false if this database is no node. */
static bool
row_insert(const RpOutgoing *command, const RpSchemaEntry *entry)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.schema_log (author_id, author_epoch, xid, number, command, role_name,"
		" settings, began_at, kind, relation_schema, relation_name, definitions, added_values,"
		" index_name, on_request, role_power, owner_name, verifier, spares_rows, roles,"
		" stored_values, bindings, reloaded, logical_time)"
		" SELECT node_id, epoch, pg_current_xact_id()::text::bigint,"
		" $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19,"
		" $20, (SELECT coalesce(max(logical_time), 0) + 1 FROM replp2p.schema_log)"
		" FROM replp2p.local_node",
		SPI_OK_INSERT};
	const RpTouched *touched = &command->touched;
	Oid relation = command->relation;
	Oid owner = OidIsValid(relation) ? rp_table_owner(relation) : command->owner;
	RpArg args[] = {
		rp_arg_int4(entry->number),
		rp_arg_text(entry->command),
		rp_arg_name(entry->context.role),
		{TEXTARRAYOID, command->settings, false},
		rp_arg_time(GetCurrentTransactionStartTimestamp()),
		rp_arg_char((char) command->kind),
		rp_arg_name(OidIsValid(relation) ? get_namespace_name(get_rel_namespace(relation)) : ""),
		rp_arg_name(OidIsValid(relation) ? get_rel_name(relation) : ""),
		{JSONBOID, definitions_of(command), false},
		{TEXTARRAYOID, entry->added_values, false},
		rp_arg_name(IsA(command->statement, IndexStmt) ? touched->index : ""),
		rp_arg_bool(entry->on_request),
		rp_arg_int4(command->privilege_level),
		rp_arg_name(OidIsValid(owner) ? GetUserNameFromId(owner, false) : ""),
		rp_arg_text(command->verifier != NULL ? command->verifier : ""),
		rp_arg_bool(leaves_rows_alone(command)),
		{TEXTARRAYOID, entry->roles, false},
		{TEXTARRAYOID, command->stored_values, false},
		{TEXTARRAYOID, command->bindings != (Datum) 0 ? command->bindings : rp_texts_array(NIL),
		 false},
		{TEXTARRAYOID, rp_tables_names(command->reloaded), false},
	};

	for (size_t i = 0; i < lengthof(args); i++)
		encoding_check(&args[i]);
	return rp_statement_run(&insert, args, lengthof(args)) > 0;
}

void
rp_outgoing_insert(RpOutgoing *command, const char *text, bool on_request)
{
	const RpTouched *touched = &command->touched;
	RawStmt raw = {T_RawStmt, command->statement};
	RpSchemaEntry entry = {.raw = &raw,
						   .command = unconstify(char *, text),
						   .number = ++inserted,
						   .on_request = on_request,
						   .roles = command->roles};
	RpTableCommand done = {command->statement,
						   command->role,
						   command->settings,
						   command->before,
						   touched->relations,
						   touched->schemas,
						   GetCurrentTransactionStartTimestamp(),
						   rp_narrowed_partitions(touched->inheriting),
						   command->reloaded};
	List *volatile_columns;
	ListCell *cell;
	RpCatalog catalog;

	if (strlen(text) > MAX_COMMAND_BYTES)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("this command is too large to be replicated"),
				errhint("Use shorter commands."));
	if (command->kind == RP_COMMAND_ORDERED || command->kind == RP_COMMAND_LIST)
		rp_schema_turn_use();
	/* the entry names the relation, so that name must stay until the commit */
	if (OidIsValid(command->relation))
		(void) rp_name_pin(command->relation);
	/* without a name, each node runs the command as its first superuser */
	if (!command->brings_role)
		strlcpy(entry.context.role, GetUserNameFromId(command->role, false), NAMEDATALEN);
	if (entry.roles == (Datum) 0)
		entry.roles =
			rp_identities_of(command->statement, command->brings_role ? InvalidOid : command->role);
	/* a partition bound such as now() would have another value on other nodes */
	if (rp_computes_bounds(command->statement))
		command->stored_values = rp_computed_bounds(command->statement, touched->inheriting);
	if (command->stored_values == (Datum) 0)
		command->stored_values = rp_texts_array(NIL);
	rp_catalog_open(&catalog);
	/* values and definitions must have the same text as in the apply worker */
	rp_pinned_settings_set();
	rp_setting_override("quote_all_identifiers", "off");
	has_ordered |= command->kind == RP_COMMAND_ORDERED;
	entry.added_values = rp_table_changes_note(command->node, &done, NULL, NULL, &volatile_columns);
	if (volatile_columns != NIL)
		rp_fill_announce();
	if (row_insert(command, &entry))
		rp_generation_mark(&entry);
	/* other nodes cannot compute a default such as random(), so the values follow the entry */
	foreach(cell, volatile_columns)
		rp_values_send_all(((RpColumn *) lfirst(cell))->relation,
						   ((RpColumn *) lfirst(cell))->number);
	rp_catalog_close(&catalog);
	rp_unseen_rows_check_converted(command->statement, touched->relations);
	foreach(cell, command->reloaded)
		rp_values_send_all(lfirst_oid(cell), RP_WHOLE_ROWS);
}

int
rp_outgoing_count(void)
{
	return inserted;
}

bool
rp_outgoing_changes_schema(void)
{
	return has_ordered;
}

void
rp_outgoing_reset(void)
{
	inserted = 0;
	has_ordered = false;
}
