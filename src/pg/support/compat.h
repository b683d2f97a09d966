/*
 * compat.h
 *	  Differences between server versions. Each has a name of our own. No other file tests
 *	  PG_VERSION_NUM.
 *
 * A function here has the arguments of the server's function, except those that only some versions
 * have.
 */
#ifndef RP_COMPAT_H
#define RP_COMPAT_H

#if PG_VERSION_NUM < 150000 || PG_VERSION_NUM >= 200000
#error "replp2p supports PostgreSQL 15 to 19"
#endif

#include "access/amapi.h"
#include "access/genam.h"
#include "access/htup_details.h"
#include "access/tableam.h"
#include "access/xlogdefs.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/pg_authid.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "common/file_utils.h"
#include "commands/vacuum.h"
#include "executor/executor.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "optimizer/pathnode.h"
#include "optimizer/plancat.h"
#include "replication/logical.h"
#include "replication/origin.h"
#include "replication/reorderbuffer.h"
#include "replication/slot.h"
#include "replication/syncrep.h"
#include "replication/walsender_private.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/rel.h"
#include "utils/relcache.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#if PG_VERSION_NUM >= 160000
#include "catalog/pg_database.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_proc.h"
#include "parser/parse_relation.h"
#include "varatt.h"
#endif
#if PG_VERSION_NUM >= 180000
#include "commands/explain_format.h"
#include "storage/waiteventset.h"
#endif
#if PG_VERSION_NUM >= 190000
#include "replication/logicalctl.h"
#endif

/*
 * Versions, and the language
 */

/* The PostgreSQL version of this build, as a number such as 150020. It is sent to peers. */
#define RP_SERVER_VERSION PG_VERSION_NUM
/* Return the major version of a version number, such as 15 for 150020. */
#define RP_MAJOR_OF(version) ((version) / 10000)

/*
 * PostgreSQL 18 has pg_noreturn, which precedes a declaration, instead of pg_attribute_noreturn().
 */
#if PG_VERSION_NUM < 180000
#define pg_noreturn pg_attribute_noreturn()
#endif

/*
 * Values and rows
 */

/*
 * Return a column of a stored row. Use it instead of heap_getattr(). In the headers of some minor
 * versions, heap_getattr() calls heap_datum_check() for composite values. Earlier minor versions of
 * the same major do not export that function, so they could not load the library. A stored row is
 * never a composite value.
 */
static inline Datum
rp_tuple_column(HeapTuple tuple, int attnum, TupleDesc desc, bool *isnull)
{
	Assert(attnum > 0);
	if (attnum > HeapTupleHeaderGetNatts(tuple->t_data))
		return getmissingattr(desc, attnum, isnull);
	return fastgetattr(tuple, attnum, desc, isnull);
}

/*
 * Return a copy of a composite value.
 *
 * In earlier minor versions DatumGetHeapTupleHeaderCopy() is a macro. In later ones it is a
 * function of the server, which makes heap_deform_tuple() check that the value fits its type. It is
 * declared weak, so that the library also loads into a server that lacks it.
 */
#ifndef DatumGetHeapTupleHeaderCopy
#pragma weak DatumGetHeapTupleHeaderCopy
#endif

static inline HeapTupleHeader
rp_composite_copy(Datum value)
{
#ifndef DatumGetHeapTupleHeaderCopy
	if (DatumGetHeapTupleHeaderCopy != NULL)
		return DatumGetHeapTupleHeaderCopy(value);
#endif
	return (HeapTupleHeader) PG_DETOAST_DATUM_COPY(value);
}

/*
 * Return whether no stored row can have a NULL in this column (0-based). attnotnull alone does not
 * tell this from PostgreSQL 18 on: a NOT NULL constraint can be NOT VALID, and a virtual generated
 * column is stored as NULL.
 */
static inline bool
rp_column_is_never_null(TupleDesc desc, int column)
{
	Form_pg_attribute att = TupleDescAttr(desc, column);

	if (att->attisdropped || !att->attnotnull)
		return false;
#if PG_VERSION_NUM >= 180000
	return att->attgenerated != ATTRIBUTE_GENERATED_VIRTUAL &&
		   TupleDescCompactAttr(desc, column)->attnullability == ATTNULLABLE_VALID;
#else
	return true;
#endif
}

/*
 * Return whether stored rows have a value in this column (0-based), that is, whether the column is
 * neither dropped nor a virtual generated column.
 */
static inline bool
rp_column_is_stored(TupleDesc desc, int column)
{
	return !TupleDescAttr(desc, column)->attisdropped &&
		   TupleDescAttr(desc, column)->attgenerated != 'v';
}

/* Complete and bless a tuple descriptor that was built column by column, and return it. */
static inline TupleDesc
rp_tupdesc_finish(TupleDesc desc)
{
#if PG_VERSION_NUM >= 190000
	TupleDescFinalize(desc);
#endif
	return BlessTupleDesc(desc);
}

/* State of building a jsonb value. PostgreSQL 19 has a struct for it. */
#if PG_VERSION_NUM >= 190000
typedef JsonbInState RpJsonbState;
#else
typedef JsonbParseState *RpJsonbState;
#endif

/*
 * Add a token to the jsonb value under construction, with pushJsonbValue(). After the last token,
 * the result is the complete value.
 */
static inline JsonbValue *
rp_jsonb_push(RpJsonbState *state, JsonbIteratorToken token, JsonbValue *value)
{
#if PG_VERSION_NUM >= 190000
	pushJsonbValue(state, token, value);
	return state->result;
#else
	return pushJsonbValue(state, token, value);
#endif
}

