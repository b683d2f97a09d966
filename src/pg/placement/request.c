/*
 * request.c
 *	  Asks the holders of a table for rows, until one answers.
 *
 * A holder that is behind waits for a moment, and then says so. Then the next holder is asked,
 * round robin. The list of replicas here may be out of date. So if no node on it has a replica, the
 * other members are asked, too. Each node knows whether it has a complete replica.
 *
 * A statement that sends several requests must see one state of each holder, and so must a
 * transaction in REPEATABLE READ. They use a view. Once a view has read a table on one holder, no
 * other holder can stand in for it.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/parallel.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/sinval.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/plancache.h"
#include "utils/snapmgr.h"

#include "p2p_answer.h"

#include "link/peer_call.h"
#include "node/identity.h"
#include "node/progress/contacts.h"
#include "node/progress/status_wait.h"
#include "node/workers/worker.h"
#include "placement/definition.h"
#include "placement/request.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "server/compat_executor.h"
#include "server/compat_version.h"
#include "spokes/rules.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* How long a statement waits for the workers of a node that is being started. */
#define START_WAIT_US (10 * USECS_PER_SEC)
/* Pause before the members are asked again, if none has had a replica. */
#define ASK_AGAIN_MS 100
/* A holder that has just become active, or was just started, is known as such within this time. */
#define NOTICE_US (2 * USECS_PER_SEC)

/* A holder is usually ahead by a schema change, which waits here for the client's lock. */
#define SCHEMA_HINT \
	"Run the transaction again. If this continues, replp2p.health() says why a schema change is " \
	"not applied here, and replp2p.verify() what differs."

/* The snapshot of a view on one holder. */
typedef struct Remote
{
	RpHandle handle;
	RpReading reading;
	List *tables; /* that were read in it */
} Remote;

struct RpView
{
	/* NULL: that of the transaction. It is registered, so no other one gets its address */
	Snapshot local;
	bool is_listed; /* in views */
	int users;
	List *remotes;
	MemoryContext memory; /* contains this struct */
	dlist_node link;
};

static dlist_head views = DLIST_STATIC_INIT(views);

/* The holder that answered most recently. This session has a connection to it. */
static int last_slot = RP_SELF;

static void
view_unlist(RpView *view)
{
	dlist_delete(&view->link);
	view->is_listed = false;
	UnregisterSnapshotFromOwner(view->local, TopTransactionResourceOwner);
}

void
rp_views_forget(void)
{
	while (!dlist_is_empty(&views))
		view_unlist(dlist_head_element(RpView, link, &views));
}

/* Memory context callback: a user of a view has ended. */
static void
view_release(void *arg)
{
	RpView *view = arg;
	ListCell *cell;

	Assert(view->users > 0);
	if (--view->users > 0)
		return;
	foreach(cell, view->remotes)
		rp_handle_drop(&((Remote *) lfirst(cell))->handle);
	if (view->is_listed)
		view_unlist(view);
	MemoryContextDelete(view->memory);
}

RpView *
rp_view_of(Snapshot snapshot, bool make)
{
	Snapshot local = IsolationUsesXactSnapshot() ? NULL : snapshot;
	MemoryContext user = local == NULL ? TopTransactionContext : CurrentMemoryContext;
	MemoryContextCallback *freed;
	RpView *view = NULL;
	dlist_iter iter;

	dlist_foreach(iter, &views)
	{
		if (dlist_container(RpView, link, iter.cur)->local == local)
			view = dlist_container(RpView, link, iter.cur);
	}
	if (view != NULL ? local == NULL : local != NULL && !make)
		return view;
	freed = MemoryContextAlloc(user, sizeof(MemoryContextCallback));
	if (view == NULL)
	{
		MemoryContext memory =
			AllocSetContextCreate(TopMemoryContext, "replp2p view", ALLOCSET_SMALL_SIZES);

		view = MemoryContextAlloc(memory, sizeof(RpView));
		*view = (RpView) {.local = RegisterSnapshotOnOwner(local, TopTransactionResourceOwner),
						  .is_listed = true,
						  .memory = memory};
		dlist_push_head(&views, &view->link);
	}
	view->users++;
	*freed = (MemoryContextCallback) {.func = view_release, .arg = view};
	MemoryContextRegisterResetCallback(user, freed);
	return view;
}

