/*
 * uninstall.c
 *	  The command uninstall, which takes one node out of its group, or dissolves the group.
 *
 * A database that is no running member changes nothing in the group: it may be the clone of a node
 * that runs. With --all, the node of -d goes last. It lists the former members, too, so a later run
 * finds those that an interrupt has left unfinished.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "leader.h"
#include "lost_work.h"
#include "output.h"
#include "remove.h"
#include "settings.h"
#include "spokes.h"
#include "traces.h"

typedef enum Presence
{
	RUNNING, /* the group exchanges changes with it */
	LOST,    /* the group counts it, but does not hear it */
	FORMER
} Presence;

typedef struct Member
{
	const char *name; /* NULL ends an array */
	const char *id;
	Presence presence;
	bool is_spoke;
	Session *session; /* NULL if the program has not found its database */
} Member;

static bool
is_running(Session *node)
{
	return stored_column(node,
						 "nullif(status IN ('active', 'leaving') AND NOT replp2p._is_cut_off(), "
						 "false)") != NULL;
}

/* Only a server that has loaded the library cleans up after DROP EXTENSION. */
static void
session_prepare(Session *node)
{
	if (extension_exists(node) && !library_is_loaded(node))
		fail("Add it to shared_preload_libraries, and restart the server.",
			 "the server at %s has not loaded replp2p, so it cannot clean up", session_place(node));
	/* the members for which commits wait can be gone */
	sql_rows(node, "SET synchronous_commit = local", NO_ARGS);
}

/* Keep a session if it has reached the member. Another node can have its address by now. */
static void
member_connect(Member *member, Session *session)
{
	const char *id;

	if (!session_is_open(session))
		return;
	id = stored_column(session, "encode(node_id, 'hex')");
	if (id != NULL ? strcmp(id, member->id) == 0 : member->presence == FORMER)
		member->session = session;
}

static bool
is_lost(const Member *member, Session *node)
{
	if (member->session == NULL)
		return (member->is_spoke ? member_is_unreachable : member_is_silent)(node, member->id);
	return !is_running(member->session) || member_is_unreachable(node, member->id);
}

/* Return the other members. With --all, also the former ones whose address nobody has taken. */
static Member *
members_open(Session *node, bool runs)
{
	const PGresult *rows =
		!extension_exists(node)
			? NULL
			: sql_rows(node,
					   "SELECT node_name, encode(node_id, 'hex'), dsn, status = 'admitted'"
					   " FROM replp2p.members m WHERE slot <> 0 AND (status = 'admitted' OR $1"
					   "  AND NOT EXISTS (SELECT FROM replp2p.members WHERE dsn = m.dsn"
					   "   AND (status = 'admitted' OR position > m.position))) ORDER BY 1",
					   ARGS(options.all ? "true" : "false"));
	Member *members = pg_malloc0((PQntuples(rows) + 1) * sizeof(Member));
	Session **sessions = members_try(node, rows, true);

	for (int i = 0; i < PQntuples(rows); i++)
	{
		Member *member = &members[i];

		*member = (Member) {text_clean(PQgetvalue(rows, i, 0)), PQgetvalue(rows, i, 1),
							PQgetvalue(rows, i, 3)[0] == 't' ? RUNNING : FORMER,
							dsn_is_spoke(PQgetvalue(rows, i, 2))};
		member_connect(member, sessions[i]);
		if (member->presence == RUNNING && runs && is_lost(member, node))
			member->presence = LOST;
	}
	return members;
}

static int
members_count(const Member *members, Presence presence)
{
	int n = 0;

	for (const Member *member = members; member->name != NULL; member++)
		n += member->presence == presence;
	return n;
}

/* Return a session of a running member, or NULL. */
static Session *
running_session(const Member *members)
{
	for (const Member *member = members; member->name != NULL; member++)
	{
		if (member->presence == RUNNING && member->session != NULL)
			return member->session;
	}
	return NULL;
}

