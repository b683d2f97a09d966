/*
 * relax.c
 *	  Relaxes constraints that are violated by rows written concurrently on other nodes.
 *
 * A node checks all its rows when it sets a constraint. Another node may have written a row at the
 * same time that violates it. Both nodes must end with the same rows and the same schema, in
 * whatever order the row and the constraint arrive:
 *
 *	  CHECK, FOREIGN KEY	 If the row arrives first, the constraint is added NOT VALID. If the
 *							 constraint arrives first, the row is stored anyway, as apply does not
 *							 check these constraints. A later change of a column's type would check
 *							 them again: they become NOT VALID, too. Up to PostgreSQL 17, the
 *							 foreign key of a partitioned table cannot be NOT VALID. It is added
 *							 without a check, and dropped and added again for such a change.
 *	  ENFORCED				 The same. The server cannot enforce a constraint without a check,
 *							 so that is done after the command.
 *	  NOT NULL				 On both nodes it becomes NOT VALID, because the server relies on a
 *							 valid one. The same holds for a new column without a default. Up to
 *							 PostgreSQL 17, CHECK (column IS NOT NULL) NOT VALID stands in for it.
 *							 A newer server can have such a stand-in from a join or an upgrade.
 *
 * A CHECK is also added NOT VALID if it reads a table of which this node has no replica.
 * CHECK and NOT NULL are also relaxed if displaced rows may violate them (unseen_rows.c).
 *
 * New rows are checked in any case. relaxed.c validates the constraint later.
 *
 * Called by receive.c and publish.c, and by the apply worker.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "commands/comment.h"
#include "commands/defrem.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/constraint.h"
#include "query/pinned_name.h"
#include "rights/owner.h"
#include "schema/command.h"
#include "schema/late_rows/not_valid.h"
#include "schema/late_rows/relax.h"
#include "schema/late_rows/relaxed.h"
#include "schema/late_rows/translate.h"
#include "server/compat_constraints.h"
#include "support/attempt.h"

/* A foreign key that is dropped while a command runs, or a constraint to enforce after it. */
typedef struct Key
{
	Oid table;
	char name[NAMEDATALEN];
	char *command; /* that sets it again; NULL if it was not dropped */
	char *comment; /* or NULL */
} Key;

typedef struct Column
{
	Oid table;
	const char *name;
} Column;

static AlterTableCmd *stand_in_add(const AlterTableStmt *statement, const char *column_name);
static void stand_ins_drop(const AlterTableStmt *statement, Oid table);
static void constraints_relax(Oid table);
static List *keys_drop(Oid table, const char *name);
static void key_set(const Key *key, bool enforces);
static const char *column_of(Oid relation, const char *constraint);

/* Return the name of the constraint that stands for NOT NULL; the same on all nodes. */
static char *
not_null_name(const char *table, const char *column)
{
	/* migrations create and drop a CHECK whose name ends with only "not_null" */
	char *name = psprintf("%s_%s_replp2p_not_null", table, column);

	if (strlen(name) < NAMEDATALEN)
		return name;
	return makeObjectName(table, column,
						  psprintf("%08x_not_null",
								   hash_bytes((unsigned char *) name, strlen(name))));
}

bool
rp_relax_helps(Node *statement, int sqlerrcode)
{
	return IsA(statement, AlterTableStmt) &&
		   (sqlerrcode == ERRCODE_CHECK_VIOLATION || sqlerrcode == ERRCODE_FOREIGN_KEY_VIOLATION ||
			sqlerrcode == ERRCODE_NOT_NULL_VIOLATION || sqlerrcode == RP_ROWS_ARE_INCOMPLETE);
}

/* Keep the server from checking the rows for a new CHECK or foreign key. */
static void
validation_skip(Constraint *constraint, Oid table)
{
	if (constraint->contype != CONSTR_CHECK && constraint->contype != CONSTR_FOREIGN)
		return;
	constraint->skip_validation = true;
	if (constraint->contype == CONSTR_CHECK || get_rel_relkind(table) != RELKIND_PARTITIONED_TABLE)
		constraint->initially_valid = false;
}

