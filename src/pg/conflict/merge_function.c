/*
 * merge_function.c
 *	  Custom conflict handlers: compute the row of a key by calling the table's function f for its
 *	  siblings.
 *
 *	  f(older T, newer T, conflict replp2p.conflict) RETURNS T
 *
 * The versions are folded in ascending order: f(f(v1, v2), v3) and so on. A delete is passed as
 * NULL, and the result NULL means that there is no row. If both rows are NULL, the result is NULL
 * without a call; for a STRICT function, also if one is. The third argument says when, on which
 * node and by which operation older and newer were written. If older is the result of an earlier
 * call, this describes the last version in it. No argument depends on the node where f runs.
 *
 * f runs as the owner of the table in a restricted context: the caller (tracked.c,
 * tracked_follow.c) has switched to that user. It runs with handler_settings, so that its result is
 * the same on every node. Each call may take at most replp2p.change_timeout
 * (support/time_limit.h).
 *
 * f runs in a subtransaction, because an error may be a valid outcome:
 *
 *	  timeout, or an SQLSTATE	no result yet: ERROR, and the transaction is retried later. Such
 *	  of waiting_classes		errors concern resources, locks or a schema that is incomplete here,
 *								and may differ between nodes
 *	  any other error			the winner becomes the row, on every node
 *	  a row with another key	the winner becomes the row, on every node
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/tupconvert.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/json.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "conflict/merge_function.h"
#include "query/catalog.h"
#include "server/compat_rights.h"
#include "server/compat_values.h"
#include "support/settings.h"
#include "support/time_limit.h"

/* Settings that the result of f may depend on; the same on every node. */
static const char *const handler_settings[][2] = {
	{"search_path", "pg_catalog, pg_temp"}, {"TimeZone", "UTC"},         {"DateStyle", "ISO, MDY"},
	{"IntervalStyle", "postgres"},          {"extra_float_digits", "1"}, {"bytea_output", "hex"},
};

/*
 * SQLSTATE classes that do not count as an outcome of f: they concern this node, not the arguments.
 */
static const char *const waiting_classes[] = {
	"08", /* connection exception: f queries another server */
	"25", /* invalid transaction state */
	"40", /* transaction rollback: deadlock, serialization */
	"42", /* syntax error or access rule violation: f lacks something here */
	"53", /* insufficient resources */
	"54", /* program limit exceeded: stack depth */
	"55", /* object not in prerequisite state: locks */
	"57", /* operator intervention: cancel, shutdown */
	"58", /* system error */
	"F0", /* configuration file error */
	"XX", /* internal error */
};

/* State of one fold. */
typedef struct Fold
{
	RpTrackedKey *t;
	FmgrInfo function;
	TupleDesc row_type;              /* T, which can be that of a partitioned table */
	TupleConversionMap *to_row_type; /* NULL if the table has the same columns */
	TupleConversionMap *from_row_type;
	TupleDesc conflict_type;
	char *name; /* name of f, for messages */
	RpImage *result;
	char *message; /* why the result is unusable, or NULL */
} Fold;

static void fold_run(void *arg);
static RpImage *fold_call(Fold *fold, const P2pKeyVersion *older_version, const RpImage *older,
						  const P2pKeyVersion *newer_version, const RpImage *newer);
static Datum row_composite(const Fold *fold, const RpImage *image);
static TupleTableSlot *image_slot(TupleDesc desc, const RpImage *image);
static Datum conflict_composite(Fold *fold, const P2pKeyVersion *older, const P2pKeyVersion *newer);
static RpImage *result_image(Fold *fold, Datum result);
static bool key_is_kept(RpTrackedKey *t, const RpImage *image);
static bool is_waiting_class(int sqlstate);
static void function_prepare(Fold *fold, const RpHandlerChange *handler);

/* Fold f over the siblings; false if f raised an error of its own. */
bool
rp_merge_function_fold(RpTrackedKey *t, const RpHandlerChange *handler, RpImage **result,
					   char **message)
{
	Fold fold = {.t = t};

	/* read the images first: an error in reading the log is not an error of f */
	for (uint32 i = 0; i < t->nsiblings; i++)
	{
		if (t->siblings[i]->op != P2P_OP_DELETE)
			(void) rp_tracked_image(t, t->siblings[i]);
	}
	function_prepare(&fold, handler);
	*message =
		rp_merge_guarded(fold_run, &fold, psprintf("conflict handler function %s", fold.name));
	if (*message == NULL)
		*message = fold.message;
	*result = fold.result;
	return *message == NULL;
}

/*
 * Look up f and the types of its arguments. ERROR if f is missing, or the owner may not execute
 * it.
 */
