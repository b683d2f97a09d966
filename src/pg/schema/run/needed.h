/*
 * needed.h
 *	  Finds out whether a command needs an index that is not built yet.
 */
#ifndef RP_SCHEMA_RUN_NEEDED_H
#define RP_SCHEMA_RUN_NEEDED_H

#include "postgres.h"

#include "schema/entry.h"

/*
 * Return the indexes that a schema worker has still to build, in the caller's memory. Call this
 * before a command, and pass the result to one of the next two functions afterwards.
 */
List *rp_unbuilt_indexes(void);

/* The command has succeeded. ERROR if it has made use of one of the indexes. */
void rp_needed_check(const List *unbuilt);

/*
 * A command of another node has failed. Note the indexes that it may need for the next attempt of
 * its transaction. Call this in PG_CATCH(), while the command still has its locks.
 */
void rp_needed_note(const RpSchemaEntry *entry, const List *unbuilt);

/* Return whether the transaction of this CREATE INDEX has needed the index in an earlier attempt.
 */
bool rp_needed_at_once(const RpSchemaEntry *entry);

/* ERROR if the transaction of a command has needed an older index, and that is still not built. */
void rp_needed_built_required(const RpSchemaEntry *entry);

/* Return whether the last attempt has failed for lack of an index. Call this once after each. */
bool rp_needed_take_failure(void);

#endif /* RP_SCHEMA_RUN_NEEDED_H */
