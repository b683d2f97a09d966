/*
 * read_only_report.h
 *	  Tells clients that a node refuses writes, as a standby does.
 */
#ifndef RP_GUARD_READ_ONLY_REPORT_H
#define RP_GUARD_READ_ONLY_REPORT_H

#include "postgres.h"

/* Let this session report whether its node accepts writes. Call this after the authentication. */
void rp_read_only_report_begin(void);

#endif /* RP_GUARD_READ_ONLY_REPORT_H */
