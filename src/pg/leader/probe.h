/*
 * probe.h
 *	  Finds out whether the own server answers new connections.
 */
#ifndef RP_LEADER_PROBE_H
#define RP_LEADER_PROBE_H

#include "postgres.h"

#include "node/progress/leadership.h"

/* Update RpLeadership.is_silent, without waiting. Returns the monotonic time for the next call. */
int64 rp_probe_continue(RpNode *node);
/* Note that the server has answered the client of this process. */
void rp_probe_note_client(void);
/* Keep a message out of the server log if it only reports the connection of a probe. */
void rp_probe_log_filter(ErrorData *error);

#endif /* RP_LEADER_PROBE_H */
