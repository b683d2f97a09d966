/*
 * steps.c
 *	  The steps of rejoin(), which a worker executes.
 *
 * A node that has lost its state cannot continue as the member that it was (node/faults.h). So it
 * leaves the group by force, and joins it as a new member of the same name, which copies only what
 * is different (join/differences.c):
 *
 *	  1  Ask another member to evict this node and to accept an invite (join/invites.c), unless the
 *		 user has given an invite. If a member says that another server runs as this node, ask
 *		 nobody else for now. Ask the member that has created the invite whether it would admit this
 *		 database.
 *	  2  Leave by force. The same transaction stores what step 4 needs in replp2p.rejoining.
 *	  3  Wait until the slot and the files of the former node are removed.
 *	  4  Call join_group(), which deletes the row in replp2p.rejoining.
 *
 * If everything that was written here is on other nodes, too, step 2 also stores which transactions
 * the tables contain. Then the join copies only what has changed since (join/since.c).
 *
 * An error before step 2 changes nothing here. If the server is stopped after step 1, the launcher
 * starts the worker again (node/launcher.c). The invite is in a file until then. After step 2, the
 * next call of rejoin() continues, too. Clients cannot write while there is a row in
 * replp2p.rejoining (guard/writes.c).
 *
 * safe_required() has the conditions for doing this without a user.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "p2p_crypto.h"
#include "p2p_message.h"
#include "p2p_token.h"
#include "p2p_vector.h"

#include "gossip/own_batch.h"
#include "join/join_group.h"
#include "link/dsn.h"
#include "link/peer_call.h"
#include "membership/majority.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/at_commit.h"
#include "node/faults.h"
#include "node/identity.h"
#include "node/names.h"
#include "node/progress.h"
#include "rejoin/rejoin.h"
#include "rejoin/steps.h"
#include "rows/tables.h"
#include "support/catalog.h"
#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/small_file.h"
#include "support/wait.h"
#include "transfer/lists.h"

#define SWEEP_PATIENCE_MS 120000
#define PATIENCE_US (10 * INT64CONST(1000000))
/* How long to keep asking while no member can be reached. The members may be starting. */
#define REACH_US (5 * INT64CONST(1000000))
#define ASK_MS 1000
/* How long a member may take to evict this node. */
#define ANSWER_MS 120000

#define INVITE_HINT \
	"Call replp2p.evict_node() with the name of this node and replp2p.create_invite() on a " \
	"member that you trust, and give the invite to replp2p.rejoin()."

/*
 * The hint if a member has refused because a clone runs as this node. The clone must not be
 * evicted.
 */
#define CLONE_HINT \
	"Stop one of the two servers. If this one is a clone that is not needed, run DROP EXTENSION " \
	"replp2p here. Otherwise call replp2p.rejoin() again when replp2p.dead_after has passed."

/* What the worker needs to join again. */
typedef struct Rejoin
{
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	char role[RP_ROLE_NAME_SIZE];
	P2pId group;                      /* unless the node has left */
	uint64 known_xid;                 /* RpElsewhere.known_xid */
	uint8 state[P2P_VECTOR_MAX_SIZE]; /* state_note() */
	size_t state_length;              /* 0: not known */
	bool has_left;
	bool unshared_rows; /* local_node.unshared_rows */
	char invite[P2P_INVITE_TEXT_SIZE];
} Rejoin;

/* Why no member has given an invite. */
typedef struct Refusal
{
	char *reasons; /* of each member that was asked */
	bool is_down;  /* none of them could be reached */
	bool is_clone; /* another server runs as this node */
} Refusal;

/*
 * The file with the invite. It is not in the folder of the database, which is removed with the
 * former node.
 */
static const char *
invite_file(void)
{
	return psprintf("%u" RP_INVITE_SUFFIX, MyDatabaseId);
}

/* Store the invite for the case that the server is stopped. */
static void
invite_store(const char *invite)
{
	rp_file_write(InvalidOid, invite_file(), invite, strlen(invite));
}

