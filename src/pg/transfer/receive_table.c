/*
 * receive_table.c
 *	  Inserts the rows that a donor sends into a table.
 *
 * The donor sends the names of the columns, and then the rows in a format of the COPY command
 * (core/p2p_copy.h). The server's own COPY FROM parses them, and store_rows.c inserts them. The
 * parser gets the bytes from a callback in this file.
 *
 * That evaluates generated columns, partition keys and index expressions. COPY FROM
 * also evaluates IMMUTABLE functions when it prepares column defaults. All this code belongs to
 * the owner of the table, so it runs with the owner's rights (rights/owner.h). The callback leaves
 * the owner's context while it talks to the donor.
 *
 * The callback has no argument, so its state is in a static variable, and a process can run only
 * one such copy at a time.
 */
#include "postgres.h"

#include "commands/copy.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_relation.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "p2p_answer.h"

#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "server/compat_version.h"
#include "server/copy_state.h"
#include "server/function_address.h"
#include "transfer/receive_table.h"
#include "transfer/store_rows.h"
#include "values/datum_parse.h"

/* The answer that COPY FROM reads. */
static struct
{
	RpJoin *join;
	const char *bytes; /* the unread rest of the current part */
	size_t length;
	bool ended;
} source;

/* Get the next part of the answer. */
static void
source_next(void)
{
	RpOwner before;

	Assert(!source.ended);
	rp_owner_leave(&before);
	source.length = 0;
	source.ended = !rp_join_answer_next(source.join, &source.bytes, &source.length);
	rp_join_check(source.join);
	rp_owner_end(&before);
}

/* Callback of COPY FROM: return at least minread bytes, or all that are left. */
static int
source_read(void *buffer, int minread, int maxread)
{
	int given = 0;

	while (given < minread && !source.ended)
	{
		size_t n = Min(source.length, (size_t) (maxread - given));

		memcpy((char *) buffer + given, source.bytes, n);
		given += (int) n;
		source.bytes += n;
		source.length -= n;
		if (source.length == 0)
			source_next();
	}
	return given;
}

/* Raise the ERROR that the answer does not begin with a valid list of columns. */
pg_noreturn static void
columns_error(void)
{
	ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
			errmsg("the donor has sent an invalid list of columns"),
			errhint("Use the same version of replp2p on both servers."));
}

/* Send the request, and read the names of the columns (String nodes) and the format of the rows. */
static List *
source_open(RpJoin *join, const P2pCopy *copy, bool *binary)
{
	List *columns = NIL;
	P2pReader r;
	P2pReader names;
	uint32 ncolumns;

	memset(&source, 0, sizeof(source));
	source.join = join;
	rp_join_ask(join, copy);
	while (source.length == 0 && !source.ended)
		source_next();
	p2p_reader_init(&r, source.bytes, source.length);
	if (p2p_get_columns(&r, binary, &ncolumns, &names) != P2P_OK)
		columns_error();
	for (uint32 i = 0; i < ncolumns; i++)
		columns = lappend(columns, makeString(rp_peer_answer_value(&names)));
	if (names.bad)
		columns_error();
	source.bytes += source.length - p2p_reader_left(&r);
	source.length = p2p_reader_left(&r);
	return columns;
}

/*
 * Read to the end of the answer, since COPY FROM stops at the trailer of the binary format. ERROR
 * if there are more data.
 */
static void
source_close(void)
{
	while (!source.ended)
	{
		if (source.length > 0)
			ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
					errmsg("unexpected data after the last row of a copied table"),
					errhint("The join is retried automatically."));
		source_next();
	}
}

/* Call the input function of a column, which is in fn_extra, without its type modifier. */
static Datum
input_call(PG_FUNCTION_ARGS)
{
	FmgrInfo *own = fcinfo->flinfo;
	Datum value;

	fcinfo->flinfo = own->fn_extra;
	fcinfo->args[2].value = Int32GetDatum(-1); /* no type modifier: see values/datum_parse.c */
	value = FunctionCallInvoke(fcinfo);
	fcinfo->flinfo = own;
	return value;
}

/* Let COPY FROM read the values of a column without the conditions of domains, as apply does. */
static void
input_prepare(const RpCopyInput *input, bool binary)
{
	Oid type = getBaseType(input->column->atttypid);
	Oid receive;

	if (binary)
	{
		getTypeBinaryInputInfo(type, &receive, input->ioparam);
		fmgr_info_cxt(receive, input->function, input->memory);
	}
	else
		*input->ioparam = rp_input_prepare(type, input->function, input->memory);
}

