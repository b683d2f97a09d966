/*
 * writable_label.c
 *	  Reads the label of tables that each node can write although the group has a leader.
 *
 * leader/writable.c sets it, and has the rules.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "commands/seclabel.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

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
