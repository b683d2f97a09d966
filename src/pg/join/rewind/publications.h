/*
 * publications.h
 *	  Keeps tables in their publications while a rewind drops and creates them.
 */
#ifndef RP_JOIN_REWIND_PUBLICATIONS_H
#define RP_JOIN_REWIND_PUBLICATIONS_H

#include "postgres.h"

#include "join/rewind/commands.h"

/* Remove all tables and schemas from all publications. Returns the commands that add them again. */
List *rp_publications_clear(RpJoin *join, const RpRewindCommands *commands);
/* Run these commands, in the same write. A WARNING names each one that fails. */
void rp_publications_restore(const List *commands);

#endif /* RP_JOIN_REWIND_PUBLICATIONS_H */
