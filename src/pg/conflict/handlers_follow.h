/*
 * handlers_follow.h
 *	  How conflict handlers and column merges follow schema changes.
 */
#ifndef RP_CONFLICT_HANDLERS_FOLLOW_H
#define RP_CONFLICT_HANDLERS_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Delete the merges of dropped columns that are no longer needed. Return whether some remain: the
 * apply worker then calls this again later. The caller has started a transaction for this call.
 */
bool rp_merges_retire(RpNode *node);

/*
 * Store the present name of a function in the entry that names it by former_name. The entry is that
 * of the table relid. Needs an open catalog. May wait for the capture worker.
 */
void rp_handler_function_follow(RpNode *node, Oid relid, const char *former_name, const char *name);

#endif /* RP_CONFLICT_HANDLERS_FOLLOW_H */
