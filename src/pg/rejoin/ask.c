/*
 * ask.c
 *	  Asks the other members for the place of the node that this database was.
 *
 * The database asks all members whether they find the node silent, in the order of their ids. One
 * member that still hears another server ends the round. Without an operator, a majority of the
 * other members must agree. Then it asks one of these for an invite. join/admission/successor.c
 * answers. Only the connections are opened at once, since they take most of the round trips.
 *
 * No spoke can be asked, and a spoke asks only its hubs. The majority is then one of the members
 * that are asked. Each of them speaks for the rest: it agrees only while it hears a majority.
 *
 * Key and members come from the database, because a standby has no current files, and so no
 * workers.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "p2p_crypto.h"
#include "p2p_message.h"

#include "link/linkage.h"
#include "link/peer_call.h"
#include "node/key_copy.h"
#include "node/names.h"
#include "node/progress/leadership.h"
#include "query/catalog.h"
#include "rejoin/ask.h"
#include "server/compat_version.h"
#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "support/settings.h"
#include "support/small_file.h"
#include "support/wait.h"

#define TIMEOUT_US (10 * USECS_PER_SEC)
/* How long to keep asking while no member can be reached. The members may be starting. */
#define REACH_US (5 * USECS_PER_SEC)
#define ASK_MS 500
/* How long a member may take to evict this node. */
#define ANSWER_MS 120000

#define INVITE_HINT \
	"Call replp2p.evict_node() with the name of this node and replp2p.create_invite() on a " \
	"member that you trust, and give the invite to replp2p.rejoin()."
#define RESTORE_HINT \
	"If all nodes were restored or have lost their state, call replp2p.restore_group() on the " \
	"one whose tables shall count, and replp2p.rejoin() on the others."
#define SPOKES_HINT \
	"Call replp2p.restore_group() here, and then replp2p.rejoin() on each spoke. To keep the " \
	"tables of a spoke instead, remove the keyword hubs from its dsn, evict this node there, and " \
	"give an invite of it to replp2p.rejoin()."
#define HUBS_HINT "Give replp2p.rejoin() a dsn that names other hubs."

/* Answers beside the values of P2pErrorCode. */
#define AGREES 0
#define SILENT (-1)

typedef struct Member
{
	RpPeerCall call;
	char name[NAMEDATALEN];
	bool is_sponsor; /* of a join that is not complete, after an earlier rejoin() */
	int answer;
	const char *reason; /* NULL if it agrees, or was not asked */
} Member;

struct RpAsking
{
	RpNode *node;
	RpIdentity me;
	P2pRejoin request;
	bool is_spoke;
	int nunasked; /* members to which this node does not connect */
	int n;
	int first_sponsor; /* the one after the leader, whose admission could be lost with void commits
						*/
	Member members[RP_MAX_MEMBERS];
};

const char *
rp_invite_file(void)
{
	return psprintf("%u" RP_INVITE_SUFFIX, MyDatabaseId);
}

RpAsking *
rp_asking_begin(RpNode *node, const char *dsn, bool is_automatic)
{
	RpAsking *asking = rp_secret_alloc(sizeof(RpAsking));
	P2pId leader = rp_outcome(node)->record.config.leader.id;
	RpCatalog catalog;
	uint64 nrows;

	rp_crypto_required();
	asking->node = node;
	rp_key_copy_read(&asking->me);
	asking->request.requester = (uint64) PgStartTime ^ (uint64) PostmasterPid << 32;
	asking->request.is_automatic = is_automatic;
	asking->is_spoke = rp_dsn_is_spoke(dsn);
	rp_catalog_open(&catalog);
	nrows = rp_catalog_run("SELECT *, EXISTS (SELECT FROM replp2p.local_node, replp2p.former_node"
						   "  WHERE sponsor_id = m.node_id)"
						   " FROM (SELECT node_id, node_name, dsn, true FROM replp2p.members"
						   "  WHERE slot > 0 AND status = 'admitted'"
						   "  UNION ALL SELECT sponsor_id, 'sponsor', sponsor_dsn, false"
						   "  FROM replp2p.local_node WHERE status = 'joining') m ORDER BY 1",
						   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < nrows && asking->n < RP_MAX_MEMBERS; i++)
	{
		Member *member = &asking->members[asking->n];
		bool has_name = DatumGetBool(rp_column(i, 4));

		rp_column_bytes(i, 1, &member->call.id, P2P_ID_SIZE);
		rp_column_name(i, 2, member->name);
		rp_column_text(i, 3, member->call.dsn, P2P_DSN_SIZE);
		member->is_sponsor = DatumGetBool(rp_column(i, 5));
		if (has_name && !rp_linkage_is_direct(dsn, member->name, member->call.dsn))
		{
			asking->nunasked++;
			continue;
		}
		asking->n++;
		if (p2p_id_compare(&member->call.id, &leader) == 0)
			asking->first_sponsor = asking->n;
	}
	rp_catalog_close(&catalog);
	return asking;
}

