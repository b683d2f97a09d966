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
 *	  SET NOT NULL			 On both nodes it becomes CHECK (column IS NOT NULL) NOT VALID. The
 *							 server relies on a NOT NULL column having no NULL, so none is ever
 *							 stored in one. The same holds for a new column without a default.
 *
 * A CHECK is also added NOT VALID if it reads a table of which this node has no replica.
 * CHECK and NOT NULL are also relaxed if displaced rows may violate them (unseen_rows.c).
 *
 * New rows are checked in any case. Once no older row can arrive, each node tries to validate the
 * constraint, and to set NOT NULL again. That succeeds when somebody has corrected the rows.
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
#include "pgstat.h"
#include "storage/lmgr.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/old_blockers.h"
#include "query/pinned_name.h"
#include "query/sql_command.h"
#include "rights/owner.h"
#include "schema/command.h"
#include "schema/late_rows/proofs.h"
#include "schema/late_rows/relax.h"
#include "schema/late_rows/translate.h"
#include "server/compat_statements.h"
#include "support/attempt.h"
#include "support/monotonic.h"

#define UPKEEP_INTERVAL_US ((int64) 10000000)
#define LOCK_TIMEOUT "1s"

/* A foreign key that is dropped while a command runs. */
typedef struct Key
{
	Oid table;
	char name[NAMEDATALEN];
	char *command; /* that sets it again */
	char *comment; /* or NULL */
} Key;

typedef struct Column
{
	Oid table;
	const char *name;
} Column;

static bool any = true; /* a constraint may be relaxed; true until the table was read */

static AlterTableCmd *not_null_replace(const AlterTableStmt *statement, const char *column_name);
static void stand_ins_drop(const AlterTableStmt *statement, Oid table);
static void constraints_relax(Oid table);
static List *keys_drop(Oid table);
static void key_set(const Key *key);
static const char *column_of(Oid relation, const char *constraint);
static void note(Oid relation, const char *constraint, const char *column);
static void alter(Oid relation, const char *change, Oid referenced);
static void restore(Oid relation, const char *constraint, const char *column);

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

/* Relax the constraints of a new column. Return whether it has lost NOT NULL. */
static bool
column_relax(ColumnDef *column, Oid table)
{
	int n = list_length(column->constraints);
	ListCell *cell;

	foreach(cell, column->constraints)
	{
		validation_skip(lfirst(cell), table);
		if (lfirst_node(Constraint, cell)->contype == CONSTR_NOTNULL && !column_is_filled(column))
			column->constraints = foreach_delete_current(column->constraints, cell);
	}
	return list_length(column->constraints) < n;
}

List *
rp_relax_command(AlterTableStmt *statement, Oid table)
{
	List *keys = NIL;
	ListCell *cell;

	stand_ins_drop(statement, table);
	foreach(cell, statement->cmds)
	{
		AlterTableCmd *part = lfirst(cell);
		Constraint *constraint = (Constraint *) part->def;

		if (part->subtype == AT_SetNotNull)
			lfirst(cell) = not_null_replace(statement, part->name);
		else if (part->subtype == AT_AddConstraint && constraint->contype == CONSTR_NOTNULL)
			lfirst(cell) = not_null_replace(statement, strVal(linitial(constraint->keys)));
		else if (part->subtype == AT_AddConstraint)
			validation_skip(constraint, table);
		else if (part->subtype == AT_AddColumn)
		{
			ColumnDef *column = castNode(ColumnDef, part->def);
			bool exists =
				part->missing_ok && get_attnum(table, column->colname) != InvalidAttrNumber;

			if (!exists && column_relax(column, table))
				statement->cmds =
					lappend(statement->cmds, not_null_replace(statement, column->colname));
		}
		else if (part->subtype == AT_AlterColumnType)
		{
			constraints_relax(table);
			keys = list_concat(keys, keys_drop(table));
		}
		else if (part->subtype == AT_ValidateConstraint)
		{
			note(table, part->name, column_of(table, part->name));
			statement->cmds = foreach_delete_current(statement->cmds, cell);
		}
	}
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
		note(relation, NameStr(*DatumGetName(rp_column(i, 2))), "");
	}
	rp_catalog_close(&catalog);
	CommandCounterIncrement();
}