/* Split a possibly qualified SQL name into a list of String nodes. ERROR if it is malformed. */
static inline List *
rp_qualified_name(const char *name)
{
#if PG_VERSION_NUM >= 160000
	return stringToQualifiedNameList(name, NULL);
#else
	return stringToQualifiedNameList(name);
#endif
}

/*
 * Return the old or new row of a decoded change as a HeapTuple, or NULL if there is none. Up to
 * PostgreSQL 16, the tuple is inside another struct.
 */
#if PG_VERSION_NUM >= 170000
#define RP_CHANGE_TUPLE(change_tuple) (change_tuple)
#else
#define RP_CHANGE_TUPLE(change_tuple) ((change_tuple) != NULL ? &(change_tuple)->tuple : NULL)
#endif

/* Return the catalog snapshot of decoding at its place in the WAL. */
#if PG_VERSION_NUM >= 160000
#define rp_decoding_snapshot(builder) SnapBuildGetOrBuildSnapshot(builder)
#else
#define rp_decoding_snapshot(builder) SnapBuildGetOrBuildSnapshot(builder, InvalidTransactionId)
#endif

/* Allocate and free a change for the server's decoding. */
#if PG_VERSION_NUM >= 180000
#define rp_reorder_change_make(buffer) ReorderBufferAllocChange(buffer)
#define rp_reorder_change_free(buffer, change) ReorderBufferFreeChange(buffer, change, false)
#else
#define rp_reorder_change_make(buffer) ReorderBufferGetChange(buffer)
#define rp_reorder_change_free(buffer, change) ReorderBufferReturnChange(buffer, change, false)
#endif

/*
 * Rights
 */

/* Since PostgreSQL 17, pg_shdepend records the roles in pg_init_privs. Each ACL may be NULL. */
static inline void
rp_initial_acl_dependencies_update(const ObjectAddress *object, const Acl *old, const Acl *new)
{
#if PG_VERSION_NUM >= 170000
	Oid *old_roles;
	Oid *new_roles;
	int nold = aclmembers(old, &old_roles);
	int nnew = aclmembers(new, &new_roles);

	updateInitAclDependencies(object->classId, object->objectId, object->objectSubId, nold,
							  old_roles, nnew, new_roles);
#endif
}

/*
 * The next four functions return whether a role owns a database, owns an extension, may execute a
 * function, or may use a schema. From PostgreSQL 16 on, the server has generic functions for all
 * kinds of objects.
 */
#if PG_VERSION_NUM >= 160000
static inline bool
rp_database_is_owned(Oid database, Oid role)
{
	return object_ownercheck(DatabaseRelationId, database, role);
}

static inline bool
rp_extension_is_owned(Oid extension, Oid role)
{
	return object_ownercheck(ExtensionRelationId, extension, role);
}

static inline bool
rp_function_is_executable(Oid function, Oid role)
{
	return object_aclcheck(ProcedureRelationId, function, role, ACL_EXECUTE) == ACLCHECK_OK;
}

static inline bool
rp_schema_is_usable(Oid schema, Oid role)
{
	return object_aclcheck(NamespaceRelationId, schema, role, ACL_USAGE) == ACLCHECK_OK;
}
#else
static inline bool
rp_database_is_owned(Oid database, Oid role)
{
	return pg_database_ownercheck(database, role);
}

static inline bool
rp_extension_is_owned(Oid extension, Oid role)
{
	return pg_extension_ownercheck(extension, role);
}

static inline bool
rp_function_is_executable(Oid function, Oid role)
{
	return pg_proc_aclcheck(function, role, ACL_EXECUTE) == ACLCHECK_OK;
}

static inline bool
rp_schema_is_usable(Oid schema, Oid role)
{
	return pg_namespace_aclcheck(schema, role, ACL_USAGE) == ACLCHECK_OK;
}
#endif

/* Whether COPY TO can read a partitioned table. */
#define RP_COPIES_PARTITIONED (PG_VERSION_NUM >= 190000)

/*
 * Whether a generated column of a child table must also be a generated column in the parent table.
 * Before PostgreSQL 16, the parent's column must not be generated.
 */
#define RP_PARENT_GENERATES_TOO (PG_VERSION_NUM >= 160000)

/*
 * Remove the options, such as ADMIN OPTION, from a GRANT or REVOKE of a role. The statement then
 * applies to the whole membership. PostgreSQL 16 and later have several options.
 */
static inline void
rp_grant_role_options_clear(GrantRoleStmt *statement)
{
#if PG_VERSION_NUM >= 160000
	statement->opt = NIL;
#else
	statement->admin_opt = false;
#endif
}

/*
 * The parameters of ExecutorRun_hook. _ARGS declares them, _PASS passes them on, and _STORED passes
 * them from the fields of a struct.
 */
#if PG_VERSION_NUM >= 180000
#define RP_EXECUTOR_RUN_ARGS QueryDesc *query, ScanDirection direction, uint64 count
#define RP_EXECUTOR_RUN_PASS query, direction, count
#define RP_EXECUTOR_RUN_STORED(call) (call)->query, (call)->direction, (call)->count
#else
#define RP_EXECUTOR_RUN_ARGS QueryDesc *query, ScanDirection direction, uint64 count, bool once
#define RP_EXECUTOR_RUN_PASS query, direction, count, once
#define RP_EXECUTOR_RUN_STORED(call) (call)->query, (call)->direction, (call)->count, (call)->once
#endif

