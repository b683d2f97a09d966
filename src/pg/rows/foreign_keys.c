/*
 * foreign_keys.c
 *	  The foreign keys of a table, as the workers that write rows need them.
 *
 * The server checks a foreign key by triggers, which do not fire for apply. So apply checks it
 * itself (conflict/orphans.c). This file says which keys there are, whether they are enforced, and
 * how their values compare. All nodes must come to the same answer. So it depends only on the
 * schema, and on the exemptions that all nodes share (schema/exemptions.c).
 *
 * No code of an ordinary role runs here. Only a superuser can create the operator class that
 * provides the operators, and a key that needs the cast of a user is ignored.
 *
 * The results are cached until the server invalidates one of the tables that they came from.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "common/hashfn.h"
#include "parser/parse_coerce.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "rows/foreign_keys.h"
#include "rows/key_scan.h"
#include "server/callbacks.h"
#include "server/compat_constraints.h"
#include "support/hash_table.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/tables.h"

/* RpForeignKey.cycle */
enum
{
	CYCLE_UNKNOWN,
	CYCLE_NONE,
	CYCLE_FOUND
};

/* A table on which the cache depends. */
typedef struct TableEntry
{
	Oid relid;
	bool has_ends;
	List *ends;
} TableEntry;

typedef struct KeyEntry
{
	Oid oid;
	RpForeignKey *key;
} KeyEntry;

static struct
{
	MemoryContext memory;
	HTAB *tables;
	HTAB *keys;
	bool is_on;          /* the group enforces foreign keys */
	bool has_exemptions; /* but not all */
	bool is_stale;
	uint64 generation;
} cache = {.is_stale = true};

/* Relation cache callback. */
static void
relation_changed(Oid relid)
{
	/* an update of the extension can create the table of exemptions */
	if (cache.is_stale || (cache.is_on && OidIsValid(relid) &&
						   hash_search(cache.tables, &relid, HASH_FIND, NULL) == NULL))
		return;
	cache.is_stale = true;
	cache.generation++;
}

/* Let the cache depend on a table. */
static TableEntry *
table_enter(Oid relid)
{
	bool found;
	TableEntry *table = hash_search(cache.tables, &relid, HASH_ENTER, &found);

	if (!found)
		*table = (TableEntry) {relid};
	return table;
}

/* The SQL objects of release 0.2.0 lack the table. */
static void
exemptions_read(void)
{
	static RpStatement query = {"SELECT EXISTS (SELECT FROM replp2p.exemptions WHERE state = 'o'),"
								" EXISTS (SELECT FROM replp2p.exemptions WHERE state = 'x')",
								SPI_OK_SELECT};
	Oid table = table_enter(rp_catalog_table(RP_EXEMPTIONS))->relid;
	RpCatalog catalog;

	cache.is_on = cache.has_exemptions = false;
	if (!OidIsValid(table))
		return;
	rp_catalog_open(&catalog);
	(void) rp_statement_run(&query, NULL, 0);
	cache.is_on = DatumGetBool(rp_column(0, 1));
	cache.has_exemptions = DatumGetBool(rp_column(0, 2));
	rp_catalog_close(&catalog);
}

/* Begin a new cache if the present one is stale. Callers may use that until the commit. */
static void
cache_renew(void)
{
	if (!cache.is_stale)
		return;
	rp_relations_watch(relation_changed);
	if (cache.memory != NULL)
		MemoryContextSetParent(cache.memory, TopTransactionContext);
	cache.memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p foreign keys", ALLOCSET_DEFAULT_SIZES);
	cache.tables =
		rp_hash_make("replp2p key tables", cache.memory, 64, sizeof(Oid), sizeof(TableEntry));
	cache.keys =
		rp_hash_make("replp2p foreign keys", cache.memory, 64, sizeof(Oid), sizeof(KeyEntry));
	cache.is_stale = false;
	PG_TRY();
	{
		exemptions_read();
	}
	PG_CATCH();
	{
		cache.is_stale = true;
		PG_RE_THROW();
	}
	PG_END_TRY();
}

