/*
 * writing.h
 *	  Begins and aborts a local transaction in which a worker writes the rows of users' tables.
 */
#ifndef RP_CONFLICT_WRITING_H
#define RP_CONFLICT_WRITING_H

#include "postgres.h"

/* Begin such a transaction, with an active snapshot. */
void rp_writing_begin(void);
/* Abort it, also from inside of a subtransaction, and forget all that was noted for its commit. */
void rp_writing_abort(void);

#endif /* RP_CONFLICT_WRITING_H */
