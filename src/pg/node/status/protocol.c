/*
 * protocol.c
 *	  Protocol versions of this node, of its peers and of the group.
 *
 * core/p2p_version.h has the rules. RpContacts.protocol is the group's version as this node knows
 * it. It never decreases. Three events raise it:
 *
 * - Capture starts, and its own change log is in a greater version.
 * - Gossip finds that every admitted member has said that it reads a greater version.
 * - Gossip receives a batch in a greater version. Its origin has the states of all members, perhaps
 *   of one that is down now.
 *
 * Capture uses the new version from the next durable position of its log on (capture/capture.c).
 *
 * A member reads a new version only if its library does and its SQL objects are of the same release
 * (ALTER EXTENSION ... UPDATE), because a version can add replicated catalogs.
 *
 * Two nodes can disagree for a moment. One may admit a joiner of an old release just before it
 * learns that all members read a greater version, while another one already writes that version.
 * The joiner then cannot read that origin. It reports this, and continues once it is updated.
 * Nothing is lost.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"

#include "node/progress/contacts.h"
#include "node/status/protocol.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* A node that has just started or joined needs a moment to learn the group's protocol version. */
#define AGREEMENT_US (5 * USECS_PER_SEC)
#define AGREEMENT_POLL_MS 20

PG_FUNCTION_INFO_V1(rp_get_protocol_versions);

P2pVersions
rp_protocol_here(void)
{
	P2pVersions versions = p2p_versions;
	RpNode *node = rp_shared != NULL ? rp_node_find(MyDatabaseId) : NULL;

	if (node != NULL)
		versions.oldest = Max(versions.oldest, rp_protocol_group(node));
	return versions;
}

void
rp_protocol_raise(RpNode *node, uint8 version)
{
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	node->contacts->protocol = Max(node->contacts->protocol, version);
	LWLockRelease(&node->contacts->lock);
}

uint8
rp_protocol_group(RpNode *node)
{
	uint8 version;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	version = node->contacts->protocol;
	LWLockRelease(&node->contacts->lock);
	return version;
}

void
rp_protocol_agree(RpNode *node)
{
	uint8 least = p2p_versions.newest;

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];

		if (member->status == RP_MEMBER_ADMITTED)
			least = Min(least, contact->reads);
	}
	node->contacts->protocol = Max(node->contacts->protocol, least);
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
}

/* Return the names of the members that have not said that they read a version, as "a, b". */
static char *
members_not_updated(RpNode *node, uint8 version)
{
	StringInfo names = makeStringInfo();

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (node->members[slot].status == RP_MEMBER_ADMITTED &&
			node->contacts->members[slot].reads < version)
			appendStringInfo(names, "%s%s", names->len > 0 ? ", " : "", node->members[slot].name);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return names->data;
}

/* Return whether a member has said that it does not read a version. */
static bool
has_older_member(RpNode *node, uint8 version)
{
	bool found = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
		found |= node->members[slot].status == RP_MEMBER_ADMITTED &&
				 node->contacts->members[slot].reads != 0 &&
				 node->contacts->members[slot].reads < version;
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return found;
}

/* A member that is off can stay unknown, so a session waits only once. */
bool
rp_protocol_reached(RpNode *node, uint8 version)
{
	static int64 deadline_us = 0;

	while (rp_protocol_group(node) < version)
	{
		if (has_older_member(node, version))
			return false;
		if (deadline_us == 0)
			deadline_us = rp_monotonic_us() + AGREEMENT_US;
		if (rp_monotonic_us() >= deadline_us)
			return false;
		rp_pause(AGREEMENT_POLL_MS, RP_WAIT_PEER);
	}
	return true;
}

void
rp_protocol_required(RpNode *node, uint8 version, const char *feature)
{
	int64 deadline_us = rp_monotonic_us() + AGREEMENT_US;

	while (rp_protocol_group(node) < version)
	{
		if (rp_monotonic_us() >= deadline_us)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("%s needs protocol version %d on all members", feature, version),
					errdetail("These have not said that they are updated: %s.",
							  members_not_updated(node, version)),
					errhint("Update replp2p there, and run ALTER EXTENSION replp2p UPDATE."));
		rp_pause(AGREEMENT_POLL_MS, RP_WAIT_PEER);
	}
}

bool
rp_extension_is_updated(char release[NAMEDATALEN])
{
	rp_catalog_run("SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'replp2p'",
				   SPI_OK_SELECT, NULL, 0);
	rp_column_text(0, 1, release, NAMEDATALEN);
	return strcmp(release, p2p_release) == 0;
}

bool
rp_protocol_is_too_old(const P2pVersions *peer, const P2pVersions *here)
{
	return peer->newest < here->oldest;
}

char *
rp_protocol_conflict(const P2pVersions *peer, const P2pVersions *here)
{
	return psprintf(
		"no common protocol version: the peer speaks %s, this node %s; update replp2p on %s",
		rp_protocol_text(peer), rp_protocol_text(here),
		rp_protocol_is_too_old(peer, here) ? "the peer" : "this node");
}

char *
rp_protocol_text(const P2pVersions *versions)
{
	if (versions->oldest == versions->newest)
		return psprintf("version %d", versions->newest);
	return psprintf("versions %d to %d", versions->oldest, versions->newest);
}

/*
 * SQL: get_protocol_versions() -> (oldest, newest). PUBLIC may call it: it reveals nothing secret.
 */
Datum
rp_get_protocol_versions(PG_FUNCTION_ARGS)
{
	P2pVersions here = rp_protocol_here();
	TupleDesc descriptor;
	Datum values[2] = {Int32GetDatum(here.oldest), Int32GetDatum(here.newest)};
	bool nulls[2] = {false, false};

	if (get_call_result_type(fcinfo, NULL, &descriptor) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	PG_RETURN_DATUM(HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(descriptor), values, nulls)));
}