/* Return the snapshot of a view in which a table was read, or else NULL. */
static Remote *
remote_of_table(const RpView *view, Oid relid)
{
	ListCell *cell;

	foreach(cell, view != NULL ? view->remotes : NIL)
	{
		if (list_member_oid(((Remote *) lfirst(cell))->tables, relid))
			return lfirst(cell);
	}
	return NULL;
}

/* Return the snapshot that a view has on a holder. It has no number if it is still to be taken. */
static Remote *
remote_at(RpView *view, int slot)
{
	MemoryContext old;
	ListCell *cell;

	foreach(cell, view->remotes)
	{
		Remote *remote = lfirst(cell);

		if (remote->tables == NIL || (remote->handle.number != 0 && remote->handle.slot == slot))
			return remote;
	}
	old = MemoryContextSwitchTo(view->memory);
	view->remotes = lappend(view->remotes, palloc0_object(Remote));
	MemoryContextSwitchTo(old);
	return llast(view->remotes);
}

char *
rp_holders_text(Oid relid)
{
	RpPlacement placement;
	char *names = NULL;
	ListCell *cell;

	(void) rp_placement_of(relid, &placement);
	foreach(cell, placement.nodes)
	{
		const RpPlace *place = lfirst(cell);

		if (place->replica_state == P2P_PLACE_HOLDS)
			names = names == NULL ? psprintf("\"%s\"", place->node)
								  : psprintf("%s, \"%s\"", names, place->node);
	}
	return names != NULL ? names : "see replp2p.placements";
}

void
rp_shell_refuse(const RpShell *shell, const char *what)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot %s table \"%s\", because this node has no replica of it", what,
				   shell->name),
			errhint("Use a node that has a replica: %s.", rp_holders_text(shell->relid)));
}

void
rp_definition_refuse(const RpShell *shell)
{
	rp_shell_refuse(shell, "use in one transaction both the definition and the rows of");
}

/* ERROR if this node is a spoke. It may have no link to a holder, and a replica can move. */
static void
spoke_refuse(RpNode *node, const RpShell *shell)
{
	if (node != NULL && node->members[RP_SELF].is_spoke)
		rp_spoke_refuse(node, RP_SELF, psprintf("use the placed table \"%s\"", shell->name),
						"Use a node that is no spoke. Or give the table to all nodes: call "
						"replp2p.set_placement() there with replicas => NULL.");
}

RpNode *
rp_shell_node(const RpShell *shell)
{
	RpNode *node = rp_node_current();

	if (RecoveryInProgress())
		rp_shell_refuse(shell, "use a standby server for");
	if (IsolationIsSerializable())
		rp_shell_refuse(shell, "use the isolation level SERIALIZABLE for");
	if (IsParallelWorker() && TransactionIdIsValid(GetTopTransactionIdIfAny()))
		rp_shell_refuse(shell, "use a parallel worker of a writing transaction for");
	if (rp_node_is_starting(node))
		node = rp_node_start_await(rp_monotonic_us() + START_WAIT_US);
	/* a worker asks for confirmations, or refreshes a materialized view if a hub has the rows */
	if (!rp_in_worker)
		spoke_refuse(node, shell);
	if (node != NULL && (node->status == RP_NODE_ACTIVE || node->status == RP_NODE_CATCHUP ||
						 node->status == RP_NODE_LEAVING))
		return node;
	ResetPlanCache(); /* if the node has left its group, the table is an ordinary one */
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("cannot use table \"%s\", because this node has no replica of it, and is not "
				   "active",
				   shell->name),
			errhint("Use a node that has a replica: %s.", rp_holders_text(shell->relid)));
}

