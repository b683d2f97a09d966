/*
 * read_only_report.h
 *	  Tells clients that a node refuses writes, as a standby does.
 */
#ifndef RP_GUARD_READ_ONLY_REPORT_H
#define RP_GUARD_READ_ONLY_REPORT_H

#include "postgres.h"

#include "access/xact.h"

/* Let this session report whether its node accepts writes. Call this after the authentication. */
void rp_read_only_report_begin(void);

/* Find the value for the start of the session. Called from the transaction callback. */
void rp_read_only_report_xact_event(XactEvent event);

#endif /* RP_GUARD_READ_ONLY_REPORT_H */
