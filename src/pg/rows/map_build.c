/*
 * map_build.c
 *	  Matches the description of a remote table with the columns and the key of the local one.
 *
 * Columns are matched by name, so their order may differ. A local column that the remote table
 * lacks gets its default. A remote column that does not exist here is an error, which stops that
 * origin until the column is added.
 *
 * The table must belong to a role of the same name at the origin (tables/replicated.c).
 *
 * Code of the table's owner runs here before any row is touched: the server evaluates IMMUTABLE
 * functions when it prepares defaults. So this file becomes the owner first (rights/owner.h). A
 * map for reading runs none of the owner's code, because no single table may delay a pass over a
 * log. It prepares no defaults, and reads indexes only from the catalog.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/nbtree.h"
#include "access/relation.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_am.h"
#include "catalog/pg_index.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/array.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "query/published.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "rows/key_scan.h"
#include "rows/keys.h"
#include "rows/map_build.h"
#include "rows/relation.h"
#include "server/compat_values.h"
#include "support/settings.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"
#include "values/conversion.h"
#include "values/datum_parse.h"

static void table_accept(const RangeVar *name, Oid relid, Oid old_relid, void *map);
static void map_columns(RpRelationMap *map, const RpTranslation *translation, Relation rel);
static void map_fills(RpRelationMap *map, const RpTranslation *translation, Relation rel);
static bool type_has_receive(Oid type);
static void map_key(RpRelationMap *map, Relation rel, bool other_key);
static Oid key_index_find(Relation rel, const Bitmapset *wanted);
static void map_required(RpRelationMap *map, Relation rel);
static List *map_defaults(RpRelationMap *map, Relation rel);
static void map_role(RpRelationMap *map, Relation rel, List *defaults);

void
rp_map_build(RpRelationMap *map, const RpTranslation *translation, LOCKMODE lock, bool may_wait)
{
	const P2pRelation *remote = &map->remote;
	char *schema = translation ? pstrdup(translation->schema) : map->remote.schema;
	char *name = translation ? pstrdup(translation->name) : map->remote.name;
	MemoryContext old;
	Relation rel;
	RpOwner before;
	Oid relid;

	if (name[0] == '\0')
		return; /* dropped since */
	if (map->for_reading)
	{
		/* with a lock, invalidations are accepted when it is acquired */
		AcceptInvalidationMessages();
		relid = rp_table_of(schema, name); /* asks for no right on the schema, which a peer lacks */
	}
	else
		relid = RangeVarGetRelidExtended(makeRangeVar(schema, name, -1), lock,
										 RVR_MISSING_OK | (may_wait ? 0 : RVR_NOWAIT), table_accept,
										 NULL);
	if (!OidIsValid(relid) || rp_table_refusal(relid, rp_never_replicated_reason) != NULL)
		return;
	rel = map->for_reading ? RelationIdGetRelation(relid) : table_open(relid, NoLock);
	if (rel == NULL)
		return; /* dropped just now */
	if (rel->rd_rel->relkind != RELKIND_RELATION)
	{
		if (!map->for_reading)
			ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
					errmsg("\"%s.%s\" is not an ordinary table here", remote->schema, remote->name),
					errhint("Create the table in the same way on every node, including its "
							"partitions."));
		table_close(rel, NoLock);
		return;
	}
	map->relid = relid;
	map->stale = false; /* invalidations count from here on */
	PG_TRY();
	{
		old = MemoryContextSwitchTo(map->memory);
		map->owner = rel->rd_rel->relowner;
		map->owner_differs = strcmp(remote->schema, RP_SCHEMA) != 0 &&
							 strcmp(translation ? translation->owner : remote->owner,
									GetUserNameFromId(map->owner, false)) != 0;
		map->role = map->owner;
		rp_owner_begin(map->owner, &before);
		map->desc = CreateTupleDescCopyConstr(RelationGetDescr(rel));
		map_columns(map, translation, rel);
		map_fills(map, translation, rel);
		map_key(map, rel, translation != NULL && translation->other_key);
		map_required(map, rel);
		map_role(map, rel, map_defaults(map, rel));
		rp_owner_end(&before);
		MemoryContextSwitchTo(old);
	}
	PG_CATCH();
	{
		map->stale = true;
		PG_RE_THROW();
	}
	PG_END_TRY();
	table_close(rel, NoLock);
}

