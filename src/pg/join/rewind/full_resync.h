/*
 * full_resync.h
 *	  Drops the group's objects for a full resync: a rewind that copies the whole database.
 */
#ifndef RP_JOIN_REWIND_FULL_RESYNC_H
#define RP_JOIN_REWIND_FULL_RESYNC_H

#include "postgres.h"

#include "join/rewind/commands.h"

/* What must outlast the objects. */
typedef struct RpSaved
{
	List *sequences; /* rp_sequences_save() */
	List *replicas;  /* rp_replicas_save() */
	List *published; /* rp_publications_clear() */
} RpSaved;

/* Drop the objects of the group, in a write. ERROR if a local object depends on one of them. */
RpSaved rp_full_resync_drop(RpJoin *join, const RpRewindCommands *commands);
/* Adapt the RpJoinStatement * of a dump to the objects that have stayed. */
List *rp_full_resync_statements(List *statements);
/* Let these create the sponsor's versions of extensions, and not the default ones. */
void rp_full_resync_versions_pin(RpJoin *join, List *statements, const RpRewindCommands *commands);
/* Complete the sponsor's pre-data section, in the same write. */
void rp_full_resync_restore(RpJoin *join, const RpSaved *saved);

#endif /* RP_JOIN_REWIND_FULL_RESYNC_H */
