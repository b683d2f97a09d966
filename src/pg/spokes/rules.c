/*
 * rules.c
 *	  What a spoke cannot do, and which node can become one.
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_hubs.h"

#include "link/linkage.h"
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

/* The members of a restored group come back one after the other. */
static bool
was_member(const char *name)
{
	RpArg arg = rp_arg_name(name);

	return rp_catalog_run("SELECT FROM replp2p.membership WHERE node_name = $1"
						  " UNION ALL SELECT FROM replp2p.awaited_members WHERE node_name = $1",
						  SPI_OK_SELECT, &arg, 1) > 0;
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
		/* a restored group has forgotten its former members */
		if (hub_dsn == NULL && !was_member(hub) && !(joins && was_member(name)))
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

/* Return whether a member is a spoke, and the one in `slot` is its only hub. Needs RpNode.lock. */
static bool
is_dependent(const RpNode *node, int spoke, int slot)
{
	int nhubs = 0;

	if (node->members[spoke].status != RP_MEMBER_ADMITTED || !node->members[spoke].is_spoke)
		return false;
	for (int hub = 0; hub < node->nmembers; hub++)
		nhubs += is_hub_of(node, hub, spoke);
	return nhubs == 1 && is_hub_of(node, slot, spoke);
}

bool
rp_depends_on(RpNode *node, int slot)
{
	bool depends;

	LWLockAcquire(&node->lock, LW_SHARED);
	depends = is_dependent(node, RP_SELF, slot);
	LWLockRelease(&node->lock);
	return depends;
}

const char *
rp_dependent_spokes(RpNode *node, int slot)
{
	StringInfo names = makeStringInfo();
	int n = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int spoke = 0; spoke < node->nmembers; spoke++)
	{
		if (is_dependent(node, spoke, slot))
			appendStringInfo(names, "%s\"%s\"", n++ > 0 ? ", " : "", node->members[spoke].name);
	}
	LWLockRelease(&node->lock);
	return n == 0 ? NULL : psprintf("%s %s", n == 1 ? "node" : "nodes", names->data);
}
