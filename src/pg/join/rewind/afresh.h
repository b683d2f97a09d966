/*
 * afresh.h
 *	  Drops the group's objects from a database that a rewind copies afresh.
 */
#ifndef RP_JOIN_REWIND_AFRESH_H
#define RP_JOIN_REWIND_AFRESH_H

#include "postgres.h"

#include "transfer/donor_session.h"

/* What must outlast the objects. */
typedef struct RpSaved
{
	List *sequences; /* rp_sequences_save() */
	List *replicas;  /* rp_replicas_save() */
} RpSaved;

/* Drop the objects of the group, in a write. ERROR if a local object depends on one of them. */
RpSaved rp_afresh_drop(RpJoin *join);
/* Adapt the RpJoinStatement * of a dump to the objects that have stayed. */
List *rp_afresh_statements(List *statements);
/* Complete the sponsor's pre-data section, in the same write. */
void rp_afresh_restore(RpJoin *join, const RpSaved *saved);

#endif /* RP_JOIN_REWIND_AFRESH_H */