/* Exit if the node cannot be taken out while the others go on. */
static void
departure_check(Session *node, const char *name, const Member *members)
{
	int nlost = members_count(members, LOST);

	follower_require(node, name);
	if (nlost > 0 && running_session(members) == NULL)
		fail("Let this role log in to the other nodes, or start those that are down.",
			 "a member is down, and the program could not log in to any other one");
	if (nlost >= members_count(members, RUNNING) && node_column(node, "term") != NULL)
		fail("Start the nodes that are down, or run \"replp2p leader --off\".",
			 "without node \"%s\", the group could not have a leader", name);
	if (nlost + 2 >= members_count(members, RUNNING) && node_column(node, "term") != NULL)
		pg_log_warning("afterwards, the group has no leader if one more node fails");
}

/* Exit if the group cannot be dissolved without a loss of tables. */
static void
dissolution_check(Session *node, const Member *members)
{
	const char *running = stored_column(node, "ARRAY[node_name]");
	const char *tables;

	if (node_column(node, "nullif(role, 'relay')") == NULL)
		fail("Connect to the node whose database you keep.", "a relay has no tables");
	if (node_is_spoke(node))
		fail("Leave out --all, or connect to a hub.", "a spoke cannot dissolve the group");
	if (standby_is_of_user(node))
		fail("If the group has a leader, run \"replp2p leader --off\". Then take replp2p out of "
			 "synchronous_standby_names on each server, and reload it.",
			 "commits at %s would wait for nodes that have left", session_place(node));
	for (const Member *member = members; member->name != NULL; member++)
	{
		if (member->presence == RUNNING && member->is_spoke)
			fail("Run \"replp2p uninstall\" on each of them first.",
				 "the program cannot connect to these spokes: %s", spokes_list(node));
		if (member->presence == RUNNING && member->session == NULL)
			fail("Let this role log in there, or first run \"replp2p uninstall\" on that node.",
				 "node \"%s\" is running, but the program could not log in to it", member->name);
		if (member->presence == RUNNING)
			running = sql_value(node, "SELECT $1::text[] || $2::text", ARGS(running, member->name));
		if (member->session != NULL)
		{
			session_prepare(member->session);
			traces_check(member->session);
		}
	}
	tables = sql_list(node,
					  "SELECT relation FROM replp2p.placements GROUP BY 1 HAVING NOT bool_or("
					  " state IN ('active', 'draining', 'retained') AND node_name = ANY ($1))",
					  ARGS(running));
	if (tables != NULL)
		fail("Start a node that has them. If none is left, uninstall each node without --all.",
			 "no running node has the rows of these tables: %s", tables);
}

static void
members_print(const Member *members)
{
	for (const Member *member = members; member->name != NULL; member++)
	{
		if (options.all && member->session != NULL && extension_exists(member->session))
			pg_log_info("replp2p will be removed from %s (%snode \"%s\")",
						session_place(member->session), member->presence == FORMER ? "former " : "",
						member->name);
		if (member->presence == LOST)
			pg_log_warning("node \"%s\" is out of contact%s: this database lacks its last writes",
						   member->name, options.all ? ", and will be evicted" : "");
		if (member->presence != FORMER && member->session == NULL)
			pg_log_warning(
				"could not read the sequences of node \"%s\": its last values can repeat",
				member->name);
	}
}

static void
placements_print(Session *node, bool departs)
{
	const char *tables =
		sql_list(node,
				 options.all || departs ? "SELECT relation FROM replp2p.placements"
										: "SELECT relation FROM replp2p.aside_tables WHERE placed",
				 NO_ARGS);

	if (tables != NULL && options.all)
		pg_log_info("each node will get all rows of these placed tables: %s", text_clean(tables));
	else if (tables != NULL)
		pg_log_warning("these placed tables stay with the group, and will be empty here: %s",
					   text_clean(tables));
}

static void
plan_confirm(Session *node, const Member *members, bool runs)
{
	bool has_contact = runs && members_count(members, RUNNING) > 0;

	pg_log_info("replp2p will be removed from %s", session_place(node));
	members_print(members);
	placements_print(node, has_contact);
	displaced_announce(node);
	if (!options.all && !has_contact && members->name != NULL)
		pg_log_warning("this database has no contact with its group: each can lack writes of the "
					   "other");
	else if (!options.all && members_count(members, LOST) > 0)
		pg_log_info("this node will hand its writes to the running members, and be evicted");
	confirmation_require(options.all ? "Dissolve the group?" : "Uninstall?");
}

