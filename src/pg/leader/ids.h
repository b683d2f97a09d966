/*
 * ids.h
 *	  Lets only the clients of the leader draw from its sequences.
 */
#ifndef RP_LEADER_IDS_H
#define RP_LEADER_IDS_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/* Before a statement that may use a sequence: wait if the leader was just switched on or off. */
void rp_ids_await(void);
void rp_ids_utility(RpUtilityCall *call);
/* Object access hook: notes the functions that lock sequences. */
void rp_ids_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);
/* After a query: ERROR if it has drawn a value that belongs to the leader. */
void rp_ids_check(bool is_select);
/* ERROR if only the leader may set this sequence, and this is another node. */
void rp_ids_check_setval(Oid relation);

/* Before a commit, while it may wait for clients: follow the schema changes of the transaction. */
void rp_ids_schema_follow(void);
/* Let this transaction fail unless it commits in a tenure. */
void rp_ids_tenure_require(void);
/*
 * Call this when the commit is allowed by the election state. tenure is that of the commit, or 0.
 * Returns false if it has a tenure, and has drawn from a divided sequence.
 */
bool rp_ids_commit(uint64 tenure);
/* Call this at the end of a transaction. */
void rp_ids_forget(void);

#endif /* RP_LEADER_IDS_H */
