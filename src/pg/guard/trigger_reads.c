/*
 * trigger_reads.c
 *	  Tells whether the BEFORE triggers of a table can read the row that is updated.
 *
 * Any trigger may: it could flag a row whose qty * price exceeds 50. But the most common one only
 * sets updated_at, and must not make all updates of its table conflict. It has two forms:
 * moddatetime, and a PL/pgSQL function that names NEW only to assign to it and to return it.
 *
 * Called by shapes.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "parser/scanner.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "guard/trigger_reads.h"
#include "support/hash_table.h"

typedef struct KnownFunction
{
	Oid function;
	/* These two identify its definition. */
	TransactionId xmin;
	ItemPointerData tid;
	bool may_read;
} KnownFunction;

static HTAB *known_functions = NULL;

/* Return the tokens of a function's body as they are written: char *. */
static List *
tokens_of(const char *body)
{
	core_yy_extra_type extra;
	core_yyscan_t scanner = scanner_init(body, &extra, &ScanKeywords, ScanKeywordTokens);
	core_YYSTYPE value;
	List *tokens = NIL;
	int at;

	/* the scanner ends the present token with a zero byte */
	while (core_yylex(&value, &at, scanner) != 0)
		tokens = lappend(tokens, pstrdup(extra.scanbuf + at));
	scanner_finish(scanner);
	return tokens;
}

static bool
token_is(const List *tokens, int i, const char *text)
{
	return i >= 0 && i < list_length(tokens) && pg_strcasecmp(list_nth(tokens, i), text) == 0;
}

/* Return whether token i is the variable of "RETURN NEW;" or "NEW.column := ...". */
static bool
is_returned_or_set(const List *tokens, int i)
{
	bool begins_statement = token_is(tokens, i - 1, ";") || token_is(tokens, i - 1, "begin");

	if (token_is(tokens, i - 1, "return") && token_is(tokens, i + 1, ";"))
		return true;
	/* elsewhere, "=" can be a comparison */
	return token_is(tokens, i + 1, ".") &&
		   (token_is(tokens, i + 3, ":=") || (begins_statement && token_is(tokens, i + 3, "=")));
}

static bool
body_may_read(const char *body)
{
	const List *tokens = tokens_of(body);

	for (int i = 0; i < list_length(tokens); i++)
	{
		if (token_is(tokens, i, "old") || token_is(tokens, i, "\"old\"") ||
			((token_is(tokens, i, "new") || token_is(tokens, i, "\"new\"")) &&
			 !is_returned_or_set(tokens, i)))
			return true;
	}
	return false;
}

static bool
definition_may_read(HeapTuple definition)
{
	Oid language = ((Form_pg_proc) GETSTRUCT(definition))->prolang;
	bool isnull;
	const char *body =
		TextDatumGetCString(SysCacheGetAttr(PROCOID, definition, Anum_pg_proc_prosrc, &isnull));

	if (language == ClanguageId)
		return strcmp(body, "moddatetime") != 0;
	return strcmp(get_language_name(language, false), "plpgsql") != 0 || body_may_read(body);
}

static bool
function_may_read(Oid function)
{
	HeapTuple definition = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	KnownFunction *known;
	TransactionId xmin;

	if (!HeapTupleIsValid(definition))
		elog(ERROR, "cache lookup failed for function %u", function);
	if (known_functions == NULL)
		known_functions = rp_hash_make("replp2p trigger functions", TopMemoryContext, 16,
									   sizeof(Oid), sizeof(KnownFunction));
	xmin = HeapTupleHeaderGetRawXmin(definition->t_data);
	known = hash_search(known_functions, &function, HASH_FIND, NULL);
	if (known == NULL || known->xmin != xmin ||
		!ItemPointerEquals(&known->tid, &definition->t_self))
	{
		bool may_read = definition_may_read(definition);

		known = hash_search(known_functions, &function, HASH_ENTER, NULL);
		*known = (KnownFunction) {function, xmin, definition->t_self, may_read};
	}
	ReleaseSysCache(definition);
	return known->may_read;
}

bool
rp_triggers_may_read_row(const TriggerDesc *triggers)
{
	for (int i = 0; i < triggers->numtriggers; i++)
	{
		const Trigger *trigger = &triggers->triggers[i];

		if (trigger->tgenabled != TRIGGER_DISABLED &&
			TRIGGER_TYPE_MATCHES(trigger->tgtype, TRIGGER_TYPE_ROW, TRIGGER_TYPE_BEFORE,
								 TRIGGER_TYPE_UPDATE) &&
			(trigger->tgqual != NULL || function_may_read(trigger->tgfoid)))
			return true;
	}
	return false;
}
