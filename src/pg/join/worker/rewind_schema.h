/*
 * rewind_schema.h
 *	  Gives a node that rewinds the sponsor's schema, and keeps the rows of its tables.
 */
#ifndef RP_JOIN_WORKER_REWIND_SCHEMA_H
#define RP_JOIN_WORKER_REWIND_SCHEMA_H

#include "postgres.h"

#include "join/rewind/commands.h"

typedef struct RpRewindSchema
{
	RpJoin *join;
	const RpRewindCommands *commands;
	const RpJoinRows *rights; /* the answer to P2P_COPY_RIGHTS */
	List *tables;             /* result: the RpJoinTable * whose rows can still differ */
	bool has_replaced;        /* result: objects were created from the sponsor's dump */
} RpRewindSchema;

/*
 * Change the schema, and leave the one write of the rewind open. Returns false, outside of a
 * transaction, if the whole database must be copied instead.
 */
bool rp_rewind_schema_match(RpRewindSchema *schema);

#endif /* RP_JOIN_WORKER_REWIND_SCHEMA_H */
