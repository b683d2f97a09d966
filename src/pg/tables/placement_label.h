/*
 * placement_label.h
 *	  Which nodes have a replica of a placed table, which is a table that is not on all nodes.
 *
 * The list is in the security label of the table. core/p2p_place.c says how it changes.
 */
#ifndef RP_TABLES_PLACEMENT_LABEL_H
#define RP_TABLES_PLACEMENT_LABEL_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/timestamp.h"

#include "p2p_label.h"

/* The provider and the prefix of the security label that lists the replicas of a placed table. */
#define RP_LABEL_PROVIDER "replp2p"
#define RP_PLACEMENT_LABEL P2P_LABEL_PREFIX

/* The entry of one node in the list of a placed table's replicas. */
typedef struct RpPlace
{
	char node[NAMEDATALEN];
	P2pReplicaState replica_state;
	bool drained;      /* drain_node() has asked that the node have no replica */
	TimestampTz since; /* when replica_state was set, rounded to whole seconds */
	uint64 rank;       /* the node's p2p_place_rank() for the table; set by rp_places_plan() */
} RpPlace;

/* The list of a placed table's replicas, as read from the table's security label. */
typedef struct RpPlacement
{
	uint32 wanted; /* wanted number of replicas; 0 means one on every node */
	uint32 key;    /* the table's argument to p2p_place_rank(), which ranks the nodes */
	/* RpPlace * for each node; the first running node with a replica maintains the list */
	List *nodes;
	List *allowed; /* names of the nodes that may have a replica; NIL allows all nodes */
} RpPlacement;

/*
 * Parse the text of a table's security label into *placement. Return false if the text is not a
 * valid list of replicas.
 */
bool rp_placement_read(const char *text, RpPlacement *placement);
/*
 * Read the list of a table's replicas from its security label into *placement. If the table has no
 * valid label, return false and set *placement to an empty list.
 */
bool rp_placement_of(Oid relation, RpPlacement *placement);
/* Return the OIDs of all tables that have a security label with a list of replicas. */
List *rp_tables_listed(void);
/* Return the OIDs of all objects that have a label of one of our providers. */
List *rp_labeled_objects(const char *provider);
/*
 * Return whether a table is placed. It is if it has a list of replicas, or if it had one and this
 * node still has no replica.
 */
bool rp_table_is_placed(Oid relation);
/* Return whether placement->allowed permits the named node to have a replica. */
bool rp_placement_allows(const RpPlacement *placement, const char *node_name);
/* Format placement as the text of a security label, palloc'd. */
char *rp_placement_label(const RpPlacement *placement);
/* Return the entry of the named node in placement->nodes, or NULL if there is none. */
RpPlace *rp_placement_find(const RpPlacement *placement, const char *node_name);
/*
 * Return the entry of the named node in placement->nodes. If there is none, append one with the
 * replica state P2P_PLACE_NONE.
 */
RpPlace *rp_placement_entry(RpPlacement *placement, const char *node_name);
/*
 * Return whether the named node holds a replica, must fill one, or has none, according to
 * placement. A node without an entry gets P2P_PLACE_NONE.
 */
P2pReplicaState rp_replica_state(const RpPlacement *placement, const char *node_name);

#endif /* RP_TABLES_PLACEMENT_LABEL_H */
