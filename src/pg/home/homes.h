/*
 * homes.h
 *	  Which tables have a home, and where; and which ones have copies on some nodes only.
 *
 * The home of a table is the node to which all other nodes send what their clients write to it. It is kept as a
 * security label of the table, 'home=NAME' of provider replp2p. So the server stores it with the table, dumps it,
 * and drops it. Like other schema changes, it reaches all nodes. The list of copies is such a label, too (placement.h).
 */
#ifndef RP_HOME_HOMES_H
#define RP_HOME_HOMES_H

#include "postgres.h"

#include "node/shmem.h"

#define RP_LABEL_PROVIDER "replp2p"
#define RP_HOME_LABEL "home="

typedef enum RpReach
{
	RP_REACH_NOTHING = 0,		/* a catalog, or a table of the extension that belongs to one node */
	RP_REACH_NODE,				/* a table whose rows are on this node only: temporary or excluded, for example */
	RP_REACH_GROUP,				/* a replicated table */
	RP_REACH_SETTINGS			/* a table of the extension that tells other nodes something */
} RpReach;

typedef struct RpHome
{
	Oid			relation;
	RpReach		reach;
	bool		differs;		/* a partitioned table whose partitions have different homes */
	char		node[NAMEDATALEN];	/* '' = it has no home */
	bool		placed;			/* only some nodes have its rows */
	char	   *placement;		/* then: the label with the list of these nodes; NULL: all others have them */
	bool		here;			/* this node has all rows */
} RpHome;

/* Register the label provider. Without it, the server would refuse to restore a dump that has homes. */
void		rp_homes_install(void);
/* Return whether tables of this database may have homes. Takes no lock, and runs with each statement. */
bool		rp_homes_exist(void);
/*
 * Return what is known about a relation. A partition without a home of its own has that of the table to which it
 * belongs. Valid until the next call.
 */
const RpHome *rp_home_find(Oid relation);
/* Return the oids of all tables that have a home, or a list of copies. */
List	   *rp_homes_list(void);
/* Remove all labels from this database, which is no node any more: a dump could be restored only with this library. */
void		rp_homes_forget(void);
/* The same for lists of copies, because a new group begins with the rows that are here. */
void		rp_placements_forget(void);
/* Set the label of a table, or remove it (NULL), on all nodes. The caller has checked everything. */
void		rp_home_set(Oid relation, const char *label);

#endif							/* RP_HOME_HOMES_H */
