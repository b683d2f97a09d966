/*
 * join_group.c
 *	  SQL function join_group(): check everything that could make the join fail, then record the
 *	  request to join.
 *
 *	  1. This server meets the prerequisites, and the name is valid.
 *	  2. The invite is well formed, and another database has created it.
 *	  3. This database is not a node yet. Its dsn leads here, and the sponsor's dsn leads to a node
 *		 with the same locale (fit.c).
 *	  4. The sponsor accepts invite and name. This node asks it over a sealed session (JOIN_CHECK).
 *		 The check does not use up the invite: the join worker does so later, with JOIN.
 *	  5. No relation here has the same name as a relation that the join will copy.
 *	  6. Record the request: rows, the key file, and the invite's secret in a file.
 *
 * Nothing is changed before step 6. Step 4 needs a key pair, which stays in memory until step 6.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_class.h"
#include "fmgr.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "p2p_token.h"

#include "join/worker/fit.h"
#include "join/worker/join_group.h"
#include "join/worker/same_relations.h"
#include "link/dsn.h"
#include "link/link.h"
#include "link/peer_call.h"
#include "membership/setup.h"
#include "node/identity.h"
#include "node/lifecycle/at_commit.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/local_objects.h"
#include "schema/send/key_index.h"
#include "server/compat_version.h"
#include "tables/tables.h"
#include "transfer/former.h"

PG_FUNCTION_INFO_V1(rp_join_group);

/* Errors for the codes with which a sponsor can refuse a join, in the order of P2pErrorCode. */
static const struct
{
	P2pErrorCode code;
	int errcode;
	const char *text;
	const char *hint;
} refusals[] = {
	{P2P_ERROR_UNKNOWN_NODE, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	 "the sponsor does not know this node", "Use a new invite."},
	{P2P_ERROR_INVITE_INVALID, ERRCODE_INVALID_PARAMETER_VALUE,
	 "the sponsor does not know this invite",
	 "Use the text that replp2p.create_invite() returned, unchanged, or make a new one."},
	{P2P_ERROR_INVITE_EXPIRED, ERRCODE_INVALID_PARAMETER_VALUE, "the invite has expired",
	 "Make a new one with replp2p.create_invite()."},
	{P2P_ERROR_INVITE_USED, ERRCODE_INVALID_PARAMETER_VALUE, "the invite has been used",
	 "Each invite is valid for one node. Make a new one with "
	 "replp2p.create_invite()."},
	{P2P_ERROR_NAME_TAKEN, ERRCODE_DUPLICATE_OBJECT, "the group already has a member of this name",
	 "Choose another node_name. If this database was that member, "
	 "call replp2p.evict_node() for it on the sponsor first."},
	{P2P_ERROR_NOT_READY, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE, "the sponsor is not ready",
	 "Try again when replp2p.wait_for_ready() has returned there."},
	{P2P_ERROR_UNREACHABLE, ERRCODE_CONNECTION_FAILURE,
	 "the sponsor has cut the link by replp2p.unreachable_peers",
	 "Remove this node's name from "
	 "that setting on the sponsor."},
	{P2P_ERROR_INCOMPATIBLE, ERRCODE_FEATURE_NOT_SUPPORTED,
	 "this database is not compatible with the group",
	 "Use a database with the encoding of the group, "
	 "on a server whose major version of PostgreSQL "
	 "is not older than the sponsor's."},
	{P2P_ERROR_NO_DUMP, ERRCODE_EXTERNAL_ROUTINE_EXCEPTION, "the sponsor cannot dump its schema",
	 "Install a current release of the server and of pg_dump at the sponsor, and let the "
	 "superuser connect locally without a password (pg_hba.conf). "
	 "Or use an invite of another member."},
	{P2P_ERROR_HUBS, ERRCODE_INVALID_PARAMETER_VALUE, "this node cannot be a spoke of these hubs",
	 "As hubs, name members that are no spokes, and use an invite of one of them."},
};

/* Parse the text of an invite; ERROR if it is malformed. */
static void
invite_read(const char *text, P2pInvite *invite)
{
	P2pStatus status = p2p_invite_from_text(text, invite);

	if (status != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("this is not a valid invite: %s", p2p_status_text(status)),
				errhint("Use the text that replp2p.create_invite() returned, unchanged."));
}

/* ERROR if this database itself has created the invite. */
static void
invite_of_oneself_refuse(const P2pInvite *invite)
{
	RpNode *node = rp_node_find(MyDatabaseId);
	RpDsnProbe oneself = {.fault = RP_DSN_ONESELF};
	bool same;

	if (node == NULL)
		return;
	LWLockAcquire(&node->lock, LW_SHARED);
	same = p2p_id_compare(&node->members[RP_SELF].origin.id, &invite->sponsor) == 0;
	LWLockRelease(&node->lock);
	if (same)
		rp_dsn_require("the invite", &oneself);
}

