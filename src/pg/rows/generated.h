/*
 * generated.h
 *	  The stored generated columns of a row that apply is about to write.
 */
#ifndef RP_ROWS_GENERATED_H
#define RP_ROWS_GENERATED_H

#include "rows/relation.h"

/*
 * Give the stored generated columns of open->store their values. For CMD_UPDATE, open->local is the
 * row that is replaced. ERROR if an expression raises one.
 */
void rp_generated_compute(RpOpenRelation *open, CmdType command);

#endif /* RP_ROWS_GENERATED_H */
