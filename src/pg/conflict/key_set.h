/*
 * key_set.h
 *	  The key sets of tracked tables (handlers.h). A key set has the versions of one key that are
 *	  not stable yet.
 *
 * Key sets are an index over the change logs, like the tombstones of versions/key_index.h. They
 * need no storage of their own, because every unstable version is in a change log of this node,
 * with the image of its row. p2p_keyset.h defines when a version is covered, standing or the
 * winner. A key is contested if it has more than one standing version.
 *
 * Apply builds the sets when it starts and when a table becomes tracked. It adds the changes that
 * it applies, and follows this node's own log for local ones.
 *
 * Unless a comment says otherwise, only the apply worker calls these functions, inside a
 * transaction. A set stays at its address until the next sweep. Its versions may move whenever a
 * function adds one, as rp_keysets_follow_own() does.
 */
#ifndef RP_KEYSET_H
#define RP_KEYSET_H

#include "p2p_keyset.h"

#include "node/shmem.h"
#include "rows/relation.h"

/* What the server stores with a P2pKeyVersion (its payload). */
typedef struct RpKeyPayload
{
	uint16 slot;        /* of the origin */
	int ndeltas;        /* counter columns for which the version has a delta */
	AttrNumber *attnos; /* 1-based */
	char **deltas;      /* numeric values as text */
} RpKeyPayload;

/* Called once per worker. */
void rp_keysets_init(RpNode *node);
/*
 * Return the set of a key of a tracked table without building anything. A new set begins with the
 * truncates of the table. Use rp_keyset_of() (key_set_build.h), which first builds the sets that
 * are due.
 */
P2pKeySet *rp_keyset_get(Oid relid, RpKeyHash key);
/*
 * Return whether the sets of a table must be built again, because its column merges have changed.
 * If so, pass *wanted to rp_keysets_build_done() after the build.
 */
bool rp_keysets_build_is_due(Oid relid, uint32 *wanted);
void rp_keysets_build_done(Oid relid, uint32 wanted);
/*
 * Add a version of the transaction that is being applied. deps and payload are copied; the handler
 * epoch is determined here. A version that has deltas counts as a delta.
 *
 * rp_keysets_abort() removes the version if the transaction fails, rp_keysets_commit() keeps it.
 * Adding the same (dot, step) again replaces its epoch and deltas.
 */
void rp_keyset_add(P2pKeySet *set, const P2pKeyVersion *version, const P2pVector *deps,
				   const RpKeyPayload *payload);
/* Add a truncate of the table to all its sets, including future ones. */
void rp_keysets_truncate(Oid relid, const P2pKeyVersion *version, const P2pVector *deps);
/*
 * Keep or remove the versions of the transaction that has just ended. Called outside of a
 * transaction. They raise no error.
 */
void rp_keysets_commit(void);
void rp_keysets_abort(void);
/*
 * Drop stable versions, unless a change of a handler is unsettled. Called in a transaction of its
 * own.
 */
void rp_keysets_sweep(const P2pVector *stable);

/*
 * Return the next touched key; false if there is none left.
 *
 * A key is touched when its row, or what the view siblings shows of it, may no longer match its key
 * set. This can happen after a local write, and after sets were built from the logs.
 * tracked_follow.c examines touched keys between transactions. If its transaction fails, the keys
 * that it took are touched again.
 */
bool rp_keysets_next_touched(Oid *relid, RpKeyHash *key);
/* Return true if any key is touched, or may become touched when the sets that are due are built. */
bool rp_keysets_any_touched(void);

/* For key_set_build.c: add a version or a truncate that is read from a log. */
void rp_keyset_put(Oid relid, RpKeyHash key, const P2pKeyVersion *version, const P2pVector *deps,
				   const RpKeyPayload *payload);
void rp_keysets_put_truncate(Oid relid, const P2pKeyVersion *version, const P2pVector *deps);
/* Touch a key, so that tracked_follow.c examines it. */
void rp_keyset_touch(Oid relid, RpKeyHash key);
/* Return the contested keys of a table, palloc'd. */
RpKeyHash *rp_keysets_contested(Oid relid, int *count);
/* Touch the contested keys of a table, or of all tables (InvalidOid). */
void rp_keysets_touch_contested(Oid relid);

/*
 * Which keys have rows in the view siblings (siblings.c). A local change of such a key touches it.
 */
void rp_siblings_reset(void);
void rp_siblings_note(Oid relid, RpKeyHash key);
/*
 * Return whether any key, or the given key, may have rows in the view siblings. Reads memory only.
 */
bool rp_siblings_any(void);
bool rp_siblings_may_be(Oid relid, RpKeyHash key);

#endif /* RP_KEYSET_H */
