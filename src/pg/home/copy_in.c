/*
 * copy_in.c
 *	  COPY ... FROM STDIN for a table with its home on another node.
 *
 * The server's own code reads the client's data, and splits it into fields. Some hundred rows at a time become an INSERT,
 * which takes the same way as one of the client's (route.c). The fields stay text until then, so the same input functions
 * read them as in a COPY.
 *
 * Some options change what the fields mean, or which rows count, after they were split. A COPY with one of these is refused.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/objectaddress.h"
#include "commands/copy.h"
#include "commands/defrem.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "parser/parse_node.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "home/copy_in.h"
#include "support/catalog.h"
#include "support/compat.h"

/* An INSERT ends after this many rows, or bytes of text. */
#define BATCH_ROWS 1000
#define BATCH_BYTES (512 * 1024)

/* A COPY that is running. */
typedef struct CopyIn
{
	const char *table;
	int			ncolumns;
	StringInfoData insert;		/* the present statement */
	size_t		begin;			/* length of its text before the first row */
	uint64		from;			/* the first line in it */
	uint64		upto;
	uint64		processed;		/* rows that were inserted */
} CopyIn;

/* Return the names of the columns that a COPY has: char *. */
static List *
columns_list(Oid relation, const List *attlist)
{
	List	   *names = NIL;
	ListCell   *cell;

	foreach(cell, attlist)
		names = lappend(names, strVal(lfirst(cell)));
	for (AttrNumber i = 1; attlist == NIL && get_attname(relation, i, true) != NULL; i++)
	{
		if (OidIsValid(get_atttype(relation, i)) && get_attgenerated(relation, i) == '\0')
			names = lappend(names, get_attname(relation, i, false));
	}
	return names;
}

char *
rp_copy_columns(Oid relation, const List *attlist)
{
	StringInfoData columns;
	ListCell   *cell;

	initStringInfo(&columns);
	foreach(cell, columns_list(relation, attlist))
		appendStringInfo(&columns, "%s%s", columns.len > 0 ? ", " : "", quote_identifier(lfirst(cell)));
	return columns.data;
}

pg_noreturn static void
copy_refuse(const CopyStmt *copy, const char *what, const char *hint)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot run COPY FROM %s for table \"%s\" here, because its home is another node", what,
					copy->relation->relname),
			 errhint("%s", hint)));
}

/* ERROR if the command has a part that this cannot follow. */
static void
options_required(const CopyStmt *copy)
{
	static const char *const known[] = {"delimiter", "null", "header", "quote", "escape", "encoding"};
	ListCell   *cell;

	if (copy->filename != NULL)
		copy_refuse(copy, "a file or program", "Use COPY ... FROM STDIN, or \\copy in psql.");
	if (copy->whereClause != NULL)
		copy_refuse(copy, "with WHERE", "Copy the rows into a temporary table, and insert those that you want.");
	foreach(cell, copy->options)
	{
		DefElem    *option = lfirst(cell);
		bool		is_known = strcmp(option->defname, "format") == 0 && strcmp(defGetString(option), "binary") != 0;

		for (size_t i = 0; i < lengthof(known); i++)
			is_known |= strcmp(option->defname, known[i]) == 0;
		if (!is_known)
			copy_refuse(copy, psprintf("with the option %s", option->defname),
						"Use the text or CSV format without this option.");
	}
}

/* ERROR unless the caller may insert into these columns, and an INSERT does the same as a COPY. */
static void
insert_required(const CopyStmt *copy, Relation rel)
{
	Oid			relation = RelationGetRelid(rel);
	bool		allowed = pg_class_aclcheck(relation, GetUserId(), ACL_INSERT) == ACLCHECK_OK;
	bool		by_column = !allowed;
	ListCell   *cell;

	PreventCommandIfReadOnly("COPY FROM");
	foreach(cell, columns_list(relation, copy->attlist))
		by_column &= pg_attribute_aclcheck(relation, get_attnum(relation, lfirst(cell)), GetUserId(), ACL_INSERT) == ACLCHECK_OK;
	if (!allowed && !by_column)
		aclcheck_error(ACLCHECK_NO_PRIV, get_relkind_objtype(rel->rd_rel->relkind), RelationGetRelationName(rel));
	if (rel->rd_rules != NULL)
		copy_refuse(copy, "STDIN with a rule", "Run the COPY on that node. A COPY ignores rules, and an INSERT would follow them.");
}

