/*
 * alteration.c
 *	  What an ALTER TABLE does to the rows and the key of each table.
 *
 * After the command, the catalogs show that exactly. Before it, its text shows the usual cases.
 * rewrite.c draws the conclusions.
 */
#include "postgres.h"

#include "access/table.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "parser/parse_type.h"
#include "rewrite/rewriteHandler.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "query/catalog.h"
#include "rights/owner.h"
#include "schema/command.h"
#include "schema/late_rows/alteration.h"
#include "schema/late_rows/using.h"
#include "tables/tables.h"

/* One table of a command. */
typedef struct Table
{
	const RpTableCommand *command;
	RpColumns before;
	RpColumns now;
	RpAlteration *alteration;
} Table;

static List *tables_read(const RpTableCommand *command);
static void table_compare(const Table *table);
static void part_foresee(const Table *table, const AlterTableCmd *part);

static List *
parts_of(const Node *statement)
{
	return IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL;
}

/* SET TABLESPACE gives a table a new file, too, but its rows keep their xmin. */
static bool
can_rewrite(const Node *statement)
{
	const ListCell *cell;

	foreach(cell, parts_of(statement))
	{
		AlterTableType type = lfirst_node(AlterTableCmd, cell)->subtype;

		if (type == AT_AddColumn || type == AT_SetAccessMethod)
			return true;
	}
	return rp_command_redefined_columns(statement) != NIL;
}

bool
rp_alteration_is_possible(const Node *statement)
{
	const DropStmt *drop = (const DropStmt *) statement;
	const ListCell *cell;

	if (IsA(drop, DropStmt)) /* it can take a key or a column with it */
		return !drop->concurrent &&
			   (drop->removeType == OBJECT_INDEX || drop->behavior == DROP_CASCADE);
	foreach(cell, parts_of(statement))
	{
		AlterTableType type = lfirst_node(AlterTableCmd, cell)->subtype;

		if (type == AT_DropExpression || type == AT_DropColumn || type == AT_DropConstraint ||
			type == AT_ReplicaIdentity)
			return true;
	}
	return can_rewrite(statement) || rp_command_adds_primary_key(unconstify(Node *, statement));
}

List *
rp_alterations_find(const RpTableCommand *command, bool has_written)
{
	List *alterations = NIL;
	const ListCell *cell;

	foreach(cell, tables_read(command))
	{
		const Table *table = lfirst(cell);

		table_compare(table);
		table->alteration->is_unrepeatable |= has_written && table->alteration->rewrites;
		alterations = lappend(alterations, table->alteration);
	}
	return alterations;
}

List *
rp_alterations_foresee(const RpTableCommand *command)
{
	List *alterations = NIL;
	const ListCell *cell;
	const ListCell *part;

	foreach(cell, tables_read(command))
	{
		const Table *table = lfirst(cell);

		table->alteration->changes_key =
			rp_command_adds_primary_key(unconstify(Node *, command->statement));
		foreach(part, parts_of(command->statement))
			part_foresee(table, lfirst(part));
		alterations = lappend(alterations, table->alteration);
	}
	return alterations;
}

/* Return the tables that are replicated, and were so before the command: Table *. */
static List *
tables_read(const RpTableCommand *command)
{
	MemoryContext caller = CurrentMemoryContext;
	List *tables = NIL;
	RpCatalog catalog;
	RpColumns before;
	RpColumns now;

	rp_catalog_open(&catalog);
	MemoryContextSwitchTo(caller);
	rp_columns_read(command, &before, &now);
	rp_catalog_close(&catalog);
	while (before.n > 0)
	{
		Oid relation = before.columns->relation;
		Table *table = palloc_object(Table);

		*table = (Table) {command, rp_columns_take(&before, relation),
						  rp_columns_take(&now, relation), palloc0_object(RpAlteration)};
		table->alteration->table = relation;
		table->alteration->had_key = rp_columns_key(&table->before) != NULL;
		if (table->before.columns->is_table && rp_table_is_replicated(relation))
			tables = lappend(tables, table);
	}
	return tables;
}

