/*
 * hidden_delete.h
 *	  Deletes a row so that logical decoding does not see it.
 */
#ifndef RP_SERVER_HIDDEN_DELETE_H
#define RP_SERVER_HIDDEN_DELETE_H

#include "postgres.h"

#include "storage/itemptr.h"
#include "utils/relcache.h"

/*
 * The current subtransaction must have inserted the row, in an earlier command. Returns false, and
 * does nothing, if the table is no heap.
 */
bool rp_hidden_delete(Relation rel, ItemPointer tid);

#endif /* RP_SERVER_HIDDEN_DELETE_H */
