/*
 * serve.c
 *	  Answers COPY: everything that a joining node reads from this node.
 *
 * The joining node sends a sealed (encrypted and authenticated) request that names what it wants
 * (core/p2p_copy.h). This backend reads it as a superuser and delivers it in sealed replies. So the
 * role by which peers connect needs no right to read anything, and nobody on the network path can
 * read or change what is copied, whether or not the connection uses TLS.
 *
 * For example, oslo joins, and copies the table items from this node (join/worker/copy.c):
 *
 *	  request					answer
 *	  BEGIN						the name of a snapshot, and its vector: berlin 120, lisbon 45
 *	  COMPARISONS				the operators whose schema a dump cannot name (misread.c)
 *	  PRE_DATA					CREATE TABLE items ...
 *	  POST_DATA					CREATE INDEX ... ON items ...
 *	  TABLES					a list with items, which is now locked against TRUNCATE
 *	  ROWS of items, by blocks	the rows as of that vector
 *	  END						nothing; oslo will apply berlin's changes from seq 121 on
 *
 * Only a member can send COPY, and the member must have proven its key in the session. A member
 * that has published that it has joined can only copy rows of replicated tables, which it gets
 * anyway. It needs them to fill a replica of a placed table (placement/fill.c). A member that is
 * still joining can send every request:
 *
 * - It can read the schema of this database, all rows of its replicated tables, the configuration
 *   tables of extensions, its sequences, and those tables of replp2p that a join needs.
 * - It cannot read tables that are excluded from replication, system catalogs, passwords of roles,
 *   other databases, or files.
 *
 * The transaction. All parts of a copy must come from one snapshot, so the session stays in one
 * transaction block, REPEATABLE READ and READ ONLY. The request BEGIN starts it from within the
 * CALL, and the request END ends it, so this needs no SQL from the peer either. But an attacker on
 * the network path can insert SQL, such as COMMIT, into a connection without TLS. Therefore every
 * request checks that it still runs in the transaction that BEGIN has started.
 *
 *	  no transaction --BEGIN--> open --END--> no transaction
 *
 * The session is idle for as long as the joining node builds its indexes, for example, so there is
 * no time limit. But the session is terminated when the node is not joining any more
 * (rp_copy_end_others).
 *
 * If the connection breaks, a new session imports the snapshot from its keeper (keeper.c), and
 * locks the tables again. In the same snapshot, a request for rows or for the schema has the same
 * answer. So the backend computes it again, and sends only the bytes that the joining node lacks.
 * A checksum tells whether the other bytes are the same.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "link/answer.h"
#include "link/session.h"
#include "membership/members.h"
#include "node/subjects/copying.h"
#include "node/subjects/join_progress.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "schema/facts/objects.h"
#include "support/crashpoint.h"
#include "support/pinned_settings.h"
#include "support/scratch.h"
#include "support/texts.h"
#include "tables/repack.h"
#include "transfer/changed_catalogs.h"
#include "transfer/changed_tables.h"
#include "transfer/dump.h"
#include "transfer/keeper.h"
#include "transfer/lists.h"
#include "transfer/misread.h"
#include "transfer/send_rows.h"
#include "transfer/serve.h"
#include "transfer/snapshot.h"

/* Number of attempts to get a snapshot that has a vector (snapshot.c). */
#define MAX_SNAPSHOTS 200

/* The transaction in which this backend serves a copy. */
static struct
{
	LocalTransactionId id; /* 0 = none */
	char snapshot[RP_SNAPSHOT_NAME_SIZE];
	P2pVector vector; /* of the snapshot; if it was imported, as the peer has named it */
} transaction;

static void several_answer(const P2pCopy *several, RpCopyAnswer *answer);
static void caller_check(RpNode *node, P2pCopyWhat what);
static void transaction_begin(const P2pCopy *copy, RpCopyAnswer *answer);
static void transaction_end(RpNode *node);
static void transaction_check(void);
static void schema_send(RpCopyAnswer *answer, RpDumpSection section);
static void facts_send(RpCopyAnswer *answer);
static void comparisons_send(RpCopyAnswer *answer);

