/*
 * relax.h
 *	  Relaxes constraints that are violated by rows written concurrently on other nodes.
 */
#ifndef RP_SCHEMA_RELAX_H
#define RP_SCHEMA_RELAX_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/parsenodes.h"

#include "p2p_vector.h"

#include "node/shmem.h"
#include "node/slot_version.h"
#include "schema/touched.h"

/* Return whether rows that violate a constraint can cause this error of an ALTER TABLE. */
bool rp_relax_helps(Node *statement, int sqlerrcode);
/*
 * Change an ALTER TABLE so that its constraints hold for new rows only. That includes existing
 * constraints that it would check again. Foreign keys that cannot be relaxed are dropped, and
 * returned.
 */
List *rp_relax_command(AlterTableStmt *statement, Oid table);
/*
 * After the relaxed command: create the dropped foreign keys again, and record the relaxed
 * constraints in order to validate them later.
 */
void rp_relax_note(const RpTouched *touched, const List *keys);
/* After any command, of this node or another one: drop the relaxed constraints that it replaces. */
void rp_relax_end(const Node *statement, const RpTouched *touched);
/*
 * If a row has a NULL in this column because its transaction had not seen that the column was set
 * NOT NULL, relax the constraint, and return true: the transaction can be retried at once. Call
 * outside of a transaction.
 */
bool rp_relax_for_row(Oid relation, AttrNumber column, const RpSlotVersion *version,
					  const P2pVector *deps);
/*
 * Try to validate what was relaxed, when no older row can arrive any more. The apply worker calls
 * this between transactions.
 */
void rp_relax_upkeep(bool older_rows_may_arrive);

#endif /* RP_SCHEMA_RELAX_H */