/* Read the invite of a call that was interrupted. It stays '' if there is none. */
static void
invite_restore(Rejoin *rejoin)
{
	int length =
		rp_file_read(InvalidOid, invite_file(), rejoin->invite, sizeof(rejoin->invite) - 1);

	rejoin->invite[Min(Max(length, 0), (int) sizeof(rejoin->invite) - 1)] = '\0';
}

/*
 * Create an invite on behalf of a member, which does not know it yet. Store the invite, and return
 * the hash of its secret.
 */
static void
invite_draft(const RpIdentity *me, const RpMember *member, char *invite, uint8 hash[P2P_HASH_SIZE])
{
	P2pInvite *draft = rp_secret_alloc(sizeof(P2pInvite));

	draft->group = me->group;
	draft->sponsor = member->origin.id;
	strlcpy(draft->dsn, member->dsn, sizeof(draft->dsn));
	rp_random(draft->secret, sizeof(draft->secret));
	p2p_hash(draft->secret, sizeof(draft->secret), NULL, 0, hash);
	if (p2p_invite_to_text(draft, invite, P2P_INVITE_TEXT_SIZE) != P2P_OK)
		elog(ERROR, "an invite does not fit");
	invite_store(invite);
}

/* Add the reason why a member gives no invite. */
static void
reason_add(Refusal *refusal, const RpMember *member, const char *error)
{
	refusal->reasons = psprintf("%s%sNode \"%s\": %s", refusal->reasons,
								refusal->reasons[0] != '\0' ? "\n" : "", member->name, error);
}

/*
 * Ask a member for an invite. Returns false and adds the reason to *refusal if it gives none. If
 * the answer is lost, this returns true: rp_invite_required() then tells whether the invite is
 * valid.
 */
static bool
invite_request(const RpIdentity *me, uint64 incarnation, const RpMember *member, char *invite,
			   Refusal *refusal)
{
	char *error;
	RpPeerSession *session =
		rp_peer_open(member->dsn, me, &me->group, &member->origin.id, "replp2p", &error);
	uint8 request[P2P_REJOIN_SIZE];
	P2pRejoin rejoin = {.incarnation = incarnation};
	char text[P2P_TEXT_SIZE];
	P2pErrorCode code;
	StringInfoData reply;
	P2pWriter w;
	P2pReader r;
	bool answered;

	if (session == NULL)
	{
		reason_add(refusal, member, error);
		return false;
	}
	refusal->is_down = false;
	invite_draft(me, member, invite, rejoin.secret_hash);
	p2p_writer_init(&w, request, sizeof(request));
	p2p_put_rejoin(&w, &rejoin);
	Assert(!w.overflow);
	initStringInfo(&reply);
	answered = rp_peer_session_call(session, request, w.length, ANSWER_MS, &reply, &error);
	rp_peer_close(session);
	p2p_reader_init(&r, reply.data, (size_t) reply.len);
	if (!answered || p2p_get_u8(&r) != P2P_MSG_ERROR || p2p_get_error(&r, &code, text) != P2P_OK)
		return true;
	reason_add(refusal, member, text);
	refusal->is_clone = code == P2P_ERROR_NAME_TAKEN;
	invite[0] = '\0';
	rp_file_remove(InvalidOid, invite_file());
	return false;
}

/* Ask one member after the other. Returns whether there is an invite. */
static bool
members_ask(RpNode *node, const RpIdentity *me, char *invite, Refusal *refusal)
{
	uint64 incarnation;
	int nmembers;

	*refusal = (Refusal) {.reasons = "", .is_down = true};
	LWLockAcquire(&node->lock, LW_SHARED);
	nmembers = node->nmembers;
	incarnation = node->members[RP_SELF].incarnation.id;
	LWLockRelease(&node->lock);
	for (int slot = RP_SELF + 1; slot < nmembers && !refusal->is_clone; slot++)
	{
		RpMember *member = palloc(sizeof(RpMember));

		LWLockAcquire(&node->lock, LW_SHARED);
		*member = node->members[slot];
		LWLockRelease(&node->lock);
		if (member->status != RP_MEMBER_ADMITTED || member->role == RP_ROLE_RELAY)
			continue;
		if (invite_request(me, incarnation, member, invite, refusal))
			return true;
	}
	if (refusal->reasons[0] == '\0')
		*refusal = (Refusal) {.reasons = "There is no other member."};
	return false;
}

