/*
 * duration.c
 *	  Durations as text, for messages and health().
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"

#include "support/duration.h"

char *
rp_duration_text(int64 microseconds)
{
	Interval span = {0};

	span.time = microseconds;
	return DatumGetCString(DirectFunctionCall1(interval_out, IntervalPGetDatum(&span)));
}
