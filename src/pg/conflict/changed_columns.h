/*
 * changed_columns.h
 *	  Which columns a version has changed, for the handler by_column.
 */
#ifndef RP_CONFLICT_CHANGED_COLUMNS_H
#define RP_CONFLICT_CHANGED_COLUMNS_H

#include "postgres.h"

#include "p2p_columns.h"

#include "conflict/handlers.h"
#include "rows/relation_map.h"

/*
 * Return the local columns that an operation has changed, numbered from 0, in CurrentMemoryContext.
 * old_values is its old row as it was sent, or NULL. The result is empty for a delete, and if no
 * known handler of the table is by_column.
 */
P2pColumnBits rp_columns_changed(const RpTableHandlers *handlers, const RpRelationMap *map,
								 P2pOp op, const P2pValue *old_values);

#endif /* RP_CONFLICT_CHANGED_COLUMNS_H */
