/*
 * calls.c
 *	  The functions that the planner calls in place of those of the server for advisory locks.
 *
 * The server has no hook for its locks. So pg_try_advisory_xact_lock(7) becomes
 * replp2p.try_advisory_call(7, the OID of that function, false), in query/replaced_calls.c. The
 * last argument says whether the key comes from the rows of a table.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "locks/calls.h"
#include "locks/request.h"
#include "node/progress/progress.h"
#include "query/advisory_functions.h"
#include "query/replaced_calls.h"
#include "server/compat_rights.h"

PG_FUNCTION_INFO_V1(rp_advisory_call);

/* Return the function that a call stands for. The role needs the right to execute that. */
static const RpAdvisoryFunction *
function_of(FunctionCallInfo fcinfo)
{
	Oid oid = PG_GETARG_OID(PG_NARGS() - 2);
	const RpAdvisoryFunction *function = rp_advisory_function_find(oid);

	if (function == NULL || function->is_pair != (PG_NARGS() == 4))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("function %u is no function for advisory locks with these arguments", oid),
				errhint("Call pg_advisory_lock() or one of its siblings instead."));
	if (!rp_function_is_executable(oid, GetUserId()))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, get_func_name(oid));
	return function;
}

/* Return what was applied at the first call of this statement, by slot. NULL if there is no node.
 */
static const uint64 *
seen_seqs(FmgrInfo *function)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;
	uint64 *seqs = function->fn_extra;

	if (seqs != NULL || node == NULL)
		return seqs;
	seqs = MemoryContextAllocZero(function->fn_mcxt, RP_MAX_MEMBERS * sizeof(uint64));
	for (int slot = RP_SELF + 1; slot < ((volatile RpNode *) node)->nmembers; slot++)
		seqs[slot] = rp_origin_progress(node, slot).applied_seq;
	return function->fn_extra = seqs;
}

/* SQL: advisory_call() and try_advisory_call(), with one key or two. */
Datum
rp_advisory_call(PG_FUNCTION_ARGS)
{
	const RpAdvisoryFunction *function = function_of(fcinfo);
	uint64 number = function->is_pair
						? (uint64) (uint32) PG_GETARG_INT32(0) << 32 | (uint32) PG_GETARG_INT32(1)
						: (uint64) PG_GETARG_INT64(0);
	RpLockCall call = {.wish = {{number, function->is_pair}, function->is_shared},
					   .is_for_session = function->is_for_session,
					   .is_try = function->action == RP_ADVISORY_TRY,
					   .fcinfo = fcinfo};

	if (function->action == RP_ADVISORY_UNLOCK)
		PG_RETURN_BOOL(rp_advisory_release(&call.wish));
	if (call.is_try && PG_GETARG_BOOL(PG_NARGS() - 1))
		call.seen_seqs = seen_seqs(fcinfo->flinfo);
	/* void is the same Datum as false */
	PG_RETURN_BOOL(rp_advisory_take(&call) && call.is_try);
}

void
rp_advisory_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	const RpAdvisoryFunction *function =
		access == OAT_FUNCTION_EXECUTE ? rp_advisory_function_find(object_id) : NULL;

	if (function != NULL && function->action != RP_ADVISORY_UNLOCK &&
		OidIsValid(rp_call_replacement(object_id)) && rp_advisory_needs_group())
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot call %s() outside of a query", get_func_name(object_id)),
				errdetail("The lock would not hold on the other nodes."),
				errhint("Call it in a SELECT, or in a function of your own. Or set "
						"replp2p.advisory_locks to \"local\"."));
}
