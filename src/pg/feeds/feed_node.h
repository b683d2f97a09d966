/*
 * feed_node.h
 *	  Which member writes what the group receives, and runs the rounds with the partners that it
 *	  connects to.
 */
#ifndef RP_FEEDS_FEED_NODE_H
#define RP_FEEDS_FEED_NODE_H

#include "postgres.h"

#include "feeds/definitions.h"
#include "node/shmem.h"

/* Return the name of the feed node, or NULL while a leader is being elected. */
const char *rp_feed_node_name(RpNode *node, const RpFeedDefinitions *definitions);
/* Return why this node must not run rounds now, as for errmsg(); NULL if it may. */
const char *rp_feed_node_obstacle(RpNode *node, const RpFeedDefinitions *definitions);
/* ERROR (RP_FEED_ELSEWHERE) if there is such a reason. */
void rp_feed_node_required(RpNode *node, const RpFeedDefinitions *definitions);

/* Change a copy of the definitions so that the node `name` becomes the feed node. */
void rp_feed_node_choose(RpNode *node, RpFeedDefinitions *definitions, const char *name);
/* If this node has been the feed node, tell its successor. Only the feed worker calls this. */
void rp_feed_node_hand_over(RpNode *node, const RpFeedDefinitions *definitions);

#endif /* RP_FEEDS_FEED_NODE_H */
