/*
 * xid_versions.h
 *	  The version index: for each transaction that is not stable, its 64-bit local xid -> (slot of
 *	  the origin, seq, stamp).
 *
 * The entries are in mapped files, shared by all processes. Each file has the entries of 65,536
 * xids and is named "replp2p/<db>/versions/<first xid, 16 hex digits>". An entry has 16 bytes:
 *
 *	  8 bytes  stamp
 *	  8 bytes  slot << 48 | returned << 47 | may_have_merged << 46 | seq; zero = no entry
 *
 * Three kinds of processes write entries:
 *
 *	  apply		its own, before it commits
 *	  capture	all, in WAL order. For apply's transactions it puts the same values again. For
 *				local ones it puts them only once their batch is durable, or can be reproduced from
 *				the WAL (capture/batch.c)
 *	  a join	those of the transactions that copy tables, as RP_SLOT_COPIED
 *
 * So a reader that finds an entry can rely on it.
 *
 * After a crash of the operating system, entries may be missing. Capture flushes the index before
 * it confirms its slot. After the crash it reads the WAL from the confirmed position again, and
 * puts the missing entries.
 *
 * After any crash of the server, the index may have entries of apply whose transactions never
 * reached the WAL. The server gives their xids to other transactions. So capture first drops all
 * entries that the last position in its log does not cover (rp_versions_retain), and puts them
 * again as it reads on. It does this before apply starts, and before any process looks up an entry.
 */
#ifndef RP_VERSIONS_H
#define RP_VERSIONS_H

#include "postgres.h"

#include "access/transam.h"

#include "p2p_types.h"

/*
 * In RpVersionEntry.slot, marks an xid under which a join copied rows. The key index (key_index.h)
 * has the versions of those rows.
 */
#define RP_SLOT_COPIED 0xFFFE

/* An entry of the version index: the version of the rows that one local xid has written. */
typedef struct RpVersionEntry
{
	uint16 slot;
	uint64 seq;
	P2pStamp stamp;
	/*
	 * Transaction seq was applied earlier; this xid only put a displaced row of it back into its
	 * table.
	 */
	bool returned;
	/*
	 * A row of this xid may have been made from several versions (conflict/by_statement.h). A crash
	 * can lose that mark, so capture then sets it for each entry of apply that it puts again.
	 */
	bool may_have_merged;
} RpVersionEntry;

/*
 * Store entry for xid in the version index. entry->seq must be less than 2^46. If the xid has that
 * version already, its two flags stay set. Raises an ERROR if the disk is full.
 */
void rp_versions_put(uint64 xid, const RpVersionEntry *entry);
/* Set may_have_merged for the current (sub)transaction, if it has an entry. */
void rp_versions_mark_merged(void);
/* Look up xid in the version index, and set *entry. Return false if the xid has no entry. */
bool rp_versions_get(uint64 xid, RpVersionEntry *entry);
/*
 * Flush the entries that this process has stored in the version index since the last call. Only
 * capture and joins need this. Capture also stores apply's entries, so its flush covers them.
 */
void rp_versions_sync(void);
/* Callback of rp_versions_retain(). Returns whether to keep entry. */
typedef bool (*RpVersionKeep)(const RpVersionEntry *entry, void *arg);
/*
 * Remove from the version index every entry for which keep(entry, arg) returns false, and flush the
 * index. No other process may use the index meanwhile.
 */
void rp_versions_retain(RpVersionKeep keep, void *arg);
/* Callback of rp_versions_trim(). Returns whether entry is stable. */
typedef bool (*RpVersionStable)(const RpVersionEntry *entry, void *arg);
/*
 * Remove the oldest files of the version index. Stop at the first file that covers an xid >=
 * before, or has an entry for which stable(entry, arg) returns false. No process may store an entry
 * for an xid < before any more.
 */
void rp_versions_trim(uint64 before, RpVersionStable stable, void *arg);
/* Return the size of the files of the version index. */
uint64 rp_versions_bytes(void);
/* Callback of rp_versions_scan(). It may look up and store entries. */
typedef void (*RpVersionVisit)(uint64 xid, const RpVersionEntry *entry, void *arg);
/* Call visit for every entry of the version index with first <= xid < end, in ascending order. */
void rp_versions_scan(uint64 first, uint64 end, RpVersionVisit visit, void *arg);
/* Extend a 32-bit xid, such as a raw xmin, to 64 bits. The xid must not be in the future. */
uint64 rp_versions_full_xid(TransactionId xid);
/* Return whether there is an active snapshot that does not see a transaction. False for xid 0. */
bool rp_snapshot_precedes(uint64 xid);

#endif /* RP_VERSIONS_H */