bool
rp_foreign_keys_are_on(void)
{
	cache_renew();
	return cache.is_on;
}

uint64
rp_foreign_keys_generation(void)
{
	return cache.generation;
}

/* Return a table and its partitions of all levels. Children by inheritance do not count. */
static List *
tree_of(Oid table)
{
	return get_rel_relkind(table) == RELKIND_PARTITIONED_TABLE
			   ? find_all_inheritors(table, NoLock, NULL)
			   : list_make1_oid(table);
}

/* Return whether the server's checks are off for a table, or it lacks the rows of other nodes. */
static bool
is_unchecked(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		const Trigger *trigger = &rel->trigdesc->triggers[i];

		if (RI_FKey_trigger_type(trigger->tgfoid) != RI_TRIGGER_NONE &&
			trigger->tgenabled != TRIGGER_FIRES_ON_ORIGIN &&
			trigger->tgenabled != TRIGGER_FIRES_ALWAYS)
			return true;
	}
	return rp_table_aside(RelationGetRelid(rel)) != RP_NOT_ASIDE;
}

/* Set the leaves of one side, and lower the enforcement of the key to what they allow. */
static void
leaves_find(RpForeignKey *key, RpSide side)
{
	const ListCell *cell;

	foreach(cell, tree_of(key->tables[side]))
	{
		Relation rel = RelationIdGetRelation(table_enter(lfirst_oid(cell))->relid);

		if (rel == NULL)
			continue;
		if (rel->rd_rel->relkind != RELKIND_PARTITIONED_TABLE)
		{
			key->leaves[side] = lappend_oid(key->leaves[side], lfirst_oid(cell));
			key->is_covered &= rp_table_is_replicated(lfirst_oid(cell));
			if (is_unchecked(rel))
				key->enforcement = RP_KEY_IGNORED;
			else if (bms_is_empty(rp_relation_key(rel)))
				key->enforcement = Min(key->enforcement, RP_KEY_REPORTED);
		}
		RelationClose(rel);
	}
}

/* Describe a column whose values an operator takes as `type`. False: that needs a user's cast. */
static bool
column_describe(RpKeyColumn *column, Oid table, AttrNumber attno, Oid type, Oid equal)
{
	Oid own = getBaseType(get_atttype(table, attno));
	Oid cast = InvalidOid;
	CoercionPathType path = COERCION_PATH_RELABELTYPE;

	namestrcpy(&column->name, get_attname(table, attno, false));
	column->type = get_typtype(type) == TYPTYPE_PSEUDO ? own : type;
	column->equal = equal;
	get_typlenbyval(column->type, &column->length, &column->is_by_value);
	fmgr_info(get_opcode(equal), &column->same);
	if (column->type != own)
		path = find_coercion_pathway(column->type, own, COERCION_IMPLICIT, &cast);
	if (path == COERCION_PATH_FUNC)
		fmgr_info(cast, &column->cast);
	return path == COERCION_PATH_RELABELTYPE ||
		   (path == COERCION_PATH_FUNC && cast < FirstNormalObjectId);
}

