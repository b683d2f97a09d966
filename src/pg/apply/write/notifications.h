/*
 * notifications.h
 *	  Delivers the notifications of other nodes to the listeners of this one.
 */
#ifndef RP_APPLY_NOTIFICATIONS_H
#define RP_APPLY_NOTIFICATIONS_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "node/shmem.h"

/* Call this before each transaction of an origin. */
void rp_notifications_separate(void);
/* Keep a row of replp2p.sent_notifications that another member has sent. */
void rp_notification_receive(TupleTableSlot *row);
/*
 * In the apply worker, keep a notification of a trigger or command, and return true. Otherwise, and
 * if the notification is invalid, the caller must pass it to the server.
 */
bool rp_notification_take(const char *channel, const char *payload);

/* Return whether rp_notifications_deliver() has work now. Schedules a wake-up for later work. */
bool rp_notifications_are_due(void);
/* Deliver the notifications of committed transactions. Call this outside of a transaction. */
void rp_notifications_deliver(void);

#endif /* RP_APPLY_NOTIFICATIONS_H */