/* The parameters of ExecutorCheckPerms_hook. _ARGS declares them, and _PASS passes them on. */
#if PG_VERSION_NUM >= 160000
#define RP_CHECK_PERMS_ARGS List *range_table, List *permissions, bool ereport_on_violation
#define RP_CHECK_PERMS_PASS range_table, permissions, ereport_on_violation
#define rp_permissions_check(plan) ExecCheckPermissions((plan)->rtable, (plan)->permInfos, true)
#else
#define RP_CHECK_PERMS_ARGS List *range_table, bool ereport_on_violation
#define RP_CHECK_PERMS_PASS range_table, ereport_on_violation
#define rp_permissions_check(plan) ExecCheckRTPerms((plan)->rtable, true)
#endif

/*
 * The server's hook that runs when the planner has found out the size of a relation. _ARGS declares
 * its parameters, and _PASS passes them on. In all versions they include root (PlannerInfo) and rel
 * (RelOptInfo).
 */
#if PG_VERSION_NUM >= 190000
#define rp_plan_relation_hook build_simple_rel_hook
#define rp_plan_relation_hook_type build_simple_rel_hook_type
#define RP_PLAN_RELATION_ARGS PlannerInfo *root, RelOptInfo *rel, RangeTblEntry *range_entry
#define RP_PLAN_RELATION_PASS root, rel, range_entry
#else
#define rp_plan_relation_hook get_relation_info_hook
#define rp_plan_relation_hook_type get_relation_info_hook_type
#define RP_PLAN_RELATION_ARGS PlannerInfo *root, Oid relation, bool is_parent, RelOptInfo *rel
#define RP_PLAN_RELATION_PASS root, relation, is_parent, rel
#endif

/*
 * Return the columns that a query reads from the table of a range table entry. The attribute
 * numbers in the set are offset by FirstLowInvalidHeapAttributeNumber.
 */
static inline Bitmapset *
rp_selected_columns(const Query *query, RangeTblEntry *entry)
{
#if PG_VERSION_NUM >= 160000
	return entry->perminfoindex == 0
			   ? NULL
			   : getRTEPermissionInfo(query->rteperminfos, entry)->selectedCols;
#else
	return entry->selectedCols;
#endif
}

/* Make the executor skip the privilege checks for the only table of a query. */
static inline void
rp_query_needs_no_rights(Query *query)
{
#if PG_VERSION_NUM >= 160000
	linitial_node(RTEPermissionInfo, query->rteperminfos)->checkAsUser = BOOTSTRAP_SUPERUSERID;
#else
	linitial_node(RangeTblEntry, query->rtable)->checkAsUser = BOOTSTRAP_SUPERUSERID;
#endif
}

/* Plan a query with pg_plan_query(). */
#if PG_VERSION_NUM >= 190000
#define rp_query_plan(query, text, options, params) \
	pg_plan_query(query, text, options, params, NULL)
#else
#define rp_query_plan(query, text, options, params) pg_plan_query(query, text, options, params)
#endif

/* Return whether a PathKey sorts in descending order. */
#if PG_VERSION_NUM >= 180000
#define rp_path_key_descends(key) ((key)->pk_cmptype == COMPARE_GT)
#else
#define rp_path_key_descends(key) ((key)->pk_strategy == BTGreaterStrategyNumber)
#endif

/* Return the server's array of all settings (GUCs), and set *n to their number. */
static inline struct config_generic **
rp_settings_list(int *n)
{
#if PG_VERSION_NUM >= 160000
	return get_guc_variables(n);
#else
	*n = GetNumConfigOptions();
	return get_guc_variables();
#endif
}

/* The group of settings "Other Platforms and Clients". */
#define RP_COMPAT_OPTIONS_OTHER (COMPAT_OPTIONS_PREVIOUS + 1)

/* Return the address of the variable of a setting whose type is not real. */
static inline const void *
rp_setting_variable(const struct config_generic *setting)
{
#if PG_VERSION_NUM >= 190000
#define RP_VARIABLE(type) ((const void *) setting->_##type.variable)
#else
#define RP_VARIABLE(type) ((const void *) ((const struct config_##type *) setting)->variable)
#endif
	return setting->vartype == PGC_BOOL   ? RP_VARIABLE(bool)
		   : setting->vartype == PGC_INT  ? RP_VARIABLE(int)
		   : setting->vartype == PGC_ENUM ? RP_VARIABLE(enum)
										  : RP_VARIABLE(string);
#undef RP_VARIABLE
}

/*
 * Make later changes of a boolean or integer setting have no effect in this process. The setting
 * then stores its values in a dummy variable, and the real variable keeps its value.
 */
static inline void
rp_setting_detach(struct config_generic *setting)
{
	static bool flag;
	static int number;
#if PG_VERSION_NUM >= 190000
	struct config_bool *as_bool = &setting->_bool;
	struct config_int *as_int = &setting->_int;
	struct config_string *as_string = &setting->_string;
#else
	struct config_string *as_string = (struct config_string *) setting;
	struct config_bool *as_bool = (struct config_bool *) setting;
	struct config_int *as_int = (struct config_int *) setting;
#endif

	if (setting->vartype == PGC_BOOL)
		as_bool->variable = &flag;
	else if (setting->vartype == PGC_STRING)
		as_string->assign_hook = NULL;
	else
	{
		as_int->variable = &number;
		as_int->assign_hook = NULL;
	}
}

/*
 * Return whether a subcommand of ALTER TABLE is SET EXPRESSION, which changes the expression of a
 * generated column. It exists from PostgreSQL 17 on. `part` must not be NULL.
 */
static inline bool
rp_part_sets_expression(const AlterTableCmd *part)
{
#if PG_VERSION_NUM >= 170000
	return part->subtype == AT_SetExpression;
#else
	return part == NULL;
#endif
}