/* Return whether the existing rows get a value in a new column. */
static bool
column_is_filled(const ColumnDef *column)
{
	ListCell *cell;

	foreach(cell, column->constraints)
	{
		ConstrType type = lfirst_node(Constraint, cell)->contype;

		if (type == CONSTR_DEFAULT || type == CONSTR_IDENTITY)
			return true;
	}
	return false;
}

static AlterTableCmd *
part_make(AlterTableType type, char *name, Constraint *constraint)
{
	AlterTableCmd *part = makeNode(AlterTableCmd);

	part->subtype = type;
	part->name = name;
	part->def = (Node *) constraint;
	part->behavior = DROP_RESTRICT;
	return part;
}

/* Return a NOT NULL constraint with a name, or with the default one for NULL. */
static Constraint *
not_null_make(char *name, bool is_no_inherit)
{
	Constraint *constraint = makeNode(Constraint);

	constraint->contype = CONSTR_NOTNULL;
	constraint->conname = name;
	constraint->is_no_inherit = is_no_inherit;
	constraint->location = -1;
	return constraint;
}

/* Return the subcommand that adds a NOT NULL constraint to a column without a check. */
static AlterTableCmd *
not_null_add(const AlterTableStmt *statement, char *column, Constraint *constraint)
{
	if (!RP_NOT_NULL_IS_CONSTRAINT)
		return stand_in_add(statement, column);
	constraint->keys = list_make1(makeString(column));
	constraint->skip_validation = true;
	constraint->initially_valid = false;
	rp_constraint_enforce(constraint);
	return part_make(AT_AddConstraint, NULL, constraint);
}

/* Return the subcommand that replaces SET NOT NULL, which also validates an existing constraint. */
static AlterTableCmd *
not_null_set(const AlterTableStmt *statement, Oid table, char *column)
{
	const FormData_pg_constraint *present = rp_not_null_constraint(table, column);
	bool is_only = !statement->relation->inh && find_inheritance_children(table, NoLock) != NIL;

	if (present != NULL && !present->convalidated)
		rp_relaxed_add(table, NameStr(present->conname), "");
	return not_null_add(statement, column,
						not_null_make(NULL, present != NULL ? present->connoinherit : is_only));
}

/* Return the subcommands that replace ALTER CONSTRAINT ... INHERIT. */
static List *
not_null_inherit(const AlterTableStmt *statement, Oid table, AlterTableCmd *part)
{
	char *name = rp_part_constraint_name(part);
	HeapTuple row = rp_constraint_row(table, name);

	if (row == NULL || !((Form_pg_constraint) GETSTRUCT(row))->connoinherit)
		return list_make1(part);
	return list_make2(part_make(AT_DropConstraint, name, NULL),
					  not_null_add(statement, get_attname(table, rp_not_null_column(row), false),
								   not_null_make(name, false)));
}

/* Relax the constraints of a new column. Return the subcommands that replace its NOT NULL. */
static List *
column_relax(const AlterTableStmt *statement, Oid table, const AlterTableCmd *part)
{
	ColumnDef *column = castNode(ColumnDef, part->def);
	List *added = NIL;
	ListCell *cell;

	if (part->missing_ok && get_attnum(table, column->colname) != InvalidAttrNumber)
		return NIL;
	foreach(cell, column->constraints)
	{
		Constraint *constraint = lfirst_node(Constraint, cell);

		validation_skip(constraint, table);
		if (constraint->contype != CONSTR_NOTNULL || column_is_filled(column))
			continue;
		added = list_make1(not_null_add(statement, column->colname, constraint));
		column->constraints = foreach_delete_current(column->constraints, cell);
	}
	return added;
}

static Key *
key_to_enforce(Oid table, const char *name)
{
	Key *key = palloc0_object(Key);

	key->table = table;
	strlcpy(key->name, name, NAMEDATALEN);
	return key;
}

