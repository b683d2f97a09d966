/*
 * outgoing.c
 *	  Writes the row of replp2p.schema_log for a schema change of this node.
 *
 * The row has all that another node needs to run the command with the same meaning; line.c reads
 * it. publish.c decides whether and when a command is sent.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "rows/value_sender.h"
#include "schema/command.h"
#include "schema/definitions.h"
#include "schema/generations.h"
#include "schema/outgoing.h"
#include "schema/proofs.h"
#include "schema/refusals.h"
#include "schema/schema_renames.h"
#include "schema/table_changes.h"
#include "support/catalog.h"
#include "support/texts.h"

/*
 * Until the catalog is closed, write values and definitions as text that does not depend on the
 * user's settings. The apply worker has the same ones (support/owner.c).
 */
static void
text_settings_pin(void)
{
	static const char *const pinned[][2] = {
		{"DateStyle", "ISO"},    {"IntervalStyle", "postgres"},
		{"TimeZone", "UTC"},     {"extra_float_digits", "3"},
		{"bytea_output", "hex"}, {"quote_all_identifiers", "off"},
		{"lc_monetary", "C"},
	};

	for (size_t i = 0; i < lengthof(pinned); i++)
		(void) set_config_option(pinned[i][0], pinned[i][1], PGC_USERSET, PGC_S_SESSION,
								 GUC_ACTION_SAVE, true, 0, false);
}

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

void
rp_outgoing_insert(RpOutgoing *command, const char *text, int number, bool on_request)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.schema_log (author_id, author_epoch, xid, number, command, role_name,"
		" settings, began_at, subjects, definitions, added_values, index_name, on_request,"
		" role_power, owner_name, verifier, spares_tables, generations, stored_values, role_share,"
		" schema_renames, logical_time, named_powers)"
		" SELECT node_id, epoch, pg_current_xact_id()::text::bigint,"
		" $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18,"
		" (SELECT coalesce(max(logical_time), 0) + 1 FROM replp2p.schema_log),"
		" (SELECT jsonb_object_agg(rolname, " RP_POWER_OF(
			"a.oid") ") FROM pg_authid a"
					 "  WHERE $15 ? rolname AND rolname <> $3)"
					 " FROM replp2p.local_node RETURNING author_id, author_epoch, xid, number",
		SPI_OK_INSERT_RETURNING, .sees_latest = true};
	RpTouched *touched = &command->touched;
	char *role = GetUserNameFromId(command->role, false);
	TimestampTz began_at = GetCurrentTransactionStartTimestamp();
	Datum subjects = rp_texts_array(touched->subjects);
	bool repeats = touched->repeats || IsA(command->statement, RenameStmt) ||
				   IsA(command->statement, AlterObjectSchemaStmt) ||
				   IsA(command->statement, AlterEnumStmt);
	Datum keys = rp_texts_array(
		repeats && !rp_command_has_hidden_result(command->statement) ? touched->keys : NIL);
	const char *owner = OidIsValid(command->owner) ? GetUserNameFromId(command->owner, false) : "";
	RawStmt raw = {T_RawStmt, command->statement};
	RpSchemaLine line = {.raw = &raw, .generations = command->generations};
	List *narrowed = rp_narrowed_partitions(command->statement, touched->created);
	List *volatile_columns;
	ListCell *cell;
	RpCatalog catalog;

	/* DROP ... IF EXISTS may name what does not exist */
	if (!IsA(command->statement, DropStmt))
		rp_refuse_temporary_names(text);
	if (line.generations == (Datum) 0)
		line.generations = rp_generations_of(command->statement, role);
	if (command->stored_values == (Datum) 0)
		command->stored_values = rp_texts_array(NIL);
	rp_catalog_open(&catalog);
	text_settings_pin();
	{
		RpTableCommand done = {command->statement, command->role,
							   command->settings,  command->before,
							   touched->relations, touched->schemas,
							   began_at,           narrowed};
		Datum added = rp_table_changes_note(command->node, &done, NULL, NULL, &volatile_columns);
		RpArg args[] = {
			rp_arg_int4(number),
			rp_arg_text(text),
			rp_arg_name(role),
			{TEXTARRAYOID, command->settings, false},
			rp_arg_time(began_at),
			{TEXTARRAYOID, subjects, false},
			{JSONBOID,
			 command->definitions
				 ? DirectFunctionCall1(jsonb_in, CStringGetDatum(command->definitions))
				 : rp_definitions(keys),
			 false},
			{TEXTARRAYOID, added, false},
			rp_arg_name(IsA(command->statement, IndexStmt) ? touched->index : ""),
			rp_arg_bool(on_request),
			rp_arg_int4(command->power),
			rp_arg_name(owner),
			rp_arg_text(command->verifier != NULL ? command->verifier : ""),
			rp_arg_bool(rp_command_kind(command->statement) == RP_COMMAND_STRICT &&
						!touched->reaches_table),
			{JSONBOID, line.generations, false},
			{TEXTARRAYOID, command->stored_values, false},
			rp_arg_int4(command->knows_share ? command->share : RP_SHARE_TABLES),
			rp_arg_int4(rp_schema_renames_send(command->statement, command->schema_renames)),
		};

		for (size_t i = 0; i < lengthof(args); i++)
			encoding_check(&args[i]);
		if (rp_statement_run(&insert, args, lengthof(args)) > 0)
		{
			rp_schema_line_identify(&line, 0);
			strlcpy(line.circumstances.role, role, NAMEDATALEN);
			rp_generations_end(&line);
			rp_generation_mark(&line);
		}
	}
	foreach(cell, volatile_columns)
		rp_values_send_all(((RpColumn *) lfirst(cell))->relation,
						   ((RpColumn *) lfirst(cell))->number);
	rp_catalog_close(&catalog);
}
