/*
 * plpgsql_cache.c
 *	  Lets PL/pgSQL compile chosen functions again.
 *
 * PL/pgSQL cannot be told to empty its cache. But it shows each compiled function to a plugin
 * before the function runs, and it compiles a function again if the xmin of its pg_proc row has
 * changed. So the plugin notes functions, and rp_plpgsql_forget() clears their xmin.
 *
 * Relies on: plpgsql_compile() in PostgreSQL's pl_comp.c compares fn_xmin at each call, and never
 * frees the struct of a stored function. From PostgreSQL 18 on, that is cached_function_compile()
 * in PostgreSQL's funccache.c.
 *
 * If a server differs: a role can choose the types in a superuser's function, and so run code as
 * that superuser (rights/compiled.c).
 *
 * Test: "plpgsql_cache" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "plpgsql.h"
#include "utils/memutils.h"

#include "server/plpgsql_cache.h"

/* The xmin of the pg_proc row from which a PLpgSQL_function was compiled, as an lvalue. */
#if PG_VERSION_NUM >= 180000
#define COMPILED_XMIN(function) ((function)->cfunc.fn_xmin)
#else
#define COMPILED_XMIN(function) ((function)->fn_xmin)
#endif

typedef void (*Setup)(PLpgSQL_execstate *state, PLpgSQL_function *function);

static List *noted = NIL; /* PLpgSQL_function *, in TopMemoryContext */
static bool (*is_wanted)(Oid function) = NULL;
static Setup previous_setup = NULL;

static void function_note(PLpgSQL_execstate *state, PLpgSQL_function *function);

/* There is only one plugin. If a debugger has installed its own, use that one. */
void
rp_plpgsql_watch(bool (*must_note)(Oid function))
{
	static PLpgSQL_plugin own;
	static PLpgSQL_plugin **plugin = NULL;

	is_wanted = must_note;
	if (plugin == NULL)
		plugin = (PLpgSQL_plugin **) find_rendezvous_variable("PLpgSQL_plugin");
	if (*plugin == NULL)
		*plugin = &own;
	if ((*plugin)->func_setup == function_note)
		return;
	previous_setup = (*plugin)->func_setup;
	(*plugin)->func_setup = function_note;
}

void
rp_plpgsql_forget(void)
{
	ListCell *cell;

	if (noted == NIL)
		return;
	foreach(cell, noted)
		COMPILED_XMIN((PLpgSQL_function *) lfirst(cell)) = InvalidTransactionId;
	list_free(noted);
	noted = NIL;
}

/* Callback of PL/pgSQL, before a function or DO block runs. */
static void
function_note(PLpgSQL_execstate *state, PLpgSQL_function *function)
{
	static bool is_inside = false; /* the other plugin may call ours in turn */

	if (OidIsValid(function->fn_oid) && !list_member_ptr(noted, function) &&
		is_wanted(function->fn_oid))
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		noted = lappend(noted, function);
		MemoryContextSwitchTo(old);
	}
	if (previous_setup == NULL || is_inside)
		return;
	is_inside = true;
	PG_TRY();
	{
		previous_setup(state, function);
	}
	PG_FINALLY();
	{
		is_inside = false;
	}
	PG_END_TRY();
}
