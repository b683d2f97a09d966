/*
 * undeclared.c
 *	  Relations that no statement declares, such as those that an extension creates from C.
 *
 * Other nodes get a relation only by running the statement that declares it. But TimescaleDB
 * creates a table in the middle of an INSERT, and pg_ivm in a SELECT. The first row of such a table
 * would stop all other nodes.
 *
 * THE RULE: a new relation is either declared by the running statement, or it is excluded before it
 * can get a row. The server reports each new relation to the object access hook. So it does not
 * matter which code creates the relation, in which process, or in which order hooks were installed.
 *
 * The server does not know the parent of a table at that time. So only the commit decides whether
 * an undeclared relation may stay. It may if
 *
 *	- it belongs to an excluded table, as a chunk belongs to its hypertable;
 *	- the user has asked for that, by exclude_table() or with replp2p.replicate_ddl off;
 *	- one of our workers has created it, because an error would stop this node.
 *
 * Otherwise the transaction fails, because the user would take the table for a replicated one.
 *
 * CREATE TABLE for a child of an excluded table declares nothing for other nodes, which may lack
 * the parent. The child is excluded, and so the command is not sent (touched.c).
 *
 * Called by hooks.c and sql/exclude_table.c.
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "node/local_node.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/command.h"
#include "schema/send/early_commands.h"
#include "schema/send/undeclared.h"
#include "support/depend.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "tables/local_extensions.h"
#include "tables/replicated.h"

/* An undeclared relation of this transaction. */
typedef struct Undeclared
{
	Oid relid;
	bool on_node;   /* the database was a node when the relation was created */
	bool is_wanted; /* it may stay, whatever it belongs to */
} Undeclared;

static List *undeclared = NIL;  /* Undeclared *, in TopTransactionContext */
static Node *running = NULL;    /* the innermost statement that is no part of another one */
static int script_triggers = 0; /* event triggers that are running for commands of a script */

static bool is_declared(Form_pg_class class);
static bool statement_declares(Node *statement, Form_pg_class class);
static bool extends_excluded(const Node *statement);
static bool is_index(char kind);
static void relation_settle(const Undeclared *entry);
static bool belongs_to_excluded(Oid relid, Oid *table);
static void relation_refuse(Oid relid, Oid table);

void
rp_undeclared_utility(RpUtilityCall *call)
{
	Node *outer = running;

	/* a part is never sent alone, so it declares nothing that its statement does not */
	if (call->context != PROCESS_UTILITY_SUBCOMMAND)
		running = call->planned->utilityStmt;
	PG_TRY();
	{
		rp_utility_continue(call);
	}
	PG_FINALLY();
	{
		running = outer;
	}
	PG_END_TRY();
}

static bool
is_script_trigger(Oid function)
{
	return creating_extension && get_func_rettype(function) == EVENT_TRIGGEROID;
}

bool
rp_undeclared_needs_hook(Oid function)
{
	return is_script_trigger(function);
}

/* No catalog may be read after an error. So all calls inside of the event trigger are counted. */
void
rp_undeclared_event(FmgrHookEventType event, const FmgrInfo *function)
{
	if (script_triggers > 0)
		script_triggers += event == FHET_START ? 1 : -1;
	else if (event == FHET_START && is_script_trigger(function->fn_oid))
		script_triggers = 1;
}

/* The catalogs do not show the relation yet, but the relation cache does. */
void
rp_undeclared_created(Oid relid)
{
	Relation rel = RelationIdGetRelation(relid);
	FormData_pg_class class = *rel->rd_rel;
	MemoryContext old;
	Undeclared *entry;

	RelationClose(rel);
	/* the server decodes no rows of the new heap of a rewrite, and drops it before the commit */
	if (class.relpersistence == RELPERSISTENCE_TEMP || OidIsValid(class.relrewrite) ||
		!OidIsValid(rp_schema_oid()) || rp_system_relation_reason(relid, &class) != NULL)
		return;
	if (creating_extension && class.relkind == RELKIND_RELATION &&
		rp_extension_is_local(CurrentExtensionObject))
		rp_exclusion_add(relid);
	if (is_declared(&class))
		return;

	old = MemoryContextSwitchTo(TopTransactionContext);
	entry = palloc_object(Undeclared);
	undeclared = lappend(undeclared, entry);
	MemoryContextSwitchTo(old);
	*entry =
		(Undeclared) {relid, rp_local_node_exists_or_rejoins(), rp_in_worker || !rp_replicate_ddl};
	if (entry->on_node && !is_index(class.relkind))
		rp_exclusion_add(relid);
}

