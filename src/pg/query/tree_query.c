/*
 * tree_query.c
 *	  Runs a statement that contains expressions which are analyzed already.
 *
 * The text of such an expression must not be parsed again. It would find the casts, operators and
 * types of today, and other roles can create those. contrib/lint/owners_have_one_way checks that.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "optimizer/optimizer.h"
#include "parser/parse_relation.h"

#include "query/tree_query.h"

/* Hook of the parser: return the expression for which a parameter stands. */
static Node *
tree_insert(ParseState *parser, ParamRef *parameter)
{
	Node *tree = copyObject(list_nth(parser->p_ref_hook_state, parameter->number - 1));
	ListCell *cell;

	foreach(cell, pull_var_clause(tree, 0))
		markVarForSelectPriv(parser, lfirst(cell));
	return tree;
}

static void
parser_prepare(ParseState *parser, void *trees)
{
	parser->p_paramref_hook = tree_insert;
	parser->p_ref_hook_state = trees;
}

void
rp_tree_query_run(const char *sql, List *trees)
{
	SPIExecuteOptions options = {.params = makeParamList(0)};

	options.params->parserSetup = parser_prepare;
	options.params->parserSetupArg = trees;
	if (SPI_execute_extended(sql, &options) != SPI_OK_SELECT)
		elog(ERROR, "could not run \"%s\"", sql);
}
