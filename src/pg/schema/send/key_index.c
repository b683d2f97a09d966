/*
 * key_index.c
 *	  The index by which other nodes find the rows of a table that has no primary key.
 *
 * Some schemas have a unique index in place of a primary key. The server writes the key of a
 * deleted row to the WAL only if the index is the table's replica identity. So the extension sets
 * the replica identity: for all tables when the database becomes the first node of a group, and
 * later after each command that creates, alters or drops a table or an index. The origin of that
 * command chooses, and publish.c sends the choice as a further command.
 *
 * For example, with CREATE TABLE users (email text NOT NULL UNIQUE, id int):
 *
 *	  the user's command		  the further command, ALTER TABLE users ...
 *	  CREATE TABLE users		  REPLICA IDENTITY USING INDEX users_email_key
 *	  ADD PRIMARY KEY (id)		  REPLICA IDENTITY DEFAULT
 *
 * An identity that the extension has set is called "chosen" here; no vote is involved. Users'
 * commands must not notice a chosen identity. So every node lists these tables in
 * replp2p.chosen_keys, and the identity gives way:
 *
 *	  - to a primary key;
 *	  - to an ALTER TABLE that it would make fail. Each node removes it as a part of that command;
 *	  - before DROP INDEX CONCURRENTLY, which would take the key away while clients write, and long
 *		before the command is sent.
 *
 * A replica identity that a user sets is left alone as long as its index exists. When the index is
 * dropped, the table still says USING INDEX. No dump can describe that state, so a joining node
 * would differ. So the extension then chooses another index, or sets DEFAULT.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "commands/tablecmds.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/owner.h"
#include "schema/command.h"
#include "schema/late_rows/rewrite.h"
#include "schema/run/run.h"
#include "schema/send/clustered.h"
#include "schema/send/key_index.h"
#include "server/compat_values.h"
#include "support/depend.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"

/* Ends a command that sets a chosen identity. identity_accept() tells it from a user's by this. */
#define CHOSEN " /* chosen by replp2p */"

static bool is_suitable(Relation rel, Relation index);

/* Return the suitable index with the fewest columns, and the first one by name among equals. */
static Oid
best_index(Relation rel, Oid except)
{
	List *indexes = RelationGetIndexList(rel);
	Oid best = InvalidOid;
	int fewest = INDEX_MAX_KEYS + 1;
	ListCell *cell;

	foreach(cell, indexes)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		int columns = index->rd_index->indnkeyatts;

		if (is_suitable(rel, index) && lfirst_oid(cell) != except &&
			(columns < fewest ||
			 (columns == fewest && strcmp(RelationGetRelationName(index), get_rel_name(best)) < 0)))
		{
			best = RelationGetRelid(index);
			fewest = columns;
		}
		index_close(index, NoLock);
	}
	list_free(indexes);
	return best;
}

/*
 * An index is suitable if ALTER TABLE ... REPLICA IDENTITY accepts it, and none of its columns is
 * generated.
 */
static bool
is_suitable(Relation rel, Relation index)
{
	if (!index->rd_index->indisunique || !index->rd_index->indimmediate ||
		!index->rd_index->indisvalid || index->rd_index->indisexclusion ||
		/* no expression or predicate; to load those could call functions of other roles */
		!heap_attisnull(index->rd_indextuple, Anum_pg_index_indexprs, NULL) ||
		!heap_attisnull(index->rd_indextuple, Anum_pg_index_indpred, NULL))
		return false;
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		AttrNumber column = index->rd_index->indkey.values[i];

		if (column <= 0 || !rp_column_is_never_null(RelationGetDescr(rel), column - 1) ||
			TupleDescAttr(RelationGetDescr(rel), column - 1)->attgenerated != '\0')
			return false;
	}
	return true;
}

/* Like is_suitable(), for an index that is not open, or InvalidOid. */
static bool
index_serves(Relation rel, Oid id)
{
	Relation index = OidIsValid(id) ? index_open(id, AccessShareLock) : NULL;
	bool serves = index != NULL && is_suitable(rel, index);

	if (index != NULL)
		index_close(index, NoLock);
	return serves;
}

static bool
may_get_identity(Relation rel)
{
	return rel->rd_rel->relkind == RELKIND_RELATION &&
		   (rel->rd_rel->relreplident == REPLICA_IDENTITY_DEFAULT ||
			rel->rd_rel->relreplident == REPLICA_IDENTITY_INDEX);
}

Oid
rp_key_index_of(Oid relid)
{
	Relation rel = relation_open(relid, AccessShareLock);
	Oid index = may_get_identity(rel) ? best_index(rel, InvalidOid) : InvalidOid;

	relation_close(rel, AccessShareLock);
	return index;
}