/* Return the subcommands that replace `part`. Add to *keys what remains to be done after them. */
static List *
part_relax(const AlterTableStmt *statement, Oid table, AlterTableCmd *part, List **keys)
{
	Constraint *added = (Constraint *) part->def;

	switch (rp_part_demand(part))
	{
		case RP_DEMANDS_NOT_NULL:
			return list_make1(not_null_set(statement, table, part->name));
		case RP_DEMANDS_INHERITED:
			return not_null_inherit(statement, table, part);
		case RP_DEMANDS_CONSTRAINT:
			if (added->contype == CONSTR_NOTNULL)
				return list_make1(not_null_add(statement, strVal(linitial(added->keys)), added));
			validation_skip(added, table);
			break;
		case RP_DEMANDS_COLUMN:
			return lcons(part, column_relax(statement, table, part));
		case RP_DEMANDS_TYPE:
		case RP_DEMANDS_EXPRESSION:
			constraints_relax(table);
			*keys = list_concat(keys_drop(table, ""), *keys);
			break;
		case RP_DEMANDS_VALID:
			rp_relaxed_add(table, part->name, column_of(table, part->name));
			return NIL;
		case RP_DEMANDS_ENFORCED:
			*keys = lappend(*keys, key_to_enforce(table, rp_part_constraint_name(part)));
			return rp_part_enforced_remove(part) ? list_make1(part) : NIL;
		case RP_DEMANDS_BOUND: /* partitions.c */
		case RP_DEMANDS_LOCAL_ROWS:
		case RP_DEMANDS_NOTHING:
			break;
	}
	return list_make1(part);
}

List *
rp_relax_command(AlterTableStmt *statement, Oid table)
{
	List *parts = NIL;
	List *keys = NIL;
	ListCell *cell;

	stand_ins_drop(statement, table);
	foreach(cell, statement->cmds)
		parts = list_concat(parts, part_relax(statement, table, lfirst(cell), &keys));
	statement->cmds = parts;
	return keys;
}

/* A table and its partitions, as the query altered. */
#define ALTERED \
	"WITH RECURSIVE altered AS (SELECT $1::oid AS id UNION SELECT i.inhrelid" \
	"  FROM pg_catalog.pg_inherits i JOIN altered ON i.inhparent = id)"

/* Drop the constraint that stands for NOT NULL of a column, also in the children if they count. */
static void
stand_in_drop(Oid table, bool with_children, const char *column)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(table), rp_arg_bool(with_children), rp_arg_name(column)};
	RpCatalog catalog;
	List *constraints;
	ListCell *cell;

	rp_catalog_open(&catalog);
	constraints =
		rp_column_oids(rp_catalog_run("SELECT * FROM replp2p._not_null_stand_ins($1, $2, $3)",
									  SPI_OK_SELECT, args, lengthof(args)),
					   caller);
	rp_catalog_close(&catalog);
	foreach(cell, constraints)
	{
		ObjectAddress constraint = {ConstraintRelationId, lfirst_oid(cell), 0};

		performDeletion(&constraint, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	}
	CommandCounterIncrement();
}

/* SET NOT NULL and DROP NOT NULL replace the constraint that stands for an earlier SET NOT NULL. */
static void
stand_ins_drop(const AlterTableStmt *statement, Oid table)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if ((part->subtype == AT_SetNotNull || part->subtype == AT_DropNotNull) &&
			rp_catalog_has_row("relaxed_constraints"))
			stand_in_drop(table, statement->relation->inh, part->name);
	}
}

void
rp_relax_end(const Node *statement, const RpTouched *touched)
{
	if (IsA(statement, AlterTableStmt) && touched->relations != NIL)
		stand_ins_drop((const AlterTableStmt *) statement, linitial_oid(touched->relations));
}

/*
 * Mark the constraints of a table as not valid, and the foreign keys that refer to it. If the type
 * of a column changes, the server creates them again as they are marked.
 */
