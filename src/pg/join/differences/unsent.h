/*
 * unsent.h
 *	  Saves the local writes that a join replaces, and that the group may lack.
 */
#ifndef RP_JOIN_DIFFERENCES_UNSENT_H
#define RP_JOIN_DIFFERENCES_UNSENT_H

#include "postgres.h"

#include "join/differences/since.h"

/* The state of a table before the join has made it equal to that of the sponsor. */
typedef struct RpUnsent RpUnsent;

/* Call this before the rows of a table are replaced. Returns NULL if none can be unsent. */
RpUnsent *rp_unsent_begin(const RpSince *since);

/*
 * Call this afterwards, in the same transaction; has_changed = false says that no row differed.
 * Saves the unsent writes in the conflict history. Unites their transactions in the base.
 */
void rp_unsent_end(RpUnsent *unsent, bool has_changed);

/* After the last table, store the unit of each saved write. may_publish = false withholds all. */
void rp_unsent_decide(const RpBase *base, bool may_publish);

/* SQL: the rows of conflict_history that this join has saved. */
#define RP_UNSENT_ENTRIES \
	"unsent IS NOT NULL AND conflict_type = 'replaced'" \
	" AND id > (SELECT last_conflict FROM replp2p.local_node)"

/*
 * Delete all replicated rows of a table and its partitions, and keep clients out of them. Rows that
 * may exist on no other node are saved in the conflict history. In a write.
 */
void rp_join_table_empty(RpJoin *join, Oid relid);

#endif /* RP_JOIN_DIFFERENCES_UNSENT_H */