/*
 * ERROR if a change of this relation cannot be accepted, whatever the kind of the change. Called
 * before the relation is locked, since a lock on a system table could stop the server.
 */
static void
table_accept(const RangeVar *name, Oid relid, Oid old_relid, void *arg)
{
	const char *why = rp_table_refusal(relid, rp_never_replicated_reason);

	if (why != NULL)
		ereport(ERROR, errcode(RP_REFUSED_CHANGE),
				errmsg("no other node may change table \"%s.%s\"", name->schemaname, name->relname),
				errdetail_internal("%s", why),
				errhint("If the table is of another kind here than on the other nodes, make it the "
						"same. " RP_SENDER_HINT));
}

/* Match columns by name, and look up their input and receive functions. */
static void
map_columns(RpRelationMap *map, const RpTranslation *translation, Relation rel)
{
	TupleDesc desc = RelationGetDescr(rel);

	map->natts = desc->natts;
	map->columns = palloc0_array(RpColumnMap, Max(map->remote.ncolumns, 1));
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		RpColumnMap *column = &map->columns[i];
		const char *name = translation ? translation->columns[i] : map->remote.columns[i].name;
		Form_pg_attribute att = NULL;
		Oid type;
		Oid proc;

		column->attno = -1;
		map->key_was_sent |= (map->remote.columns[i].flags & P2P_COLUMN_KEY) != 0;
		map->by_statement |= (map->remote.columns[i].flags & P2P_COLUMN_BY_STATEMENT) != 0;
		map->is_voidable |= (map->remote.columns[i].flags & P2P_COLUMN_VOIDABLE) != 0;
		map->has_dropped |= name[0] == '\0';
		if (name[0] == '\0')
			continue;
		for (int a = 0; a < desc->natts; a++)
		{
			att = TupleDescAttr(desc, a);
			if (!att->attisdropped && strcmp(NameStr(att->attname), name) == 0)
			{
				column->attno = a;
				break;
			}
		}
		if (column->attno < 0 && map->for_reading)
			continue;
		if (column->attno < 0)
			ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
					errmsg("table \"%s.%s\" has no column \"%s\" here", map->remote.schema,
						   map->remote.name, name),
					errhint("Add the column with type %s on this node, with replp2p.replicate_ddl "
							"set to \"off\". For a partition, add it to the parent. The change is "
							"then applied automatically.",
							map->remote.columns[i].type));
		if (att->attgenerated)
		{
			column->attno = -1; /* computed here */
			continue;
		}
		type = getBaseType(att->atttypid);
		column->typioparam = rp_input_prepare(type, &column->input, map->memory);
		column->has_receive = type_has_receive(type);
		if (column->has_receive)
		{
			getTypeBinaryInputInfo(type, &proc, &column->receive_ioparam);
			fmgr_info_cxt(proc, &column->receive, map->memory);
		}
		column->conversion = rp_conversion_make(&map->remote.columns[i],
												translation ? translation->retyped[i] : NIL, att);
		map->converts |= column->conversion != NULL;
	}
}

/* Compute the value of a column that the transaction did not know, unless it depends on the row. */
static void
fill_set(RpRelationMap *map, int at, const RpFill *fill)
{
	Form_pg_attribute att = TupleDescAttr(map->desc, map->fill_attnos[at]);
	RpConversion *conversion = fill->known && fill->retyped != NIL
								   ? rp_fill_conversion(att, fill->value, fill->retyped)
								   : NULL;

	map->fill_nulls[at] = true;
	map->fill_conversions[at] = conversion;
	if (rp_conversion_computes(conversion))
		map->converts = true;
	else if (conversion != NULL)
		map->fill_values[at] = rp_conversion_run(conversion, NULL, NULL, &map->fill_nulls[at]);
	else if (fill->value != NULL)
		map->fill_values[at] =
			array_get_element(rp_fill_check(att, fill->value), 1, &(int) {1}, -1, att->attlen,
							  att->attbyval, att->attalign, &map->fill_nulls[at]);
}

