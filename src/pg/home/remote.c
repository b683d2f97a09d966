/*
 * remote.c
 *	  The transaction at the home of a table that follows the one of this session.
 *
 * A transaction uses one of the session's connections (connection.c):
 *
 *	  here							there (serve/statement.c)
 *	  first statement				RUN, which opens a transaction
 *	  further statements			RUN, after savepoints for subtransactions that have begun here
 *	  ROLLBACK TO, exceptions		ROLLBACK_TO, before the next step
 *	  before the commit record		COMMIT. Then this waits until the changes have arrived here
 *	  abort							ROLLBACK, whose answer is read before the next use
 *
 * Nothing waits for the network while a transaction or subtransaction aborts. A connection on which an answer is
 * outstanding is closed then, and the home rolls back.
 *
 * If the connection is lost, the changes there are gone, so this transaction can only be rolled back, even to the end
 * of a savepoint. If it is lost during COMMIT, nobody here knows the outcome, and the error says so. While COMMIT
 * runs, the session cannot be cancelled for that reason.
 *
 * Callbacks are registered with the first connection, so other sessions do not pay for them.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "storage/predicate.h"
#include "storage/proc.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/varlena.h"

#include "p2p_statement.h"

#include "home/connection.h"
#include "home/remote.h"
#include "link/peer_call.h"
#include "node/applied.h"
#include "schema/run.h"
#include "support/compat.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/user_settings.h"
#include "wal/barrier.h"

/* Longest wait until capture has read what was committed here before. */
#define CAPTURE_WAIT_MS 2000

/*
 * Settings that a statement has there as in this session, besides search_path: on them depends what its text and its values
 * mean, which rows it sees, how it is planned, and when it is committed.
 */
static const char *const followed[] = {
	RP_MEANING_SETTINGS,
	"xmlbinary",
	"quote_all_identifiers",
	"default_text_search_config",
	"row_security",
	"plan_cache_mode",
	"synchronous_commit",
};

/* The transaction there. */
static struct
{
	RpNode	   *node;
	int			slot;			/* RP_SELF: there is none */
	char		name[NAMEDATALEN];
	int			depth;			/* its nesting level; 0: it is not open yet */
	int			followed;		/* levels up to this belong to the present ones here */
	int			undone;			/* this level and those above it were rolled back here; 0: none */
	Oid			role;			/* of the last statement */
	bool		arrives;		/* it can have changed rows that are here, too */
	bool		calling;		/* an answer is outstanding */
	bool		lost;
} remote;

static void step(P2pStatement *statement, StringInfo answer);
static void follow(int level);
static void remote_commit(void);
static void remote_abort(void);

const char *
rp_remote_node(void)
{
	return remote.slot != RP_SELF ? remote.name : NULL;
}

void
rp_remote_await_arrival(void)
{
	remote.arrives = true;
}

static void
remote_xact_event(XactEvent event, void *arg)
{
	(void) arg;
	if (remote.slot == RP_SELF)
		return;
	switch (event)
	{
		case XACT_EVENT_PRE_COMMIT:
			remote_commit();
			break;
		case XACT_EVENT_PRE_PREPARE:
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot PREPARE a transaction that has written to node \"%s\"", remote.name),
					 errhint("Use COMMIT.")));
			break;
		case XACT_EVENT_ABORT:
			remote_abort();
			break;
		default:
			break;
	}
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT)
		memset(&remote, 0, sizeof(remote));
}

/* Note what follow() has to do before the next step. */
static void
remote_subxact_event(SubXactEvent event, SubTransactionId subtransaction, SubTransactionId parent, void *arg)
{
	int			level = GetCurrentTransactionNestLevel();

	(void) subtransaction;
	(void) parent;
	(void) arg;
	if (remote.slot == RP_SELF || remote.followed < level ||
		(event != SUBXACT_EVENT_COMMIT_SUB && event != SUBXACT_EVENT_ABORT_SUB))
		return;
	if (event == SUBXACT_EVENT_ABORT_SUB)
		remote.undone = level;
	if (event == SUBXACT_EVENT_ABORT_SUB && remote.calling)
	{
		rp_connection_close(remote.slot);
		remote.lost = true;
		remote.calling = false;
	}
	remote.followed = level - 1;
}

bool
rp_remote_connect(RpNode *node, const char *name)
{
	static bool registered = false;
	int			slot = rp_member_by_name(node, name);

	if (!rp_remote_opens(node, name))
		return false;
	if (!registered)
	{
		RegisterXactCallback(remote_xact_event, NULL);
		RegisterSubXactCallback(remote_subxact_event, NULL);
		registered = true;
	}
	remote.node = node;
	remote.slot = slot;
	strlcpy(remote.name, name, sizeof(remote.name));
	return true;
}

