/*
 * parallel.h
 *	  Lets a parallel worker write the rows of a commit group ahead of the commit order.
 */
#ifndef RP_APPLY_PARALLEL_H
#define RP_APPLY_PARALLEL_H

#include "postgres.h"

#include "apply/group/pool.h"

extern const RpPoolKind rp_writers;

/*
 * Give a commit group to an idle writer, and reserve it. All commit groups up to `committed` are
 * visible.
 */
void rp_parallel_begin(RpPoolWorker *worker, const RpChangeSet *set, uint64 committed);
/* Tell a reserved writer that all commit groups up to `committed` are visible. */
void rp_parallel_tell(RpPoolWorker *worker, uint64 committed);
/*
 * Return whether a writer was right to write what it has. The function also notes the deletes in
 * the key index. It runs in a transaction of the apply worker.
 */
typedef bool (*RpCertify)(RpPoolWorker *worker, const RpChangeSet *set);
/* The RpCertify for a commit group. */
bool rp_parallel_set_certify(RpPoolWorker *worker, const RpChangeSet *set);
/* For an RpCertify: return whether no tombstone and no displaced row concerns a change. */
bool rp_parallel_key_certify(const RpSetTransaction *judge, Oid relid, RpKeyHash key);
/*
 * When the transactions of a set are next in commit order: wait for their writer, and let it commit
 * if the result is right. Returns whether it has committed. It has not if this raises an ERROR.
 * Call rp_parallel_end() in any case.
 */
bool rp_parallel_commit(RpPoolWorker *worker, const RpChangeSet *set, RpCertify certify);
/* Let a writer roll back unless it has committed, wait for that, and end its reservation. */
void rp_parallel_end(RpPoolWorker *worker);

#endif /* RP_APPLY_PARALLEL_H */
