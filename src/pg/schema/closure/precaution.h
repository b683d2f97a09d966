/*
 * precaution.h
 *	  Closes tables for a migration, as far as that is possible within some seconds.
 */
#ifndef RP_SCHEMA_CLOSURE_PRECAUTION_H
#define RP_SCHEMA_CLOSURE_PRECAUTION_H

#include "postgres.h"

#include "access/xact.h"
#include "nodes/pg_list.h"

#include "node/shmem.h"

/* Call this before each command that has the schema lock. It notices when a new turn begins. */
void rp_precaution_turn_follow(RpNode *node);
/*
 * Close tables (OIDs) and their descendants until the end of the transaction, and wait for the rows
 * that other members have written. InvalidOid and relations that need no closure are skipped. This
 * leaves out the members that do not answer, and fails only as a wait for another transaction's
 * lock does. Returns whether it has waited for rows.
 */
bool rp_precaution_take(RpNode *node, const List *tables);
/* Return whether other members may have written a table or one of its descendants. */
bool rp_precaution_is_needed(RpNode *node, Oid root);
/* After that call: return the slots of the members whose rows can still arrive for a table. */
List *rp_precaution_left_out(RpNode *node, Oid table);
/* Let the next precaution of this node wait for all members again. */
void rp_precaution_wait_again(RpNode *node);

/* Transaction callbacks. */
void rp_precaution_xact_event(XactEvent event);
void rp_precaution_subxact_event(SubXactEvent event);

#endif /* RP_SCHEMA_CLOSURE_PRECAUTION_H */
