/*
 * version_set.h
 *	  One set of versions, and the memory that it uses. key_set.c has one for each key, and one for
 *	  the truncates of each table.
 */
#ifndef RP_VERSIONSET_H
#define RP_VERSIONSET_H

#include "conflict/key_set.h"

/* The deps of one transaction, or of several successive ones of one origin. */
typedef struct RpSharedDeps
{
	uint32 references;
	uint32 count;
	P2pVectorEntry entries[FLEXIBLE_ARRAY_MEMBER];
} RpSharedDeps;

/*
 * A P2pKeySet and what the server stores with it. set is first, so that both have the same address.
 */
typedef struct RpVersionSet
{
	P2pKeySet set;
	struct RpKeyTable *table; /* defined in key_set.c */
	bool pending;             /* has versions of the transaction being applied */
} RpVersionSet;

/* Set the context that all sets are allocated in. Called once per worker. */
void rp_version_sets_init(MemoryContext context);

/*
 * Return a shared copy of deps: the copy of the origin's last transaction is reused if its deps are
 * equal. Valid until the next call for slot, unless a version refers to it by then.
 */
RpSharedDeps *rp_deps_share(int slot, const P2pVector *deps);
/* Return the deps of a version that is in a set. */
RpSharedDeps *rp_deps_of(const P2pKeyVersion *version);
/* Return the payload of versions without deltas. Never freed. */
RpKeyPayload *rp_payload_plain(int slot);

/*
 * Add a version, whose epoch is set. If the set already has it, replace its epoch and deltas.
 * payload is copied. relid is the table that the warning about large sets names.
 */
void rp_version_set_put(RpVersionSet *in, const P2pKeyVersion *version, RpSharedDeps *deps,
						const RpKeyPayload *payload, Oid relid);
/* Return true if more than one version is standing. */
bool rp_version_set_is_contested(const RpVersionSet *in);
/* Drop covered versions, except for the greatest delete. */
void rp_version_set_prune(RpVersionSet *in);
/*
 * Remove the versions of one transaction. Versions that only they covered are uncovered again.
 * Raises no error.
 */
void rp_version_set_undo(RpVersionSet *in, const P2pDot *dot);
/* Drop the versions that stable covers. */
void rp_version_set_drop_stable(RpVersionSet *in, const P2pVector *stable);
/* Drop all versions, and free their memory. */
void rp_version_set_empty(RpVersionSet *in);

#endif /* RP_VERSIONSET_H */
