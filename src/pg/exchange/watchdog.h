/*
 * watchdog.h
 *	  Ends the session of a peer that has vanished.
 */
#ifndef RP_EXCHANGE_WATCHDOG_H
#define RP_EXCHANGE_WATCHDOG_H

/* Watch the connection of this backend from now on. An ERROR stops that until the next call. */
void rp_watchdog_start(void);

#endif /* RP_EXCHANGE_WATCHDOG_H */
