/*
 * copy.c
 *	  Lets the sequences of a joining node continue after those of the sponsor.
 *
 * Called by join/worker/copy.c, in the last transaction of the copy.
 */
#include "postgres.h"

#include "common/int.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/spare_locks.h"
#include "sequences/copy.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/first_ids.h"

/* The state of a local sequence before a join that copies only differences. */
typedef struct Reached
{
	Oid relation;
	int64 last;
	bool called;
} Reached;

/* The same for a sequence that is dropped and created again. */
typedef struct Saved
{
	const char *schema;
	const char *name;
	Reached reached;
} Saved;

/* Return the local state of each of the sponsor's sequences; InvalidOid if it is missing here. */
static Reached *
sequences_reached(const RpSponsorSequence *sequences, int n)
{
	Reached *reached = palloc0_array(Reached, n + 1);

	for (int i = 0; i < n; i++)
	{
		reached[i].relation = rp_table_of(sequences[i].schema, sequences[i].name);
		if (!OidIsValid(reached[i].relation))
			continue;
		rp_first_ids_end(reached[i].relation); /* so that a later leader skips them */
		rp_sequence_state(reached[i].relation, &reached[i].last, &reached[i].called);
	}
	return reached;
}

/*
 * Let a sequence continue after the value that it had reached here. Rows with such values may have
 * been replaced, and exist only in the conflict history. New rows must not get the same values.
 */
static void
sequence_go_on(const Reached *reached)
{
	int64 used = reached->last;
	P2pSequence sequence;
	int64 last;
	bool called;

	if (!rp_sequence_read(reached->relation, &sequence))
		return;
	/* when the node left its group, the sequence was restarted with its next value */
	if (!reached->called && pg_sub_s64_overflow(used, sequence.increment, &used))
		return;
	if (used < sequence.min || used > sequence.max ||
		(!reached->called && reached->last == sequence.start))
		return;
	rp_sequence_state(reached->relation, &last, &called);
	/* a node that has its own share of the values needs to skip only those */
	if (sequence.increment > 1 || (sequence.increment > 0 ? used >= last : used <= last))
		(void) DirectFunctionCall2(setval_oid, ObjectIdGetDatum(reached->relation),
								   Int64GetDatum(used));
}

void
rp_sequences_copy(RpNode *node, const RpSponsorSequence *sequences, int n, bool keeps_rows)
{
	Reached *reached = keeps_rows ? sequences_reached(sequences, n) : NULL;
	int calls = RP_SPARE_LOCKS_CALLS;
	RpCatalog catalog;

	if (keeps_rows)
		rp_sequences_restore(); /* so that the sponsor's values fit */
	rp_catalog_open(&catalog);
	for (int i = 0; i < n; i++)
	{
		RpArg args[] = {
			rp_arg_text(quote_qualified_identifier(sequences[i].schema, sequences[i].name)),
			rp_arg_text(sequences[i].last_value),
			rp_arg_bool(sequences[i].is_called),
		};
		Oid relation = rp_table_of(sequences[i].schema, sequences[i].name);

		rp_worker_check(node, RP_WORKER_JOIN);
		/* the sponsor may have passed its first ids since it sent the definition */
		if (rp_first_ids_are_held(relation))
			rp_sequence_divide(relation, 0, 1);
		rp_catalog_run(
			"SELECT setval(seqrelid, CASE WHEN seqincrement > 0 THEN greatest($2::bigint, seqmin)"
			" ELSE least($2::bigint, seqmax) END, $3)"
			" FROM pg_sequence WHERE seqrelid = to_regclass($1)",
			SPI_OK_SELECT, args, lengthof(args));
		if (reached != NULL && OidIsValid(reached[i].relation))
			sequence_go_on(&reached[i]);
		rp_spare_locks_release(&calls);
	}
	rp_catalog_close(&catalog);
}

List *
rp_sequences_save(void)
{
	MemoryContext caller = CurrentMemoryContext;
	List *saved = NIL;
	const List *relations;
	const ListCell *cell;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	relations = rp_column_oids(rp_catalog_run("SELECT c.oid FROM pg_class c JOIN pg_namespace n ON "
											  "n.oid = c.relnamespace WHERE " RP_IS_USER_SEQUENCE,
											  SPI_OK_SELECT, NULL, 0),
							   caller);
	rp_catalog_close(&catalog);
	foreach(cell, relations)
	{
		Saved *sequence = palloc_object(Saved);

		sequence->schema = get_namespace_name(get_rel_namespace(lfirst_oid(cell)));
		sequence->name = get_rel_name(lfirst_oid(cell));
		rp_sequence_state(lfirst_oid(cell), &sequence->reached.last, &sequence->reached.called);
		saved = lappend(saved, sequence);
	}
	return saved;
}

void
rp_sequences_resume(const List *saved)
{
	const ListCell *cell;

	rp_sequences_restore();
	foreach(cell, saved)
	{
		Saved *sequence = lfirst(cell);

		sequence->reached.relation = rp_table_of(sequence->schema, sequence->name);
		sequence_go_on(&sequence->reached);
	}
}