/* ERROR unless the sponsor's dsn leads to another database that can sponsor this node. */
static void
sponsor_probe(const P2pInvite *invite, RpRole role)
{
	RpDsnProbe probe;

	rp_dsn_probe(invite->dsn, &probe);
	if (probe.here && (probe.fault == RP_DSN_FINE || probe.fault == RP_DSN_NO_EXECUTE))
		probe.fault = RP_DSN_ONESELF;
	rp_dsn_judge_sponsor(&probe);
	rp_dsn_require("the sponsor's dsn in the invite", &probe);
	/* a relay has no tables, and the sponsor checks its encoding */
	if (role != RP_ROLE_RELAY)
		rp_fit_required(invite->dsn);
}

/* Raise the ERROR for a refusal by the sponsor. */
static void
refusal_raise(P2pErrorCode code, const char *text)
{
	for (size_t i = 0; i < lengthof(refusals); i++)
		if (refusals[i].code == code)
			ereport(ERROR, errcode(refusals[i].errcode),
					errmsg("cannot join: %s", refusals[i].text),
					text[0] != '\0' ? errdetail("The sponsor says: %s", text) : 0,
					errhint("%s", refusals[i].hint));
	ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
			errmsg("cannot join: the sponsor reports an error"),
			errdetail("The sponsor says: %s", text),
			errhint("See the log of the sponsor's server."));
}

/* Parse the sponsor's answer; ERROR if it is a refusal or malformed. */
static void
answer_read(const StringInfoData *answer, const P2pInvite *invite, P2pJoinReply *reply)
{
	char text[P2P_TEXT_SIZE];
	P2pErrorCode code;
	P2pReader r;
	uint8 kind;

	p2p_reader_init(&r, answer->data, (size_t) answer->len);
	kind = p2p_get_u8(&r);
	if (kind == P2P_MSG_ERROR && p2p_get_error(&r, &code, text) == P2P_OK)
		refusal_raise(code, text);
	if (kind != P2P_MSG_JOIN_REPLY || p2p_get_join_reply(&r, reply) != P2P_OK ||
		p2p_id_compare(&reply->sponsor.id, &invite->sponsor) != 0)
		ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
				errmsg("cannot join: the sponsor has sent an invalid reply"),
				errhint("Use the same version of replp2p on both servers."));
}

/* Send JOIN_CHECK. Returns false, and may set *error, if there is no answer. */
static bool
sponsor_call(const RpIdentity *me, const P2pInvite *invite, const char *name, const char *dsn,
			 StringInfo answer, char **error)
{
	uint8 *request = rp_secret_alloc(P2P_JOIN_MAX_SIZE);
	P2pJoin *join = rp_secret_alloc(sizeof(P2pJoin));
	P2pWriter w;

	memcpy(join->secret, invite->secret, sizeof(join->secret));
	strlcpy(join->name, name, sizeof(join->name));
	strlcpy(join->dsn, dsn, sizeof(join->dsn));
	join->server_version = RP_SERVER_VERSION;
	strlcpy(join->encoding, GetDatabaseEncodingName(), sizeof(join->encoding));
	p2p_writer_init(&w, request, P2P_JOIN_MAX_SIZE);
	p2p_put_join(&w, P2P_MSG_JOIN_CHECK, join);
	if (w.overflow)
		elog(ERROR, "a join request does not fit");
	initStringInfo(answer);
	return rp_peer_call(invite->dsn, me, &invite->group, &invite->sponsor, request, w.length,
						answer, error);
}

/* Create the key pair *me. Ask the sponsor whether it accepts invite and name; ERROR if not. */
static void
sponsor_ask(RpIdentity *me, const P2pInvite *invite, const char *name, const char *dsn,
			P2pJoinReply *reply)
{
	StringInfoData answer;
	char *error = NULL;

	rp_identity_make(&invite->group, me);
	if (!sponsor_call(me, invite, name, dsn, &answer, &error))
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("cannot join: could not start a session with the sponsor"),
				errdetail_internal("%s", error != NULL ? error : "The session ended."),
				errhint("Use the unchanged invite of a node that is running."));
	answer_read(&answer, invite, reply);
	pfree(answer.data);
}

void
rp_invite_required(const char *text, const P2pId *group, const char *name, const char *dsn,
				   RpRole role)
{
	P2pInvite *invite = rp_secret_alloc(sizeof(P2pInvite));
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	P2pJoinReply reply;

	invite_read(text, invite);
	if (p2p_id_compare(&invite->group, group) != 0)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("the invite is of another group"),
				errhint("Call replp2p.create_invite() on a member of the group to which this node "
						"belongs."));
	sponsor_probe(invite, role);
	sponsor_ask(me, invite, name, dsn, &reply);
}

