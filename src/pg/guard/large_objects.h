/*
 * large_objects.h
 *	  Refuses to write large objects on a node.
 */
#ifndef RP_GUARD_LARGE_OBJECTS_H
#define RP_GUARD_LARGE_OBJECTS_H

#include "postgres.h"

#include "catalog/objectaccess.h"

/* The hint for messages that say that large objects are not replicated. */
#define RP_LARGE_OBJECTS_HINT \
	"Store the data in a column of type bytea. lo_get() reads an existing large object."

/*
 * Raise an ERROR if a large object is being written in a database that is a node. Called from the
 * object access hook.
 */
void rp_large_objects_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
							 void *arg);

#endif /* RP_GUARD_LARGE_OBJECTS_H */
