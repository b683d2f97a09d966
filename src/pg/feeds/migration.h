/*
 * migration.h
 *	  Brings the feeds of an earlier release into the present form.
 */
#ifndef RP_FEEDS_MIGRATION_H
#define RP_FEEDS_MIGRATION_H

#include "postgres.h"

#include "node/shmem.h"

/* Do what the members' releases allow. The caller has the schema lock, and there are partners. */
void rp_feeds_migrate(RpNode *node);
/* The same, for the feed worker, if it is needed. Call this outside of a transaction. */
void rp_feeds_migrate_if_due(RpNode *node);

#endif /* RP_FEEDS_MIGRATION_H */
