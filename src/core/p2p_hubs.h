/*
 * p2p_hubs.h
 *	  The keyword "hubs" of a dsn, which makes its node a spoke.
 *
 *	  host=localhost dbname=app user=replp2p_peer hubs=berlin,lisbon
 *
 * libpq does not know this keyword. The rest is the connection string by which the spoke reaches
 * its own server.
 */
#ifndef P2P_HUBS_H
#define P2P_HUBS_H

#include "p2p_message.h"

/* A dsn, taken apart. */
typedef struct P2pSplitDsn
{
	bool is_spoke;
	char hubs[P2P_DSN_SIZE];     /* names with commas between them; empty unless is_spoke */
	char conninfo[P2P_DSN_SIZE]; /* for libpq */
} P2pSplitDsn;

/*
 * Take a dsn apart. Values are quoted as for libpq, and the last of equal keywords counts. Returns
 * false if the dsn is too long; *split is then empty. libpq finds all other faults.
 */
bool p2p_dsn_split(const char *dsn, P2pSplitDsn *split);

#endif /* P2P_HUBS_H */
