/*
 * writable_label.c
 *	  Reads the label of tables that each node can write although the group has a leader.
 *
 * leader/writable.c sets it, and has the rules.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/seclabel.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "node/progress/leadership.h"
#include "tables/placement_label.h"
#include "tables/writable_label.h"

static bool
has_label(Oid table, const char *provider)
{
	return GetSecurityLabel(&(ObjectAddress) {RelationRelationId, table, 0}, provider) != NULL;
}

bool
rp_is_writable_anywhere(Oid table)
{
	List *ancestors = get_rel_relispartition(table) ? get_partition_ancestors(table) : NIL;

	check_stack_depth();
	return has_label(table, RP_WRITABLE_PROVIDER) || has_label(table, RP_LABEL_PROVIDER) ||
		   (ancestors != NIL && rp_is_writable_anywhere(linitial_oid(ancestors)));
}

void
rp_writable_label_prepare(Oid table)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	if (node == NULL || !p2p_election_leads(rp_election(node).state) ||
		rp_is_writable_anywhere(table))
		return;
	LockRelationOid(table, ShareLock);
	(void) find_all_inheritors(table, ShareLock, NULL);
}
