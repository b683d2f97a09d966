/*
 * not_null_names.c
 *	  Gives NOT NULL constraints the names that they have on the sponsor.
 *
 * pg_dump omits a name of the form TABLE_COLUMN_not_null. But the server appends a number if
 * another table of the schema has a constraint of that name, as a partition or a copy made by LIKE
 * has. A later DROP CONSTRAINT would then miss the constraint on this node.
 *
 * Called by schema.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"

#include "join/schema/not_null_names.h"
#include "server/compat_constraints.h"

/* Before PostgreSQL 18, a sponsor can have a CHECK with the default name of a NOT NULL. */
static bool
has_constraint(const CreateStmt *create, const char *name)
{
	const ListCell *cell;

	foreach(cell, create->tableElts)
	{
		const Constraint *other = lfirst(cell);

		if (IsA(other, Constraint) && other->conname != NULL && strcmp(other->conname, name) == 0)
			return true;
	}
	return false;
}

/* column is NULL for a table constraint. */
static bool
constraint_name(const CreateStmt *create, Constraint *constraint, const char *column)
{
	char *name;

	if (constraint->contype != CONSTR_NOTNULL || constraint->conname != NULL)
		return false;
	name = psprintf("%s_%s_not_null", create->relation->relname,
					column != NULL ? column : strVal(linitial(constraint->keys)));
	if (strlen(name) >= NAMEDATALEN || has_constraint(create, name) ||
		!ConstraintNameExists(name, RangeVarGetCreationNamespace(create->relation)))
		return false;
	constraint->conname = name;
	return true;
}

bool
rp_join_not_null_name(Node *statement)
{
	const CreateStmt *create = (const CreateStmt *) statement;
	bool changed = false;
	ListCell *element;
	ListCell *cell;

	if (!RP_NOT_NULL_IS_CONSTRAINT ||
		(!IsA(statement, CreateStmt) && !IsA(statement, CreateForeignTableStmt)))
		return false;
	foreach(element, create->tableElts)
	{
		const ColumnDef *column = lfirst(element);

		if (IsA(column, Constraint))
			changed |= constraint_name(create, lfirst(element), NULL);
		foreach(cell, IsA(column, ColumnDef) ? column->constraints : NIL)
			changed |= constraint_name(create, lfirst(cell), column->colname);
	}
	return changed;
}
