/*
 * new_tables.h
 *	  Which tables this node has created in its turn, and no other member has written yet.
 *
 * A restore or a script creates hundreds of tables, and alters each of them several times. Closing
 * them would cost a round trip for each command (schema/closure/precaution.c).
 *
 * No other node changes the schema during the turn. So these tables have the OIDs from a certain
 * one on. The first row of another member moves that limit beyond its table. If a script takes
 * several turns in a row, as a dump does, they count as one.
 */
#ifndef RP_NODE_SUBJECTS_NEW_TABLES_H
#define RP_NODE_SUBJECTS_NEW_TABLES_H

#include "postgres.h"

#include "access/transam.h"

#include "node/subjects/closure_state.h"

/* Call this before the first command of a turn. */
static inline void
rp_new_tables_begin(RpNode *node)
{
	pg_atomic_write_u32(&node->closure->first_new_table, GetNewObjectId());
}

/* The answer is about the last turn that has begun here. OIDs wrap around. */
static inline bool
rp_table_is_new_in_turn(RpNode *node, Oid table)
{
	Oid first = pg_atomic_read_u32(&node->closure->first_new_table);

	return OidIsValid(first) && table - first < GetNewObjectId() - first;
}

/* Call this before the first row of another member is written to a table. */
static inline void
rp_new_tables_written(RpNode *node, Oid table)
{
	if (rp_table_is_new_in_turn(node, table))
		pg_atomic_write_u32(&node->closure->first_new_table, table + 1);
}

#endif /* RP_NODE_SUBJECTS_NEW_TABLES_H */
