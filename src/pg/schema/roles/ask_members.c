/*
 * ask_members.c
 *	  Finds out which members have a role of some name.
 *
 * The origin asks when it needs to know. The members could publish their roles instead. But any
 * database of a server can create a role at any time, so such a list would be stale, and it would
 * show the roles of other tenants to all members. A question costs a connection to each member, but
 * only for a role that is new to the group, or that a command alters.
 *
 * A node asks all members to which it has a link at once. The request lists those that are asked
 * already, and each member says whether it has a link to a further one. Such members are then asked
 * to pass the request on, one after the other: at once, they would ask a further member once for
 * each path to it. So the request reaches every member whose changes reach the origin. A member
 * that is down does not answer. If it has an unrelated role of the name, its apply worker stops
 * later (roles.c: rp_roles_guard()).
 *
 * The answer has for each member: 16 bytes id; its name and its database as values; u32 flags; u32
 * privilege level.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "link/answer.h"
#include "link/peer_call.h"
#include "link/session.h"
#include "membership/adopted_roles.h"
#include "node/identity.h"
#include "node/progress/contacts.h"
#include "query/catalog.h"
#include "schema/roles/all_nodes.h"
#include "schema/roles/ask_members.h"
#include "support/settings.h"

/* The request lists members in its field for the hashes of keys. */
StaticAssertDecl(P2P_ID_SIZE == P2P_COMPARE_KEY_SIZE, "the id of a member must fit");

struct RpRoleLinks
{
	RpNode *node;
	RpIdentity *me; /* NULL before the first question */
	List *calls;    /* RpPeerCall, for each member that was asked */
};

/* A question about one role. */
typedef struct Asking
{
	const char *name;
	StringInfo asked; /* ids of the members that nobody need ask any more */
	List *answers;    /* RpRoleAnswer, one for each member */
} Asking;

static List *neighbors_ask(RpRoleLinks *links, const char *name, StringInfo asked);
static List *leading_on_find(const List *calls, Asking *asking);
static List *neighbors_take(RpNode *node, StringInfo asked);
static void members_ask(const List *calls, P2pCompareWhat what, Asking *asking);
static List *answers_read(const RpPeerCall *call);
static RpRoleAnswer *own_answer(RpNode *node, const char *name);

static void
asked_add(StringInfo asked, const P2pId *member)
{
	appendBinaryStringInfo(asked, (const char *) member, P2P_ID_SIZE);
}

static bool
is_asked(const StringInfoData *asked, const P2pId *member)
{
	for (int at = 0; at < asked->len; at += P2P_ID_SIZE)
	{
		if (memcmp(asked->data + at, member, P2P_ID_SIZE) == 0)
			return true;
	}
	return false;
}

RpRoleLinks *
rp_role_links_make(RpNode *node)
{
	RpRoleLinks *links = palloc0_object(RpRoleLinks);

	links->node = node;
	return links;
}

void
rp_role_links_close(RpRoleLinks *links)
{
	rp_peers_close(links->calls);
}

/* Return the call with which a member was asked before, or else keep the new one. */
static RpPeerCall *
call_reuse(RpRoleLinks *links, RpPeerCall *call)
{
	ListCell *cell;

	foreach(cell, links->calls)
	{
		if (p2p_id_compare(&((RpPeerCall *) lfirst(cell))->id, &call->id) == 0)
			return lfirst(cell);
	}
	links->calls = lappend(links->calls, call);
	return call;
}

List *
rp_members_ask_role(RpRoleLinks *links, const char *name)
{
	RpNode *node = links->node;
	StringInfo asked = makeStringInfo();
	StringInfo beside = makeStringInfo();
	List *answers;
	ListCell *cell;

	asked_add(asked, &node->members[RP_SELF].origin.id);
	answers = neighbors_ask(links, name, asked);
	/* the nodes on this server share its roles, but may have to pass the request on */
	foreach(cell, rp_nodes_beside(node))
		asked_add(beside, &((RpNode *) lfirst(cell))->members[RP_SELF].origin.id);
	foreach(cell, answers)
	{
		if (is_asked(beside, &((RpRoleAnswer *) lfirst(cell))->member))
			answers = foreach_delete_current(answers, cell);
	}
	return answers;
}

