/*
 * stable.c
 *	  Which expressions give the same result on each node, with the settings and time of a command.
 *
 * STABLE does not say on what a function depends. to_jsonb() reads TimeZone, which is recorded, but
 * pg_backend_pid() and current_database() are stable, too. So only the built-in functions count
 * that convert values, or compute with dates. A function that is missing here costs a reload.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_coerce.h"
#include "utils/builtins.h"
#include "utils/formatting.h"
#include "utils/lsyscache.h"

#include "schema/late_rows/stable.h"

/* These depend on output functions, on the encoding, or on the time of the transaction. */
static const char *const converters[] = {"anytextcat",
										 "array_to_json",
										 "array_to_string",
										 "concat",
										 "concat_ws",
										 "convert",
										 "convert_from",
										 "convert_to",
										 "format",
										 "json_build_array",
										 "json_build_object",
										 "jsonb_build_array",
										 "jsonb_build_object",
										 "make_timestamptz",
										 "now",
										 "quote_literal",
										 "quote_nullable",
										 "row_to_json",
										 "textanycat",
										 "to_json",
										 "to_jsonb",
										 "to_tsvector",
										 "transaction_timestamp"};

/* These have a template as their second argument. */
static const char *const formatters[] = {"to_char", "to_date", "to_number", "to_timestamp"};

static bool
is_among(Oid function, const char *const *names, size_t n)
{
	const char *name = get_func_name(function);

	while (n > 0 && strcmp(names[n - 1], name) != 0)
		n--;
	return n > 0;
}

static bool
is_about_time(Oid type)
{
	return TypeCategory(type) == TYPCATEGORY_DATETIME || TypeCategory(type) == TYPCATEGORY_TIMESPAN;
}

/* Return whether the template of a formatter may use a locale, which another server can lack. */
static bool
needs_locale(const FuncExpr *call)
{
	const Const *template = lsecond(call->args);
	const char *pattern;

	if (!IsA(template, Const) || template->constisnull)
		return true;
	pattern = TextDatumGetCString(template->constvalue);
	pattern = asc_toupper(pattern, strlen(pattern));
	if (is_about_time(call->funcresulttype) || is_about_time(exprType(linitial(call->args))))
		return strstr(pattern, "TM") != NULL;
	return strpbrk(pattern, "DGLS") != NULL;
}

static bool
is_cast(const Node *node)
{
	return IsA(node, CoerceViaIO) ||
		   (IsA(node, FuncExpr) && (((const FuncExpr *) node)->funcformat == COERCE_EXPLICIT_CAST ||
									((const FuncExpr *) node)->funcformat == COERCE_IMPLICIT_CAST));
}

/* Callback of check_functions_in_node(), for the node that calls the function. */
static bool
function_is_local(Oid function, void *node)
{
	Oid *types;
	int n;

	if (func_volatile(function) != PROVOLATILE_STABLE || function >= FirstNormalObjectId)
		return func_volatile(function) != PROVOLATILE_IMMUTABLE;
	if (is_among(function, formatters, lengthof(formatters)))
		return !IsA(node, FuncExpr) || needs_locale(node);
	(void) get_func_signature(function, &types, &n);
	while (n > 0 && !is_about_time(types[n - 1]))
		n--;
	return n == 0 && !is_cast(node) && !is_among(function, converters, lengthof(converters));
}

static bool
node_is_local(Node *node, void *unused)
{
	return node != NULL && ((IsA(node, SQLValueFunction) && !is_about_time(exprType(node))) ||
							check_functions_in_node(node, function_is_local, node) ||
							expression_tree_walker(node, node_is_local, NULL));
}

bool
rp_expression_is_local(Node *expression)
{
	return node_is_local(expression, NULL);
}
