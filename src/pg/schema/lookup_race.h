/*
 * lookup_race.h
 *	  Commands that have found other objects than we have just before.
 */
#ifndef RP_SCHEMA_LOOKUP_RACE_H
#define RP_SCHEMA_LOOKUP_RACE_H

#include "postgres.h"

#include "schema/outgoing.h"

/* Return an OID for each relation that a statement names, or InvalidOid. Takes no lock. */
List *rp_lookup_relations(Node *statement);

/*
 * Return whether a command may have changed a replicated object, although it was not prepared to be
 * sent. Call this after rp_touched_finish().
 */
bool rp_lookup_has_raced(const RpOutgoing *command);

#endif /* RP_SCHEMA_LOOKUP_RACE_H */
