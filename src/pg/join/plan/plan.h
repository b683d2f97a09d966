/*
 * plan.h
 *	  The plan of a join: the tables and pieces to copy, and which of them are already copied.
 */
#ifndef RP_JOIN_PLAN_PLAN_H
#define RP_JOIN_PLAN_PLAN_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/*
 * A donor's description of a table that can be copied from any member. A donor is used for the
 * table only if it reports the same `definition` as the sponsor.
 */
typedef struct RpJoinFacts
{
	const char *schema;
	const char *name;
	const char *definition; /* description of the table's columns, key and owner */
	Oid oid;
	Oid file; /* filenode */
	int64 blocks;
	int64 bytes;
} RpJoinFacts;

/*
 * A table of the sponsor, as the join sees it. Its rows are copied unless it is excluded or set
 * aside.
 */
typedef struct RpJoinTable
{
	const char *schema;
	const char *name;
	/* The next five fields describe the table at the donor. */
	Oid donor_oid;
	Oid donor_file; /* filenode; block numbers are valid as long as it is unchanged */
	int64 blocks;
	int64 bytes;         /* with TOAST */
	const char *key;     /* quoted columns of a unique key that is never NULL; or NULL */
	bool key_is_primary; /* then its index compares values as their columns do */
	bool of_extension;   /* belongs to an extension; see extensions.c */
	bool excluded;       /* excluded from replication on both nodes; no rows are copied */
	bool aside;          /* set aside: the sponsor does not have all rows, so none are copied */
	bool placed;         /* only some nodes have a replica of the table */
	const char *dropped; /* see RP_LIST_TABLE_DROPPED */
	const RpJoin *other; /* the donor, if that is not the sponsor; otherwise NULL */
} RpJoinTable;

/* A range of blocks of a table at the donor. One transaction copies one piece. */
typedef struct RpJoinPiece
{
	int32 number;
	Oid relation;
	int64 first_block;
	int64 end_block; /* exclusive; -1 = to the end of the table */
	int64 bytes;
} RpJoinPiece;

/*
 * A table that was partly or fully copied from earlier snapshots of the sponsor. renew.c brings it
 * to the current snapshot.
 */
typedef struct RpJoinStale
{
	Oid relation;
	uint64 since_xmin; /* least xmin of the earlier snapshots */
	const char *key;   /* as in RpJoinTable */
} RpJoinStale;

/*
 * A table that is copied from a donor other than the sponsor. patch.c then brings it to the
 * sponsor's snapshot.
 */
typedef struct RpJoinForeign
{
	Oid relation;
	const char *key; /* as in RpJoinTable */
	/* vector of the donor's first snapshot, in the format of RpJoin.vector_text */
	const char *vector;
	bool complete; /* all pieces are copied */
	P2pId donor;
	Oid donor_oid;
	Oid donor_file;
} RpJoinForeign;

/* Return the sponsor's tables as a list of RpJoinTable *, and lock them on the sponsor. */
List *rp_join_tables(RpJoin *join);
/* Return the local table that corresponds to a table of the donor. ERROR if there is none. */
Oid rp_join_table_here(const RpJoinTable *table);

/*
 * Return whether the plan of an earlier attempt to join can be continued. The plan must be for the
 * schema with this hash, and its local tables must still have the columns that the join created.
 * Call this between rp_join_write_begin() and rp_join_write_commit().
 */
bool rp_join_plan_fits(const uint8 hash[P2P_HASH_SIZE]);

/*
 * Return whether this database has a join plan, which lists the tables and pieces to copy. Call
 * this between rp_join_write_begin() and rp_join_write_commit().
 */
bool rp_join_plan_exists(void);

/*
 * Store the join plan, which lists the tables and pieces to copy. hash identifies the sponsor's
 * schema, and tables is the result of rp_join_tables(). Call this after rp_join_write_begin(), in
 * the transaction that created the schema.
 */
void rp_join_plan_make(RpJoin *join, const uint8 hash[P2P_HASH_SIZE], List *tables);

/*
 * Adapt the plan of an earlier attempt to the sponsor's new snapshot. Tables whose copied pieces
 * cannot be kept are truncated, and marked to be copied again. tables is the result of
 * rp_join_tables(). Call this between rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_plan_renew(RpJoin *join, List *tables);

/*
 * Delete the join plan when the copy is complete. Call this between rp_join_write_begin() and
 * rp_join_write_commit().
 */
void rp_join_plan_forget(void);

/*
 * Return whether rp_join_step_set_done() has recorded this statement as executed. Call this between
 * rp_join_write_begin() and rp_join_write_commit().
 */
bool rp_join_step_is_done(const char *statement);

/*
 * Record in the join plan that a statement of pg_dump's post-data section was executed. Call this
 * between rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_step_set_done(const char *statement);

/*
 * Return whether `statements`, a list of RpJoinStatement *, contains every statement that
 * rp_join_step_set_done() has recorded. Call this between rp_join_write_begin() and
 * rp_join_write_commit().
 */
bool rp_join_steps_fit(const List *statements);

/*
 * Find and lock the next piece after piece->number that is still to be copied from the donor of
 * `join`, and describe it in *piece. Begin with number 0. Pieces that other processes have locked
 * are skipped. Returns false if there is none. Call this between rp_join_write_begin() and
 * rp_join_write_commit().
 */
bool rp_join_piece_take(RpJoin *join, RpJoinPiece *piece);

/*
 * Record that a piece is copied, and how many rows it had. Call this in the transaction that locked
 * the piece with rp_join_piece_take().
 */
void rp_join_piece_set_done(RpJoin *join, const RpJoinPiece *piece, int64 rows);

/*
 * Return the number of pieces of tables that are not copied yet. Call this between
 * rp_join_write_begin() and rp_join_write_commit().
 */
int64 rp_join_pieces_left(void);

/*
 * Recompute the counters of the view stat_join from the join plan. Call this between
 * rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_progress_load(RpNode *node);

/*
 * A join that copies all tables in one transaction calls rp_join_progress_load() once, and then
 * adds each table to stat_join with this function. rows: how many were different.
 */
void rp_join_table_count(RpNode *node, const RpJoinTable *table, int64 rows);
/* After the last of these tables, record in the plan that all pieces are copied. */
void rp_join_plan_set_done(RpJoin *join);

/*
 * Return the tables that have pieces from an earlier snapshot than the current one, as a list of
 * RpJoinStale *. Call this between rp_join_write_begin() and rp_join_write_commit().
 */
List *rp_join_stale_tables(RpJoin *join);

/*
 * Record that a table now matches the sponsor's current snapshot. Call this between
 * rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_table_set_renewed(RpJoin *join, Oid relation);

/*
 * Return the tables that are assigned to donors other than the sponsor, as a list of RpJoinForeign
 * *. Call this between rp_join_write_begin() and rp_join_write_commit().
 */
List *rp_join_tables_of_other_donors(void);

/*
 * Make the sponsor the donor of a table that was assigned to another donor. Pass taken = true if
 * the table already matches the sponsor's snapshot. Otherwise the table is truncated, and must be
 * copied again. Call this between rp_join_write_begin() and rp_join_write_commit().
 */
void rp_join_table_to_sponsor(RpJoin *join, Oid relation, bool taken);

#endif /* RP_JOIN_PLAN_PLAN_H */
