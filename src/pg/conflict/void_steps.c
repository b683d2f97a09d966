/*
 * void_steps.c
 *	  The table replp2p.void_steps: the deletes and inserts that are void by the rule of
 *	  core/p2p_bag.h.
 *
 * Neither the rows of a table nor the change logs show which changes were void. So apply stores
 * them in the transaction that decides it. They are kept for as long as their change is.
 *
 * Until ALTER EXTENSION UPDATE has created the table, a node cannot remember them. The user's table
 * is then marked as possibly different.
 *
 * Called by concurrent_rows.c, apply/write/keyless.c and apply/upkeep.c.
 */
#include "postgres.h"

#include "conflict/unverified.h"
#include "conflict/void_steps.h"
#include "node/progress/progress.h"
#include "query/catalog.h"

#define TABLE "void_steps"

/* The argument of row_visit(). */
typedef struct Visitor
{
	RpNode *node;
	void (*visit)(RpVoidStep step);
} Visitor;

void
rp_void_step_add(RpNode *node, Oid relid, RpVoidStep step)
{
	static RpStatement add = {"INSERT INTO replp2p.void_steps VALUES ($1, $2, $3, $4, $5)"
							  " ON CONFLICT DO NOTHING",
							  SPI_OK_INSERT};
	const P2pOrigin *origin = &node->members[step.slot].origin;
	RpArg args[] = {rp_arg_oid(relid), rp_arg_bytes(&origin->id, P2P_ID_SIZE),
					rp_arg_int4((int32) origin->epoch), rp_arg_int8((int64) step.seq),
					rp_arg_int8(step.step)};

	Assert(step.seq > 0 && step.step > 0);
	if (OidIsValid(rp_catalog_table(TABLE)))
		rp_statement_execute(&add, args, lengthof(args));
	else
		rp_unverified_add(relid);
}

/* Callback of rp_catalog_scan(). */
static void
row_visit(uint64 row, void *arg)
{
	const Visitor *visitor = arg;
	P2pOrigin origin = {.epoch = (uint32) DatumGetInt32(rp_column(row, 2))};
	int slot;

	rp_column_bytes(row, 1, &origin.id, P2P_ID_SIZE);
	if ((slot = rp_member_by_origin(visitor->node, &origin)) >= 0)
		visitor->visit((RpVoidStep) {(uint64) DatumGetInt64(rp_column(row, 3)), (uint32) slot,
									 (uint32) DatumGetInt64(rp_column(row, 4))});
}

void
rp_void_steps_visit(RpNode *node, void (*visit)(RpVoidStep step))
{
	RpCatalog catalog;

	if (!rp_catalog_has_row(TABLE))
		return;
	rp_catalog_open(&catalog);
	rp_catalog_scan("SELECT node_id, epoch, seq, step FROM replp2p.void_steps", row_visit,
					&(Visitor) {node, visit});
	rp_catalog_close(&catalog);
}

bool
rp_void_steps_exist(Oid relid)
{
	RpArg table = rp_arg_oid(relid);

	return rp_catalog_has_row(TABLE) &&
		   rp_catalog_execute("SELECT FROM replp2p.void_steps WHERE relation = $1 LIMIT 1",
							  SPI_OK_SELECT, &table, 1) > 0;
}

void
rp_void_steps_prune(RpNode *node)
{
	P2pVector droppable;

	if (!rp_catalog_has_row(TABLE))
		return;
	rp_vector_droppable(node, &droppable);
	for (uint32 i = 0; i < droppable.count; i++)
	{
		const P2pVectorEntry *dot = &droppable.entries[i];
		RpArg args[] = {rp_arg_bytes(&dot->origin.id, P2P_ID_SIZE),
						rp_arg_int4((int32) dot->origin.epoch), rp_arg_int8((int64) dot->seq)};

		(void) rp_catalog_execute(
			"DELETE FROM replp2p.void_steps WHERE node_id = $1 AND epoch = $2 AND seq <= $3",
			SPI_OK_DELETE, args, lengthof(args));
	}
}
