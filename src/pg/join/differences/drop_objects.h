/*
 * drop_objects.h
 *	  Drops the objects of a node that rewinds, if they differ from the sponsor's.
 */
#ifndef RP_JOIN_DIFFERENCES_DROP_OBJECTS_H
#define RP_JOIN_DIFFERENCES_DROP_OBJECTS_H

#include "postgres.h"

#include "catalog/dependency.h"

#include "join/differences/same_schema.h"
#include "join/rewind/commands.h"

typedef struct RpDropping
{
	RpJoin *join;
	const RpJoinRows *facts; /* of the sponsor's schema */
	ObjectAddresses *local;  /* the objects that belong to this node only, and must stay */
	const char *local_text;  /* the same, as JSON */
} RpDropping;

/* Ask the sponsor for its schema, and find the local objects. All three functions need a write. */
RpDropping *rp_dropping_begin(RpJoin *join);
/* Return the RpDifferingObject * of all objects but the local ones. */
List *rp_dropping_differences(const RpDropping *dropping);
/*
 * Drop objects until the rest is a part of the sponsor's schema. pre_data has its RpJoinStatement
 * *. ERROR if that takes something away which the sponsor cannot supply.
 */
void rp_dropping_run(const RpDropping *dropping, const RpRewindCommands *commands,
					 const List *pre_data);

#endif /* RP_JOIN_DIFFERENCES_DROP_OBJECTS_H */
