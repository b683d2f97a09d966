/*
 * key_set_build.h
 *	  Fills the key sets from the change logs, and reads row images from there.
 */
#ifndef RP_CONFLICT_KEY_SET_BUILD_H
#define RP_CONFLICT_KEY_SET_BUILD_H

#include "postgres.h"

#include "p2p_keyset.h"

#include "versions/log_pass.h"

/*
 * Return the key set of a key of a tracked table. If the key has no set, create one that contains
 * the truncates of the table. Outdated sets are first built from the logs: those of tables that
 * have become tracked, and those of this table if its column merges have changed.
 */
P2pKeySet *rp_keyset_of(Oid relid, RpKeyHash key);
/*
 * Add the versions of one change from any member's log (versions/log_pass.h) to the key sets, if
 * its table is tracked.
 */
void rp_keysets_visit(const RpPassItem *item);
/*
 * Bring the key sets up to date. Add every local change that capture has processed by now, and
 * build the sets of tables that have become tracked. Repeating the call is cheap.
 */
void rp_keysets_follow_own(void);
/*
 * Read the row that version has written from the change log into slot. The version must be an
 * insert or an update of key. slot is virtual and has the columns of the table; its values are
 * allocated in CurrentMemoryContext. The log lacks columns that do not exist at the origin, and
 * unchanged TOAST values. Those values are taken from base, or are null if base is NULL. base must
 * live as long as slot. Raises an ERROR if the log no longer has the row.
 */
void rp_keyset_image(RpRelationMap *map, RpKeyHash key, const P2pKeyVersion *version,
					 TupleTableSlot *base, TupleTableSlot *slot);

#endif /* RP_CONFLICT_KEY_SET_BUILD_H */
