/*
 * exemptions.h
 *	  The foreign keys that no node enforces for now, because they may have orphans on purpose.
 */
#ifndef RP_SCHEMA_EXEMPTIONS_H
#define RP_SCHEMA_EXEMPTIONS_H

#include "postgres.h"

#include "access/xact.h"

#include "rows/transaction.h"
#include "wal/local_deletes.h"

/* In shared memory, without a lock. */
typedef struct RpExemptions
{
	pg_atomic_uint32 has_news; /* 1: replp2p.exemptions may have rows that apply has not read */
	/* by the bucket of a child table: the monotonic time of the last unchecked write to a key */
	pg_atomic_uint64 written_us[RP_DELETE_BUCKETS];
} RpExemptions;

/* Enforce the foreign keys of a new group, and those with existing rows once they are checked. */
void rp_exemptions_begin(void);
/* Do that for a group whose members have all been updated. */
void rp_exemptions_switch_on(void);

/* Call this when a statement of a client begins to write. */
void rp_exemptions_statement(void);
/* Before a commit, exempt the keys of the tables that were written without the server's checks. */
void rp_exemptions_xact_event(XactEvent event);
/* Call this after a client's ALTER TABLE, with the OIDs of its tables. */
void rp_exemptions_follow(const AlterTableStmt *statement, const List *tables);
/* Have apply search the keys of a table for orphans, which this transaction may have left. */
void rp_exemptions_recheck(Oid table);

/* End an exemption on all nodes. */
void rp_exemption_end(int64 id);
/* Carry out a row of replp2p.sent_exemptions that another member has sent. */
void rp_exemption_receive(RpApplyTransaction *txn, TupleTableSlot *row);

#endif /* RP_SCHEMA_EXEMPTIONS_H */
