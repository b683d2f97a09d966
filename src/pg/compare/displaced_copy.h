/*
 * displaced_copy.h
 *	  Copies displaced rows from another member during a repair. Apply must be restarted after the
 *	  commit.
 */
#ifndef RP_COMPARE_DISPLACED_COPY_H
#define RP_COMPARE_DISPLACED_COPY_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Store a displaced row of this table, as the other member has sent it. No local transaction up to
 * known_seq supersedes the row.
 */
void rp_displaced_copy(Oid relid, const char *row, uint64 known_seq);
/* Store the versions of rows that displace other rows. rows is a list of JSON texts. */
void rp_displacing_copy(Oid relid, const List *rows);

#endif /* RP_COMPARE_DISPLACED_COPY_H */