/* ERROR, because the transaction there is gone. */
static void
loss_report(const char *why)
{
	ereport(ERROR,
			(errcode(ERRCODE_CONNECTION_FAILURE),
			 errmsg("lost the connection to node \"%s\", the home of a table", remote.name),
			 why != NULL ? errdetail_internal("%s", why) : 0,
			 errhint("What this transaction has written there is gone. Roll it back, and run it again.")));
}

/* Do one step of the transaction. Returns false if it is lost; *error then says why. */
static bool
call(const P2pStatement *statement, StringInfo answer, char **error)
{
	remote.calling = true;
	remote.lost = !rp_connection_call(remote.slot, statement, answer, error);
	remote.calling = false;
	return !remote.lost;
}

/* Raise the error that a statement has had there. */
static void
error_raise(P2pReader *r, const char *name, int64 began_us)
{
	char	   *fields[P2P_STEP_ERROR_FIELDS];
	int			code = ERRCODE_INTERNAL_ERROR;
	bool		waited;

	for (int i = 0; i < P2P_STEP_ERROR_FIELDS; i++)
		fields[i] = rp_peer_answer_value(r);
	if (fields[0] != NULL && strlen(fields[0]) == 5)
		code = MAKE_SQLSTATE(fields[0][0], fields[0][1], fields[0][2], fields[0][3], fields[0][4]);
	waited = code == ERRCODE_LOCK_NOT_AVAILABLE && (LockTimeout == 0 || LockTimeout > rp_home_lock_timeout_ms) &&
		rp_monotonic_us() - began_us >= rp_home_lock_timeout_ms * INT64CONST(1000);
	if (waited)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
				 errmsg("waited too long for a lock at node \"%s\", which may be a deadlock", name),
				 errdetail("A deadlock over two nodes is not detected. replp2p.home_lock_timeout is %d ms.",
						   rp_home_lock_timeout_ms),
				 errhint("Run the transaction again.")));
	ereport(ERROR,
			(errcode(code),
			 errmsg_internal("%s", fields[1] != NULL ? fields[1] : "unknown error"),
			 fields[2] != NULL ? errdetail_internal("%s", fields[2]) : 0,
			 fields[3] != NULL ? errhint("%s", fields[3]) : 0,
			 fields[4] != NULL ? errcontext("%s", fields[4]) : 0,
			 errcontext("statement at node \"%s\", the home of a table", name),
			 fields[5] != NULL ? err_generic_string(PG_DIAG_SCHEMA_NAME, fields[5]) : 0,
			 fields[6] != NULL ? err_generic_string(PG_DIAG_TABLE_NAME, fields[6]) : 0,
			 fields[7] != NULL ? err_generic_string(PG_DIAG_COLUMN_NAME, fields[7]) : 0,
			 fields[8] != NULL ? err_generic_string(PG_DIAG_DATATYPE_NAME, fields[8]) : 0,
			 fields[9] != NULL ? err_generic_string(PG_DIAG_CONSTRAINT_NAME, fields[9]) : 0));
}

/* Check how a step has ended. ERROR unless it was done. r is left after the result. */
static void
result_check(const StringInfoData *answer, P2pReader *r, const char *name, int64 began_us)
{
	p2p_reader_init(r, answer->data, (size_t) answer->len);
	if (p2p_get_u8(r) != P2P_STEP_DONE)
		error_raise(r, name, began_us);
}

/* Do one step. ERROR if it fails. */
static void
step(P2pStatement *statement, StringInfo answer)
{
	int64		began_us = rp_monotonic_us();
	char	   *error = NULL;
	P2pReader	r;

	initStringInfo(answer);
	if (!call(statement, answer, &error))
		loss_report(error);
	result_check(answer, &r, remote.name, began_us);
}

static void
level_step(P2pStep kind, int level)
{
	P2pStatement *statement = palloc0(sizeof(P2pStatement));
	StringInfoData answer;

	statement->step = kind;
	statement->level = (uint32) level;
	step(statement, &answer);
	pfree(answer.data);
	pfree(statement);
}

/* Bring the savepoints there to the nesting level that the transaction has here. */
static void
follow(int level)
{
	if (remote.undone > 0)
	{
		level_step(P2P_STEP_ROLLBACK_TO, remote.undone);
		remote.depth = remote.undone;
		remote.undone = 0;
	}
	if (remote.depth > remote.followed)
	{
		level_step(P2P_STEP_RELEASE, remote.followed + 1);
		remote.depth = remote.followed;
	}
	while (remote.depth < level)
	{
		level_step(P2P_STEP_SAVEPOINT, remote.depth + 1);
		remote.followed = ++remote.depth;
	}
}

