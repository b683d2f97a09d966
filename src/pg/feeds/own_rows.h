/*
 * own_rows.h
 *	  Keeps a new feed from replacing the receiver's own rows by mistake.
 */
#ifndef RP_FEEDS_OWN_ROWS_H
#define RP_FEEDS_OWN_ROWS_H

#include "postgres.h"

#include "feeds/definitions.h"
#include "node/shmem.h"

/*
 * ERROR if the filter of a received table covers rows that the partner has not sent. `replaced` is
 * the definition that `feed` replaces, or NULL. Clients cannot write the table afterwards.
 */
void rp_own_rows_check(RpNode *node, const RpFeed *feed, const RpFeed *replaced);

#endif /* RP_FEEDS_OWN_ROWS_H */