static void
function_prepare(Fold *fold, const RpHandlerChange *handler)
{
	TupleDesc desc = RelationGetDescr(fold->t->open->rel);
	Oid type;

	fold->name = pstrdup(handler->function_name);
	if (!OidIsValid(handler->function) ||
		!SearchSysCacheExists1(PROCOID, ObjectIdGetDatum(handler->function)))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_FUNCTION),
				errmsg("conflict handler function %s of table \"%s\" does not exist here",
					   fold->name, RelationGetRelationName(fold->t->open->rel)),
				errhint("Create the function as on the other nodes. "
						"The change is then applied automatically."));
	if (!rp_function_is_executable(handler->function, GetUserId()))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("the owner of table \"%s\" may not execute its conflict handler function %s",
					   RelationGetRelationName(fold->t->open->rel), fold->name),
				errhint("Grant EXECUTE on the function to the owner of the table. "
						"The change is then applied automatically."));
	fmgr_info(handler->function, &fold->function);
	type = get_func_rettype(handler->function);
	fold->row_type = desc;
	if (type != desc->tdtypeid)
	{
		fold->row_type = lookup_rowtype_tupdesc_copy(type, -1);
		fold->to_row_type = convert_tuples_by_name(desc, fold->row_type);
		fold->from_row_type = convert_tuples_by_name(fold->row_type, desc);
	}
	type = get_rel_type_id(rp_catalog_table("conflict"));
	fold->conflict_type = lookup_rowtype_tupdesc_copy(type, -1);
}

/* After an error that is thrown again, the transaction fails, and is retried later. */
char *
rp_merge_guarded(void (*run)(void *arg), void *arg, const char *what)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData *volatile error = NULL;
	volatile bool timed_out = false;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		int settings_level = NewGUCNestLevel();

		for (size_t i = 0; i < lengthof(handler_settings); i++)
			(void) set_config_option(handler_settings[i][0], handler_settings[i][1], PGC_SUSET,
									 PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
		PushActiveSnapshot(GetLatestSnapshot());
		run(arg);
		PopActiveSnapshot();
		AtEOXact_GUC(false, settings_level);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		timed_out = rp_time_limit_stop();
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;

	if (timed_out)
		ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED),
				errmsg("%s took longer than %d ms", what, rp_change_timeout_ms),
				errhint("Make the function faster, or raise replp2p.change_timeout. "
						"The change is then applied automatically."));
	if (error && is_waiting_class(error->sqlerrcode))
		ReThrowError(error);
	return error ? psprintf("%s: %s", unpack_sql_state(error->sqlerrcode), error->message) : NULL;
}

/* Callback of rp_merge_guarded(): call f for each version in turn. Set the result or a message. */
static void
fold_run(void *arg)
{
	Fold *fold = arg;
	RpTrackedKey *t = fold->t;
	RpImage *result = NULL;

	for (uint32 i = 0; i < t->nsiblings; i++)
	{
		const P2pKeyVersion *version = t->siblings[i];
		const RpImage *newer = version->op == P2P_OP_DELETE ? NULL : rp_tracked_image(t, version);

		if (i == 0)
			result = newer ? rp_image_copy(newer, t->open->map->natts) : NULL;
		else if (result || newer)
			result = fold_call(fold, t->siblings[i - 1], result, version, newer);
		if (result && !key_is_kept(t, result))
		{
			fold->message = psprintf("%s changed the key of the row", fold->name);
			return;
		}
	}
	fold->result = result;
}

/* Call f once, with its timeout. */
static RpImage *
fold_call(Fold *fold, const P2pKeyVersion *older_version, const RpImage *older,
		  const P2pKeyVersion *newer_version, const RpImage *newer)
{
	LOCAL_FCINFO(info, 3);
	Datum result;
	int outer_limit;

	if (fold->function.fn_strict && (older == NULL || newer == NULL))
		return NULL;
	InitFunctionCallInfoData(*info, &fold->function, 3, InvalidOid, NULL, NULL);
	info->args[0].isnull = older == NULL;
	info->args[0].value = older ? row_composite(fold, older) : (Datum) 0;
	info->args[1].isnull = newer == NULL;
	info->args[1].value = newer ? row_composite(fold, newer) : (Datum) 0;
	info->args[2].isnull = false;
	info->args[2].value = conflict_composite(fold, older_version, newer_version);

	outer_limit = rp_time_limit_begin(rp_change_timeout_ms);
	result = FunctionCallInvoke(info);
	rp_time_limit_end(outer_limit);
	return info->isnull ? NULL : result_image(fold, result);
}

/*
 * Return an image as a value of the type that f takes. Generated columns are computed from the
 * image, because versions do not have them, and those of the row in the table belong to another
 * version.
 */
