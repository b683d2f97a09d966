/*
 * xid_versions.h
 *	  The version index: for each transaction that is not stable, its 64-bit local xid -> (slot of
 *	  the origin, seq, stamp).
 *
 * The entries are in mapped files, shared by all processes. Each file has the entries of 65,536
 * xids and is named "replp2p/<db>/versions/<first xid, 16 hex digits>". An entry has 16 bytes:
 *
 *	  8 bytes  stamp
 *	  8 bytes  slot << 48 | returned << 47 | seq; zero = no entry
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

#define RP_SLOT_COPIED 0xFFFE /* rows that a join copied: key_index.h has their versions */

typedef struct RpVersionEntry
{
	uint16 slot;
	uint64 seq;
	P2pStamp stamp;
	bool returned; /* seq was applied earlier; this xid only returned a displaced row of it */
} RpVersionEntry;

/*
 * Attach this process to the index of a database. Files are mapped as needed, for the life of the
 * process. The call can be repeated at any time, and notices if the index was created again.
 */
void rp_versions_attach(Oid dboid);
/* Store the entry of xid. seq must be less than 2^47. ERROR if the disk is full. */
void rp_versions_put(uint64 xid, const RpVersionEntry *entry);
/* Look up the entry of xid. Return false if there is none. */
bool rp_versions_get(uint64 xid, RpVersionEntry *entry);
/*
 * Make durable all entries that this process has put since the last call. Only capture and joins
 * need this. Capture also puts apply's entries, so its flush covers them.
 */
void rp_versions_sync(void);
/* Clear every entry that keep() rejects. No other process may use the index meanwhile. */
typedef bool (*RpVersionKeep)(const RpVersionEntry *entry, void *arg);
void rp_versions_retain(RpVersionKeep keep, void *arg);
/* Return whether entry is stable. arg is the caller's. */
typedef bool (*RpVersionStable)(const RpVersionEntry *entry, void *arg);
/*
 * Remove the first files, up to xid `before`, as long as all their entries are stable. Return the
 * bytes that are left. No process may put entries before `before` any more.
 */
uint64 rp_versions_trim(uint64 before, RpVersionStable stable, void *arg);
/* Call visit for every entry with first <= xid < end, ascending. It may look up and put entries. */
typedef void (*RpVersionVisit)(uint64 xid, const RpVersionEntry *entry, void *arg);
void rp_versions_scan(uint64 first, uint64 end, RpVersionVisit visit, void *arg);
/* Return the 64-bit xid of a raw xmin, which must not be newer than now. */
uint64 rp_versions_full_xid(TransactionId xid);

#endif /* RP_VERSIONS_H */
