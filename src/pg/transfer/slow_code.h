/*
 * slow_code.h
 *	  Code of a table's owner that takes too long during a join.
 */
#ifndef RP_TRANSFER_SLOW_CODE_H
#define RP_TRANSFER_SLOW_CODE_H

#include "postgres.h"

#include "node/shmem.h"

/* Limit the time of owners' code in this process. Once per process. */
void rp_slow_code_init(RpNode *of_node);
/* Say which table this process works on from now on. */
void rp_slow_code_place(Oid table);
/*
 * After an ERROR, before anything else: end the time limit. If code took too long, make the error
 * say so, and return true.
 */
bool rp_slow_code_explain(ErrorData *error);
/* ERROR if the last join worker had to end because such code did not stop. Once for each time. */
void rp_slow_code_report(void);

#endif /* RP_TRANSFER_SLOW_CODE_H */
