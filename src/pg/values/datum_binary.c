/*
 * datum_binary.c
 *	  Reads a value from the binary format of its type.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "libpq/pqformat.h"
#include "utils/builtins.h"
#include "utils/date.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "values/datum_binary.h"

/*
 * Convert a time that the server stores, but its receive function refuses. Rounding can give the
 * first timestamp after the valid ones, and AT TIME ZONE any offset. Returns false for any other
 * value.
 */
static bool
odd_time_read(Oid type, StringInfoData sent, Datum *datum)
{
	TimeTzADT time;

	if (sent.len == sizeof(Timestamp))
	{
		*datum = TimestampGetDatum(END_TIMESTAMP);
		return pq_getmsgint64(&sent) == END_TIMESTAMP &&
			   (type == TIMESTAMPOID || type == TIMESTAMPTZOID);
	}
	if (sent.len != sizeof(time.time) + sizeof(time.zone))
		return false;
	time.time = pq_getmsgint64(&sent);
	time.zone = (int32) pq_getmsgint(&sent, sizeof(time.zone));
	if (time.time < 0 || time.time > USECS_PER_DAY ||
		(time.zone > -TZDISP_LIMIT && time.zone < TZDISP_LIMIT) || type != TIMETZOID)
		return false;
	*datum = datumCopy(TimeTzADTPGetDatum(&time), false, sent.len);
	return true;
}

Datum
rp_datum_receive(FmgrInfo *receive, StringInfo sent, Oid ioparam)
{
	Datum datum;

	/* ioparam is the type itself, except for an array */
	if (receive->fn_oid == F_ARRAY_RECV || !odd_time_read(ioparam, *sent, &datum))
		return ReceiveFunctionCall(receive, sent, ioparam, -1);
	sent->cursor = sent->len;
	return datum;
}

Datum
rp_value_receive(const P2pValue *value, Oid type)
{
	StringInfoData sent;
	FmgrInfo receive;
	Oid function;
	Oid ioparam;

	getTypeBinaryInputInfo(getBaseType(type), &function, &ioparam);
	fmgr_info(function, &receive);
	initStringInfo(&sent);
	appendBinaryStringInfo(&sent, (const char *) value->data, value->length);
	return rp_datum_receive(&receive, &sent, ioparam);
}
