/*
 * revert_conflict.c
 *	  SQL function revert_conflict(): write the loser of a conflict again.
 *
 * The function runs an ordinary statement on the table, as its caller. So privileges, row security,
 * triggers and constraints apply, and the write is replicated like any other. But if the caller has
 * the rights of the table's owner, for example as a superuser, it runs as that owner, because
 * triggers and types of the table run the owner's code (rights/owner.h).
 *
 *	  a row lost	UPDATE the row with its key, or INSERT it if there is none
 *	  a delete lost	DELETE the row with its key
 *
 * The conflict history keeps an exact image of the row, by column names (rows/row_image.h), so the
 * table may have changed since the conflict:
 *
 *	  - A column that no longer exists is left out, with a notice.
 *	  - A new column keeps its value in an update, and gets its default in an insert.
 *	  - A generated column is computed.
 *	  - An identity column that is GENERATED ALWAYS keeps its value in an update, and gets the
 *		value from the image in an insert.
 *	  - A row whose table was dropped before it arrived goes to the table that has that name now.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_attribute.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "conflict/history_table.h"
#include "executor/spi.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/typcache.h"

#include "conflict/history.h"
#include "membership/setup.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/owner.h"
#include "rows/key_scan.h"
#include "rows/packed_rows.h"
#include "rows/row_image.h"
#include "sql/writer.h"
#include "support/pinned_settings.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"
#include "tables/tables.h"
#include "values/datum_parse.h"

PG_FUNCTION_INFO_V1(rp_revert_conflict);

/* The loser, as read from the conflict history. */
typedef struct Loser
{
	int64 id;
	Oid relation;
	bool is_delete;
	int nkeys; /* 0 = the table has no key */
	char **key_names;
	char **key_values;
	int ncolumns; /* of the row that lost; 0 for a delete */
	char **names;
	char **values; /* NULL = SQL NULL */
} Loser;

/* A column to write. Its value is the parameter of the same number. */
typedef struct Target
{
	Form_pg_attribute att;
	bool is_key;
	char *name; /* quoted */
} Target;

/* The table, and the columns and parameters of the statement. */
typedef struct Write
{
	Relation rel;
	char *table;      /* quoted and qualified */
	const char *only; /* "ONLY ", or "" for a partitioned table */
	int n;
	Target *targets;
	Oid *types;
	Datum *values;
	char *nulls;
} Write;

static void conflict_visible_required(int64 id);
static bool is_unsent_counter(int64 id);
static void loser_read(int64 id, Loser *loser);
static void images_read(Loser *loser, Datum row, bool no_row, Datum key, bool no_key);
static Relation table_required(const Loser *loser);
static void write_prepare(Write *write, const Loser *loser);
static bool target_add(Write *write, const char *name, const char *value, bool is_key);
static bool is_among(const char *name, char **names, int n);
static uint64 write_run(const Write *write, const char *sql, int expected);
static void put_where_key(StringInfo sql, const Write *write);
static void row_delete(const Write *write);
static bool row_is_there(const Write *write);
static bool row_update(const Write *write);
static void row_insert(const Write *write);

/* SQL: revert_conflict(id bigint). */
Datum
rp_revert_conflict(PG_FUNCTION_ARGS)
{
	Loser loser = {0};
	Write write = {0};
	RpOwner before = {false};

	rp_arg_required(fcinfo, 0, "id");
	rp_writable_required("replp2p.revert_conflict()");
	loser.id = PG_GETARG_INT64(0);
	conflict_visible_required(loser.id);
	loser_read(loser.id, &loser);
	write.rel = table_required(&loser);
	rp_writer_become(write.rel, &before);
	write_prepare(&write, &loser);

	SPI_connect();
	if (loser.is_delete)
		row_delete(&write);
	else if (loser.nkeys == 0 || !row_is_there(&write))
		row_insert(&write);
	else if (is_unsent_counter(loser.id))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot write a row with a counter again that a join has replaced"),
				errdetail("That would undo what other nodes have added since."),
				errhint("Add the missing amount with UPDATE."));
	else if (!row_update(&write))
		ereport(NOTICE, errmsg("the row already exists, and has no other column to write"));
	SPI_finish();
	rp_owner_end(&before);
	table_close(write.rel, NoLock);
	PG_RETURN_VOID();
}

