/*
 * since.h
 *	  Copies only the rows that have changed since the base, instead of comparing the tables.
 */
#ifndef RP_JOIN_DIFFERENCES_SINCE_H
#define RP_JOIN_DIFFERENCES_SINCE_H

#include "postgres.h"

#include "join/plan/base.h"
#include "join/plan/plan.h"
#include "rows/relation.h"

/* What has happened to one table since the base (base.h). */
typedef struct RpSince
{
	RpJoin *join;
	const RpBase *base;
	const RpJoinTable *table;
	Oid relid;
	bool is_clear;     /* only keys that either side has changed can differ */
	bool is_changed;   /* by the group; this and the next two fields need is_clear */
	int64 growth;      /* the group's inserts minus its deletes */
	int64 nchanges;    /* of the group, in all tables */
	bool is_tracked;   /* it has a conflict handler or a merge */
	RpWritten written; /* by this database */
} RpSince;

/* Ask the sponsor which tables have changed since join->state. Returns NULL if that is not known.
 */
RpJoinRows *rp_since_ask(RpJoin *join);

/* Describe one table. changed: the result of rp_since_ask(). In a write. */
RpSince rp_since_of(RpJoin *join, const RpBase *base, const RpJoinRows *changed,
					const RpJoinTable *table);

/*
 * Make a local table equal to the sponsor's table, by replacing only the rows that have changed.
 * Returns false if the table must be compared instead. Adds to *rows a lower bound on the number of
 * rows that were copied or deleted. In a write.
 */
bool rp_since_copy(const RpSince *since, uint64 *rows);

/* Open the table for writing. ERROR if it is gone. */
RpOpenRelation *rp_since_open(const RpSince *since);

/*
 * Ask the sponsor for keys that the group has changed after a vector, and visit each in open->old.
 * Returns false, without a visit, if the sponsor does not know them. Needs since->is_clear.
 */
bool rp_since_keys_visit(const RpSince *since, P2pCopyWhat what, const P2pVector *after,
						 RpOpenRelation *open, void (*visit)(TupleTableSlot *key, void *arg),
						 void *arg);
/* Copy rows that the group has written since the base, and return their number. */
int64 rp_since_rows_copy(const RpSince *since, P2pCopyWhat what, Relation rel);

#endif /* RP_JOIN_DIFFERENCES_SINCE_H */
