/*
 * catalog_upkeep.h
 *	  Recognizes a transaction that only rewrites or reindexes a catalog.
 */
#ifndef RP_LEADER_CATALOG_UPKEEP_H
#define RP_LEADER_CATALOG_UPKEEP_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Call this before each statement. utility is NULL for a query. */
void rp_catalog_upkeep_note(Node *utility);
/* Call this at the end of each transaction. */
void rp_catalog_upkeep_forget(void);
/* Call this before a commit. If it returns true, that commit must wait for no other node. */
bool rp_xact_is_catalog_upkeep(void);

#endif /* RP_LEADER_CATALOG_UPKEEP_H */