/* Return whether a GENERATED constraint defines a stored column, as opposed to a virtual one. */
static inline bool
rp_generated_is_stored(const Constraint *constraint)
{
#if PG_VERSION_NUM >= 180000
	return constraint->generated_kind == ATTRIBUTE_GENERATED_STORED;
#else
	return constraint->contype == CONSTR_GENERATED;
#endif
}

/* The parameters of planner_hook. _ARGS declares them, and _PASS passes them on. */
#if PG_VERSION_NUM >= 190000
#define RP_PLANNER_ARGS \
	Query *parse, const char *query_string, int cursor_options, ParamListInfo params, \
		struct ExplainState *explain
#define RP_PLANNER_PASS parse, query_string, cursor_options, params, explain
#else
#define RP_PLANNER_ARGS \
	Query *parse, const char *query_string, int cursor_options, ParamListInfo params
#define RP_PLANNER_PASS parse, query_string, cursor_options, params
#endif

/*
 * Reading and writing tables
 */

/* Make a table the only relation of an executor state, and return it as a target of writes. */
static inline ResultRelInfo *
rp_result_relation_make(EState *estate, Relation rel)
{
	RangeTblEntry *rte = makeNode(RangeTblEntry);
	ResultRelInfo *result = makeNode(ResultRelInfo);
	List *permissions pg_attribute_unused() = NIL;

	rte->rtekind = RTE_RELATION;
	rte->relid = RelationGetRelid(rel);
	rte->relkind = rel->rd_rel->relkind;
	rte->rellockmode = RowExclusiveLock;
#if PG_VERSION_NUM >= 160000
	addRTEPermissionInfo(&permissions, rte);
#if PG_VERSION_NUM >= 180000
	ExecInitRangeTable(estate, list_make1(rte), permissions, bms_make_singleton(1));
#else
	ExecInitRangeTable(estate, list_make1(rte), permissions);
#endif
#else
	ExecInitRangeTable(estate, list_make1(rte));
#endif
	InitResultRelInfo(result, rel, 1, NULL, 0);
	return result;
}

/* Says which indexes need an entry for the new version of a row. rp_tuple_update() sets it. */
#if PG_VERSION_NUM >= 160000
typedef TU_UpdateIndexes RpIndexesToUpdate;
#else
typedef bool RpIndexesToUpdate;
#endif

/*
 * Discard the state that indexes keep between inserts, so that the state lasts for only one row.
 * Call this before inserting a row's index entries (inserted = false), and afterwards (true).
 *
 * Since PostgreSQL 17, a BRIN index keeps buffers pinned from one insert to the next. These pins
 * belong to a subtransaction, but our tables stay open longer than that.
 */
static inline void
rp_index_states_limit(ResultRelInfo *result, EState *estate, bool inserted)
{
#if PG_VERSION_NUM >= 170000
	for (int i = 0; i < result->ri_NumIndices; i++)
	{
		Relation index = result->ri_IndexRelationDescs[i];
		IndexInfo *info = result->ri_IndexRelationInfo[i];

		if (index->rd_indam->aminsertcleanup == NULL)
			continue;
		if (inserted)
			index_insert_cleanup(index, info);
		info->ii_AmCache = NULL;
		info->ii_Context = GetPerTupleMemoryContext(estate);
	}
#endif
}

/*
 * Insert the index entries of a stored row with ExecInsertIndexTuples(), and return its result. For
 * an update, `which` comes from rp_tuple_update(). Otherwise pass 0.
 */
static inline List *
rp_index_tuples_insert(ResultRelInfo *result, TupleTableSlot *slot, EState *estate, bool is_update,
					   bool no_duplicate_error, bool *conflict, List *arbiters,
					   RpIndexesToUpdate which)
{
	List *unchecked;

	rp_index_states_limit(result, estate, false);
#if PG_VERSION_NUM >= 190000
	unchecked = ExecInsertIndexTuples(
		result, estate,
		(is_update ? EIIT_IS_UPDATE : 0) | (no_duplicate_error ? EIIT_NO_DUPE_ERROR : 0) |
			(is_update && which == TU_Summarizing ? EIIT_ONLY_SUMMARIZING : 0),
		slot, arbiters, conflict);
#elif PG_VERSION_NUM >= 160000
	unchecked = ExecInsertIndexTuples(result, slot, estate, is_update, no_duplicate_error, conflict,
									  arbiters, is_update && which == TU_Summarizing);
#else
	unchecked = ExecInsertIndexTuples(result, slot, estate, is_update, no_duplicate_error, conflict,
									  arbiters);
#endif
	rp_index_states_limit(result, estate, true);
	return unchecked;
}

/*
 * Update a row with table_tuple_update(), and wait for a concurrent writer if necessary. Sets
 * *which for rp_index_tuples_insert().
 */
static inline TM_Result
rp_tuple_update(Relation rel, ItemPointer tid, TupleTableSlot *slot, CommandId cid,
				Snapshot snapshot, TM_FailureData *failure, LockTupleMode *mode,
				RpIndexesToUpdate *which)
{
#if PG_VERSION_NUM >= 190000
	return table_tuple_update(rel, tid, slot, cid, 0, snapshot, InvalidSnapshot, true, failure,
							  mode, which);
#else
	return table_tuple_update(rel, tid, slot, cid, snapshot, InvalidSnapshot, true, failure, mode,
							  which);
#endif
}

/* Delete a row with table_tuple_delete(), without a crosscheck snapshot. */
static inline TM_Result
rp_tuple_delete(Relation rel, ItemPointer tid, CommandId cid, Snapshot snapshot, bool wait,
				TM_FailureData *failure)
{
#if PG_VERSION_NUM >= 190000
	return table_tuple_delete(rel, tid, cid, 0, snapshot, InvalidSnapshot, wait, failure);
#else
	return table_tuple_delete(rel, tid, cid, snapshot, InvalidSnapshot, wait, failure, false);
#endif
}

