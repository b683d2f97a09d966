/*
 * standby.h
 *	  A connection to this server itself, as that of a physical standby.
 */
#ifndef RP_SYNC_STANDBY_H
#define RP_SYNC_STANDBY_H

#include "postgres.h"

#include "access/xlogdefs.h"
#include "libpq/pqcomm.h"

/* The name that stands for the sync worker in synchronous_standby_names. */
#define RP_STANDBY_NAME "replp2p"

/*
 * Open a replication connection to this server itself as `role`, and start streaming WAL like a
 * physical standby. On failure, returns false and writes the reason to `error`, a buffer of `size`
 * bytes.
 */
bool rp_standby_open(const char *role, char *error, size_t size);

/* Return whether the replication connection of rp_standby_open() is open. */
bool rp_standby_is_open(void);
/* Return the address of the server in that connection. Its length is 0 if there is none. */
SockAddr rp_standby_address(void);

/*
 * Read and discard the WAL that has arrived on the replication connection. Sets *asked if the
 * server wants a call of rp_standby_report() now. If the connection is lost, returns false and
 * writes the reason to `error`.
 */
bool rp_standby_read(bool *asked, char *error, size_t size);

/*
 * Send a standby status update, which releases waiting synchronous commits. `stored` is reported as
 * the write and flush position, and `applied` as the apply position. On failure, returns false and
 * writes the reason to `error`.
 */
bool rp_standby_report(XLogRecPtr stored, XLogRecPtr applied, char *error, size_t size);

/*
 * Wait until the process latch is set, and reset it. If for_wal is true, also wake up when WAL
 * arrives on the replication connection. Waits at most timeout_ms; -1 means no limit.
 */
void rp_standby_wait(bool for_wal, long timeout_ms);

#endif /* RP_SYNC_STANDBY_H */
