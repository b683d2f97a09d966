/*
 * setval.c
 *	  Keeps setval() within the values reserved for this node.
 *
 * setval() has an effect for all sessions at once, so a wrong value cannot be corrected afterwards.
 * The planner hook replaces it by set_sequence() (sql/set_sequence.c), which moves to the next
 * value of this node. A call that the planner does not see is refused.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "query/replaced_calls.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/first_ids.h"
#include "sequences/led_table.h"
#include "sequences/setval.h"

static bool
is_setval(Oid function)
{
	return function == F_SETVAL_REGCLASS_INT8 || function == F_SETVAL_REGCLASS_INT8_BOOL;
}

void
rp_setval_refuse(Oid function)
{
	if (is_setval(function) && OidIsValid(rp_call_replacement(function)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot call setval() outside of a query"),
				errdetail("The sequence could then generate the values of another node."),
				errhint("Call it in a SELECT, or in a function of your own."));
}

/* Return whether a value is one of the first ids, and this node does not hold them. */
static bool
is_of_holder(const P2pSequence *sequence, int64 value)
{
	return sequence->first.exist && !p2p_first_ids_are_held(sequence) && value >= sequence->min &&
		   value <= sequence->max && !p2p_sequence_is_after(sequence, value, sequence->first.last);
}

/*
 * If a value does not belong to this node, find the next one that does. The result is the same
 * whether or not the value counts as used.
 */
static bool
value_round(Oid relation, int64 value, int64 *next)
{
	P2pSequence sequence;
	P2pSequence limits;
	int64 found;

	if (!rp_sequence_read(relation, &sequence) || !p2p_sequence_is_divided(&sequence))
		return false;
	/* with CYCLE, the limit of this node is within that of the user */
	limits = p2p_sequence_is_recorded(&sequence) ? p2p_sequence_divide(&sequence, 0, 1) : sequence;
	if (value < limits.min || value > limits.max ||
		(p2p_sequence_next(&sequence, value, &found) && found == value))
		return false;
	return p2p_sequence_next(&sequence, value, next);
}

/*
 * Return whether setval() to this value skips values that the nodes have not used. The other nodes
 * must skip them, too: pg_dump writes rows with such values, and then this call.
 */
static bool
is_raised(Oid relation, int64 value)
{
	LOCAL_FCINFO(call, 1);
	P2pSequence sequence;
	RpCatalog catalog;
	Datum last;

	if (!rp_sequence_read(relation, &sequence) || !p2p_sequence_is_divided(&sequence) ||
		sequence.increment < 0)
		return false;
	/* the state of this node does not tell how far the holder of the first ids is */
	if (is_of_holder(&sequence, value))
		return true;
	InitFunctionCallInfoData(*call, NULL, 1, InvalidOid, NULL, NULL);
	call->args[0].value = ObjectIdGetDatum(relation);
	call->args[0].isnull = false;
	/* a role that may set a sequence is not always allowed to read it */
	rp_catalog_open(&catalog);
	last = pg_sequence_last_value(call);
	rp_catalog_close(&catalog);
	/* an equal value can be left from a call that was rolled back, and so was not sent */
	return value > sequence.min && (call->isnull || value >= DatumGetInt64(last));
}

/* Adjust a call for a sequence that is no pool. */
static void
step_set(Oid relation, bool may_set, RpSetval *call)
{
	P2pSequence sequence;

	if (!rp_sequence_read(relation, &sequence))
		return;
	call->raises = may_set && is_raised(relation, call->used);
	/*
	 * the dump of a member has the last value of that member, and rows with greater ones of the
	 * others
	 */
	if (p2p_first_ids_are_held(&sequence))
	{
		if (call->raises && rp_sequence_skip_first_rows(relation, &call->next))
			call->is_called = true;
		if (call->raises)
			(void) rp_sequence_skip_rows(relation, &call->used);
		return;
	}
	if (call->raises && rp_sequence_skip_rows(relation, &call->used))
		call->is_called = true;
	call->next = call->used;
	if (may_set && is_of_holder(&sequence, call->used))
		rp_sequence_state(relation, &call->next, &call->is_called);
	else if (value_round(relation, call->used, &call->next))
		call->is_called = false;
}

RpSetval
rp_setval_adjust(Oid relation, int64 value, bool is_called)
{
	RpSetval result = {.next = value, .is_called = is_called, .used = value};
	/* setval() refuses other callers, who must not make us read the table before */
	bool may_set = pg_class_aclcheck(relation, GetUserId(), ACL_UPDATE) == ACLCHECK_OK;

	if (may_set && !XactReadOnly && !IsInParallelMode())
		rp_first_ids_pass(relation, value);
	/* the definition does not change until the end of the transaction */
	if (get_rel_relkind(relation) == RELKIND_SEQUENCE)
		LockRelationOid(relation, RowExclusiveLock);
	if (rp_led_is_whole(relation))
		return result;
	if (may_set)
		rp_created_move_note(relation, true);
	if (may_set && rp_pool_set(relation, false, &result.next, &result.is_called))
		result.raises = true; /* the other nodes search for values of their own ranges */
	else
		step_set(relation, may_set, &result);
	/* this node can be further than the member or the backup from which a dump was made */
	if (may_set)
		rp_sequence_spare_rows(relation, &result.next, &result.is_called);
	return result;
}