/* Delete a row directly from the heap, bypassing the table's current access method. */
#if PG_VERSION_NUM >= 190000
#define rp_heap_delete(rel, tid, cid, failure) \
	heap_delete(rel, tid, cid, TABLE_DELETE_NO_LOGICAL, InvalidSnapshot, true, failure)
#else
#define rp_heap_delete(rel, tid, cid, failure) \
	heap_delete(rel, tid, cid, InvalidSnapshot, true, failure, false)
#endif

/*
 * The parameters of a table access method's callbacks. RpInsertOptions is the type of the options
 * of an insert. _ARGS declares the parameters of tuple_delete or tuple_update, and _PASS passes
 * them on.
 */
#if PG_VERSION_NUM >= 190000
typedef uint32 RpInsertOptions;

#define RP_TUPLE_DELETE_ARGS \
	Relation rel, ItemPointer ctid, CommandId cid, uint32 options, Snapshot snapshot, \
		Snapshot crosscheck, bool wait, TM_FailureData *failure
#define RP_TUPLE_DELETE_PASS rel, ctid, cid, options, snapshot, crosscheck, wait, failure
#define RP_TUPLE_UPDATE_ARGS \
	Relation rel, ItemPointer ctid, TupleTableSlot *slot, CommandId cid, uint32 options, \
		Snapshot snapshot, Snapshot crosscheck, bool wait, TM_FailureData *failure, \
		LockTupleMode *mode, RpIndexesToUpdate *indexes
#define RP_TUPLE_UPDATE_PASS \
	rel, ctid, slot, cid, options, snapshot, crosscheck, wait, failure, mode, indexes
#else
typedef int RpInsertOptions;

#define RP_TUPLE_DELETE_ARGS \
	Relation rel, ItemPointer ctid, CommandId cid, Snapshot snapshot, Snapshot crosscheck, \
		bool wait, TM_FailureData *failure, bool moves
#define RP_TUPLE_DELETE_PASS rel, ctid, cid, snapshot, crosscheck, wait, failure, moves
#define RP_TUPLE_UPDATE_ARGS \
	Relation rel, ItemPointer ctid, TupleTableSlot *slot, CommandId cid, Snapshot snapshot, \
		Snapshot crosscheck, bool wait, TM_FailureData *failure, LockTupleMode *mode, \
		RpIndexesToUpdate *indexes
#define RP_TUPLE_UPDATE_PASS \
	rel, ctid, slot, cid, snapshot, crosscheck, wait, failure, mode, indexes
#endif

/* Return whether this transaction has given a table a new file. */
#if PG_VERSION_NUM >= 160000
#define rp_file_is_new(rel) ((rel)->rd_firstRelfilelocatorSubid != InvalidSubTransactionId)
#else
#define rp_file_is_new(rel) ((rel)->rd_firstRelfilenodeSubid != InvalidSubTransactionId)
#endif

/* Truncate open tables with ExecuteTruncateGuts(). */
static inline void
rp_truncate(List *rels, List *relids, DropBehavior behavior, bool restart_sequences)
{
#if PG_VERSION_NUM >= 160000
	ExecuteTruncateGuts(rels, relids, NIL, behavior, restart_sequences, false);
#else
	ExecuteTruncateGuts(rels, relids, NIL, behavior, restart_sequences);
#endif
}

/* Return the struct config_bool of a boolean setting, given its struct config_generic. */
#if PG_VERSION_NUM >= 190000
#define rp_bool_setting(setting) (&(setting)->_bool)
#else
#define rp_bool_setting(setting) ((struct config_bool *) (setting))
#endif

/* Begin a sequential scan of a table, without scan keys. */
static inline TableScanDesc
rp_table_scan_begin(Relation table, Snapshot snapshot)
{
#if PG_VERSION_NUM >= 190000
	return table_beginscan(table, snapshot, 0, NULL, 0);
#else
	return table_beginscan(table, snapshot, 0, NULL);
#endif
}

/* Begin a scan of the rows between two TIDs, both inclusive. */
static inline TableScanDesc
rp_table_scan_begin_range(Relation table, Snapshot snapshot, ItemPointer first, ItemPointer last)
{
#if PG_VERSION_NUM >= 190000
	return table_beginscan_tidrange(table, snapshot, first, last, 0);
#else
	return table_beginscan_tidrange(table, snapshot, first, last);
#endif
}

/* Begin an index scan with nkeys scan keys, and without ORDER BY keys. */
static inline IndexScanDesc
rp_index_scan_begin(Relation table, Relation index, Snapshot snapshot, int nkeys)
{
#if PG_VERSION_NUM >= 190000
	return index_beginscan(table, index, snapshot, NULL, nkeys, 0, 0);
#elif PG_VERSION_NUM >= 180000
	return index_beginscan(table, index, snapshot, NULL, nkeys, 0);
#else
	return index_beginscan(table, index, snapshot, nkeys, 0);
#endif
}

/*
 * Mark a constraint that was built without the parser as enforced. From PostgreSQL 18 on, a
 * constraint can be NOT ENFORCED.
 */
static inline void
rp_constraint_enforce(Constraint *constraint)
{
#if PG_VERSION_NUM >= 180000
	constraint->is_enforced = true;
#endif
}