/* Drop the foreign keys between this table and partitioned ones. Return them: Key *. */
static List *
keys_drop(Oid table)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(table)};
	List *keys = NIL;
	ListCell *cell;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		ALTERED
		" SELECT o.conrelid, o.conname, o.oid, obj_description(o.oid, 'pg_constraint'), o.confrelid"
		" FROM pg_constraint o JOIN pg_class c ON c.oid = o.conrelid"
		" WHERE o.contype = 'f' AND o.conparentid = 0 AND c.relkind = 'p'"
		" AND (o.conrelid IN (TABLE altered) OR o.confrelid IN (TABLE altered))",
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
		alter(((Key *) lfirst(cell))->table,
			  psprintf("DROP CONSTRAINT %s", quote_identifier(((Key *) lfirst(cell))->name)),
			  InvalidOid);
	return keys;
}

/*
 * Set a foreign key again, as the owner of the table. It is marked as valid, and the server does
 * not check it.
 */
static void
key_set(const Key *key)
{
	PlannedStmt *planned = makeNode(PlannedStmt);
	AlterTableStmt *statement = castNode(AlterTableStmt, rp_command_parse(key->command)->stmt);
	RpOwner before;

	castNode(Constraint, linitial_node(AlterTableCmd, statement->cmds)->def)->skip_validation =
		true;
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

/* Return ADD CONSTRAINT ... CHECK (column IS NOT NULL) NOT VALID. */
static AlterTableCmd *
not_null_replace(const AlterTableStmt *statement, const char *column_name)
{
	AlterTableCmd *check = makeNode(AlterTableCmd);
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
	check->subtype = AT_AddConstraint;
	check->def = (Node *) constraint;
	check->behavior = DROP_RESTRICT;
	return check;
}

void
rp_relax_note(const RpTouched *touched, const List *keys)
{
	ListCell *cell;

	foreach(cell, keys)
		key_set(lfirst(cell));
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
			bool relaxed = !constraint->convalidated && OidIsValid(relation);

			ReleaseSysCache(tuple);
			if (relaxed)
				note(relation, name, column_of(relation, name));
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

/* Remember a constraint that is to be validated. */
static void
note(Oid relation, const char *constraint, const char *column)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_name(constraint), rp_arg_name(column)};

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.relaxed_constraints (relation, constraint_name, column_name)"
		" VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
		SPI_OK_INSERT, args, lengthof(args));
	any = true;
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

	alter(column->table,
		  psprintf("ALTER %1$s DROP NOT NULL,"
				   " ADD CONSTRAINT %2$s CHECK (%1$s IS DISTINCT FROM NULL) NOT VALID",
				   quote_identifier(column->name), quote_identifier(constraint)),
		  InvalidOid);
	note(column->table, constraint, column->name);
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
			(name = get_attname(relation, column, true)) != NULL &&
			rp_translate_may_be_null(relation, name, version, deps) &&
			is_not_null_below(relation, name))
		{
			Oid top = not_null_source(relation, name, version, deps);

			/* a sibling can have another owner, or a key on the column */
			if (top == relation || !rp_attempt_catch_lasting(not_null_relax, &(Column) {top, name}))
				not_null_relax(&(Column) {relation, name});
			relaxed = true;
		}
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

