/*
 * read_only_report.c
 *	  Tells clients that a node refuses writes, as a standby does.
 *
 * A client with several hosts looks for one that accepts writes. libpq reads
 * default_transaction_read_only, which the server reports at the start of a session. JDBC and pgx
 * ask for transaction_read_only. So both settings show "on" while the node refuses writes, or is in
 * maintenance, unless the client has set default_transaction_read_only to "off" itself.
 *
 * For "primary" and "standby", libpq reads in_hot_standby. That shows "on" in the same cases. Peers
 * and the program replp2p use the exception, to tell a node from its physical standbys.
 *
 * Only the shown values change. writes.c decides about each write. So temporary tables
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
#include "node/status/maintenance.h"
#include "server/setting_records.h"

static const struct config_generic *default_setting;
static bool was_avoided = false; /* at the last look */
static bool has_started = false; /* the transaction that starts the session has committed */

/*
 * Return whether writers should use another node. The server reports a setting outside of a
 * transaction, and none can begin then. So the last answer counts.
 */
static bool
is_avoided(void)
{
	RpNode *node = rp_node_current();

	if (!OidIsValid(MyDatabaseId) || RecoveryInProgress() || IsInParallelMode())
		return false;
	if (IsTransactionState())
		was_avoided =
			rp_write_refusal_now() != NULL || (node != NULL && rp_is_in_maintenance(node));
	return was_avoided && (DefaultXactReadOnly || default_setting->source < PGC_S_CLIENT);
}

void
rp_read_only_report_xact_event(XactEvent event)
{
	if (has_started || default_setting == NULL || event != XACT_EVENT_PRE_COMMIT)
		return;
	has_started = true;
	(void) is_avoided();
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

static const char *
standby_show(void)
{
	return RecoveryInProgress() || is_avoided() ? "on" : "off";
}

void
rp_read_only_report_begin(void)
{
	default_setting = rp_setting_find("default_transaction_read_only");
	rp_setting_show_with("default_transaction_read_only", default_show);
	rp_setting_show_with("transaction_read_only", transaction_show);
	rp_setting_show_with("in_hot_standby", standby_show);
}
