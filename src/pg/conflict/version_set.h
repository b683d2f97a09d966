/*
 * version_set.h
 *	  One set of versions, and the memory that it uses. key_set.c has one for each key, and one for
 *	  the truncates of each table.
 */
#ifndef RP_VERSIONSET_H
#define RP_VERSIONSET_H

#include "conflict/handlers.h"
#include "conflict/key_set.h"
#include "support/spill.h"

/*
 * A reference-counted copy of a transaction's deps. Successive transactions of one origin share the
 * copy if their deps are equal.
 */
typedef struct RpSharedDeps
{
	uint32 references;
	uint32 count;
	P2pVectorEntry entries[FLEXIBLE_ARRAY_MEMBER];
} RpSharedDeps;

/*
 * A P2pKeySet with the extension's own fields for it. set must be the first field, so that a
 * pointer to it can be cast to RpVersionSet *.
 */
typedef struct RpVersionSet
{
	P2pKeySet set;
	P2pKeySet *archives; /* p2p_archive.h; one for each origin, in any order; some may be empty */
	uint32 narchives;
	uint32 staying;           /* versions that were left when the last ones were archived */
	struct RpKeyTable *table; /* the table to which the set belongs; defined in key_set.c */
	bool pending; /* the set has uncommitted versions of the transaction that is being applied */
} RpVersionSet;

/* Return the memory of all sets and their payloads. It lives as long as the process. */
RpSpill *rp_version_sets_memory(void);
/* Return to the system what the sets no longer need. */
void rp_version_sets_trim(void);

/*
 * Return a reference-counted copy of deps, which belong to a transaction of the origin in slot. If
 * the last call for slot had equal deps, its copy is reused. The result is valid until the next
 * call for slot or rp_version_sets_trim(), unless a version in a set refers to it by then.
 */
RpSharedDeps *rp_deps_share(int slot, const P2pVector *deps);
/* Return the RpSharedDeps to which version refers. The version must be in a set. */
RpSharedDeps *rp_deps_of(const P2pKeyVersion *version);
/*
 * Return the shared payload for those versions of the origin in slot that have no counter deltas
 * and no changed columns. It is never freed.
 */
RpKeyPayload *rp_payload_plain(int slot);

/*
 * Add version to the set `in`. The caller must have set version->epoch. If the set already has the
 * version, replace its epoch and deltas. payload is copied.
 */
void rp_version_set_put(RpVersionSet *in, const P2pKeyVersion *version, RpSharedDeps *deps,
						const RpKeyPayload *payload);
/*
 * Move versions to the archives if the set has grown enough. `next` is the version that will be
 * added next. The set must not be pending, because nothing in an archive can be undone.
 */
void rp_version_set_archive(RpVersionSet *in, const P2pKeyVersion *next,
							const RpTableHandlers *handlers);
/* Return whether the set has more than one sibling. */
bool rp_version_set_is_contested(const RpVersionSet *in);
/*
 * Remove the covered versions from the set, except for the greatest delete and the decider. A
 * version is covered if another version in the set has seen it.
 */
void rp_version_set_prune(RpVersionSet *in);
/*
 * Remove the deletes of an origin that precede its delete `last`. The last one of an earlier
 * transaction stays, because the transaction of `last` may be undone.
 */
void rp_version_set_drop_deletes(RpVersionSet *in, const P2pKeyVersion *last);
/*
 * Remove the versions of each origin in `from`, beginning with its seq there, from the set. Then
 * compute again which of the remaining versions are covered (p2p_keyset.h). Raises no error.
 */
void rp_version_set_undo(RpVersionSet *in, const P2pVector *from);
/* Remove the versions that the vector stable includes, also from the archives, and shrink. */
void rp_version_set_drop_stable(RpVersionSet *in, const P2pVector *stable);
/* Remove all versions from the set, and free their memory. */
void rp_version_set_empty(RpVersionSet *in);

#endif /* RP_VERSIONSET_H */
