/*
 * copy_state.h
 *	  Reads and changes the state of a running COPY FROM.
 */
#ifndef RP_SERVER_COPY_STATE_H
#define RP_SERVER_COPY_STATE_H

#include "postgres.h"

#include "commands/copy.h"
#include "executor/tuptable.h"
#include "fmgr.h"

/* How COPY reads a column. The pointers are into the state of COPY, and allow changes. */
typedef struct RpCopyInput
{
	Form_pg_attribute column;
	FmgrInfo *function;
	Oid *ioparam;
	MemoryContext memory; /* lasts as long as the COPY */
} RpCopyInput;

/* Return the table that COPY fills. */
Relation rp_copy_table(CopyFromState copy);
/* Return an RpCopyInput * for each column that COPY reads, in CurrentMemoryContext. */
List *rp_copy_inputs(CopyFromState copy);
/* Let the context of an error name this line, without its text. */
void rp_copy_line_set(CopyFromState copy, uint64 line);

/* Return the COPY that calls a function as the last condition of its WHERE clause, or NULL. */
CopyFromState rp_copy_calling(const FmgrInfo *function);
/* Return the row for which COPY is evaluating its WHERE clause. */
TupleTableSlot *rp_copy_current_row(CopyFromState copy);

#endif /* RP_SERVER_COPY_STATE_H */
