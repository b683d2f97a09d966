/*
 * remove.c
 *	  The commands maintenance and remove, which take a node out of service or out of its group.
 */
#include "postgres_fe.h"

#include <unistd.h>

#include "commands.h"
#include "lost_work.h"
#include "output.h"
#include "remove.h"

/* Moving the leader ends the sessions of clients, so the user must ask for that. */
void
follower_require(Session *node, const char *name)
{
	if (sql_value(node, "SELECT 1 WHERE replp2p.is_leader()", NO_ARGS) != NULL)
		fail("Run \"replp2p leader\" with the name of another node first.",
			 "node \"%s\" is the leader", name);
}

int
command_maintenance(void)
{
	bool is_on = strcmp(options.argument, "on") == 0;
	Session *node;
	const char *name;

	if (!is_on && strcmp(options.argument, "off") != 0)
		fail("Use \"on\" or \"off\".", "invalid argument of command maintenance");
	node = session_open(options.dbname);
	name = node_require(node);
	if (is_on)
		follower_require(node, name);
	node->progress = "SELECT 'waiting for node ' || held_by, NULL FROM replp2p.stat_log WHERE "
					 "held_by IS NOT NULL";
	sql_change(node, psprintf("SELECT replp2p.set_maintenance(%s)", is_on ? "true" : "false"),
			   NO_ARGS);
	return outcome_print(node, name, is_on ? "in maintenance" : "in service");
}

/* A node that is still copying cannot tell the group that it leaves. So its sponsor evicts it. */
static void
join_abandon(Session *node)
{
	const char *dsn = stored_column(node, "sponsor_dsn");
	Session *sponsor = session_try(dsn_for_member(node->dsn, dsn), true);

	if (!session_is_open(sponsor) || !extension_exists(sponsor) || !node_is_sound(node))
		pg_log_warning("could not tell the group: unless this is a clone, also run \"replp2p "
					   "remove --name\" on a member");
	else
		sql_change(sponsor,
				   psprintf("SELECT replp2p.evict_node(node_id) FROM replp2p.stat_members"
							" WHERE node_id = %s AND state NOT IN ('left', 'evicted')",
							sql_literal(node, node_column(node, "node_id"))),
				   NO_ARGS);
}

void
leave_run(Session *node, bool force)
{
	const char *phase = node_column(node, "phase");
	const char *hint = interrupt_hint;

	if (phase != NULL && strcmp(phase, "joining") == 0)
		join_abandon(node);
	if (phase != NULL && (force || strcmp(phase, "leaving") != 0))
		sql_change(node, psprintf("SELECT replp2p.leave_group(%s)", force ? "force => true" : ""),
				   NO_ARGS);
	interrupt_hint = "The node is still a member, and leaves in the background. Run the command "
					 "again to wait for that.";
	end_await(node,
			  "SELECT concat('leaving', '; waiting for ' || (SELECT string_agg(DISTINCT "
			  "held_by, ', ')"
			  " FROM replp2p.stat_log)) FROM replp2p.stat_members WHERE self",
			  NO_ARGS);
	interrupt_hint = hint;
}

/* Say so if a former node refuses writes. */
static void
read_only_print(Session *node)
{
	if (sql_value(node, "SELECT 1 WHERE has_table_privilege('replp2p.removed_node', 'SELECT')",
				  NO_ARGS) == NULL ||
		sql_value(node, "TABLE replp2p.removed_node", NO_ARGS) == NULL)
		return;
	pg_log_info("database %s keeps its tables, and is read-only now", session_place(node));
	pg_log_info_hint("To write there again, run \"replp2p add\", \"replp2p init\" or "
					 "\"replp2p uninstall\".");
}

static int
node_leave(Session *node)
{
	const char *name = node_require(node);
	const char *phase = node_column(node, "nullif(phase, 'leaving')");
	bool is_inactive = phase != NULL && strcmp(phase, "active") != 0;

	if (options.evict)
		fail("Connect to another member, and name this one with --name.",
			 "a node cannot evict itself");
	follower_require(node, name);
	displaced_announce(node);
	if (is_inactive)
		confirmation_require(
			psprintf("Node \"%s\" is not active (%s), so it sends nothing more. Remove it?", name,
					 phase));
	else if (options.force)
		confirmation_require(
			psprintf("The group will lack the writes that only node \"%s\" has. Remove it?", name));
	else if (phase != NULL && options.name == NULL && isatty(STDIN_FILENO))
		confirmation_require(psprintf("Remove node \"%s\" from its group?", name));
	displaced_save(node);
	leave_run(node, is_inactive || options.force);
	read_only_print(node);
	return outcome_print(node, name, "removed");
}

