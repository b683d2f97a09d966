/*
 * pages.h
 *	  The pages of the command serve. Any thread may call these functions.
 */
#ifndef CLI_PAGES_H
#define CLI_PAGES_H

#include "group.h"

/* The answer to a request. */
typedef struct Page
{
	unsigned int status; /* of HTTP */
	const char *type;
	char *body; /* malloc'd */
} Page;

/* For which clients a node is to be ready. */
typedef enum Readiness
{
	READY_FOR_READS,
	READY_FOR_WRITES,
	READY_AS_REPLICA /* for reads, and it is not the leader */
} Readiness;

/* Return a page with one line of text. */
Page page_text(unsigned int status, const char *text);

/* Name the node that /ready, /writable, /leader, /replica and /metrics describe. Call this first.
 */
void pages_begin(char *dsn);
/* Store a result of group_look() for the console, with the latest events. */
void pages_update(Group *group, const PGresult *look);

/* Return whether the node is ready for clients. max_lag is an interval, or NULL. */
Page page_ready(Readiness kind, const char *max_lag);
/* Return whether the node leads its group. */
Page page_leader(void);
/* Return the node's metrics in the text format of Prometheus. */
Page page_metrics(void);
/* Return the latest conflicts of the node that the role of --conflicts-as may see. */
Page page_conflicts(void);
/* Likewise for the lost work. */
Page page_lost_work(void);
/* Return the last summary of the group. */
Page page_status(void);
/* Return the points of the last summaries, the oldest first. */
Page page_chart_points(void);

#endif /* CLI_PAGES_H */
