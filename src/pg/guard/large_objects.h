/*
 * large_objects.h
 *	  Refuses to write large objects on a node.
 */
#ifndef RP_GUARD_LARGE_OBJECTS_H
#define RP_GUARD_LARGE_OBJECTS_H

/* What a user can do in place of large objects. */
#define RP_LARGE_OBJECTS_HINT "Store the data in a column of type bytea. lo_get() reads an existing large object."

/* Install the hook. */
void		rp_large_objects_install(void);

#endif							/* RP_GUARD_LARGE_OBJECTS_H */
