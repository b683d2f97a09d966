/*
 * handlers_follow.h
 *	  How conflict handlers and column merges follow schema changes.
 */
#ifndef RP_CONFLICT_HANDLERS_FOLLOW_H
#define RP_CONFLICT_HANDLERS_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Delete the merges of dropped columns from replp2p.table_handlers once they are no longer needed.
 * Return whether any such merge remains; the apply worker then calls this again later. The caller
 * must have started a transaction for this call.
 */
bool rp_merges_retire(RpNode *node);

/*
 * Follow the renaming of a conflict handler function. In the entries of replp2p.table_handlers for
 * table relid and its partitions, replace the function's former_name by name. May wait for the
 * capture worker. The caller must have called rp_catalog_open().
 */
void rp_handler_function_follow(RpNode *node, Oid relid, const char *former_name, const char *name);

#endif /* RP_CONFLICT_HANDLERS_FOLLOW_H */