/* ERROR unless the caller can see this conflict in the view replp2p.conflicts. */
static void
conflict_visible_required(int64 id)
{
	Oid type = INT8OID;
	Datum value = Int64GetDatum(id);
	RpArg arg = rp_arg_int8(id);
	Oid table =
		atooid(rp_catalog_text("SELECT coalesce(max(c.oid), 0)::text FROM replp2p.conflict_history"
							   " JOIN pg_class c ON c.oid = relation WHERE id = $1",
							   &arg, 1));

	/* the view cannot use an index */
	if (OidIsValid(table) && rp_table_is_readable(table) &&
		has_privs_of_role(GetUserId(), rp_table_owner(table)))
		return;
	SPI_connect();
	if (SPI_execute_with_args(
			"SELECT FROM replp2p.conflicts c WHERE c.id OPERATOR(pg_catalog.=) $1", 1, &type,
			&value, NULL, true, 1) != SPI_OK_SELECT)
		elog(ERROR, "could not look for the conflict");
	if (SPI_processed == 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("there is no conflict " INT64_FORMAT " that you can see", id),
				errhint(
					"See replp2p.conflicts on this node. It shows the conflicts of a table to its "
					"owner, and to readers to whom a superuser has granted the view."));
	SPI_finish();
}

static bool
is_unsent_counter(int64 id)
{
	RpArg arg = rp_arg_int8(id);

	return rp_catalog_execute(
			   "SELECT FROM replp2p.conflict_history JOIN replp2p.tables USING (relation),"
			   " jsonb_each_text(merges) m"
			   " WHERE id = $1 AND conflict_type = 'replaced' AND m.value = 'counter'",
			   SPI_OK_SELECT, &arg, 1) > 0;
}

/* Return the exact image of a packed row, or 0. */
static Datum
exact_unpack(Datum packed, RpPackedRow which)
{
	int level = rp_settings_pin_level();
	RpRowImage image = {0};
	int n;
	const RpImageColumn *columns = rp_rows_unpack(DatumGetByteaPP(packed), which, &n);

	if (columns != NULL)
		rp_image_make(columns, n, &image);
	AtEOXact_GUC(true, level);
	return image.exact;
}

/* Read the loser, with the rights of the bootstrap superuser. Allocates in CurrentMemoryContext. */
static void
loser_read(int64 id, Loser *loser)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_int8(id)};
	MemoryContext memory = CurrentMemoryContext;
	Datum found[6];
	bool isnull[6];

	rp_catalog_open(&catalog);
	if (rp_catalog_run(
			psprintf("SELECT CASE conflict_type WHEN '" RP_TABLE_DROPPED_TYPE "'"
					 " THEN coalesce(to_regclass(message)::oid, 0) ELSE relation END,"
					 " loser, CASE loser WHEN 'l' THEN local_side ELSE remote_side END,"
					 " CASE loser WHEN 'l' THEN local_image ELSE remote_image END, key_image, %s"
					 " FROM replp2p.conflict_history WHERE id = $1",
					 rp_history_packs_rows() ? "packed_rows" : "NULL"),
			SPI_OK_SELECT, args, lengthof(args)) == 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("conflict " INT64_FORMAT " has been removed from the history", id),
				errhint("See replp2p.conflict_history_days and replp2p.conflict_history_rows."));
	for (int i = 0; i < lengthof(found); i++)
		found[i] = SPI_getbinval(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, i + 1, &isnull[i]);
	if (isnull[1])
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("conflict " INT64_FORMAT " has no loser", id),
				errdetail("The current row was made from both changes."),
				errhint("Change the row with an ordinary statement. replp2p.conflicts shows "
						"both versions."));
	loser->relation = DatumGetObjectId(found[0]);
	loser->is_delete = !isnull[2] && DatumGetChar(found[2]) == 'd';
	MemoryContextSwitchTo(memory);
	if (!isnull[5])
	{
		RpPackedRow lost = DatumGetChar(found[1]) == 'l' ? RP_PACKED_LOCAL : RP_PACKED_REMOTE;

		isnull[3] = (found[3] = exact_unpack(found[5], lost)) == (Datum) 0;
		isnull[4] = (found[4] = exact_unpack(found[5], RP_PACKED_KEY)) == (Datum) 0;
	}
	images_read(loser, found[3], isnull[3], found[4], isnull[4]);
	rp_catalog_close(&catalog);
}

/* Read the images of the key and, unless a delete lost, of the row. ERROR if there is no image. */
static void
images_read(Loser *loser, Datum row, bool no_row, Datum key, bool no_key)
{
	if (!no_key)
		loser->nkeys = rp_image_read(key, &loser->key_names, &loser->key_values);
	if (!no_row && !loser->is_delete)
		loser->ncolumns = rp_image_read(row, &loser->names, &loser->values);
	if (loser->is_delete ? no_key : no_row)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the history does not contain the losing row of conflict " INT64_FORMAT,
					   loser->id),
				errdetail("The history keeps no row with an invalid value, and in general none "
						  "that is larger than %zu MB.",
						  RP_MAX_IMAGE_BYTES >> 20),
				errhint("Change the row with an ordinary statement."));
}

