/*
 * statement.c
 *	  Answers STATEMENT: runs what a client of another member writes to tables that have their home here.
 *
 * The session has a transaction block that follows the transaction of the client (core/p2p_statement.h). The
 * first RUN opens it, as BEGIN does for a copy (copy.c). Each further step checks that it is still open.
 *
 *	  no transaction --RUN--> open --COMMIT or ROLLBACK--> no transaction
 *	  no transaction --READ--> no transaction
 *
 * Who runs it. The sender names a role, and proves only that it is a member. So the role must exist here, and must
 * not be a superuser or able to become one, whatever the sender says. The statement runs in a security context in
 * which SET ROLE, SET SESSION AUTHORIZATION and set_config() cannot change the role (support/owner.h). The role's
 * rights are those that it has here. Deferred triggers run as the role, too, and not as the role of the session, which
 * could change its password, for example, so that no node can connect any more. Cursors end with the transaction.
 *
 * A member can run statements only here, and only if this node is the home of a table (rp_statement_accept()).
 *
 * Each statement runs in a subtransaction. So an error undoes that statement, and reaches the client as a sealed
 * reply. What happens to the transaction is the client's decision.
 *
 * If the client's server goes away, the server ends this session, which would keep locks otherwise.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "tcop/pquery.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#include "utils/timeout.h"

#include "link/peer_call.h"
#include "node/applied.h"
#include "node/faults.h"
#include "rows/transaction.h"
#include "serve/copy_answer.h"
#include "serve/give_way.h"
#include "serve/plans.h"
#include "serve/session.h"
#include "serve/statement.h"
#include "support/compat.h"
#include "support/monotonic.h"
#include "support/owner.h"
#include "support/role_power.h"
#include "wal/barrier.h"

/* Longest wait for the seq of a transaction that has committed. */
#define SEQ_WAIT_MS 2000

/* Settings of the session that end it soon after the client's server has gone away. */
static const char *const session_settings[][2] = {
	{"client_connection_check_interval", "1s"},
	{"tcp_keepalives_idle", "5"},
	{"tcp_keepalives_interval", "2"},
	{"tcp_keepalives_count", "3"},
};

static LocalTransactionId transaction = InvalidLocalTransactionId;
static bool running = false;
static bool accepted = false;	/* the transaction */
static const char *unbegun = NULL;	/* the text of the statement, until its own query begins */

static void transaction_required(void);
static void transaction_begin(RpNode *node, const P2pStatement *statement);
static ErrorData *run(const P2pStatement *statement, RpCopyAnswer *answer);
static ErrorData *commit(RpNode *node, const P2pStatement *statement, RpCopyAnswer *answer);
static void error_put(const ErrorData *error, RpCopyAnswer *answer);

bool
rp_statement_is_next(void)
{
	return !running && transaction != InvalidLocalTransactionId && IsTransactionBlock() &&
		transaction == rp_exchange_transaction();
}

bool
rp_statement_is_running(void)
{
	return running;
}

void
rp_statement_accept(void)
{
	accepted = true;
}

bool
rp_statement_is_accepted(void)
{
	return accepted;
}

void
rp_statement_accepted_required(void)
{
	if (!accepted)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("this node is not the home of a table in the statement"),
				 errhint("If the home has just changed, run the transaction again.")));
}

bool
rp_statement_query_begin(const char *text)
{
	bool		is_own = unbegun != NULL && text != NULL && strcmp(text, unbegun) == 0;

	if (is_own)
		unbegun = NULL;
	return is_own;
}

