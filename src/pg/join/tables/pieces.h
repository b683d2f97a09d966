/*
 * pieces.h
 *	  Copies the pieces of tables, in the join worker and in additional processes, the copiers.
 */
#ifndef RP_JOIN_TABLES_PIECES_H
#define RP_JOIN_TABLES_PIECES_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Copy all pieces of tables that are not copied yet. A piece is a range of blocks of a table. The
 * join worker starts copiers to share the work, and waits for them.
 */
void rp_join_pieces_copy(RpJoin *join);

#endif /* RP_JOIN_TABLES_PIECES_H */
