/*
 * reads.c
 *	  Keeps code of users in a worker from reading rows that are incomplete.
 *
 * A view, a policy or a SECURITY DEFINER function can hide rows by the contents of another table.
 * If that table lacks rows, the hidden ones show. In two states, a worker sees rows that no client
 * of this node can see.
 *
 * A shell has no rows. A client fetches them from a holder. Most workers cannot, because the holder
 * may be waiting for them. So code of users cannot use a shell there.
 *
 * A join fills the tables one by one, and runs missed commands on old rows. So the code of an
 * ordinary role reads only the tables of which that role may read all rows.
 *
 * A table that is set aside is stale for clients, too, and needs no rule here.
 *
 * Called by hooks.c. writes.c has the rules for writing.
 */
#include "postgres.h"

#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "utils/acl.h"
#include "utils/fmgrprotos.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/rls.h"

#include "guard/reads.h"
#include "join/schema/guard.h"
#include "node/workers/worker.h"
#include "placement/shell.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "support/attempt.h"
#include "tables/excluded.h"

/*
 * Return whether code of users has started a query on a relation.
 *
 * The server's checks of a new foreign key do not count. They are the only queries that a command
 * starts by SPI outside of a function. rights/calls.c sees each call of a function that can use
 * SPI, except those that rp_read_guard_access() refuses.
 */
static bool
is_of_users(const QueryDesc *query, Oid relation)
{
	if (rp_function_is_running() || DatumGetInt32(DirectFunctionCall1(pg_trigger_depth, 0)) > 0)
		return true;
	return rp_is_users_statement(query->sourceText, relation) &&
		   (rp_code_caller() == RP_CALLED_FOR_TABLE || query->dest->mydest != DestSPI);
}

static bool
shells_are_guarded(void)
{
	return !rp_worker_fetches && rp_placements_exist();
}

static bool
join_is_guarded(void)
{
	return rp_join_has_partial_rows() && OidIsValid(rp_owner_running());
}

/* ERROR if a table is a shell, or has one as a partition. */
static void
shell_check(Oid table)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(table, NoLock, NULL))
	{
		if (rp_table_is_elsewhere(lfirst_oid(cell)))
			ereport(ERROR, errcode(RP_ROWS_ARE_INCOMPLETE),
					errmsg("code for changes of other nodes cannot use table \"%s\", because "
						   "this node has no replica of it",
						   get_rel_name(lfirst_oid(cell))),
					errhint("Give this node a replica, or let the code run only for clients. If "
							"replication is blocked, change the code on this node, with "
							"replp2p.replicate_ddl set to \"off\"."));
	}
}

/* ERROR unless the running role owns a relation, or may read all its rows directly. */
static void
join_check(Oid relation)
{
	Oid role = rp_owner_running();

	if (rp_join_concerns(relation) && !has_privs_of_role(role, rp_table_owner(relation)) &&
		(get_rel_relkind(relation) == RELKIND_VIEW ||
		 pg_class_aclcheck(relation, role, ACL_SELECT) != ACLCHECK_OK ||
		 check_enable_rls(relation, role, true) == RLS_ENABLED))
		ereport(ERROR, errcode(RP_ROWS_ARE_INCOMPLETE),
				errmsg("code of a table cannot read \"%s\" by a policy or by the rights of another "
					   "role during a join",
					   get_rel_name(relation)),
				errhint("Change the function at the sponsor. The join then continues."));
}

void
rp_read_guard_started(const QueryDesc *query)
{
	bool joins;

	if (!rp_in_worker || rp_owner_is_catalog())
		return;
	joins = join_is_guarded();
	for (Index i = 0; i < query->estate->es_range_table_size; i++)
	{
		/* the entry of a view has its OID, too */
		Oid relation = exec_rt_fetch(i + 1, query->estate)->relid;

		if (!OidIsValid(relation) || !is_of_users(query, relation))
			continue;
		if (joins)
			join_check(relation);
		if (query->estate->es_relations[i] != NULL && shells_are_guarded())
			shell_check(relation);
	}
}

/* Return whether a built-in function runs a query of its caller, as query_to_xml() does. */
static bool
runs_queries(Oid function)
{
	const char *name = function < FirstNormalObjectId ? get_func_name(function) : NULL;

	return name != NULL && (strstr(name, "_to_xml") != NULL || strcmp(name, "ts_stat") == 0 ||
							function == F_TS_REWRITE_TSQUERY_TEXT);
}

void
rp_read_guard_access(ObjectAccessType access, Oid class_id, Oid function, int sub_id, void *arg)
{
	if (access == OAT_FUNCTION_EXECUTE && rp_code_caller() == RP_CALLED_FOR_COMMAND &&
		!rp_owner_is_catalog() && !rp_function_is_running() && runs_queries(function) &&
		(shells_are_guarded() || join_is_guarded()))
		ereport(
			ERROR, errcode(RP_ROWS_ARE_INCOMPLETE),
			errmsg("an expression cannot call %s() for changes of other nodes during a join, or "
				   "while tables are placed",
				   get_func_name(function)),
			errhint("Call it in a function of your own."));
}
