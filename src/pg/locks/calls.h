/*
 * calls.h
 *	  The functions that the planner calls in place of those of the server for advisory locks.
 */
#ifndef RP_LOCKS_CALLS_H
#define RP_LOCKS_CALLS_H

#include "postgres.h"

#include "catalog/objectaccess.h"

/* Object access hook: refuse a call that the planner has not seen, if it would stay on this node.
 */
void rp_advisory_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
						void *arg);

#endif /* RP_LOCKS_CALLS_H */
