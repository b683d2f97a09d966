/*
 * catalog_upkeep.h
 *	  Recognizes a transaction that only rewrites or reindexes a catalog.
 */
#ifndef RP_LEADER_CATALOG_UPKEEP_H
#define RP_LEADER_CATALOG_UPKEEP_H

#include "postgres.h"

/* Call this before a commit. If it returns true, that commit must wait for no other node. */
bool rp_xact_is_catalog_upkeep(void);

#endif /* RP_LEADER_CATALOG_UPKEEP_H */