/* Let COPY FROM use input_call() for a column. */
static void
input_wrap(const RpCopyInput *input)
{
	FmgrInfo *wrapped = MemoryContextAlloc(input->memory, sizeof(FmgrInfo));

	*wrapped = *input->function;
	(void) rp_function_divert(input->function, input_call);
	input->function->fn_extra = wrapped;
}

static void
inputs_prepare(CopyFromState state, bool binary)
{
	List *inputs = rp_copy_inputs(state);
	ListCell *cell;

	foreach(cell, inputs)
	{
		const RpCopyInput *input = lfirst(cell);

		input_prepare(input, binary);
		if (input->column->atttypmod >= 0)
			input_wrap(input);
	}
	list_free_deep(inputs);
}

/* Add to the number of rows in stat_join. */
static void
rows_show(RpNode *node, uint64 rows)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->rows_processed += rows;
	LWLockRelease(&node->join->lock);
}

void
rp_join_request(P2pCopy *copy, P2pCopyWhat what, Relation rel)
{
	memset(copy, 0, sizeof(*copy));
	copy->what = what;
	strlcpy(copy->schema, get_namespace_name(RelationGetNamespace(rel)), sizeof(copy->schema));
	strlcpy(copy->table, RelationGetRelationName(rel), sizeof(copy->table));
}

/* The constraints of our own tables reject malformed rows. Other kinds of tables need routing. */
static uint64
rows_store(CopyFromState state)
{
	Relation rel = rp_copy_table(state);

	if ((RelationGetNamespace(rel) == rp_schema_oid() && RelationIsPermanent(rel)) ||
		!RELKIND_HAS_TABLE_AM(rel->rd_rel->relkind))
		return CopyFrom(state);
	return rp_copied_rows_store(state);
}

/* Do the work of rp_join_copy_rows(). */
static int64
rows_copy(RpJoin *join, const P2pCopy *copy, Relation rel)
{
	ParseState *pstate = make_parsestate(NULL);
	List *options = NIL;
	List *columns;
	bool binary;
	CopyFromState state;
	RpOwner before;
	uint64 rows;

	PushActiveSnapshot(GetTransactionSnapshot());
	columns = source_open(join, copy, &binary);
	if (binary)
		options = list_make1(makeDefElem("format", (Node *) makeString("binary"), -1));
	(void) addRangeTableEntryForRelation(pstate, rel, RowExclusiveLock, NULL, false, false);
	rp_owner_begin(rp_table_role(RelationGetRelid(rel), NULL), &before);
	state = BeginCopyFrom(pstate, rel, NULL, NULL, false, source_read, columns, options);
	inputs_prepare(state, binary);
	rows = rows_store(state);
	EndCopyFrom(state);
	rp_owner_end(&before);
	source_close();
	rows_show(join->node, rows);
	PopActiveSnapshot();
	free_parsestate(pstate);
	CommandCounterIncrement();
	return (int64) rows;
}

/*
 * Throw the current error with the name of the table, if a value has caused it. The input function
 * of a type can reject a value that the donor has stored.
 */
static void
value_error_explain(const P2pCopy *copy)
{
	int category = ERRCODE_TO_CATEGORY(geterrcode());
	ErrorData *error;

	if (category != ERRCODE_DATA_EXCEPTION && category != ERRCODE_PROGRAM_LIMIT_EXCEEDED &&
		category != ERRCODE_INVALID_SCHEMA_NAME &&
		category != ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION)
		return;
	error = CopyErrorData();
	FlushErrorState();
	error->message =
		psprintf("could not copy table \"%s.%s\": %s", copy->schema, copy->table, error->message);
	if (error->hint == NULL)
		error->hint = "If a row causes the error, correct or delete it on the other nodes.";
	ReThrowError(error);
}

int64
rp_join_copy_rows(RpJoin *join, const P2pCopy *copy, Relation rel)
{
	MemoryContext caller = CurrentMemoryContext;
	volatile int64 rows = 0;

	PG_TRY();
	{
		rows = rows_copy(join, copy, rel);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		value_error_explain(copy);
		PG_RE_THROW();
	}
	PG_END_TRY();
	return rows;
}
