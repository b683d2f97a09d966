/*
 * merged_row.c
 *	  Makes a row from the columns of several versions, and tries whether its table accepts it.
 *
 * No node has ever stored a merged row, so it is tried here like a client's row.
 *
 * Called by by_column.c and by_statement.c.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "utils/datum.h"
#include "utils/rel.h"

#include "conflict/merge_function.h"
#include "conflict/merged_row.h"
#include "support/settings.h"
#include "support/time_limit.h"

/* The argument of row_try(). */
typedef struct Trial
{
	RpOpenRelation *open;
	const RpImage *row;
} Trial;

static bool row_may_be_rejected(const RpOpenRelation *open);
static void row_try(void *arg);
static void index_try(Relation index, TupleTableSlot *row, EState *estate);

bool
rp_images_differ(const RpImage *a, const RpImage *b, Form_pg_attribute att)
{
	int c = att->attnum - 1;

	if (a->isnull[c] || b->isnull[c])
		return a->isnull[c] != b->isnull[c];
	return a->values[c] != b->values[c] &&
		   !datum_image_eq(a->values[c], b->values[c], att->attbyval, att->attlen);
}

bool
rp_image_take(RpImage *row, const RpImage *from, Form_pg_attribute att)
{
	if (!rp_images_differ(row, from, att))
		return false;
	row->values[att->attnum - 1] = from->values[att->attnum - 1];
	row->isnull[att->attnum - 1] = from->isnull[att->attnum - 1];
	return true;
}

char *
rp_merged_row_try(RpOpenRelation *open, const RpImage *row)
{
	if (!row_may_be_rejected(open))
		return NULL;
	return rp_merge_guarded(row_try, &(Trial) {open, row},
							psprintf("a constraint of table \"%s\"",
									 RelationGetRelationName(open->rel)));
}

/* Return whether the table can reject a row although it accepts each of its values. */
static bool
row_may_be_rejected(const RpOpenRelation *open)
{
	TupleDesc desc = RelationGetDescr(open->rel);
	bool may = open->rel->rd_rel->relispartition || (desc->constr && desc->constr->num_check > 0);

	for (int a = 0; a < desc->natts; a++)
		may |= TupleDescAttr(desc, a)->attgenerated != '\0';
	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		const IndexInfo *info = open->result->ri_IndexRelationInfo[i];

		may |= info->ii_Expressions != NIL || info->ii_Predicate != NIL;
	}
	return may;
}

/*
 * Callback of rp_merge_guarded(): raise the ERROR that a client would get for a row. The executor
 * state is a new one, because an ERROR can leave it half built.
 */
static void
row_try(void *arg)
{
	const Trial *trial = arg;
	Relation rel = trial->open->rel;
	TupleConstr *constraints = RelationGetDescr(rel)->constr;
	EState *estate = CreateExecutorState();
	ResultRelInfo *result = makeNode(ResultRelInfo);
	TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsVirtual);
	int outer_limit = rp_time_limit_begin(rp_change_timeout_ms);

	InitResultRelInfo(result, rel, 0, NULL, 0);
	rp_image_to_slot(trial->row, row)->tts_tableOid = RelationGetRelid(rel);
	if (constraints != NULL && constraints->has_generated_stored)
		ExecComputeStoredGenerated(result, estate, row, CMD_INSERT);
	if (constraints != NULL)
		ExecConstraints(result, row, estate);
	if (rel->rd_rel->relispartition)
		(void) ExecPartitionCheck(result, row, estate, true);
	for (int i = 0; i < trial->open->result->ri_NumIndices; i++)
		index_try(trial->open->result->ri_IndexRelationDescs[i], row, estate);
	rp_time_limit_end(outer_limit);
	ExecDropSingleTupleTableSlot(row);
	FreeExecutorState(estate);
}

/* Evaluate the predicate and the expressions of an index for a row. */
static void
index_try(Relation index, TupleTableSlot *row, EState *estate)
{
	IndexInfo *info = BuildIndexInfo(index);
	ExprContext *context = GetPerTupleExprContext(estate);
	Datum values[INDEX_MAX_KEYS];
	bool isnull[INDEX_MAX_KEYS];

	context->ecxt_scantuple = row;
	if (ExecQual(ExecPrepareQual(info->ii_Predicate, estate), context))
		FormIndexDatum(info, row, estate, values, isnull);
}
