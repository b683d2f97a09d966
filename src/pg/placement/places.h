/*
 * places.h
 *	  Decides which nodes get replicas of placed tables, and what this node has to do.
 */
#ifndef RP_PLACEMENT_PLACES_H
#define RP_PLACEMENT_PLACES_H

#include "postgres.h"

#include "membership/node_view.h"
#include "tables/placement_label.h"

/* A placed table with its list of replicas, and the work that this node has to do for it. */
typedef struct RpPlacedTable
{
	Oid relation;
	char *version;  /* changes whenever the list of replicas changes */
	bool is_listed; /* false if the table belongs on all nodes, but this node lacks its rows */
	RpPlacement placement; /* the list of replicas */
	bool replans;          /* this node must publish a new list, which is already in `placement` */
	P2pPlaceStep step;     /* what this node must do next about its own replica */
	/*
	 * This node needs a replica although it is not on the list, because it publishes, subscribes to
	 * or excludes the table.
	 */
	bool is_retained;
	bool has_garbage; /* this node has no complete replica, but leftover rows */
	/* this node has no replica, and must fetch statistics from a holder: placement/statistics.c */
	bool lacks_statistics;
	bool is_only; /* has_garbage is set, and no other node has a replica */
} RpPlacedTable;

/*
 * Choose the nodes that get or keep a replica of a table (core/p2p_place.c), and update the list in
 * *placement accordingly. Set everybody_has if the table has been on all nodes until now. Returns
 * whether the list has changed.
 */
bool rp_places_plan(const RpNodeView *view, RpPlacement *placement, bool everybody_has);
/*
 * Return whether a table is meant to be on all nodes, and all of them now have a replica. The table
 * then no longer needs a list of replicas.
 */
bool rp_places_are_all(const RpNodeView *view, const RpPlacement *placement);
/* Return whether node_name, taken from a list of replicas, is still a member of the group. */
bool rp_places_is_member(const RpNodeView *view, const char *node_name);
/*
 * Return the number of nodes that are currently eligible for a replica of the table with this
 * placement. Drained nodes do not count.
 */
uint32 rp_places_usable(const RpNodeView *view, const RpPlacement *placement);
/*
 * Return how many members have a replica according to `placement`, whether or not they are running.
 * The member named `except` is not counted. except may be NULL.
 */
uint32 rp_places_holders(const RpNodeView *view, const RpPlacement *placement, const char *except);
/*
 * Return a list of RpPlacedTable: all tables that have a list of replicas, and all other shells. If
 * `due` is set, return only the tables for which this node has work to do. has_garbage and is_only
 * are set only in that case. Never waits for a lock on these tables.
 */
List *rp_placed_tables(const RpNodeView *view, bool due);

#endif /* RP_PLACEMENT_PLACES_H */
