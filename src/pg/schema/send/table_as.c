/*
 * table_as.c
 *	  CREATE TABLE AS, written as a plain CREATE TABLE.
 *
 * The query could return different rows on each node. So the other nodes only create the table, and
 * receive its rows by ordinary replication. The statement itself writes the rows, so the CREATE
 * TABLE must be sent before the statement runs. It is built from the columns of the query.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "commands/defrem.h"
#include "commands/prepare.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"

#include "schema/send/refusals.h"
#include "schema/send/table_as.h"
#include "schema/temporary.h"

static TupleDesc columns_of(const CreateTableAsStmt *create);
static void column_append(StringInfo text, const char *name, Form_pg_attribute att);
static void options_append(StringInfo text, const IntoClause *into);

Oid
rp_table_as_schema(const CreateTableAsStmt *create)
{
	const RangeVar *name = create->into->rel;
	Oid schema = RangeVarGetCreationNamespace(name);

	if (name->relpersistence == RELPERSISTENCE_TEMP || isAnyTempNamespace(schema) ||
		(create->if_not_exists && OidIsValid(get_relname_relid(name->relname, schema))))
		return InvalidOid;
	/* the server checks the privilege only after code of the query has run */
	return RangeVarGetAndCheckCreationNamespace(copyObjectImpl(name), NoLock, NULL);
}

void
rp_table_as_check(Oid schema, const List *relations)
{
	Oid found = InvalidOid;
	const ListCell *cell;

	foreach(cell, relations)
	{
		if (!OidIsValid(found) && get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION)
			found = get_rel_namespace(lfirst_oid(cell));
	}
	if (schema != (isAnyTempNamespace(found) ? InvalidOid : found))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the name of the new table has changed its meaning during the command"),
				errhint("Write the name with its schema, and run the command again."));
}

char *
rp_table_as_command(const CreateTableAsStmt *create)
{
	const RangeVar *name = create->into->rel;
	const char *schema = get_namespace_name(RangeVarGetCreationNamespace(name));
	const List *given = create->into->colNames;
	bool is_unlogged = name->relpersistence == RELPERSISTENCE_UNLOGGED;
	TupleDesc desc = columns_of(create);
	StringInfoData text;

	if (!is_unlogged)
		rp_refuse_columns(name->relname, desc);
	initStringInfo(&text);
	appendStringInfo(&text, "CREATE %sTABLE %s (", is_unlogged ? "UNLOGGED " : "",
					 quote_qualified_identifier(schema, name->relname));
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);

		appendStringInfoString(&text, i > 0 ? ", " : "");
		column_append(&text,
					  i < list_length(given) ? strVal(list_nth(given, i)) : NameStr(att->attname),
					  att);
	}
	appendStringInfoChar(&text, ')');
	options_append(&text, create->into);
	return text.data;
}

/* Return the columns of the query's result. */
static TupleDesc
columns_of(const CreateTableAsStmt *create)
{
	Query *query = castNode(Query, create->query);
	TupleDesc desc;

	if (query->commandType != CMD_UTILITY)
		return ExecCleanTypeFromTL(query->targetList);
	desc = FetchPreparedStatementResultDesc(
		FetchPreparedStatement(castNode(ExecuteStmt, query->utilityStmt)->name, true));
	/* the server refuses a statement without a result */
	return desc != NULL ? desc : CreateTemplateTupleDesc(0);
}

/* Append the definition of a column. ERROR if its type ends with the session. */
static void
column_append(StringInfo text, const char *name, Form_pg_attribute att)
{
	ObjectAddress type = {TypeRelationId, att->atttypid, 0};

	if (rp_temporary(&type) != RP_NOT_TEMPORARY)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate column \"%s\", because it depends on a temporary object",
					   name),
				errhint("Cast the column to another type, or create a temporary table."));
	appendStringInfo(text, "%s %s", quote_identifier(name),
					 format_type_extended(att->atttypid, att->atttypmod,
										  FORMAT_TYPE_TYPEMOD_GIVEN | FORMAT_TYPE_FORCE_QUALIFY));
	if (OidIsValid(att->attcollation) && att->attcollation != get_typcollation(att->atttypid))
		appendStringInfo(text, " COLLATE %s", generate_collation_name(att->attcollation));
}

/* Append the access method, the storage parameters and the tablespace. */
static void
options_append(StringInfo text, const IntoClause *into)
{
	ListCell *cell;

	if (into->accessMethod != NULL)
		appendStringInfo(text, " USING %s", quote_identifier(into->accessMethod));
	foreach(cell, into->options)
	{
		DefElem *option = lfirst(cell);

		appendStringInfo(text, "%s%s", foreach_current_index(cell) == 0 ? " WITH (" : ", ",
						 quote_qualified_identifier(option->defnamespace, option->defname));
		if (option->arg != NULL)
			appendStringInfo(text, " = %s",
							 IsA(option->arg, Integer) ? defGetString(option)
													   : quote_literal_cstr(defGetString(option)));
	}
	if (into->options != NIL)
		appendStringInfoChar(text, ')');
	if (into->tableSpaceName != NULL)
		appendStringInfo(text, " TABLESPACE %s", quote_identifier(into->tableSpaceName));
}
