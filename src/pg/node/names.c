/*
 * names.c
 *	  Names of nodes, node statuses, roles, replication slots and replication origins.
 *
 * The names must not change, because they are stored: statuses in replp2p.local_node, roles in
 * replp2p.membership, the others by the server.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"

#include "node/names.h"
#include "query/catalog.h"

/* Values of local_node.status. The table never contains "none" or "gone". */
static const char *const status_names[] = {
	[RP_NODE_NONE] = "none",       [RP_NODE_CREATING] = "creating",
	[RP_NODE_JOINING] = "joining", [RP_NODE_CATCHUP] = "catchup",
	[RP_NODE_ACTIVE] = "active",   [RP_NODE_REWINDING] = "rewinding",
	[RP_NODE_LEAVING] = "leaving", [RP_NODE_GONE] = "gone",
	[RP_NODE_EVICTED] = "evicted",
};

/* Values of membership.role. */
static const char *const role_names[] = {
	[RP_ROLE_PEER] = "peer",
	[RP_ROLE_READ_ONLY] = "read_only",
	[RP_ROLE_RELAY] = "relay",
};

bool
rp_name_is_fit(const char *name)
{
	size_t length = strlen(name);

	P2pId id;

	if (length == 0 || length >= NAMEDATALEN || name[0] == ' ' || name[length - 1] == ' ' ||
		p2p_id_from_text(name, &id))
		return false;
	for (const char *c = name; *c != '\0'; c++)
	{
		if (*c == ',' || (unsigned char) *c < ' ' || *c == 0x7f)
			return false;
	}
	return pg_verifymbstr(name, (int) length, true);
}

/* Return the name of a status, in static memory. */
const char *
rp_node_status_name(RpNodeStatus status)
{
	Assert((size_t) status < lengthof(status_names));
	return status_names[status];
}

/* Return the status of this name; ERROR if there is none. */
RpNodeStatus
rp_node_status_of_name(const char *name)
{
	for (size_t i = 0; i < lengthof(status_names); i++)
		if (strcmp(status_names[i], name) == 0)
			return (RpNodeStatus) i;
	ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("unknown node status \"%s\" in replp2p.local_node", name),
			errhint(RP_DAMAGED_ROW_HINT));
	return RP_NODE_NONE; /* keep compiler quiet */
}

const char *
rp_role_name(RpRole role)
{
	Assert((size_t) role < lengthof(role_names));
	return role_names[role];
}

bool
rp_role_of_name(const char *name, RpRole *role)
{
	for (size_t i = 0; i < lengthof(role_names); i++)
	{
		if (strcmp(role_names[i], name) == 0)
		{
			*role = (RpRole) i;
			return true;
		}
	}
	return false;
}

void
rp_origin_name(Oid dboid, const P2pOrigin *origin, char *name, size_t size)
{
	char id[P2P_ID_TEXT_SIZE];

	p2p_id_to_text(&origin->id, id);
	snprintf(name, size, "replp2p_%u_%s_%u", dboid, id, origin->epoch);
}

void
rp_slot_name(Oid dboid, char *name, size_t size)
{
	snprintf(name, size, "replp2p_%u", dboid);
}