/* Return the answers of all members that can be reached from here, except those in `asked`. */
static List *
neighbors_ask(RpRoleLinks *links, const char *name, StringInfo asked)
{
	Asking asking = {name, asked, NIL};
	List *calls = neighbors_take(links->node, asked);
	ListCell *cell;

	if (links->me == NULL)
	{
		links->me = rp_secret_alloc(sizeof(RpIdentity));
		rp_identity_read(MyDatabaseId, links->me);
	}
	foreach(cell, calls)
		lfirst(cell) = call_reuse(links, lfirst(cell));
	rp_peers_open(calls, links->me, "replp2p");
	for (List *left = leading_on_find(calls, &asking); left != NIL;
		 left = leading_on_find(list_delete_first(left), &asking))
		members_ask(list_make1(linitial(left)), P2P_COMPARE_ROLE, &asking);
	return asking.answers;
}

/* Ask members for their own answers. Return those that may reach a member that is not asked yet. */
static List *
leading_on_find(const List *calls, Asking *asking)
{
	List *leading_on = NIL;
	List *connected = NIL;
	const ListCell *cell;

	foreach(cell, calls)
	{
		RpPeerCall *call = lfirst(cell);

		if (call->session != NULL)
			connected = lappend(connected, call);
	}
	members_ask(connected, P2P_COMPARE_OWN_ROLE, asking);
	foreach(cell, connected)
	{
		List *own = answers_read(lfirst(cell));

		if (own != NIL && (((RpRoleAnswer *) linitial(own))->flags & RP_ROLE_LEADS_ON) != 0)
			leading_on = lappend(leading_on, lfirst(cell));
	}
	return leading_on;
}

/* Return an RpPeerCall for each linked member that is not in `asked`, and add these members to it.
 */
static List *
neighbors_take(RpNode *node, StringInfo asked)
{
	List *calls = NIL;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];
		/* just after a start or a join, gossip has not tried the link yet */
		bool is_linked = contact->connected ||
						 (contact->connect_failed_at == 0 && !rp_peer_is_blocked(member->name));

		if (member->status != RP_MEMBER_ADMITTED || member->linkage == RP_LINKAGE_NONE ||
			!is_linked || is_asked(asked, &member->origin.id))
			continue;
		calls = lappend(calls, palloc_object(RpPeerCall));
		rp_peer_call_set(node, slot, llast(calls));
		asked_add(asked, &member->origin.id);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return calls;
}

/* Keep the answer of a member, unless there is one already. */
static void
answer_add(Asking *asking, RpRoleAnswer *answer)
{
	ListCell *cell;

	foreach(cell, asking->answers)
	{
		if (p2p_id_compare(&((RpRoleAnswer *) lfirst(cell))->member, &answer->member) == 0)
			return;
	}
	asking->answers = lappend(asking->answers, answer);
	if (!is_asked(asking->asked, &answer->member))
		asked_add(asking->asked, &answer->member);
}

/* Send a request to members that have a session, and keep their answers. */
static void
members_ask(const List *calls, P2pCompareWhat what, Asking *asking)
{
	/* a member may wait for another one, which has just failed */
	int64 timeout_ms = 2 * (int64) rp_connect_timeout_s * 1000;
	P2pCompare *request = palloc0_object(P2pCompare);
	uint8 *bytes = palloc(P2P_COMPARE_MAX_SIZE);
	const ListCell *call;
	const ListCell *cell;
	P2pWriter w;

	request->what = what;
	strlcpy(request->table, asking->name, sizeof(request->table));
	request->keys = (const uint8 *) asking->asked->data;
	request->nkeys = (uint32) asking->asked->len / P2P_ID_SIZE;
	p2p_writer_init(&w, bytes, P2P_COMPARE_MAX_SIZE);
	p2p_put_compare(&w, request);
	foreach(call, calls)
		rp_peer_session_ask(((RpPeerCall *) lfirst(call))->session, bytes, w.length, timeout_ms);
	pfree(bytes);
	rp_peers_collect(calls, timeout_ms, P2P_COMPARE_MAX_ANSWER);
	foreach(call, calls)
	{
		foreach(cell, answers_read(lfirst(call)))
			answer_add(asking, lfirst(cell));
	}
}

