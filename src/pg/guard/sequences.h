/*
 * sequences.h
 *	  Keeps a sequence within the values reserved for this node when a user changes it.
 */
#ifndef RP_GUARD_SEQUENCES_H
#define RP_GUARD_SEQUENCES_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/* Object access hook: note the relations that a command creates or alters. */
void rp_sequences_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
						 void *arg);

/* Rewrite ALTER SEQUENCE so that it fits the values of this node. */
void rp_sequences_alter_utility(RpUtilityCall *call);

/* After a command: restrict the sequences that it has touched to this node's values. */
void rp_sequences_utility(RpUtilityCall *call);

/* Forget what the transaction has touched. */
void rp_sequences_xact_event(XactEvent event);

/* Replace the calls of setval() in a query or expression by our own function. */
void rp_sequences_replace_setval(Node *expression);

#endif /* RP_GUARD_SEQUENCES_H */