/* Add a value in the form of p2p_copy.h. text: NULL for an SQL NULL. */
static void
value_add(StringInfo out, const char *text)
{
	size_t		length = text != NULL ? strlen(text) : 0;
	size_t		size = length + 16;
	P2pWriter	w;

	enlargeStringInfo(out, (int) size);
	p2p_writer_init(&w, out->data + out->len, size);
	p2p_put_u8(&w, text == NULL);
	p2p_put_block(&w, text, length);
	out->len += (int) w.length;
}

/*
 * Return the search_path for the home. A statement arrives there with the names of system objects unqualified, so
 * these must be found first, and temporary objects last. It has the same effect otherwise.
 */
static const char *
search_path_there(const char *path)
{
	List	   *schemas = NIL;
	ListCell   *cell;
	bool		has_system = false;

	(void) SplitIdentifierString(pstrdup(path), ',', &schemas);
	foreach(cell, schemas)
		has_system |= strcmp(lfirst(cell), "pg_catalog") == 0;
	return psprintf("%s%s%spg_temp", has_system ? "pg_catalog, " : "", path, path[0] != '\0' ? ", " : "");
}

static void
setting_add(StringInfo out, const char *name, const char *value)
{
	if (value == NULL)
		return;
	value_add(out, name);
	value_add(out, value);
}

/*
 * Policies and functions often read settings that an application has made up, such as app.tenant. Those of a cursor are
 * noted when it is opened: the caller of a SECURITY DEFINER function must not give the text of its query another meaning
 * before he fetches from it.
 */
void
rp_remote_settings(RpRemoteSettings *settings)
{
	ListCell   *cell;

	initStringInfo(&settings->server);
	initStringInfo(&settings->users);
	setting_add(&settings->server, "search_path", search_path_there(namespace_search_path));
	for (size_t i = 0; i < lengthof(followed); i++)
		setting_add(&settings->server, followed[i], GetConfigOption(followed[i], true, false));
	foreach(cell, rp_user_settings())
	{
		const char *value = GetConfigOption(lfirst(cell), true, false);

		setting_add(&settings->users, lfirst(cell), value != NULL ? value : "");	/* it was reset, but is known */
	}
}

static P2pBytes
block_of(const StringInfoData *bytes)
{
	return (P2pBytes) {(const uint8 *) bytes->data, (size_t) bytes->len};
}

/* Fill in what RUN and COMMIT have in common. */
static void
statement_prepare(P2pStatement *statement, P2pStep kind, Oid role, const RpRemoteSettings *settings)
{
	int			wait_ms = LockTimeout > 0 ? Min(LockTimeout, rp_home_lock_timeout_ms) : rp_home_lock_timeout_ms;

	if (settings->server.len + settings->users.len > P2P_STATEMENT_MAX_SETTINGS)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("the settings of this session are too long to be sent to another node")));
	statement->step = kind;
	statement->transaction_time = GetCurrentTransactionStartTimestamp();
	statement->statement_time = GetCurrentStatementStartTimestamp();
	statement->lock_wait_ms = (uint32) wait_ms;
	strlcpy(statement->role, GetUserNameFromId(role, false), sizeof(statement->role));
	statement->settings = block_of(&settings->server);
	statement->user_settings = block_of(&settings->users);
}

/* Let the first statement open the transaction there, in a state that has everything that a client can see here. */
static void
opening_prepare(RpNode *node, P2pStatement *statement)
{
	XLogRecPtr	committed = pg_atomic_read_u64(&node->commit_lsn);

	(void) rp_captured_await(node, committed, rp_monotonic_us() + CAPTURE_WAIT_MS * INT64CONST(1000));
	rp_vector_applied(node, &statement->seen);
	statement->opens = true;
	statement->isolation = XactIsoLevel == XACT_SERIALIZABLE ? 2 : XactIsoLevel == XACT_REPEATABLE_READ ? 1 : 0;
}

/* Fill in the text of a statement, and its parameters. */
static void
text_put(P2pStatement *statement, const RpText *text)
{
	StringInfoData types;
	StringInfoData values;
	ListCell   *type;
	ListCell   *value;
	size_t		length;

	initStringInfo(&types);
	initStringInfo(&values);
	forboth(type, text->types, value, text->values)
	{
		value_add(&types, strVal(lfirst(type)));
		value_add(&values, lfirst(value) != NULL ? strVal(lfirst(value)) : NULL);
	}
	statement->text = (P2pBytes) {(const uint8 *) text->text, strlen(text->text)};
	statement->recurs = text->recurs;
	statement->types = block_of(&types);
	statement->parameters = block_of(&values);
	length = statement->text.length + statement->types.length + statement->parameters.length;
	if (length > P2P_STATEMENT_MAX_TEXT)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("a statement of %zu bytes is too long to be sent to another node", length),
				 errhint("Split it into several statements.")));
}

