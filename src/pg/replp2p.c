/*
 * replp2p.c
 *	  The entry point of the library.
 *
 * If the server preloads the library (shared_preload_libraries), it requests shared memory,
 * registers the launcher and installs hooks. Otherwise the library only defines its settings, and
 * its functions report that it is not preloaded (node/lifecycle/prerequisites.c). The same applies
 * to the servers that pg_upgrade starts, because workers would write there, and would use the slot
 * that pg_upgrade checks.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker_internals.h"
#include "utils/guc.h"

#include "p2p_crypto.h"

#include "hooks.h"
#include "feeds/labels.h"
#include "leader/writable.h"
#include "node/lifecycle/launcher.h"
#include "node/lifecycle/standby.h"
#include "placement/aggregate.h"
#include "placement/provider.h"
#include "placement/scan.h"
#include "schema/late_rows/translate.h"
#include "schema/run/script_settings.h"
#include "server/replica_identity.h"
#include "support/settings.h"

PG_MODULE_MAGIC;

void _PG_init(void);

/* Load the library into this process. */
void
_PG_init(void)
{
	if (!p2p_crypto_init())
		ereport(ERROR, errcode(ERRCODE_EXTERNAL_ROUTINE_EXCEPTION),
				errmsg("could not initialize libsodium"),
				errhint("Check that the system's random number generator works."));
	/* pg_upgrade loads each library as a check, before it changes anything */
	if (IsBinaryUpgrade && !process_shared_preload_libraries_in_progress)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replp2p is not in shared_preload_libraries of the new cluster"),
				errdetail("A former node would accept writes that reach no other node."),
				errhint("Add it in the postgresql.conf of the new cluster."));
	rp_settings_define();
	rp_provider_install();
	rp_writable_install();
	rp_feed_labels_install();
	if (!process_shared_preload_libraries_in_progress || IsBinaryUpgrade)
		return;
	rp_hooks_install();
	rp_launcher_register();
	rp_standby_register();
	rp_script_settings_install();
	rp_identity_overrides_install();
	rp_translate_install();
	rp_scan_install();
	rp_aggregate_install();
}