void
rp_serve_statement(RpNode *node, int slot, const P2pStatement *statement, StringInfo reply)
{
	char	   *level = psprintf("level %u", statement->level);
	ErrorData  *error = NULL;
	RpCopyAnswer answer;
	uint8		result = P2P_STEP_DONE;

	if ((statement->step == P2P_STEP_RUN && statement->opens) || statement->step == P2P_STEP_READ)
		transaction_begin(node, statement);
	else if (statement->step != P2P_STEP_GIVE_WAY)
		transaction_required();
	rp_answer_begin(&answer, node, reply);
	rp_answer_keep(&answer, MaxAllocSize / 2);
	rp_answer_put(&answer, &result, 1);
	switch (statement->step)
	{
		case P2P_STEP_RUN:
			if (statement->text.length > 0)
				error = run(statement, &answer);
			if (statement->opens)
				BeginTransactionBlock();	/* the block is open when the CALL has ended; likewise the following */
			break;
		case P2P_STEP_READ:
			XactReadOnly = true;
			transaction = InvalidLocalTransactionId;	/* it ends with the CALL */
			error = run(statement, &answer);
			break;
		case P2P_STEP_SAVEPOINT:
			DefineSavepoint(level);
			break;
		case P2P_STEP_RELEASE:
			ReleaseSavepoint(level);
			break;
		case P2P_STEP_ROLLBACK_TO:
			RollbackToSavepoint(level);
			break;
		case P2P_STEP_COMMIT:
			if (IsSubTransaction())		/* the CALL belongs to it, and would end with it */
				ereport(ERROR,
						(errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
						 errmsg("savepoints of another node's client are still open")));
			error = commit(node, statement, &answer);
			break;
		case P2P_STEP_ROLLBACK:
			transaction = InvalidLocalTransactionId;
			(void) UserAbortTransactionBlock(false);
			break;
		case P2P_STEP_GIVE_WAY:
			rp_give_way(node, slot, statement, &answer);
			break;
	}
	if (error != NULL)
		error_put(error, &answer);
	rp_answer_send_kept(&answer);
	rp_answer_end(&answer);
}

/* ERROR unless the session is still in the transaction that the first RUN has opened. */
static void
transaction_required(void)
{
	if (!rp_statement_is_next())
		ereport(ERROR,
				(errcode(ERRCODE_NO_ACTIVE_SQL_TRANSACTION),
				 errmsg("the transaction of another node's client has ended")));
}

/* Give this session the settings that it needs to run statements. Returns false if it has them. */
static bool
session_prepare(void)
{
	static bool prepared = false;

	if (prepared)
		return false;
	for (size_t i = 0; i < lengthof(session_settings); i++)
		SetConfigOption(session_settings[i][0], session_settings[i][1], PGC_USERSET, PGC_S_SESSION);
	/* the server starts this timer with a statement, and this one has begun */
	if (!get_timeout_active(CLIENT_CONNECTION_CHECK_TIMEOUT))
		enable_timeout_after(CLIENT_CONNECTION_CHECK_TIMEOUT, client_connection_check_interval);
	rp_settings_pin();
	prepared = true;
	return true;
}

/*
 * Start a transaction that sees at least what the client has seen. Usually, this can be the transaction in which the CALL has
 * begun.
 */
static void
transaction_begin(RpNode *node, const P2pStatement *statement)
{
	static RpPatience patience;
	static const int isolation[] = {XACT_READ_COMMITTED, XACT_REPEATABLE_READ, XACT_SERIALIZABLE};
	P2pVector	applied;

	if (IsTransactionBlock())
		ereport(ERROR,
				(errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				 errmsg("there is already a transaction in progress")));
	rp_vector_applied(node, &applied);
	if (session_prepare() || XactIsoLevel != isolation[statement->isolation] || IsolationUsesXactSnapshot() ||
		!p2p_vector_covers(&applied, &statement->seen))
	{
		rp_exchange_renew_transaction();
		rp_applied_await_briefly(node, &statement->seen, &patience);
		XactIsoLevel = isolation[statement->isolation];
	}
	AcceptInvalidationMessages();	/* schema changes belong to what the client has seen */
	if (statement->step == P2P_STEP_RUN)
		rp_call_holds_snapshot = false;	/* the transaction does not end with the answer */
	transaction = rp_exchange_transaction();
	accepted = false;
}

/* Return the role that the client's server has named; ERROR unless it exists, and is an ordinary one. */
static Oid
role_required(const char *name)
{
	Oid			role = get_role_oid(name, true);

	if (!OidIsValid(role))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errmsg("role \"%s\" does not exist at the home of the table", name),
				 errhint("Create the role on that node, too.")));
	if (role < FirstNormalObjectId || !rp_role_is_ordinary(role))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("statements of role \"%s\" are not accepted from other nodes", name),
				 errdetail("The role is a superuser at the home of the table, or can become one."),
				 errhint("Run the statement there, or as another role.")));
	return role;
}

/* Read the next setting of the client. Returns false after the last one. */
static bool
setting_next(P2pReader *r, char **name, char **value)
{
	if (p2p_reader_left(r) == 0)
		return false;
	*name = rp_peer_answer_value(r);
	*value = rp_peer_answer_value(r);
	if (*name == NULL || *value == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_PROTOCOL_VIOLATION),
				 errmsg("a setting of another node's client is malformed")));
	return true;
}

