/*
 * set_sequence.c
 *	  set_sequence(), which the planner calls in place of setval().
 *
 * sequences/setval.c chooses the value for this node, and schema/send/raises.c tells the other
 * nodes.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"

#include "guard/writes.h"
#include "leader/ids.h"
#include "schema/send/publish.h"
#include "schema/send/raises.h"
#include "sequences/setval.h"
#include "server/compat_rights.h"

PG_FUNCTION_INFO_V1(rp_set_sequence);

/*
 * SQL: set_sequence(sequence regclass, value bigint, is_called boolean): setval(), but the next
 * value belongs to this node. setval() checks the caller's privileges.
 */
Datum
rp_set_sequence(PG_FUNCTION_ARGS)
{
	Oid relation = PG_GETARG_OID(0);
	int64 value = PG_GETARG_INT64(1);
	bool is_called = PG_GETARG_BOOL(2);
	RpSetval call;
	bool is_sent;

	if (!rp_function_is_executable(F_SETVAL_REGCLASS_INT8_BOOL, GetUserId()) &&
		!(is_called && rp_function_is_executable(F_SETVAL_REGCLASS_INT8, GetUserId())))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, "setval");
	rp_own_table_check(relation);
	rp_ids_check_setval(relation);
	call = rp_setval_adjust(relation, value, is_called);
	is_sent = call.raises && rp_publish_is_on() && rp_raise_prepare(relation);
	(void) OidFunctionCall3(F_SETVAL_REGCLASS_INT8_BOOL, ObjectIdGetDatum(relation),
							Int64GetDatum(call.next), BoolGetDatum(call.is_called));
	if (is_sent)
		rp_raise_note(relation, call.used);
	PG_RETURN_INT64(value);
}
