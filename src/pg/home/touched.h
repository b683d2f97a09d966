/*
 * touched.h
 *	  Finds out which tables a statement reads, locks and writes to, and where their homes are.
 */
#ifndef RP_HOME_TOUCHED_H
#define RP_HOME_TOUCHED_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "home/homes.h"

/* What a statement does to tables. Each field is an example, or InvalidOid. */
typedef struct RpTouched
{
	RpHome		homed;			/* written or locked, with its home on another node */
	RpHome		homed_else;		/* the same with another home, which can be this node */
	RpHome		placed;			/* written or locked, with copies; one that another node writes to, if there is one */
	RpHome		read;			/* read, with its home on another node */
	Oid			divided;		/* written, and its partitions have different homes */
	Oid			written;		/* written, and replicated */
	Oid			locked;			/* some of its rows are locked */
	Oid			arrives;		/* written, and this node has the rows, so the changes come back */
	Oid			settings;		/* written, and tells other nodes something: a schema change, for example */
	Oid			replicated;		/* read or written */
	Oid			private;		/* read or written, and its rows are only here */
	RpHome		absent;			/* read, and this node has no copy */
	bool		absent_else;	/* there are others, on another node */
	Oid			present;		/* read, replicated, and this node has the rows */
	Oid			catalog;		/* read: its rows are different on other nodes */
	Oid			lost;			/* no node that has a copy can be reached */
	bool		inherits;		/* a table has partitions or children, and parameters can tell which of them matter */
} RpTouched;

/*
 * Find out what a statement does. An INSERT names only the partitioned table, an UPDATE or DELETE all partitions whose
 * rows it can change.
 */
void		rp_plan_touches(const PlannedStmt *plan, RpTouched *touched);
/*
 * Look again with the values of the parameters. A generic plan has all partitions, and finds out only when it runs which of
 * them it needs.
 */
void		rp_parameters_touch(const QueryDesc *query, RpTouched *touched);
/* If partitions have different homes, find out into which of them an INSERT writes. ERROR if that is not known. */
void		rp_partitions_touch(const QueryDesc *query, RpTouched *touched);
/* Find out what a TRUNCATE empties. Returns false if a table does not exist. */
bool		rp_truncate_touches(const TruncateStmt *truncate, RpTouched *touched);
/* Add a table that a statement reads, locks or writes to. */
void		rp_touched_add(RpTouched *touched, const RpHome *found, bool locks, bool writes);

#endif							/* RP_HOME_TOUCHED_H */