/*
 * Ask the members until one gives an invite. They may have to make sure first that this node does
 * not run elsewhere. The member that gives the invite could run anything as superuser here
 * (join/copy.c). So this asks nobody if replp2p.apply_ddl denies that to the members.
 */
static void
invite_get(RpNode *node, char *invite)
{
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	int64 began_us = rp_monotonic_us();
	int64 until_us = began_us + PATIENCE_US + (int64) rp_dead_after_s * USECS_PER_SEC;
	Refusal refusal;

	if (!rp_apply_ddl)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("this node cannot choose by itself by which member it joins again"),
				errdetail("It would have to trust any member like a superuser, and "
						  "replp2p.apply_ddl forbids that."),
				errhint(INVITE_HINT));
	rp_identity_read(node->dboid, me);
	while (!members_ask(node, me, invite, &refusal))
	{
		if (refusal.is_down && rp_monotonic_us() >= began_us + REACH_US)
			ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
					errmsg("no other member could be reached"),
					errdetail_internal("%s", refusal.reasons),
					errhint("Start the server of one of them, or repair the connection. "
							"Then call replp2p.rejoin() again."));
		if (rp_monotonic_us() >= until_us)
			ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
					errmsg("no other member has invited this database to join again"),
					errdetail_internal("%s", refusal.reasons),
					refusal.is_clone ? errhint(CLONE_HINT) : errhint(INVITE_HINT));
		rp_pause(ASK_MS, RP_WAIT_RETRY);
	}
}

/* Memory of the worker, which outlives a transaction. */
static MemoryContext outside;

static void
transaction_begin(void)
{
	outside = CurrentMemoryContext;
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
}

static void
transaction_end(void)
{
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(outside);
}

/*
 * Read the name, dsn and role of the node, or what an earlier call has stored. Returns false if
 * there is nothing.
 */
static bool
request_read(Rejoin *rejoin)
{
	RpCatalog catalog;
	bool found;

	if (!OidIsValid(rp_catalog_table("rejoining")))
		return false; /* the extension was dropped */
	rejoin->has_left = rp_catalog_has_row("rejoining");
	rp_catalog_open(&catalog);
	found = rp_catalog_run(
				"SELECT node_name, dsn, role, known_xid, NULL::bytea, state, false"
				" FROM replp2p.rejoining"
				" UNION ALL SELECT n.node_name, n.dsn, m.role, 0, n.group_id, '', unshared_rows"
				" FROM replp2p.local_node n"
				" JOIN replp2p.members m ON slot = 0",
				SPI_OK_SELECT, NULL, 0) > 0;
	if (found)
	{
		rp_column_name(0, 1, rejoin->name);
		if (rejoin->dsn[0] == '\0')
			rp_column_text(0, 2, rejoin->dsn, sizeof(rejoin->dsn));
		rp_column_text(0, 3, rejoin->role, sizeof(rejoin->role));
		rejoin->known_xid = (uint64) DatumGetInt64(rp_column(0, 4));
		rejoin->unshared_rows = DatumGetBool(rp_column(0, 7));
		if (!rejoin->has_left)
			rp_column_bytes(0, 5, &rejoin->group, P2P_ID_SIZE);
		else
		{
			const bytea *state = DatumGetByteaPP(rp_column(0, 6));

			rejoin->state_length = Min(VARSIZE_ANY_EXHDR(state), sizeof(rejoin->state));
			memcpy(rejoin->state, VARDATA_ANY(state), rejoin->state_length);
		}
	}
	rp_catalog_close(&catalog);
	return found;
}

