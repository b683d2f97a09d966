/*
 * misfits.c
 *	  Finds the displaced rows that violate a constraint of their table, and takes them away.
 *
 * An order with the amount -1 is displaced, and a client runs ALTER TABLE orders ADD CHECK (amount
 * > 0). The server has not seen that order, and it must not return. So the client's transaction
 * discards it (conflict/displaced_discard.c), and this node keeps it in its history, where it waits
 * for acknowledge_conflicts(). Other nodes get the delete before the command.
 *
 * Called by unseen_rows.c, after the server has run the command.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/rel.h"

#include "conflict/displaced_discard.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "schema/late_rows/misfits.h"
#include "server/compat_executor.h"
#include "support/attempt.h"
#include "support/scratch.h"

/* The check of one table. */
typedef struct Trial
{
	Relation rel;
	RpMisfitRule rule;
	List *conditions; /* Expr * */
	bytea *image;     /* of the row that is tried */
	bool fits;
} Trial;

static List *
valid_conditions(TupleDesc desc)
{
	List *conditions = NIL;

	for (int i = 0; desc->constr != NULL && i < desc->constr->num_check; i++)
	{
		if (desc->constr->check[i].ccvalid)
			conditions = lappend(conditions, stringToNode(desc->constr->check[i].ccbin));
	}
	return conditions;
}

/* Return whether a table has a virtual column. A row has no value for it. */
static bool
has_virtual_column(TupleDesc desc)
{
	for (int a = 0; a < desc->natts; a++)
	{
		char generated = TupleDescAttr(desc, a)->attgenerated;

		if (generated != '\0' && generated != ATTRIBUTE_GENERATED_STORED)
			return true;
	}
	return false;
}

/* Callback of rp_attempt_catch_lasting(). */
static void
row_try(void *arg)
{
	Trial *trial = arg;
	TupleDesc desc = RelationGetDescr(trial->rel);
	EState *estate = CreateExecutorState();
	ResultRelInfo *result = rp_result_relation_make(estate, trial->rel);
	TupleTableSlot *row = ExecInitExtraTupleSlot(estate, desc, &TTSOpsVirtual);
	bool fits;

	rp_displaced_image_decode(trial->rel, trial->image, row);
	row->tts_tableOid = RelationGetRelid(trial->rel);
	if (desc->constr != NULL && desc->constr->has_generated_stored)
		ExecComputeStoredGenerated(result, estate, row, CMD_INSERT);
	GetPerTupleExprContext(estate)->ecxt_scantuple = row;
	fits = ExecCheck(ExecPrepareCheck(trial->conditions, estate), GetPerTupleExprContext(estate));
	if (trial->rule != RP_MISFITS_OF_CHECKS)
	{
		for (int a = 0; a < desc->natts; a++)
			fits &= !TupleDescAttr(desc, a)->attnotnull || !row->tts_isnull[a];
		fits &=
			!trial->rel->rd_rel->relispartition || ExecPartitionCheck(result, row, estate, false);
	}
	ExecResetTupleTable(estate->es_tupleTable, false);
	FreeExecutorState(estate);
	trial->fits = fits;
}

/* Return the images of the displaced rows that do not fit. So does one that raises an error. */
static List *
misfits_find(Relation rel, RpMisfitRule rule)
{
	Trial trial = {rel, rule, valid_conditions(RelationGetDescr(rel))};
	RpArg table = rp_arg_oid(RelationGetRelid(rel));
	MemoryContext caller = CurrentMemoryContext;
	List *misfits = NIL;
	RpCatalog catalog;
	RpOwner before;
	List *images = NIL;
	const ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT image FROM replp2p.displaced_rows WHERE relation = $1",
					   SPI_OK_SELECT, &table, 1);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
		images = lappend(images, DatumGetByteaPCopy(rp_column(i, 1)));
	rp_catalog_close(&catalog);
	rp_owner_begin(rel->rd_rel->relowner, &before);
	foreach(cell, images)
	{
		RpScratch scratch = rp_scratch_begin();

		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		trial.image = lfirst(cell);
		trial.fits = false;
		(void) rp_attempt_catch_lasting(row_try, &trial);
		rp_scratch_end(scratch);
		if (!trial.fits)
			misfits = lappend(misfits, trial.image);
	}
	rp_owner_end(&before);
	return misfits;
}

/*
 * Copy displaced rows to the history. Apply deletes them only after the commit, so a further
 * command of this transaction finds them again.
 */
static void
misfits_keep(Oid table, const List *images)
{
	ArrayBuildState *array = initArrayResult(BYTEAOID, CurrentMemoryContext, false);
	RpArg args[] = {rp_arg_oid(table), {BYTEAARRAYOID}};
	const ListCell *cell;
	uint64 n;

	foreach(cell, images)
		(void) accumArrayResult(array, PointerGetDatum(lfirst(cell)), false, BYTEAOID,
								CurrentMemoryContext);
	args[1].value = makeArrayResult(array, CurrentMemoryContext);
	n = rp_catalog_execute(
		"INSERT INTO replp2p.conflict_history (relation, conflict_type, resolution, message, key,"
		" local_side, remote_row, remote_side, loser, unsent)"
		" SELECT $1, 'constraint_added', 'keep_local', $1::oid::regclass::text, key, 'd', row_data,"
		" 'r', 'r', '' FROM (SELECT key, row_data FROM replp2p.displaced_rows"
		"  WHERE relation = $1 AND image = ANY ($2::bytea[])"
		"  EXCEPT SELECT key, remote_row FROM replp2p.conflict_history"
		"  WHERE relation = $1 AND unsent IS NOT NULL AND conflict_type = 'constraint_added') d",
		SPI_OK_INSERT, args, lengthof(args));
	if (n > 0)
		ereport(
			WARNING, errcode(ERRCODE_WARNING),
			errmsg(
				"discarding displaced rows of table %s that violate a constraint: " UINT64_FORMAT,
				rp_relation_name(table), n),
			errhint("They are in replp2p.conflicts on this node."));
}

bool
rp_misfits_resolve(Oid table, RpMisfitRule rule)
{
	Relation rel = table_open(table, AccessShareLock);
	bool is_unknown = has_virtual_column(RelationGetDescr(rel));
	List *misfits = is_unknown ? NIL : misfits_find(rel, rule);

	table_close(rel, NoLock);
	if (misfits == NIL || rule != RP_MISFITS_DISCARD)
		return misfits == NIL && !is_unknown;
	misfits_keep(table, misfits);
	/* a row with a stand-in cannot be discarded */
	return rp_discard_images(table, misfits) == list_length(misfits);
}