/* Memory context callback. */
static void
request_freed(void *request)
{
	rp_handle_drop(&((RpRequest *) request)->cursor);
}

RpRequest *
rp_request_make(RpShell *shell, P2pFetchStep step, const List *columns)
{
	RpRequest *request = palloc0_object(RpRequest);
	StringInfoData names;
	ListCell *cell;

	if (rp_definition_is_new(shell->relid))
		rp_definition_refuse(shell);
	request->shell = shell;
	request->fetch.step = step;
	strlcpy(request->fetch.schema, shell->schema, sizeof(request->fetch.schema));
	strlcpy(request->fetch.table, shell->name, sizeof(request->fetch.table));
	strlcpy(request->fetch.owner, GetUserNameFromId(rp_table_owner(shell->relid), false),
			sizeof(request->fetch.owner));
	initStringInfo(&names);
	foreach(cell, columns)
	{
		rp_codec_put_text(&names,
						  NameStr(TupleDescAttr(shell->desc, lfirst_int(cell) - 1)->attname));
		rp_codec_put_type(&shell->codecs[lfirst_int(cell) - 1], &names);
	}
	request->fetch.columns = rp_bytes_of(&names);
	initStringInfo(&request->answer);
	request->freed = (MemoryContextCallback) {.func = request_freed, .arg = request};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &request->freed);
	return request;
}

/* Raise the error in an answer. */
pg_noreturn static void
error_raise(RpRequest *request, P2pFetchResult result, const char *holder)
{
	char *fields[P2P_FETCH_ERROR_FIELDS];

	for (int i = 0; i < P2P_FETCH_ERROR_FIELDS; i++)
		fields[i] = rp_peer_answer_value(&request->r);
	if (fields[0] == NULL || strlen(fields[0]) != 5 || fields[1] == NULL)
		rp_codec_refuse();
	if (result == P2P_FETCH_UNFIT)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("table \"%s\" has another definition on node \"%s\"", request->shell->name,
					   holder),
				errdetail("That node says: %s.", fields[1]), errhint(SCHEMA_HINT));
	ereport(ERROR,
			errcode(MAKE_SQLSTATE(fields[0][0], fields[0][1], fields[0][2], fields[0][3],
								  fields[0][4])),
			errmsg_internal("%s", fields[1]),
			fields[2] != NULL ? errdetail_internal("%s", fields[2]) : 0,
			fields[3] != NULL ? errhint("%s", fields[3]) : 0);
}

/*
 * Send a request as it is, and read the result. 0: the connection has failed, and *error says why.
 */
static P2pFetchResult
exchange(RpNode *node, RpRequest *request, int slot, RpReading *reading, char **error)
{
	P2pFetchResult result;

	resetStringInfo(&request->answer);
	if (!rp_holder_call(node, slot, &request->fetch, &request->answer, error))
		return 0;
	p2p_reader_init(&request->r, request->answer.data, (size_t) request->answer.len);
	if (p2p_get_fetch_result(&request->r, &result, &reading->vector, &reading->schema) != P2P_OK)
		rp_codec_refuse();
	if (result != P2P_FETCH_ROWS ||
		request->answer.data[request->answer.len - 1] != P2P_FETCH_TAG_MORE)
		rp_handle_ended(&request->cursor);
	return result;
}

