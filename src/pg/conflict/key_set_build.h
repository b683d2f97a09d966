/*
 * key_set_build.h
 *	  Fills the key sets from the change logs, and reads row images from there.
 */
#ifndef RP_CONFLICT_KEY_SET_BUILD_H
#define RP_CONFLICT_KEY_SET_BUILD_H

#include "postgres.h"

#include "p2p_keyset.h"

#include "rows/log_pass.h"

/*
 * Return the set of a key of a tracked table. A new set begins with the truncates of the table.
 * This first builds the sets of tables that have become tracked. It also rebuilds the sets of this
 * table if its column merges have changed.
 */
P2pKeySet *rp_keyset_of(Oid relid, RpKeyHash key);
/* Add the versions of one item of any log (rows/log_pass.h). */
void rp_keysets_visit(const RpPassItem *item);
/*
 * Add every local change that capture has processed by now, and build the sets of tables that have
 * become tracked. Cheap to repeat.
 */
void rp_keysets_follow_own(void);
/*
 * Read the row image of a version, an insert or update, from the change log into slot. The slot is
 * virtual and has the columns of the table; its values are allocated in CurrentMemoryContext.
 *
 * Columns that the image lacks are taken from base, or are null if base is NULL: columns that do
 * not exist at the origin, and unchanged TOAST values that were not sent. base must live as long as
 * slot. ERROR if the log no longer has the image.
 */
void rp_keyset_image(RpRelationMap *map, RpKeyHash key, const P2pKeyVersion *version,
					 TupleTableSlot *base, TupleTableSlot *slot);

#endif /* RP_CONFLICT_KEY_SET_BUILD_H */