static Datum
row_composite(const Fold *fold, const RpImage *image)
{
	RpOpenRelation *open = fold->t->open;
	TupleDesc desc = RelationGetDescr(open->rel);
	ExprContext *context = GetPerTupleExprContext(open->estate);
	TupleTableSlot *before = context->ecxt_scantuple;
	RpImage *full = rp_image_copy(image, desc->natts);
	HeapTuple tuple;

	context->ecxt_scantuple = NULL;
	for (int a = 0; a < desc->natts; a++)
	{
		Expr *expr;

		if (!TupleDescAttr(desc, a)->attgenerated || TupleDescAttr(desc, a)->attisdropped)
			continue;
		if (context->ecxt_scantuple == NULL)
			context->ecxt_scantuple = image_slot(desc, image);
		expr = expression_planner((Expr *) build_column_default(open->rel, a + 1));
		full->values[a] = ExecEvalExpr(ExecInitExpr(expr, NULL), context, &full->isnull[a]);
	}
	context->ecxt_scantuple = before;
	tuple = heap_form_tuple(desc, full->values, full->isnull);
	if (fold->to_row_type != NULL)
		tuple = execute_attr_map_tuple(tuple, fold->to_row_type);
	return heap_copy_tuple_as_datum(tuple, fold->row_type);
}

/* Return a new virtual slot with the values of an image. */
static TupleTableSlot *
image_slot(TupleDesc desc, const RpImage *image)
{
	TupleTableSlot *slot = MakeSingleTupleTableSlot(CreateTupleDescCopy(desc), &TTSOpsVirtual);

	memcpy(slot->tts_values, image->values, sizeof(Datum) * desc->natts);
	memcpy(slot->tts_isnull, image->isnull, sizeof(bool) * desc->natts);
	return ExecStoreVirtualTuple(slot);
}

/* Return the third argument of f, a value of type replp2p.conflict. */
static Datum
conflict_composite(Fold *fold, const P2pKeyVersion *older, const P2pKeyVersion *newer)
{
	const P2pKeyVersion *versions[] = {older, newer};
	RpOpenRelation *open = fold->t->open;
	char node[P2P_ID_TEXT_SIZE];
	Datum values[8];
	bool nulls[8] = {0};
	int n = 0;

	values[n++] = CStringGetTextDatum(
		quote_qualified_identifier(get_namespace_name(RelationGetNamespace(open->rel)),
								   RelationGetRelationName(open->rel)));
	values[n++] = rp_key_jsonb(open, fold->t->key);
	for (int i = 0; i < 2; i++)
	{
		p2p_id_to_text(&versions[i]->version.dot.origin.id, node);
		values[n++] = CStringGetTextDatum(node);
		values[n++] = TimestampTzGetDatum(versions[i]->version.stamp);
		values[n++] = CStringGetTextDatum(rp_op_name(versions[i]->op));
	}
	if (n != fold->conflict_type->natts)
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("type replp2p.conflict has %d columns instead of %d",
					   fold->conflict_type->natts, n),
				errhint("Only the extension may alter its objects. "
						"Undo the change, or run ALTER EXTENSION replp2p UPDATE."));
	return heap_copy_tuple_as_datum(heap_form_tuple(fold->conflict_type, values, nulls),
									fold->conflict_type);
}

/*
 * Return the result of f as an image. Generated columns are null: they are computed when the row is
 * stored.
 */
static RpImage *
result_image(Fold *fold, Datum result)
{
	RpOpenRelation *open = fold->t->open;
	TupleDesc desc = RelationGetDescr(open->rel);
	HeapTupleHeader header = rp_composite_copy(result);
	HeapTupleData tuple;
	RpImage *image = palloc_object(RpImage);

	if (HeapTupleHeaderGetTypeId(header) != fold->row_type->tdtypeid)
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("conflict handler function %s did not return a row of table \"%s\"",
					   fold->name, RelationGetRelationName(open->rel)));
	tuple.t_len = HeapTupleHeaderGetDatumLength(header);
	ItemPointerSetInvalid(&tuple.t_self);
	tuple.t_tableOid = InvalidOid;
	tuple.t_data = header;
	image->values = palloc_array(Datum, Max(desc->natts, 1));
	image->isnull = palloc_array(bool, Max(desc->natts, 1));
	heap_deform_tuple(fold->from_row_type ? execute_attr_map_tuple(&tuple, fold->from_row_type)
										  : &tuple,
					  desc, image->values, image->isnull);
	for (int a = 0; a < desc->natts; a++)
		image->isnull[a] |= TupleDescAttr(desc, a)->attgenerated != '\0';
	return image;
}

/* Return true if the result still has the key of the row. */
static bool
key_is_kept(RpTrackedKey *t, const RpImage *image)
{
	RpRelationMap *map = t->open->map;

	for (int k = 0; k < map->nkeys; k++)
	{
		int a = map->key_attnos[k];

		if (image->isnull[a] != t->key->tts_isnull[a])
			return false;
		if (!image->isnull[a] &&
			!DatumGetBool(FunctionCall2Coll(&map->key_equal[k], map->key_collation[k],
											image->values[a], t->key->tts_values[a])))
			return false;
	}
	return true;
}

/* Return true if an error of this kind does not count as an outcome of f. */
static bool
is_waiting_class(int sqlstate)
{
	const char *state = unpack_sql_state(sqlstate);

	for (size_t i = 0; i < lengthof(waiting_classes); i++)
	{
		if (strncmp(state, waiting_classes[i], 2) == 0)
			return true;
	}
	return false;
}