/* Take on the client's settings, with the rights of the role that the process has become. */
static void
settings_take(const P2pStatement *statement)
{
	const P2pBytes *blocks[] = {&statement->user_settings, &statement->settings};
	char	   *name;
	char	   *value;
	char		wait[32];
	P2pReader	r;

	for (size_t i = 0; i < lengthof(blocks); i++)
	{
		p2p_reader_init(&r, blocks[i]->bytes, blocks[i]->length);
		while (setting_next(&r, &name, &value))
			rp_setting_lend(name, value);
	}
	snprintf(wait, sizeof(wait), "%ums", Min(statement->lock_wait_ms, PG_INT32_MAX));
	rp_setting_lend("lock_timeout", wait);
}

/* Let the commit wait for other nodes as the client wants it. The next message resets this (exchange.c). */
static void
synchronous_commit_take(const P2pStatement *statement)
{
	char	   *name;
	char	   *value;
	P2pReader	r;

	p2p_reader_init(&r, statement->settings.bytes, statement->settings.length);
	while (setting_next(&r, &name, &value))
	{
		if (strcmp(name, "synchronous_commit") == 0)
			SetConfigOption(name, value, PGC_USERSET, PGC_S_SESSION);
	}
}

/* Add the result of a statement that has run. Values do not depend on the client's settings. */
static void
result_put(RpCopyAnswer *answer)
{
	SPITupleTable *table = SPI_tuptable;
	int			columns = table != NULL ? table->tupdesc->natts : 0;
	uint64		rows = table != NULL ? table->numvals : 0;

	rp_answer_put_u64(answer, SPI_processed);
	rp_answer_put_u64(answer, rows);
	rp_answer_put_u32(answer, (uint32) columns);
	for (uint64 row = 0; row < rows; row++)
	{
		for (int column = 1; column <= columns; column++)
		{
			char	   *value = SPI_getvalue(table->vals[row], table->tupdesc, column);

			rp_answer_put_value(answer, value);
			if (value != NULL)
				pfree(value);
		}
		CHECK_FOR_INTERRUPTS();
	}
}

/* ERROR if no table has its home here. */
static void
home_required(RpNode *node)
{
	uint32		homes = pg_atomic_read_u32(&node->homes);

	if (rp_node_faults(node) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("this node has lost its state, so other nodes cannot use its tables"),
				 errhint("Run the transaction again. Other nodes will soon know.")));
	if (homes == RP_HOMES_NONE || homes == RP_HOMES_ELSEWHERE)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("this node is not the home of any table"),
				 errhint("If the home of a table has just changed, run the transaction again.")));
}

/* Let now() return the client's time. Rows get it as a default, and all other nodes would refuse an invalid one. */
static void
now_take(const P2pStatement *statement)
{
	if (!IS_VALID_TIMESTAMP(statement->transaction_time) || !IS_VALID_TIMESTAMP(statement->statement_time))
		ereport(ERROR,
				(errcode(ERRCODE_DATETIME_VALUE_OUT_OF_RANGE),
				 errmsg("a statement of another node has an invalid time"),
				 errhint("No node sends such a statement. The node that sent it may be hostile.")));
	rp_now_set(statement->transaction_time, statement->statement_time);
}

/*
 * Show the statement in pg_stat_activity, as one of its role. The session belongs to the role for peers, which may
 * read nothing, and would see the values in it.
 */
static void
activity_show(Oid role, const char *text)
{
	volatile PgBackendStatus *entry = MyBEEntry;

	PGSTAT_BEGIN_WRITE_ACTIVITY(entry);
	entry->st_userid = role;
	PGSTAT_END_WRITE_ACTIVITY(entry);
	pgstat_report_activity(STATE_RUNNING, text);
}