bool
rp_copy_is_open(void)
{
	return IsTransactionBlock() && transaction.id != InvalidLocalTransactionId &&
		   transaction.id == rp_exchange_transaction();
}

/* The joining node also requests some lists before BEGIN. */
static bool
needs_transaction(P2pCopyWhat what)
{
	return what != P2P_COPY_BEGIN && what != P2P_COPY_SHARED_TABLES &&
		   what != P2P_COPY_MISSING_CHANGES && what != P2P_COPY_MEMBERS;
}

/* Answer one request. Except for BEGIN, the caller has switched to a superuser. */
static void
answer_request(const P2pCopy *copy, RpCopyAnswer *answer)
{
	/* no command may truncate or rewrite a listed table before its rows are copied */
	bool locks_tables = copy->what == P2P_COPY_TABLES ||
						(copy->what == P2P_COPY_SHARED_TABLES && rp_copy_is_open());

	if (needs_transaction(copy->what))
		transaction_check();
	switch (copy->what)
	{
		case P2P_COPY_BEGIN:
			transaction_begin(copy, answer);
			break;
		case P2P_COPY_END:
			transaction_end(answer->node);
			break;
		case P2P_COPY_SEVERAL:
			several_answer(copy, answer);
			break;
		case P2P_COPY_KEEP:
			rp_answer_put_u32(answer, 1);
			rp_answer_put_value(answer, rp_keeper_start(answer->node, transaction.snapshot));
			break;
		case P2P_COPY_LOCK_AGAIN:
			rp_copy_tables_lock_again();
			break;
		case P2P_COPY_PRE_DATA:
			schema_send(answer, RP_DUMP_PRE_DATA);
			break;
		case P2P_COPY_POST_DATA:
			schema_send(answer, RP_DUMP_POST_DATA);
			break;
		case P2P_COPY_SHARED_TABLES:
		case P2P_COPY_MISSING_CHANGES:
		case P2P_COPY_MEMBERS:
		case P2P_COPY_TABLES:
		case P2P_COPY_LEFT_MEMBERS:
		case P2P_COPY_HANDLERS:
		case P2P_COPY_SEQUENCES:
		case P2P_COPY_SPECIAL_TABLES:
		case P2P_COPY_SCHEMA_CHANGES:
		case P2P_COPY_ROLES:
		case P2P_COPY_COLUMN_ORDERS:
		case P2P_COPY_OWNERS:
		case P2P_COPY_USER_MAPPINGS:
		case P2P_COPY_EXTENSION_FACTS:
		case P2P_COPY_RIGHTS:
		case P2P_COPY_OBJECTS:
		case P2P_COPY_PRIVILEGES:
			rp_copy_list(answer, copy, locks_tables);
			break;
		case P2P_COPY_SCHEMA_FACTS:
			facts_send(answer);
			break;
		case P2P_COPY_COMPARISONS:
			comparisons_send(answer);
			break;
		case P2P_COPY_CHANGED_TABLES:
			rp_changed_tables_send(answer, &copy->after, &transaction.vector);
			break;
		case P2P_COPY_TRANSACTION:
			rp_transaction_send(answer, &copy->after, &transaction.vector);
			break;
		case P2P_COPY_VOIDS:
			rp_voids_send(answer, &copy->after, &transaction.vector);
			break;
		case P2P_COPY_INSERTED_KEYS:
		case P2P_COPY_APPENDED_ROWS:
		case P2P_COPY_KEYED_ROWS:
		case P2P_COPY_ROWS:
		case P2P_COPY_NEW_ROWS:
		case P2P_COPY_OLD_KEYS:
		case P2P_COPY_CHANGED_KEYS:
		case P2P_COPY_LOGGED_KEYS:
		case P2P_COPY_CHANGED_ROWS:
		case P2P_COPY_SPECIAL_ROWS:
		case P2P_COPY_VIEW_ROWS:
			rp_copy_rows(answer, copy, &transaction.vector);
			break;
	}
}

