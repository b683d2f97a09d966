/*
 * places.h
 *	  Decides which nodes get replicas of placed tables, and what this node has to do.
 */
#ifndef RP_PLACEMENT_PLACES_H
#define RP_PLACEMENT_PLACES_H

#include "postgres.h"

#include "membership/node_view.h"
#include "rows/placement_label.h"

typedef struct RpPlacedTable
{
	Oid relation;
	char *version;  /* changes whenever the list does */
	bool is_listed; /* false: the table belongs on all nodes, but this node lacks its rows */
	RpPlacement placement;
	bool replans;      /* this node has to write another list, which is in `placement` */
	P2pPlaceStep step; /* what this node has to do then */
	/* this node is not on the list, but publishes, subscribes to or excludes the table */
	bool is_retained;
	bool has_garbage; /* this node has no complete replica, but leftover rows */
	/* this node has no replica, and must fetch statistics from a holder: placement/statistics.c */
	bool lacks_statistics;
	bool is_only; /* has_garbage, and no other node has a replica: only these rows are left */
} RpPlacedTable;

/*
 * Choose the nodes that get or keep a replica (core/p2p_place.c), and change the list accordingly.
 * everybody_has: all nodes have a replica until now. Returns whether the list has changed.
 */
bool rp_places_plan(const RpNodeView *view, RpPlacement *placement, bool everybody_has);
/*
 * Return whether all nodes have a replica, as is wanted, so that the table needs no list any more.
 */
bool rp_places_are_all(const RpNodeView *view, const RpPlacement *placement);
/* Return whether a node on a list is still a member. */
bool rp_places_is_member(const RpNodeView *view, const char *node_name);
/* Return the number of nodes that can have a replica now. */
uint32 rp_places_usable(const RpNodeView *view, const RpPlacement *placement);
/*
 * Return how many members have a replica according to a list, whether or not they are running.
 * except: the name of a member that is not counted, or NULL.
 */
uint32 rp_places_holders(const RpNodeView *view, const RpPlacement *placement, const char *except);
/*
 * Return all tables with a list, or without rows here, as RpPlacedTable. With `due`, return only
 * those for which this node has to do something; only then are has_garbage and is_only set. Waits
 * for no lock on these tables.
 */
List *rp_placed_tables(const RpNodeView *view, bool due);

#endif /* RP_PLACEMENT_PLACES_H */
