/*
 * merged_row.h
 *	  Makes a row from the columns of several versions, and tries whether its table accepts it.
 */
#ifndef RP_CONFLICT_MERGED_ROW_H
#define RP_CONFLICT_MERGED_ROW_H

#include "postgres.h"

#include "conflict/tracked_image.h"

/* Return whether two rows have different values in a column. */
bool rp_images_differ(const RpImage *a, const RpImage *b, Form_pg_attribute att);
/* Set a column of row to that of another one. Return whether it had a different value. */
bool rp_image_take(RpImage *row, const RpImage *from, Form_pg_attribute att);

/*
 * Return the message of the error that a client would get for a row, or NULL. An error that
 * concerns only this node, such as a timeout, is raised.
 */
char *rp_merged_row_try(RpOpenRelation *open, const RpImage *row);

#endif /* RP_CONFLICT_MERGED_ROW_H */