/* Ask one holder, in the snapshot that the view has there, or else in a new one. */
static P2pFetchResult
holder_ask(RpNode *node, RpRequest *request, int slot, char **error)
{
	Remote *remote = request->view != NULL ? remote_at(request->view, slot) : NULL;
	bool is_new = remote == NULL || remote->tables == NIL;
	RpReading *reading = &request->reading;
	P2pFetchResult result;

	if (is_new)
	{
		reading->lsn =
			rp_order_demand(node, remote != NULL ? rp_order_any_lsn(node) : request->needed,
							&request->fetch.seen);
		reading->at_us = rp_monotonic_us();
	}
	if (is_new && remote != NULL)
	{
		rp_handle_drop(&remote->handle);
		rp_handle_take(&remote->handle, slot);
	}
	if (request->fetch.step == P2P_FETCH_QUERY)
		rp_handle_take(&request->cursor, slot);
	request->fetch.snapshot = remote != NULL ? remote->handle.number : 0;
	request->fetch.cursor = request->cursor.number;
	result = exchange(node, request, slot, reading, error);
	if (result != P2P_FETCH_ROWS)
	{
		if (is_new && remote != NULL)
			rp_handle_drop(&remote->handle);
		return result;
	}
	if (is_new)
		rp_order_answered(node, slot, &reading->vector);
	if (remote != NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(request->view->memory);

		if (is_new)
			remote->reading = *reading;
		*reading = remote->reading;
		remote->tables = list_append_unique_oid(remote->tables, request->shell->relid);
		MemoryContextSwitchTo(old);
	}
	last_slot = slot;
	return result;
}

/* Return the priority of a member: higher if it is up to date, connected, and near. */
static int64
holder_merit(RpNode *node, int slot)
{
	int64 rtt_us = ((volatile RpContact *) &node->contacts->members[slot])->rtt_us;

	return (rp_holder_service(node, slot) == P2P_SERVICE_FULL ? INT64CONST(1) << 62 : 0) +
		   (slot == last_slot ? INT64CONST(1) << 61 : 0) - (rtt_us < 0 ? USECS_PER_SEC : rtt_us);
}

/*
 * Return the slots of the reachable members that are on the list, or that are not; the best first.
 */
static List *
candidates(RpNode *node, const RpShell *shell, bool listed)
{
	List *slots = NIL;

	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		int at = 0;

		if (!rp_holder_may_serve(node, slot, &shell->placement, listed))
			continue;
		while (at < list_length(slots) &&
			   holder_merit(node, list_nth_int(slots, at)) >= holder_merit(node, slot))
			at++;
		slots = list_insert_nth_int(slots, at, slot);
	}
	return slots;
}

/* Return whether a result means that no member has answered, or none with a replica. */
static bool
is_fruitless(P2pFetchResult result)
{
	return result == 0 || result == P2P_FETCH_NO_REPLICA;
}

/* Return whether a result ends the search for a holder. */
static bool
is_final(P2pFetchResult result)
{
	return result == P2P_FETCH_ROWS || result == P2P_FETCH_UNFIT || result == P2P_FETCH_FAILED;
}

/*
 * Ask members until the result is final. Otherwise return the most promising result, or 0 if none
 * has answered.
 */
static P2pFetchResult
members_ask(RpNode *node, RpRequest *request, const List *slots, int *asked, char **error)
{
	P2pFetchResult best = 0;
	ListCell *cell;

	foreach(cell, slots)
	{
		P2pFetchResult result = holder_ask(node, request, *asked = lfirst_int(cell), error);

		if (is_final(result))
			return result;
		if (result != 0 && (best == 0 || result < best))
			best = result;
	}
	return best;
}

/* Report the loss of the holder on which a statement or transaction began to read a table. */
pg_noreturn static void
loss_report(RpNode *node, const RpShell *shell, int slot, const char *error)
{
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg("node \"%s\" cannot show table \"%s\" any more as this transaction has read it "
				   "there",
				   node->members[slot].name, shell->name),
			error != NULL ? errdetail_internal("%s", error) : 0,
			errhint("Run the transaction again. Another node with a replica is asked then."));
}

