/*
 * read_only_report.c
 *	  Tells clients that a node refuses writes, as a standby does.
 *
 * A client with several hosts looks for one that accepts writes. libpq reads
 * default_transaction_read_only, which the server reports at the start of a session. JDBC and pgx
 * ask for transaction_read_only. So both settings show "on" while the node refuses writes, or is in
 * maintenance, unless the client has set default_transaction_read_only itself.
 *
 * Only the shown values change. The gate (writes.c) decides about each write. So temporary tables
 * and our own functions work there, and a session can write again as soon as its node can.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/guc_tables.h"

#include "guard/read_only_report.h"
#include "membership/write_refusal.h"
#include "node/maintenance.h"
#include "support/compat.h"

static const struct config_generic *default_setting;

/* Return whether writers should use another node. */
static bool
is_avoided(void)
{
	MemoryContext caller = CurrentMemoryContext;
	bool needs_transaction = !IsTransactionOrTransactionBlock();
	RpNode *node = rp_node_current();
	bool avoided;

	if (default_setting->source >= PGC_S_CLIENT || !OidIsValid(MyDatabaseId) ||
		RecoveryInProgress() || IsInParallelMode() || !(needs_transaction || IsTransactionState()))
		return false;
	if (needs_transaction)
		StartTransactionCommand();
	avoided = rp_write_refusal_now() != NULL || (node != NULL && rp_is_in_maintenance(node));
	if (needs_transaction)
		CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return avoided;
}

static const char *
default_show(void)
{
	return DefaultXactReadOnly || is_avoided() ? "on" : "off";
}

static const char *
transaction_show(void)
{
	return XactReadOnly || is_avoided() ? "on" : "off";
}

void
rp_read_only_report_begin(void)
{
	int n;
	struct config_generic **all = rp_settings_list(&n);

	for (int i = 0; i < n; i++)
	{
		if (strcmp(all[i]->name, "default_transaction_read_only") == 0)
		{
			default_setting = all[i];
			rp_bool_setting(all[i])->show_hook = default_show;
		}
		else if (strcmp(all[i]->name, "transaction_read_only") == 0)
			rp_bool_setting(all[i])->show_hook = transaction_show;
	}
}
