/*
 * provider.h
 *	  Writes and removes the lists of replicas (rows/placement_label.h).
 */
#ifndef RP_PLACEMENT_PROVIDER_H
#define RP_PLACEMENT_PROVIDER_H

#include "postgres.h"

#include "rows/placement_label.h"

/* Register the label provider. Without it, the server would refuse to restore a dump with lists. */
void rp_provider_install(void);
/* Set the list of a table, or remove it (NULL), on all nodes. The caller has checked everything. */
void rp_placement_publish(Oid relation, const RpPlacement *placement);
/*
 * Remove all lists from this database alone. Its shells become ordinary tables with only the local
 * rows.
 */
void rp_placements_forget(void);

#endif /* RP_PLACEMENT_PROVIDER_H */
