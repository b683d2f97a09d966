/*
 * function_address.c
 *	  Lets the server call a function of ours in place of one that it has looked up.
 *
 * Relies on: a call through an FmgrInfo reads fn_addr each time. fmgr_security_definer() in
 * PostgreSQL's fmgr.c passes fmgr_hook the FmgrInfo that it is about to call, and reads fn_addr
 * only after the hook has returned.
 *
 * If a server differs: the function of an ordinary role runs as a superuser (rights/calls.c).
 *
 * Test: "function_address" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "server/function_address.h"

PGFunction
rp_function_divert(FmgrInfo *function, PGFunction address)
{
	PGFunction former = function->fn_addr;

	function->fn_addr = address;
	return former;
}

bool
rp_function_goes_to(const FmgrInfo *function, PGFunction address)
{
	return function->fn_addr == address;
}
