/*
 * admission.c
 *	  The sponsor's side of a join: checks an invite and admits the node that holds it.
 *
 *	  JOIN_CHECK  join_group() asks whether a JOIN would be granted, and whether this node can dump
 *				  its schema. Admits nobody.
 *	  JOIN        uses up the invite, and commits the admission of the joining node as a transaction
 *				  of this node. If the same key asks again, because either node has crashed, the
 *				  answer is the same. So it is for a key that another member has admitted.
 *	  JOIN_CHECK  from the key that has used the invite reports that the copy is complete.
 *
 * An invite is identified by the hash of its secret. Its first use binds it to the key with which
 * the joining node has authenticated. Each call of join_group() creates a new key. So no other
 * database can use the invite later.
 *
 * A sponsor that is the only member first divides its sequences (sequences/first_join.c). A
 * sponsor without free sequence numbers first asks another member for some (sequences/numbers.c).
 *
 * JOIN writes all else in one transaction. Before the answer is sent, capture must have processed
 * this transaction, and shared memory must contain the new member. Then the snapshot that the
 * joining node requests next contains its own admission.
 *
 * A node does not leave the group while a node that it has admitted still copies from it. Otherwise
 * the leaving node would wait for the joining one, and refuse it the snapshot that it needs.
 *
 * Locks: RP_LOCK_MEMBERS until the commit, so that this node cannot admit two nodes with the same
 * name at once.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "p2p_crypto.h"

#include "join/admission/admission.h"
#include "join/admission/successor.h"
#include "link/dsn.h"
#include "link/linkage.h"
#include "link/session.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "node/identity.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "schema/send/early_commands.h"
#include "sequences/first_join.h"
#include "sequences/numbers.h"
#include "server/compat_version.h"
#include "spokes/rules.h"
#include "support/own_lock.h"
#include "support/wait.h"
#include "transfer/dump.h"
#include "wal/barrier.h"

/* How long to wait until capture has processed an admission. */
#define ADMISSION_TIMEOUT_MS 60000
/* How often a sponsor checks whether the sequence numbers for the new member have arrived. */
#define NUMBERS_LOOK_MS 50

/* One request, and what is found out about it. */
typedef struct Request
{
	RpNode *node;
	const RpIdentity *me;
	const P2pJoin *join;
	P2pOrigin joiner;
	uint8 joiner_key[P2P_PUBLIC_KEY_SIZE];
	uint8 secret_hash[P2P_HASH_SIZE];
	bool admitted; /* this joining node has used the invite before */
} Request;

/* Why a request is refused; code 0 if it is not. */
typedef struct Refusal
{
	P2pErrorCode code;
	const char *text; /* static memory */
} Refusal;

static const Refusal granted = {0, NULL};

static Refusal request_judge(Request *request);
static Refusal invite_judge(Request *request);
static void joiner_admit(Request *request);
static void copied_note(const Request *request);
static void reply_write(const Request *request, bool check_only, StringInfo reply);

/*
 * Take the locks of an admission, and decide again. If a new member is to be admitted, wait for its
 * sequence numbers, without the locks. Needs an open catalog.
 */
static Refusal
request_lock(Request *request, bool check_only, RpCatalog *catalog)
{
	RpNumbersWait wait = {0};

	for (;;)
	{
		Refusal refusal;

		rp_early_commands_await();
		rp_own_lock(RP_LOCK_MEMBERS, RP_EXCLUSIVE);
		refusal = request_judge(request);
		if (refusal.code != 0 || check_only || request->admitted ||
			!rp_numbers_request(request->node, request->me, &wait))
			return refusal;
		rp_catalog_close(catalog);
		SPI_commit();
		rp_pause(NUMBERS_LOOK_MS, RP_WAIT_PEER);
		rp_catalog_open(catalog);
	}
}