bool
member_is_unreachable(Session *node, const char *id)
{
	return sql_value(
			   node,
			   "SELECT 1 FROM replp2p.stat_members WHERE node_id = $1 AND state = 'unreachable'",
			   ARGS(id)) != NULL;
}

bool
member_is_silent(Session *node, const char *id)
{
	const char *began = sql_value(node, "SELECT extract(epoch FROM now())", NO_ARGS);

	/* what others have heard arrives a little later */
	rows_await(node,
			   "SELECT 'the node does not answer; asking the group' FROM replp2p.stat_members"
			   " WHERE node_id = $1 AND state <> 'unreachable' AND now() < to_timestamp($2)"
			   " + current_setting('replp2p.dead_after')::interval + '5 s'",
			   ARGS(id, began));
	return member_is_unreachable(node, id);
}

void
member_evict(Session *node, const char *id)
{
	sql_change(node, psprintf("SELECT replp2p.evict_node(%s)", sql_literal(node, id)), NO_ARGS);
}

const char *
replacement_offer(Session *via)
{
	const PGresult *found = sql_rows(via,
									 "SELECT node_id, dsn, self FROM replp2p.stat_members"
									 " WHERE node_name = $1 AND state NOT IN ('left', 'evicted')",
									 ARGS(options.name));
	const char *tables;

	if (PQntuples(found) == 0)
		return NULL;
	if (PQntuples(found) > 1 || PQgetvalue(found, 0, 2)[0] == 't' ||
		member_open(via, PQgetvalue(found, 0, 1), PQgetvalue(found, 0, 0)) != NULL ||
		!member_is_silent(via, PQgetvalue(found, 0, 0)))
		fail("Choose another name.", "the group already has a node \"%s\"", options.name);
	tables = sql_list(via,
					  "SELECT relation FROM replp2p.placements"
					  " WHERE state IN ('active', 'draining') GROUP BY 1"
					  " HAVING bool_and(node_name = $1)",
					  ARGS(options.name));
	if (tables != NULL)
		fail("Start that node, or choose another name.",
			 "node \"%s\" is down, and has the only replica of these tables: %s", options.name,
			 tables);
	confirmation_require(psprintf("Node \"%s\" is unreachable. The group will lack the writes that "
								  "only it has. Evict it, and replace it?",
								  options.name));
	return PQgetvalue(found, 0, 0);
}

/* Remove another member than the one of this session. */
static int
member_remove(Session *node, const char *id, const char *dsn)
{
	/* an eviction logs in nowhere, and a clone cannot send it */
	if (!options.evict)
	{
		Session *member;

		(void) sound_node_require(node);
		member = member_open(node, dsn, id);
		if (member != NULL)
			return node_leave(member);
		/* a spoke may be switched off for the night, with writes that only it has */
		if (dsn_is_spoke(dsn))
			fail("Run \"replp2p remove\" there. If it is gone for good, use --evict.",
				 "node \"%s\" is a spoke, to which this program cannot connect", options.name);
		if (!member_is_silent(node, id))
			fail("Run \"replp2p remove\" with a connection to that node. If it is gone for good, "
				 "use "
				 "--evict.",
				 "could not connect to node \"%s\", but the group does not find it unreachable",
				 options.name);
	}
	confirmation_require(
		psprintf("The group will lack the writes that only node \"%s\" has. Evict it?",
				 options.name));
	displaced_save(node);
	member_evict(node, id);
	return outcome_print(node, options.name, "evicted");
}

int
command_remove(void)
{
	Session *node = session_open(options.dbname);
	const PGresult *found;

	if (options.name == NULL && extension_exists(node) && node_column(node, "node_name") == NULL)
	{
		pg_log_info("nothing was changed: database %s is not a node", session_place(node));
		return outcome_print(node, NULL, "no node");
	}
	(void) node_require(node);
	if (options.name == NULL)
		return node_leave(node);
	found = sql_rows(
		node,
		"SELECT node_id, dsn, self FROM replp2p.stat_members"
		" WHERE $1::text IN (node_name, node_id) AND (self OR state NOT IN ('left', 'evicted'))",
		ARGS(options.name));
	if (PQntuples(found) > 1)
		fail("Give its node_id, which \"replp2p status --json\" shows.",
			 "several nodes are named \"%s\"", options.name);
	if (PQntuples(found) == 1)
		return PQgetvalue(found, 0, 2)[0] == 't'
				   ? node_leave(node)
				   : member_remove(node, PQgetvalue(found, 0, 0), PQgetvalue(found, 0, 1));
	if (sql_value(node,
				  "SELECT 1 FROM replp2p.membership WHERE $1::text IN (node_name, "
				  "encode(subject_id, 'hex'))",
				  ARGS(options.name)) == NULL)
		fail("See \"replp2p status\".", "the group has no node \"%s\"", options.name);
	return outcome_print(node, options.name, "removed");
}
