/*
 * publisher.h
 *	  Queries on the database from which a subscription gets its rows.
 */
#ifndef RP_LINK_PUBLISHER_H
#define RP_LINK_PUBLISHER_H

#include "postgres.h"

#include "access/xlogdefs.h"

typedef struct RpPublisher RpPublisher;

/* What a publisher says about itself. */
typedef struct RpPublisherFacts
{
	bool has_extension;
	const char *group; /* its group_fingerprint(), or "" */
	XLogRecPtr until;  /* it has joined no other group before this position of its WAL */
} RpPublisherFacts;

/* The value of `until` if the publisher cannot join a group without a restart. */
#define RP_UNTIL_RESTART PG_UINT64_MAX

/*
 * Prepare a connection, which the first query opens. It ends with CurrentMemoryContext. conninfo:
 * as in query/subscriptions.h.
 */
RpPublisher *rp_publisher_make(const char *conninfo, int timeout_s);
/* Close the connection. A further query opens it again. */
void rp_publisher_close(RpPublisher *publisher);
/* Return why the last query has failed. */
const char *rp_publisher_error(const RpPublisher *publisher);

/* Run a query that returns one value, and return a palloc'd copy. Returns NULL on a failure. */
char *rp_publisher_value(RpPublisher *publisher, const char *sql);
/* Fill *facts, in CurrentMemoryContext. Returns false on a failure. */
bool rp_publisher_identify(RpPublisher *publisher, RpPublisherFacts *facts);

#endif /* RP_LINK_PUBLISHER_H */
