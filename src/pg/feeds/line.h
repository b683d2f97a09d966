/*
 * line.h
 *	  The rounds in one direction with a partner to which this group connects.
 */
#ifndef RP_FEEDS_LINE_H
#define RP_FEEDS_LINE_H

#include "postgres.h"

#include "feeds/answer.h"
#include "feeds/call.h"
#include "feeds/request.h"
#include "support/backoff.h"

typedef struct RpLine
{
	RpFeedEnd end;
	char *dsn;
	MemoryContext memory; /* for `request`, and for the message of the call */
	RpFeedCall call;
	bool is_calling;
	bool is_ready;          /* the socket of the call; the worker sets it */
	P2pFeedMessage request; /* for the next round, if its kind is REQUEST */
	P2pFeedKind sent;       /* what the call has sent */
	int64 began_us;         /* of the last round; monotonic */
	int64 moves_us;         /* not before then does it leave a member that is isolated */
	RpBackoff retry;
	uint32 budget;
	int successes; /* since the budget has changed */
	RpTicket ticket;
	RpLastAnswer last_answer;
} RpLine;

/* Make a line, in TopMemoryContext. It connects for its first round. */
RpLine *rp_line_open(const RpPartner *partner, RpDirection direction);
void rp_line_close(RpLine *line);
/* Do what is due, outside of a transaction. Returns the monotonic time for the next call. */
int64 rp_line_step(RpNode *node, RpLine *line);

#endif /* RP_FEEDS_LINE_H */