/* Create an index without entries, in the current transaction. */
static inline ObjectAddress
rp_index_define_empty(Oid table, IndexStmt *statement)
{
#if PG_VERSION_NUM >= 190000
	return DefineIndex(NULL, table, statement, InvalidOid, InvalidOid, InvalidOid, -1, false, true,
					   true, true, false);
#elif PG_VERSION_NUM >= 160000
	return DefineIndex(table, statement, InvalidOid, InvalidOid, InvalidOid, -1, false, true, true,
					   true, false);
#else
	return DefineIndex(table, statement, InvalidOid, InvalidOid, InvalidOid, false, true, true,
					   true, false);
#endif
}

/* Build an index that rp_index_define_empty() has created. */
static inline void
rp_index_fill(Relation table, Relation index, IndexInfo *info)
{
#if PG_VERSION_NUM >= 190000
	index_build(table, index, info, false, false, false);
#else
	index_build(table, index, info, false, false);
#endif
}

/*
 * Whether index_rescan() keeps the last buffers pinned, so that only index_endscan() unpins them.
 * This is so from PostgreSQL 19 on.
 */
#define RP_RESCAN_KEEPS_BUFFERS (PG_VERSION_NUM >= 190000)

/* Initialize a snapshot for reading the chunks of TOAST values. */
static inline void
rp_toast_snapshot_init(SnapshotData *snapshot)
{
#if PG_VERSION_NUM >= 180000
	*snapshot = SnapshotToastData;
#else
	InitToastSnapshot(*snapshot, InvalidXLogRecPtr, 0);
#endif
}

/* Return the index of a table's primary key, or InvalidOid if the key is missing or deferrable. */
static inline Oid
rp_primary_key_index(Relation rel)
{
#if PG_VERSION_NUM >= 180000
	return RelationGetPrimaryKeyIndex(rel, false);
#else
	return RelationGetPrimaryKeyIndex(rel);
#endif
}

/*
 * Return the table of a REPACK (CONCURRENTLY) command, or NULL for any other command. REPACK
 * (CONCURRENTLY) exists in PostgreSQL 19, and gives the rewritten rows a new xmin. Plain REPACK,
 * VACUUM FULL and CLUSTER keep the xmin of each row.
 */
static inline RangeVar *
rp_recopied_table(Node *statement)
{
#if PG_VERSION_NUM >= 190000
	RepackStmt *repack = (RepackStmt *) statement;
	bool concurrently = false;
	ListCell *cell;

	if (!IsA(statement, RepackStmt) || repack->relation == NULL)
		return NULL;
	foreach(cell, repack->params)
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "concurrently") == 0)
			concurrently = defGetBoolean(option);
	}
	return concurrently ? repack->relation->relation : NULL;
#else
	return NULL;
#endif
}

/*
 * Return the table of a CLUSTER command, or of a REPACK command on PostgreSQL 19. Set *index to the
 * name of the index that the command names, or to NULL if it names none. A plain REPACK does not
 * order the rows, but its table is returned too, with *index set to NULL.
 *
 * Returns NULL for any other command, and for a command that names no table. *index may then be
 * left unchanged.
 */
static inline RangeVar *
rp_ordered_table(Node *statement, const char **index)
{
#if PG_VERSION_NUM >= 190000
	RepackStmt *repack = (RepackStmt *) statement;

	if (!IsA(statement, RepackStmt) || repack->relation == NULL)
		return NULL;
	*index = repack->indexname;
	return repack->relation->relation;
#else
	if (!IsA(statement, ClusterStmt))
		return NULL;
	*index = ((ClusterStmt *) statement)->indexname;
	return ((ClusterStmt *) statement)->relation;
#endif
}

/* The WHEN NOT MATCHED actions of a ResultRelInfo in MERGE: MergeActionState *. */
#if PG_VERSION_NUM >= 170000
#define rp_merge_actions_not_matched(table) \
	((table)->ri_MergeActions[MERGE_WHEN_NOT_MATCHED_BY_TARGET])
#else
#define rp_merge_actions_not_matched(table) ((table)->ri_notMatchedMergeAction)
#endif

/* Build one index again. */
static inline void
rp_index_reindex(Oid index)
{
	ReindexParams params = {0};

#if PG_VERSION_NUM >= 170000
	reindex_index(NULL, index, false, get_rel_persistence(index), &params);
#else
	reindex_index(index, false, get_rel_persistence(index), &params);
#endif
}

/*
 * WAL, replication slots and origins
 */

/*
 * The lowest wal_level that a node needs. PostgreSQL 19 writes what logical decoding needs for as
 * long as a logical slot exists, even if wal_level is only "replica".
 */
#if PG_VERSION_NUM >= 190000
#define RP_WAL_LEVEL WAL_LEVEL_REPLICA
#define RP_WAL_LEVEL_NAME "replica"
#else
#define RP_WAL_LEVEL WAL_LEVEL_LOGICAL
#define RP_WAL_LEVEL_NAME "logical"
#endif

/* Raise an ERROR if the server's configuration does not allow logical decoding. */
static inline void
rp_decoding_requirements_check(void)
{
#if PG_VERSION_NUM >= 190000
	CheckLogicalDecodingRequirements(false);
#else
	CheckLogicalDecodingRequirements();
#endif
}

/*
 * Expands to the argument that CreateInitDecodingContext() has gained in PostgreSQL 19, with its
 * comma. The argument says that the decoding is not for REPACK.
 */
#if PG_VERSION_NUM >= 190000
#define RP_NOT_FOR_REPACK false,
#else
#define RP_NOT_FOR_REPACK
#endif

/*
 * Create and acquire a logical replication slot. The slot is ephemeral until the caller calls
 * ReplicationSlotPersist().
 */