/* Run the statement. An ERROR names its lines, and not its text, which can be very long. */
static void
insert_run(const CopyIn *in)
{
	MemoryContext memory = CurrentMemoryContext;

	PG_TRY();
	{
		if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(in->insert.data, false, 0) != SPI_OK_INSERT)
			elog(ERROR, "could not insert the rows of a COPY");
	}
	PG_CATCH();
	{
		ErrorData  *error;

		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
		error->context = psprintf("COPY %s, lines " UINT64_FORMAT " to " UINT64_FORMAT, in->table, in->from, in->upto);
		error->internalquery = NULL;
		error->internalpos = 0;
		ReThrowError(error);
	}
	PG_END_TRY();
}

/* Insert the rows that were read. */
static void
batch_end(CopyIn *in)
{
	if ((size_t) in->insert.len == in->begin)
		return;
	insert_run(in);
	in->processed += SPI_processed;
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "SPI_finish failed");
	in->insert.len = (int) in->begin;
	in->insert.data[in->begin] = '\0';
	in->from = in->upto + 1;
}

/* Add a row to the statement. */
static void
row_add(CopyIn *in, char **fields, int nfields)
{
	in->upto++;
	if (nfields != in->ncolumns)
		ereport(ERROR,
				(errcode(ERRCODE_BAD_COPY_FILE_FORMAT),
				 errmsg("a row has %d columns, and %d are expected", nfields, in->ncolumns),
				 errcontext("COPY %s, line " UINT64_FORMAT, in->table, in->upto)));
	appendStringInfoString(&in->insert, (size_t) in->insert.len == in->begin ? "(" : ", (");
	for (int i = 0; i < nfields; i++)
		appendStringInfo(&in->insert, "%s%s", i > 0 ? ", " : "", fields[i] != NULL ? quote_literal_cstr(fields[i]) : "NULL");
	appendStringInfoChar(&in->insert, ')');
	if (in->upto - in->from + 1 >= BATCH_ROWS || in->insert.len >= BATCH_BYTES)
		batch_end(in);
}

void
rp_copy_in(const CopyStmt *copy, const char *text, QueryCompletion *completion)
{
	ParseState *state = make_parsestate(NULL);
	Relation	rel;
	CopyFromState from;
	CopyIn		in = {.table = copy->relation->relname, .from = 1};
	MemoryContext row = AllocSetContextCreate(CurrentMemoryContext, "replp2p COPY", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = CurrentMemoryContext;
	char	  **fields;
	int			nfields;

	options_required(copy);
	state->p_sourcetext = text;
	rel = table_openrv(copy->relation, RowExclusiveLock);
	insert_required(copy, rel);
	in.ncolumns = list_length(columns_list(RelationGetRelid(rel), copy->attlist));
	initStringInfo(&in.insert);
	/* COPY keeps the values that it is given, also for identity columns */
	appendStringInfo(&in.insert, "INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE VALUES ", rp_relation_name(RelationGetRelid(rel)),
					 rp_copy_columns(RelationGetRelid(rel), copy->attlist));
	in.begin = (size_t) in.insert.len;
	from = BeginCopyFrom(state, rel, NULL, NULL, false, NULL, copy->attlist, copy->options);
	while (NextCopyFromRawFields(from, &fields, &nfields))
	{
		CHECK_FOR_INTERRUPTS();
		MemoryContextSwitchTo(row);
		row_add(&in, fields, nfields);
		MemoryContextSwitchTo(old);
		MemoryContextReset(row);
	}
	batch_end(&in);
	EndCopyFrom(from);
	table_close(rel, NoLock);
	free_parsestate(state);
	MemoryContextDelete(row);
	if (completion != NULL)
		SetQueryCompletion(completion, CMDTAG_COPY, in.processed);
}