/* Connect to n members at once. Returns their calls, for rp_peers_close(). */
static List *
members_connect(RpAsking *asking, Member *members, int n)
{
	List *calls = NIL;

	for (int i = 0; i < n; i++)
	{
		members[i].call.session = NULL;
		if (rp_peer_is_blocked(members[i].name))
			members[i].call.error = pstrdup("this link is cut by replp2p.unreachable_peers");
		else
			calls = lappend(calls, &members[i].call);
	}
	rp_peers_open(calls, &asking->me, "replp2p");
	return calls;
}

/*
 * Send the request to a member, and note its answer. If the answer to a request for an invite is
 * lost, it counts as granted: rp_invite_required() then tells whether the invite is valid.
 */
static void
member_ask(RpAsking *asking, Member *member, bool only_asks)
{
	char *error = member->call.error;
	RpPeerSession *session = member->call.session;
	StringInfo reply = makeStringInfo();
	char *text = palloc(P2P_TEXT_SIZE);
	uint8 request[P2P_REJOIN_SIZE];
	P2pErrorCode code;
	P2pWriter w;
	P2pReader r;

	member->answer = SILENT;
	member->reason = error;
	if (session == NULL)
		return;
	asking->request.only_asks = only_asks;
	/* after a start, the gossip worker can create the incarnation between two requests */
	LWLockAcquire(&asking->node->lock, LW_SHARED);
	asking->request.incarnation = asking->node->members[RP_SELF].incarnation.id;
	LWLockRelease(&asking->node->lock);
	p2p_writer_init(&w, request, sizeof(request));
	p2p_put_rejoin(&w, &asking->request);
	if (rp_peer_session_call(session, request, w.length,
							 only_asks ? rp_connect_timeout_s * INT64CONST(1000) : ANSWER_MS, reply,
							 &error) ||
		!only_asks)
		member->answer = AGREES;
	member->reason = member->answer == AGREES ? NULL : error;
	rp_peers_close(list_make1(&member->call));
	p2p_reader_init(&r, reply->data, (size_t) reply->len);
	if (p2p_get_u8(&r) == P2P_MSG_ERROR && p2p_get_error(&r, &code, text) == P2P_OK)
	{
		member->answer = (int) code;
		member->reason = text;
	}
}

static int
answers_count(const RpAsking *asking, int answer)
{
	int n = 0;

	for (int i = 0; i < asking->n; i++)
		n += asking->members[i].answer == answer;
	return n;
}

/* Return whether a member has refused in a way that the others must not overrule. */
static bool
is_vetoed(const RpAsking *asking)
{
	return answers_count(asking, P2P_ERROR_NAME_TAKEN) + answers_count(asking, P2P_ERROR_EVICTED) >
		   0;
}

const char *
rp_asking_restored(RpAsking *asking)
{
	List *calls = members_connect(asking, asking->members, asking->n);
	const char *restored = NULL;

	for (int i = 0; i < asking->n; i++)
	{
		asking->members[i].answer = SILENT;
		asking->members[i].reason = NULL;
	}
	for (int i = 0; i < asking->n && !(asking->request.is_automatic && is_vetoed(asking)); i++)
	{
		member_ask(asking, &asking->members[i], true);
		if (asking->members[i].answer == P2P_ERROR_RESTORED)
		{
			restored = asking->members[i].name;
			break;
		}
	}
	rp_peers_close(calls);
	if (restored == NULL)
		RP_CRASH_POINT("rejoin_has_asked");
	return restored;
}

const char *
rp_asking_intact_member(const RpAsking *asking)
{
	for (int i = 0; i < asking->n; i++)
	{
		if (asking->members[i].answer != SILENT && asking->members[i].answer != P2P_ERROR_LOST)
			return asking->members[i].name;
	}
	return NULL;
}

bool
rp_asking_is_evicted(const RpAsking *asking)
{
	return answers_count(asking, P2P_ERROR_EVICTED) > 0;
}

bool
rp_asking_sponsor_is_silent(const RpAsking *asking)
{
	for (int i = 0; i < asking->n; i++)
	{
		if (asking->members[i].is_sponsor)
			return asking->members[i].answer == SILENT;
	}
	return false;
}