/* Answer the requests in SEVERAL, one after the other. */
static void
several_answer(const P2pCopy *several, RpCopyAnswer *answer)
{
	P2pReader requests;

	rp_answer_resume(answer, several->first_block, several->since_xid);
	p2p_reader_init(&requests, several->keys, several->keys_length);
	do
	{
		RpScratch scratch = rp_scratch_begin();
		P2pCopy *copy = palloc0_object(P2pCopy);

		if (p2p_get_copy_of_several(&requests, copy) != P2P_OK)
			ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
					errmsg("the joining node has sent an invalid request"));
		answer_request(copy, answer);
		rp_scratch_end(scratch);
		if (p2p_reader_left(&requests) > 0)
			rp_answer_next(answer);
	} while (p2p_reader_left(&requests) > 0);
}

void
rp_serve_copy(RpNode *node, const P2pCopy *copy, StringInfo reply)
{
	RpCopyAnswer answer;
	RpOwner before;

	caller_check(node, copy->what);
	rp_answer_begin(&answer, node, reply);
	if (copy->what == P2P_COPY_BEGIN)
		answer_request(copy, &answer); /* BEGIN commits, which would reset the user */
	else
	{
		rp_owner_begin(BOOTSTRAP_SUPERUSERID, &before);
		answer_request(copy, &answer);
		rp_owner_end(&before);
	}
	rp_answer_end(&answer);
}

void
rp_copy_end_others(RpNode *node)
{
	RpCopying copying[RP_MAX_COPYING];

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	memcpy(copying, node->copying->entries, sizeof(copying));
	LWLockRelease(&node->copying->lock);
	for (int i = 0; i < RP_MAX_COPYING; i++)
	{
		if (copying[i].pid == 0 || rp_member_is_joining(node, &copying[i].peer) ||
			(copying[i].one_table && rp_member_is_present(node, &copying[i].peer)))
			continue;
		if (copying[i].keeps)
		{
			rp_keeper_wake(copying[i].pid);
			continue;
		}
		ereport(LOG,
				errmsg("terminating session with PID %d, in which a node copies this one that is "
					   "not joining any more",
					   (int) copying[i].pid));
		(void) kill(copying[i].pid, SIGTERM);
	}
}

/* Return whether an active member can request this, too: rows of one table. */
static bool
is_for_members(P2pCopyWhat what)
{
	return what == P2P_COPY_BEGIN || what == P2P_COPY_END || what == P2P_COPY_ROWS ||
		   what == P2P_COPY_CHANGED_KEYS || what == P2P_COPY_CHANGED_ROWS;
}

/* ERROR unless the peer can request this, and this node can be copied. */
static void
caller_check(RpNode *node, P2pCopyWhat what)
{
	P2pId id;

	if (!rp_exchange_peer(&id, NULL) ||
		!(rp_member_is_joining(node, &id) ||
		  (is_for_members(what) && rp_member_is_present(node, &id))))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("only a joining node may copy from this one"),
				errhint("Call replp2p.join_group() on the node that is to join."));
	if (rp_node_status(node) != RP_NODE_ACTIVE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node is not active"),
				errhint("Join with an invite of an active node."));
}

/* ERROR unless the backend is still in the transaction that BEGIN has started. */
static void
transaction_check(void)
{
	if (!rp_copy_is_open() || !IsolationUsesXactSnapshot() || !XactReadOnly || IsSubTransaction())
		ereport(ERROR, errcode(ERRCODE_NO_ACTIVE_SQL_TRANSACTION),
				errmsg("the transaction in which this node is copied has ended"),
				errhint("The join is retried automatically."));
}