/* ERROR, because no holder has answered. */
pg_noreturn static void
failure_report(const RpShell *shell, P2pFetchResult best, const char *error)
{
	if (is_fruitless(best))
		spoke_refuse(rp_node_current(), shell);
	if (best == P2P_FETCH_BEHIND)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("no node with a replica of table \"%s\" is up to date", shell->name),
				errdetail("These nodes lack changes that this node has, or the table is locked "
						  "there: %s.",
						  rp_holders_text(shell->relid)),
				errhint("Run the transaction again. replp2p.health() says why changes are not "
						"applied."));
	if (best == P2P_FETCH_NO_REPLICA)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("no node that has answered has a replica of table \"%s\"", shell->name),
				errdetail("The table may have been renamed, moved or dropped there: %s.",
						  rp_holders_text(shell->relid)),
				errhint(SCHEMA_HINT));
	ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
			errmsg("could not reach a node that has a replica of table \"%s\"", shell->name),
			error != NULL ? errdetail_internal("%s", error) : 0,
			errhint("These nodes are listed with one: %s. replp2p.health() says what to do.",
					rp_holders_text(shell->relid)));
}

/* ERROR if the holder may have read another table. ALTER SCHEMA does not wait for our lock. */
static void
name_check(const RpShell *shell)
{
	AcceptInvalidationMessages();
	if (rp_table_of(shell->schema, shell->name) != shell->relid)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("the schema of table \"%s\" was renamed during the statement", shell->name),
				errhint("Run the transaction again."));
}

/* An error can quote a row, too, but does not say how recent that is. Ask its holder. */
static const RpReading *
reading_ask(RpNode *node, const RpRequest *failed, int slot)
{
	RpRequest *request = rp_request_make(failed->shell, P2P_FETCH_OPEN, NIL);
	char *error = NULL;

	if (holder_ask(node, request, slot, &error) != P2P_FETCH_ROWS)
		loss_report(node, failed->shell, slot, error);
	return &request->reading;
}

/* ERROR unless the client may see an answer. It can be newer than a REVOKE. */
static void
answer_check(RpNode *node, const RpRequest *request, const RpReading *reading)
{
	static const PlannedStmt *checked = NULL;
	static uint64 invalidations;
	static Oid user;

	rp_order_await_schema(node, reading);
	name_check(request->shell);
	if (request->reader == NULL || (request->reader == checked && user == GetUserId() &&
									invalidations == SharedInvalidMessageCounter))
		return;
	checked = NULL;
	user = GetUserId();
	invalidations = SharedInvalidMessageCounter;
	(void) rp_permissions_check(request->reader);
	checked = request->reader;
}

bool
rp_request_send(RpRequest *request, bool may_be_unfit)
{
	const RpShell *shell = request->shell;
	RpNode *node = rp_shell_node(shell);
	const Remote *bound = remote_of_table(request->view, shell->relid);
	int64 hope_us = rp_monotonic_us();
	P2pFetchResult result;
	char *error = NULL;
	int slot;

	for (;;)
	{
		if (bound != NULL && bound->handle.number == 0)
			loss_report(node, shell, bound->handle.slot, error);
		result = members_ask(node, request,
							 bound != NULL ? list_make1_int(bound->handle.slot)
										   : candidates(node, shell, true),
							 &slot, &error);
		if (is_fruitless(result) && bound != NULL)
			loss_report(node, shell, bound->handle.slot, error);
		if (is_fruitless(result))
		{
			P2pFetchResult unlisted =
				members_ask(node, request, candidates(node, shell, false), &slot, &error);

			result = is_fruitless(unlisted) ? result : unlisted;
		}
		if (is_final(result))
			break;
		if (result == P2P_FETCH_CATCHING_UP)
			hope_us = rp_monotonic_us();
		if (rp_monotonic_us() - hope_us > (is_fruitless(result) ? NOTICE_US : RP_ORDER_TIMEOUT_US))
			failure_report(shell, result, error);
		if (is_fruitless(result))
			rp_pause(ASK_AGAIN_MS, RP_WAIT_RETRY);
	}
	if (result != P2P_FETCH_UNFIT)
		answer_check(node, request,
					 result == P2P_FETCH_ROWS ? &request->reading
											  : reading_ask(node, request, slot));
	if (result == P2P_FETCH_FAILED || (result == P2P_FETCH_UNFIT && !may_be_unfit))
		error_raise(request, result, node->members[slot].name);
	return result == P2P_FETCH_ROWS;
}