/* Describe the columns of both sides. Return false if a value cannot be compared. */
static bool
columns_describe(RpForeignKey *key, HeapTuple constraint, Bitmapset **referenced)
{
	AttrNumber attnos[RP_SIDES][INDEX_MAX_KEYS];
	Oid equal[RP_SIDES][INDEX_MAX_KEYS];
	Oid references[INDEX_MAX_KEYS];
	AttrNumber set[INDEX_MAX_KEYS];
	int nset;
	bool can_compare = true;

	DeconstructFkConstraintRow(constraint, &key->n, attnos[RP_CHILD], attnos[RP_PARENT], references,
							   equal[RP_PARENT], equal[RP_CHILD], &nset, set);
	key->columns[RP_PARENT] = palloc0_array(RpKeyColumn, key->n);
	key->columns[RP_CHILD] = palloc0_array(RpKeyColumn, key->n);
	key->references = palloc_array(FmgrInfo, key->n);
	key->collations = palloc_array(Oid, key->n);
	for (int i = 0; i < key->n; i++)
	{
		Oid types[RP_SIDES];
		RegProcedure hashes[RP_SIDES];
		bool has_hash;
		bool is_set = nset == 0;
		int32 typmod;

		get_atttypetypmodcoll(key->tables[RP_PARENT], attnos[RP_PARENT][i], &types[RP_PARENT],
							  &typmod, &key->collations[i]);
		op_input_types(references[i], &types[RP_PARENT], &types[RP_CHILD]);
		fmgr_info(get_opcode(references[i]), &key->references[i]);
		has_hash = rp_equality_hashes(references[i], &hashes[RP_PARENT], &hashes[RP_CHILD]);
		for (RpSide side = RP_PARENT; side < RP_SIDES; side++)
		{
			can_compare &= column_describe(&key->columns[side][i], key->tables[side],
										   attnos[side][i], types[side], equal[side][i]);
			if (has_hash)
				fmgr_info(hashes[side], &key->columns[side][i].hash);
		}
		for (int s = 0; s < nset; s++)
			is_set |= set[s] == attnos[RP_CHILD][i];
		if (is_set)
			key->set_null = bms_add_member(key->set_null, i);
		*referenced = bms_add_member(*referenced, attnos[RP_PARENT][i]);
	}
	return can_compare;
}

static bool
references_key(Oid parent, const Bitmapset *referenced)
{
	Relation rel = RelationIdGetRelation(parent);
	bool is_key = rel != NULL && rel->rd_rel->relkind == RELKIND_RELATION &&
				  !rel->rd_rel->relispartition && bms_equal(rp_relation_key(rel), referenced);

	if (rel != NULL)
		RelationClose(rel);
	return is_key;
}

static bool
is_exempt(const RpForeignKey *key)
{
	static RpStatement query = {"SELECT FROM replp2p.exemptions"
								" WHERE relation = $1 AND referenced = $2 AND state = 'x' LIMIT 1",
								SPI_OK_SELECT};
	RpArg args[] = {rp_arg_oid(key->tables[RP_CHILD]), rp_arg_oid(key->tables[RP_PARENT])};

	return !cache.is_on ||
		   (cache.has_exemptions && rp_statement_execute(&query, args, lengthof(args)) > 0);
}

/* Describe a constraint that has no parent constraint, in CurrentMemoryContext. */
static RpForeignKey *
key_build(HeapTuple constraint)
{
	const FormData_pg_constraint *row = (Form_pg_constraint) GETSTRUCT(constraint);
	RpForeignKey *key = palloc_object(RpForeignKey);
	Bitmapset *referenced = NULL;

	*key = (RpForeignKey) {row->oid, row->conname, .tables = {row->confrelid, row->conrelid},
						   .enforcement = RP_KEY_ENFORCED, .is_valid = row->convalidated};
	key->is_covered = columns_describe(key, constraint, &referenced) &&
					  !rp_constraint_has_period(row) && rp_constraint_is_enforced(row);
	leaves_find(key, RP_PARENT);
	leaves_find(key, RP_CHILD);
	key->references_key = references_key(row->confrelid, referenced);
	if (row->confdeltype != FKCONSTR_ACTION_SETNULL ||
		(row->confmatchtype == FKCONSTR_MATCH_FULL && bms_num_members(key->set_null) < key->n))
		key->set_null = NULL;
	if (!key->is_covered || is_exempt(key))
		key->enforcement = RP_KEY_IGNORED;
	key->can_be_enforced = key->enforcement == RP_KEY_ENFORCED;
	if (!key->is_valid)
		key->enforcement = RP_KEY_IGNORED;
	return key;
}