static bool
is_chosen(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	return rp_catalog_execute("SELECT FROM replp2p.chosen_keys WHERE relation = $1", SPI_OK_SELECT,
							  &arg, 1) > 0;
}

static void
chosen_record(Oid table, bool chosen)
{
	RpArg arg = rp_arg_oid(table);

	if (chosen == is_chosen(table))
		return;
	if (chosen)
		(void) rp_catalog_execute("INSERT INTO replp2p.chosen_keys VALUES ($1)", SPI_OK_INSERT,
								  &arg, 1);
	else
		(void) rp_catalog_execute("DELETE FROM replp2p.chosen_keys WHERE relation = $1",
								  SPI_OK_DELETE, &arg, 1);
}

char *
rp_key_choice_command(const RpKeyChoice *choice)
{
	const char *table = rp_pinned_name(choice->table);

	return OidIsValid(choice->index)
			   ? psprintf("ALTER TABLE %s REPLICA IDENTITY USING INDEX %s" CHOSEN, table,
						  quote_identifier(get_rel_name(choice->index)))
			   : psprintf("ALTER TABLE %s REPLICA IDENTITY DEFAULT", table);
}

/*
 * Run the ALTER TABLE of a choice on this node, and update replp2p.chosen_keys.
 *
 * The command runs as a superuser, because the current role may have no right to alter the table:
 * it can have dropped the index by CASCADE. That is safe, since the command runs no code of users.
 */
void
rp_key_choice_set(const RpKeyChoice *choice)
{
	RpNode *node = rp_node_current();
	char *text = rp_key_choice_command(choice);
	PlannedStmt *planned = makeNode(PlannedStmt);
	RpOwner before;

	planned->commandType = CMD_UTILITY;
	planned->utilityStmt = rp_command_parse(text)->stmt;
	rp_owner_leave_for_catalog(&before);
	standard_ProcessUtility(planned, text, false, PROCESS_UTILITY_SUBCOMMAND, NULL, NULL,
							None_Receiver, NULL);
	rp_owner_end(&before);
	chosen_record(choice->table, OidIsValid(choice->index));
	/* without a leader, the key decides which writes conflict */
	if (OidIsValid(choice->index) && (node == NULL || !rp_election_runs(node)))
		ereport(NOTICE,
				errmsg("other nodes find the rows of table %s by index \"%s\"",
					   rp_relation_name(choice->table), get_rel_name(choice->index)),
				errdetail("It has no primary key, so this index is its replica identity now."));
}

/*
 * Return whether the replica identity of a table should be changed. *index: the index, or
 * InvalidOid for DEFAULT. doomed is an index that is about to be dropped, or InvalidOid.
 *
 *	  identity now							 new identity
 *	  FULL or NOTHING						 unchanged
 *	  DEFAULT, with a usable primary key	 unchanged
 *	  DEFAULT, without one					 the best index, if there is any
 *	  an index that a user has set			 unchanged
 *	  a chosen index						 DEFAULT, once there is a suitable primary key
 *	  an index that is gone or doomed		 DEFAULT if there is a suitable primary key; else the
 *											 best index; else DEFAULT
 *
 * An excluded table is never changed, and a table that is never replicated gets no index.
 */
static bool
wants_identity(Relation rel, Oid doomed, Oid *index)
{
	Oid table = RelationGetRelid(rel);
	bool has_index = rel->rd_rel->relreplident == REPLICA_IDENTITY_INDEX;
	Oid present;

	*index = InvalidOid;
	if (!may_get_identity(rel) || rp_table_is_excluded(table))
		return false;
	present = RelationGetReplicaIndex(rel);

	/*
	 * Conflict handlers, column merges and displaced rows ("other versions") refer to rows by the
	 * present key. So a table that has any keeps its chosen index, unless that index has itself
	 * become the primary key, by ADD PRIMARY KEY USING INDEX. Then the key stays the same.
	 */
	if (has_index && OidIsValid(present) && present != doomed)
		return index_serves(rel, rel->rd_pkindex) && is_chosen(table) &&
			   (present == rel->rd_pkindex || !rp_table_has_other_versions(table));
	if (rp_relation_key(rel) != NULL && !has_index)
		return false;
	if (!index_serves(rel, rel->rd_pkindex) &&
		rp_never_replicated_reason(table, rel->rd_rel) == NULL)
		*index = best_index(rel, doomed);
	return has_index || OidIsValid(*index);
}

/*
 * Return the identity that a table should get, or NULL if the table keeps its present one.
 *
 * Other nodes run the command as choice->role: the current role if that may alter the table, else
 * the owner. Even the owner cannot, if it is a predefined role such as pg_database_owner, or may
 * not use the table's schema. Then the command could not be sent, so there is no choice.
 */