static bool
is_index(char kind)
{
	return kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX;
}

/* Return whether each node that runs the running statement gets this new relation. */
static bool
is_declared(Form_pg_class class)
{
	/* each node runs the script of an extension, but event triggers fire only on the origin */
	if (creating_extension && script_triggers == 0)
		return true;
	if (running == NULL)
		return false;
	/* many statements create these without naming them, and no rows of them are sent */
	if (is_index(class->relkind) || class->relkind == RELKIND_SEQUENCE ||
		class->relkind == RELKIND_COMPOSITE_TYPE)
		return rp_command_kind(running) != RP_COMMAND_OTHER || IsA(running, ReindexStmt);
	return !creating_extension && statement_declares(running, class) &&
		   (rp_in_worker || !extends_excluded(running));
}

static bool
name_denotes(const RangeVar *name, Form_pg_class class)
{
	return strcmp(name->relname, NameStr(class->relname)) == 0 &&
		   RangeVarGetCreationNamespace(name) == class->relnamespace;
}

/* Return whether a statement says that it creates this table or view. statement may be NULL. */
static bool
statement_declares(Node *statement, Form_pg_class class)
{
	ListCell *cell;

	switch (statement != NULL ? nodeTag(statement) : T_Invalid)
	{
		case T_CreateStmt:
		case T_CreateForeignTableStmt:
			return name_denotes(((CreateStmt *) statement)->relation, class);
		case T_CreateTableAsStmt:
			return name_denotes(((CreateTableAsStmt *) statement)->into->rel, class);
		case T_ViewStmt:
			return name_denotes(((ViewStmt *) statement)->view, class);
		case T_ExplainStmt:
			return statement_declares(rp_command_explained(statement), class);
		case T_ImportForeignSchemaStmt:
			return class->relkind == RELKIND_FOREIGN_TABLE;
		case T_CreateSchemaStmt:
			foreach(cell, ((CreateSchemaStmt *) statement)->schemaElts)
			{
				if (statement_declares(lfirst(cell), class))
					return true;
			}
			return false;
		default:
			return false;
	}
}

/* Return whether a statement creates a table that has parents, all of which are excluded. */
static bool
extends_excluded(const Node *statement)
{
	const List *parents =
		IsA(statement, CreateStmt) ? ((const CreateStmt *) statement)->inhRelations : NIL;
	const ListCell *cell;

	foreach(cell, parents)
	{
		if (!rp_table_is_excluded(RangeVarGetRelid(lfirst(cell), NoLock, true)))
			return false;
	}
	return parents != NIL;
}

void
rp_undeclared_xact_event(XactEvent event)
{
	const List *entries = undeclared;
	const ListCell *cell;

	undeclared = NIL;
	if (entries == NIL || (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE))
		return;
	foreach(cell, entries)
	{
		CommandCounterIncrement();
		if (OidIsValid(rp_schema_oid()))
			relation_settle(lfirst(cell));
	}
}

