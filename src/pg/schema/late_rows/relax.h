/*
 * relax.h
 *	  Relaxes constraints that are violated by rows written concurrently on other nodes.
 */
#ifndef RP_SCHEMA_LATE_ROWS_RELAX_H
#define RP_SCHEMA_LATE_ROWS_RELAX_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/parsenodes.h"

#include "p2p_vector.h"

#include "node/shmem.h"
#include "node/slot_version.h"
#include "schema/touched.h"

/*
 * Return whether rp_relax_command() may help a command that has failed with sqlerrcode. That is the
 * case if an ALTER TABLE has found rows that violate a CHECK, foreign key or NOT NULL constraint.
 */
bool rp_relax_helps(Node *statement, int sqlerrcode);

/*
 * Modify the parse tree of an ALTER TABLE so that its constraints are checked for new rows only.
 * Existing constraints that the command would check again are relaxed, too. Foreign keys that
 * cannot be relaxed are dropped. Returns what remains to be done, for rp_relax_note().
 */
List *rp_relax_command(AlterTableStmt *statement, Oid table);

/*
 * Record the constraints that rp_relax_command() has relaxed, so that they are validated later.
 * Also creates the foreign keys again that it has dropped, and enforces constraints. `keys` is its
 * result. Call this after the relaxed command has run.
 */
void rp_relax_note(const RpTouched *touched, const List *keys);

/*
 * Drop the CHECK constraint that stands in for a relaxed NOT NULL, if the command has set or
 * dropped NOT NULL on that column. Call this after every schema change, whether local or from
 * another node.
 */
void rp_relax_end(const Node *statement, const RpTouched *touched);

/*
 * Relax the NOT NULL constraint of a column, so that apply can store a row with a NULL in it. This
 * happens only if the row's transaction, given by version and deps, had not seen the SET NOT NULL.
 * Returns true if the constraint was relaxed; apply can then retry the transaction at once. Call
 * this outside a transaction.
 */
bool rp_relax_for_row(Oid relation, AttrNumber column, const RpSlotVersion *version,
					  const P2pVector *deps);

#endif /* RP_SCHEMA_LATE_ROWS_RELAX_H */