/* Open the table; ERROR if it no longer exists, or is not a user's. */
static Relation
table_required(const Loser *loser)
{
	Relation rel =
		OidIsValid(loser->relation) ? try_table_open(loser->relation, AccessShareLock) : NULL;
	const char *why;

	if (rel == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("the table of conflict " INT64_FORMAT " does not exist", loser->id),
				errdetail("It was dropped, or has never existed on this node."),
				errhint("Find the row in replp2p.conflicts, and insert it where it belongs now."));
	why = rp_system_relation_reason(loser->relation, rel->rd_rel);
	if (why != NULL)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot write to table \"%s\"", RelationGetRelationName(rel)),
				errdetail_internal("%s", why),
				errhint("The node that sent this change may be hostile."));
	return rel;
}

/*
 * Match the image with the present columns of the table, and convert its texts to values. The
 * settings that affect this are the same as when the texts were written.
 *
 * The key's values come from the row, if a row lost. They can differ from the key of the conflict
 * when two rows with different keys clashed in a unique value.
 */
static void
write_prepare(Write *write, const Loser *loser)
{
	static const char *const settings[][2] = {{"DateStyle", "ISO"},
											  {"IntervalStyle", "postgres"},
											  {"lc_monetary", "C"},
											  {"xmloption", "content"},
											  {"array_nulls", "on"}};
	int level = NewGUCNestLevel();
	int max = loser->is_delete ? loser->nkeys : loser->ncolumns;
	int nkeys = 0;

	for (size_t i = 0; i < lengthof(settings); i++)
		(void) set_config_option(settings[i][0], settings[i][1], PGC_USERSET, PGC_S_SESSION,
								 GUC_ACTION_SAVE, true, 0, false);
	write->table = rp_pinned_name(RelationGetRelid(write->rel));
	write->only = write->rel->rd_rel->relkind == RELKIND_RELATION ? "ONLY " : "";
	write->targets = palloc0_array(Target, Max(max, 1));
	write->types = palloc0_array(Oid, Max(max, 1));
	write->values = palloc0_array(Datum, Max(max, 1));
	write->nulls = palloc0_array(char, Max(max, 1));
	for (int i = 0; i < max; i++)
	{
		const char *name = loser->is_delete ? loser->key_names[i] : loser->names[i];
		const char *value = loser->is_delete ? loser->key_values[i] : loser->values[i];
		bool is_key = is_among(name, loser->key_names, loser->nkeys);

		if (target_add(write, name, value, is_key))
			nkeys += is_key;
		else if (!is_key)
			ereport(NOTICE, errmsg("skipping column \"%s\": table %s no longer has this column, or "
								   "generates it",
								   name, write->table));
	}
	if (nkeys < loser->nkeys)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
				errmsg("table %s has lost a key column since conflict " INT64_FORMAT, write->table,
					   loser->id),
				errhint("Find the row in replp2p.conflicts, and write it with an ordinary "
						"statement."));
	AtEOXact_GUC(false, level);
}

/* Is a name in an array of names? */
static bool
is_among(const char *name, char **names, int n)
{
	for (int i = 0; i < n; i++)
	{
		if (strcmp(name, names[i]) == 0)
			return true;
	}
	return false;
}

/* Add a column and its value. Returns false if the table has no such column, or computes it. */
static bool
target_add(Write *write, const char *name, const char *value, bool is_key)
{
	TupleDesc desc = RelationGetDescr(write->rel);
	AttrNumber attno = get_attnum(RelationGetRelid(write->rel), name);
	Form_pg_attribute att;
	Oid input;
	Oid param;

	if (attno <= 0)
		return false;
	/* a copy, because the condition of a domain can alter the table */
	att = memcpy(palloc0(sizeof(*att)), TupleDescAttr(desc, attno - 1), ATTRIBUTE_FIXED_PART_SIZE);
	if (att->attgenerated)
		return false;
	getTypeInputInfo(att->atttypid, &input, &param);
	write->targets[write->n] = (Target) {att, is_key, pstrdup(quote_identifier(name))};
	write->types[write->n] = att->atttypid;
	write->nulls[write->n] = value == NULL ? 'n' : ' ';
	write->values[write->n] =
		OidInputFunctionCall(input, unconstify(char *, value), param, att->atttypmod);
	/* a key that the type modifier has rounded would find another row */
	if (is_key && value != NULL)
		write->values[write->n] = rp_datum_parse(att->atttypid, unconstify(char *, value));
	write->n++;
	return true;
}

/* Run a statement as the caller, with all values as parameters. Returns the number of its rows. */
static uint64
write_run(const Write *write, const char *sql, int expected)
{
	int rc =
		SPI_execute_with_args(sql, write->n, write->types, write->values, write->nulls, false, 0);

	if (rc == SPI_OK_REWRITTEN)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a rule on table %s replaces the write", write->table),
				errhint("Disable the rule for this call, or write the row with a statement of "
						"your own."));
	if (rc != expected)
		elog(ERROR, "unexpected result %s of \"%s\"", SPI_result_code_string(rc), sql);
	return SPI_processed;
}

