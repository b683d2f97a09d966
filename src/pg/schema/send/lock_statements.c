/*
 * lock_statements.c
 *	  Closes the tables of LOCK TABLE and TRUNCATE.
 *
 * The tables are closed before the server locks them, because apply must be able to write the rows
 * that are on their way. So this file finds them as the server will, but without its locks:
 * descendants, the tables of a view, and those that CASCADE reaches. A name can denote another
 * table after the wait, for example if the former holder has replaced the table by a copy. So the
 * search is repeated until it finds nothing new.
 *
 * A role closes only tables that it may lock. The server refuses the statement for other tables.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "rewrite/rewriteHandler.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "node/local_node.h"
#include "node/progress/leadership.h"
#include "rights/actor.h"
#include "schema/closure/drain.h"
#include "schema/closure/lock.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/writers.h"
#include "schema/send/backfill.h"
#include "schema/send/lock_statements.h"
#include "server/compat_locks.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "tables/repack.h"
#include "tables/tables.h"
#include "tables/writable_label.h"

/* Any of these allows the modes that keep writers out. Newer servers have one more. */
#define LOCK_RIGHTS \
	(ACL_ALL_RIGHTS_RELATION & ~(ACL_SELECT | ACL_INSERT | ACL_REFERENCES | ACL_TRIGGER))
/* pg_repack sets this in each of its sessions. */
#define REPACK_SEARCH_PATH "pg_catalog, pg_temp, public"

/* The search for the tables of one statement. */
typedef struct Search
{
	AclMode rights;
	Oid role; /* that needs the rights: the user, or the owner of a view */
	bool is_nowait;
	List *views;  /* that were searched */
	List *tables; /* OIDs */
} Search;

static bool keeps_writers_out(const Node *statement, bool is_top_level);
static List *tables_find(const Node *statement);
static void relation_add(Search *search, Oid relation, bool has_descendants);
static List *shared_of(RpNode *node, const List *tables);

static const List *
names_of(const Node *statement)
{
	return IsA(statement, LockStmt) ? ((const LockStmt *) statement)->relations
									: ((const TruncateStmt *) statement)->relations;
}

void
rp_lock_statement_close(const Node *statement, bool is_top_level)
{
	const LockStmt *locks = IsA(statement, LockStmt) ? (const LockStmt *) statement : NULL;
	RpGroupLock lock = {.kind = locks != NULL && locks->mode == ShareLock ? RP_CLOSURE_SHARED
																		  : RP_CLOSURE_PRECAUTION,
						.truncates = locks == NULL,
						.is_nowait = locks != NULL && locks->nowait,
						.began_us = rp_monotonic_us()};
	const List *closed = NIL;
	const List *tables;

	if (!keeps_writers_out(statement, is_top_level) || (tables = tables_find(statement)) == NIL ||
		(lock.node = rp_group_lock_node()) == NULL)
		return;
	if (!rp_own_closure_needs_no_turn(lock.node))
	{
		rp_drain_before_command();
		rp_backfill_locks(names_of(statement));
		return;
	}
	while ((tables = shared_of(lock.node, tables)) != NIL && !equal(tables, closed))
	{
		rp_group_lock_take(&lock, closed = tables);
		AcceptInvalidationMessages();
		tables = tables_find(statement);
	}
}

/* Return whether a client's statement will run, and is meant to keep all writers out. */
static bool
keeps_writers_out(const Node *statement, bool is_top_level)
{
	if (rp_shared == NULL || rp_owners_share_session() || rp_owner_is_catalog() ||
		IsInParallelMode() || rp_ddl_lock == RP_DDL_LOCK_FORCE || !rp_local_node_exists())
		return false;
	if (IsA(statement, TruncateStmt))
		return !XactReadOnly;
	if (((const LockStmt *) statement)->mode < ShareLock)
		return false;
	/* pg_repack changes no row, and gives up after a timeout that is shorter than a round trip */
	if (strcmp(namespace_search_path, REPACK_SEARCH_PATH) == 0 &&
		rp_is_repack_schema(RP_REPACK_SCHEMA))
		return false;
	return !is_top_level || IsTransactionBlock();
}