/* Note the values of columns that the transaction did not know. */
static void
map_fills(RpRelationMap *map, const RpTranslation *translation, Relation rel)
{
	int n = translation ? translation->nfills : 0;

	map->nfills = 0;
	map->fill_attnos = palloc_array(int, Max(n, 1));
	map->fill_values = palloc0_array(Datum, Max(n, 1));
	map->fill_conversions = palloc0_array(RpConversion *, Max(n, 1));
	map->fill_nulls = palloc_array(bool, Max(n, 1));
	for (int i = 0; i < n; i++)
	{
		const RpFill *fill = &translation->fills[i];
		AttrNumber attnum = get_attnum(RelationGetRelid(rel), fill->column);
		int at = map->nfills;

		map->lacks_added |= fill->follows;
		if (attnum <= 0 || TupleDescAttr(RelationGetDescr(rel), attnum - 1)->attgenerated ||
			(fill->follows && map->key_was_sent))
			continue;
		if (!fill->known && !map->for_reading)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("a row of table \"%s.%s\" has no value for new column \"%s\"",
						   map->remote.schema, map->remote.name, fill->column),
					errdetail("The row was written before its node had the column, whose default "
							  "differs for each row."),
					errhint("Call replp2p.skip_failed() for the change on every node, and insert "
							"the row again."));
		map->fill_attnos[at] = attnum - 1;
		fill_set(map, at, fill);
		map->nfills++;
	}
}

/* Return whether the type has a receive function. */
static bool
type_has_receive(Oid type)
{
	HeapTuple tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
	bool result;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for type %u", type);
	result = OidIsValid(((Form_pg_type) GETSTRUCT(tuple))->typreceive);
	ReleaseSysCache(tuple);
	return result;
}

/*
 * Return the columns (0-based) of the table's own key. NULL: it has none, or the changes lack a
 * column of it.
 */
static Bitmapset *
own_key_columns(const RpRelationMap *map, Relation rel)
{
	Bitmapset *key = NULL;
	Bitmapset *given = NULL;
	Bitmapset *local = rp_relation_key(rel);
	int attnum = -1;

	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if (map->columns[i].attno >= 0)
			given = bms_add_member(given, map->columns[i].attno);
	}
	for (int i = 0; i < map->nfills; i++)
		given = bms_add_member(given, map->fill_attnos[i]);
	while ((attnum = bms_next_member(local, attnum)) >= 0)
		key = bms_add_member(key, attnum - 1);
	return bms_is_subset(key, given) ? key : NULL;
}

/*
 * Return the local columns (0-based) of the remote replica identity. The origin may have had none
 * yet: pg_restore adds the primary key after the rows. Then the key of the table here counts, so
 * that its rows are compared by their versions, if they come from several nodes. NULL: there is no
 * key, or a column of it is missing.
 */
static Bitmapset *
key_columns(const RpRelationMap *map, Relation rel)
{
	Bitmapset *key = NULL;

	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if ((map->remote.columns[i].flags & P2P_COLUMN_KEY) == 0)
			continue;
		if (map->columns[i].attno < 0)
			return NULL;
		key = bms_add_member(key, map->columns[i].attno);
	}
	return key != NULL || map->for_reading ? key : own_key_columns(map, rel);
}

/*
 * Find the local unique index that corresponds to the remote replica identity. If the key was
 * replaced since, a map for writing gets the present one, and a map for reading the former one.
 */
static void
map_key(RpRelationMap *map, Relation rel, bool other_key)
{
	RpRelationMap *former = rp_former_key(RelationGetRelid(rel));
	Bitmapset *key = key_columns(map, rel);
	Relation index;

	if (former != NULL && rp_key_is_on(former, key) && map->for_reading)
	{
		map->has_key = true;
		map->nkeys = former->nkeys;
		for (int k = 0; k < former->nkeys; k++)
			rp_key_column_set(map, k, RelationGetDescr(rel), former->key_attnos[k],
							  former->key_equal[k].fn_oid, former->key_collation[k]);
		return;
	}
	if (former != NULL && rp_key_is_on(former, key) && other_key)
	{
		map->by_former_key = true;
		key = own_key_columns(map, rel);
	}
	map->key_index = key != NULL ? key_index_find(rel, key) : InvalidOid;
	map->has_key = OidIsValid(map->key_index);
	map->nkeys = 0;
	if (!map->has_key && (map->for_reading || !map->key_was_sent))
		return;
	/* the table has lost its key: apply/write/former_key.c */
	if (!map->has_key && other_key && rp_relation_key(rel) == NULL)
		return;
	if (!map->has_key)
		ereport(ERROR, errcode(ERRCODE_INVALID_TABLE_DEFINITION),
				errmsg("table \"%s.%s\" has no unique index here on the columns of its replica "
					   "identity",
					   map->remote.schema, map->remote.name),
				errhint("Create the same primary key or replica identity index on this node. "
						"The change is then applied automatically."));

	index = map->for_reading ? RelationIdGetRelation(map->key_index)
							 : index_open(map->key_index, AccessShareLock);
	if (index == NULL)
	{
		map->has_key = false;
		return;
	}
	map->nkeys = IndexRelationGetNumberOfKeyAttributes(index);
	for (int k = 0; k < map->nkeys; k++)
	{
		Oid equal = rp_index_equality(index, k);

		rp_key_column_set(map, k, RelationGetDescr(rel), index->rd_index->indkey.values[k] - 1,
						  get_opcode(equal), index->rd_indcollation[k]);
	}
	relation_close(index, map->for_reading ? NoLock : AccessShareLock);
}