const Bitmapset *
rp_stand_in_columns(RpForeignKey *key)
{
	RpArg arg = rp_arg_oid(key->oid);

	if (!key->knows_set_null && key->set_null != NULL &&
		rp_catalog_execute("SELECT WHERE replp2p._null_has_effects($1)", SPI_OK_SELECT, &arg, 1) >
			0)
		key->set_null = NULL;
	key->knows_set_null = true;
	return key->set_null;
}

/* Like rp_foreign_key(), but keep a stale cache. */
static RpForeignKey *
key_find(Oid constraint)
{
	KeyEntry *entry = hash_search(cache.keys, &constraint, HASH_FIND, NULL);
	HeapTuple tuple;
	MemoryContext old;
	RpForeignKey *key;
	Oid above;

	if (entry != NULL)
		return entry->key;
	tuple = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));
	if (tuple == NULL)
		return NULL;
	above = ((Form_pg_constraint) GETSTRUCT(tuple))->conparentid;
	if (OidIsValid(above))
		return key_find(above);
	old = MemoryContextSwitchTo(cache.memory);
	key = key_build(tuple);
	MemoryContextSwitchTo(old);
	entry = hash_search(cache.keys, &constraint, HASH_ENTER, NULL);
	return entry->key = key;
}

RpForeignKey *
rp_foreign_key(Oid constraint)
{
	cache_renew();
	return key_find(constraint);
}

RpKeyEnd
rp_key_end(RpForeignKey *key, RpSide side, Oid leaf)
{
	RpKeyEnd end = {key, side};

	for (int i = 0; i < key->n; i++)
	{
		end.attnos[i] = get_attnum(leaf, NameStr(key->columns[side][i].name));
		if (end.attnos[i] <= 0)
			ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					errmsg("foreign key \"%s\" was changed concurrently", NameStr(key->name)),
					errhint("This is retried automatically."));
	}
	return end;
}

/* Find the ends of a table by its triggers. Each end has one that fires for an UPDATE. */
static List *
ends_build(Relation rel)
{
	const TriggerDesc *triggers = CopyTriggerDesc(rel->trigdesc);
	List *ends = NIL;

	for (int i = 0; triggers != NULL && i < triggers->numtriggers; i++)
	{
		const Trigger *trigger = &triggers->triggers[i];
		int type = RI_FKey_trigger_type(trigger->tgfoid);
		RpForeignKey *key;
		RpKeyEnd *end;

		if (type == RI_TRIGGER_NONE || !trigger->tgisinternal ||
			!TRIGGER_FOR_UPDATE(trigger->tgtype) || (key = key_find(trigger->tgconstraint)) == NULL)
			continue;
		end = palloc_object(RpKeyEnd);
		*end = rp_key_end(key, type == RI_TRIGGER_PK ? RP_PARENT : RP_CHILD, RelationGetRelid(rel));
		ends = lappend(ends, end);
	}
	return ends;
}

/* Like rp_key_ends(), but keep a stale cache. */
static List *
ends_find(Relation rel)
{
	TableEntry *table = table_enter(RelationGetRelid(rel));

	if (!table->has_ends)
	{
		MemoryContext old = MemoryContextSwitchTo(cache.memory);

		table->ends = ends_build(rel);
		table->has_ends = true;
		MemoryContextSwitchTo(old);
	}
	return table->ends;
}

List *
rp_key_ends(Relation rel)
{
	if (rel->trigdesc == NULL)
		return NIL;
	cache_renew();
	return ends_find(rel);
}

/* Return the RpKeyEnd of a table that is not locked. It may be gone. */
static List *
ends_of(Oid table)
{
	Relation rel = RelationIdGetRelation(table);
	List *ends = rel != NULL ? ends_find(rel) : NIL;

	if (rel != NULL)
		RelationClose(rel);
	return ends;
}