bool
rp_invite_redirect(char text[P2P_INVITE_TEXT_SIZE], const char *name, const char *dsn)
{
	P2pInvite *invite = rp_secret_alloc(sizeof(P2pInvite));
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	StringInfoData answer;
	char *error = NULL;
	bool is_replaced;
	ListCell *cell;

	invite_read(text, invite);
	rp_identity_make(&invite->group, me);
	if (sponsor_call(me, invite, name, dsn, &answer, &error) &&
		answer.data[0] == P2P_MSG_JOIN_REPLY)
		return true;
	is_replaced = error != NULL && strstr(error, RP_OTHER_NODE_TEXT) != NULL;
	foreach(cell, rp_former_sponsors(&invite->sponsor))
	{
		const RpSponsor *other = lfirst(cell);

		invite->sponsor = other->id;
		strlcpy(invite->dsn, other->dsn, sizeof(invite->dsn));
		if (sponsor_call(me, invite, name, dsn, &answer, &error) &&
			answer.data[0] == P2P_MSG_JOIN_REPLY)
			return p2p_invite_to_text(invite, text, P2P_INVITE_TEXT_SIZE) == P2P_OK;
	}
	return !is_replaced;
}

/*
 * ERROR if this database has a relation with the same name as a relation of the sponsor: the join
 * could not create it.
 */
static void
relations_required(const P2pInvite *invite)
{
	List *same = rp_same_relations(invite->dsn);
	Oid relation;
	const char *schema;
	const char *name;
	char kind;

	if (same == NIL)
		return;
	relation = linitial_oid(same);
	schema = get_namespace_name(get_rel_namespace(relation));
	name = get_rel_name(relation);
	kind = get_rel_relkind(relation);
	if (kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE)
		ereport(ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
				errmsg("relation \"%s.%s\" exists both here and at the sponsor", schema, name),
				errhint("Save what you need of it, then drop it here: join_group() copies the "
						"schema and the data."));
	ereport(ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
			errmsg("table \"%s.%s\" exists both here and at the sponsor", schema, name),
			rp_table_has_rows(relation) ? errdetail("The table here holds rows.")
										: errdetail("The table here is empty."),
			errhint("If this database was a member, or is a clone of one, use copy => "
					"'differences'. Otherwise save the rows that you need, then drop the table "
					"here: join_group() copies the schema and the data."));
}

/* Return whether only the differences are to be copied. ERROR if the argument is something else. */
static bool
copy_read(const char *copy, RpRole role)
{
	bool differences = strcmp(copy, "differences") == 0;

	if (!differences && strcmp(copy, "everything") != 0)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("a join cannot copy \"%s\"", copy),
				errhint("Use copy => 'everything', or 'differences' if this database has the "
						"tables of the group already."));
	if (differences && role == RP_ROLE_RELAY)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("a relay copies no tables"),
				errhint("Leave out the argument copy."));
	return differences;
}

/*
 * SQL: join_group(node_name name, dsn text, invite text, role text, copy text) -> text, the node's
 * id.
 */
Datum
rp_join_group(PG_FUNCTION_ARGS)
{
	ErrorContextCallback hide = {.callback = rp_invite_hide, .previous = error_context_stack};
	const char *name;
	const char *dsn;
	const char *invite_text;
	char id_text[P2P_ID_TEXT_SIZE];
	P2pJoinReply reply;
	P2pInvite *invite = rp_secret_alloc(sizeof(P2pInvite));
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpRole role;
	bool differences;

	error_context_stack = &hide;
	name = RP_ARG_NAME(0, "node_name");
	dsn = RP_ARG_TEXT(1, "dsn");
	invite_text = RP_ARG_TEXT(2, "invite");
	role = PG_NARGS() > 3 ? rp_role_required(RP_ARG_TEXT(3, "role")) : RP_ROLE_PEER;
	differences = PG_NARGS() > 4 && copy_read(RP_ARG_TEXT(4, "copy"), role);
	rp_setup_required("replp2p.join_group()");
	rp_name_required("node", name);
	invite_read(invite_text, invite);
	invite_of_oneself_refuse(invite);
	rp_node_absent_required();
	rp_dsn_require_own(dsn);
	sponsor_probe(invite, role);
	sponsor_ask(me, invite, name, dsn, &reply);
	if (role != RP_ROLE_RELAY && !differences)
		relations_required(invite);

	rp_setup_begin();
	if (!differences)
		rp_local_objects_add_all();
	{
		RpNewNode node = {me,
						  name,
						  dsn,
						  reply.group_name,
						  RP_NODE_JOINING,
						  role,
						  invite->dsn,
						  &invite->sponsor,
						  differences};

		rp_setup_insert(&node);
	}
	/* DROP EXTENSION has taken back the replica identities that the group has */
	if (differences && !rp_in_worker)
		rp_key_indexes_set();
	rp_join_secret_write(MyDatabaseId, invite->secret);
	rp_members_changed(NULL);
	error_context_stack = hide.previous;

	p2p_id_to_text(&me->self.id, id_text);
	PG_RETURN_TEXT_P(cstring_to_text(id_text));
}
