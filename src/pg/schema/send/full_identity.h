/*
 * full_identity.h
 *	  Keeps REPLICA IDENTITY FULL for a table that needs it, while an index becomes its key.
 */
#ifndef RP_SCHEMA_SEND_FULL_IDENTITY_H
#define RP_SCHEMA_SEND_FULL_IDENTITY_H

#include "postgres.h"

#include "support/utility_call.h"

/* Step for ALTER TABLE, on each node. */
void rp_full_identity_utility(RpUtilityCall *call);

#endif /* RP_SCHEMA_SEND_FULL_IDENTITY_H */
