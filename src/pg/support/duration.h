/*
 * duration.h
 *	  Durations as text.
 */
#ifndef RP_SUPPORT_DURATION_H
#define RP_SUPPORT_DURATION_H

#include "postgres.h"

/* Return a duration as the text of an SQL interval, palloc'd. */
char *rp_duration_text(int64 microseconds);

#endif /* RP_SUPPORT_DURATION_H */