/* Run a statement by SPI. Plans are kept only for statements with parameters. */
static void
execute(const P2pStatement *statement)
{
	const RpKeptPlan *kept = NULL;
	SPIExecuteOptions options = {0};
	const char *text;
	int			result;

	if (statement->types.length > 0)
	{
		kept = rp_plan_find(statement);
		options.params = rp_plan_parameters(kept, statement);
		if (kept == NULL)
			kept = rp_plan_make(statement, options.params);
		if (rp_plan_needs_values(kept))
			rp_setting_lend("plan_cache_mode", "force_custom_plan");
	}
	text = kept != NULL ? kept->text : rp_statement_text(statement);
	activity_show(GetUserId(), text);
	unbegun = text;
	result = kept != NULL ? SPI_execute_plan_extended(kept->plan, &options) : SPI_execute(text, false, 0);
	if (result < 0)
		elog(ERROR, "could not run a statement of another node");
	rp_statement_accepted_required();	/* a rule can have replaced the statement by nothing */
}

/* Run a statement as its role. An ERROR may end this anywhere. */
static void
statement_run(const P2pStatement *statement, RpCopyAnswer *answer)
{
	RpOwner		before;
	int			level;

	home_required(answer->node);
	PushActiveSnapshot(GetTransactionSnapshot());
	rp_role_begin(role_required(statement->role), false, &before);
	running = true;
	level = NewGUCNestLevel();
	settings_take(statement);
	now_take(statement);
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "SPI_connect failed");
	execute(statement);
	if (statement->step == P2P_STEP_READ)
		rp_role_finish();		/* the transaction ends with the CALL, as the role for peers */
	running = false;
	AtEOXact_GUC(false, level);
	result_put(answer);
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "SPI_finish failed");
	rp_owner_end(&before);
	PopActiveSnapshot();
}

/* Run a statement in a subtransaction. Returns the error that has undone it, or NULL. */
static ErrorData *
run(const P2pStatement *statement, RpCopyAnswer *answer)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData  *volatile error = NULL;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		statement_run(statement, answer);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	running = false;
	unbegun = NULL;
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return error;
}

/* Run deferred triggers as the client's role, and close its cursors. */
static void
deferred_run(const P2pStatement *statement)
{
	RpOwner		before;
	int			level;

	rp_role_begin(role_required(statement->role), false, &before);
	level = NewGUCNestLevel();
	settings_take(statement);
	running = true;
	rp_role_finish();
	running = false;
	AtEOXact_GUC(false, level);
	rp_owner_end(&before);
}

/* Add the seq that covers the last commit of this session, or 0. */
static void
seq_put(RpNode *node, RpCopyAnswer *answer)
{
	uint64		seq = 0;

	if (rp_captured_await(node, XactLastCommitEnd, rp_monotonic_us() + SEQ_WAIT_MS * INT64CONST(1000)))
	{
		SpinLockAcquire(&node->vector_lock);
		seq = node->members[RP_SELF].captured_seq;
		SpinLockRelease(&node->vector_lock);
	}
	rp_answer_put_u64(answer, seq);
}

/*
 * Commit, and add the seq that covers the transaction. Returns the error that has rolled it back, or NULL. Then the
 * session is in a new transaction, as after rp_exchange_renew_transaction().
 */
static ErrorData *
commit(RpNode *node, const P2pStatement *statement, RpCopyAnswer *answer)
{
	MemoryContext context = CurrentMemoryContext;
	ErrorData  *volatile error = NULL;

	transaction = InvalidLocalTransactionId;
	PG_TRY();
	{
		deferred_run(statement);	/* first: a trigger may have subtransactions */
		(void) EndTransactionBlock(false);
		synchronous_commit_take(statement);
		rp_exchange_renew_transaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		AbortOutOfAnyTransaction();
		ActivePortal->portalSnapshot = NULL;	/* the abort has freed it */
		StartTransactionCommand();
	}
	PG_END_TRY();
	running = false;
	MemoryContextSwitchTo(context);
	if (error == NULL && statement->level > 0)
		seq_put(node, answer);
	else if (error == NULL)
		rp_answer_put_u64(answer, 0);
	return error;
}

/* Replace the answer by an error. */
static void
error_put(const ErrorData *error, RpCopyAnswer *answer)
{
	const char *const fields[P2P_STEP_ERROR_FIELDS] = {
		unpack_sql_state(error->sqlerrcode), error->message, error->detail, error->hint, error->context,
		error->schema_name, error->table_name, error->column_name, error->datatype_name, error->constraint_name
	};
	uint8		result = P2P_STEP_FAILED;

	resetStringInfo(answer->kept);
	rp_answer_put(answer, &result, 1);
	for (size_t i = 0; i < lengthof(fields); i++)
		rp_answer_put_value(answer, fields[i]);
}
