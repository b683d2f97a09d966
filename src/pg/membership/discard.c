/*
 * discard.c
 *	  Writes that run although the node refuses them, because they will be rolled back.
 *
 * guard/login.c runs each login trigger in a subtransaction. The checks that would refuse one of
 * its statements ask here first. A transaction that has such subtransactions writes only in them.
 */
#include "postgres.h"

#include "access/xact.h"

#include "membership/discard.h"

static bool may_discard = false;
static bool is_discarding = false;

/* What the earlier subtransactions of this transaction have done. */
static bool has_discarded = false;
static bool has_kept_writes = false;

void
rp_discard_begin(void)
{
	Assert(IsSubTransaction() && !may_discard && !is_discarding);
	may_discard = true;
}

bool
rp_may_discard(void)
{
	return may_discard;
}

bool
rp_discard_instead(void)
{
	is_discarding = may_discard;
	return is_discarding;
}

bool
rp_is_discarding(void)
{
	return is_discarding;
}

void
rp_discard_end(void)
{
	Assert(may_discard);
	has_discarded |= is_discarding;
	has_kept_writes |= !is_discarding && TransactionIdIsValid(GetCurrentTransactionIdIfAny());
	may_discard = is_discarding = false;
}

bool
rp_xact_has_discarded(void)
{
	return has_discarded || is_discarding;
}

bool
rp_xact_has_discarded_all(void)
{
	return has_discarded && !has_kept_writes;
}

void
rp_discard_forget(void)
{
	may_discard = is_discarding = has_discarded = has_kept_writes = false;
}
