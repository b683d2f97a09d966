/*
 * commands.h
 *	  Keeps a sequence within the values reserved for this node when a command creates or alters it.
 */
#ifndef RP_SEQUENCES_COMMANDS_H
#define RP_SEQUENCES_COMMANDS_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/*
 * Remember each relation that a command creates or alters, so that rp_sequences_utility() can
 * adjust its sequences. Raises an ERROR for a call of setval() that the planner has not replaced.
 * Called from the object access hook.
 */
void rp_sequences_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
						 void *arg);

/*
 * Adjust an ALTER SEQUENCE command before it runs. The sequence is restricted to the values
 * reserved for this node, and that could otherwise make the command fail. This is a step of the
 * ProcessUtility hook.
 */
void rp_sequences_alter_utility(RpUtilityCall *call);

/* Step for ALTER TABLE: after SET LOGGED, remember its sequences for rp_sequences_utility(). */
void rp_sequences_logged_utility(RpUtilityCall *call);

/*
 * Run a utility command, and then restrict the sequences that it has created or altered to the
 * values reserved for this node. This is a step of the ProcessUtility hook.
 */
void rp_sequences_utility(RpUtilityCall *call);

/* At the end of a transaction, forget the relations that rp_sequences_access() has remembered. */
void rp_sequences_xact_event(XactEvent event);

#endif /* RP_SEQUENCES_COMMANDS_H */
