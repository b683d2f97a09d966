/*
 * effect.h
 *	  Whether a command has changed anything.
 */
#ifndef RP_SCHEMA_SEND_EFFECT_H
#define RP_SCHEMA_SEND_EFFECT_H

#include "postgres.h"

#include "schema/touched.h"

/* The transaction and the command id at the start of a command. */
typedef struct RpEffect
{
	LocalTransactionId transaction;
	CommandId command;
} RpEffect;

/*
 * Return the current transaction and command id, for a later call of rp_effect_is_none(). Call this
 * just before the command runs.
 */
RpEffect rp_effect_begin(void);

/*
 * Return whether a command has changed nothing since rp_effect_begin() returned *effect. ALTER
 * TABLE always counts as a change. Call this right after the command, before the transaction writes
 * anything else.
 */
bool rp_effect_is_none(const RpEffect *effect, const Node *statement, const RpTouched *touched);

/* ERROR if the command is a GRANT or REVOKE for which the server had a choice of grantors. */
void rp_effect_check_grantor(const RpEffect *effect, const Node *statement,
							 const RpTouched *touched);

#endif /* RP_SCHEMA_SEND_EFFECT_H */
