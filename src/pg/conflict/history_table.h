/*
 * history_table.h
 *	  Inserts rows into replp2p.conflict_history.
 */
#ifndef RP_CONFLICT_HISTORY_TABLE_H
#define RP_CONFLICT_HISTORY_TABLE_H

#include "postgres.h"

#include "query/catalog.h"

/* The columns of that table, in their order. */
typedef enum RpHistoryColumn
{
	RP_HISTORY_ID,
	RP_HISTORY_DETECTED_AT,
	RP_HISTORY_RELATION,
	RP_HISTORY_TYPE,
	RP_HISTORY_RESOLUTION,
	RP_HISTORY_MESSAGE,
	RP_HISTORY_KEY,
	RP_HISTORY_KEY_IMAGE,
	RP_HISTORY_LOCAL_ROW,
	RP_HISTORY_LOCAL_IMAGE,
	RP_HISTORY_LOCAL_SIDE,
	RP_HISTORY_REMOTE_ROW,
	RP_HISTORY_REMOTE_IMAGE,
	RP_HISTORY_REMOTE_SIDE,
	RP_HISTORY_APPLIED_ROW,
	RP_HISTORY_LOSER,
	RP_HISTORY_LOCAL_SLOT,
	RP_HISTORY_LOCAL_SEQ,
	RP_HISTORY_LOCAL_STAMP,
	RP_HISTORY_REMOTE_SLOT,
	RP_HISTORY_REMOTE_SEQ,
	RP_HISTORY_REMOTE_STAMP,
	RP_HISTORY_RELATIONSHIP,
	RP_HISTORY_UNIT,
	RP_HISTORY_UNSENT,
	RP_HISTORY_PACKED_ROWS,
	RP_HISTORY_IS_SERIAL,
	RP_HISTORY_COLUMNS
} RpHistoryColumn;

/* Return whether the table has the last two columns. They come with ALTER EXTENSION UPDATE. */
bool rp_history_packs_rows(void);
/* Insert a row, by RpHistoryColumn. A value without a type is NULL. This sets the first two. */
void rp_history_insert(RpArg *values);

#endif /* RP_CONFLICT_HISTORY_TABLE_H */
