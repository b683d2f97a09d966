/*
 * rules.c
 *	  What a spoke cannot do, and which node can become one.
 */
#include "postgres.h"

#include "p2p_hubs.h"

#include "link/linkage.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "spokes/rules.h"
#include "support/quorum.h"

void
rp_spoke_refuse(RpNode *node, int slot, const char *what, const char *instead)
{
	char name[NAMEDATALEN];
	bool is_spoke;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_spoke = node->members[slot].is_spoke;
	strlcpy(name, node->members[slot].name, sizeof(name));
	LWLockRelease(&node->lock);
	if (is_spoke)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a spoke cannot %s", what),
				errdetail("Node \"%s\" is a spoke: it is connected only to its hubs.", name),
				errhint("%s", instead));
}

/* Return the dsn of the present member with a name, or NULL. Needs an open catalog. */
static const char *
member_dsn(const char *name)
{
	static char dsn[P2P_DSN_SIZE];
	RpArg arg = rp_arg_name(name);

	if (rp_catalog_run("SELECT dsn FROM replp2p.members WHERE node_name = $1"
					   " AND status = 'admitted'",
					   SPI_OK_SELECT, &arg, 1) == 0)
		return NULL;
	rp_column_text(0, 1, dsn, sizeof(dsn));
	return dsn;
}

static bool
was_member(const char *name)
{
	RpArg arg = rp_arg_name(name);

	return rp_catalog_run("SELECT FROM replp2p.membership WHERE node_name = $1", SPI_OK_SELECT,
						  &arg, 1) > 0;
}

static const char *
reason(const char *before, const char *name, const char *after)
{
	static char text[P2P_TEXT_SIZE];

	snprintf(text, sizeof(text), "%s%s%s", before, name, after);
	return text;
}

/* A former member may stay in the list, so that a spoke can join again with the dsn that it has. */
const char *
rp_hubs_judge(RpNode *node, const char *name, const char *dsn, bool joins)
{
	char sponsor[NAMEDATALEN];
	char hub[NAMEDATALEN];
	P2pSplitDsn split;
	bool has_hub = false;

	if (!p2p_dsn_split(dsn, &split) || !split.is_spoke)
		return NULL;
	if (rp_protocol_group(node) < P2P_PROTOCOL_SPOKES)
		return "A group can have spokes only when all its members are updated to 0.2.0.";
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(sponsor, node->members[RP_SELF].name, sizeof(sponsor));
	LWLockRelease(&node->lock);
	for (const char *at = split.hubs; rp_list_next(&at, hub);)
	{
		const char *hub_dsn = member_dsn(hub);

		if (strcmp(hub, name) == 0)
			return "A node cannot be its own hub.";
		if (hub_dsn != NULL && rp_dsn_is_spoke(hub_dsn))
			return reason("Node \"", hub, "\" is a spoke itself.");
		if (hub_dsn == NULL && !was_member(hub))
			return reason("The group has no node \"", hub, "\".");
		has_hub |= hub_dsn != NULL && (!joins || strcmp(hub, sponsor) == 0);
	}
	if (has_hub)
		return NULL;
	return joins ? reason("The invite is from node \"", sponsor, "\", which is none of the hubs.")
				 : "None of the hubs is a member any more.";
}

static bool
is_hub_of(const RpNode *node, int hub, int spoke)
{
	return (hub == RP_SELF || node->members[hub].status == RP_MEMBER_ADMITTED) &&
		   rp_members_are_linked(node, hub, spoke);
}

const char *
rp_dependent_spoke(RpNode *node, int slot)
{
	const char *name = NULL;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int spoke = 0; spoke < node->nmembers && name == NULL; spoke++)
	{
		int nhubs = 0;

		if (node->members[spoke].status != RP_MEMBER_ADMITTED || !node->members[spoke].is_spoke ||
			!is_hub_of(node, slot, spoke))
			continue;
		for (int hub = 0; hub < node->nmembers; hub++)
			nhubs += is_hub_of(node, hub, spoke);
		if (nhubs == 1)
			name = pstrdup(node->members[spoke].name);
	}
	LWLockRelease(&node->lock);
	return name;
}
