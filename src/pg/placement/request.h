/*
 * request.h
 *	  Asks the holders of a table for rows, until one answers.
 */
#ifndef RP_PLACEMENT_REQUEST_H
#define RP_PLACEMENT_REQUEST_H

#include "postgres.h"

#include "access/htup.h"
#include "utils/snapshot.h"

#include "placement/connection.h"
#include "placement/order.h"
#include "placement/shell.h"

/* The snapshots on holders that stand for one snapshot here. */
typedef struct RpView RpView;

/* A request, and its last answer. It lives in the memory context in which it was created. */
typedef struct RpRequest
{
	RpShell *shell;
	P2pFetch fetch;    /* the caller sets max_rows, query, collations and values */
	XLogRecPtr needed; /* the commits of this node that the answer must include: order.h */
	RpView *view;      /* NULL: any snapshot will do that is new enough */

	RpReading reading;
	StringInfoData answer;
	P2pReader r;     /* at the next mark */
	RpHandle cursor; /* has a number while a query has more rows */
	MemoryContextCallback freed;
} RpRequest;

/* Begin a request for these columns (their numbers) of a shell, in CurrentMemoryContext. */
RpRequest *rp_request_make(RpShell *shell, P2pFetchStep step, const List *columns);
/*
 * Send a request, and read the beginning of its answer. Returns false if may_be_unfit, and the
 * holder cannot compute the query. ERROR if no holder answers in time, or the query fails there.
 */
bool rp_request_send(RpRequest *request, bool may_be_unfit);
/* Send a request to one member only. ERROR if that member has no replica. */
void rp_request_send_to(RpRequest *request, int slot);
/* Ask for the next rows of a query whose answer has ended with MORE. */
void rp_request_continue(RpRequest *request);
/* Read the next mark of an answer. ERROR if it is malformed. */
P2pFetchMark rp_request_mark(RpRequest *request);
/*
 * Read the values after the mark ROW as a row of the shell; other columns are NULL. If
 * shell->has_text is set, the caller must have pinned the settings.
 */
HeapTuple rp_request_row(RpRequest *request, const List *columns);

/*
 * Fetch the rows of n keys, each of shell->key.n values. Returns how many are answered, at least 1.
 */
int rp_request_keys(RpRequest *request, const List *columns, const Datum *keys, int n,
					HeapTuple *rows);

/*
 * Return the view for a snapshot. It lasts as long as CurrentMemoryContext, or until the
 * transaction ends if the transaction uses a single snapshot. In READ COMMITTED, a missing view is
 * created only with `make`; otherwise the result is NULL.
 */
RpView *rp_view_of(Snapshot snapshot, bool make);

/*
 * Return the local node, for a statement that uses a shell. ERROR if the state of the node or the
 * kind of transaction does not allow the use of shells.
 */
RpNode *rp_shell_node(const RpShell *shell);
/* Return the names of the nodes that have a replica of a table, for a hint. */
char *rp_holders_text(Oid relid);
/* ERROR with SQLSTATE 0A000 and the names of the holders. what: for "cannot %s table ...". */
pg_noreturn void rp_shell_refuse(const RpShell *shell, const char *what);
/* Like rp_shell_refuse(), because this transaction has changed or rewritten the table. */
pg_noreturn void rp_definition_refuse(const RpShell *shell);

#endif /* RP_PLACEMENT_REQUEST_H */
