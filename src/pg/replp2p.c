/*
 * replp2p.c
 *	  The entry point of the library.
 *
 * If the server preloads the library (shared_preload_libraries), it requests shared memory,
 * registers the launcher and installs hooks. Otherwise the library only defines its settings, and
 * its functions report that it is not preloaded (node/prerequisites.c). The same applies to the
 * servers that pg_upgrade starts, because workers would write there, and would use the slot that
 * pg_upgrade checks.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker_internals.h"
#include "utils/guc.h"

#include "p2p_crypto.h"

#include "exchange/role_settings.h"
#include "guard/keyless.h"
#include "guard/large_objects.h"
#include "guard/rewrite.h"
#include "guard/sequences.h"
#include "guard/writes.h"
#include "join/guard.h"
#include "node/drops.h"
#include "node/launcher.h"
#include "placement/placement_sql.h"
#include "placement/plan.h"
#include "placement/provider.h"
#include "placement/statement.h"
#include "schema/publish.h"
#include "support/compat.h"
#include "support/function_owner.h"
#include "support/settings.h"
#include "wal/local_deletes.h"

PG_MODULE_MAGIC;

void		_PG_init(void);

/* Load the library into this process. */
void
_PG_init(void)
{
	if (!p2p_crypto_init())
		ereport(ERROR,
				(errcode(ERRCODE_EXTERNAL_ROUTINE_EXCEPTION),
				 errmsg("could not initialize libsodium"),
				 errhint("Check that the system's random number generator works.")));
	rp_settings_define();
	rp_provider_install();
	if (!process_shared_preload_libraries_in_progress || IsBinaryUpgrade)
		return;
	rp_shmem_install();
	rp_launcher_register();
	rp_function_owner_install();
	rp_role_settings_install();
	rp_deletes_install();
	rp_drops_install();
	rp_join_guard_install();
	rp_tables_guard_install();
	rp_sequences_alter_install();
	rp_publish_install();
	rp_keyless_install();
	rp_large_objects_install();
	rp_write_guard_install();
	rp_sequences_hooks_install();
	rp_statement_install();
	rp_plan_install();
	rp_placement_guard_install();
}

