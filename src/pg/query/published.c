/*
 * published.c
 *	  Reads columns of rows that other members have published in our tables.
 *
 * These are the rows of membership and handler_changes, which are replicated like any row and
 * change the behavior of each node that applies them.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "query/catalog.h"
#include "query/published.h"
#include "support/settings.h"

/* ERROR: a column has an invalid value. */
static void
column_refuse(TupleTableSlot *slot, int column)
{
	ereport(ERROR, errcode(RP_REFUSED_CHANGE),
			errmsg("a row for a table of schema \"%s\" has an invalid value in column \"%s\"",
				   RP_SCHEMA,
				   NameStr(TupleDescAttr(slot->tts_tupleDescriptor, column - 1)->attname)),
			errhint("Check whether the tables of replp2p were changed by hand on a member."));
}

const char *
rp_published_refusal(const char *log, const P2pOrigin *author, int64 serial,
					 const P2pOrigin *stream)
{
	RpArg args[] = {
		rp_arg_bytes(&author->id, P2P_ID_SIZE),
		rp_arg_int4((int32) author->epoch),
		rp_arg_int8(serial),
	};

	if (!p2p_origin_equal(author, stream))
		return "Its author is not the node that has sent it.";
	if (rp_catalog_execute(
			psprintf("SELECT FROM " RP_SCHEMA ".%s"
					 " WHERE author_id = $1 AND author_epoch = $2 AND serial >= $3 LIMIT 1",
					 log),
			SPI_OK_SELECT, args, lengthof(args)) > 0)
		return "Its author has published it, or a later one, before.";
	return NULL;
}

Datum
rp_published_column(TupleTableSlot *slot, int column)
{
	bool isnull;
	Datum value = slot_getattr(slot, column, &isnull);

	if (isnull)
		column_refuse(slot, column);
	return value;
}

void
rp_published_bytes(TupleTableSlot *slot, int column, void *out, size_t length)
{
	bytea *value = DatumGetByteaPP(rp_published_column(slot, column));

	if (VARSIZE_ANY_EXHDR(value) != length)
		column_refuse(slot, column);
	memcpy(out, VARDATA_ANY(value), length);
}

void
rp_published_text(TupleTableSlot *slot, int column, char *out, size_t size)
{
	char *value = TextDatumGetCString(rp_published_column(slot, column));

	if (strlcpy(out, value, size) >= size)
		column_refuse(slot, column);
	pfree(value);
}