static const RpColumn *
column_named(const RpColumns *table, const char *name)
{
	for (uint64 i = 0; i < table->n && name != NULL; i++)
	{
		if (strcmp(table->columns[i].name, name) == 0)
			return &table->columns[i];
	}
	return NULL;
}

static void
column_dropped(const Table *table, const RpColumn *column)
{
	table->alteration->dropped = lappend(table->alteration->dropped, pstrdup(column->name));
	table->alteration->drops_key_column |= column->key > 0;
	table->alteration->changes_key |= column->key > 0;
}

/* Note what the USING of a column needs. Return whether it has one. */
static bool
using_note(const Table *table, const RpColumn *column)
{
	const RpUsing *using = rp_using_read(table->command, &table->before, column);

	if (using == NULL)
		return false;
	table->alteration->is_unrepeatable |= !using->is_repeatable;
	table->alteration->mixes_columns |= using->inputs != NIL;
	return true;
}

/* Return the index that a part of a command makes the replica identity, or NULL. */
static const char *
identity_index(const AlterTableCmd *part)
{
	return part->subtype == AT_ReplicaIdentity ? castNode(ReplicaIdentityStmt, part->def)->name
											   : NULL;
}

bool
rp_key_is_extended(const Node *statement, const RpColumns *before, const RpColumns *now)
{
	const Bitmapset *former = rp_columns_key(before);
	const ListCell *cell;

	foreach(cell, parts_of(statement))
	{
		if (identity_index(lfirst(cell)) != NULL)
			return former != NULL && bms_subset_compare(former, rp_columns_key(now)) == BMS_SUBSET1;
	}
	return false;
}

/* ALTER TABLE renames nothing, so a column is the same one if it has its name and number. */
static void
table_compare(const Table *table)
{
	RpAlteration *alteration = table->alteration;
	const RpColumn *last = &table->before.columns[table->before.n - 1];

	alteration->rewrites =
		last->file != table->now.columns->file && can_rewrite(table->command->statement);
	alteration->changes_key =
		!bms_equal(rp_columns_key(&table->before), rp_columns_key(&table->now));
	alteration->extends_key =
		rp_key_is_extended(table->command->statement, &table->before, &table->now);
	for (const RpColumn *old = table->before.columns; old <= last && old->number > 0; old++)
	{
		const RpColumn *new = column_named(&table->now, old->name);

		if (new == NULL || new->number != old->number)
			column_dropped(table, old);
		else if (old->computed && !new->computed) /* nodes do not send generated columns */
			alteration->is_unrepeatable = true;
		else
			(void) using_note(table, old);
	}
	for (uint64 i = 0; i < table->now.n && alteration->rewrites; i++)
	{
		const RpColumn *new = &table->now.columns[i];

		alteration->adds_varying |=
			new->number > last->number &&rp_added_values(table->command, new, true) ==
			RP_ADDED_VARYING;
	}
}

static bool
is_serial(const TypeName *type)
{
	static const char *const names[] = {"smallserial", "serial",  "bigserial",
										"serial2",     "serial4", "serial8"};

	for (size_t i = 0; i < lengthof(names) && list_length(type->names) == 1; i++)
	{
		if (strcmp(strVal(linitial(type->names)), names[i]) == 0)
			return true;
	}
	return false;
}

static bool
is_volatile(Node *raw_default)
{
	ParseState *parser = make_parsestate(NULL);
	Node *value = transformExpr(parser, copyObject(raw_default), EXPR_KIND_COLUMN_DEFAULT);

	assign_expr_collations(parser, value);
	/* an SQL function may lose its volatility when it is inlined */
	return contain_volatile_functions(value) &&
		   contain_volatile_functions((Node *) expression_planner((Expr *) value));
}