/* Create an invite on behalf of a member, store it, and ask the member to accept it. */
static bool
invite_request(RpAsking *asking, Member *member, char *invite)
{
	P2pInvite *draft = rp_secret_alloc(sizeof(P2pInvite));

	draft->group = asking->me.group;
	draft->sponsor = member->call.id;
	strlcpy(draft->dsn, member->call.dsn, sizeof(draft->dsn));
	rp_random(draft->secret, sizeof(draft->secret));
	p2p_hash(draft->secret, sizeof(draft->secret), NULL, 0, asking->request.secret_hash);
	if (p2p_invite_to_text(draft, invite, P2P_INVITE_TEXT_SIZE) != P2P_OK)
		elog(ERROR, "an invite does not fit");
	rp_file_write(InvalidOid, rp_invite_file(), invite, strlen(invite));
	(void) members_connect(asking, member, 1);
	member_ask(asking, member, false);
	if (member->answer != AGREES)
		rp_file_remove(InvalidOid, rp_invite_file());
	return member->answer == AGREES;
}

static bool
lacks_majority(const RpAsking *asking)
{
	return asking->request.is_automatic && answers_count(asking, AGREES) * 2 <= asking->n;
}

/* Ask for an invite after a round. Returns whether there is one. */
static bool
sponsor_find(RpAsking *asking, bool is_restored, char *invite)
{
	if (lacks_majority(asking))
		return false;
	for (int i = 0; i < asking->n && (is_restored || !is_vetoed(asking)); i++)
	{
		Member *member = &asking->members[(asking->first_sponsor + i) % asking->n];

		if (member->answer == (is_restored ? P2P_ERROR_RESTORED : AGREES) &&
			invite_request(asking, member, invite))
			return true;
	}
	return false;
}

/* Raise the ERROR for the answers of the last round. */
pg_noreturn static void
answers_report(const RpAsking *asking)
{
	int silent = answers_count(asking, SILENT);
	int lost = answers_count(asking, P2P_ERROR_LOST);
	int code = ERRCODE_CONNECTION_EXCEPTION;
	const char *message = "no other member has invited this database to join again";
	const char *hint = INVITE_HINT;
	StringInfo reasons = makeStringInfo();

	for (int i = 0; i < asking->n; i++)
	{
		if (asking->members[i].reason != NULL)
			appendStringInfo(reasons, "%sNode \"%s\": %s", reasons->len > 0 ? "\n" : "",
							 asking->members[i].name, asking->members[i].reason);
	}
	if (asking->n == 0 && asking->nunasked > 0)
	{
		appendStringInfoString(reasons, asking->is_spoke
											? "None of the hubs of this spoke is a member."
											: "All other members are spokes.");
		hint = asking->is_spoke ? HUBS_HINT : SPOKES_HINT;
	}
	else if (is_vetoed(asking))
	{
		code = RP_PLACE_IS_TAKEN;
		hint = rp_asking_is_evicted(asking)
				   ? "Call replp2p.create_invite() on a member, and give the invite to "
					 "replp2p.rejoin()."
				   : RP_CLONE_HINT;
	}
	else if (lost + silent == asking->n)
	{
		message = lost > 0 ? "the other members have lost their state, too"
						   : "no other member could be reached";
		hint = silent == 0 ? RESTORE_HINT
						   : "Start the server of one of them, or repair the connection. Then call "
							 "replp2p.rejoin() again. " RESTORE_HINT;
	}
	else if (lacks_majority(asking))
	{
		message = asking->is_spoke
					  ? "this node has no contact with a majority of its hubs"
					  : "this node has no contact with a majority of the other members";
		hint =
			"It joins again when it has. If the others are gone for good, call replp2p.rejoin().";
	}
	ereport(ERROR, errcode(code), errmsg_internal("%s", message),
			errdetail_internal("%s",
							   reasons->len > 0 ? reasons->data : "There is no other member."),
			errhint("%s", hint));
}

/*
 * The member that gives the invite could run anything as superuser here (join/worker/copy.c). So
 * this asks nobody if replp2p.apply_ddl denies that to the members.
 */
bool
rp_asking_invite(RpAsking *asking, char invite[P2P_INVITE_TEXT_SIZE])
{
	int64 began_us = rp_monotonic_us();

	if (!rp_apply_ddl)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("this node cannot automatically choose the member by which it joins again"),
				errdetail("It would have to trust any member like a superuser, and "
						  "replp2p.apply_ddl forbids that."),
				errhint(INVITE_HINT));
	for (;;)
	{
		bool is_restored = rp_asking_restored(asking) != NULL;
		int64 timeout_us = TIMEOUT_US + (int64) rp_dead_after_s * USECS_PER_SEC;

		if (sponsor_find(asking, is_restored, invite))
			return is_restored;
		if (answers_count(asking, SILENT) == asking->n)
			timeout_us = REACH_US;
		if (asking->request.is_automatic || answers_count(asking, P2P_ERROR_LOST) == asking->n ||
			rp_asking_is_evicted(asking) || rp_monotonic_us() >= began_us + timeout_us)
			answers_report(asking);
		rp_pause(ASK_MS, RP_WAIT_RETRY);
	}
}
