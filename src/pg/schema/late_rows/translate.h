/*
 * translate.h
 *	  Converts changes of rows that were written under an earlier schema to the present form.
 */
#ifndef RP_SCHEMA_LATE_ROWS_TRANSLATE_H
#define RP_SCHEMA_LATE_ROWS_TRANSLATE_H

#include "postgres.h"

#include "p2p_vector.h"

#include "node/shmem.h"
#include "node/slot_version.h"
#include "rows/relation.h"

/* Set the callbacks by which lower folders use this file. Called when the library is loaded. */
void rp_translate_install(void);

/*
 * Find and lock the local table for a table description in another node's transaction, and return
 * its column map (see rp_relation_map()). The map accounts for the schema changes that the
 * transaction, given by version and deps, had not seen.
 *
 * Returns NULL if the changes to the table must be skipped. That happens if one of those schema
 * changes dropped the table, if the table is set aside, or if this node is a relay.
 */
RpRelationMap *rp_translate_map(const P2pRelation *described, const RpSlotVersion *version,
								const P2pVector *deps, LOCKMODE lock, bool may_wait);

/*
 * Return a map like `map`, but for the table `partition`. Use this if a row now belongs to a
 * different partition than the one that its transaction names. May wait for a lock. Returns NULL if
 * the changes to the partition must be skipped, as rp_translate_map() does.
 */
RpRelationMap *rp_translate_map_to(const RpRelationMap *map, Oid partition,
								   const RpSlotVersion *version, const P2pVector *deps);

/* The drop of a table or a column. */
typedef struct RpDrop
{
	RpSlotVersion by; /* its transaction, without the stamp; the seq is 0 until it is captured */
	/* The number of a column in the stored rows. 0 if it is not known, or the type has changed. */
	int number;
	const char *unstored_value; /* of the column, in rows that are older than it; or NULL */
} RpDrop;

/* What was dropped of a described table. */
typedef struct RpDrops
{
	const RpDrop *table;    /* NULL if the table still exists */
	Oid relid;              /* then: the local table */
	const RpDrop **columns; /* and one element for each described column; NULL if that exists */
} RpDrops;

/*
 * Return the drops of a table or its columns that a transaction had not seen, or NULL if there are
 * none. The result is in CurrentMemoryContext.
 */
const RpDrops *rp_translate_drops(const P2pRelation *described, const RpSlotVersion *version,
								  const P2pVector *deps);
/* Return whether the transaction that is being applied has dropped a table or a column. */
bool rp_translate_has_dropped(const RpSlotVersion *version);

/* Return whether a transaction had not seen a change of a table (table_changes.h). */
bool rp_translate_has_missed(Oid relation, char kind, const RpSlotVersion *version,
							 const P2pVector *deps);
/* Return the tables for which that is so. They may have been dropped since. */
List *rp_translate_missed_tables(char kind, const RpSlotVersion *version, const P2pVector *deps);

/*
 * Return whether a column was set NOT NULL by a schema change that a transaction had not seen.
 * version and deps describe the transaction. column is the column's name on this node.
 */
bool rp_translate_may_be_null(Oid relation, const char *column, const RpSlotVersion *version,
							  const P2pVector *deps);

/*
 * Delete the rows of replp2p.table_changes once no row in an older form can arrive any more. Pass
 * may_forget = false if the caller still needs them. Returns the monotonic time of the next call in
 * microseconds, or 0 if the table is empty; the call is cheap then. Call this outside a
 * transaction.
 */
int64 rp_translate_upkeep(bool may_forget);

/*
 * Load the row versions of rewritten tables from the change logs into the key index, unless that is
 * done already. A rewrite gives the rows a new xmin, so the version index cannot find their
 * versions. rp_translate_map() calls this function itself, except for a schema change. A command
 * that compares versions must call it.
 */
void rp_translate_versions(void);

/*
 * Return the local table that rp_translate_map() would use, without a lock. Returns InvalidOid if
 * there is none, or if it has another owner. The columns of `described` are not read.
 */
Oid rp_translate_table(const P2pRelation *described, const RpSlotVersion *version,
					   const P2pVector *deps);

/*
 * Like rp_translate_map() for writing rows, without waiting. Also returns NULL if the transaction
 * may have missed a schema change of the table.
 */
RpRelationMap *rp_translate_map_if_current(const P2pRelation *described,
										   const RpSlotVersion *version, const P2pVector *deps);

#endif /* RP_SCHEMA_LATE_ROWS_TRANSLATE_H */