/* Step 2. */
static void
group_leave(const Rejoin *rejoin)
{
	RpArg args[] = {rp_arg_name(rejoin->name), rp_arg_text(rejoin->dsn), rp_arg_text(rejoin->role),
					rp_arg_int8((int64) rejoin->known_xid),
					rp_arg_bytes(rejoin->state, rejoin->state_length)};

	Assert(!rejoin->has_left && rejoin->invite[0] != '\0');
	invite_store(rejoin->invite);
	transaction_begin();
	ForceSyncCommit();
	(void)
		rp_catalog_execute("INSERT INTO replp2p.rejoining (node_name, dsn, role, known_xid, state)"
						   " VALUES ($1, $2, $3, $4, $5)",
						   SPI_OK_INSERT, args, lengthof(args));
	(void) rp_catalog_execute("SELECT replp2p.leave_group(force => true)", SPI_OK_SELECT, NULL, 0);
	transaction_end();
	RP_CRASH_POINT("rejoin_has_left");
}

/* Step 4. */
static void
group_join(const Rejoin *rejoin)
{
	RpArg args[] = {rp_arg_name(rejoin->name), rp_arg_text(rejoin->dsn),
					rp_arg_text(rejoin->invite), rp_arg_text(rejoin->role)};
	RpArg known[] = {rp_arg_int8((int64) rejoin->known_xid),
					 rp_arg_bytes(rejoin->state, rejoin->state_length)};

	transaction_begin();
	(void) rp_catalog_execute("SELECT replp2p.join_group($1, $2, $3, $4, copy => 'differences')",
							  SPI_OK_SELECT, args, lengthof(args));
	(void) rp_catalog_execute("UPDATE replp2p.local_node SET known_xid = $1, known_state = $2",
							  SPI_OK_UPDATE, known, lengthof(known));
	transaction_end();
	rp_file_remove(InvalidOid, invite_file());
}

/*
 * Return a table whose rows a join replaces without comparing them, or InvalidOid: it has no key,
 * or only some nodes have replicas of it.
 */
static Oid
uncompared_find(void)
{
	List *tables;
	ListCell *cell;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run(
			"SELECT t.relation::oid FROM replp2p.tables t JOIN pg_catalog.pg_class c"
			" ON c.oid = t.relation WHERE replicated AND relkind = 'r' AND (identity = 'none' OR"
			" EXISTS (SELECT FROM replp2p.placements p WHERE p.relation = t.relation))",
			SPI_OK_SELECT, NULL, 0),
		TopTransactionContext);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
	{
		if (rp_table_has_rows(lfirst_oid(cell)))
			return lfirst_oid(cell);
	}
	return InvalidOid;
}

/*
 * ERROR unless the node may join again without a user. The members check whether another server
 * runs as this node (join/invites.c). The join makes sure that no row is lost (join/differences.c),
 * except for tables without a key.
 */
static void
safe_required(RpNode *node, const Rejoin *rejoin)
{
	RpArg args[] = {rp_arg_name(rejoin->name)};
	int members;
	int contacts = rp_majority_contacts(node, &members);
	RpCatalog catalog;
	Oid table;

	/* this node itself does not count */
	if ((contacts - 1) * 2 <= members - 1)
		ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
				errmsg("this node has no contact with a majority of the other members"),
				errhint("It joins again when it has. If the others are gone for good, call "
						"replp2p.rejoin()."));
	/*
	 * The restored tables of this node may not know its last attempt, but the other members do.
	 * They record it as an eviction.
	 */
	transaction_begin();
	rp_catalog_open(&catalog);
	if (rp_catalog_run(
			"SELECT made_at FROM replp2p.membership WHERE change = 'e' AND node_name = $1"
			" AND made_at > pg_catalog.now() - interval '1 day' ORDER BY made_at DESC LIMIT 1",
			SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node was evicted at %s, has joined again since, and does that without "
					   "a call only a day later",
					   timestamptz_to_str(DatumGetTimestampTz(rp_column(0, 1)))),
				errhint("Find out why it has lost its state again. Then call replp2p.rejoin()."));
	rp_catalog_close(&catalog);
	table = rejoin->known_xid != 0 ? InvalidOid : uncompared_find();
	if (OidIsValid(table))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("rows of table \"%s\" could be lost, because they cannot be compared",
					   get_rel_name(table)),
				errhint("Save the rows that no other node has. Then call replp2p.rejoin()."));
	transaction_end();
}

