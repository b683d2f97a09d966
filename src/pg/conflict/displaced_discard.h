/*
 * displaced_discard.h
 *	  Lets a client delete displaced rows.
 */
#ifndef RP_CONFLICT_DISPLACED_DISCARD_H
#define RP_CONFLICT_DISPLACED_DISCARD_H

#include "postgres.h"

#include "executor/execdesc.h"
#include "executor/tuptable.h"

/*
 * Return the images (bytea *) of a table's displaced rows, without those that have a stand-in.
 * `keys` is a jsonb[] with their keys, or 0 for all. This checks no privilege.
 */
List *rp_displaced_images(Oid table, Datum keys);
/* Decode such an image into a virtual slot. Generated columns are NULL. */
void rp_displaced_image_decode(Relation rel, bytea *image, TupleTableSlot *row);
/*
 * Delete these displaced rows on all nodes, if the transaction commits, and return their number.
 * ERROR unless the user could run a DELETE on the table now.
 */
int64 rp_discard_images(Oid table, const List *images);
/* Call when a DELETE has finished. If it has no condition, this discards the displaced rows. */
void rp_discard_after_delete(QueryDesc *query);

#endif /* RP_CONFLICT_DISPLACED_DISCARD_H */
