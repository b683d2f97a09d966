/*
 * orphans.h
 *	  Makes the foreign keys hold before each commit of apply.
 */
#ifndef RP_CONFLICT_ORPHANS_H
#define RP_CONFLICT_ORPHANS_H

#include "postgres.h"

#include "rows/foreign_keys.h"
#include "rows/transaction.h"

/*
 * Check the values in rows/key_notes.h, and displace the rows whose parent is missing. Call this
 * last before the commit, when all earlier commits of apply are visible.
 */
void rp_orphans_displace(RpApplyTransaction *txn);

/* Where a search for orphans goes on. Begin with zeros. */
typedef struct RpOrphanSearch
{
	int leaf;
	BlockNumber block;
	bool has_found;
} RpOrphanSearch;

/*
 * Search up to nblocks blocks of a key's child for orphans. If `notes` is set, note them for
 * rp_orphans_displace(), and otherwise end at the first one. Return whether the search has ended.
 */
bool rp_orphans_search(RpForeignKey *key, RpOrphanSearch *search, BlockNumber nblocks, bool notes);
/* Displace all orphans of a key now, as if it were enforced already. */
void rp_orphans_displace_all(RpApplyTransaction *txn, RpForeignKey *key);
/* Tell health() that a foreign key has orphans in its table, or has none. */
void rp_orphans_report(const RpForeignKey *key, bool has_any);

#endif /* RP_CONFLICT_ORPHANS_H */