/* Return a 64-bit xid before which all transactions have ended. */
static uint64
ended_xid_get(void)
{
	TransactionId oldest;
	uint64 next;

	transaction_begin();
	oldest = GetActiveSnapshot()->xmin;
	transaction_end();
	next = U64FromFullTransactionId(ReadNextFullTransactionId());
	return next - (TransactionId) ((TransactionId) next - oldest);
}

/* Find out what was written here and has reached other nodes. */
static void
elsewhere_find(RpNode *node, const Rejoin *rejoin, RpElsewhere *found)
{
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));

	memset(found, 0, sizeof(*found));
	if (!rp_identity_exists(node->dboid) || rp_node_has_fault(node, RP_FAULT_EVICTED) ||
		rp_has_lost_writes(node->dboid) || rejoin->unshared_rows)
		return; /* no member would answer, or has what was written */
	rp_identity_read(node->dboid, me);
	rp_known_elsewhere(node, me, ended_xid_get(), found);
}

/* Run a query. Return whether it has a row. */
static bool
catalog_finds(const char *sql, const RpArg *args, int nargs)
{
	bool found;

	transaction_begin();
	found = rp_catalog_execute(sql, SPI_OK_SELECT, args, nargs) > 0;
	transaction_end();
	return found;
}

/*
 * Stop apply, so that the tables no longer change. Return false if that would not tell what they
 * contain: some changes are missing, or apply is paused already.
 */
static bool
apply_stop(RpNode *node, const RpElsewhere *elsewhere)
{
	/* the data directory can be older than the log, which may have been on another disk */
	RpArg args[] = {rp_arg_text(psprintf(UINT64_FORMAT, elsewhere->own_xid))};

	if (!elsewhere->is_all || catalog_finds("SELECT FROM replp2p.members WHERE paused", NULL, 0) ||
		(elsewhere->own_seq > 0 &&
		 !catalog_finds("SELECT WHERE pg_xact_status($1::xid8) = 'committed'", args,
						lengthof(args))))
		return false;
	transaction_begin();
	(void) rp_catalog_execute("SELECT replp2p.pause_apply()", SPI_OK_SELECT, NULL, 0);
	transaction_end();
	return true;
}

/* Note which transactions the tables contain. Apply has been told to stop. */
static void
state_note(RpNode *node, const RpElsewhere *elsewhere, Rejoin *rejoin)
{
	P2pVector *state = palloc(sizeof(P2pVector));
	P2pOrigin self;
	P2pWriter w;

	Assert(elsewhere->is_all);
	if (rp_apply_is_behind(node) || catalog_finds(rp_copy_missing_changes, NULL, 0) ||
		catalog_finds("SELECT FROM replp2p.aside_tables", NULL, 0))
		return;
	LWLockAcquire(&node->lock, LW_SHARED);
	self = node->members[RP_SELF].origin;
	LWLockRelease(&node->lock);
	rp_vector_applied(node, state);
	if (!p2p_vector_set(state, &self, elsewhere->own_seq))
		return;
	p2p_writer_init(&w, rejoin->state, sizeof(rejoin->state));
	p2p_put_vector(&w, state);
	Assert(!w.overflow);
	rejoin->state_length = w.length;
}

