/*
 * writer.h
 *	  The role as which our functions write to a table for their caller.
 */
#ifndef RP_SQL_WRITER_H
#define RP_SQL_WRITER_H

#include "postgres.h"

#include "utils/relcache.h"

#include "rights/owner.h"

/*
 * Become the owner of a table, if the caller has the owner's rights. *before must be zero. Pass it
 * to rp_owner_end() in either case.
 */
void rp_writer_become(Relation rel, RpOwner *before);

#endif /* RP_SQL_WRITER_H */
