/*
 * plans.c
 *	  The texts that other nodes send as statements of their clients, and the plans that are kept for them.
 *
 * A client's session has one connection to this node, so one backend here. What it runs as a prepared statement, or in a
 * function, arrives with parameters, and usually comes again. So the backend keeps the plans of such statements, as
 * PREPARE would do. It is the server that notices if a schema change has made one invalid.
 *
 * A plan is used again only for the same text, types, role and settings of the server, because all of these can change what
 * the text means. All plans are forgotten when a name may mean something else, such as a label of an enum.
 *
 * A statement that the client has not prepared is planned for the values of its parameters each time, as on the client's node.
 * Some statements have no other plan: ON CONFLICT with a parameter in the condition of a partial index, for example.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "mb/pg_wchar.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/plancache.h"

#include "link/peer_call.h"
#include "serve/plans.h"
#include "support/compat.h"
#include "support/hash_table.h"
#include "support/name_changes.h"
#include "support/owner.h"

/* So many plans are kept. Then all are forgotten. */
#define MAX_KEPT 100

/* Plans of longer texts are not kept: they take about 50 times as much memory. */
#define MAX_KEPT_TEXT 8192

/* Most parameters of a statement, as in the protocol of the server. */
#define MAX_PARAMETERS 65535

static HTAB *kept = NULL;
static uint64 kept_names = 0;	/* rp_name_changes() before the first plan was made */

char *
rp_statement_text(const P2pStatement *statement)
{
	char	   *text = pnstrdup((const char *) statement->text.bytes, statement->text.length);
	List	   *parsed;

	if (!pg_verify_mbstr(GetDatabaseEncoding(), text, (int) statement->text.length, true))
		ereport(ERROR,
				(errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
				 errmsg("a statement of another node has an invalid encoding")));
	parsed = pg_parse_query(text);
	if (list_length(parsed) == 1)
	{
		switch (nodeTag(linitial_node(RawStmt, parsed)->stmt))
		{
			case T_SelectStmt:
			case T_InsertStmt:
			case T_UpdateStmt:
			case T_DeleteStmt:
			case T_MergeStmt:
			case T_TruncateStmt:
				return text;
			default:
				break;
		}
	}
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("only statements that read or write rows are accepted from other nodes")));
}

pg_noreturn static void
parameter_refuse(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_PROTOCOL_VIOLATION),
			 errmsg("a parameter of another node's statement is malformed")));
}

/* Compute the key of a plan. */
static void
key_compute(const P2pStatement *statement, uint8 key[P2P_HASH_SIZE])
{
	const P2pBytes *blocks[] = {&statement->settings, &statement->types, &statement->text};
	StringInfoData all;

	initStringInfo(&all);
	appendBinaryStringInfo(&all, statement->role, sizeof(statement->role));
	appendStringInfoChar(&all, (char) statement->recurs);
	for (size_t i = 0; i < lengthof(blocks); i++)
	{
		appendBinaryStringInfo(&all, (const char *) &blocks[i]->length, sizeof(blocks[i]->length));
		appendBinaryStringInfo(&all, (const char *) blocks[i]->bytes, (int) blocks[i]->length);
	}
	p2p_hash(all.data, (size_t) all.len, NULL, 0, key);
	pfree(all.data);
}

static void
kept_empty(void)
{
	HASH_SEQ_STATUS scan;
	RpKeptPlan *entry;

	kept_names = rp_name_changes();
	hash_seq_init(&scan, kept);
	while ((entry = hash_seq_search(&scan)) != NULL)
	{
		(void) SPI_freeplan(entry->plan);
		pfree(entry->text);
		(void) hash_search(kept, entry->key, HASH_REMOVE, NULL);
	}
}

const RpKeptPlan *
rp_plan_find(const P2pStatement *statement)
{
	uint8		key[P2P_HASH_SIZE];

	if (kept == NULL)
		kept = rp_hash_make("replp2p plans for other nodes", TopMemoryContext, MAX_KEPT, P2P_HASH_SIZE, sizeof(RpKeptPlan));
	if (kept_names != rp_name_changes())
		kept_empty();
	key_compute(statement, key);
	return hash_search(kept, key, HASH_FIND, NULL);
}

/* Return the types of the parameters. */
static Oid *
types_read(const P2pStatement *statement, int *n)
{
	Oid		   *types = palloc_array(Oid, Min(statement->types.length, MAX_PARAMETERS));
	P2pReader	r;

	*n = 0;
	p2p_reader_init(&r, statement->types.bytes, statement->types.length);
	while (p2p_reader_left(&r) > 0)
	{
		char	   *name = rp_peer_answer_value(&r);

		if (name == NULL || *n == MAX_PARAMETERS)
			parameter_refuse();
		types[(*n)++] = DatumGetObjectId(DirectFunctionCall1(regtypein, CStringGetDatum(name)));
	}
	return types;
}

ParamListInfo
rp_plan_parameters(const RpKeptPlan *plan, const P2pStatement *statement)
{
	int			n = plan != NULL ? SPI_getargcount(plan->plan) : 0;
	Oid		   *types = plan == NULL ? types_read(statement, &n) : NULL;
	ParamListInfo params = makeParamList(n);
	int			level = NewGUCNestLevel();
	P2pReader	r;

	/* no other setting changes how the text of a value is read that was written with pinned ones */
	rp_setting_lend("array_nulls", "on");
	rp_setting_lend("xmloption", "content");
	p2p_reader_init(&r, statement->parameters.bytes, statement->parameters.length);
	for (int i = 0; i < n; i++)
	{
		ParamExternData *param = &params->params[i];
		char	   *text = rp_peer_answer_value(&r);
		Oid			input;
		Oid			argument;

		if (r.bad)
			parameter_refuse();
		param->ptype = types != NULL ? types[i] : SPI_getargtypeid(plan->plan, i);
		param->pflags = PARAM_FLAG_CONST;
		param->isnull = text == NULL;
		getTypeInputInfo(param->ptype, &input, &argument);
		param->value = OidInputFunctionCall(input, text, argument, -1);
	}
	AtEOXact_GUC(false, level);
	return params;
}

const RpKeptPlan *
rp_plan_make(const P2pStatement *statement, ParamListInfo params)
{
	RpKeptPlan *made = palloc0(sizeof(RpKeptPlan));
	RpKeptPlan *entry;
	Oid		   *types = palloc_array(Oid, params->numParams);

	for (int i = 0; i < params->numParams; i++)
		types[i] = params->params[i].ptype;
	made->text = rp_statement_text(statement);
	made->plan = SPI_prepare_cursor(made->text, params->numParams, types,
									CURSOR_OPT_PARALLEL_OK | (statement->recurs ? 0 : CURSOR_OPT_CUSTOM_PLAN));
	if (made->plan == NULL)
		elog(ERROR, "could not prepare a statement of another node");
	if (statement->text.length > MAX_KEPT_TEXT)
		return made;			/* SPI_finish() frees the plan */
	if (hash_get_num_entries(kept) >= MAX_KEPT)
		kept_empty();
	key_compute(statement, made->key);
	made->text = MemoryContextStrdup(TopMemoryContext, made->text);
	entry = hash_search(kept, made->key, HASH_ENTER, NULL);
	*entry = *made;
	(void) SPI_keepplan(entry->plan);
	return entry;
}

bool
rp_plan_needs_values(const RpKeptPlan *plan)
{
	const CachedPlanSource *source = linitial(SPI_plan_get_plan_sources(plan->plan));
	ListCell   *cell;

	foreach(cell, source->relationOids)
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_PARTITIONED_TABLE)
			return true;
	}
	return false;
}
