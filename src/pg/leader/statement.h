/*
 * statement.h
 *	  Checks each statement of a client against the election state of its node.
 */
#ifndef RP_LEADER_STATEMENT_H
#define RP_LEADER_STATEMENT_H

#include "postgres.h"

#include "node/progress/leadership.h"
#include "support/utility_call.h"

/* Return the node of this database if this process works for a client, or else NULL. */
RpNode *rp_client_node(void);
/* Declare that this session belongs to another member. No change of the leader ends it. */
void rp_leader_spare_peer(void);
/* Let this transaction outlive the tenure of its node. If it does, its session ends afterwards. */
void rp_leader_spare_caller(RpNode *node);
/* Call before each commit. From the first one on, a client's session ends with a tenure. */
void rp_leader_before_commit(void);
/* Treat this worker as a client, so that its commits belong to the tenure. */
void rp_leader_serve_helper(void);

/*
 * Let this session take part in the tenure of its node, and return the election state. Terminates
 * the session if its tenure has ended.
 */
RpElection rp_leader_enter(RpNode *node);
/* Call before each query, and after it has run. */
void rp_leader_statement(void);
/* The same as a step for utility statements. */
void rp_leader_utility(RpUtilityCall *call);
/* Step for LISTEN: refuse it while the node hides its tables. */
void rp_leader_listen_utility(RpUtilityCall *call);
/* ERROR if a client must not see these relations, because they may have void rows. */
void rp_leader_guard_tables(const List *range_table);
/* The same for a parallel plan. Its workers check nothing, and its functions can read any table. */
void rp_leader_guard_plan(const PlannedStmt *plan);

/* Return whether the transaction has begun while the group had no leader. */
bool rp_xact_was_free(void);
/* Forget what is known about the transaction, which has ended. */
void rp_leader_xact_forget(void);

#endif /* RP_LEADER_STATEMENT_H */