/* Check the request, carry it out if it is granted, and commit. */
static Refusal
request_carry_out(Request *request, bool check_only)
{
	RpCatalog catalog;
	Refusal refusal;

	rp_catalog_open(&catalog);
	/* a stranger must not get the lock: it could keep it by not reading a message of the server */
	refusal = request_judge(request);
	if (refusal.code == 0 && !check_only && !request->admitted)
	{
		rp_catalog_close(&catalog);
		rp_first_join_prepare();
		rp_catalog_open(&catalog);
	}
	if (refusal.code == 0)
		refusal = request_lock(request, check_only, &catalog);
	if (refusal.code == 0 && check_only && request->admitted)
		copied_note(request);
	else if (refusal.code == 0 && !check_only && !request->admitted)
		joiner_admit(request);
	rp_catalog_close(&catalog);
	SPI_commit();
	return refusal;
}

/* Wait until capture has processed the admission, and load the member into shared memory. */
static void
admission_load(const Request *request)
{
	/* the transaction has no snapshot and no xid during the wait */
	rp_barrier(request->node, ADMISSION_TIMEOUT_MS);
	(void) rp_members_load(request->node);
	SPI_commit();
	if (rp_member_by_origin(request->node, &request->joiner) < 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the admission is not effective yet"),
				errhint("The joining node retries automatically."));
}