static inline void
rp_slot_create(const char *name)
{
#if PG_VERSION_NUM >= 190000
	ReplicationSlotCreate(name, true, RS_EPHEMERAL, false, false, false, false);
	EnsureLogicalDecodingEnabled();
#elif PG_VERSION_NUM >= 170000
	ReplicationSlotCreate(name, true, RS_EPHEMERAL, false, false, false);
#else
	ReplicationSlotCreate(name, true, RS_EPHEMERAL, false);
#endif
}

/* Return the relation whose file a part of a WAL record names, or InvalidOid. */
#if PG_VERSION_NUM >= 160000
#include "utils/relfilenumbermap.h"
#define rp_block_database(block) ((block)->rlocator.dbOid)
#define rp_block_file_relation(block) \
	RelidByRelfilenumber((block)->rlocator.spcOid, (block)->rlocator.relNumber)
#else
#include "utils/relfilenodemap.h"
#define rp_block_database(block) ((block)->rnode.dbNode)
#define rp_block_file_relation(block) \
	RelidByRelfilenode((block)->rnode.spcNode, (block)->rnode.relNode)
#endif
#define rp_block_relation(block) \
	(rp_block_database(block) == MyDatabaseId ? rp_block_file_relation(block) : InvalidOid)

/*
 * Acquire a replication slot, and wait if another process uses it. The caller checks whether the
 * slot is invalidated.
 */
static inline void
rp_slot_acquire(const char *name)
{
#if PG_VERSION_NUM >= 180000
	ReplicationSlotAcquire(name, false, false);
#else
	ReplicationSlotAcquire(name, false);
#endif
}

/*
 * Return the name of the setting that made the server invalidate a replication slot, or NULL if the
 * slot is valid. From PostgreSQL 16 on there are other causes than removed WAL, and those causes
 * leave restart_lsn unchanged.
 */
static inline const char *
rp_slot_invalidated_by(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 180000
	if (slot->data.invalidated == RS_INVAL_IDLE_TIMEOUT)
		return "idle_replication_slot_timeout";
#endif
#if PG_VERSION_NUM >= 160000
	if (slot->data.invalidated == RS_INVAL_WAL_LEVEL)
		return "wal_level";
	return slot->data.invalidated != RS_INVAL_NONE ? "max_slot_wal_keep_size" : NULL;
#else
	return slot->data.invalidated_at != InvalidXLogRecPtr ? "max_slot_wal_keep_size" : NULL;
#endif
}

/* Return the time after which the server invalidates an unused slot, in seconds; 0 = never. */
static inline int
rp_slot_idle_timeout_s(void)
{
#if PG_VERSION_NUM >= 180000
	return idle_replication_slot_timeout_secs;
#else
	return 0;
#endif
}

/*
 * Provide the older names for replication origins on PostgreSQL 19. That version has renamed the
 * types, and has one struct for the session's origin.
 */
#if PG_VERSION_NUM >= 190000
#define RepOriginId ReplOriginId
#define InvalidRepOriginId InvalidReplOriginId
#define replorigin_session_origin replorigin_xact_state.origin
#define replorigin_session_origin_lsn replorigin_xact_state.origin_lsn
#define replorigin_session_origin_timestamp replorigin_xact_state.origin_timestamp
#endif

/* Set up this session to replay under a replication origin, with replorigin_session_setup(). */
static inline void
rp_origin_session_setup(RepOriginId origin)
{
#if PG_VERSION_NUM >= 160000
	replorigin_session_setup(origin, 0);
#else
	replorigin_session_setup(origin);
#endif
}

/* The name and the value of the setting that limits the number of replication origins in use. */
#if PG_VERSION_NUM >= 180000
#define RP_ORIGINS_SETTING "max_active_replication_origins"
#define rp_max_origins max_active_replication_origins
#else
#define RP_ORIGINS_SETTING "max_replication_slots"
#define rp_max_origins max_replication_slots
#endif

/*
 * Processes, locks and settings
 */

/*
 * Return this process's next lock after `previous` in one partition of the lock table, or NULL at
 * the end. Pass NULL for the first lock. The caller has locked the partition. From PostgreSQL 16
 * on, the locks are in a dlist instead of a SHM_QUEUE.
 */
static inline PROCLOCK *
rp_next_own_lock(int partition, PROCLOCK *previous)
{
#if PG_VERSION_NUM >= 160000
	dlist_head *locks = &MyProc->myProcLocks[partition];

	if (previous == NULL)
		return dlist_is_empty(locks) ? NULL : dlist_head_element(PROCLOCK, procLink, locks);
	if (!dlist_has_next(locks, &previous->procLink))
		return NULL;
	return dlist_container(PROCLOCK, procLink, dlist_next_node(locks, &previous->procLink));
#else
	SHM_QUEUE *queue = &MyProc->myProcLocks[partition];

	return (PROCLOCK *) SHMQueueNext(queue, previous != NULL ? &previous->procLink : queue,
									 offsetof(PROCLOCK, procLink));
#endif
}

/*
 * Return the first process whose commit waits for synchronous standbys in this mode
 * (SYNC_REP_WAIT_*), or NULL. The caller holds SyncRepLock. From PostgreSQL 16 on, the waiting
 * processes are in a dlist instead of a SHM_QUEUE.
 */
static inline const PGPROC *
rp_first_waiting_commit(int mode)
{
#if PG_VERSION_NUM >= 160000
	dlist_head *queue = &WalSndCtl->SyncRepQueue[mode];

	return dlist_is_empty(queue) ? NULL : dlist_head_element(PGPROC, syncRepLinks, queue);
#else
	SHM_QUEUE *queue = &WalSndCtl->SyncRepQueue[mode];

	return (PGPROC *) SHMQueueNext(queue, queue, offsetof(PGPROC, syncRepLinks));
#endif
}

