/*
 * ask_members.c
 *	  Finds out which members have a role of some name.
 *
 * The origin asks when it needs to know. The members could publish their roles instead. But any
 * database of a server can create a role at any time, so such a list would be stale, and it would
 * show the roles of other tenants to all members. A question costs a connection to each member, but
 * only for a role that is new to the group, or that a command alters.
 *
 * A node asks the members to which it has a link. The request lists those that are asked already,
 * and each member passes it on to the others to which it has a link. So the request reaches every
 * member whose changes reach the origin. A member that is down does not answer. If it has an
 * unrelated role of the name, its apply worker stops later (roles.c: rp_roles_guard()).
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
#include "schema/roles/ask_members.h"
#include "support/settings.h"

/* The request lists members in its field for the hashes of keys. */
StaticAssertDecl(P2P_ID_SIZE == P2P_COMPARE_KEY_SIZE, "the id of a member must fit");

static List *neighbors_ask(RpNode *node, const char *name, StringInfo asked);
static List *neighbors_take(RpNode *node, StringInfo asked);
static void member_ask(RpNode *node, int slot, const P2pCompare *request, StringInfo answer);
static List *answers_read(const StringInfoData *bytes);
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

List *
rp_members_ask_role(RpNode *node, const char *name)
{
	StringInfo asked = makeStringInfo();
	StringInfo beside = makeStringInfo();
	List *answers;
	ListCell *cell;

	asked_add(asked, &node->members[RP_SELF].origin.id);
	answers = neighbors_ask(node, name, asked);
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
neighbors_ask(RpNode *node, const char *name, StringInfo asked)
{
	P2pCompare *request = palloc0_object(P2pCompare);
	List *answers = NIL;
	ListCell *slot;

	request->what = P2P_COMPARE_ROLE;
	strlcpy(request->table, name, sizeof(request->table));
	foreach(slot, neighbors_take(node, asked))
	{
		StringInfo bytes = makeStringInfo();
		ListCell *cell;

		request->keys = (const uint8 *) asked->data;
		request->nkeys = (uint32) asked->len / P2P_ID_SIZE;
		member_ask(node, lfirst_int(slot), request, bytes);
		foreach(cell, answers_read(bytes))
		{
			answers = lappend(answers, lfirst(cell));
			asked_add(asked, &((RpRoleAnswer *) lfirst(cell))->member);
		}
	}
	return answers;
}

/* Return the slots of the linked members that are not in `asked`, and add these members to it. */
static List *
neighbors_take(RpNode *node, StringInfo asked)
{
	List *slots = NIL;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];
		/* just after a start or a join, gossip has not tried the link yet */
		bool is_linked = contact->connected ||
						 (contact->connect_failed_at == 0 && !rp_peer_is_blocked(member->name));

		if (member->status != RP_MEMBER_ADMITTED || !is_linked ||
			is_asked(asked, &member->origin.id))
			continue;
		slots = lappend_int(slots, slot);
		asked_add(asked, &member->origin.id);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return slots;
}

/* Send a request to a member. `answer` remains empty if that fails. */
static void
member_ask(RpNode *node, int slot, const P2pCompare *request, StringInfo answer)
{
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	uint8 *bytes = palloc(P2P_COMPARE_MAX_SIZE);
	bool is_complete = false;
	RpPeerSession *session;
	RpPeerReply reply;
	const char *part;
	size_t length;
	char *error;
	P2pWriter w;

	rp_identity_read(MyDatabaseId, me);
	session = rp_member_session_open(node, slot, me, "replp2p", &error);
	if (session == NULL)
		return;
	p2p_writer_init(&w, bytes, P2P_COMPARE_MAX_SIZE);
	p2p_put_compare(&w, request);
	/* that member may wait for another one, which has just failed */
	rp_peer_session_ask(session, bytes, w.length, 2 * (int64) rp_connect_timeout_s * 1000);
	pfree(bytes);
	while ((reply = rp_peer_answer_next(session, &is_complete, &part, &length, &error)) ==
		   RP_PEER_REPLY)
		appendBinaryStringInfo(answer, part, (int) length);
	if (reply == RP_PEER_FAILED)
		resetStringInfo(answer);
	rp_peer_close(session);
}

/* Return a list of RpRoleAnswer *. It ends before an invalid one. */
static List *
answers_read(const StringInfoData *bytes)
{
	List *answers = NIL;
	P2pReader r;

	p2p_reader_init(&r, bytes->data, (size_t) bytes->len);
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
	RpCopyAnswer out;
	ListCell *cell;

	if (request->nkeys > 0)
		appendBinaryStringInfo(asked, (const char *) request->keys,
							   (int) request->nkeys * P2P_ID_SIZE);
	rp_exchange_snapshot_release();
	rp_answer_begin(&out, node, reply);
	foreach(cell, lcons(own, neighbors_ask(node, request->table, asked)))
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
			"a.oid") " FROM pg_authid a WHERE rolname = $1 AND a.oid NOT IN (SELECT "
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
	}
	rp_catalog_close(&catalog);
	return answer;
}