/* Change the settings that could end the session or spoil the copy. */
static void
session_prepare(const P2pCopy *copy)
{
	char wait[32];

	snprintf(wait, sizeof(wait), "%ums", copy->lock_wait_ms);
	SetConfigOption("lock_timeout", wait, PGC_USERSET, PGC_S_SESSION);
	SetConfigOption("idle_in_transaction_session_timeout", "0", PGC_USERSET, PGC_S_SESSION);
	SetConfigOption("idle_session_timeout", "0", PGC_USERSET, PGC_S_SESSION);
	SetConfigOption("jit", "off", PGC_USERSET, PGC_S_SESSION); /* the lists only look expensive */
	/* an answer that is resumed must have its rows in the same order */
	SetConfigOption("synchronize_seqscans", "off", PGC_USERSET, PGC_S_SESSION);
	/* the joining node parses our statements, and compares our names with its own */
	SetConfigOption("standard_conforming_strings", "on", PGC_USERSET, PGC_S_OVERRIDE);
	SetConfigOption("quote_all_identifiers", "off", PGC_USERSET, PGC_S_OVERRIDE);
	rp_settings_pin(); /* the caller commits this at once */
}

/*
 * Take a new snapshot for the current transaction, or import the requested one. Returns the vector
 * of a new snapshot in hex digits, or NULL if it has none. Returns "" for an imported snapshot.
 */
static char *
snapshot_take(RpNode *node, const P2pCopy *copy)
{
	char *vector;

	XactIsoLevel = XACT_REPEATABLE_READ;
	XactReadOnly = true;
	if (copy->snapshot[0] != '\0')
		ImportSnapshot(copy->snapshot);
	else
		(void) rp_snapshot_take(GetTransactionSnapshot);
	PushActiveSnapshot(GetTransactionSnapshot());
	vector =
		copy->snapshot[0] != '\0' ? pstrdup("") : rp_snapshot_vector(node, GetActiveSnapshot());
	if (vector != NULL)
		strlcpy(transaction.snapshot,
				copy->snapshot[0] != '\0' ? copy->snapshot : ExportSnapshot(GetActiveSnapshot()),
				sizeof(transaction.snapshot));
	PopActiveSnapshot();
	return vector;
}

/*
 * Start a transaction block with a snapshot that has a vector. Answer with one row that describes
 * it.
 */
static void
transaction_begin(const P2pCopy *copy, RpCopyAnswer *answer)
{
	char *vector = NULL;
	P2pStamp stamp;
	RpCatalog catalog;
	P2pId reader;
	bool one_table;

	if (IsTransactionBlock())
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("there is already a transaction in progress"));
	(void) rp_exchange_peer(&reader, NULL);
	one_table = !rp_member_is_joining(answer->node, &reader);
	rp_copying_begin(answer->node, &reader, one_table);
	RP_CRASH_POINT("copy_before_snapshot");
	session_prepare(copy);
	for (int i = 0; i < MAX_SNAPSHOTS && vector == NULL; i++)
	{
		rp_exchange_renew_transaction();
		vector = snapshot_take(answer->node, copy);
	}
	if (vector == NULL)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("could not take a snapshot for the copy in %d attempts", MAX_SNAPSHOTS),
				errdetail("Its transactions become visible in a different order than they commit, "
						  "because very many commit at once."),
				errhint("The join is retried automatically. A node with less load may be a better "
						"sponsor."));
	transaction.vector = copy->after;
	if (vector[0] != '\0')
		(void) rp_snapshot_vector_read(vector, &transaction.vector, &stamp);
	rp_catalog_open(&catalog);
	rp_catalog_run("SELECT s, pg_snapshot_xmin(s) FROM pg_current_snapshot() s", SPI_OK_SELECT,
				   NULL, 0);
	rp_answer_put_u32(answer, 5);
	rp_answer_put_value(answer, transaction.snapshot);
	rp_answer_put_value(answer, vector);
	rp_answer_put_value(answer, SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1));
	rp_answer_put_value(answer, SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 2));
	rp_answer_put_value(answer, one_table ? "f" : "t");
	rp_catalog_close(&catalog);

	/*
	 * A member that has joined acknowledges transactions while it copies, so the change logs could
	 * be trimmed beyond the snapshot. Keep these transactions: CHANGED_KEYS is read from them.
	 */
	if (one_table)
		rp_copying_hold(answer->node, &transaction.vector);
	transaction.id = rp_exchange_transaction();
	BeginTransactionBlock(); /* the block is open when the CALL has ended */
}

