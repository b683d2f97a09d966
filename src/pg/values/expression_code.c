/*
 * expression_code.c
 *	  A fingerprint of the functions that an expression calls.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/syscache.h"

#include "p2p_crypto.h"

#include "values/expression_code.h"

/* Callback of check_functions_in_node(). */
static bool
function_describe(Oid function, void *code)
{
	static const AttrNumber bodies[] = {Anum_pg_proc_prosrc, Anum_pg_proc_prosqlbody};
	HeapTuple tuple = function >= FirstNormalObjectId
						  ? SearchSysCache1(PROCOID, ObjectIdGetDatum(function))
						  : NULL;

	if (tuple == NULL)
		return false;
	appendStringInfoString(code, quote_identifier(
									 GetUserNameFromId(((Form_pg_proc) GETSTRUCT(tuple))->proowner,
													   false)));
	for (size_t i = 0; i < lengthof(bodies); i++)
	{
		bool isnull;
		Datum value = SysCacheGetAttr(PROCOID, tuple, bodies[i], &isnull);
		const char *body = isnull ? "" : TextDatumGetCString(value);
		uint8 hash[P2P_HASH_SIZE];
		char hex[2 * P2P_HASH_SIZE + 1] = {0};

		/* the owner of the function must not find another body with this hash */
		p2p_hash(body, strlen(body), NULL, 0, hash);
		(void) hex_encode((const char *) hash, sizeof(hash), hex);
		appendStringInfo(code, " %s ", hex);
	}
	ReleaseSysCache(tuple);
	return false;
}

static bool
functions_describe(Node *node, void *code)
{
	return node != NULL && (check_functions_in_node(node, function_describe, code) ||
							expression_tree_walker(node, functions_describe, code));
}

char *
rp_expression_code(Node *expression)
{
	StringInfoData code;

	initStringInfo(&code);
	(void) functions_describe(expression, &code);
	return code.data;
}

static bool
casts_describe(Node *node, void *code)
{
	if (node == NULL)
		return false;
	(void) expression_tree_walker(node, casts_describe, code);
	if (IsA(node, FuncExpr))
	{
		Oid function = ((FuncExpr *) node)->funcid;
		Oid language = GetSysCacheOid1(PROCOID, Anum_pg_proc_prolang, ObjectIdGetDatum(function));

		if (language != ClanguageId && language != INTERNALlanguageId)
			(void) function_describe(function, code);
	}
	return false;
}

char *
rp_cast_code(Node *cast)
{
	StringInfoData code;

	initStringInfo(&code);
	(void) casts_describe(cast, &code);
	return code.data;
}
