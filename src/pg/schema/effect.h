/*
 * effect.h
 *	  Whether a command has changed anything.
 */
#ifndef RP_SCHEMA_EFFECT_H
#define RP_SCHEMA_EFFECT_H

#include "postgres.h"

#include "schema/touched.h"

/* The transaction and the command id at the start of a command. */
typedef struct RpEffect
{
	LocalTransactionId transaction;
	CommandId command;
} RpEffect;

/* Call this just before the command runs. */
RpEffect rp_effect_begin(void);
/* Return whether the command has changed nothing. Call this before anything else is written. */
bool rp_effect_is_none(const RpEffect *effect, const Node *statement, const RpTouched *touched);

#endif /* RP_SCHEMA_EFFECT_H */
