/*
 * placement_label.h
 *	  Which nodes have a replica of a placed table, which is a table that is not on all nodes.
 *
 * The list is in the security label of the table. core/p2p_place.c says how it changes.
 */
#ifndef RP_ROWS_PLACEMENT_LABEL_H
#define RP_ROWS_PLACEMENT_LABEL_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/timestamp.h"

#include "p2p_label.h"

#define RP_LABEL_PROVIDER "replp2p"
#define RP_PLACEMENT_LABEL P2P_LABEL_PREFIX

typedef struct RpPlace
{
	char node[NAMEDATALEN];
	P2pPlaceMark mark;
	bool drained;      /* the node must not have a replica: drain_node() */
	TimestampTz since; /* when the mark was set, in whole seconds */
	uint64 rank;       /* set by rp_places_plan() */
} RpPlace;

typedef struct RpPlacement
{
	uint32 wanted; /* number of replicas; 0 = on all nodes */
	uint32 key;    /* for p2p_place_rank() */
	List *nodes;   /* RpPlace. The first running node with a replica maintains the list */
	List *allowed; /* names of the only nodes that may have a replica; NIL: any */
} RpPlacement;

/* Read a label. Returns false if it is not a valid list of replicas. */
bool rp_placement_read(const char *text, RpPlacement *placement);
/* Read the list of a table. Returns false, and an empty list, if it has none. */
bool rp_placement_of(Oid relation, RpPlacement *placement);
/* Return the OIDs of all tables that have a list. */
List *rp_tables_listed(void);
/* Return whether a table has a list, or had one and is still a shell here. */
bool rp_table_is_placed(Oid relation);
/* Return whether the user allows a node to have a replica. */
bool rp_placement_allows(const RpPlacement *placement, const char *node_name);
/* Return the label for a list. */
char *rp_placement_label(const RpPlacement *placement);
/* Return the entry of a node, or NULL. */
RpPlace *rp_placement_find(const RpPlacement *placement, const char *node_name);
/* Return the entry of a node. If there is none, append one. */
RpPlace *rp_placement_entry(RpPlacement *placement, const char *node_name);
/* Return what the list says about a node. */
P2pPlaceMark rp_placement_mark(const RpPlacement *placement, const char *node_name);

#endif /* RP_ROWS_PLACEMENT_LABEL_H */
