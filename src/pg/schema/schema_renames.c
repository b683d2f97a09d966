/*
 * schema_renames.c
 *	  Tells a schema from another one that has got its name.
 *
 * GRANT and similar commands take no schema lock, and a failed command is retried much later. By
 * then the owner of two schemas may have swapped their names. The command must not run for the
 * objects of the other schema.
 *
 * The schema lock orders all renames, so they have numbers. A command carries the last number that
 * it has seen. It fails if it uses a schema that has got its name later.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/inval.h"

#include "query/catalog.h"
#include "schema/schema_renames.h"
#include "support/depend.h"
#include "support/own_lock.h"
#include "support/texts.h"

/* Return the name that a command gives to a schema, or NULL. */
static const char *
new_name(const Node *statement)
{
	const RenameStmt *rename = (const RenameStmt *) statement;

	return IsA(rename, RenameStmt) && rename->renameType == OBJECT_SCHEMA ? rename->newname : NULL;
}

static void
rename_insert(int32 number, const char *name)
{
	RpArg args[] = {rp_arg_int4(number), rp_arg_name(name)};

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.renamed_schemas (number, schema_name) VALUES ($1, $2)", SPI_OK_INSERT,
		args, lengthof(args));
}

int32
rp_schema_renames_seen(void)
{
	static RpStatement last = {"SELECT coalesce(max(number), 0) FROM replp2p.renamed_schemas",
							   SPI_OK_SELECT};
	RpCatalog catalog;
	int32 seen;

	if (!rp_catalog_has_row("renamed_schemas"))
		return 0;
	rp_catalog_open(&catalog);
	(void) rp_statement_run(&last, NULL, 0);
	seen = DatumGetInt32(rp_column(0, 1));
	rp_catalog_close(&catalog);
	AcceptInvalidationMessages();
	return seen;
}

int32
rp_schema_renames_send(const Node *statement, int32 seen)
{
	if (new_name(statement) == NULL)
		return seen;
	rp_own_lock(RP_LOCK_RENAMES, RP_EXCLUSIVE);
	seen = rp_schema_renames_seen();
	rename_insert(seen + 1, new_name(statement));
	return seen;
}

void
rp_schema_renames_receive(const RpSchemaLine *line)
{
	if (new_name(line->raw->stmt) != NULL)
		rename_insert(line->schema_renames + 1, new_name(line->raw->stmt));
	else if (line->schema_renames > rp_schema_renames_seen())
		rename_insert(line->schema_renames, NULL);
}

/*
 * A schema that was renamed after number $1, and is in one of the identities $2. It counts only if
 * the command can have found it by name: in its text $3, its search_path in $4, or as its role $5.
 */
static const char used_sql[] =
	"SELECT concat(min(schema_name::text)) FROM replp2p.renamed_schemas,"
	" unnest($2::text[]) identity"
	" WHERE number > $1 AND strpos(translate(' ' || identity || '.', '(,', '  '),"
	"  translate(' ' || quote_ident(schema_name) || '.', '(,', '  ')) > 0"
	" AND strpos(lower(replace($3 || array_to_string($4::text[], ' ') || $5, '\"', '')),"
	"  lower(replace(schema_name, '\"', '') COLLATE \"default\")) > 0";

void
rp_schema_renames_check(const RpSchemaLine *line, const RpTouched *touched)
{
	RpArg args[] = {rp_arg_int4(line->schema_renames),
					{TEXTARRAYOID},
					rp_arg_text(line->command),
					{TEXTARRAYOID, line->circumstances.settings},
					rp_arg_text(line->circumstances.role)};
	const char *schema;

	if (new_name(line->raw->stmt) != NULL || rp_schema_renames_seen() <= line->schema_renames)
		return;
	args[1].value =
		rp_texts_array(list_concat(list_concat(rp_used_names(touched->objects), touched->named),
								   touched->subjects));
	schema = rp_catalog_text(used_sql, args, lengthof(args));
	if (schema[0] != '\0')
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a schema change uses schema \"%s\", which has got that name meanwhile",
					   schema),
				errdetail("It does not run for the objects of another schema."),
				errhint("Run the command on this node with the present names, and with "
						"replp2p.replicate_ddl set to \"off\". Then call replp2p.skip_failed()."));
}
