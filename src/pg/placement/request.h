/*
 * request.h
 *	  Asks the holders of a table for rows, until one answers.
 */
#ifndef RP_PLACEMENT_REQUEST_H
#define RP_PLACEMENT_REQUEST_H

#include "postgres.h"

#include "nodes/plannodes.h"
#include "access/htup.h"
#include "utils/snapshot.h"

#include "placement/connection.h"
#include "placement/order.h"
#include "placement/shell.h"
#include "server/compat_version.h"

/*
 * A set of snapshots on holders that corresponds to one local snapshot. All requests with the same
 * view see the same state of each holder. This has nothing to do with SQL views.
 */
typedef struct RpView RpView;

/*
 * A FETCH request for rows of a shell, and the last answer to it. The struct lives in the memory
 * context in which it was created.
 */
typedef struct RpRequest
{
	RpShell *shell;
	P2pFetch fetch;    /* the caller sets max_rows, query, collations and values */
	XLogRecPtr needed; /* the answer must include the local commits up to this LSN (order.h) */
	RpView *view; /* the snapshots to read in; NULL if any sufficiently recent snapshot will do */
	const PlannedStmt *reader; /* whose privileges must still hold; or NULL */

	RpReading reading; /* which commits the answer reflects */
	StringInfoData answer;
	P2pReader r;     /* reads `answer`; positioned at the next P2pFetchTag */
	RpHandle cursor; /* the cursor on the holder; in use while a query has more rows */
	MemoryContextCallback freed;
} RpRequest;

/*
 * Create a FETCH request of the kind `step` for a shell, in CurrentMemoryContext. `columns` lists
 * the attribute numbers to fetch. ERROR if this transaction has changed the table's definition.
 */
RpRequest *rp_request_make(RpShell *shell, P2pFetchStep step, const List *columns);
/*
 * Send a request to one holder after another until one answers, and read the header of the answer.
 * If the holder cannot compute the query, return false if may_be_unfit is set, and otherwise raise
 * an ERROR. Also ERROR if no holder answers in time, or if the query fails on the holder.
 */
bool rp_request_send(RpRequest *request, bool may_be_unfit);
/*
 * Ask the member in `slot` to confirm that it has a replica. Returns P2P_FETCH_ROWS if it does,
 * P2P_FETCH_SHELL if the table is a shell there, and 0 if it does not answer.
 */
P2pFetchResult rp_replica_confirm(RpShell *shell, int slot);
/*
 * Fetch the next rows of a query from the holder. The previous answer must have ended with
 * P2P_FETCH_TAG_MORE.
 */
void rp_request_continue(RpRequest *request);
/*
 * Read the next tag from the answer. A tag says whether a row follows or the answer ends
 * (core/p2p_fetch.h). ERROR if the tag is malformed.
 */
P2pFetchTag rp_request_tag(RpRequest *request);
/*
 * Read the row that follows P2P_FETCH_TAG_ROW in the answer, and return it as a tuple of the shell.
 * Attributes that are not in `columns` are NULL. If shell->has_text is set, the caller must have
 * pinned the settings that affect text formats (rights/owner.h).
 */
HeapTuple rp_request_row(RpRequest *request, const List *columns);

/*
 * Fetch rows from a holder by key. `keys` contains n keys, each of shell->key.n values. rows[i] is
 * set to the row for key i, or to NULL if there is none. Returns how many keys were answered,
 * starting with the first. That is at least 1, but may be less than n.
 */
int rp_request_keys(RpRequest *request, const List *columns, const Datum *keys, int n,
					HeapTuple *rows);

/*
 * Return the view (the set of snapshots on holders) that corresponds to a local snapshot. The view
 * lasts as long as CurrentMemoryContext, or until the transaction ends if the transaction uses a
 * single snapshot. In READ COMMITTED, a missing view is created only if `make` is set. Otherwise
 * the result is NULL.
 */
RpView *rp_view_of(Snapshot snapshot, bool make);
/* Release the local snapshots of all views. Call this when the transaction ends. */
void rp_views_forget(void);

/*
 * Return the local node, for a statement that uses a shell. ERROR if the state of the node or the
 * kind of transaction does not allow the use of shells.
 */
RpNode *rp_shell_node(const RpShell *shell);
/*
 * Return the quoted names of the nodes that have a replica of a table, separated by commas, for use
 * in an error hint.
 */
char *rp_holders_text(Oid relid);
/*
 * Raise the ERROR that an operation is not supported on a shell (SQLSTATE 0A000). `what` names the
 * operation, and completes the message "cannot %s table ...". The hint names the holders.
 */
pg_noreturn void rp_shell_refuse(const RpShell *shell, const char *what);
/*
 * Raise the ERROR that a transaction cannot use the rows of a shell after it has altered or
 * rewritten the table. See rp_shell_refuse().
 */
pg_noreturn void rp_definition_refuse(const RpShell *shell);

#endif /* RP_PLACEMENT_REQUEST_H */