/* Read how a statement has ended. Its rows follow. */
static void
rows_begin(RpRemoteRows *result, const char *name, int64 began_us)
{
	result_check(&result->bytes, &result->r, name, began_us);
	result->processed = p2p_get_u64(&result->r);
	result->rows = p2p_get_u64(&result->r);
	result->columns = p2p_get_u32(&result->r);
}

void
rp_remote_run(RpNode *node, const RpRemoteStatement *sent, RpRemoteRows *result)
{
	P2pStatement *statement = palloc0(sizeof(P2pStatement));
	int			level = GetCurrentTransactionNestLevel();
	int64		began_us;
	char	   *error = NULL;

	if (remote.lost)
		loss_report(NULL);
	remote.role = sent->role;
	statement_prepare(statement, P2P_STEP_RUN, sent->role, sent->settings);
	text_put(statement, sent->text);
	if (remote.depth == 0 && level > 1)
	{
		/* savepoints need an open transaction */
		P2pStatement *nothing = palloc(sizeof(P2pStatement));

		*nothing = *statement;
		nothing->text = nothing->types = nothing->parameters = (P2pBytes) {0};
		opening_prepare(node, nothing);
		step(nothing, &result->bytes);
		remote.depth = remote.followed = 1;
	}
	if (remote.depth == 0)
		opening_prepare(node, statement);
	else
		follow(level);

	began_us = rp_monotonic_us();
	initStringInfo(&result->bytes);
	if (!call(statement, &result->bytes, &error))
		loss_report(error);
	if (remote.depth == 0)
		remote.depth = remote.followed = 1;
	rows_begin(result, remote.name, began_us);
}

void
rp_remote_read(RpNode *node, const char *name, const RpRemoteStatement *sent, RpRemoteRows *result)
{
	P2pStatement *statement = palloc0(sizeof(P2pStatement));
	int			slot = rp_member_by_name(node, name);
	int64		began_us = rp_monotonic_us();
	char	   *error = NULL;

	if (remote.slot != RP_SELF && remote.slot == slot)
	{
		rp_remote_run(node, sent, result);	/* it sees what the transaction has written there */
		return;
	}
	statement_prepare(statement, P2P_STEP_READ, sent->role, sent->settings);
	text_put(statement, sent->text);
	opening_prepare(node, statement);
	initStringInfo(&result->bytes);
	if (!rp_remote_opens(node, name) || !rp_connection_call_alone(slot, statement, &result->bytes, &error))
		ereport(ERROR,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("could not read a table from node \"%s\"", name),
				 error != NULL ? errdetail_internal("%s", error) : 0,
				 errhint("Run the statement again. If another node has a copy of the table, that one is asked then.")));
	rows_begin(result, name, began_us);
}

/* Wait until the changes of a transaction have arrived here, so that the client sees them. */
static void
arrival_await(uint64 seq)
{
	static RpPatience patience;
	P2pVector	wanted = {0};

	if (seq == 0)
		return;
	(void) p2p_vector_set(&wanted, &remote.node->members[remote.slot].origin, seq);
	rp_applied_await_briefly(remote.node, &wanted, &patience);
}

/* Commit there. Nothing may interrupt that, because the client must learn the outcome. */
static void
remote_commit(void)
{
	P2pStatement *statement = palloc0(sizeof(P2pStatement));
	int64		began_us = rp_monotonic_us();
	RpRemoteSettings settings;
	StringInfoData answer;
	char	   *error = NULL;
	P2pReader	r;

	if (remote.lost)
		loss_report(NULL);
	if (remote.depth == 0)
		return;
	follow(1);
	PreCommit_CheckForSerializationFailure();	/* the server would find out only after the commit there */
	/* deferred triggers run as the client, and not as the owner of a function that has written last */
	if (!superuser())
		remote.role = GetUserId();
	rp_remote_settings(&settings);
	statement_prepare(statement, P2P_STEP_COMMIT, remote.role, &settings);
	statement->level = remote.arrives;
	initStringInfo(&answer);
	HOLD_INTERRUPTS();
	if (!call(statement, &answer, &error))
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errmsg("lost the connection to node \"%s\" while it committed this transaction", remote.name),
				 errdetail("It is not known whether the changes are committed. %s", error != NULL ? error : ""),
				 errhint("Look at the rows before you run the transaction again.")));
	remote.depth = 0;
	result_check(&answer, &r, remote.name, began_us);
	arrival_await(p2p_get_u64(&r));
	QueryCancelPending = false; /* it comes too late */
	RESUME_INTERRUPTS();
}

/* Roll back there, without waiting for the answer. */
static void
remote_abort(void)
{
	if (remote.calling || remote.lost)
		rp_connection_close(remote.slot);
	if (remote.depth > 0)
		rp_connection_roll_back(remote.slot);
}
