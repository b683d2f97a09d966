/*
 * role_inquiry.c
 *	  Keeps code that runs as RP_PUBLIC_ONLY from asking about the current user.
 *
 * guard/lent_rights.c says why. No hook sees the call of a built-in function, only its preparation.
 * PL/pgSQL keeps prepared expressions for the whole transaction, and for all users. So those with
 * an inquiry are discarded before RP_PUBLIC_ONLY could use them.
 *
 * Called by guard/lent_rights.c and owner.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/fmgrtab.h"

#include "support/domain_watch.h"
#include "support/role_inquiry.h"

static bool any_noted = false;   /* since the last discard, or in this transaction */
static TimestampTz noted_in = 0; /* the start of the last transaction with such a call */

#define HAS_PREFIX(text, prefix) (strncmp(text, prefix, sizeof(prefix) - 1) == 0)

bool
rp_is_role_inquiry(Oid function)
{
	const FmgrBuiltin *builtin;
	const char *name;

	if (function > fmgr_last_builtin_oid ||
		fmgr_builtin_oid_index[function] == InvalidOidBuiltinMapping)
		return false;
	builtin = &fmgr_builtins[fmgr_builtin_oid_index[function]];
	name = builtin->funcName;
	/* one more argument would name the role */
	if (HAS_PREFIX(name, "has_") || HAS_PREFIX(name, "pg_has_role"))
		return builtin->nargs == (HAS_PREFIX(name, "has_column_") ? 3 : 2);
	return HAS_PREFIX(name, "row_security_active");
}

void
rp_role_inquiry_note(void)
{
	any_noted = true;
	noted_in = GetCurrentTransactionStartTimestamp();
}

void
rp_role_inquiries_discard(void)
{
	if (!any_noted)
		return;
	rp_domains_discard();
	any_noted = noted_in == GetCurrentTransactionStartTimestamp();
}
