/*
 * provider.h
 *	  Writes and removes the lists of replicas (tables/placement_label.h).
 */
#ifndef RP_PLACEMENT_PROVIDER_H
#define RP_PLACEMENT_PROVIDER_H

#include "postgres.h"

#include "tables/placement_label.h"

/*
 * Register our security label provider. Lists of replicas are stored as security labels, and
 * without the provider the server would refuse to restore a dump that contains them.
 */
void rp_provider_install(void);
/*
 * Set a table's list of replicas on all nodes, with a replicated SECURITY LABEL command. A NULL
 * placement removes the list. The caller is responsible for all checks.
 */
void rp_placement_publish(Oid relation, const RpPlacement *placement);
/*
 * Remove the lists of replicas from all tables, in this database only. Shells become ordinary
 * tables that contain only their local rows.
 */
void rp_placements_forget(void);

#endif /* RP_PLACEMENT_PROVIDER_H */
