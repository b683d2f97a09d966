/*
 * uninstall.c
 *	  Undoes what the extension has changed in the objects of users, when it is dropped.
 *
 * Sequences get the definitions that users gave them, and the lists of replicas are removed.
 */
#include "postgres.h"

#include "nodes/parsenodes.h"

#include "guard/uninstall.h"
#include "node/local_node.h"
#include "placement/provider.h"
#include "query/catalog.h"
#include "sequences/divide.h"

void
rp_uninstall_utility(RpUtilityCall *call)
{
	bool existed = rp_extension_exists();

	rp_utility_continue(call);
	if (existed && !rp_extension_exists())
	{
		rp_sequences_restore();
		rp_placements_forget();
	}
}
