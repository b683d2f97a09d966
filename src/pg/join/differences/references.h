/*
 * references.h
 *	  Checks the foreign keys of single rows that were written without triggers.
 */
#ifndef RP_JOIN_DIFFERENCES_REFERENCES_H
#define RP_JOIN_DIFFERENCES_REFERENCES_H

#include "postgres.h"

#include "storage/itemptr.h"
#include "utils/relcache.h"

/* Return whether a table has a foreign key, or is referenced by one. */
bool rp_has_references(Relation rel);
/*
 * ERROR if a new row references a missing one, or if a row references a value that only an old row
 * had. The current transaction must have written, or replaced, the version at tid.
 */
void rp_references_check(Oid relid, ItemPointer tid, bool is_old);

#endif /* RP_JOIN_DIFFERENCES_REFERENCES_H */
