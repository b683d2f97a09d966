/*
 * key_set.h
 *	  The key sets of tracked tables (handlers.h). A key set has the versions of one key that are
 *	  not stable yet.
 *
 * Key sets are an index over the change logs, like the tombstones of versions/key_index.h. They
 * need no storage of their own, because every unstable version is in a change log of this node,
 * with the image of its row. p2p_keyset.h defines when a version is covered, a sibling or the
 * winner. A key is contested if it has more than one sibling.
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

#include "p2p_columns.h"
#include "p2p_keyset.h"

#include "node/shmem.h"
#include "rows/relation.h"

/*
 * The data that the extension attaches to each version in a key set (P2pKeyVersion.payload). A
 * delta is the amount that the version adds to a counter column.
 */
typedef struct RpKeyPayload
{
	uint16 slot;           /* slot of the version's origin */
	int ndeltas;           /* number of deltas, and length of both arrays */
	AttrNumber *attnos;    /* the column of each delta, from 1 */
	bytea **deltas;        /* for rp_counter_add() */
	P2pColumnBits changed; /* rp_columns_changed() */
} RpKeyPayload;

/*
 * Return the key set of a key of a tracked table, without reading the logs. If the key has no set,
 * create one that contains the truncates of the table. Most callers need rp_keyset_of()
 * (key_set_build.h), which first builds outdated sets from the logs.
 */
P2pKeySet *rp_keyset_get(Oid relid, RpKeyHash key);
/*
 * Return the archives of a set from rp_keyset_get(), and set *count to their number. They have the
 * covered versions that are rarely needed: see p2p_archive.h.
 */
const P2pKeySet *rp_keyset_archives(const P2pKeySet *set, uint32 *count);
/* Return what a version adds to a counter; NULL if it has no delta for the column. */
const bytea *rp_keyversion_delta(const P2pKeyVersion *version, AttrNumber attno);
/* Set has_shape and is_initial for the version of a change. Its op must be set. */
static inline void
rp_keyversion_set_rule(P2pKeyVersion *version, const RpRelationMap *map, P2pInsertKind insert_kind)
{
	version->has_shape = map->by_statement && version->op == P2P_OP_UPDATE;
	version->is_initial =
		map->by_statement && version->op == P2P_OP_INSERT && insert_kind != P2P_INSERT_UPDATES;
}
/* Return the columns that a version has changed. This is a P2pChangedBy. */
P2pColumnBits rp_keyversion_changed(const P2pKeyVersion *version);
/*
 * Return whether the key sets of a table must be built from the logs again, because its column
 * merges have changed, or its handler has become by_column. If so, pass *wanted to
 * rp_keysets_build_done() after the build.
 */
bool rp_keysets_build_is_due(Oid relid, uint32 *wanted);
/* Note that a table's key sets were built. wanted comes from rp_keysets_build_is_due(). */
void rp_keysets_build_done(Oid relid, uint32 wanted);
/*
 * Add a version of the transaction that is being applied to set. deps and payload are copied, and
 * the handler epoch is computed here. The version's is_delta is set if payload has deltas.
 * rp_keysets_commit() later keeps the version, or rp_keysets_abort() removes it. Adding the same
 * (dot, step) again replaces its epoch and deltas.
 */
void rp_keyset_add(P2pKeySet *set, const P2pKeyVersion *version, const P2pVector *deps,
				   const RpKeyPayload *payload);
/*
 * Add a TRUNCATE of the transaction that is being applied to all key sets of the table, including
 * sets that are created later.
 */
void rp_keysets_truncate(Oid relid, const P2pKeyVersion *version, const P2pVector *deps);
/*
 * Make the versions permanent that the transaction which has just committed added to the key sets.
 * Call outside of a transaction. Raises no error.
 */
void rp_keysets_commit(void);
/*
 * Remove the versions that the transaction which has just aborted added to the key sets. Call
 * outside of a transaction. Raises no error.
 */
void rp_keysets_abort(void);
/*
 * Remove from the key sets the versions that the vector stable covers. Does nothing while a change
 * of a conflict handler is not settled (handlers.h). Call in a transaction of its own.
 */
void rp_keysets_sweep(const P2pVector *stable);

/*
 * Take the next key from the queue of touched keys, and set *relid and *key. Return false if the
 * queue is empty. A key is touched if its row, or its rows in the view siblings, may no longer
 * match its key set. This can happen after a local write, and after sets were built from the logs.
 * tracked_follow.c examines touched keys between transactions. If the caller's transaction aborts,
 * the keys that it took are queued again.
 */
bool rp_keysets_next_touched(Oid *relid, RpKeyHash *key);
/*
 * Return whether any key is touched. Also return true if a table has just become tracked or ceased
 * to be, because building its key sets may touch keys.
 */
bool rp_keysets_any_touched(void);

/*
 * Add a version that key_set_build.c has read from a change log to the key set of key. Unlike with
 * rp_keyset_add(), an abort does not remove the version.
 */
void rp_keyset_put(Oid relid, RpKeyHash key, const P2pKeyVersion *version, const P2pVector *deps,
				   const RpKeyPayload *payload);
/* Like rp_keyset_put(), but add a TRUNCATE to all key sets of the table. */
void rp_keysets_put_truncate(Oid relid, const P2pKeyVersion *version, const P2pVector *deps);
/* Queue a key as touched, so that tracked_follow.c checks its row against its key set. */
void rp_keyset_touch(Oid relid, RpKeyHash key);
/*
 * Return a palloc'd array of the keys of a table that have more than one sibling, or NULL
 * if there are none. Set *count to their number.
 */
RpKeyHash *rp_keysets_contested(Oid relid, int *count);
/*
 * Call rp_keyset_touch() for each key of a table that has more than one sibling. If relid
 * is InvalidOid, do so for all tables.
 */
void rp_keysets_touch_contested(Oid relid);

/* Empty the in-memory list of the keys that have rows in the view siblings (siblings.c). */
void rp_siblings_reset(void);
/*
 * Note in memory that key has rows in the view siblings. A local change of the key then marks it as
 * touched.
 */
void rp_siblings_note(Oid relid, RpKeyHash key);
/* Return whether any key may have rows in the view siblings. Reads memory only. */
bool rp_siblings_any(void);
/* Return whether the given key may have rows in the view siblings. Reads memory only. */
bool rp_siblings_may_be(Oid relid, RpKeyHash key);

#endif /* RP_KEYSET_H */