static RpKeyChoice *
choice_make(Oid table, Oid doomed)
{
	Relation rel = try_relation_open(table, AccessShareLock);
	RpKeyChoice *choice = palloc_object(RpKeyChoice);
	bool is_wanted;

	if (rel == NULL)
		return NULL;
	is_wanted = wants_identity(rel, doomed, &choice->index);
	choice->table = table;
	choice->role = rp_role_can_alter(GetUserId(), table) ? GetUserId() : rel->rd_rel->relowner;
	relation_close(rel, NoLock);
	return is_wanted && rp_role_can_alter(choice->role, table) ? choice : NULL;
}

void
rp_key_indexes_set(void)
{
	MemoryContext context = CurrentMemoryContext;
	List *tables;
	ListCell *cell;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run("SELECT relation::oid FROM replp2p.tables WHERE replicated AND"
					   " identity = 'none' ORDER BY relation::text",
					   SPI_OK_SELECT, NULL, 0),
		context);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
	{
		const RpKeyChoice *choice = choice_make(lfirst_oid(cell), InvalidOid);

		if (choice != NULL)
			rp_key_choice_set(choice);
	}
}

/* Check the conditions of ALTER TABLE, and take its lock. Returns false if the table is in use. */
static bool
choice_lock(const RpKeyChoice *choice)
{
	Relation rel = relation_open(choice->table, NoLock);
	bool is_free = rel->rd_refcnt == 1 && !AfterTriggerPendingOnRel(choice->table) &&
				   ConditionalLockRelationOid(choice->table, AccessExclusiveLock);

	relation_close(rel, NoLock);
	if (!is_free && OidIsValid(choice->index))
		ereport(WARNING,
				errmsg("table %s has no key until it has a replica identity",
					   rp_relation_name(choice->table)),
				errdetail("The table is in use, so this could not be set now."),
				errhint("%s", rp_key_choice_command(choice)));
	return is_free;
}

/* Return the REPLICA IDENTITY clause of a command, or NULL. */
static ReplicaIdentityStmt *
identity_clause(const Node *alter)
{
	ListCell *cell;

	foreach(cell, ((const AlterTableStmt *) alter)->cmds)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_ReplicaIdentity)
			return (ReplicaIdentityStmt *) lfirst_node(AlterTableCmd, cell)->def;
	}
	return NULL;
}

/*
 * Return whether tables can have gained or lost a key by the command, and it sets no replica
 * identity itself.
 */
static bool
may_change_keys(Node *statement)
{
	if (IsA(statement, AlterTableStmt))
		return identity_clause(statement) == NULL &&
			   ((AlterTableStmt *) statement)->objtype != OBJECT_INDEX;
	return IsA(statement, CreateStmt) || IsA(statement, IndexStmt) || IsA(statement, DropStmt) ||
		   IsA(statement, DropOwnedStmt);
}

List *
rp_key_choices_after(Node *statement, const List *relations)
{
	List *tables = NIL;
	List *choices = NIL;
	ListCell *cell;

	if (!may_change_keys(statement))
		return NIL;
	foreach(cell, relations)
	{
		Oid relation = lfirst_oid(cell);
		char kind = get_rel_relkind(relation);

		if (kind == RELKIND_INDEX)
			relation = IndexGetRelation(relation, true);
		if (kind == RELKIND_INDEX || kind == RELKIND_RELATION)
			tables = list_append_unique_oid(tables, relation);
	}
	foreach(cell, tables)
	{
		RpKeyChoice *choice = choice_make(lfirst_oid(cell), InvalidOid);

		if (choice != NULL && choice_lock(choice))
			choices = lappend(choices, choice);
	}
	return choices;
}

/*
 * The caller commits the choice before DROP INDEX CONCURRENTLY runs. If the server then refused the
 * statement, the table would have lost its identity for nothing. So the conditions here repeat the
 * server's checks: of the statement and its transaction, of what needs the index, and of the
 * rights.
 */
