/*
 * database.h
 *	  Takes back void changes of the database's own properties.
 */
#ifndef RP_JOIN_REWIND_DATABASE_H
#define RP_JOIN_REWIND_DATABASE_H

#include "postgres.h"

#include "join/rewind/commands.h"

/* Call this in a write, before any other one has changed these properties. */
void rp_take_back_database(RpJoin *join, const RpRewindCommands *commands);

#endif /* RP_JOIN_REWIND_DATABASE_H */