static void
constraints_relax(Oid table)
{
	RpArg args[] = {rp_arg_oid(table)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		ALTERED
		" UPDATE pg_catalog.pg_constraint o SET convalidated = false FROM pg_catalog.pg_class c"
		" WHERE c.oid = o.conrelid AND o.convalidated"
		" AND (o.contype = 'c' AND o.conrelid IN (TABLE altered)"
		"  OR o.contype = 'f' AND o.conparentid = 0 AND c.relkind = 'r'"
		"   AND (o.conrelid IN (TABLE altered) OR o.confrelid IN (TABLE altered)))"
		" RETURNING o.conrelid, o.conname",
		SPI_OK_UPDATE_RETURNING, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		Oid relation = DatumGetObjectId(rp_column(i, 1));

		CacheInvalidateRelcacheByRelid(relation);
		rp_relaxed_add(relation, NameStr(*DatumGetName(rp_column(i, 2))), "");
	}
	rp_catalog_close(&catalog);
	CommandCounterIncrement();
}

/*
 * Drop the named foreign key of a table; or for "", those between this table and partitioned ones.
 * Return them: Key *.
 */
static List *
keys_drop(Oid table, const char *name)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(name)};
	List *keys = NIL;
	ListCell *cell;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		ALTERED
		" SELECT o.conrelid, o.conname, o.oid, obj_description(o.oid, 'pg_constraint'), o.confrelid"
		" FROM pg_constraint o JOIN pg_class c ON c.oid = o.conrelid"
		" WHERE o.contype = 'f' AND o.conparentid = 0"
		" AND (o.conrelid = $1 AND o.conname = $2 OR $2 = '' AND c.relkind = 'p'"
		"  AND (o.conrelid IN (TABLE altered) OR o.confrelid IN (TABLE altered)))",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(caller);
		Key *key = palloc0_object(Key);

		key->table = DatumGetObjectId(rp_column(i, 1));
		rp_column_name(i, 2, key->name);
		(void) rp_name_pin(DatumGetObjectId(rp_column(i, 5)));
		key->command = psprintf("ALTER TABLE %s ADD CONSTRAINT %s %s", rp_pinned_name(key->table),
								quote_identifier(key->name),
								TextDatumGetCString(
									DirectFunctionCall1(pg_get_constraintdef, rp_column(i, 3))));
		key->comment = SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 4);
		keys = lappend(keys, key);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	foreach(cell, keys)
		rp_relaxed_table_alter(((Key *) lfirst(cell))->table,
							   psprintf("DROP CONSTRAINT %s",
										quote_identifier(((Key *) lfirst(cell))->name)),
							   InvalidOid);
	return keys;
}

/*
 * Set a foreign key again, as the owner of the table. The server does not check it. It is marked
 * as before; or with `enforces`, as enforced and NOT VALID.
 */
static void
key_set(const Key *key, bool enforces)
{
	PlannedStmt *planned = makeNode(PlannedStmt);
	AlterTableStmt *statement = castNode(AlterTableStmt, rp_command_parse(key->command)->stmt);
	Constraint *added = castNode(Constraint, linitial_node(AlterTableCmd, statement->cmds)->def);
	RpOwner before;

	added->skip_validation = true;
	if (enforces)
	{
		rp_constraint_enforce(added);
		added->initially_valid = false;
	}
	planned->commandType = CMD_UTILITY;
	planned->canSetTag = true;
	planned->utilityStmt = (Node *) statement;
	rp_owner_begin_statement(rp_table_owner(key->table), &before);
	ProcessUtility(planned, key->command, false, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver,
				   NULL);
	rp_owner_end(&before);
	CommandCounterIncrement();
	if (key->comment != NULL)
		CreateComments(get_relation_constraint_oid(key->table, key->name, false),
					   ConstraintRelationId, 0, key->comment);
}

/* Enforce a constraint as NOT VALID. A foreign key needs triggers, so it is added again. */
static void
constraint_enforce(Oid table, const char *name)
{
	const FormData_pg_constraint *named = rp_constraint_find(table, name);
	ListCell *cell;

	if (named == NULL || rp_constraint_is_enforced(named))
		return;
	if (named->contype == CONSTRAINT_FOREIGN)
	{
		foreach(cell, keys_drop(table, name))
			key_set(lfirst(cell), true);
		rp_relaxed_add(table, name, "");
		return;
	}
	foreach(cell, named->connoinherit ? list_make1_oid(table)
									  : find_all_inheritors(table, AccessExclusiveLock, NULL))
	{
		const FormData_pg_constraint *check = rp_constraint_find(lfirst_oid(cell), name);

		if (check == NULL || rp_constraint_is_enforced(check))
			continue;
		rp_not_valid_set(check);
		rp_relaxed_add(check->conrelid, name, "");
	}
}