/* Wait until a node has what another one has committed. */
static void
changes_fetch(Session *node, Session *from)
{
	const char *token;

	if (options.dry_run || !is_running(from))
		return;
	token = sql_value(from, "SELECT replp2p.current_token()", NO_ARGS);
	if (!result_is_ok(sql_try(node, "SELECT replp2p.wait_for_token($1)", ARGS(token))))
		fail("See \"replp2p health\", and run the command again. To do without these changes, "
			 "first run \"replp2p remove\" on that node.",
			 "database %s has not applied all changes of %s yet", session_place(node),
			 session_place(from));
}

static bool
is_active(Session *node)
{
	return stored_column(node, "nullif(status = 'active', false)") != NULL;
}

static void
replicas_drain(Session *node, const char *name)
{
	static const char held_sql[] =
		"SELECT format('moving %s to another node', relation) FROM replp2p.placements"
		" WHERE node_name = $1 AND state NOT IN ('drained', 'retained')";

	if (sql_value(node, held_sql, ARGS(name)) == NULL)
		return;
	sql_change(node, psprintf("SELECT replp2p.drain_node(%s)", sql_literal(node, name)), NO_ARGS);
	end_await(node, held_sql, ARGS(name));
}

/* leave_group() would wait for the lost members. The others pass our writes on to them later. */
static void
eviction_ask(Session *node, Session *other)
{
	const char *id = node_column(node, "node_id");

	if (node_column(node, "nullif(role = 'peer', false)") != NULL)
		sql_change(node, psprintf("SELECT replp2p.set_node_role('%s', 'read_only')", id), NO_ARGS);
	end_await(node, "SELECT 'ending writes' WHERE replp2p.is_ready(true)", NO_ARGS);
	end_await(node,
			  "SELECT format('waiting for the transaction of process %s', pid)"
			  " FROM pg_stat_activity JOIN pg_locks USING (pid) WHERE datname = current_database()"
			  " AND backend_type = 'client backend' AND mode = 'RowExclusiveLock'"
			  " AND xact_start < to_timestamp($1)"
			  " UNION ALL SELECT format('waiting for prepared transaction %L', gid)"
			  " FROM pg_prepared_xacts WHERE database = current_database()",
			  ARGS(sql_value(node, "SELECT extract(epoch FROM now())", NO_ARGS)));
	changes_fetch(other, node);
	member_evict(other, id);
}

static void
node_depart(Session *node, const char *name, const Member *members)
{
	if (is_active(node))
	{
		for (const Member *member = members; member->name != NULL; member++)
		{
			if (member->presence == RUNNING && member->session != NULL)
				changes_fetch(node, member->session);
		}
		replicas_drain(node, name);
	}
	if (members_count(members, LOST) > 0 && is_active(node))
		eviction_ask(node, running_session(members));
	else
		leave_run(node, false);
}

/* Wait until a node has no leader, and let its commits return without the others. */
static void
leader_end_await(Session *node)
{
	end_await(node,
			  "SELECT 'switching the leader off' FROM replp2p.stat_members"
			  " WHERE self AND term IS NOT NULL",
			  NO_ARGS);
	server_release(node);
}

static void
replicas_await(Session *node)
{
	end_await(node,
			  "SELECT format('copying %s', relation) FROM replp2p.aside_tables WHERE placed"
			  " UNION ALL SELECT format('copying %s to node %s', relation, node_name)"
			  " FROM replp2p.placements",
			  NO_ARGS);
}

/* Call a function for this node, and for each running member. */
static void
running_visit(Session *node, const Member *members, void (*visit)(Session *))
{
	visit(node);
	for (const Member *member = members; member->name != NULL; member++)
	{
		if (member->presence == RUNNING)
			visit(member->session);
	}
}

