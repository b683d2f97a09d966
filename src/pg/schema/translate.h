/*
 * translate.h
 *	  Converts changes of rows that were written under an earlier schema to the present form. Only
 *	  the apply worker and the repair worker use this file.
 */
#ifndef RP_SCHEMA_TRANSLATE_H
#define RP_SCHEMA_TRANSLATE_H

#include "postgres.h"

#include "p2p_vector.h"

#include "node/shmem.h"
#include "node/slot_version.h"
#include "rows/relation.h"

/* Call once, when the worker starts, before any log is read. */
void rp_translate_init(RpNode *node);
/*
 * Lock the table of a description that a transaction uses, and return its map (rp_relation_map).
 * Return NULL if the changes to the table must be skipped: the table was dropped by a schema change
 * that the transaction had not seen, or it is set aside, or this node is a relay.
 */
RpRelationMap *rp_translate_map(const P2pRelation *described, const RpSlotVersion *version,
								const P2pVector *deps, LOCKMODE lock, bool may_wait);
/*
 * Return the map of the partition to which a row belongs now, in place of that of the partition
 * that the transaction names. May wait for a lock. NULL: see rp_translate_map().
 */
RpRelationMap *rp_translate_map_to(const RpRelationMap *map, Oid partition,
								   const RpSlotVersion *version, const P2pVector *deps);
/*
 * Return whether the transaction had not seen that a table was dropped. subject: the identity of
 * the table, or of one of its columns.
 */
bool rp_translate_was_dropped(const char *subject, const RpSlotVersion *version,
							  const P2pVector *deps);
/*
 * Return whether the transaction had not seen that this column was set NOT NULL. column: its name
 * here.
 */
bool rp_translate_may_be_null(Oid relation, const char *column, const RpSlotVersion *version,
							  const P2pVector *deps);
/*
 * Forget schema changes once no older row can arrive any more. Cheap if there are none. Call
 * outside of a transaction. may_forget: the caller needs none of them. Returns the monotonic time
 * of the next call, or 0 if no schema changes are left.
 */
int64 rp_translate_upkeep(bool may_forget);
/*
 * Make sure that the versions of rows of rewritten tables can be found. rp_translate_map() does so.
 */
void rp_translate_versions(void);

#endif /* RP_SCHEMA_TRANSLATE_H */
