/*
 * siblings.h
 *	  The view siblings: the standing versions of keys with the handler vector_clock.
 */
#ifndef RP_CONFLICT_SIBLINGS_H
#define RP_CONFLICT_SIBLINGS_H

#include "postgres.h"

#include "conflict/tracked_image.h"

/* Load which keys have siblings. Call once, in a transaction, before the own log is followed. */
void rp_siblings_load(void);
/* Forget the siblings of tables that no longer keep any. Call between transactions. */
void rp_siblings_sweep(void);

/*
 * Store the standing versions of the key for the view siblings, if its handler is vector_clock and
 * there are several. Delete all other stored versions of the key.
 */
void rp_siblings_show(RpTrackedKey *t);
/* Delete the siblings of a whole table. */
void rp_siblings_forget_table(Oid relid);

#endif /* RP_CONFLICT_SIBLINGS_H */