void
rp_relax_upkeep(bool older_rows_may_arrive)
{
	static int64 next_us = 0;
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	Oid *relations;
	char **names;
	uint64 n;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	if (!any || older_rows_may_arrive || rp_monotonic_us() < next_us)
		return;
	next_us = rp_monotonic_us() + UPKEEP_INTERVAL_US;
	StartTransactionCommand();
	rp_catalog_open(&catalog);
	/* the column may have another name by now, and a user can choose the name of a stand-in */
	n = rp_catalog_run(
		"SELECT relation::oid, constraint_name, CASE WHEN column_name <> ''"
		" AND starts_with(conbin, '{NULLTEST :arg {VAR') THEN coalesce(a.attname, '') ELSE '' END"
		" FROM replp2p.relaxed_constraints"
		" JOIN pg_catalog.pg_constraint c ON c.conrelid = relation AND c.conname = constraint_name"
		" LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = relation AND a.attnum = c.conkey[1]"
		" WHERE contype <> 'c' OR conrelid NOT IN ("
		"  WITH RECURSIVE above AS (SELECT relation::oid AS id FROM replp2p.displaced_rows"
		"  UNION SELECT inhparent FROM pg_inherits JOIN above ON inhrelid = id) TABLE above)",
		SPI_OK_SELECT, NULL, 0);
	relations = MemoryContextAlloc(caller, sizeof(Oid) * (n + 1));
	names = MemoryContextAlloc(caller, sizeof(char *) * 2 * (n + 1));
	for (uint64 i = 0; i < n; i++)
	{
		relations[i] = DatumGetObjectId(rp_column(i, 1));
		names[2 * i] = MemoryContextStrdup(caller, NameStr(*DatumGetName(rp_column(i, 2))));
		names[2 * i + 1] = MemoryContextStrdup(caller, NameStr(*DatumGetName(rp_column(i, 3))));
	}
	rp_catalog_close(&catalog);
	any = n > 0 || rp_catalog_has_row("displaced_rows");
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
		restore(relations[i], names[2 * i], names[2 * i + 1]);
}

/*
 * Run ALTER TABLE as the table's owner, since validating a constraint runs the owner's code. Gives
 * up soon if a client has locked the table. `referenced` is another table that the command reads,
 * or InvalidOid.
 */
static void
alter(Oid relation, const char *change, Oid referenced)
{
	char *table = rp_pinned_name(relation);
	Relation rel;
	RpOwner before;

	if (rp_old_blockers_remain(RP_TASK_CONSTRAINT, relation) ||
		!ConditionalLockRelationOid(relation, AccessExclusiveLock))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not lock table %s", table));
	rel = table_open(relation, NoLock);
	rp_owner_begin_statement(rel->rd_rel->relowner, &before);
	table_close(rel, NoLock);
	/* a foreign key also needs a lock on the other table */
	(void) set_config_option("lock_timeout", LOCK_TIMEOUT, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	PG_TRY();
	{
		rp_sql_command_run(psprintf("ALTER TABLE %s %s", table, change));
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(TopTransactionContext);
		(void) rp_old_blockers_note(RP_TASK_CONSTRAINT, relation, NULL);
		PG_RE_THROW();
	}
	PG_END_TRY();
	rp_owner_end(&before);
}

/* Return the table to which a foreign key refers, or InvalidOid for another constraint. */
static Oid
referenced_by(Oid relation, const char *constraint)
{
	return GetSysCacheOid1(CONSTROID, Anum_pg_constraint_confrelid,
						   ObjectIdGetDatum(
							   get_relation_constraint_oid(relation, constraint, false)));
}

static void
not_null_restore(Oid relation, const char *constraint, const char *column)
{
	CommandId before = GetCurrentCommandId(false);

	alter(relation,
		  psprintf("ALTER %s SET NOT NULL, DROP CONSTRAINT %s", quote_identifier(column),
				   quote_identifier(constraint)),
		  InvalidOid);
	rp_proofs_check_not_null(find_all_inheritors(relation, NoLock, NULL), before);
}

/*
 * Try to validate one constraint. Rows that violate it, or a lock of a client, leave it as it is.
 */
static void
restore(Oid relation, const char *constraint, const char *column)
{
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		RpArg args[] = {rp_arg_oid(relation), rp_arg_name(constraint)};

		SetCurrentStatementStartTimestamp();
		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		pgstat_report_activity(STATE_RUNNING, /* for health() */
							   psprintf("ALTER TABLE %s VALIDATE CONSTRAINT %s",
										get_rel_name(relation), quote_identifier(constraint)));
		alter(relation, psprintf("VALIDATE CONSTRAINT %s", quote_identifier(constraint)),
			  referenced_by(relation, constraint));
		if (column[0] != '\0')
			not_null_restore(relation, constraint, column);
		(void) rp_catalog_execute("DELETE FROM replp2p.relaxed_constraints"
								  " WHERE relation = $1 AND constraint_name = $2",
								  SPI_OK_DELETE, args, lengthof(args));
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		if (ProcDiePending)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		FlushErrorState();
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
	pgstat_report_activity(STATE_IDLE, "");
	MemoryContextSwitchTo(caller);
}