/* Have the server end the transaction block after the CALL. */
static void
transaction_end(RpNode *node)
{
	Assert(rp_copy_is_open());
	transaction.id = InvalidLocalTransactionId;
	rp_copying_end(node);
	(void) EndTransactionBlock(false);
}

/*
 * Send a section of the dump. pg_dump reads the catalogs in the snapshot of the copy, but takes
 * some names from the present catalogs. So the dump is valid only if both agree
 * (changed_catalogs.c).
 */
static void
schema_send(RpCopyAnswer *answer, RpDumpSection section)
{
	/*
	 * The snapshot of the copy was made to see the commits that still wait for other nodes
	 * (snapshot.c). An ordinary snapshot does not see them, although it is taken later.
	 */
	Snapshot present = RegisterSnapshot(GetLatestSnapshot());
	char *script;

	rp_commands_visible_required();
	/* the joining node runs the dump as a superuser, so no expression may add statements to it */
	rp_misread_fields_check();
	script = rp_dump_section(answer, section, transaction.snapshot);
	/* catches a command that has committed after BEGIN */
	rp_catalogs_unchanged_required(GetActiveSnapshot());
	/* catches a waiting commit: the copy sees its new names, but pg_dump may have got the old */
	rp_catalogs_unchanged_required(present);
	UnregisterSnapshot(present);
	rp_answer_put(answer, script, strlen(script));
	pfree(script);
}

/*
 * Send each object of the schema with its facts, which describe it in the same way on all nodes. A
 * joining node that keeps its own schema compares them (join/differences/same_schema.c). As in a
 * dump, names come from the present catalogs, so these must not have changed since the snapshot.
 */
static void
facts_send(RpCopyAnswer *answer)
{
	const List *objects;
	const ListCell *cell;

	rp_commands_visible_required();
	rp_repack_absent_required();
	objects = rp_objects_described(answer);
	rp_catalogs_unchanged_required(GetActiveSnapshot());
	rp_answer_put_u32(answer, 2);
	foreach(cell, objects)
	{
		const RpSchemaObject *object = lfirst(cell);
		RpScratch scratch = rp_scratch_begin();

		rp_answer_put_value(answer, object->name);
		rp_answer_put_value(answer, rp_texts_join(object->facts));
		rp_scratch_end(scratch);
	}
}

/*
 * Send the comparisons whose text has no place for the schema of the operator, such as
 * NULLIF(a, b) on citext. Restored from the dump alone, that would compare as text (misread.c).
 *
 * ERROR if the joining node could not restore one of these operators. That check is here and not
 * in BEGIN, because only a node that restores the dump asks for this list. A node that keeps its
 * own schema can join in spite of such an operator.
 */
static void
comparisons_send(RpCopyAnswer *answer)
{
	RpComparisons comparisons;
	const ListCell *object;
	const ListCell *operator;

	rp_misread_operators_check();
	comparisons = rp_misread_comparisons();
	rp_answer_put_u32(answer, 2);
	forboth(object, comparisons.objects, operator, comparisons.operators)
	{
		rp_answer_put_value(answer, lfirst(object));
		rp_answer_put_value(answer, lfirst(operator));
	}
}