/* Let this node be the last member, and remove replp2p from the others. */
static void
group_dissolve(Session *node, const Member *members)
{
	if (node_column(node, "term") != NULL)
		sql_change(node, "SELECT replp2p.set_leader()", NO_ARGS);
	running_visit(node, members, leader_end_await);
	for (const Member *member = members; member->name != NULL; member++)
	{
		if (member->presence == LOST)
			member_evict(node, member->id);
	}
	sql_change_each(node,
					"SELECT DISTINCT format('SELECT replp2p.set_placement(%L)', relation)"
					" FROM replp2p.placements",
					NO_ARGS);
	running_visit(node, members, replicas_await);
	for (const Member *member = members; member->name != NULL; member++)
	{
		/* an earlier run can have ended while a former member was handing out its leave */
		if (member->presence == RUNNING ||
			(member->presence == FORMER && member->session != NULL && is_running(member->session) &&
			 !is_active(member->session)))
		{
			if (is_active(member->session))
				changes_fetch(member->session, node);
			leave_run(member->session, false);
			/* its last writes come before its leave, which we may only have stored so far */
			end_await(node,
					  "SELECT format('applying the last changes of %s', node_name)"
					  " FROM replp2p.members WHERE node_id = decode($1, 'hex')"
					  " AND status = 'admitted'",
					  ARGS(member->id));
		}
		if (member->session != NULL)
			traces_remove(member->session);
		else if (member->presence == LOST)
			pg_log_warning("if node \"%s\" comes back, run \"replp2p uninstall\" there",
						   member->name);
	}
}

/* Read the sequences of all nodes. In a clone, the own dsn leads to the real node. */
static void
positions_collect(Session *node, const Member *members, bool runs)
{
	Member self = {.id = stored_column(node, "encode(node_id, 'hex')"),
				   .session = runs ? node : NULL};

	if (self.id != NULL && !runs)
		member_connect(&self,
					   session_try(dsn_for_member(node->dsn, stored_column(node, "dsn")), true));
	if (self.session != NULL)
		positions_note(self.session);
	for (const Member *member = members; member->name != NULL; member++)
	{
		if (member->session != NULL && stored_column(member->session, "node_id") != NULL)
			positions_note(member->session);
	}
}

/* Say so if the group may still wait for a node that could not tell it. */
static void
absence_print(Session *node, const char *name, const Member *members)
{
	Session *other = running_session(members);

	if (members->name != NULL &&
		(other == NULL || sql_value(other,
									"SELECT 1 FROM replp2p.members"
									" WHERE node_id = $1 AND status = 'admitted'",
									ARGS(stored_column(node, "node_id"))) != NULL))
		pg_log_warning("the group is not changed: unless another server runs as node \"%s\", run "
					   "\"replp2p remove --name\" for it on a member",
					   text_clean(name));
}

int
command_uninstall(void)
{
	Session *node = superuser_open(options.dbname);
	const char *name = stored_column(node, "node_name");
	const Member *members;
	bool runs;
	bool departs;

	session_prepare(node);
	runs = is_running(node) && !node_has_double(node);
	if (options.all && extension_exists(node) && !(runs && is_active(node)))
		fail("Connect to an active member. For this database alone, leave out --all.",
			 "database %s is no active member of a group", session_place(node));
	if (stored_column(node, "nullif(status IN ('joining', 'catchup', 'rewinding')"
							" AND NOT replp2p._is_cut_off(), false)") != NULL)
		fail("Wait until it is active, or first run \"replp2p remove\".",
			 "node \"%s\" is still getting the rows of its group", name);
	members = members_open(node, runs);
	departs = runs && !options.all && members_count(members, RUNNING) > 0;
	traces_check(node);
	if (departs)
		departure_check(node, name, members);
	else if (runs && options.all)
		dissolution_check(node, members);
	if (extension_exists(node))
		plan_confirm(node, members, runs);

	displaced_save(node);
	positions_collect(node, members, runs);
	if (departs)
		node_depart(node, name, members);
	else if (runs && options.all)
		group_dissolve(node, members);
	else
		absence_print(node, name, members);
	traces_remove(node);
	return outcome_print(node, name, "uninstalled");
}
