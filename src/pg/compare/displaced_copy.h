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
 * Insert a displaced row (conflict/displaced.h) of table relid into replp2p.displaced_rows. `row`
 * is the JSON text that the other member has sent. Local transactions up to known_seq do not
 * supersede the row.
 */
void rp_displaced_copy(Oid relid, const char *row, uint64 known_seq);
/*
 * Insert the versions of rows that displace other rows of table relid into replp2p.displacing_rows.
 * `rows` is a list of JSON texts from the other member.
 */
void rp_displacing_copy(Oid relid, const List *rows);

#endif /* RP_COMPARE_DISPLACED_COPY_H */
