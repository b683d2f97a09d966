/*
 * replace_objects.c
 *	  Replaces the objects of a node that rewinds, if they differ from the sponsor's.
 *
 * Most commands have no inverse, so this file looks at their results (same_schema.c):
 *
 *	  adjust	Change what needs no drop: privileges, owners, comments, functions and views.
 *	  drop		Drop each object that still differs, or is only here (drop_objects.c).
 *	  create	Run those statements of the sponsor's dump whose object is missing (subject.c).
 *				Copy the rows of the tables that they create.
 *	  check		Compare again.
 *
 * For example, a void transaction has dropped the column orders.note, and created a view. Then
 * orders and the view are dropped. With orders goes the foreign key of the table items. orders and
 * the foreign key are created again, and items keeps its rows.
 *
 * The check makes this safe for kinds of objects that the other steps do not know. After an ERROR,
 * the caller rolls back, and copies the whole database.
 *
 * Called by worker/rewind_schema.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "commands/comment.h"
#include "utils/lsyscache.h"

#include "join/differences/drop_objects.h"
#include "join/differences/replace_objects.h"
#include "join/plan/plan.h"
#include "join/rewind/full_resync.h"
#include "join/rewind/publications.h"
#include "join/rewind/rewind.h"
#include "join/rewind/take_back.h"
#include "join/schema/operators.h"
#include "join/schema/rights.h"
#include "join/schema/schema.h"
#include "join/schema/subject.h"
#include "join/schema/views.h"
#include "join/write.h"
#include "sequences/copy.h"
#include "support/attempt.h"
#include "support/texts.h"
#include "transfer/key_table.h"

/* What the sponsor says about its schema. */
typedef struct Dump
{
	const RpJoinRows *rights;
	const RpJoinRows *comparisons;
	const RpJoinRows *orders;
	List *operators;
	const char *pre_data;
	const char *post_data;
} Dump;

typedef struct Adjustment
{
	const Dump *dump;
	RpJoinStatement *statement;
} Adjustment;

static List *
statements_of(const char *script)
{
	return rp_full_resync_statements(rp_join_statements(script));
}

static AlterTableType
action_of(const Node *statement)
{
	return linitial_node(AlterTableCmd, ((const AlterTableStmt *) statement)->cmds)->subtype;
}

/* Return whether a statement can change an existing object, and let it do so. */
static bool
adjustment_prepare(RpJoinStatement *statement)
{
	Node *tree = statement->tree;

	if (IsA(tree, CreateFunctionStmt))
		((CreateFunctionStmt *) tree)->replace = true;
	else if (IsA(tree, ViewStmt))
		((ViewStmt *) tree)->replace = true;
	else
		return IsA(tree, CommentStmt) || IsA(tree, AlterOwnerStmt) ||
			   (IsA(tree, AlterTableStmt) && action_of(tree) == AT_ChangeOwner);
	statement->unchecked = tree;
	return true;
}

/* Callback of rp_attempt_catch_lasting(). */
static void
adjustment_run(void *arg)
{
	const Adjustment *adjustment = arg;

	rp_join_execute(list_make1(adjustment->statement), adjustment->dump->operators, NULL, NULL);
}

/* If a statement fails, as for a function with another result type, a drop follows. */
static void
objects_adjust(const RpDropping *dropping, const Dump *dump)
{
	ObjectAddresses *differing = new_object_addresses();
	const ListCell *cell;

	foreach(cell, rp_dropping_differences(dropping))
	{
		const RpDifferingObject *difference = lfirst(cell);
		const ObjectAddress *object = difference->object ? &difference->object->address : NULL;

		if (object == NULL || !difference->is_there || !OidIsValid(object->classId))
			continue;
		CreateComments(object->objectId, object->classId, object->objectSubId, NULL);
		add_exact_object_address(&(ObjectAddress) {object->classId, object->objectId}, differing);
	}
	CommandCounterIncrement();
	foreach(cell,
			list_concat(rp_join_statements(dump->pre_data), rp_join_statements(dump->post_data)))
	{
		RpJoinStatement *statement = lfirst(cell);
		ObjectAddress subject;

		if (adjustment_prepare(statement) && rp_statement_subject(statement->tree, &subject) &&
			object_address_present(&subject, differing))
			(void) rp_attempt_catch_lasting(adjustment_run, &(Adjustment) {dump, statement});
	}
	rp_take_back_privileges(dropping->join); /* a new owner changes them */
}

static bool
is_missing(Node *statement)
{
	ObjectAddress subject;

	return rp_statement_subject(statement, &subject) && !OidIsValid(subject.objectId);
}

/* Return the positions of the statements that must run. Some only set a state, and always run. */
static Bitmapset *
statements_choose(const List *statements)
{
	Bitmapset *chosen = NULL;
	const ListCell *cell;

	foreach(cell, statements)
	{
		Node *tree = ((RpJoinStatement *) lfirst(cell))->tree;

		if (IsA(tree, VariableSetStmt) || IsA(tree, SelectStmt) || IsA(tree, SecLabelStmt) ||
			IsA(tree, AlterDefaultPrivilegesStmt) || is_missing(tree))
			chosen = bms_add_member(chosen, foreach_current_index(cell));
	}
	return chosen;
}

