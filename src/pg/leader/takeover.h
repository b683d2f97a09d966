/*
 * takeover.h
 *	  Prepares the tables of an elected node.
 */
#ifndef RP_LEADER_TAKEOVER_H
#define RP_LEADER_TAKEOVER_H

#include "postgres.h"

/* Return what the tables of this node lack for a leader, and the remedy; or NULL. In a transaction.
 */
const char *rp_takeover_obstacle(void);

#endif /* RP_LEADER_TAKEOVER_H */