/* Return the replicated tables that the statement will lock, sorted. */
static List *
tables_find(const Node *statement)
{
	bool truncates = IsA(statement, TruncateStmt);
	bool cascades = truncates && ((const TruncateStmt *) statement)->behavior == DROP_CASCADE;
	Search search = {truncates ? ACL_TRUNCATE : LOCK_RIGHTS, GetUserId(),
					 !truncates && ((const LockStmt *) statement)->nowait};
	const List *referencing;
	ListCell *cell;

	foreach(cell, names_of(statement))
	{
		const RangeVar *name = lfirst(cell);
		Oid relation = RangeVarGetRelid(name, NoLock, true);

		if (!truncates || get_rel_relkind(relation) != RELKIND_VIEW)
			relation_add(&search, relation, name->inh);
	}
	while (cascades && (referencing = heap_truncate_find_FKs(search.tables)) != NIL)
	{
		int n = list_length(search.tables);

		foreach(cell, referencing)
			relation_add(&search, lfirst_oid(cell), false);
		cascades = list_length(search.tables) > n;
	}
	list_sort(search.tables, list_oid_cmp);
	list_deduplicate_oid(search.tables);
	foreach(cell, search.tables)
	{
		if (!rp_table_is_replicated(lfirst_oid(cell)))
			search.tables = foreach_delete_current(search.tables, cell);
	}
	return search.tables;
}

/* A walker that adds the relations of a view's query. */
static bool
query_search(Node *node, void *search)
{
	const ListCell *cell;

	if (node == NULL || !IsA(node, Query))
		return expression_tree_walker(node, query_search, search);
	foreach(cell, ((Query *) node)->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_RELATION)
			relation_add(search, entry->relid, entry->inh);
	}
	return query_tree_walker((Query *) node, query_search, search, QTW_IGNORE_JOINALIASES);
}

static void
view_search(Search *search, Oid oid)
{
	Oid outer_role = search->role;
	Relation view;

	search->views = lappend_oid(search->views, oid);
	if (!search->is_nowait)
		LockRelationOid(oid, AccessShareLock);
	else if (!ConditionalLockRelationOid(oid, AccessShareLock))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not obtain lock on relation \"%s\"", get_rel_name(oid)),
				errhint("Run the transaction again."));
	if ((view = try_table_open(oid, NoLock)) != NULL)
	{
		search->role = RelationHasSecurityInvoker(view) ? GetUserId() : view->rd_rel->relowner;
		(void) query_search((Node *) copyObject(get_view_query(view)), search);
		search->role = outer_role;
		table_close(view, NoLock);
	}
	UnlockRelationOid(oid, AccessShareLock);
}

/* Add a table, or the tables of a view. The server checks no rights on descendants. */
static void
relation_add(Search *search, Oid relation, bool has_descendants)
{
	char kind = get_rel_relkind(relation);
	bool is_missing = false;

	check_stack_depth();
	if (kind == '\0' || list_member_oid(search->views, relation) ||
		pg_class_aclcheck_ext(relation, search->role, search->rights, &is_missing) != ACLCHECK_OK)
		return;
	if (kind == RELKIND_VIEW)
		view_search(search, relation);
	else if (has_descendants)
		search->tables = list_concat(search->tables, find_all_inheritors(relation, NoLock, NULL));
	else
		search->tables = lappend_oid(search->tables, relation);
}

/* Return those of the tables that other members can write. */
static List *
shared_of(RpNode *node, const List *tables)
{
	bool has_leader = rp_election(node).state != P2P_ELECTION_FREE;
	List *shared = NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		Oid table = lfirst_oid(cell);

		/* to look at a table that this transaction has not locked could mean a wait */
		if ((!has_leader || rp_is_writable_anywhere(table)) &&
			!(rp_relation_is_locked(table, AccessExclusiveLock) && rp_table_is_uncommitted(table)))
			shared = lappend_oid(shared, table);
	}
	return shared;
}