/*
 * Return the operator by which the table's key compares a column, and set *collation. The default
 * operator of the type can regard two keys as equal.
 */
static Oid
key_equality(const Write *write, const Target *target, Oid *collation)
{
	Oid key = rp_relation_key_index(write->rel);
	Relation index = OidIsValid(key) ? index_open(key, AccessShareLock) : NULL;
	Oid equal = lookup_type_cache(target->att->atttypid, TYPECACHE_EQ_OPR)->eq_opr;

	*collation = InvalidOid;
	if (index == NULL)
		return equal;
	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
	{
		if (index->rd_rel->relam != BTREE_AM_OID ||
			index->rd_index->indkey.values[k] != target->att->attnum)
			continue;
		equal = rp_index_equality(index, k);
		if (index->rd_indcollation[k] != target->att->attcollation)
			*collation = index->rd_indcollation[k];
	}
	index_close(index, AccessShareLock);
	return equal;
}

/* Append the WHERE clause that finds the row by its key. */
static void
put_where_key(StringInfo sql, const Write *write)
{
	const char *word = " WHERE ";

	for (int i = 0; i < write->n; i++)
	{
		const Target *target = &write->targets[i];
		Oid type = target->att->atttypid;
		Oid collation;
		Oid equal;

		if (!target->is_key)
			continue;
		equal = key_equality(write, target, &collation);
		if (!OidIsValid(equal))
			ereport(ERROR, errcode(ERRCODE_UNDEFINED_FUNCTION),
					errmsg("type %s of key column %s has no equality operator",
						   format_type_be(type), target->name),
					errhint("Change the row with an ordinary statement."));
		appendStringInfoString(sql, word);
		generate_operator_clause(sql, target->name, type, equal, psprintf("$%d", i + 1), type);
		if (OidIsValid(collation))
			appendStringInfo(sql, " COLLATE %s", generate_collation_name(collation));
		word = " AND ";
	}
}

/* Delete the row with the loser's key, if there is one. */
static void
row_delete(const Write *write)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "DELETE FROM %s%s", write->only, write->table);
	put_where_key(&sql, write);
	if (write_run(write, sql.data, SPI_OK_DELETE) == 0)
		ereport(NOTICE,
				errmsg("table %s has no row with this key: nothing to delete", write->table));
}

/* Is there a row with the loser's key that the caller can see? */
static bool
row_is_there(const Write *write)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql, "SELECT FROM %s%s", write->only, write->table);
	put_where_key(&sql, write);
	return write_run(write, sql.data, SPI_OK_SELECT) > 0;
}

/* Overwrite the row with the loser's key. Returns false if there is no column to set. */
static bool
row_update(const Write *write)
{
	StringInfoData sql;
	const char *word = " SET ";

	initStringInfo(&sql);
	appendStringInfo(&sql, "UPDATE %s%s", write->only, write->table);
	for (int i = 0; i < write->n; i++)
	{
		const Target *target = &write->targets[i];

		if (target->is_key || target->att->attidentity == ATTRIBUTE_IDENTITY_ALWAYS)
			continue;
		appendStringInfo(&sql, "%s%s = $%d", word, target->name, i + 1);
		word = ", ";
	}
	if (strcmp(word, " SET ") == 0)
		return false;
	put_where_key(&sql, write);
	if (write_run(write, sql.data, SPI_OK_UPDATE) == 0)
		ereport(ERROR, errcode(ERRCODE_NO_DATA_FOUND),
				errmsg("could not update the row with this key in table %s", write->table),
				errdetail("It was deleted in the meantime, or a policy or trigger prevented "
						  "the update."),
				errhint("Try again. If it fails again, check the policies and triggers of the "
						"table."));
	return true;
}

/* Insert the row. Identity columns get the values that they had. */
static void
row_insert(const Write *write)
{
	StringInfoData sql;
	StringInfoData values;

	initStringInfo(&sql);
	initStringInfo(&values);
	appendStringInfo(&sql, "INSERT INTO %s", write->table);
	for (int i = 0; i < write->n; i++)
	{
		appendStringInfo(&sql, "%s%s", i == 0 ? " (" : ", ", write->targets[i].name);
		appendStringInfo(&values, "%s$%d", i == 0 ? "" : ", ", i + 1);
	}
	if (write->n == 0)
		appendStringInfoString(&sql, " DEFAULT VALUES");
	else
		appendStringInfo(&sql, ") OVERRIDING SYSTEM VALUE VALUES (%s)", values.data);
	(void) write_run(write, sql.data, SPI_OK_INSERT);
}
