/*
 * spokes.c
 *	  Spokes: members that connect only to their hubs, and that this program cannot reach.
 *
 * The dsn of a spoke leads only from its own server to itself. From here, "host=localhost" would be
 * another server, so dsn_for_member() has no address for it. The user runs a command on a spoke by
 * naming it in the option -d.
 */
#include "postgres_fe.h"

#include "output.h"
#include "peers.h"
#include "spokes.h"

#define BLANKS " \t"

static bool
list_has(const char *list, const char *name)
{
	for (const char *at = list; at != NULL; at = strchr(at, ','))
	{
		at += strspn(at, "," BLANKS);
		if (strncmp(at, name, strlen(name)) != 0)
			continue;
		at += strlen(name);
		if (strchr(",", at[strspn(at, BLANKS)]) != NULL)
			return true;
	}
	return false;
}

bool
member_is_direct(const char *own_dsn, const char *name, const char *dsn)
{
	char *hubs = dsn_value(own_dsn, "hubs");
	bool is_direct = !dsn_is_spoke(dsn) && (hubs == NULL || list_has(hubs, name));

	free(hubs);
	return is_direct;
}

bool
node_is_spoke(Session *node)
{
	const char *dsn = node_column(node, "dsn");

	return dsn != NULL && dsn_is_spoke(dsn);
}

const char *
spokes_list(Session *node)
{
	const PGresult *others =
		sql_rows(node,
				 "SELECT node_name, dsn FROM replp2p.stat_members"
				 " WHERE NOT self AND state NOT IN ('left', 'evicted') ORDER BY 1",
				 NO_ARGS);
	StringInfo names = makeStringInfo();

	for (int i = 0; i < PQntuples(others); i++)
	{
		if (dsn_is_spoke(PQgetvalue(others, i, 1)))
			appendStringInfo(names, "%s%s", names->len > 0 ? ", " : "", PQgetvalue(others, i, 0));
	}
	return names->len > 0 ? text_clean(names->data) : NULL;
}

void
hubs_check(Session *via, const char *dsn)
{
	const char *hubs = dsn_value(dsn, "hubs");
	const char *sponsor = node_column(via, "node_name");
	const PGresult *named;

	if (node_is_spoke(via))
		fail("Name a hub in --via.", "no node can join by a spoke");
	if (hubs == NULL)
		return;
	/* only the names in the options: those of a stored dsn can be former members */
	named =
		sql_rows(via,
				 "SELECT trim(hub), m.dsn, trim(hub) IN (SELECT node_name FROM replp2p.membership"
				 "  UNION ALL SELECT node_name FROM replp2p.awaited_members)"
				 " FROM string_to_table($1, ',') hub LEFT JOIN replp2p.members m"
				 " ON node_name = trim(hub) AND status = 'admitted'",
				 ARGS(dsn_value(peer_dsn_override(""), "hubs")));
	for (int i = 0; i < PQntuples(named); i++)
	{
		if (PQgetvalue(named, i, 2)[0] != 't' || dsn_is_spoke(PQgetvalue(named, i, 1)))
			fail("In --hubs, name members that are no spokes. See \"replp2p status\".",
				 "node \"%s\" cannot be a hub", PQgetvalue(named, i, 0));
	}
	if (!list_has(hubs, sponsor))
		fail("Name one of them in --via.", "a spoke joins by one of its hubs, not by node \"%s\"",
			 sponsor);
}