void
rp_serve_join(RpNode *node, const RpIdentity *me, bool check_only, const P2pJoin *join,
			  const uint8 joiner_key[P2P_PUBLIC_KEY_SIZE], StringInfo reply)
{
	Request request = {.node = node, .me = me, .join = join};
	Refusal refusal;
	char *dump_failure = NULL;

	p2p_id_of_key(joiner_key, &request.joiner.id);
	request.joiner.epoch = 1;
	memcpy(request.joiner_key, joiner_key, P2P_PUBLIC_KEY_SIZE);
	p2p_hash(join->secret, P2P_SECRET_SIZE, NULL, 0, request.secret_hash);

	if (SPI_connect_ext(SPI_OPT_NONATOMIC) != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	refusal = request_carry_out(&request, check_only);
	if (refusal.code == 0 && !check_only)
		admission_load(&request);
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");

	if (refusal.code == 0 && check_only && !request.admitted)
		dump_failure = rp_dump_check();
	if (refusal.code != 0)
		rp_serve_error(reply, refusal.code, refusal.text);
	else if (dump_failure != NULL)
		rp_serve_error(reply, P2P_ERROR_NO_DUMP, dump_failure);
	else
		reply_write(&request, check_only, reply);
}

/* Return whether another member has the name. Needs an open catalog. */
static bool
name_is_taken(const Request *request)
{
	RpArg args[] = {
		rp_arg_name(request->join->name),
		rp_arg_bytes(&request->joiner.id, P2P_ID_SIZE),
	};

	return rp_catalog_run("SELECT FROM replp2p.members"
						  " WHERE node_name = $1 AND node_id <> $2 AND status = 'admitted'",
						  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/*
 * Return whether leave_group() has been called here. Shared memory may not show that yet. The
 * caller holds RP_LOCK_MEMBERS, so the answer stays valid until the commit.
 */
static bool
node_is_leaving(void)
{
	return rp_local_node_status() == RP_NODE_LEAVING;
}

/* Decide whether to grant the request. Needs an open catalog. */
static Refusal
request_judge(Request *request)
{
	const P2pJoin *join = request->join;
	RpDsnProbe probe;
	Refusal refusal;

	if (rp_node_status(request->node) != RP_NODE_ACTIVE || node_is_leaving())
		return (Refusal) {P2P_ERROR_NOT_READY, "the sponsor is not active"};
	if (!rp_name_is_fit(join->name))
		return (Refusal) {P2P_ERROR_BAD_REQUEST, "the joining node has an invalid name"};
	rp_dsn_inspect(join->dsn, &probe);
	if (probe.fault != RP_DSN_FINE)
		return (Refusal) {P2P_ERROR_BAD_REQUEST, rp_dsn_fault_text(probe.fault)};

	rp_invite_inherit(request->secret_hash);
	/* a node without a valid invite learns nothing beyond this */
	refusal = invite_judge(request);
	if (refusal.code != 0)
		return refusal;
	/* the invite is older than the choice of hubs, or was inherited */
	if (rp_node_is_spoke(request->node))
		return (Refusal) {request->admitted ? P2P_ERROR_NOT_READY : P2P_ERROR_INVITE_INVALID,
						  "the sponsor has become a spoke"};
	if (pg_char_to_encoding(join->encoding) != GetDatabaseEncoding())
		return (Refusal) {P2P_ERROR_INCOMPATIBLE, "the databases have different encodings"};
	if (RP_MAJOR_OF(join->server_version) < RP_MAJOR_OF(RP_SERVER_VERSION))
		return (Refusal) {P2P_ERROR_INCOMPATIBLE,
						  "the joining node runs an older major version of PostgreSQL"};
	if (name_is_taken(request))
		return (Refusal) {P2P_ERROR_NAME_TAKEN, "another member has this name"};
	refusal.text = rp_hubs_judge(request->node, join->name, join->dsn, true);
	return refusal.text != NULL ? (Refusal) {P2P_ERROR_HUBS, refusal.text} : granted;
}

/*
 * Return whether the joining node was admitted before, and has left or was evicted since. Needs an
 * open catalog.
 */
static bool
joiner_has_left(const Request *request)
{
	RpArg args[] = {rp_arg_bytes(&request->joiner.id, P2P_ID_SIZE)};

	return rp_catalog_run("SELECT FROM replp2p.members WHERE node_id = $1 AND status <> 'admitted'",
						  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/*
 * Decide about a request whose invite is unknown here. A member whose sponsor is lost needs none.
 * It counts for stability here, since this node has applied its admission. Needs an open catalog.
 */
static Refusal
uninvited_judge(Request *request)
{
	RpArg key = rp_arg_bytes(request->joiner_key, P2P_PUBLIC_KEY_SIZE);

	request->admitted =
		!rp_node_is_relay(request->node) &&
		rp_catalog_run("SELECT FROM replp2p.members WHERE public_key = $1 AND status = 'admitted'",
					   SPI_OK_SELECT, &key, 1) > 0;
	return request->admitted
			   ? granted
			   : (Refusal) {P2P_ERROR_INVITE_INVALID, "this invite was not created here"};
}

/* Return whether a former member still needs the invite to join again. Needs an open catalog. */
static bool
invite_is_needed(const Request *request)
{
	RpArg hash = rp_arg_bytes(request->secret_hash, P2P_HASH_SIZE);
	uint8 key[P2P_PUBLIC_KEY_SIZE];

	if (rp_catalog_run("SELECT asked_by FROM replp2p.invites"
					   " WHERE secret_hash = $1 AND asked_by IS NOT NULL",
					   SPI_OK_SELECT, &hash, 1) == 0)
		return false;
	rp_column_bytes(0, 1, key, sizeof(key));
	return rp_place_is_vacant(key);
}

/* Decide whether the invite is valid for this joining node. Needs an open catalog. */
static Refusal
invite_judge(Request *request)
{
	static const Refusal used = {P2P_ERROR_INVITE_USED, "another node has used the invite"};
	RpArg args[] = {
		rp_arg_bytes(request->secret_hash, P2P_HASH_SIZE),
		rp_arg_bytes(request->joiner_key, P2P_PUBLIC_KEY_SIZE),
	};

	if (rp_catalog_run("SELECT used_by IS NOT NULL, coalesce(used_by = $2, false),"
					   " expires_at < pg_catalog.clock_timestamp()"
					   " FROM replp2p.invites WHERE secret_hash = $1",
					   SPI_OK_SELECT, args, lengthof(args)) == 0)
		return uninvited_judge(request);
	request->admitted = DatumGetBool(rp_column(0, 2));
	if (DatumGetBool(rp_column(0, 1)) && !request->admitted)
		return used;
	if (!request->admitted)
		return DatumGetBool(rp_column(0, 3)) && !invite_is_needed(request)
				   ? (Refusal) {P2P_ERROR_INVITE_EXPIRED, "the invite has expired"}
				   : granted;
	return joiner_has_left(request)
			   ? (Refusal) {P2P_ERROR_INVITE_USED,
							"this node has already joined with the invite, and "
							"has left or was evicted"}
			   : granted;
}

/* Use up the invite, and admit the joining node to the group. Needs an open catalog. */
static void
joiner_admit(Request *request)
{
	RpArg args[] = {
		rp_arg_bytes(request->secret_hash, P2P_HASH_SIZE),
		rp_arg_bytes(request->joiner_key, P2P_PUBLIC_KEY_SIZE),
	};
	RpMembershipRow row;

	rp_catalog_run("UPDATE replp2p.invites SET used_at = pg_catalog.clock_timestamp(), used_by = $2"
				   " WHERE secret_hash = $1",
				   SPI_OK_UPDATE, args, lengthof(args));
	memset(&row, 0, sizeof(row));
	row.change = RP_MEMBERSHIP_ADMIT;
	row.subject = request->joiner;
	strlcpy(row.name, request->join->name, sizeof(row.name));
	strlcpy(row.dsn, request->join->dsn, sizeof(row.dsn));
	memcpy(row.public_key, request->joiner_key, P2P_PUBLIC_KEY_SIZE);
	rp_first_join_complete();
	rp_numbers_share(request->node, &row.numbers);
	rp_membership_add(request->node, request->me, &row);
	ereport(LOG, errmsg("admitted node \"%s\" to the group", row.name));
}

/* Record that the copy of the joining node is complete. Needs an open catalog. */
static void
copied_note(const Request *request)
{
	RpArg args[] = {rp_arg_bytes(request->secret_hash, P2P_HASH_SIZE)};

	rp_catalog_run("UPDATE replp2p.invites SET copied_at = pg_catalog.clock_timestamp()"
				   " WHERE secret_hash = $1 AND copied_at IS NULL",
				   SPI_OK_UPDATE, args, lengthof(args));
}

bool
rp_join_is_served(RpNode *node, char name[NAMEDATALEN])
{
	RpCatalog catalog;
	uint64 n;
	bool served = false;

	rp_catalog_open(&catalog);
	rp_own_lock(RP_LOCK_MEMBERS, RP_EXCLUSIVE);
	n = rp_catalog_run("SELECT node_id, node_name FROM replp2p.invites"
					   " JOIN replp2p.members ON public_key = used_by"
					   " WHERE status = 'admitted' AND copied_at IS NULL",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n && !served; i++)
	{
		P2pId id;

		rp_column_bytes(i, 1, &id, P2P_ID_SIZE);
		rp_column_name(i, 2, name);
		served = rp_member_is_joining(node, &id);
	}
	rp_catalog_close(&catalog);
	return served;
}

/* Append JOIN_REPLY. */
static void
reply_write(const Request *request, bool check_only, StringInfo reply)
{
	RpNode *node = request->node;
	uint8 memory[256];
	P2pJoinReply answer;
	P2pWriter w;

	memset(&answer, 0, sizeof(answer));
	answer.sponsor = request->me->self;
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(answer.group_name, node->group_name, sizeof(answer.group_name));
	strlcpy(answer.sponsor_name, node->members[RP_SELF].name, sizeof(answer.sponsor_name));
	if (!check_only)
	{
		answer.admission_seq = rp_origin_progress(node, RP_SELF).captured_seq;
	}
	LWLockRelease(&node->lock);

	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_join_reply(&w, &answer);
	if (w.overflow)
		elog(ERROR, "the answer to a joiner does not fit");
	appendBinaryStringInfo(reply, (const char *) memory, (int) w.length);
}
