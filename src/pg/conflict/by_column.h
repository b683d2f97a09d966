/*
 * by_column.h
 *	  The conflict handler by_column.
 */
#ifndef RP_CONFLICT_BY_COLUMN_H
#define RP_CONFLICT_BY_COLUMN_H

#include "postgres.h"

#include "conflict/tracked_image.h"

/*
 * Take each column of t->row from the sibling that by_column chooses. t->row must be a copy of the
 * winner's row, after rp_merge_columns(). If the table would not accept the result, take them from
 * the winner, and set t->message to the reason.
 */
void rp_by_column_merge(RpTrackedKey *t);

#endif /* RP_CONFLICT_BY_COLUMN_H */