/* Return a list of RpRoleAnswer *. It ends before an invalid one, and is empty after a failure. */
static List *
answers_read(const RpPeerCall *call)
{
	List *answers = NIL;
	P2pReader r;

	if (call->error != NULL)
		return NIL;
	p2p_reader_init(&r, call->answer.data, (size_t) call->answer.len);
	while (p2p_reader_left(&r) > 0 && list_length(answers) < RP_MAX_MEMBERS)
	{
		RpRoleAnswer *answer = palloc_object(RpRoleAnswer);

		p2p_get_raw(&r, &answer->member, P2P_ID_SIZE);
		answer->member_name = rp_peer_answer_value(&r);
		answer->database = rp_peer_answer_value(&r);
		answer->flags = p2p_get_u32(&r);
		answer->privilege_level = (RpPrivilegeLevel) p2p_get_u32(&r);
		if (r.bad || answer->member_name == NULL || answer->database == NULL)
			break;
		answers = lappend(answers, answer);
	}
	return answers;
}

void
rp_serve_role(RpNode *node, const P2pCompare *request, StringInfo reply)
{
	StringInfo asked = makeStringInfo();
	RpRoleAnswer *own = own_answer(node, request->table);
	RpRoleLinks *links = rp_role_links_make(node);
	List *further = NIL;
	RpCopyAnswer out;
	ListCell *cell;

	if (request->nkeys > 0)
		appendBinaryStringInfo(asked, (const char *) request->keys,
							   (int) request->nkeys * P2P_ID_SIZE);
	rp_exchange_snapshot_release();
	rp_answer_begin(&out, node, reply);
	if (request->what == P2P_COMPARE_ROLE)
		further = neighbors_ask(links, request->table, asked);
	else if (neighbors_take(node, asked) != NIL)
		own->flags |= RP_ROLE_LEADS_ON;
	rp_role_links_close(links);
	foreach(cell, lcons(own, further))
	{
		const RpRoleAnswer *answer = lfirst(cell);

		rp_answer_put(&out, &answer->member, P2P_ID_SIZE);
		rp_answer_put_value(&out, answer->member_name);
		rp_answer_put_value(&out, answer->database);
		rp_answer_put_u32(&out, answer->flags);
		rp_answer_put_u32(&out, answer->privilege_level);
	}
	rp_answer_end(&out);
}

static RpRoleAnswer *
own_answer(RpNode *node, const char *name)
{
	/* one snapshot, because apply may be just dropping the role */
	static const char role_sql[] =
		"SELECT a.oid IN (SELECT role FROM replp2p._adopted_roles()), "
		"rolsuper, " RP_PRIVILEGE_LEVEL_OF(
			"a.oid") ", a.oid FROM pg_authid a WHERE rolname = $1 AND a.oid NOT IN (SELECT "
					 "replp2p._dropped_roles())";
	RpRoleAnswer *answer = palloc0_object(RpRoleAnswer);
	RpArg arg = rp_arg_name(name);
	RpCatalog catalog;

	answer->member_name = palloc(NAMEDATALEN);
	LWLockAcquire(&node->lock, LW_SHARED);
	answer->member = node->members[RP_SELF].origin.id;
	rp_member_label(node, RP_SELF, answer->member_name);
	LWLockRelease(&node->lock);
	answer->database = get_database_name(MyDatabaseId);
	if (rp_apply_ddl && !rp_node_is_relay(node))
		answer->flags = RP_ROLE_APPLIES | (rp_replicate_roles ? RP_ROLE_REPLICATES : 0);
	rp_catalog_open(&catalog);
	if (rp_catalog_run(role_sql, SPI_OK_SELECT, &arg, 1) > 0)
	{
		answer->flags |= RP_ROLE_EXISTS | (DatumGetBool(rp_column(0, 1)) ? RP_ROLE_ADOPTED : 0) |
						 (DatumGetBool(rp_column(0, 2)) ? RP_ROLE_SUPERUSER : 0);
		answer->privilege_level = (RpPrivilegeLevel) DatumGetInt32(rp_column(0, 3));
		if (rp_role_is_shared(node, DatumGetObjectId(rp_column(0, 4))))
			answer->flags |= RP_ROLE_SHARED;
	}
	rp_catalog_close(&catalog);
	return answer;
}