/* Steps 1 and 2. */
static void
invite_and_leave(RpNode *node, Rejoin *rejoin, bool is_alone)
{
	if (rejoin->invite[0] == '\0' && is_alone)
		safe_required(node, rejoin);
	if (rejoin->invite[0] == '\0')
		invite_get(node, rejoin->invite);
	PG_TRY();
	{
		rp_invite_required(rejoin->invite, &rejoin->group, rejoin->name, rejoin->dsn);
	}
	PG_CATCH();
	{
		/* the next call needs a new invite, unless the member was merely unreachable */
		if (ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_CONNECTION_EXCEPTION)
			rp_file_remove(InvalidOid, invite_file());
		PG_RE_THROW();
	}
	PG_END_TRY();
	ereport(LOG,
			(rejoin->known_xid == 0
				 ? errmsg("rows that are replaced when this node joins again may be nowhere else")
				 : errmsg("what transactions before " UINT64_FORMAT
						  " have written here is on other nodes, too",
						  rejoin->known_xid)));
	group_leave(rejoin);
}

/* Steps 1 and 2, recording which transactions the tables contain if possible. */
static void
leave_with_state(RpNode *node, Rejoin *rejoin, bool is_alone)
{
	RpElsewhere elsewhere;
	volatile bool stopped;

	elsewhere_find(node, rejoin, &elsewhere);
	rejoin->known_xid = elsewhere.known_xid;
	stopped = apply_stop(node, &elsewhere);
	PG_TRY();
	{
		if (stopped)
			state_note(node, &elsewhere, rejoin);
		invite_and_leave(node, rejoin, is_alone);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(outside);
		error = CopyErrorData();
		FlushErrorState();
		AbortOutOfAnyTransaction();
		if (stopped)
		{
			transaction_begin();
			(void) rp_catalog_execute("SELECT replp2p.resume_apply()", SPI_OK_SELECT, NULL, 0);
			transaction_end();
		}
		ReThrowError(error);
	}
	PG_END_TRY();
}

void
rp_rejoin_run(Oid dboid, bool is_alone)
{
	RpNode *node = rp_node_find(dboid);
	Rejoin *rejoin = rp_secret_alloc(sizeof(Rejoin));
	bool found;

	Assert(dboid == MyDatabaseId);
	LWLockAcquire(&rp_shared->rejoin->job.lock, LW_EXCLUSIVE);
	strlcpy(rejoin->invite, rp_shared->rejoin->invite, sizeof(rejoin->invite));
	strlcpy(rejoin->dsn, rp_shared->rejoin->dsn, sizeof(rejoin->dsn));
	p2p_wipe(rp_shared->rejoin->invite, sizeof(rp_shared->rejoin->invite));
	LWLockRelease(&rp_shared->rejoin->job.lock);
	transaction_begin();
	found = request_read(rejoin);
	transaction_end();
	if (!found || (node == NULL && !rejoin->has_left))
	{
		rp_file_remove(InvalidOid, invite_file());
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is not a node"),
				errhint("Call replp2p.join_group(), with copy => 'differences' if it has the "
						"tables of the group."));
	}
	if (rejoin->invite[0] == '\0')
		invite_restore(rejoin);
	if (!rejoin->has_left && is_alone && rp_node_faults(node) == 0)
	{
		rp_file_remove(InvalidOid, invite_file()); /* the node has recovered */
		return;
	}
	if (rejoin->has_left && rejoin->invite[0] == '\0')
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node has left its group, and was interrupted before it could join "
					   "again"),
				errhint("Call replp2p.create_invite() on another member, and give the invite to "
						"replp2p.rejoin()."));
	rp_dsn_require_own(rejoin->dsn);
	if (!rejoin->has_left)
		leave_with_state(node, rejoin, is_alone);
	rp_former_node_absent_required(SWEEP_PATIENCE_MS); /* step 3 */
	group_join(rejoin);
}

bool
rp_rejoin_is_begun(void)
{
	char byte;

	return rp_file_read(InvalidOid, invite_file(), &byte, 1) >= 0;
}
