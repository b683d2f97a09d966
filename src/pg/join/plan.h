/*
 * plan.h
 *	  The plan of a join: the tables and pieces to copy, and which of them are already copied.
 *
 * "In a write" means between rp_join_write_begin() and rp_join_write_commit() (write.h).
 */
#ifndef RP_JOIN_PLAN_H
#define RP_JOIN_PLAN_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/*
 * What a donor reports of a table that can be copied from any member. The table must have the same
 * shape at the sponsor and at the donor.
 */
typedef struct RpJoinFacts
{
	const char *schema;
	const char *name;
	const char *shape; /* description of its columns, key and owner */
	Oid oid;
	Oid file; /* filenode */
	int64 blocks;
	int64 bytes;
} RpJoinFacts;

/* A table of the sponsor. It is copied in pieces unless it is excluded. */
typedef struct RpJoinTable
{
	const char *schema;
	const char *name;
	/* at the donor: */
	Oid donor_oid;
	Oid donor_file; /* filenode; block numbers are valid as long as it is unchanged */
	int64 blocks;
	int64 bytes;         /* with TOAST */
	const char *key;     /* quoted columns of a unique key that is never NULL; or NULL */
	bool excluded;       /* excluded from replication on both nodes; no rows are copied */
	bool aside;          /* set aside: the sponsor does not have all rows, so none are copied */
	bool placed;         /* only some nodes have a replica of the table */
	const RpJoin *other; /* the donor, if that is not the sponsor; otherwise NULL */
} RpJoinTable;

/* A part of a table. */
typedef struct RpJoinPiece
{
	int32 number;
	Oid relation;
	int64 first_block;
	int64 end_block; /* exclusive; -1 = to the end of the table */
	int64 bytes;
} RpJoinPiece;

/* A table that has pieces from earlier snapshots of the sponsor: renew.c. */
typedef struct RpJoinStale
{
	Oid relation;
	uint64 since_xmin; /* least xmin of these snapshots */
	const char *key;   /* as in RpJoinTable */
} RpJoinStale;

/* A table that is copied from another donor: patch.c. */
typedef struct RpJoinForeign
{
	Oid relation;
	const char *key;    /* as in RpJoinTable */
	const char *vector; /* of the donor's first snapshot, as in RpJoin.vector_text */
	bool complete;      /* all pieces are copied */
	P2pId donor;
	Oid donor_oid;
	Oid donor_file;
} RpJoinForeign;

/* Read the list of the sponsor's tables (RpJoinTable), and lock them there. */
List *rp_join_tables(RpJoin *join);
/*
 * Return whether there is a plan for the schema with this hash, and its tables are as the join has
 * created them. In a write.
 */
bool rp_join_plan_fits(const uint8 hash[P2P_HASH_SIZE]);
/* Return whether there is any plan. In a write. */
bool rp_join_plan_is_there(void);
/* Create the plan. The same write must have created the schema. */
void rp_join_plan_make(RpJoin *join, const uint8 hash[P2P_HASH_SIZE], List *tables);
/* Continue the plan with a new snapshot: mark pieces that must be copied again. In a write. */
void rp_join_plan_renew(RpJoin *join, List *tables);
/* Delete the plan, because the copy is complete. In a write. */
void rp_join_plan_forget(void);
/*
 * rp_join_step_is_done() returns whether a statement of the post-data section was executed, and
 * rp_join_step_done() records that it was. In a write.
 */
bool rp_join_step_is_done(const char *statement);
void rp_join_step_done(const char *statement);
/* Return whether the list contains every statement that was recorded as executed. In a write. */
bool rp_join_steps_fit(const List *statements);
/* Lock a free piece of the donor's tables. Returns false if there is none. In a write. */
bool rp_join_piece_take(RpJoin *join, RpJoinPiece *piece);
/* Record that a piece is copied. In the write that has locked it. */
void rp_join_piece_done(RpJoin *join, const RpJoinPiece *piece, int64 rows);
/* Return the number of pieces that are not copied yet. In a write. */
int64 rp_join_pieces_left(void);
/* Update the counters of stat_join from the plan. In a write. */
void rp_join_progress_load(RpNode *node);
/* Return the tables with pieces from another snapshot (RpJoinStale). In a write. */
List *rp_join_stale(RpJoin *join);
/* Record that a table now matches the sponsor's current snapshot. In a write. */
void rp_join_renewed(RpJoin *join, Oid relation);
/* Return the tables that are copied from other donors (RpJoinForeign). In a write. */
List *rp_join_foreign(void);
/*
 * Assign a table of another donor to the sponsor. If taken is true, the table already matches the
 * sponsor's snapshot. Otherwise it is truncated, and must be copied again. In a write.
 */
void rp_join_table_to_sponsor(RpJoin *join, Oid relation, bool taken);

#endif /* RP_JOIN_PLAN_H */