static void
addition_foresee(RpAlteration *alteration, const ColumnDef *column)
{
	const ListCell *cell;

	alteration->adds_varying |= is_serial(column->typeName);
	foreach(cell, column->constraints)
	{
		const Constraint *constraint = lfirst(cell);

		alteration->adds_varying |=
			constraint->contype == CONSTR_IDENTITY ||
			(constraint->contype == CONSTR_DEFAULT && is_volatile(constraint->raw_expr));
	}
	alteration->rewrites |= alteration->adds_varying;
}

/* A constraint has the name of its index. */
static bool
is_key_constraint(Oid table, const char *name)
{
	RpArg args[] = {rp_arg_oid(table),
					rp_arg_oid(get_relname_relid(name, get_rel_namespace(table)))};

	return rp_catalog_execute("SELECT FROM pg_index WHERE indrelid = $1 AND indexrelid = $2"
							  " AND (indisprimary OR indisreplident)",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

static void
conversion_foresee(const Table *table, const RpColumn *column, Oid type)
{
	RpAlteration *alteration = table->alteration;

	alteration->rewrites |= using_note(table, column) || !IsBinaryCoercible(column->type.id, type);
}

static void
part_foresee(const Table *table, const AlterTableCmd *part)
{
	RpAlteration *alteration = table->alteration;
	const RpColumn *column = column_named(&table->before, part->name);
	const ColumnDef *definition = (const ColumnDef *) part->def;

	if (part->subtype == AT_AddColumn &&
		!(part->missing_ok && column_named(&table->before, definition->colname) != NULL))
		addition_foresee(alteration, definition);
	else if (part->subtype == AT_DropConstraint)
		alteration->changes_key |= is_key_constraint(alteration->table, part->name);
	else if (identity_index(part) != NULL)
		alteration->extends_key |=
			alteration->had_key && !is_key_constraint(alteration->table, identity_index(part));
	else if (part->subtype == AT_DropColumn && column != NULL)
		column_dropped(table, column);
	else if (part->subtype == AT_DropExpression && column != NULL)
		alteration->is_unrepeatable |= column->computed;
	else if (part->subtype == AT_AlterColumnType && column != NULL)
		conversion_foresee(table, column, typenameTypeId(NULL, definition->typeName));
}

/* Return whether a command has SET DEFAULT for a column. */
static bool
sets_default(const Node *statement, const char *column)
{
	const ListCell *cell;

	foreach(cell, parts_of(statement))
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_ColumnDefault && part->def != NULL &&
			strcmp(part->name, column) == 0)
			return true;
	}
	return false;
}

/* As the server does, ask after planning: that adds the default arguments of functions. */
static bool
default_is_mutable(Relation rel, AttrNumber attnum)
{
	Expr *value = (Expr *) build_column_default(rel, attnum);
	RpOwner before;
	bool is_mutable;

	if (value == NULL)
		return false;
	rp_owner_begin(rel->rd_rel->relowner, &before);
	is_mutable = contain_mutable_functions((Node *) expression_planner(value));
	rp_owner_end(&before);
	return is_mutable;
}

RpAddedValues
rp_added_values(const RpTableCommand *command, const RpColumn *column, bool is_rewritten)
{
	Relation rel = table_open(column->relation, NoLock);
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), column->number - 1);
	/* the catalog no longer shows the default that the rows get */
	bool is_replaced = sets_default(command->statement, column->name);
	RpAddedValues values = RP_ADDED_UNSTORED;

	/* a rewrite stores each node's own missing value in the rows */
	if (!att->attgenerated && (is_rewritten || !(att->atthasmissing || is_replaced)))
	{
		/* during the command, an identity column does not own its sequence yet */
		if (att->attidentity || is_replaced || default_is_mutable(rel, column->number))
			values = RP_ADDED_VARYING;
		else if (is_rewritten && build_column_default(rel, column->number) != NULL)
			values = RP_ADDED_CONSTANT;
	}
	table_close(rel, NoLock);
	return values;
}