/*
 * Return whether this process holds a lock on a relation, in `mode` or in a lock mode with a
 * greater number.
 */
static inline bool
rp_relation_is_locked(Oid relid, LOCKMODE mode)
{
#if PG_VERSION_NUM >= 170000
	return CheckRelationOidLockedByMe(relid, mode, true);
#else
	RelationData rel = {.rd_lockInfo.lockRelId = {relid, MyDatabaseId}};

	return CheckRelationLockedByMe(&rel, mode, true);
#endif
}

/*
 * Discard this process's snapshot of the activity of all sessions, so that rp_session_status()
 * returns current data.
 */
static inline void
rp_sessions_refresh(void)
{
	pgstat_clear_backend_activity_snapshot();
}

/*
 * Return one entry of this process's snapshot of the activity of all sessions. `number` counts from
 * 1. rp_sessions_refresh() renews the snapshot.
 */
static inline LocalPgBackendStatus *
rp_session_status(int number)
{
#if PG_VERSION_NUM >= 160000
	return pgstat_get_local_beentry_by_index(number);
#else
	return pgstat_fetch_stat_local_beentry(number);
#endif
}

/*
 * rp_lock_tranche_new() allocates the id of an LWLock tranche, and rp_lock_tranche_name() names the
 * tranche in this process. From PostgreSQL 19 on, the first call sets the name for all processes,
 * and the second does nothing.
 */
#if PG_VERSION_NUM >= 190000
#define rp_lock_tranche_new(name) LWLockNewTrancheId(name)
#define rp_lock_tranche_name(tranche, name) ((void) 0)
#else
#define rp_lock_tranche_new(name) LWLockNewTrancheId()
#define rp_lock_tranche_name(tranche, name) LWLockRegisterTranche(tranche, name)
#endif

/*
 * Register and return a wait event with this name. Before PostgreSQL 17, return the one event that
 * all extensions share.
 */
#if PG_VERSION_NUM >= 170000
#define rp_wait_event_new(name) WaitEventExtensionNew(name)
#else
#define rp_wait_event_new(name) ((void) (name), PG_WAIT_EXTENSION)
#endif

/*
 * Create a WaitEventSet. The caller frees it. Up to PostgreSQL 16 it is allocated in context, later
 * in TopMemoryContext.
 */
static inline WaitEventSet *
rp_wait_event_set_create(MemoryContext context, int nevents)
{
#if PG_VERSION_NUM >= 170000
	(void) context;
	return CreateWaitEventSet(NULL, nevents);
#else
	return CreateWaitEventSet(context, nevents);
#endif
}

/* Return the oldest xid that is still running in any database. */
static inline TransactionId
rp_oldest_active_xid(void)
{
#if PG_VERSION_NUM >= 190000
	return GetOldestActiveTransactionId(false, true);
#else
	return GetOldestActiveTransactionId();
#endif
}

/*
 * Expands to additional entries for the array of settings that workers override (node/worker.c).
 * These settings do not exist in all versions.
 */
#if PG_VERSION_NUM >= 170000
#define RP_PINNED_BY_VERSION {"transaction_timeout", "0"},
#else
#define RP_PINNED_BY_VERSION
#endif

/*
 * Disable transaction_timeout for the current transaction and all later ones of this session. It is
 * not enough to stop the current timer: the setting starts one for each transaction, also for the
 * one that follows a commit inside a procedure.
 */
static inline void
rp_transaction_timeout_disable(void)
{
#if PG_VERSION_NUM >= 170000
	if (TransactionTimeout > 0)
		SetConfigOption("transaction_timeout", "0", PGC_USERSET, PGC_S_SESSION);
#endif
}

/* Whether a node is JSON_VALUE() or the like, whose RETURNING clause needs no node for its cast. */
#if PG_VERSION_NUM >= 170000
#define rp_is_json_query(node) IsA(node, JsonExpr)
#else
#define rp_is_json_query(node) false
#endif

/* The xmin of the pg_proc row from which a PLpgSQL_function was compiled, as an lvalue. */
#if PG_VERSION_NUM >= 180000
#define RP_PLPGSQL_XMIN(function) ((function)->cfunc.fn_xmin)
#else
#define RP_PLPGSQL_XMIN(function) ((function)->fn_xmin)
#endif

/* The time that this process has read shared buffers, in microseconds. Needs track_io_timing. */
#if PG_VERSION_NUM >= 170000
#define rp_read_time_us() ((int64) INSTR_TIME_GET_MICROSEC(pgBufferUsage.shared_blk_read_time))
#else
#define rp_read_time_us() ((int64) INSTR_TIME_GET_MICROSEC(pgBufferUsage.blk_read_time))
#endif

/* Return whether a process uses a replication slot. PostgreSQL 19 stores no pid there. */
#if PG_VERSION_NUM >= 190000
#define rp_slot_is_active(slot) ((slot)->active_proc != INVALID_PROC_NUMBER)
#else
#define rp_slot_is_active(slot) ((slot)->active_pid != 0)
#endif

/* Make a range that is not empty. ERROR if its bounds are in the wrong order. */
#if PG_VERSION_NUM >= 160000
#define rp_range_make(type, lower, upper) make_range(type, lower, upper, false, NULL)
#else
#define rp_range_make(type, lower, upper) make_range(type, lower, upper, false)
#endif

/* Whether the server has escape_string_warning. PostgreSQL 19 has only standard strings. */
#define RP_WARNS_OF_ESCAPES (PG_VERSION_NUM < 190000)

#endif /* RP_COMPAT_H */