/* Return the chosen statements. A new partition has got the indexes of its parent already. */
static List *
statements_keep(const List *statements, const Bitmapset *chosen)
{
	List *kept = NIL;
	const ListCell *cell;

	foreach(cell, statements)
	{
		RpJoinStatement *statement = lfirst(cell);

		if (bms_is_member(foreach_current_index(cell), chosen) &&
			(!OidIsValid(statement->index_on) || is_missing(statement->tree)))
			kept = lappend(kept, statement);
	}
	return kept;
}

/* Return the RpJoinTable * that are missing here, and whose rows the sponsor can send. */
static List *
tables_missing(const List *tables)
{
	List *missing = NIL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		RpJoinTable *table = lfirst(cell);

		if (!table->excluded && !table->aside &&
			!OidIsValid(rp_table_of(table->schema, table->name)))
			missing = lappend(missing, table);
	}
	return missing;
}

/* Create the missing objects. Returns the RpJoinTable * that have got their rows. */
static List *
objects_create(RpJoin *join, const Dump *dump, const List *tables, const RpSaved *saved)
{
	List *missing = tables_missing(tables);
	const List *pre_data = statements_of(dump->pre_data);
	const Bitmapset *post_data = statements_choose(statements_of(dump->post_data));
	const ListCell *cell;

	rp_join_execute(statements_keep(pre_data, statements_choose(pre_data)), dump->operators,
					dump->orders, dump->rights);
	rp_full_resync_restore(join, saved);
	rp_join_write_begin(join);
	foreach(cell, missing)
		rp_join_table_replace(join, rp_join_table_here(lfirst(cell)));
	rp_join_write_commit(join);
	/* parsed again, because only now can a statement find the table of its index */
	rp_join_execute(statements_keep(statements_of(dump->post_data), post_data), dump->operators,
					NULL, NULL);
	return missing;
}

/* Record which of the relations that stay can have other rows than the change logs say. */
static void
rows_doubt(const RpRewindCommands *commands, const Dump *dump)
{
	const List *names = rp_texts_sorted(commands->relations);
	RpArg args[] = {rp_arg_bool(commands->change_any_rows), rp_arg_text(rp_texts_join(names))};
	const ListCell *cell;

	(void) rp_catalog_execute(
		"WITH RECURSIVE named (oid) AS (SELECT oid FROM pg_class"
		"  WHERE relkind IN ('r', 'p') AND ($1 OR relname = ANY ($2::name[]))"
		"  UNION SELECT inhrelid FROM named JOIN pg_inherits ON inhparent = oid)"
		" UPDATE replp2p.former_node SET unclear = unclear || ARRAY(TABLE named)",
		SPI_OK_UPDATE, args, lengthof(args));
	foreach(cell, rp_join_statements(dump->post_data))
	{
		const RefreshMatViewStmt *refresh =
			(RefreshMatViewStmt *) ((RpJoinStatement *) lfirst(cell))->tree;

		if (IsA(refresh, RefreshMatViewStmt) &&
			(commands->change_any_rows || rp_texts_contain(names, refresh->relation->relname)))
			rp_join_view_outdate(
				rp_table_of(refresh->relation->schemaname, refresh->relation->relname));
	}
	CommandCounterIncrement();
}

static Dump
dump_read(RpJoin *join, const RpJoinRows *rights)
{
	Dump dump = {.rights = rights};

	dump.comparisons = rp_join_list(join, P2P_COPY_COMPARISONS);
	dump.orders = rp_join_list(join, P2P_COPY_COLUMN_ORDERS);
	dump.operators = rp_join_operators(dump.comparisons);
	dump.pre_data = rp_join_schema(join, P2P_COPY_PRE_DATA);
	dump.post_data = rp_join_schema(join, P2P_COPY_POST_DATA);
	return dump;
}

List *
rp_objects_replace(RpJoin *join, const RpRewindCommands *commands, List *tables,
				   const RpJoinRows *rights)
{
	RpSaved saved = {.sequences = rp_sequences_save(),
					 .published = rp_publications_clear(join, commands)};
	const RpDropping *dropping = rp_dropping_begin(join);
	Dump dump = dump_read(join, rights);
	const List *differences;

	tables = rp_rewind_tables(tables, true);
	rp_join_rights_take(rights);
	rp_take_back_privileges(join);
	objects_adjust(dropping, &dump);
	rp_dropping_run(dropping, commands, rp_join_statements(dump.pre_data));
	tables = list_difference_ptr(tables, objects_create(join, &dump, tables, &saved));
	if ((differences = rp_dropping_differences(dropping)) != NIL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("a difference remains"),
				errdetail_internal("%s", ((RpDifferingObject *) linitial(differences))->sentence));
	rp_join_comparisons_check(dump.comparisons, true);
	rows_doubt(commands, &dump);
	return tables;
}