/* Decide whether an undeclared relation may stay. If so, record that only this node has it. */
static void
relation_settle(const Undeclared *entry)
{
	char kind = get_rel_relkind(entry->relid);
	RpArg arg = rp_arg_oid(entry->relid);
	Oid table;
	bool belongs;

	if (kind == '\0') /* dropped again, or rolled back */
		return;
	belongs = belongs_to_excluded(entry->relid, &table);
	if (!entry->on_node)
	{
		/* nodes that join later copy the relation */
		rp_early_command_note();
		if (belongs && !is_index(kind))
			rp_exclusion_add(entry->relid);
		return;
	}
	if (!belongs && !entry->is_wanted)
		relation_refuse(entry->relid, table);
	if (kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE)
		return;
	(void) rp_catalog_execute("INSERT INTO replp2p.local_objects VALUES (0, $1)"
							  " ON CONFLICT DO NOTHING",
							  SPI_OK_INSERT, &arg, 1);
	if (!belongs && !rp_in_worker)
		ereport(NOTICE,
				errmsg("table %s is excluded from replication", rp_relation_name(entry->relid)),
				errdetail("An extension has created it, so only this node has it."));
}

/*
 * Return whether a relation depends on tables, as a child or an index does, and all of them are
 * excluded. If it is a part of another table, set *table to that table; otherwise to InvalidOid.
 *
 * A table without a parent can be in a schema of an extension whose tables are all excluded, as the
 * compressed chunks of TimescaleDB are.
 */
static bool
belongs_to_excluded(Oid relid, Oid *table)
{
	bool belongs = false;
	ListCell *cell;

	*table = InvalidOid;
	if (is_index(get_rel_relkind(relid)))
	{
		*table = IndexGetRelation(relid, false);
		return rp_table_is_excluded(*table);
	}
	foreach(cell, rp_dependencies(RelationRelationId, relid))
	{
		Form_pg_depend depend = lfirst(cell);
		char kind =
			depend->refclassid == RelationRelationId ? get_rel_relkind(depend->refobjid) : 0;

		if (depend->refobjid == relid ||
			(kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE))
			continue;
		if (!rp_table_is_excluded(depend->refobjid))
		{
			/* a view of pg_ivm depends on the tables that it reads, but is no part of them */
			if (depend->deptype != DEPENDENCY_NORMAL || has_superclass(relid))
				*table = depend->refobjid;
			return false;
		}
		belongs = true;
	}
	return belongs || rp_extension_is_local(
						  getExtensionOfObject(NamespaceRelationId, get_rel_namespace(relid)));
}

static void
relation_refuse(Oid relid, Oid table)
{
	ObjectAddress object = {RelationRelationId, relid, 0};

	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot replicate the creation of %s", getObjectDescription(&object, false)),
			errdetail("An extension or event trigger has created it without a command that other "
					  "nodes could run."),
			OidIsValid(table)
				? errhint("It belongs to table %s. To keep both on this node, call "
						  "replp2p.exclude_table() for that table first.",
						  rp_relation_name(table))
				: errhint("To create it on this node only, run SET replp2p.replicate_ddl = off "
						  "first. Its rows are then not replicated."));
}

void
rp_undeclared_exclude(Oid table)
{
	ListCell *cell;

	foreach(cell, undeclared)
	{
		Undeclared *entry = lfirst(cell);

		entry->is_wanted |= entry->relid == table;
	}
}

void
rp_undeclared_include(Oid table)
{
	RpArg arg = rp_arg_oid(table);
	const char *sql = rp_replicate_ddl
						  ? "SELECT FROM replp2p.local_objects WHERE (class, object) = (0, $1)"
						  : "DELETE FROM replp2p.local_objects WHERE (class, object) = (0, $1)";
	bool is_here_only =
		rp_catalog_execute(sql, rp_replicate_ddl ? SPI_OK_SELECT : SPI_OK_DELETE, &arg, 1) > 0;
	ListCell *cell;

	foreach(cell, undeclared)
		is_here_only |= ((Undeclared *) lfirst(cell))->relid == table;
	if (is_here_only && rp_replicate_ddl && rp_local_node_exists())
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot include table %s, which was created on this node only",
					   rp_relation_name(table)),
				errdetail("Its rows would stop each node that lacks the table."),
				errhint("Create it on all other nodes. Then run SET replp2p.replicate_ddl = off, "
						"and include it."));
}