P2pFetchResult
rp_replica_confirm(RpShell *shell, int slot)
{
	RpNode *node = rp_shell_node(shell);
	char *error = NULL;

	if (!rp_holder_is_reachable(node, slot))
		return 0;
	return holder_ask(node, rp_request_make(shell, P2P_FETCH_CONFIRM, NIL), slot, &error);
}

void
rp_request_continue(RpRequest *request)
{
	RpNode *node = rp_shell_node(request->shell);
	int slot = request->cursor.slot;
	P2pFetchResult result = 0;
	char *error = NULL;
	RpReading none;

	Assert(request->fetch.step == P2P_FETCH_QUERY || request->fetch.step == P2P_FETCH_MORE);
	request->fetch.step = P2P_FETCH_MORE;
	request->fetch.columns = request->fetch.query = request->fetch.values = (P2pBytes) {0};
	if (request->cursor.number != 0)
		result = exchange(node, request, slot, &none, &error);
	if (result == P2P_FETCH_FAILED)
		error_raise(request, result, node->members[slot].name);
	if (result != P2P_FETCH_ROWS)
		loss_report(node, request->shell, slot, error);
}

P2pFetchTag
rp_request_tag(RpRequest *request)
{
	P2pFetchTag tag;

	if (p2p_get_fetch_tag(&request->r, request->fetch.step, &tag) != P2P_OK)
		rp_codec_refuse();
	return tag;
}

HeapTuple
rp_request_row(RpRequest *request, const List *columns)
{
	RpShell *shell = request->shell;
	Datum values[MaxHeapAttributeNumber];
	bool nulls[MaxHeapAttributeNumber];
	ListCell *cell;

	memset(nulls, true, sizeof(bool) * (size_t) shell->desc->natts);
	foreach(cell, columns)
	{
		int i = lfirst_int(cell) - 1;

		values[i] = rp_codec_get(&shell->codecs[i], &request->r, &nulls[i]);
	}
	return heap_form_tuple(shell->desc, values, nulls);
}

int
rp_request_keys(RpRequest *request, const List *columns, const Datum *keys, int n, HeapTuple *rows)
{
	RpShell *shell = request->shell;
	RpNode *node = rp_shell_node(shell);
	StringInfoData values;
	RpOwner before = {0};
	P2pFetchTag tag;
	int sent = 0;
	int answered = 0;

	Assert(request->fetch.step == P2P_FETCH_KEYS && n > 0);
	initStringInfo(&values);
	appendBinaryStringInfo(&values, shell->key_types.data, shell->key_types.len);
	if (shell->has_text)
		rp_client_begin_pinned(&before);
	for (; sent < n && (size_t) values.len < P2P_FETCH_MAX_BLOCK / 2; sent++, keys += shell->key.n)
	{
		XLogRecPtr lsn = rp_order_key_lsn(node, rp_shell_key_hash(shell, keys));

		request->needed = Max(request->needed, lsn);
		for (int k = 0; k < shell->key.n; k++)
			rp_codec_put(&shell->codecs[shell->key.columns[k] - 1], &values, keys[k], false);
	}
	if ((size_t) values.len > P2P_FETCH_MAX_BLOCK)
		rp_shell_refuse(shell, "look up such a long key in");
	request->fetch.values = rp_bytes_of(&values);
	(void) rp_request_send(request, false);
	while ((tag = rp_request_tag(request)) >= P2P_FETCH_TAG_ROW && answered < sent)
		rows[answered++] = tag == P2P_FETCH_TAG_ROW ? rp_request_row(request, columns) : NULL;
	rp_owner_end(&before);
	if (answered == 0 || tag >= P2P_FETCH_TAG_ROW)
		rp_codec_refuse();
	return answered;
}