/* Return a valid, immediate, not partial unique index on exactly these columns; or InvalidOid. */
static Oid
key_index_find(Relation rel, const Bitmapset *wanted)
{
	Oid preferred = rp_relation_key_index(rel);
	Oid result = InvalidOid;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(rel))
	{
		/* without a lock on the table, opening an index would fail while it is being dropped */
		HeapTuple index = SearchSysCache1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));
		Form_pg_index form = index != NULL ? (Form_pg_index) GETSTRUCT(index) : NULL;
		Bitmapset *have = NULL;
		bool usable = form != NULL && form->indisunique && form->indisvalid && form->indimmediate &&
					  GetSysCacheOid1(RELOID, Anum_pg_class_relam,
									  ObjectIdGetDatum(form->indexrelid)) == BTREE_AM_OID &&
					  heap_attisnull(index, Anum_pg_index_indexprs, NULL) &&
					  heap_attisnull(index, Anum_pg_index_indpred, NULL);

		for (int k = 0; usable && k < form->indnkeyatts; k++)
			have = bms_add_member(have, form->indkey.values[k] - 1);
		if (usable && bms_equal(have, wanted) &&
			(!OidIsValid(result) || lfirst_oid(cell) == preferred))
			result = lfirst_oid(cell);
		if (index != NULL)
			ReleaseSysCache(index);
	}
	return result;
}

/* List the columns in which no NULL may be stored. */
static void
map_required(RpRelationMap *map, Relation rel)
{
	map->nrequired = 0;
	map->required_attnos = palloc_array(int, Max(map->natts, 1));
	for (int a = 0; a < map->natts; a++)
	{
		if (rp_column_is_never_null(RelationGetDescr(rel), a))
			map->required_attnos[map->nrequired++] = a;
	}
}

/*
 * List the local columns that the remote table lacks, and plan their defaults. A map for reading
 * needs no defaults. Returns the defaults as they were before planning.
 */
static List *
map_defaults(RpRelationMap *map, Relation rel)
{
	TupleDesc desc = RelationGetDescr(rel);
	bool *mapped = palloc0_array(bool, Max(desc->natts, 1));
	List *unplanned = NIL;

	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if (map->columns[i].attno >= 0)
			mapped[map->columns[i].attno] = true;
	}
	for (int i = 0; i < map->nfills; i++)
		mapped[map->fill_attnos[i]] = true;
	map->ndefaults = 0;
	map->default_attnos = palloc_array(int, Max(desc->natts, 1));
	map->defaults = palloc_array(Node *, Max(desc->natts, 1));
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);
		Expr *expr = NULL;

		if (mapped[a] || att->attisdropped || att->attgenerated)
			continue;
		if (!map->for_reading)
			expr = (Expr *) build_column_default(rel, a + 1);
		map->default_attnos[map->ndefaults] = a;
		map->defaults[map->ndefaults++] = expr ? (Node *) expression_planner(expr) : NULL;
		if (expr != NULL)
			unplanned = lappend(unplanned, expr);
	}
	pfree(mapped);
	return unplanned;
}

/* Choose the role that stores rows, computes these defaults, and tests conditions of triggers. */
static void
map_role(RpRelationMap *map, Relation rel, List *defaults)
{
	List *expressions = list_concat(defaults, rp_trigger_conditions(rel, false));

	map->runs_code = expressions != NIL || rp_storing_runs_code(map->relid);
	if (!map->for_reading)
		map->role = rp_table_role(map->relid, (Node *) expressions);
}