/* Return ADD CONSTRAINT ... CHECK (column IS NOT NULL) NOT VALID. */
static AlterTableCmd *
stand_in_add(const AlterTableStmt *statement, const char *column_name)
{
	Constraint *constraint = makeNode(Constraint);
	A_Const *null = makeNode(A_Const);
	ColumnRef *column = makeNode(ColumnRef);

	column->fields = list_make1(makeString(pstrdup(column_name)));
	column->location = -1;
	null->isnull = true;
	null->location = -1;
	constraint->contype = CONSTR_CHECK;
	rp_constraint_enforce(constraint);
	constraint->conname = not_null_name(statement->relation->relname, column_name);
	/* IS NOT NULL would also refuse a composite value that has a NULL inside */
	constraint->raw_expr =
		(Node *) makeSimpleA_Expr(AEXPR_DISTINCT, "=", (Node *) column, (Node *) null, -1);
	constraint->skip_validation = true;
	constraint->location = -1;
	return part_make(AT_AddConstraint, NULL, constraint);
}

void
rp_relax_note(const RpTouched *touched, const List *keys)
{
	ListCell *cell;

	foreach(cell, keys)
	{
		const Key *key = lfirst(cell);

		if (key->command != NULL)
			key_set(key, false);
		else
			constraint_enforce(key->table, key->name);
	}
	foreach(cell, touched->objects)
	{
		const ObjectAddress *object = lfirst(cell);
		HeapTuple tuple;

		if (object->classId != ConstraintRelationId)
			continue;
		tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(object->objectId));
		if (HeapTupleIsValid(tuple))
		{
			Form_pg_constraint constraint = (Form_pg_constraint) GETSTRUCT(tuple);
			char *name = pstrdup(NameStr(constraint->conname));
			Oid relation = constraint->conrelid;
			bool relaxed = !constraint->convalidated && rp_constraint_is_enforced(constraint) &&
						   OidIsValid(relation);

			ReleaseSysCache(tuple);
			if (relaxed)
				rp_relaxed_add(relation, name, column_of(relation, name));
		}
	}
}

/* Return the column whose NOT NULL the constraint stands for, or "". */
static const char *
column_of(Oid relation, const char *constraint)
{
	Relation rel = table_open(relation, AccessShareLock);
	const char *column = "";

	for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
	{
		char *name = NameStr(TupleDescAttr(RelationGetDescr(rel), a)->attname);

		if (strcmp(constraint, not_null_name(RelationGetRelationName(rel), name)) == 0)
			column = pstrdup(name);
	}
	table_close(rel, NoLock);
	return column;
}

