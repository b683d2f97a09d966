/*
 * saved_replicas.h
 *	  Keeps the rows of placed tables while their schema is dropped and created again.
 */
#ifndef RP_JOIN_REWIND_SAVED_REPLICAS_H
#define RP_JOIN_REWIND_SAVED_REPLICAS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Save the rows of all placed tables, until the end of the transaction. */
List *rp_replicas_save(void);
/*
 * Store them in the new tables of the same names, which have no indexes yet. ERROR if the rows of a
 * table with one replica do not fit.
 */
void rp_replicas_restore(const List *replicas);

#endif /* RP_JOIN_REWIND_SAVED_REPLICAS_H */
