/*
 * standby.h
 *	  A connection to this server itself, as that of a physical standby.
 */
#ifndef RP_SYNC_STANDBY_H
#define RP_SYNC_STANDBY_H

#include "postgres.h"

#include "access/xlogdefs.h"

/* Our name in synchronous_standby_names. */
#define RP_STANDBY_NAME "replp2p"

/*
 * Connect as this role, and start streaming. On failure, returns false and writes the reason to
 * `error`.
 */
bool rp_standby_open(const char *role, char *error, size_t size);
void rp_standby_close(void);
bool rp_standby_is_open(void);

/*
 * Discard the WAL that has arrived. If the connection is closed, returns false and writes the
 * reason to `error`. *asked: the server wants a report now.
 */
bool rp_standby_read(bool *asked, char *error, size_t size);

/* Report up to which LSN commits need not wait, for each level. */
bool rp_standby_report(XLogRecPtr stored, XLogRecPtr applied, char *error, size_t size);

/* Wait for the latch, and with for_wal also for WAL, at most timeout_ms (-1: no limit). */
void rp_standby_wait(bool for_wal, long timeout_ms);

#endif /* RP_SYNC_STANDBY_H */