/* Return whether a column is NOT NULL in a table and in all its descendants. */
static bool
is_not_null_below(Oid table, const char *column)
{
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(column)};

	return rp_catalog_execute(ALTERED " SELECT FROM pg_attribute WHERE attrelid IN (TABLE altered)"
									  " AND attname = $2 HAVING bool_and(attnotnull)",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Return the first parent of a table in which a column is NOT NULL, or InvalidOid. */
static Oid
not_null_parent(Oid table, const char *column)
{
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(column)};
	Oid parent = InvalidOid;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT inhparent FROM pg_inherits JOIN pg_attribute ON attrelid = inhparent"
					   " WHERE inhrelid = $1 AND attname = $2 AND attnotnull ORDER BY inhseqno",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		parent = DatumGetObjectId(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return parent;
}

/* Return the topmost table whose NOT NULL must give way to a row of this one. */
static Oid
not_null_source(Oid table, const char *column, const RpSlotVersion *version, const P2pVector *deps)
{
	Oid parent;

	while (
		OidIsValid(parent = not_null_parent(table, column)) && is_not_null_below(parent, column) &&
		(get_rel_relispartition(table) || rp_translate_may_be_null(parent, column, version, deps)))
		table = parent;
	return table;
}

/* Replace NOT NULL of a Column by its stand-in. */
static void
not_null_relax(void *arg)
{
	const Column *column = arg;
	char *constraint = not_null_name(get_rel_name(column->table), column->name);

	rp_relaxed_table_alter(
		column->table,
		psprintf("ALTER %1$s DROP NOT NULL,"
				 " ADD CONSTRAINT %2$s CHECK (%1$s IS DISTINCT FROM NULL) NOT VALID",
				 quote_identifier(column->name), quote_identifier(constraint)),
		InvalidOid);
	rp_relaxed_add(column->table, constraint, column->name);
}

/* Replace NOT NULL by its stand-in, if a row had not seen it. Return whether that was done. */
static bool
stand_in_substitute(Oid relation, const char *name, const RpSlotVersion *version,
					const P2pVector *deps)
{
	Oid top;

	if (!rp_translate_may_be_null(relation, name, version, deps) ||
		!is_not_null_below(relation, name))
		return false;
	top = not_null_source(relation, name, version, deps);
	/* a sibling can have another owner, or a key on the column */
	if (top == relation || !rp_attempt_catch_lasting(not_null_relax, &(Column) {top, name}))
		not_null_relax(&(Column) {relation, name});
	return true;
}

/*
 * Remove the chosen replica identities that use a column, in a table and its descendants. A node
 * that had the NULL first has not accepted them (schema/send/key_index.c).
 */
static void
chosen_keys_remove(Oid table, const char *column)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(table), rp_arg_name(column)};
	RpCatalog catalog;
	List *tables;
	ListCell *cell;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run(ALTERED " DELETE FROM replp2p.chosen_keys USING pg_index"
							   " JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey)"
							   " WHERE indrelid = relation AND indrelid IN (TABLE altered)"
							   " AND indisreplident AND attname = $2 RETURNING indrelid",
					   SPI_OK_DELETE_RETURNING, args, lengthof(args)),
		caller);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
		rp_relaxed_table_alter(lfirst_oid(cell), "REPLICA IDENTITY DEFAULT", InvalidOid);
}

/* Make NOT NULL constraints NOT VALID, if a row had not seen them. Return whether that was done. */
static bool
not_null_invalidate(Oid relation, const char *column, const RpSlotVersion *version,
					const P2pVector *deps)
{
	List *tables = rp_not_null_tables(relation, column);
	bool is_late = false;
	ListCell *cell;

	foreach(cell, tables)
		is_late |= rp_translate_may_be_null(lfirst_oid(cell), column, version, deps);
	foreach(cell, is_late ? tables : NIL)
	{
		Oid table = lfirst_oid(cell);
		const FormData_pg_constraint *constraint;

		rp_relaxed_table_lock(table);
		chosen_keys_remove(table, column);
		constraint = rp_not_null_constraint(table, column);
		if (constraint == NULL || rp_not_null_is_required(table, column))
			ereport(ERROR, errcode(ERRCODE_NOT_NULL_VIOLATION),
					errmsg("cannot relax the not-null constraint of column \"%s\"", column));
		rp_not_valid_set(constraint);
		rp_relaxed_add(table, NameStr(constraint->conname), "");
	}
	return is_late;
}

bool
rp_relax_for_row(Oid relation, AttrNumber column, const RpSlotVersion *version,
				 const P2pVector *deps)
{
	MemoryContext caller = CurrentMemoryContext;
	volatile bool relaxed = false;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	PG_TRY();
	{
		const char *name;

		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		if (ConditionalLockRelationOid(relation, AccessExclusiveLock) &&
			(name = get_attname(relation, column, true)) != NULL)
			relaxed = RP_NOT_NULL_IS_CONSTRAINT
						  ? not_null_invalidate(relation, name, version, deps)
						  : stand_in_substitute(relation, name, version, deps);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		/* the column belongs to a key, for example: the row's own error tells more */
		relaxed = false;
		MemoryContextSwitchTo(caller);
		FlushErrorState();
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	return relaxed;
}