List *
rp_foreign_keys(Oid table)
{
	List *keys = NIL;
	const ListCell *cell;
	const ListCell *end;

	cache_renew();
	if (!OidIsValid(table))
	{
		foreach(cell, rp_catalog_oids("SELECT oid FROM pg_constraint"
									  " WHERE contype = 'f' AND conparentid = 0"))
		{
			if (key_find(lfirst_oid(cell)) != NULL)
				keys = lappend(keys, key_find(lfirst_oid(cell)));
		}
		return keys;
	}
	foreach(cell, tree_of(table))
	{
		foreach(end, ends_of(lfirst_oid(cell)))
			keys = list_append_unique_ptr(keys, ((RpKeyEnd *) lfirst(end))->key);
	}
	return keys;
}

static Oid
root_of(Oid table)
{
	List *above = get_rel_relispartition(table) ? get_partition_ancestors(table) : NIL;

	return above != NIL ? llast_oid(above) : table;
}

static bool
can_hide_rows(RpForeignKey *key)
{
	return key->enforcement == RP_KEY_ENFORCED && rp_stand_in_columns(key) == NULL;
}

/* All partitions of a table count as one table. */
bool
rp_foreign_key_is_cyclic(RpForeignKey *key)
{
	List *reached;
	const ListCell *above;

	if (key->cycle != CYCLE_UNKNOWN || !can_hide_rows(key))
		return key->cycle == CYCLE_FOUND;
	reached = list_make1_oid(root_of(key->tables[RP_PARENT]));
	for (int i = 0; i < list_length(reached); i++)
	{
		Oid table = list_nth_oid(reached, i);

		foreach(above, rp_foreign_keys(table))
		{
			RpForeignKey *next = lfirst(above);

			if (root_of(next->tables[RP_CHILD]) == table && can_hide_rows(next))
				reached = list_append_unique_oid(reached, root_of(next->tables[RP_PARENT]));
		}
	}
	key->cycle =
		list_member_oid(reached, root_of(key->tables[RP_CHILD])) ? CYCLE_FOUND : CYCLE_NONE;
	return key->cycle == CYCLE_FOUND;
}

bool
rp_key_value(const RpKeyEnd *end, TupleTableSlot *row, RpKeyValue *value)
{
	value->side = end->side;
	for (int i = 0; i < end->key->n; i++)
	{
		RpKeyColumn *column = &end->key->columns[end->side][i];
		bool isnull;

		value->values[i] = slot_getattr(row, end->attnos[i], &isnull);
		if (isnull)
			return false;
		if (OidIsValid(column->cast.fn_oid))
			value->values[i] = FunctionCall3(&column->cast, value->values[i], Int32GetDatum(-1),
											 BoolGetDatum(false));
		if (column->length == -1)
			value->values[i] = PointerGetDatum(PG_DETOAST_DATUM_PACKED(value->values[i]));
	}
	return true;
}

bool
rp_key_values_match(const RpForeignKey *key, const RpKeyValue *a, const RpKeyValue *b)
{
	if (a->side == RP_CHILD && b->side == RP_PARENT)
		return rp_key_values_match(key, b, a);
	for (int i = 0; i < key->n; i++)
	{
		FmgrInfo *equal = a->side == b->side ? &key->columns[a->side][i].same : &key->references[i];

		if (!DatumGetBool(FunctionCall2Coll(equal, key->collations[i], a->values[i], b->values[i])))
			return false;
	}
	return true;
}

uint32
rp_key_value_hash(const RpForeignKey *key, const RpKeyValue *value)
{
	uint32 hash = 0;

	for (int i = 0; i < key->n; i++)
	{
		FmgrInfo *function = &key->columns[value->side][i].hash;

		if (OidIsValid(function->fn_oid))
			hash = hash_combine(hash, DatumGetUInt32(FunctionCall1Coll(function, key->collations[i],
																	   value->values[i])));
	}
	return hash;
}