RpKeyChoice *
rp_key_choice_before(const RpUtilityCall *call)
{
	const DropStmt *drop = (const DropStmt *) call->planned->utilityStmt;
	Oid index;

	if (!IsA(drop, DropStmt) || !drop->concurrent || list_length(drop->objects) != 1 ||
		drop->behavior == DROP_CASCADE || XactReadOnly ||
		TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return NULL;
	PreventInTransactionBlock(call->context == PROCESS_UTILITY_TOPLEVEL, "DROP INDEX CONCURRENTLY");
	index = RangeVarGetRelid(makeRangeVarFromNameList(linitial(drop->objects)), NoLock, true);
	if (!get_index_isreplident(index) || get_rel_relispartition(index) ||
		OidIsValid(get_index_constraint(index)) || rp_dependents(RelationRelationId, index) != NIL)
		return NULL;
	if (!has_privs_of_role(GetUserId(), rp_table_owner(index)) &&
		!has_privs_of_role(GetUserId(), rp_namespace_owner(get_rel_namespace(index))))
		return NULL;
	return choice_make(IndexGetRelation(index, false), index);
}

/*
 * Return whether a table has a chosen identity that can make a subcommand (`part`) of ALTER TABLE
 * fail. named is the table that the command names: this table, or an ancestor. Such a subcommand is
 * about a column of the index:
 *
 *	  DROP NOT NULL		 the server refuses it for a column of a replica identity
 *	  DROP CONSTRAINT	 likewise: from PostgreSQL 18 on, NOT NULL is also a constraint
 *	  TYPE				 only in a partition. The server looks for the rebuilt index by its former
 *						 name, but the index of a partition can have another name then
 */
static bool
is_in_the_way(Oid table, Oid named, const AlterTableCmd *part)
{
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(part->name), rp_arg_oid(named),
					rp_arg_bool(part->subtype == AT_DropConstraint)};

	if (part->subtype == AT_AlterColumnType && !get_rel_relispartition(table))
		return false;
	return rp_catalog_execute(
			   "SELECT FROM replp2p.chosen_keys JOIN pg_index ON indrelid = relation"
			   " JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey)"
			   " WHERE relation = $1 AND indisreplident AND attname = CASE WHEN NOT $4 THEN $2"
			   " ELSE (SELECT attname FROM pg_constraint"
			   "  JOIN pg_attribute ON (attrelid, attnum) = (conrelid, conkey[1])"
			   "  WHERE (conrelid, conname, contype) = ($3, $2, 'n')) END",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Lock the table of a command, with the server's checks. Returns InvalidOid for IF EXISTS. */
static Oid
table_lock(AlterTableStmt *alter)
{
	return AlterTableLookupRelation(alter, AccessExclusiveLock);
}

/* Remove the chosen identities that are in the way of one subcommand. */
static void
identities_remove(AlterTableStmt *alter, const AlterTableCmd *part)
{
	Oid table;
	ListCell *cell;

	if ((part->subtype != AT_DropNotNull && part->subtype != AT_DropConstraint &&
		 part->subtype != AT_AlterColumnType) ||
		!rp_catalog_has_row("chosen_keys") || !OidIsValid(table = table_lock(alter)))
		return;
	foreach(cell, alter->relation->inh ? find_all_inheritors(table, AccessShareLock, NULL)
									   : list_make1_oid(table))
	{
		if (is_in_the_way(lfirst_oid(cell), table, part))
			rp_key_choice_set(&(RpKeyChoice) {lfirst_oid(cell)});
	}
}

/*
 * Record who sets the identity of a table. The index that another node has chosen does not serve
 * here if a row has kept its column from becoming NOT NULL (late_rows/relax.c). The table then
 * stays without a key, and loses it on the other nodes when that row arrives.
 */
static void
identity_accept(RpUtilityCall *call, Oid table)
{
	const char *name = identity_clause(call->planned->utilityStmt)->name;
	bool chosen = name != NULL && strstr(call->query, CHOSEN) != NULL;
	Oid index = chosen ? get_relname_relid(name, get_rel_namespace(table)) : InvalidOid;
	Relation rel = relation_open(table, NoLock);

	if (rp_in_worker && IndexGetRelation(index, true) == table && get_index_isvalid(index) &&
		!index_serves(rel, index))
	{
		call->planned = copyObject(call->planned);
		identity_clause(call->planned->utilityStmt)->identity_type = REPLICA_IDENTITY_DEFAULT;
		chosen = false;
	}
	relation_close(rel, NoLock);
	chosen_record(table, chosen);
}

/*
 * Return whether a worker runs a command that no node has sent, as a join does with its dump. A
 * dump does not say which identities are chosen. The join copies replp2p.chosen_keys instead.
 */
static bool
is_restoring_dump(void)
{
	return rp_in_worker && rp_command_running == NULL;
}

void
rp_key_index_utility(RpUtilityCall *call)
{
	AlterTableStmt *alter = castNode(AlterTableStmt, call->planned->utilityStmt);
	ListCell *cell;
	Oid table;

	if (!XactReadOnly && OidIsValid(rp_catalog_table("chosen_keys")))
	{
		foreach(cell, alter->cmds)
			identities_remove(alter, lfirst(cell));
		if (identity_clause((Node *) alter) != NULL && !is_restoring_dump() &&
			OidIsValid(table = table_lock(alter)))
			identity_accept(call, table);
	}
	rp_utility_continue(call);
}
